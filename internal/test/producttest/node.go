package producttest

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	"github.com/valyala/fasthttp"

	"github.com/bursar-dev/bursar/admin"
	"github.com/bursar-dev/bursar/admin/insight"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cluster"
	program "github.com/bursar-dev/bursar/cmd/bursar/node"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/enforcer/server"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/modules"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/test/memnet"
	"github.com/bursar-dev/bursar/internal/test/producttest/oracle"
	"github.com/bursar-dev/bursar/internal/vault"
)

// This is the only file that knows the product's insides. It wires a node in the order of cmd/bursar/node, which
// needs real ports and files.

var nodeNames = []string{"n1", "n2", "n3"}

// adminNode serves the control plane, which is slow to build, and so no fault hits it. Any node may lead.
const adminNode = "n1"

// longPathNode treats no charge as a spend, so equal checksums show that both paths write the same.
const longPathNode = "n3"

// commitTimeout is longer than a real node's, which saves idle messages. It matters only if a notice of a commit is lost.
const commitTimeout = 400 * time.Millisecond

const rootToken = "bt_root-token-of-the-product-test"

// disk is what outlives a node's process.
type disk struct {
	files *vfs.MemFS
	log   raftLog
}

type raftLog struct{ *raft.InmemStore }

// Close implements cluster.RaftStores.
func (raftLog) Close() error { return nil }

func newDisk() disk { return disk{vfs.NewCrashableMem(), raftLog{raft.NewInmemStore()}} }

// clone returns a copy that later writes do not reach. Nothing may write meanwhile.
func (d disk) clone() disk {
	next := newDisk()
	next.files = d.files.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: rand.New(rand.NewPCG(0, 0))})
	for i := must(d.log.FirstIndex()); i <= must(d.log.LastIndex()); i++ {
		if entry := new(raft.Log); d.log.GetLog(i, entry) == nil {
			_ = next.log.StoreLog(entry) // writes to memory do not fail
		}
	}
	for _, key := range [][]byte{[]byte("CurrentTerm"), []byte("LastVoteTerm"), []byte("LastVoteCand")} {
		_ = next.log.SetUint64(key, must(d.log.GetUint64(key)))
		if value, err := d.log.Get(key); err == nil {
			_ = next.log.Set(key, value)
		}
	}
	return next
}

// settings are what a node is started with.
type settings struct {
	members   []string
	version   schema.Version // of its program; 0: the latest
	sealing   cluster.Sealing
	outside   admin.Outside
	masterKey *vault.MasterKey
	ages      bool   // it has the duties that matter only after days
	cacheDir  string // of a node that ages
}

// node is one run of a node's process.
type node struct {
	name string
	disk disk
	settings
	host *memnet.Host
	log  *slog.Logger

	observer cluster.LateObserver
	peers    cluster.LatePeers
	machine  *fsm.Machine
	cluster  *cluster.Node
	enforcer *enforcer.Enforcer
	data     atomic.Pointer[fasthttp.Server] // nil: it is starting; set after enforcer
	cache    *insight.Cache                  // nil: none
	control  func() http.Handler

	alive    context.Context // ends when the process is killed
	end      context.CancelFunc
	work     sync.WaitGroup
	requests sync.RWMutex // held for reading by each request to the data plane
}

// startNode starts a process. failed gets an error that would end a real one.
func startNode(name string, d disk, s settings, network *memnet.Network, log *slog.Logger, failed func(error)) *node {
	n := &node{name: name, disk: d, settings: s, host: network.Host(name), log: log.With("node", name)}
	n.alive, n.end = context.WithCancel(context.Background())
	n.control = sync.OnceValue(func() http.Handler { return admin.New(n.adminConfig()) })
	n.machine = must(fsm.Open("/data/state", fsm.Options{FS: d.files, Logger: n.log, Observer: &n.observer, Modules: modules.All(), LongPath: name == longPathNode}))
	if s.ages {
		n.cache = insight.NewCache(n.machine, s.cacheDir)
	}
	var num lease.NodeNum
	n.machine.View(func(v *fsm.View) {
		for _, member := range v.Nodes() {
			if member.Name == name {
				num = member.Num
			}
		}
	})
	if num != 0 {
		n.openEnforcer(num)
	}
	var join []string
	for _, other := range s.members {
		join = append(join, other+":7000")
	}
	n.cluster = must(cluster.Open(context.Background(), cluster.Config{
		Name: name, DataDir: "/data", PeerAddr: name + ":7000", Join: join, BootstrapExpect: len(join), Network: n, FS: d.files, Logger: log,
		Duties: n.duties(), Sealing: s.sealing,
		Tuning: cluster.Tuning{OpenStores: func(string) (cluster.RaftStores, error) { return d.log, nil }, CommitTimeout: commitTimeout, Version: s.version},
	}, n.machine))
	n.peers.Bind(n.cluster)
	n.work.Go(func() {
		if err := n.run(); err != nil && n.alive.Err() == nil {
			failed(err)
		}
	})
	n.work.Go(func() {
		select {
		case <-n.alive.Done():
		case <-n.cluster.Failed():
			failed(n.cluster.Err())
		}
	})
	return n
}

func (n *node) duties() []cluster.Duty {
	all := program.Duties{Machine: n.machine, Vault: admin.NewVault(n.machine, n.masterKey), Cache: n.cache, Outside: n.outside, Log: n.log}
	left := []string{"alerts", "cost reports", "price refresh"} // they dial real addresses, which a test may have made up
	if !n.ages {
		left = append(left, "retention", "members", "tokens", "capacity", "spikes", "summaries", "caches", "retirements")
	}
	return all.Except(left...)
}

func (n *node) openEnforcer(num lease.NodeNum) {
	config := enforcer.Config{Name: n.name, Node: num, DataDir: "/data", FS: n.disk.files, Logger: n.log, KernelBoot: [16]byte{1}, OldestVersion: n.version}
	n.enforcer = must(enforcer.Open(config, n.machine, &n.peers))
	n.observer.Attach(n.enforcer, n.machine)
}

func (n *node) run() error {
	num, err := n.cluster.Admitted(n.alive)
	if err != nil {
		return err
	}
	if n.enforcer == nil {
		n.openEnforcer(num)
	}
	n.cluster.Serve(n.enforcer)
	holders := sync.OnceValue(func() func(context.Context, string, nodeapi.HolderRequest) nodeapi.HolderResponse {
		return admin.Holders(n.adminConfig())
	})
	n.data.Store(server.New(n.enforcer, n.log, nil, server.WithHolders(func(ctx context.Context, within string, in nodeapi.HolderRequest) nodeapi.HolderResponse {
		return holders()(ctx, within, in)
	})))
	return n.enforcer.Run(n.alive, n.propose)
}

func (n *node) adminConfig() admin.Config {
	e := n.enforcer
	return admin.Config{
		Cluster: programsCluster{n.cluster, n.version}, Machine: n.machine, Reserved: e.ClusterReserved, Rejected: e.ClusterRejected, Refusals: e.ClusterRefusals,
		Ask: e.Ask, Ready: e.Ready, NodeName: n.name, Logger: n.log,
		Providers: e.ClusterProviders, Vault: admin.NewVault(n.machine, n.masterKey), Cache: n.cache, Outside: n.outside,
	}
}

// programsCluster proposes what the program of a cluster version did. Version 0 is the latest.
type programsCluster struct {
	*cluster.Node
	version schema.Version
}

func (c programsCluster) Propose(ctx context.Context, actor schema.Actor, body fsm.Body) (uint64, error) {
	version := cmp.Or(c.version, schema.LatestVersion)
	if version.Old(replay.ProviderBudgetsAreOrdinary) {
		actor.Operates = false
	}
	if version.Old(replay.BudgetsStartAtZero) {
		body = withoutPartialBackfills(body)
	}
	return c.Node.Propose(ctx, actor, body)
}

// withoutPartialBackfills starts the budgets at zero that count only a part of an entity's calls.
func withoutPartialBackfills(body fsm.Body) fsm.Body {
	switch put := body.(type) {
	case fsm.PutDefault:
		put.Default.Backfill = put.Default.Backfill && put.Default.Subject == ""
		return put
	case fsm.PutAssignments:
		for i := range put.Items {
			a := &put.Items[i].Assignment
			if a.Subject != "" || len(a.Scope) > 0 || len(a.Models) > 0 {
				put.Items[i].Backfill = false
			}
		}
	}
	return body
}

func (n *node) propose(ctx context.Context, body fsm.Body) error {
	_, err := n.cluster.ProposeQuick(ctx, schema.Actor{Type: "node", ID: n.name}, body)
	return err
}

// putRootToken does what a new cluster's leader does with BURSAR_ROOT_TOKEN.
func (n *node) putRootToken() error {
	return n.propose(n.alive, fsm.PutToken{Token: schema.Token{ID: "tok_root", Name: "root", Role: schema.RoleRoot, Digest: admin.TokenDigest(rootToken)}})
}

// ready reports whether the node decides, at its program's cluster version.
func (n *node) ready() (ok bool) {
	n.machine.View(func(v *fsm.View) { ok = v.Version() == cmp.Or(n.version, schema.LatestVersion) })
	return ok && n.data.Load() != nil && n.enforcer.Ready() == nil
}

// budgetNumber returns the number of a budget that exists. The API shows it beside the id only in ledger lines, and the
// first of those may come just before the budget is deleted.
func (t *tenant) budgetNumber(id string) uint64 {
	budget, err := t.nodes[adminNode].Load().machine.Assignment(t.name, id)
	if err != nil {
		t.fail(oracle.WrongAnswer, "account %s has no budget %s: %v", t.name, id, err)
	}
	return budget.Num
}

// Listen implements peer.Network.
func (n *node) Listen(addr string) (net.Listener, error) { return n.host.Listen(addr) }

// Dial implements peer.Network. A killed process reaches nobody.
func (n *node) Dial(ctx context.Context, addr string) (net.Conn, error) {
	if n.alive.Err() != nil {
		return nil, syscall.ENETDOWN
	}
	c, err := n.host.Dial(ctx, addr)
	if err == nil && n.alive.Err() != nil {
		return nil, errors.Join(syscall.ENETDOWN, c.Close())
	}
	return c, err
}

// RoundTrip implements http.RoundTripper for the data plane. It hands the request to the server past the socket.
func (n *node) RoundTrip(r *http.Request) (*http.Response, error) {
	data := n.data.Load()
	if data == nil || n.alive.Err() != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
	}
	var request fasthttp.Request
	request.Header.SetMethod(r.Method)
	request.SetRequestURI(r.URL.String())
	for name := range r.Header {
		request.Header.Set(name, r.Header.Get(name))
	}
	if r.Body != nil {
		request.SetBody(must(io.ReadAll(r.Body)))
		r.Body.Close()
	}
	done := make(chan *http.Response, 1)
	go func() {
		if !n.requests.TryRLock() {
			return
		}
		defer n.requests.RUnlock()
		var ctx fasthttp.RequestCtx
		ctx.Init(&request, nil, nil)
		data.Handler(&ctx)
		if ctx.Response.StatusCode() == http.StatusServiceUnavailable {
			n.log.Warn("a request is not decided", "path", r.URL.Path, "response", string(ctx.Response.Body()))
		}
		w := httptest.NewRecorder()
		for name, value := range ctx.Response.Header.All() {
			w.Header().Add(string(name), string(value))
		}
		w.WriteHeader(ctx.Response.StatusCode())
		w.Body.Write(ctx.Response.Body())
		done <- w.Result()
	}()
	select {
	case response := <-done:
		if n.alive.Err() == nil {
			return response, nil
		}
	case <-n.alive.Done():
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
	return nil, &net.OpError{Op: "read", Net: "tcp", Err: syscall.ECONNRESET}
}

// ownTransport leads from a node's own gateway to the node.
type ownTransport struct {
	*server.Local
	run     *run
	gateway *gatewayProcess
}

func (r *run) newOwnClient(g *gatewayProcess) *client.Client {
	own := ownTransport{server.NewLocal(r.nodes[adminNode].Load().data.Load()), r, g}
	return must(client.New(client.Options{
		Endpoints: []string{"http://" + adminNode}, Token: rootToken, HTTPClient: &http.Client{Transport: own}, ClusterWait: gateway.ClusterWait(gateway.FailOpen{}),
	}))
}

// Post implements client.LocalTransport.
func (o ownTransport) Post(path, token, contentType string, body []byte) (status int, responseType, retryAfter string, response []byte) {
	status = http.StatusServiceUnavailable
	o.whileAlive(func() { status, responseType, retryAfter, response = o.Local.Post(path, token, contentType, body) })
	return status, responseType, retryAfter, response
}

// Prepare is that of server.Local.
func (o ownTransport) Prepare(token string, request any) func() (int, string, string, []byte, any) {
	if check, ok := request.(*client.CheckRequest); ok && check.OnExpiry != nil {
		o.run.noteReserving(check.OnExpiry.EventID, adminNode)
	}
	post := o.Local.Prepare(token, request)
	if post == nil {
		return nil
	}
	return func() (status int, responseType, retryAfter string, response []byte, value any) {
		status = http.StatusServiceUnavailable
		if o.whileAlive(func() { status, responseType, retryAfter, response, value = post() }); value != nil {
			o.gateway.typed.Add(1)
		}
		return status, responseType, retryAfter, response, value
	}
}

func (o ownTransport) whileAlive(request func()) {
	if n := o.run.nodes[adminNode].Load(); n.alive.Err() == nil && n.requests.TryRLock() {
		defer n.requests.RUnlock()
		request()
	}
}

// close frees what a killed process consists of.
func (n *node) close() {
	n.work.Wait()
	for !n.requests.TryLock() { // virtual time stands still while a goroutine waits for a mutex
		pause()
	}
	_ = n.cluster.Close(context.Background()) // errors are expected: its network is gone
	if n.enforcer != nil {
		_ = n.enforcer.Close()
	}
	_ = n.machine.Close()
}
