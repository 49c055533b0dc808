package node

import (
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/valyala/fasthttp"

	"github.com/bursar-dev/bursar/admin"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/server"
)

// gate says whether the node's data plane answers, for reasons that the enforcer cannot know: the
// enforcer does not exist yet, the disk is full, the process is about to stop. Every request reads
// it, and it changes rarely.
type gate struct {
	mu     sync.Mutex
	causes [causeCount]*obstacle
	worst  atomic.Pointer[obstacle] // the most important obstacle; nil: the gate is open
}

// cause identifies what keeps the gate closed.
type cause int

// The causes, the most important one first.
const (
	causePanic cause = iota
	causeStuckEntry
	causeStopping
	causeDisk
	causeClock
	causeStarting
	causeToken
	causeSegments
	causeSlowDisk
	causeCount
)

// obstacle is one reason. It makes /readyz fail, and may refuse requests.
type obstacle struct {
	why     error
	refuses refusal
}

// refusal says which requests an obstacle refuses.
type refusal int

const (
	refuseNothing   refusal = iota
	refuseDecisions         // calls under way are still extended, released and recorded
	refuseAll
)

func (r refusal) covers(path string) bool {
	return r == refuseAll || r == refuseDecisions && (strings.HasPrefix(path, "/v1/check") || strings.HasPrefix(path, pathAuthorize))
}

var (
	errStarting  = errors.New("the node is starting, and waits to be admitted to the cluster")
	errStopping  = admin.ErrStopping
	errFailed    = errors.New("the node has failed and is exiting")
	errNoToken   = errors.New("the cluster is still starting, and has no root token yet")
	errUncounted = errors.New("the node is not ready yet, because it is still catching up with the cluster and checking its ledger files")
)

// set sets the obstacle of a cause; nil removes it.
func (g *gate) set(c cause, o *obstacle) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.causes[c] = o
	var worst *obstacle
	for _, o := range g.causes {
		if o != nil && (worst == nil || o.refuses > worst.refuses) {
			worst = o
		}
	}
	g.worst.Store(worst)
}

// reason returns why the gate is not open, or nil.
func (g *gate) reason() error {
	if o := g.worst.Load(); o != nil {
		return o.why
	}
	return nil
}

// guard wraps the data plane's handler. /healthz always passes.
func (g *gate) guard(next fasthttp.RequestHandler) fasthttp.RequestHandler {
	return func(ctx *fasthttp.RequestCtx) {
		o := g.worst.Load()
		if o == nil {
			next(ctx)
			return
		}
		path := string(ctx.URI().PathOriginal())
		if path == pathHealth || path != PathReady && !o.refuses.covers(path) {
			next(ctx)
			return
		}
		ctx.Response.Header.SetContentType(problemType)
		ctx.Response.SetStatusCode(unavailableStatus(path, ctx.QueryArgs().Peek, ctx.Response.Header.Set))
		ctx.Response.SetBody(unavailable(o.why))
	}
}

// startingHandler answers on both planes before the node is in the cluster. All it can say is that
// the process is up.
func (g *gate) startingHandler() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == pathHealth {
			w.WriteHeader(http.StatusOK)
			return
		}
		why := g.reason()
		if !errors.Is(why, errEntryStuck) {
			why = errStarting
		}
		writeUnavailable(w, r, why)
	})
}

func writeUnavailable(w http.ResponseWriter, r *http.Request, why error) {
	query := func(name string) []byte { return []byte(r.URL.Query().Get(name)) }
	w.Header().Set("Content-Type", problemType)
	w.WriteHeader(unavailableStatus(r.URL.Path, query, w.Header().Set))
	w.Write(unavailable(why))
}

// unavailableStatus is 503, or what a proxy has asked for in its place.
func unavailableStatus(path string, query func(string) []byte, set func(name, value string)) int {
	if !strings.HasPrefix(path, pathAuthorize) {
		return http.StatusServiceUnavailable
	}
	return server.ForProxy(http.StatusServiceUnavailable, string(client.CodeUnavailable), query("deny"), query("unavailable"), set)
}

const (
	pathHealth    = "/healthz"
	pathAuthorize = "/v1/authorize"
	PathReady     = "/readyz"
	problemType   = "application/problem+json" // RFC 9457
)

// unavailable is the body of a 503.
func unavailable(why error) []byte {
	body, _ := json.Marshal(client.Problem{
		Type:   "about:blank",
		Title:  http.StatusText(http.StatusServiceUnavailable),
		Status: http.StatusServiceUnavailable,
		Code:   "unavailable",
		Detail: why.Error(),
		Reason: admin.UnreadyReason(why),
	})
	return body
}
