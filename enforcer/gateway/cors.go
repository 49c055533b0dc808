package gateway

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// The gateway's routes take a key and never a cookie, so a page gains nothing from a visitor's browser.
// That is why any origin is allowed unless Options.Origins lists some.

// CheckOrigin returns what is wrong with an entry of Options.Origins.
func CheckOrigin(origin string) error {
	if u, err := url.Parse(origin); origin != "*" && (err != nil || u.Host == "" || strings.Contains(u.Host, "*") || !strings.EqualFold(origin, u.Scheme+"://"+u.Host)) {
		return fmt.Errorf("%q is not an origin: give a scheme and a host without a path or a wildcard, such as https://app.example.com", origin)
	}
	return nil
}

// crossOrigin adds the CORS headers. It reports whether it has answered: a preflight, or an origin that is not allowed.
func (g *Gateway) crossOrigin(w http.ResponseWriter, r *http.Request) (answered bool) {
	origin := r.Header.Get("Origin")
	if origin == "" {
		return false
	}
	h, listed := w.Header(), g.opts.Origins
	switch {
	case len(listed) == 0 || slices.Contains(listed, "*"):
		h.Set("Access-Control-Allow-Origin", "*")
	case slices.ContainsFunc(listed, func(o string) bool { return strings.EqualFold(o, origin) }):
		h.Set("Access-Control-Allow-Origin", origin)
	default:
		g.refuse(w, r, dialectOf(r), provider.NotAllowed, "", "This gateway does not accept requests from this website. Ask an operator to add the website's origin to --gateway-origins.")
		return true
	}
	h.Set("Vary", "Origin")
	if r.Method != http.MethodOptions {
		h.Set("Access-Control-Expose-Headers", "*")
		return false
	}
	h.Set("Access-Control-Allow-Methods", "GET, POST, DELETE")
	h["Access-Control-Allow-Headers"] = r.Header.Values("Access-Control-Request-Headers") // * would not cover Authorization
	h.Set("Access-Control-Max-Age", "7200")
	w.WriteHeader(http.StatusNoContent)
	return true
}
