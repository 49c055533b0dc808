package gateway

import (
	"bytes"
	"context"
	"crypto/sha256"
	"hash/crc32"
	"iter"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// An agent sends its whole transcript with every turn. Once it has run `cat .env`, a refusal would end the
// session for good, so secrets in a body are overwritten instead. The mask is the same every time and as
// long as the secret, so the provider's prompt cache stays valid.

// The forms of Bursar's own secrets. Lengths are without the prefix.
const (
	keyPrefix   = "bk_"
	keyRandom   = 43
	keySecret   = keyRandom + 6 // and the checksum
	tokenPrefix = "bt_"
	tokenSecret = 43

	// maxAround is how many characters of base64url may touch a secret that has no checksum. Encrypted
	// reasoning is long base64url that often has a prefix in it by chance, and masking would corrupt it.
	maxAround = 32
	maskText  = "REDACTED_BY_BURSAR"
)

// secretInHeader refuses a request that would give a secret away.
const secretInHeader = "A request header holds a Bursar key or token, which must not go to a provider. Remove it, and rotate it: it may have been seen."

// headersHaveSecret reports whether a header that goes out contains a secret.
func headersHaveSecret(h http.Header) bool {
	return slices.ContainsFunc(forwarded, func(name string) bool {
		return slices.ContainsFunc(h[name], func(value string) bool { return hasSecret([]byte(value)) })
	})
}

// hasSecret reports whether b contains something that looks like a secret of Bursar.
func hasSecret(b []byte) bool {
	for range secrets(b) {
		return true
	}
	return false
}

// secrets yields the parts of b that look like secrets, each with its prefix. They may be overwritten.
func secrets(b []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for end := 0; ; { // one pass finds both prefixes by their last byte
			i := bytes.IndexByte(b[end:], '_')
			if i < 0 {
				return
			}
			end += i + 1
			at := end - len(keyPrefix)
			if at < 0 || b[at] != keyPrefix[0] {
				continue
			}
			for _, prefix := range [...]string{keyPrefix, tokenPrefix} {
				if string(b[at:end]) != prefix {
					continue
				}
				if s := secretAt(b, at, prefix); s != nil && !yield(s) {
					return
				}
			}
		}
	}
}

// secretAt returns the secret that begins at b[at] with prefix, or nil.
func secretAt(b []byte, at int, prefix string) []byte {
	n, allowed := keySecret, isAlphanumeric
	if prefix == tokenPrefix {
		n, allowed = tokenSecret, isBase64URL
	}
	end := at + len(prefix) + n
	if end > len(b) {
		return nil
	}
	digit, capital := false, false // names in programs do not have both at that length
	for _, c := range b[at+len(prefix) : end] {
		if !allowed(c) {
			return nil
		}
		digit, capital = digit || c >= '0' && c <= '9', capital || c >= 'A' && c <= 'Z'
	}
	around := 0
	for i := at - 1; i >= 0 && around <= maxAround && isBase64URL(b[i]); i-- {
		around++
	}
	for i := end; i < len(b) && around <= maxAround && isBase64URL(b[i]); i++ {
		around++
	}
	if s := b[at:end]; isKey(s) || digit && capital && around <= maxAround {
		return s
	}
	return nil
}

func isAlphanumeric(c byte) bool { return c >= '0' && c <= '9' || c|0x20 >= 'a' && c|0x20 <= 'z' }
func isBase64URL(c byte) bool    { return isAlphanumeric(c) || c == '-' || c == '_' }

// isKey reports whether s ends with the checksum of an API key: the CRC-32 of its random part, in base 62.
func isKey(s []byte) bool {
	const digits = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
	rest, ok := bytes.CutPrefix(s, []byte(keyPrefix))
	if !ok || len(rest) != keySecret {
		return false
	}
	sum := crc32.ChecksumIEEE(rest[:keyRandom])
	for i := keySecret - 1; i >= keyRandom; i-- {
		if rest[i] != digits[sum%uint32(len(digits))] {
			return false
		}
		sum /= uint32(len(digits))
	}
	return true
}

// mask overwrites the secrets in a body, and returns how many there were. seen gets each API key first.
func mask(body []byte, seen func(key []byte)) (masked int) {
	for s := range secrets(body) {
		if isKey(s) {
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
	err := x.client.ReportExposed(context.Background(), digest)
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
