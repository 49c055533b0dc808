package enforcer

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/valyala/fasthttp"

	"github.com/bursar-dev/bursar/enforcer/rate"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/modules"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/test/testclock"
)

// soloPeers is a cluster of one node: what it is given is applied at once.
type soloPeers struct {
	t        testing.TB
	m        *fsm.Machine
	mu       sync.Mutex
	index    uint64
	leader   atomic.Bool // there is one
	heard    atomic.Int64
	silent   atomic.Bool // applies, but says that the outcome is unknown
	parts    atomic.Int64
	lastBoot atomic.Uint64
	rates    fakeRates

	// call answers requests to other nodes; nil: they cannot be reached.
	call func(node lease.NodeNum, method Method, req, reply any) error
}

func (p *soloPeers) apply(body fsm.Body) (fsm.Outcome, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	cmd := &fsm.Command{At: time.Now().UnixMilli(), Leader: 1, Body: body, Actor: schema.Actor{Type: "node", ID: "n1"}}
	if _, hot := body.(fsm.Reconcile); !hot {
		cmd.ID = fmt.Sprintf("cmd-%d", p.index+1)
	}
	data, err := fsm.Encode(cmd)
	if err != nil {
		return fsm.Outcome{}, err
	}
	p.index++
	out, err := p.m.Apply([]fsm.Entry{{Index: p.index, Term: 1, Data: data}})
	if err != nil {
		return fsm.Outcome{}, err
	}
	if out[0].Err != nil {
		return out[0], out[0].Err
	}
	return out[0], nil
}

func (p *soloPeers) Reconcile(_ context.Context, part *schema.Part) (*ReconcileReply, error) {
	if !p.leader.Load() {
		return nil, ErrNoLeader
	}
	p.heard.Store(time.Now().UnixNano())
	reply := &ReconcileReply{Leader: 1}
	if part.Empty() {
		return reply, nil
	}
	p.parts.Add(1)
	p.lastBoot.Store(part.Boot)
	out, err := p.apply(fsm.Reconcile{Parts: []schema.Part{*part}})
	if err != nil {
		return nil, err
	}
	if p.silent.Load() {
		return nil, ErrUnknownOutcome
	}
	reply.Index, reply.Commit = out.Index, out.Index
	if len(out.Grants) > 0 {
		reply.Grants = out.Grants[0]
	}
	return reply, nil
}

func (p *soloPeers) Call(_ context.Context, node lease.NodeNum, method Method, req, reply any) error {
	if p.call == nil {
		return ErrUnreachable
	}
	return p.call(node, method, req, reply)
}

func (p *soloPeers) Rates(_ context.Context, r *rate.Report) (*rate.Answer, error) {
	if !p.leader.Load() {
		return nil, ErrNoLeader
	}
	return p.rates.answer(r, []lease.NodeNum{1}), nil
}

// fakeRates is the leader's half of the rate limits.
type fakeRates struct {
	mu     sync.Mutex
	term   uint64
	began  time.Time
	leader *rate.Leader
}

// begin loses what it knows, as a new leader does.
func (f *fakeRates) begin() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.term++
	f.began = time.Now()
	f.leader = rate.NewLeader(f.term, 0)
}

func (f *fakeRates) answer(r *rate.Report, live []lease.NodeNum) *rate.Answer {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.leader == nil {
		f.term++
		f.began, f.leader = time.Now(), rate.NewLeader(f.term, 0)
	}
	return f.leader.Answer(time.Since(f.began).Milliseconds(), live, r)
}

func (p *soloPeers) Committed(context.Context) (uint64, error) {
	if !p.leader.Load() {
		return 0, ErrNoLeader
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.index, nil
}

func (p *soloPeers) HeardLeader() time.Time { return time.Unix(0, p.heard.Load()) }

// soloNode is one node with its data plane, over disks that outlive it.
type soloNode struct {
	version  schema.Version // with which its cluster begins; 0: the latest
	t        testing.TB
	dir      string
	fs       vfs.FS
	peers    *soloPeers
	m        *fsm.Machine
	e        *Enforcer
	server   *fasthttp.Server
	registry prometheus.Registerer
	stopRun  func()

	editState func(*fsm.Options) // changes how start opens the state; may be nil
}

// The tokens of soloNode.
const (
	tokenAll   = "bt_all"
	tokenAcme  = "bt_acme"
	tokenRoot  = "bt_root"
	tokenAdmin = "bt_admin"
)

// newSoloNode starts a node with the account acme, its chain acme ← team ← alice,
// another account, and a hard budget of 1000 tokens a month and 100 requests a
// day on the team.
func newSoloNode(t testing.TB) *soloNode { return newSoloNodeAt(t, schema.LatestVersion) }

// newSoloNodeAt returns a node whose cluster is at a version.
func newSoloNodeAt(t testing.TB, version schema.Version) *soloNode {
	testclock.SameDay(20 * time.Second)
	n := &soloNode{t: t, dir: t.TempDir(), fs: vfs.NewMem(), version: version}
	n.start()
	t.Cleanup(func() { n.stop() })
	n.commit(fsm.PutAccount{ID: "acme"})
	n.commit(fsm.PutAccount{ID: "other"})
	n.commit(fsm.PutEntityTypes{Items: []schema.EntityType{{ID: "team"}, {ID: "user"}}})
	n.commit(fsm.PutEntities{Account: "acme", Items: []schema.Entity{
		{ID: "team", Type: "team"}, {ID: "alice", Type: "user", Parent: "team"},
	}})
	n.assign("team", schema.CapTokens, 1000, schema.EveryMonth, schema.Hard)
	n.assign("team", schema.CapRequests, 100, schema.EveryDay, schema.Hard)
	for id, tok := range map[string]schema.Token{
		tokenAll:   {Role: schema.RoleService},
		tokenAcme:  {Role: schema.RoleService, Account: "acme"},
		tokenRoot:  {Role: schema.RoleRoot},
		tokenAdmin: {Role: schema.RoleAdmin},
	} {
		tok.ID, tok.Name, tok.Digest = "tok_"+id, id, sha256.Sum256([]byte(id))
		n.commit(fsm.PutToken{Token: tok})
	}
	return n
}

func (n *soloNode) assign(entity, capability string, limit int64, every schema.Every, enf schema.Enforcement) {
	n.commit(fsm.PutAssignments{Account: "acme", Items: []fsm.AssignmentPut{{Assignment: schema.Assignment{
		ID: "asg_" + entity + capability, Entity: entity, Capability: capability, Limit: limit,
		Cadence: schema.Cadence{Every: every, Timezone: "UTC"}, Enforcement: enf, Mode: schema.Cap,
	}}}})
}

func (n *soloNode) commit(body fsm.Body) {
	n.t.Helper()
	if _, err := n.peers.apply(body); err != nil {
		n.t.Fatalf("%T: %v", body, err)
	}
}

// start opens the node over what its disks hold and waits until it is ready.
func (n *soloNode) start() {
	n.t.Helper()
	options := fsm.Options{FS: n.fs, Logger: quiet, Modules: modules.All()}
	if n.editState != nil {
		n.editState(&options)
	}
	m, err := fsm.Open("state", options)
	if err != nil {
		n.t.Fatal(err)
	}
	n.m = m
	n.peers = &soloPeers{t: n.t, m: m}
	n.peers.index, _ = m.Applied()
	n.peers.leader.Store(true)
	n.peers.heard.Store(time.Now().UnixNano())
	c := Config{Name: "n1", Node: 1, DataDir: filepath.Join(n.dir, "data"), FS: n.fs, Logger: quiet}
	if n.peers.index == 0 {
		n.commit(fsm.Init{
			ClusterID: "c", Shares: schema.DefaultShares, MaxStalenessMS: schema.DefaultMaxStaleness.Milliseconds(),
			Version: cmp.Or(n.version, schema.LatestVersion),
		})
		n.commit(fsm.AdmitNode{Name: "n1", Addr: "x"})
	}
	if n.e, err = Open(c, m, n.peers); err != nil {
		n.t.Fatal(err)
	}
	m.SetObserver(n.e)
	n.server = NewServer(n.e, quiet, n.registry)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := n.e.Run(ctx, func(_ context.Context, body fsm.Body) error {
			if !n.peers.leader.Load() {
				return ErrNoLeader
			}
			_, err := n.peers.apply(body)
			return err
		}); err != nil {
			n.t.Errorf("run: %v", err)
		}
	}()
	n.stopRun = func() { cancel(); <-done }
	n.await("ready", func() bool { return n.e.Ready() == nil })
}

func (n *soloNode) stop() {
	if n.stopRun == nil {
		return
	}
	n.stopRun()
	n.stopRun = nil
	mustDo(n.t, n.e.Close(), n.m.Close())
}

// await waits until cond holds.
func (n *soloNode) await(what string, cond func() bool) {
	n.t.Helper()
	for deadline := time.Now().Add(10 * time.Second); !cond(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			n.t.Fatalf("%s: not within 10 s", what)
		}
	}
}

// response is an answer as a test looks at it.
type response struct {
	status int
	header func(string) string
	text   string
	json   map[string]any
}

func (a response) code() string { c, _ := a.json["code"].(string); return c }

// field returns the first field that a problem names.
func (a response) field() string {
	list, _ := a.json["errors"].([]any)
	if len(list) == 0 {
		return ""
	}
	f, _ := list[0].(map[string]any)["field"].(string)
	return f
}

// do sends a request with the token to the handler, past the network.
func (n *soloNode) do(method, path, token, body string, headers ...string) response {
	n.t.Helper()
	var req fasthttp.Request
	req.Header.SetMethod(method)
	req.SetRequestURI(path)
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	for i := 0; i+1 < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	if body != "" {
		req.SetBodyString(body)
	}
	var ctx fasthttp.RequestCtx
	ctx.Init(&req, nil, nil)
	n.server.Handler(&ctx)
	a := response{
		status: ctx.Response.StatusCode(), text: string(ctx.Response.Body()),
		header: func(h string) string { return string(ctx.Response.Header.Peek(h)) },
	}
	if len(a.text) > 0 && a.header("Content-Type") != typeMsgpack {
		if err := json.Unmarshal([]byte(a.text), &a.json); err != nil {
			n.t.Fatalf("%s %s: %q is not JSON: %v", method, path, a.text, err)
		}
	}
	return a
}

func (n *soloNode) post(path, body string) response {
	n.t.Helper()
	return n.do("POST", path, tokenAll, body)
}

// used returns what a budget of the team counts now.
func (n *soloNode) used(capability string) (used int64) {
	n.m.View(func(v *fsm.View) {
		for _, a := range v.Assignments("acme", "team") {
			if a.Capability == capability {
				start, _ := period.Newest().Period(a.Cadence, time.Now().UnixMilli())
				used = v.Budget(a, start).Used
			}
		}
	})
	return used
}

var quiet = slog.New(slog.DiscardHandler)

func mustDo(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// tokens returns the team's present budget of tokens.
func (n *soloNode) tokens() (key lease.BudgetKey) {
	n.m.View(func(v *fsm.View) {
		for _, a := range v.Assignments("acme", "team") {
			if a.Capability == schema.CapTokens {
				key.Assignment = a.Num
				key.Start, _ = period.Newest().Period(a.Cadence, time.Now().UnixMilli())
			}
		}
	})
	return key
}

func (*soloPeers) RoundTrip() time.Duration { return 0 }

func (*soloPeers) CommitTime() time.Duration { return 0 }
