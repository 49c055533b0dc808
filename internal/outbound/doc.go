// Package outbound makes calls to addresses that other people have chosen: AI companies, webhooks,
// identity providers. Such an address must not lead into the operator's own network.
//
// So only public addresses are reached, unless the operator allows more. An address is judged when it
// is dialled, after its name has been resolved, so no name can lead inside. Redirects are not followed.
// Behind a proxy, a name is judged before the proxy is asked (proxy.go).
package outbound
