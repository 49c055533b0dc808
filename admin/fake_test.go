package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/cluster"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/internal/test/testclock"
)

// plane is a control plane under test.
type plane struct {
	t       testing.TB
	cluster *fakeCluster
	machine *fsm.Machine
	server  *httptest.Server
	root    string // secret of a root token
	logs    *lockedBuffer
	members int // made by newMember

	mu       sync.Mutex
	ready    error
	reserved map[uint64]int64 // by assignment
	asked    int              // how many times it was asked for
	rejected func(ctx context.Context, account string) []enforcer.NodeRejected
	refusals []enforcer.NodeRefusal
	ask      func(*enforcer.Call) (*enforcer.Decision, error)
	silent   int // how many more times a node does not answer
}

type lockedBuffer struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.Write(p)
}

func (b *lockedBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.String()
}

// newPlane starts a control plane over a fresh state machine with two nodes, a root token and the account acme.
func newPlane(t testing.TB) *plane {
	t.Helper()
	return planeOver(t, openMachine(t), func(l net.Listener) net.Listener { return briefListener{l} })
}

// planeOver starts a control plane over an empty state machine, on a listener of listen's making.
func planeOver(t testing.TB, m *fsm.Machine, listen func(net.Listener) net.Listener) *plane {
	t.Helper()
	testclock.SameDay(20 * time.Second)
	p := &plane{t: t, machine: m, cluster: &fakeCluster{machine: m}, logs: &lockedBuffer{}, reserved: map[uint64]int64{}}
	p.apply(fsm.Init{ClusterID: "test", Shares: fsm.DefaultShares, MaxStalenessMS: 10_000, Version: fsm.LatestVersion})
	for i, name := range []string{"n1", "n2"} {
		p.apply(fsm.AdmitNode{Name: name, Addr: fmt.Sprintf("127.0.0.1:%d", i+1)})
		p.apply(fsm.BootNode{Node: fsm.NodeNum(i + 1), Boot: 1})
	}
	p.apply(fsm.PutAccount{ID: "acme", Name: "Acme"})
	p.root = p.token(fsm.RoleRoot, "")
	h := New(p.config())
	p.server = httptest.NewUnstartedServer(h)
	p.server.Config = NewServer(h)
	p.server.Listener = listen(p.server.Listener)
	p.server.Start()
	t.Cleanup(p.server.Close)
	t.Cleanup(func() { p.cluster.setFail(cluster.ErrStopped) }) // failed sign-ins are written a second later
	return p
}

// config is that of the plane's node.
func (p *plane) config() Config {
	return Config{
		Cluster: p.cluster, Machine: p.machine, NodeName: "n1",
		Reserved: func(_ context.Context, keys []fsm.BudgetKey) ([]int64, error) {
			p.mu.Lock()
			defer p.mu.Unlock()
			out := make([]int64, len(keys))
			for i, k := range keys {
				out[i] = p.reserved[k.Assignment]
			}
			p.asked++
			if p.silent > 0 {
				p.silent--
				return out, fmt.Errorf("node 2: %w", enforcer.ErrUnreachable)
			}
			return out, nil
		},
		Rejected: func(ctx context.Context, account string) []enforcer.NodeRejected {
			if p.rejected == nil {
				return nil
			}
			return p.rejected(ctx, account)
		},
		Refusals: func(_ context.Context, q enforcer.RefusalsRequest) ([]enforcer.NodeRefusal, []fsm.NodeNum) {
			return p.refusals[:min(q.Limit, len(p.refusals))], nil
		},
		Ask: func(_ context.Context, c *enforcer.Call) (*enforcer.Decision, error) {
			if p.ask == nil {
				return &enforcer.Decision{Allowed: true, Code: "ok"}, nil
			}
			return p.ask(c)
		},
		Ready: func() error {
			p.mu.Lock()
			defer p.mu.Unlock()
			return p.ready
		},
		Logger: slog.New(slog.NewTextHandler(p.logs, &slog.HandlerOptions{Level: slog.LevelDebug})),
	}
}

// apply commits a command as the cluster itself.
func (p *plane) apply(body fsm.Body) uint64 {
	p.t.Helper()
	p.cluster.mu.Lock()
	defer p.cluster.mu.Unlock()
	index, err := p.cluster.apply(fsm.Actor{Type: "node", ID: "n1"}, body)
	if err != nil {
		p.t.Fatalf("%T: %v", body, err)
	}
	return index
}

// token makes a token and returns its secret.
func (p *plane) token(role fsm.Role, account string) string {
	p.t.Helper()
	secret, digest := NewToken()
	p.apply(fsm.PutToken{Token: fsm.Token{ID: "tok_" + ulid.Make().String(), Name: string(role), Role: role, Account: account, Digest: digest}})
	return secret
}

// call makes a request; body "" sends none.
func (p *plane) call(token, method, path, body string) reply {
	p.t.Helper()
	return p.callWith(token, method, path, body, nil)
}

func (p *plane) callWith(token, method, path, body string, header map[string]string) reply {
	p.t.Helper()
	req, err := http.NewRequest(method, p.server.URL+path, strings.NewReader(body))
	if err != nil {
		p.t.Fatal(err)
	}
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	for k, v := range header {
		req.Header.Set(k, v)
	}
	res, err := p.server.Client().Do(req)
	if err != nil {
		p.t.Fatalf("%s %s: %v", method, path, err)
	}
	defer res.Body.Close()
	r := reply{status: res.StatusCode, header: res.Header}
	if r.body, err = io.ReadAll(res.Body); err != nil {
		p.t.Fatalf("%s %s: %v", method, path, err)
	}
	json.Unmarshal(r.body, &r.json)
	conforms(p.t, req, r)
	return r
}

// must makes a request as root and fails the test unless it is answered with 200 or 204.
func (p *plane) must(method, path, body string) reply {
	p.t.Helper()
	r := p.call(p.root, method, path, body)
	if r.status != http.StatusOK && r.status != http.StatusNoContent {
		p.t.Fatalf("%s %s: %d %s", method, path, r.status, r.body)
	}
	return r
}

// briefListener's connections keep little of what their peer does not read, so
// that an answer of some hundred kilobytes waits for its reader.
type briefListener struct{ net.Listener }

func (l briefListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if tcp, ok := conn.(*net.TCPConn); ok {
		err = errors.Join(err, tcp.SetWriteBuffer(16<<10))
	}
	return conn, err
}
