package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"
	"unicode"

	"github.com/bursar-dev/bursar/fsm/people"
)

// The names of the cookies. Over HTTPS each has securePrefix before it: then a browser takes it only over
// HTTPS, for this host alone, and no other host of the domain can set it.
const (
	CookieSession = "bursar"
	CookieDevice  = "bursar-device"
	securePrefix  = "__Host-"
)

// How long cookies live.
const (
	SessionTTL = 12 * time.Hour // a working day; it is not prolonged, so no request writes anything
	DeviceTTL  = 400 * 24 * time.Hour
)

// maxAgentBytes bounds what is kept of a browser's name for itself.
const maxAgentBytes = 200

// browserKey is the context key of the request's browser.
type browserKey struct{}

// Browser is the other end of a request that is about signing in: it reads and writes cookies.
type Browser struct {
	w      http.ResponseWriter
	r      *http.Request
	secure bool // people reach the cluster over HTTPS
}

// InBrowser returns the context of a request with its browser.
func (a *API) InBrowser(w http.ResponseWriter, r *http.Request) context.Context {
	return context.WithValue(r.Context(), browserKey{}, a.browser(w, r))
}

// BrowserOf returns the browser of a context that the guard or API.InBrowser has made.
func BrowserOf(ctx context.Context) *Browser { return ctx.Value(browserKey{}).(*Browser) }

func (a *API) browser(w http.ResponseWriter, r *http.Request) *Browser {
	return &Browser{w, r, a.isSecure(r)}
}

// isSecure reports whether people reach the cluster over HTTPS. --public-url says so. Without it the
// request does, or the load balancer before this node.
func (a *API) isSecure(r *http.Request) bool {
	if a.outside.PublicURL != "" {
		return strings.HasPrefix(a.outside.PublicURL, "https://")
	}
	return r.TLS != nil || r.Header.Get("X-Forwarded-Proto") == "https"
}

// Request returns the browser's request.
func (b *Browser) Request() *http.Request { return b.r }

// Cookie returns a cookie's value, or "".
func (b *Browser) Cookie(name string) string {
	if b.secure {
		name = securePrefix + name
	}
	c, err := b.r.Cookie(name)
	if err != nil {
		return ""
	}
	return c.Value
}

// SetCookie gives the browser a cookie that no script can read. A life of 0 takes it away.
func (b *Browser) SetCookie(name, value string, life time.Duration) {
	if b.secure {
		name = securePrefix + name
	}
	http.SetCookie(b.w, &http.Cookie{
		Name: name, Value: value, Path: "/", MaxAge: cmp.Or(int(life/time.Second), -1), HttpOnly: true, SameSite: http.SameSiteLaxMode, Secure: b.secure,
	})
}

// IP returns the address that the request came from.
func (b *Browser) IP() string {
	ip, _ := SenderOf(b.r)
	return ip
}

// Agent returns what the browser calls itself.
func (b *Browser) Agent() string {
	agent := b.r.UserAgent()
	return strings.ToValidUTF8(agent[:min(len(agent), maxAgentBytes)], "")
}

// Device returns the digest of the browser's device cookie; zero if it has none.
func (b *Browser) Device() (digest [32]byte) {
	if value := b.Cookie(CookieDevice); value != "" {
		digest = TokenDigest(value)
	}
	return digest
}

// PersonName is what the audit trail calls a person.
func PersonName(p *people.Person) string { return ActorName(cmp.Or(p.Name, p.Email)) }

// ActorName makes a name that somebody else has chosen fit for the audit trail: printable, and short.
func ActorName(name string) string {
	return fmt.Sprintf("%.100s", strings.Map(func(r rune) rune {
		if !unicode.IsGraphic(r) {
			return -1
		}
		return r
	}, name))
}
