package gateway

import (
	"bytes"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/export"
	"github.com/bursar-dev/bursar/internal/modelcall/vendorerror"
	"github.com/bursar-dev/bursar/internal/safeheader"
)

const (
	copyBuffer = 20 << 10         // for all the events of one read from the provider
	writeWait  = 30 * time.Second // until a client that takes nothing of a piece counts as one that has left
)

// headerBuffering keeps nginx from holding events back.
const headerBuffering = "X-Accel-Buffering"

var copyBuffers = sync.Pool{New: func() any { return new([copyBuffer]byte) }}

// kept are the headers of a provider's answer that stay here: those of the connection, and the id of another gateway.
var kept = []string{"Alt-Svc", client.HeaderRequestID, "Connection", "Content-Length", "Keep-Alive", "Set-Cookie", "Strict-Transport-Security", "Trailer", "Transfer-Encoding", "Upgrade"}

// ofPayer are parts of the names of headers about the account that pays, which tenants may share.
var ofPayer = []string{
	"Organization", "Openai-Project", "Workspace", "Ratelimit", "Anthropic-Priority-", "Anthropic-Fast-",
	"-Primary-", "-Secondary-", "X-Codex-Credits-", // Codex would show these as the caller's limits
}

func copyHeader(to, from http.Header) {
	for name, values := range from {
		if strings.HasPrefix(name, "Access-Control-") || name == "Vary" { // the gateway says who may read it
			continue
		}
		if safeheader.Has(name) {
			continue
		}
		if !slices.Contains(kept, name) && !slices.ContainsFunc(ofPayer, func(part string) bool { return strings.Contains(name, part) }) {
			to[name] = values
		}
	}
}

// relay passes an answer on, until the client leaves.
func relay(w http.ResponseWriter, resp *http.Response) {
	defer resp.Body.Close()
	r := beginRelay(w, resp)
	for r.next(pieces{w, r.streams}) {
	}
}

// relayFrom is relay for a provider's response. A 401 would seem to blame the caller's key, so the gateway words its own.
func (g *Gateway) relayFrom(at route, w http.ResponseWriter, r *http.Request, resp *http.Response) {
	if resp.StatusCode/100 != 4 || readError(resp, vendorerror.AnyVendor).Cause != vendorerror.KeyRejected {
		relay(w, resp)
		return
	}
	resp.Body.Close()
	g.deny(w, r, dialectOf(r), credentialRejected(at, nil))
}

// relaying is the body of an answer that is being passed on.
type relaying struct {
	body    io.ReadCloser
	streams bool // its length is not known
	// finish: it is read to its end even if the client leaves, because the provider bills all of it in any case.
	finish bool
	record *export.Call // sinks want to know what passes
	begun  bool         // a piece has been written
	left   bool

	keepAlive *keepAlive
	midEvent  bool // the last piece may have ended within an event
}

// beginRelay writes the header of an answer.
func beginRelay(w http.ResponseWriter, resp *http.Response) relaying {
	copyHeader(w.Header(), resp.Header)
	if resp.ContentLength < 0 {
		w.Header().Set(headerBuffering, "no")
	}
	w.WriteHeader(resp.StatusCode)
	return relaying{body: resp.Body, streams: resp.ContentLength < 0}
}

// next passes a piece on, and reports whether more are to be read.
func (r *relaying) next(to io.Writer) bool {
	var err error
	if r.streams {
		err = r.wait(to)
	}
	if err == nil {
		err = r.copy(to)
	}
	if err != nil && err != io.EOF && !r.left {
		panic(http.ErrAbortHandler) // the client sees a broken answer as one
	}
	return err == nil && (r.finish || !r.left)
}

// wait returns when the body has more, and holds no buffer meanwhile.
func (r *relaying) wait(to io.Writer) error {
	if !r.left && !r.midEvent {
		r.keepAlive.allow(to, r.begun)
		defer r.keepAlive.forbid()
	}
	_, err := r.body.Read(nil)
	return err
}

// copy returns the error of reading.
func (r *relaying) copy(to io.Writer) error {
	buf := copyBuffers.Get().(*[copyBuffer]byte)
	defer copyBuffers.Put(buf)
	n, err := r.body.Read(buf[:])
	r.record.Keep(buf[:n])
	if n > 0 && !r.left {
		_, failed := to.Write(buf[:n])
		r.begun, r.left = true, failed != nil
		endsEvent := bytes.HasSuffix(buf[:n], []byte("\n\n")) || bytes.HasSuffix(buf[:n], []byte("\n\r\n"))
		r.midEvent = n == len(buf) && !endsEvent // a body has whole events, unless they do not fit
	}
	return err
}

// pieces writes to a client that must not stop reading.
type pieces struct {
	w     http.ResponseWriter
	flush bool
}

func (p pieces) Write(piece []byte) (int, error) {
	conn := http.NewResponseController(p.w)
	_ = conn.SetWriteDeadline(time.Now().Add(writeWait)) // a server always can
	n, err := p.w.Write(piece)
	if err == nil && p.flush {
		err = conn.Flush()
	}
	_ = conn.SetWriteDeadline(time.Time{}) // the next piece may take its time
	return n, err
}
