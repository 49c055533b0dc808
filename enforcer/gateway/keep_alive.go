package gateway

import (
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/enforcer/gateway/internal/translate"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// The hazard: a stream is silent while a model thinks, or while a guardrail or a translation holds its events. A proxy or
// the client then gives up, and the client pays for the call again.
//
// Invariants:
//   - A ping is written only between two events, while the relay waits. No meter, watchdog or sink sees it.
//   - None is written once the provider seems dead. The client's timeout ends such a call.
//
// The pings before a response begins are in early_stream.go.

// pingTimes says how long a stream's client goes without a byte.
type pingTimes struct {
	first time.Duration // from the request to a provider. Until then a failure keeps its status, also after failover.InSearch
	every time.Duration
}

var defaultPings = pingTimes{first: 22 * time.Second, every: 10 * time.Second}

// Pings that clients skip. OpenAI's event "keepalive" is none: it breaks openai-node 6.45 (its issue 1964).
const (
	// commentPing has no empty line. openai-go before v3.43.0 takes every empty line for an event and fails on its missing
	// data (its pull request 621). So does openai-python, once an event has had an id.
	commentPing  = ": keep-alive\n"
	messagesPing = "event: ping\ndata: {\"type\":\"ping\"}\n\n"
)

// keepAlive pings the client of one stream. A nil one does nothing.
type keepAlive struct {
	dialect    provider.Dialect
	translated *translatedStream // nil: the client's events do not come straight from a translation
	watchdog   *watchdog
	every      time.Duration
	deadAfter  time.Duration // of the provider's silence

	mu      sync.Mutex
	timer   *time.Timer // nil: it has stopped
	to      io.Writer   // while the relay waits; otherwise nil
	begun   bool        // the client has had a piece
	written time.Time
	reads   int64     // of the watchdog, at the last look
	heard   time.Time // when they had last changed
}

// newKeepAlive returns nil unless a response has server-sent events whose clients skip a ping.
func newKeepAlive(a *providerAttempt, resp *http.Response, dialect provider.Dialect, every time.Duration) *keepAlive {
	hasEvents := resp.ContentLength < 0 && strings.HasPrefix(resp.Header.Get("Content-Type"), translate.TypeEvents)
	if !hasEvents || !takesPings(dialect) {
		return nil
	}
	k := &keepAlive{dialect: dialect, watchdog: a.watchdog, every: every, deadAfter: a.watchdog.deadAfter()}
	k.translated, _ = resp.Body.(*translatedStream)
	k.mu.Lock()
	defer k.mu.Unlock()
	k.timer = time.AfterFunc(every, k.look)
	return k
}

// allow lets pings go to a client that has just had whole events, or nothing yet.
func (k *keepAlive) allow(to io.Writer, begun bool) {
	if k == nil {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.to = to
	k.begun = begun
	k.written = time.Now()
}

// forbid returns once no ping is being written.
func (k *keepAlive) forbid() {
	if k == nil {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.to = nil
}

func (k *keepAlive) stop() {
	if k == nil {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.timer != nil {
		k.timer.Stop()
	}
	k.timer, k.to = nil, nil
}

// look writes a ping if one is due, and sets the timer for the next.
func (k *keepAlive) look() {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.timer == nil {
		return
	}
	now := time.Now()
	if reads := k.watchdog.reads.Load(); reads != k.reads {
		k.reads, k.heard = reads, now
	}
	isAlive := k.reads > 0 && now.Sub(k.heard) < k.deadAfter
	wait := k.every - now.Sub(k.written)
	if wait <= 0 {
		wait = k.every
		if isAlive && k.to != nil {
			_, _ = k.to.Write(k.ping()) // the relay learns by itself that the client has left
		}
	}
	k.timer.Reset(wait)
}

func (k *keepAlive) ping() []byte {
	if k.begun && k.dialect == provider.Anthropic {
		return []byte(messagesPing)
	}
	if k.translated != nil {
		if event := k.translated.keepAlive(); len(event) > 0 {
			return event
		}
	}
	return []byte(commentPing)
}
