package api

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"runtime/debug"
	"strconv"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/internal/connlimit"
	"github.com/bursar-dev/bursar/internal/quiet"
	"github.com/bursar-dev/bursar/internal/safeheader"
)

// Limits of the HTTP server.
const (
	maxRequests    = 256      // in progress on a node; further ones are answered 429
	maxStreams     = 16       // of these, ledger streams
	maxBodyBytes   = 4 << 20  // of a request
	maxHeaderBytes = 32 << 10 // of a request's line and headers

	maxBodyDiscarded = 64 << 20 // of a body that is too large, read and discarded before the answer

	headerTimeout = 5 * time.Second  // for a request's headers
	BodyTimeout   = 20 * time.Second // for a request's body
	readTimeout   = 60 * time.Second // for a request whose body no handler reads
	WriteTimeout  = 60 * time.Second // for an answer; a stream has it for each piece
)

// HeaderIndex has the log index at which an answer was read.
const HeaderIndex = "Bursar-Index"

// HeaderRequestID identifies a request in the logs.
const HeaderRequestID = "X-Request-Id"

// NewServer returns a server for h with the control plane's timeouts and limits. The caller sets its
// address or listener.
func NewServer(h http.Handler) *http.Server {
	return &http.Server{
		Handler:           h,
		ReadHeaderTimeout: headerTimeout,
		ReadTimeout:       readTimeout,
		WriteTimeout:      WriteTimeout,
		IdleTimeout:       connlimit.IdleTimeout,
		MaxHeaderBytes:    maxHeaderBytes,

		DisableGeneralOptionsHandler: true, // OPTIONS * is a path like any other
	}
}

// harden wraps the router with what every request needs: an id; a place among maxRequests, except
// for probes and metrics, which must be answered under load; a log line; and an answer even if its
// handler panics.
func (a *API) harden(next http.Handler) http.Handler {
	places := make(chan struct{}, maxRequests)
	memory := newBodyMemory()
	overHTTPS := strings.HasPrefix(a.Outside().PublicURL, "https:")
	return http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		w := &answerWriter{ResponseWriter: rw, applied: a.Applied, leases: bodyLeases{memory: memory}}
		defer w.leases.release()
		w.Header().Set(HeaderRequestID, newRequestID())
		safeheader.Set(w.Header(), safeheader.Own, overHTTPS || r.TLS != nil)
		if len(r.TransferEncoding) > 0 {
			// A Content-Length may have come with it, and net/http does not tell. A proxy in front
			// may have used that, so what follows may not be a request (RFC 9112, 6.1).
			w.Header().Set("Connection", "close")
		}
		began := time.Now()
		defer a.finish(w, r, began)
		if !isProbe(r.URL.Path) {
			select {
			case places <- struct{}{}:
				defer func() { <-places }()
			default:
				NewProblem(http.StatusTooManyRequests, CodeOverloaded, "This node is already handling %d requests, which is its limit. Retry in a few seconds.", maxRequests).Write(w)
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}

// finish recovers a panicking handler and writes the access log. It passes http.ErrAbortHandler on,
// which tells the reader of a stream that the stream broke. An answer that cannot be written is a
// panic, too, and no fault if the caller has gone.
func (a *API) finish(w *answerWriter, r *http.Request, began time.Time) {
	p := recover()
	log := a.log.With("request", w.Header().Get(HeaderRequestID), "method", r.Method, "path", r.URL.Path)
	if err, ok := p.(error); ok {
		if _, gone := errors.AsType[*net.OpError](err); gone {
			p = http.ErrAbortHandler
		}
	}
	if p != nil && p != http.ErrAbortHandler {
		log.Error("handler panicked", "panic", p, "stack", string(debug.Stack()))
		if w.status == 0 {
			internalProblem().Write(w)
			p = nil
		} else {
			p = http.ErrAbortHandler
		}
	}
	if w.status == http.StatusUnauthorized && triesToSignIn(r) {
		address, _ := SenderOf(r)
		a.unauthenticated.Log(a.log, quiet.Unauthenticated, address, "port", "admin", "route", r.Pattern)
	}
	log.LogAttrs(r.Context(), slog.LevelDebug, "request",
		slog.Int("status", w.status), slog.Duration("took", time.Since(began)), slog.String("remote", r.RemoteAddr))
	if p != nil {
		panic(p)
	}
}

// triesToSignIn reports whether a request has credentials, or may have them in its body. The console begins without any.
func triesToSignIn(r *http.Request) bool {
	return r.Method != http.MethodGet || r.Header.Get("Authorization") != "" || r.Header.Get("Cookie") != ""
}

func newRequestID() string {
	var b [8]byte
	rand.Read(b[:])
	return hex.EncodeToString(b[:])
}

// answerWriter notes the status of an answer. If the handler sets no log index, it sets the one
// that the node has applied.
type answerWriter struct {
	http.ResponseWriter
	applied func() uint64
	status  int // 0: not started
	leases  bodyLeases
}

// WriteHeader implements http.ResponseWriter.
func (w *answerWriter) WriteHeader(status int) {
	if w.status == 0 && status >= http.StatusOK {
		w.status = status
		if w.Header().Get(HeaderIndex) == "" {
			w.Header().Set(HeaderIndex, strconv.FormatUint(w.applied(), 10))
		}
	}
	w.ResponseWriter.WriteHeader(status)
}

// Write implements http.ResponseWriter.
func (w *answerWriter) Write(b []byte) (int, error) {
	if w.status == 0 {
		w.WriteHeader(http.StatusOK)
	}
	return w.ResponseWriter.Write(b)
}

// Unwrap lets http.ResponseController reach the connection.
func (w *answerWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
