package routetest

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// maxStreams is how many long lists a node sends at once.
const maxStreams = 16

// record settles n events of acme, of about a kilobyte each in an export.
func record(p *admintest.Plane, n int) {
	p.T.Helper()
	at := time.Now().UnixMilli()
	part := schema.Part{Node: 1, Boot: 1}
	for i := range n {
		id := fmt.Sprint("evt-", n, "-", i)
		part.Events = append(part.Events, schema.Event{
			Account: "acme", ID: id, Hash: api.TokenDigest(id), Entities: []string{"acme"}, Chain: []string{"acme"}, At: at, ReceivedAt: at, Node: 1,
			Usage: []schema.Quantity{{Capability: schema.CapTokens, Amount: 1}}, Metadata: map[string]string{"note": strings.Repeat("x", 300)},
		})
	}
	p.Apply(fsm.Reconcile{Parts: []schema.Part{part}})
}

// stalled is the answer of a caller who reads one piece and then nothing more: a write then lasts
// until its deadline.
type stalled struct {
	t        *testing.T
	header   http.Header
	deadline time.Time
	set      int // how many times a deadline was set
}

func (w *stalled) Header() http.Header { return w.header }
func (w *stalled) WriteHeader(int)     {}

func (w *stalled) SetWriteDeadline(at time.Time) error {
	w.deadline = at
	w.set++
	return nil
}

func (w *stalled) Write(p []byte) (int, error) {
	if w.set < 2 {
		return len(p), nil
	}
	if left := time.Until(w.deadline); left <= 0 || left > api.WriteTimeout {
		w.t.Errorf("the write to a caller who does not read ends in %v, want at most %v", left, api.WriteTimeout)
	}
	return 0, os.ErrDeadlineExceeded
}

// A stream to a caller who has stopped reading ends with the deadline of one piece, and what it held is free:
// its place, and the store's version that it read from.
func TestAnExportIsCutOffWhenItsCallerStopsReading(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	record(p, 2*api.StreamPage+1)
	for _, accept := range []string{api.TypeNDJSON, api.TypeCSV} {
		for range maxStreams/2 + 1 {
			w := &stalled{t: t, header: http.Header{}}
			req, err := http.NewRequest(http.MethodGet, "/v1/accounts/acme/ledger", nil)
			if err != nil {
				t.Fatal(err)
			}
			req.Header.Set("Authorization", "Bearer "+p.Root)
			req.Header.Set("Accept", accept)
			cut := func() (cut any) {
				defer func() { cut = recover() }()
				p.Server.Config.Handler.ServeHTTP(w, req)
				return nil
			}()
			if cut != http.ErrAbortHandler {
				t.Fatalf("%s: the stream ends with %v, want it cut off", accept, cut)
			}
			if w.set != 2 {
				t.Errorf("%s: %d deadlines for two pieces", accept, w.set)
			}
		}
	}
	if r := p.CallWith(p.Root, "GET", "/v1/accounts/acme/ledger", "", map[string]string{"Accept": api.TypeNDJSON}); r.Status != 200 || strings.Count(string(r.Body), "\n") != 2*api.StreamPage+1 {
		t.Errorf("afterwards: %d", r.Status)
	}
}

// Callers who have stopped reading take the places of streams, and of nothing else; what is read of the ledger meanwhile is a page each.
func TestStalledExportsKeepNobodyElseWaiting(t *testing.T) {
	p := admintest.NewPlane(t)
	record(p, 2*api.StreamPage)
	before := liveHeap()
	var conns []net.Conn
	for range maxStreams {
		conn, err := net.Dial("tcp", p.Server.Listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		conn.(*net.TCPConn).SetReadBuffer(4 << 10)
		conns = append(conns, conn)
		fmt.Fprintf(conn, "GET /v1/accounts/acme/ledger HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer %s\r\nAccept: application/x-ndjson\r\n\r\n", p.Root)
		line, err := bufio.NewReaderSize(conn, 16).ReadString('\n') // it has begun
		if err != nil || !strings.Contains(line, "200") {
			t.Fatalf("%q, %v", line, err)
		}
	}
	export := func() int {
		return p.CallWith(p.Root, "GET", "/v1/accounts/acme/ledger", "", map[string]string{"Accept": api.TypeCSV}).Status
	}
	if got := export(); got != http.StatusTooManyRequests {
		t.Errorf("one more export is answered %d, want 429", got)
	}
	p.Must("GET", "/v1/accounts/acme/ledger?limit=1000", "")
	p.Must("GET", "/v1/accounts/acme/usage?bucket=month", "")
	record(p, 1)
	if grown := int64(liveHeap()) - int64(before); grown > maxStreams*8<<20 {
		t.Errorf("%d stalled exports hold %d MiB", maxStreams, grown>>20)
	}
	for _, conn := range conns {
		conn.Close()
	}
	for deadline := time.Now().Add(10 * time.Second); export() != http.StatusOK; {
		if time.Now().After(deadline) {
			t.Fatal("the places are not free again after their callers have hung up")
		}
	}
}
