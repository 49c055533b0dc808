package peer

import (
	"context"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/internal/test/memnet"
	"github.com/bursar-dev/bursar/internal/test/testca"
)

// port is a peer port without a node behind it.
func port(t *testing.T, net_ *memnet.Network, name, claims string, source func() (*tls.Config, error)) *Port {
	t.Helper()
	p, err := Listen(Config{Addr: name + ":1", Network: net_.Host(name), TLS: source, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	p.Self = func() Hello { return Hello{Name: claims, Run: "run-" + name, Addr: p.Advertise} }
	p.Admit = func(Purpose, Hello) error { return nil }
	p.Welcome = func(Hello) {}
	p.Serve = func(_ context.Context, c net.Conn, from Caller) {
		c.Write([]byte(from.Name + "\n"))
		io.Copy(io.Discard, c)
	}
	p.Run()
	t.Cleanup(p.Close)
	return p
}

func TestPeerPortAdmitsOnlyCertifiedNodesUnderTheirOwnName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca, strangers := testca.New(t), testca.New(t)
		source := (*testca.Authority).Issue
		n := memnet.New()
		server := port(t, n, "n1", "n1", source(ca, "n1"))
		for _, c := range []struct {
			name   string
			claims string
			tls    func() (*tls.Config, error)
			want   string // name asked for
			err    string // part of the error; empty: let in
		}{
			{"a", "a", source(ca, "a"), "n1", ""},
			{"b", "b", source(ca, "b"), "", ""},
			{"liar", "n2", source(ca, "liar"), "n1", "its certificate names"},
			{"stranger", "stranger", source(strangers, "stranger"), "n1", "unknown authority"},
			{"lost", "lost", source(ca, "lost"), "n2", "but its certificate names"},
			{"plain", "plain", nil, "n1", "EOF"},
		} {
			client := port(t, n, c.name, c.claims, c.tls)
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			conn, w, err := client.Dial(ctx, ForRPC, Target{Name: c.want, Addr: server.Advertise})
			cancel()
			if c.err != "" {
				if err == nil || !strings.Contains(err.Error(), c.err) {
					t.Errorf("%s: %v, want %q", c.name, err, c.err)
				}
				continue
			}
			if err != nil {
				t.Errorf("%s: %v", c.name, err)
				continue
			}
			b := make([]byte, len(c.claims))
			if _, err := io.ReadFull(conn, b); err != nil || string(b) != c.claims || w.Name != "n1" {
				t.Errorf("%s was taken for %q (%v), reached %q", c.name, b, err, w.Name)
			}
			conn.Close()
		}
		// The two protocols of the port must not be confused.
		client := port(t, n, "c", "c", source(ca, "c"))
		base, err := client.tls()
		if err != nil {
			t.Fatal(err)
		}
		raw, err := client.network.Dial(t.Context(), server.Advertise)
		if err != nil {
			t.Fatal(err)
		}
		conn := tls.Client(raw, clientTLS(base, ForRaft, "n1"))
		writeGreeting(conn, byte(ForRPC), Hello{Name: "c"})
		var w Welcome
		if status, err := readGreeting(conn, &w); err == nil && status == 0 {
			t.Error("a connection negotiated for raft was let in for requests")
		}
		raw.Close()
	})
}

func TestOtherNodeBehindAnAddressIsNoticedWithoutTLSToo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := memnet.New()
		server, client := port(t, n, "n1", "n1", nil), port(t, n, "n2", "n2", nil)
		if _, _, err := client.Dial(t.Context(), ForRaft, Target{Name: "n3", Addr: server.Advertise}); err == nil || !strings.Contains(err.Error(), `not "n3"`) {
			t.Errorf("asking for n3 at n1's address: %v", err)
		}
		server.Self = func() Hello { return Hello{Name: "n1", Cluster: "clu_a"} }
		client.Self = func() Hello { return Hello{Name: "n2", Cluster: "clu_b"} }
		_, _, err := client.Dial(t.Context(), ForRPC, Target{Addr: server.Advertise})
		if err == nil || !strings.Contains(err.Error(), "clu_a") || !strings.Contains(err.Error(), "clu_b") {
			t.Errorf("dialing another cluster's node: %v", err)
		}
	})
}

func TestSilentCallerIsDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := memnet.New()
		server := port(t, n, "n1", "n1", nil)
		raw, err := n.Host("x").Dial(t.Context(), server.Advertise)
		if err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		if _, err := raw.Read(make([]byte, 1)); err == nil {
			t.Error("a caller that says nothing was answered")
		}
		if took := time.Since(began); took != handshakeTimeout {
			t.Errorf("it was dropped after %v, want %v", took, handshakeTimeout)
		}
		raw.Close()
	})
}

func TestRenewedCertificatesAreUsedByTheNextConnectionWithoutARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old, renewed := testca.New(t), testca.New(t)
		n := memnet.New()
		var source atomic.Pointer[func() (*tls.Config, error)]
		use := func(a *testca.Authority) { s := a.Issue("n1"); source.Store(&s) }
		use(old)
		server := port(t, n, "n1", "n1", func() (*tls.Config, error) { return (*source.Load())() })
		client := port(t, n, "n2", "n2", renewed.Issue("n2"))
		dial := func() error {
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			conn, _, err := client.Dial(ctx, ForRPC, Target{Name: "n1", Addr: server.Advertise})
			if err == nil {
				conn.Close()
			}
			return err
		}
		if err := dial(); err == nil {
			t.Error("a node of another authority was let in")
		}
		use(renewed)
		if err := dial(); err != nil {
			t.Errorf("after the renewal: %v", err)
		}
	})
}
