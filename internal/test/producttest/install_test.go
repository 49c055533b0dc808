package producttest

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/admin"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cluster"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/modules"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/test/memnet"
	"github.com/bursar-dev/bursar/internal/vault"
)

// cutNetwork lets no name resolve, so that a generated address reaches nobody.
func cutNetwork() {
	for _, name := range []string{"HTTP_PROXY", "HTTPS_PROXY", "http_proxy", "https_proxy"} {
		os.Unsetenv(name)
	}
	net.DefaultResolver.PreferGo = true
	net.DefaultResolver.Dial = func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("tests have no network")
	}
	net.LookupHost("bursar.invalid") // package net makes its channels now, outside any bubble
}

// install is a cluster of one node in virtual time. While it is stopped, years cost nothing.
type install struct {
	t *testing.T
	settings
	dir  string
	disk disk
	node *node // nil: it is stopped
}

func newInstall(t *testing.T, at time.Time, version schema.Version) *install {
	in := &install{t: t, dir: t.TempDir(), disk: newDisk()}
	keyFile := filepath.Join(in.dir, "master-key")
	must(0, os.WriteFile(keyFile, vault.NewMasterKey(), 0o600))
	in.settings = settings{
		members: []string{adminNode}, version: version, ages: true, cacheDir: in.dir, masterKey: must(vault.ReadMasterKey(keyFile)),
		outside: admin.Outside{PublicURL: "http://localhost"},
		sealing: cluster.Sealing{LeastRows: 64}, // a small install's rows are sealed as a large one's are
	}
	t.Cleanup(func() {
		in.stop(false)
		time.Sleep(10 * time.Minute) // the timers of raft and Pebble run out
	})
	in.restartAt(at, false)
	must(0, in.node.putRootToken())
	return in
}

func (in *install) stop(gracefully bool) {
	n := in.node
	if n == nil {
		return
	}
	if in.node = nil; gracefully {
		must(0, n.enforcer.Drain(n.alive))
	}
	n.end()
	n.close()
	n.cache.Close()
}

func (in *install) restartAt(at time.Time, gracefully bool) {
	in.stop(gracefully)
	time.Sleep(time.Until(at))
	log := slog.New(slog.NewTextHandler(in.t.Output(), &slog.HandlerOptions{Level: slog.LevelError}))
	n := startNode(adminNode, in.disk, in.settings, memnet.New(), log, func(err error) { in.t.Errorf("the node has failed: %v", err) })
	in.node = n
	n.work.Go(func() { n.cache.Run(n.alive, log) })
	for began := time.Now(); !in.node.ready(); pause() {
		if time.Since(began) > patience {
			in.t.Fatalf("on %v, the node does not get ready", at)
		}
	}
}

type plane int

const (
	controlPlane plane = iota
	dataPlane
	holderPlane // the gateway's own routes, which it hands to a node
)

// httpCall is a request to the install.
type httpCall struct {
	plane          plane
	method, target string
	body           any
	token          string // empty: the root token
	cookies        []*http.Cookie
	header         http.Header
	accept         string
}

type httpReply struct {
	status  int
	body    []byte
	cookies []*http.Cookie
}

func (r httpReply) ok() bool { return r.status < http.StatusBadRequest }

func (in *install) send(c httpCall) (reply httpReply) {
	var body []byte
	if c.body != nil {
		body = must(json.Marshal(c.body))
	}
	if c.plane == holderPlane {
		handed := nodeapi.HolderRequest{Key: c.token, IP: "192.0.2.1", Method: c.method, Target: c.target, Body: body}
		if reply = in.send(httpCall{plane: dataPlane, method: "POST", target: "/v1/gateway/holder", body: handed}); !reply.ok() {
			return reply
		}
		out := decoded[nodeapi.HolderResponse](reply)
		return httpReply{status: out.Status, body: out.Body}
	}
	r := httptest.NewRequest(c.method, "http://localhost"+c.target, bytes.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Accept", cmp.Or(c.accept, "*/*"))
	maps.Copy(r.Header, c.header)
	for _, cookie := range c.cookies {
		r.AddCookie(cookie)
	}
	if c.cookies == nil {
		r.Header.Set("Authorization", "Bearer "+cmp.Or(c.token, rootToken))
	}
	if c.plane == dataPlane {
		response := must(in.node.RoundTrip(r))
		return httpReply{status: response.StatusCode, body: must(io.ReadAll(response.Body))}
	}
	defer func() {
		if recover() != nil { // the server would cut the connection
			reply = httpReply{status: http.StatusInternalServerError, body: []byte("the response is cut off")}
		}
	}()
	w := deadlineRecorder{httptest.NewRecorder()}
	in.node.control().ServeHTTP(w, r)
	return httpReply{w.Code, w.Body.Bytes(), w.Result().Cookies()}
}

type deadlineRecorder struct{ *httptest.ResponseRecorder }

func (deadlineRecorder) SetWriteDeadline(time.Time) error { return nil }
func (deadlineRecorder) SetReadDeadline(time.Time) error  { return nil }

func (in *install) expect(c httpCall) httpReply {
	in.t.Helper()
	r := in.send(c)
	if !r.ok() {
		in.t.Fatalf("on %v, %s %s: %d %.500s", time.Now().UTC(), c.method, c.target, r.status, r.body)
	}
	return r
}

// do makes a request of the control plane, such as "GET /v1/accounts", that must succeed.
func (in *install) do(request string, body any) httpReply {
	in.t.Helper()
	method, target, _ := strings.Cut(request, " ")
	return in.expect(httpCall{method: method, target: target, body: body})
}

func (in *install) check(body object) client.CheckResponse {
	in.t.Helper()
	return decoded[client.CheckResponse](in.expect(httpCall{plane: dataPlane, method: "POST", target: "/v1/check", body: body}))
}

func (in *install) ingest(events ...object) client.IngestResponse {
	in.t.Helper()
	body := object{"events": events}
	return decoded[client.IngestResponse](in.expect(httpCall{plane: dataPlane, method: "POST", target: "/v1/ingest", body: body}))
}

func decoded[T any](r httpReply) (out T) {
	must(0, json.Unmarshal(r.body, &out))
	return out
}

func (in *install) verify(account string) client.LedgerVerification {
	in.t.Helper()
	v := decoded[client.LedgerVerification](in.do("GET /v1/accounts/"+account+"/ledger/verify", nil))
	if !v.Valid {
		in.t.Errorf("on %v, the ledger of %s has faults: %.600s", time.Now().UTC(), account, must(json.Marshal(v.Faults)))
	}
	return v
}

// snapshot returns one that a new replica has taken whole.
func (in *install) snapshot() []byte {
	var written, again bytes.Buffer
	must(in.node.machine.WriteSnapshot(&written))
	replica := must(fsm.Open("/state", fsm.Options{FS: vfs.NewMem(), Logger: slog.New(slog.DiscardHandler), Modules: modules.All()}))
	defer replica.Close()
	if err := replica.InstallSnapshot(bytes.NewReader(written.Bytes())); err != nil {
		in.t.Fatalf("a snapshot does not restore: %v", err)
	}
	if must(replica.WriteSnapshot(&again)); !bytes.Equal(written.Bytes(), again.Bytes()) {
		in.t.Errorf("a snapshot of %d bytes restores to one of %d", written.Len(), again.Len())
	}
	return written.Bytes()
}

// eachRow reads a snapshot, whose format fsm/store/snapshot.go documents.
func eachRow(snapshot []byte, visit func(key, value []byte)) {
	const header = 8 + 4 + 3*8
	for rest := snapshot[header:]; binary.BigEndian.Uint32(rest) > 0; {
		frame := rest[4:][:binary.BigEndian.Uint32(rest)]
		rest = rest[4+len(frame):]
		next := func() (field []byte) {
			length, n := binary.Uvarint(frame)
			field, frame = frame[n:][:length], frame[n:][length:]
			return field
		}
		for len(frame) > 0 {
			visit(next(), next())
		}
	}
}
