package gateway

import (
	"context"
	"crypto/sha256"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/internal/modelcall/secretscan"
)

// An agent sends its whole transcript with every turn. Once it has run `cat .env`, a refusal would end the
// session for good, so secrets in a body are overwritten instead. The mask is the same every time and as
// long as the secret, so the provider's prompt cache stays valid.

const (
	keyPrefix   = secretscan.KeyPrefix
	tokenPrefix = secretscan.TokenPrefix
	maskText    = "REDACTED_BY_BURSAR"
)

// secretInHeader refuses a request that would give a secret away.
const secretInHeader = "A request header holds a Bursar key or token, which must not go to a provider. Remove it from the header, and rotate it, because it may have been exposed."

// headersHaveSecret reports whether a header that goes out contains a secret.
func headersHaveSecret(h http.Header) bool {
	return slices.ContainsFunc(forwarded, func(name string) bool {
		return slices.ContainsFunc(h[name], func(value string) bool { return secretscan.Contains([]byte(value)) })
	})
}

// mask overwrites the secrets in a body, and returns how many there were. seen gets each API key first.
func mask(body []byte, seen func(key []byte)) (masked int) {
	for s := range secretscan.All(body) {
		if secretscan.IsKey(s) {
			seen(s)
		}
		rest := s[len(keyPrefix):] // the prefix stays: its first letter may end an escape sequence
		for i := copy(rest, maskText); i < len(rest); i++ {
			rest[i] = '*'
		}
		masked++
	}
	return masked
}

// Bounds of the reports of exposed keys.
const (
	maxExposed      = 10_000 // that are remembered as reported
	maxExposedQueue = 64
	exposedRetry    = time.Minute // after a report has failed
	exposedRemember = 24 * time.Hour
)

// exposures tells the cluster of keys that were found in bodies. The cluster alerts once for each; this
// only spares it a report with every turn. A report that fails is repeated when the key is seen again.
type exposures struct {
	client *client.Client
	log    *slog.Logger

	mu      sync.Mutex
	next    map[[sha256.Size]byte]time.Time // when a key may be reported again
	running int
}

// seen reports a key in the background, unless that was done lately.
func (x *exposures) seen(key []byte) {
	digest := sha256.Sum256(key)
	x.mu.Lock()
	defer x.mu.Unlock()
	if time.Now().Before(x.next[digest]) || x.running >= maxExposedQueue {
		return
	}
	if x.next == nil || len(x.next) >= maxExposed {
		x.next = map[[sha256.Size]byte]time.Time{}
	}
	x.next[digest] = time.Now().Add(exposedRemember)
	x.running++
	go x.report(digest)
}

func (x *exposures) report(digest [sha256.Size]byte) {
	err := nodeapi.Of(x.client).ReportExposed(context.Background(), digest)
	if err != nil {
		x.log.Warn("an API key was masked in a request, and its owner cannot be alerted yet", "error", err)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.running--
	if err != nil {
		x.next[digest] = time.Now().Add(exposedRetry)
	}
}

// mask overwrites the secrets in a body, and has the owners of keys alerted.
func (g *Gateway) mask(body []byte) {
	if n := mask(body, g.exposed.seen); n > 0 {
		g.metrics.masked.Add(float64(n))
	}
}
