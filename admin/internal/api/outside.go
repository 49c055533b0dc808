package api

import (
	"net"
	"net/http"
	"net/netip"
	"net/url"

	"github.com/bursar-dev/bursar/internal/mail"
	"github.com/bursar-dev/bursar/internal/outbound"
)

// Outside says how people reach the cluster, and how the cluster reaches them and their systems. The
// zero Outside has neither an address nor mail.
type Outside struct {
	// PublicURL is where people open the console, without a slash at the end. Links are made from it and
	// never from a request's Host header, which an attacker can choose.
	PublicURL string
	Mail      *mail.Sender       // nil: there is no mail server
	Allow     outbound.Addresses // networks that may be called although they are not public

	// GatewayURL is where AI clients reach a gateway, and DataURL this node's data plane; empty: there is
	// none. The host of a listener on all interfaces stays unspecified (0.0.0.0) until a request names one.
	GatewayURL, DataURL string
	AdminURL            string            // this node's control plane, likewise; logins are approved there if there is no PublicURL
	Gateway             http.RoundTripper // the node's own gateway, for test calls; nil: they go to GatewayURL

	// GatewayIsListener says that GatewayURL is only the address of a port, which callers may reach by another.
	GatewayIsListener bool

	ProviderAllow outbound.Addresses // besides Allow, for the cluster's providers and never an account's own

	Notice func() string // a line for every page of the console, or ""; may be nil
}

// ReachedAt returns an address of Outside as the sender of r can use it. The result is shown to that sender
// alone, so a forged Host header misleads nobody else.
func ReachedAt(address string, r *http.Request) string {
	u, err := url.Parse(address)
	if err != nil {
		return address
	}
	if ip, err := netip.ParseAddr(u.Hostname()); err == nil && ip.IsUnspecified() {
		u.Host = net.JoinHostPort((&url.URL{Host: r.Host}).Hostname(), u.Port())
	}
	return u.String()
}

// ConsoleURL returns where people open the console, with a slash at the end, or "" if that is not known.
func (o Outside) ConsoleURL() string {
	if o.PublicURL == "" {
		return ""
	}
	return o.PublicURL + ConsolePath
}

// ConfiguredGatewayURL returns GatewayURL if the operator has given it, or else "".
func (o Outside) ConfiguredGatewayURL() string {
	if o.GatewayIsListener {
		return ""
	}
	return o.GatewayURL
}
