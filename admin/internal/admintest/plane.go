package admintest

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
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/cluster"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/test/sentences"
	"github.com/bursar-dev/bursar/internal/test/testclock"
)

// Plane is a control plane under test.
type Plane struct {
	Providers func(ctx context.Context, account string) []enforcer.ProviderStats // nil: no gateway has reported

	T       testing.TB
	Cluster *FakeCluster
	Machine *fsm.Machine
	Server  *httptest.Server
	Root    string // secret of a root token
	Logs    *LockedBuffer
	members int // made by NewMember

	direct http.Handler // serves requests in place of Server, without sockets; may be nil

	Mu       sync.Mutex
	Ready    error
	Reserved map[uint64]int64 // by assignment
	Asked    int              // how many times it was asked for
	Rejected func(ctx context.Context, account string) []enforcer.NodeRejected
	Refusals []enforcer.NodeRefusal
	Ask      func(*enforcer.Call) (*enforcer.Decision, error)
	Silent   int // how many more times a node does not answer
}

// LockedBuffer collects a log.
type LockedBuffer struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (b *LockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.Write(p)
}

func (b *LockedBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.String()
}

// NewPlane starts a control plane over a fresh state machine with two nodes, a root token and the account acme.
func NewPlane(t testing.TB) *Plane {
	t.Helper()
	return PlaneOver(t, OpenMachine(t), func(l net.Listener) net.Listener { return briefListener{l} })
}

// NewPlaneAt is NewPlane for a cluster that is still to be upgraded.
func NewPlaneAt(t testing.TB, version schema.Version) *Plane {
	t.Helper()
	m := OpenMachine(t)
	first := &Plane{T: t, Machine: m, Cluster: &FakeCluster{machine: m}}
	first.Apply(fsm.Init{ClusterID: "test", Shares: schema.DefaultShares, MaxStalenessMS: 10_000, Version: version})
	return PlaneOver(t, m, func(l net.Listener) net.Listener { return briefListener{l} })
}

// PlaneOver starts a control plane over an empty state machine, on a listener of listen's making.
func PlaneOver(t testing.TB, m *fsm.Machine, listen func(net.Listener) net.Listener) *Plane {
	t.Helper()
	p := planeWithoutServer(t, m)
	h := NewHandler(p.Config())
	p.Server = httptest.NewUnstartedServer(h)
	p.Server.Config = api.NewServer(h)
	p.Server.Listener = listen(p.Server.Listener)
	p.Server.Start()
	CleanUp(t, p.Server.Close)
	CleanUp(t, func() { p.Cluster.SetFail(cluster.ErrStopped) }) // failed sign-ins are written a second later
	return p
}

// CleanUp calls stop when the test ends, and then forgets it. The testing package keeps a parallel test's cleanup
// functions until all tests have ended, and hundreds of closed nodes would take gigabytes.
func CleanUp(t testing.TB, stop func()) {
	t.Cleanup(func() {
		stop()
		stop = nil
	})
}

func planeWithoutServer(t testing.TB, m *fsm.Machine) *Plane {
	t.Helper()
	if NewHandler == nil {
		t.Fatal("this package's tests have no API: a test that calls routes belongs in admin/internal/routetest")
	}
	testclock.SameDay(20 * time.Second)
	p := &Plane{T: t, Machine: m, Cluster: &FakeCluster{machine: m}, Logs: &LockedBuffer{}, Reserved: map[uint64]int64{}}
	p.Apply(fsm.Init{ClusterID: "test", Shares: schema.DefaultShares, MaxStalenessMS: 10_000, Version: schema.LatestVersion})
	for i, name := range []string{"n1", "n2"} {
		p.Apply(fsm.AdmitNode{Name: name, Addr: fmt.Sprintf("127.0.0.1:%d", i+1)})
		p.Apply(fsm.BootNode{Node: lease.NodeNum(i + 1), Boot: 1})
	}
	p.Apply(fsm.PutAccount{ID: "acme", Name: "Acme"})
	p.Root = p.Token(schema.RoleRoot, "")
	return p
}

// client returns what makes the plane's requests, which is usual unless the plane has no sockets.
func (p *Plane) client(usual *http.Client) *http.Client {
	if p.direct == nil {
		return usual
	}
	return &http.Client{Transport: directTransport{p.direct}}
}

type directTransport struct{ http.Handler }

func (d directTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	served, w := r.Clone(r.Context()), httptest.NewRecorder()
	served.RemoteAddr = "127.0.0.1:1"
	d.ServeHTTP(w, served)
	return w.Result(), nil
}

// Config is that of the plane's node.
func (p *Plane) Config() api.Config {
	return api.Config{
		Cluster: p.Cluster, Machine: p.Machine, NodeName: "n1",
		Reserved: func(_ context.Context, keys []lease.BudgetKey) ([]int64, error) {
			p.Mu.Lock()
			defer p.Mu.Unlock()
			out := make([]int64, len(keys))
			for i, k := range keys {
				out[i] = p.Reserved[k.Assignment]
			}
			p.Asked++
			if p.Silent > 0 {
				p.Silent--
				return out, fmt.Errorf("node 2: %w", enforcer.ErrUnreachable)
			}
			return out, nil
		},
		Providers: func(ctx context.Context, account string) []enforcer.ProviderStats {
			if p.Providers == nil {
				return nil
			}
			return p.Providers(ctx, account)
		},
		Rejected: func(ctx context.Context, account string) []enforcer.NodeRejected {
			if p.Rejected == nil {
				return nil
			}
			return p.Rejected(ctx, account)
		},
		Refusals: func(_ context.Context, q enforcer.RefusalsRequest) ([]enforcer.NodeRefusal, []lease.NodeNum) {
			found := slices.DeleteFunc(slices.Clone(p.Refusals), func(x enforcer.NodeRefusal) bool {
				lacksSubject := q.Subject != "" && !strings.Contains(string(x.Subjects), q.Subject)
				isTooNew := q.Before != 0 && x.At >= q.Before
				return lacksSubject || isTooNew
			})
			return found[:min(q.Limit, len(found))], nil
		},
		Ask: func(_ context.Context, c *enforcer.Call) (*enforcer.Decision, error) {
			if p.Ask == nil {
				return &enforcer.Decision{Allowed: true, Code: "ok"}, nil
			}
			return p.Ask(c)
		},
		Ready: func() error {
			p.Mu.Lock()
			defer p.Mu.Unlock()
			return p.Ready
		},
		Logger: slog.New(slog.NewTextHandler(p.Logs, &slog.HandlerOptions{Level: slog.LevelDebug})),
	}
}

// Apply commits a command as the cluster itself.
func (p *Plane) Apply(body fsm.Body) uint64 {
	p.T.Helper()
	p.Cluster.Mu.Lock()
	defer p.Cluster.Mu.Unlock()
	index, err := p.Cluster.Apply(schema.Actor{Type: "node", ID: "n1"}, body)
	if err != nil {
		p.T.Fatalf("%T: %v", body, err)
	}
	return index
}

// Token makes a token and returns its secret.
func (p *Plane) Token(role schema.Role, account string) string {
	p.T.Helper()
	secret, digest := api.NewToken()
	p.Apply(fsm.PutToken{Token: schema.Token{ID: "tok_" + ulid.Make().String(), Name: string(role), Role: role, Account: account, Digest: digest}})
	return secret
}

// Through returns a plane that calls the same cluster through a server, and fails t.
func (p *Plane) Through(t testing.TB, server *httptest.Server) *Plane {
	return &Plane{T: t, Cluster: p.Cluster, Machine: p.Machine, Server: server, Root: p.Root, Logs: p.Logs}
}

// Call makes a request; body "" sends none.
func (p *Plane) Call(token, method, path, body string) Reply {
	p.T.Helper()
	return p.CallWith(token, method, path, body, nil)
}

// CallWith is Call with more headers.
func (p *Plane) CallWith(token, method, path, body string, header map[string]string) Reply {
	p.T.Helper()
	req, err := http.NewRequest(method, p.Server.URL+path, strings.NewReader(body))
	if err != nil {
		p.T.Fatal(err)
	}
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	for k, v := range header {
		req.Header.Set(k, v)
	}
	res, err := p.client(p.Server.Client()).Do(req)
	if err != nil {
		p.T.Fatalf("%s %s: %v", method, path, err)
	}
	defer res.Body.Close()
	r := Reply{Status: res.StatusCode, Header: res.Header}
	if r.Body, err = io.ReadAll(res.Body); err != nil {
		p.T.Fatalf("%s %s: %v", method, path, err)
	}
	json.Unmarshal(r.Body, &r.JSON)
	conforms(p.T, req, r)
	for _, fault := range sentences.Faults(r.Body, token == p.Root) {
		p.T.Errorf("%s %.200s: %s", method, path, fault)
	}
	return r
}

// Must makes a request as root and fails the test unless it is answered with 200 or 204.
func (p *Plane) Must(method, path, body string) Reply {
	p.T.Helper()
	r := p.Call(p.Root, method, path, body)
	if r.Status != http.StatusOK && r.Status != http.StatusNoContent {
		p.T.Fatalf("%s %s: %d %s", method, path, r.Status, r.Body)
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
