package doctor

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"net/url"

	"github.com/bursar-dev/bursar/client"
)

// NoPublicURL adds the finding for nodes without --public-url.
func (c Check) NoPublicURL() {
	c.Warn("No public URL is set, so passkeys, SSO and links in emails do not work.", "Give every node the console's address as --public-url.")
}

// NoGatewayURL adds the finding for a gateway that listens on all addresses and has no --gateway-url.
func (c Check) NoGatewayURL() {
	c.Warn("No gateway URL is set, so the console shows members a gateway address that they cannot connect to.", "Give every node the gateway's public address as --gateway-url.")
}

func checkPublicURL(ctx context.Context, r *Report, nodes []*nodeState) {
	urls := distinct(nodes, "bursar_node_info", "public_url")
	if len(urls) > 1 {
		r.Check("public-url", "").Fail(fmt.Sprintf("The nodes have different public URLs: %q.", urls), "Give every node the same --public-url.")
		return
	}
	for _, address := range urls {
		c := r.Check("public-url", address)
		if address == "" {
			c.NoPublicURL()
			continue
		}
		const fix = "Check that this URL's DNS name and load balancer lead to the nodes' --admin-addr. If the URL is wrong, correct --public-url."
		health := fetch(ctx, address, "/healthz")
		_, ours := health.probe()
		switch {
		case !ours:
			health.failForeign(c, fix)
			continue
		case !hasConsole(ctx, address):
			c.Fail("This URL does not serve the console.", fix)
		case !isLoopback(address) && bytes.Contains(fetch(ctx, address, "/metrics").body, []byte("\nbursar_spend_usd")):
			c.Warn("Anyone who can reach this URL can read your spend at /metrics.", "Start the nodes without --spend-metrics. Then /metrics shows spend only to callers with a token. Give Prometheus a token with the auditor role for all accounts.")
		default:
			c.OK("This URL serves the console.")
		}
		checkTLS(r, address, health)
	}
}

func checkGatewayURL(ctx context.Context, r *Report, address string) {
	c := r.Check("gateway-url", address)
	switch {
	case address == "":
		c.Skip("No gateway is configured on the nodes.", "To route AI calls through Bursar, set --gateway-addr, or --gateway-url if the gateways run separately.")
		return
	case net.ParseIP(hostOf(address)).IsUnspecified():
		c.NoGatewayURL()
		return
	}
	const fix = "Check that the gateways are running, and that this URL's DNS name and load balancer lead to their --gateway-addr. If the URL is wrong, correct --gateway-url."
	ready := fetch(ctx, address, "/readyz")
	switch whyNot, ours := ready.probe(); {
	case !ours:
		ready.failForeign(c, fix)
		return
	case ready.Header.Get(client.HeaderTime) != "" || hasConsole(ctx, address):
		c.Fail("This URL reaches a Bursar node, but not on the gateway's port.", fix)
	case whyNot != "":
		c.Fail("The gateway is not ready: "+whyNot, "Fix that cause. The gateway's log has details.")
	case ready.TLS == nil && !isLoopback(address):
		c.Warn("API keys and prompts reach the gateway unencrypted.", "Add TLS with --https-cert or at the load balancer.")
	default:
		c.OK("The gateway is ready.")
	}
	checkTLS(r, address, ready)
}

// checkTLS judges the certificate that callers see, which may be a load balancer's.
func checkTLS(r *Report, address string, p page) {
	if p.TLS != nil && len(p.TLS.PeerCertificates) > 0 {
		r.Certificate(address, "https", p.TLS.PeerCertificates[0].NotAfter)
	}
}

func hasConsole(ctx context.Context, address string) bool {
	return fetch(ctx, address, "/console/").ok()
}

func hostOf(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return ""
	}
	return u.Hostname()
}

func isLoopback(address string) bool {
	host := hostOf(address)
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}
