package origin

import (
	"net/http"
	"net/netip"
	"net/url"
)

// Of returns the configured URL of a server, which alone knows of an ingress's path prefix. Without one, it returns the
// scheme and host by which r has come. isGuess says that a proxy may have ended TLS without telling.
func Of(configured string, r *http.Request) (base string, isGuess bool) {
	if configured != "" {
		return configured, false
	}
	scheme := r.Header.Get("X-Forwarded-Proto")
	if r.TLS != nil || scheme == "https" || r.URL.Scheme == "https" { // a request that a gateway hands on has a whole URL
		return "https://" + r.Host, false
	}
	host := (&url.URL{Host: r.Host}).Hostname()
	addr, _ := netip.ParseAddr(host) // the zero value is not loopback
	isPlain := scheme == "http" || host == "localhost" || addr.IsLoopback()
	return "http://" + r.Host, !isPlain
}
