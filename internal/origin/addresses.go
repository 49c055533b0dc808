package origin

import (
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// MaxAddresses bounds the list that Addresses returns.
const MaxAddresses = 16

// sharedSpace is the range of RFC 6598, which clouds and overlay networks use as a private one.
var sharedSpace = netip.MustParsePrefix("100.64.0.0/10")

// Addresses returns the addresses that must each pass an IP rule, with commas between them. The first is the peer's. A private
// peer may be a proxy that nobody has listed, so the addresses in its X-Forwarded-For follow. They are only claims, so
// they can refuse a call and never allow one. If there are too many, the list ends with 0.0.0.0, which passes no rule.
func Addresses(r *http.Request) string {
	host, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		return ""
	}
	forwarded := r.Header.Values("X-Forwarded-For")
	if len(forwarded) == 0 {
		return host
	}
	peer, _ := ParseHop(host)
	mayBeProxy := peer.IsPrivate() || peer.IsLoopback() || peer.IsLinkLocalUnicast() || sharedSpace.Contains(peer)
	if !mayBeProxy {
		return host
	}
	all := []string{peer.String()}
	for text := range strings.SplitSeq(strings.Join(forwarded, ","), ",") {
		hop, ok := ParseHop(text)
		if !ok || slices.Contains(all, hop.String()) {
			continue
		}
		if len(all) == MaxAddresses {
			all[MaxAddresses-1] = netip.IPv4Unspecified().String()
			break
		}
		all = append(all, hop.String())
	}
	return strings.Join(all, ",")
}

// ParseHop reads an item of X-Forwarded-For. Some load balancers add a port or brackets to the address.
func ParseHop(text string) (netip.Addr, bool) {
	text = strings.TrimSpace(text)
	if host, _, err := net.SplitHostPort(text); err == nil {
		text = host
	}
	a, err := netip.ParseAddr(strings.Trim(text, "[]"))
	return a.Unmap().WithZone(""), err == nil
}
