package gateway

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"syscall"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/credential"
	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
	"github.com/bursar-dev/bursar/internal/modelcall/vendorerror"
	"github.com/bursar-dev/bursar/internal/outbound"
	"github.com/bursar-dev/bursar/internal/proxied"
)

// maxCause is the cluster's bound of a cause, in bytes.
const maxCause = 256

var (
	errRedirect   = errors.New("it responds with a redirect, which is not followed")
	errInResponse = errors.New("it reported an error after its response had begun")
)

// statusError is a provider's response that is of no use.
type statusError int

func (s statusError) Error() string { return fmt.Sprintf("HTTP %d", int(s)) }

// reading returns what the status alone means.
func (s statusError) reading() vendorerror.Reading {
	return vendorerror.Read(vendorerror.Response{Status: int(s)})
}

// isProviders reports whether the provider or its credential is to blame, and not the request.
func (s statusError) isProviders() bool { return s.reading().BlamesProvider() }

// readError returns what a provider's error response means, and leaves its body to be read.
func readError(resp *http.Response, vendor vendorerror.Vendor) vendorerror.Reading {
	head := func() []byte { return peekUpTo(resp, maxErrorHead) }
	return vendorerror.Read(vendorerror.Response{Vendor: vendor, Status: resp.StatusCode, Body: head})
}

// causeWords explain the causes that blame a provider.
var causeWords = map[vendorerror.Cause]string{
	vendorerror.KeyRejected: "the credential was rejected",
	vendorerror.OutOfCredit: "the account at the provider is out of credit",
	vendorerror.Forbidden:   "the credential may not use this model or region",
	vendorerror.RateLimited: "the provider's rate limit or quota was reached",
	vendorerror.ServerError: "the server is overloaded or has failed",
	vendorerror.Timeout:     "the server is overloaded or has failed",
}

// explain returns the status with the words for its cause.
func (s statusError) explain(cause vendorerror.Cause) string {
	if s == http.StatusProxyAuthRequired {
		return faultOf(proxied.Refusal(s)).words
	}
	if words := causeWords[cause]; words != "" {
		return s.Error() + ": " + words
	}
	return s.Error()
}

// remedies say what to do about the failures whose remedy depends on the kind of service.
type remedies struct {
	redirect string
	address  string
	// unknown is for a failure without a known cause. It may be empty.
	unknown string
}

// causeOf says why a provider has failed.
func causeOf(err error) string {
	return causeWith(err, remedies{
		redirect: "Check the base URL",
		address:  "Check the base URL, or allow its network with --provider-allow (--outbound-allow for an account's own provider)",
		unknown:  "The gateway's log has the error",
	})
}

// causeWith says why a service has failed, and what to do. Callers and tenants read it, so it has nothing of the error's or
// the response's own text, which may name an address or a part of a credential. For the same reason it does
// not tell a private name from an unknown one.
func causeWith(err error, remedy remedies) string {
	refused, signIn := errors.AsType[*credential.Error](err)
	status, responded := errors.AsType[statusError](err)
	fault := faultOf(err)
	switch {
	case signIn:
		return "signing in failed: " + refused.Reason
	case responded:
		return status.explain(status.reading().Cause)
	case errors.Is(err, errInResponse):
		return errInResponse.Error()
	case errors.Is(err, bodies.ErrLongEvent):
		return bodies.ErrLongEvent.Error()
	case errors.Is(err, errRedirect):
		return errRedirect.Error() + ". " + remedy.redirect
	case fault.isAboutAddress():
		return "its host has no public address. " + remedy.address + fault.orUnresolved()
	case fault.cause != "":
		return fault.words
	case remedy.unknown == "":
		return "the connection failed or broke off"
	}
	return "the connection failed or broke off. " + remedy.unknown
}

// connectionFault is why a request has got no response.
type connectionFault struct {
	// cause is that of a client.ProviderTest. Empty: it is unknown.
	cause string
	// words say what has happened and what to do. A fault of the address has none, because not everybody may know which it is.
	words string
	// proxyMayResolve says that --outbound-allow unresolved would leave the name to the proxy.
	proxyMayResolve bool
}

func (f connectionFault) isAboutAddress() bool {
	return f.cause == client.CauseDNS || f.cause == client.CausePrivateAddress
}

// orUnresolved returns what follows the advice about an address.
func (f connectionFault) orUnresolved() string {
	if !f.proxyMayResolve {
		return ""
	}
	return ". If only your proxy can resolve host names, start Bursar with --outbound-allow unresolved"
}

// faultOf names the cause of a failed connection, for calls and for tests. It repeats nothing of the error's text.
func faultOf(err error) connectionFault {
	refusal, proxyRefuses := errors.AsType[proxied.Refusal](err)
	_, unresolved := errors.AsType[*net.DNSError](err)
	_, proxyMayResolve := errors.AsType[proxied.NameError](err)
	network, isNetwork := errors.AsType[net.Error](err)
	hasTimedOut := isNetwork && network.Timeout()
	var operation string
	if failed, ok := errors.AsType[*net.OpError](err); ok {
		operation = failed.Op
	}
	fault := func(cause, words string) connectionFault { return connectionFault{cause: cause, words: words} }
	switch {
	case refusal == http.StatusProxyAuthRequired:
		return fault(client.CauseUnreachable, "the proxy requires a password (HTTP 407). Put the password in HTTPS_PROXY and HTTP_PROXY, as http://USER:PASSWORD@HOST:PORT")
	case proxyRefuses:
		return fault(client.CauseUnreachable, fmt.Sprintf("the proxy does not connect to it (HTTP %d). Check the address, and that the proxy allows it", int(refusal)))
	case operation == "proxyconnect" && tlsFault(err) != "":
		return fault(client.CauseTLS, "TLS to the proxy failed: "+tlsFault(err))
	case operation == "proxyconnect":
		return fault(client.CauseUnreachable, "there is no connection to the proxy. Check HTTPS_PROXY and HTTP_PROXY, or name the host in NO_PROXY")
	case unresolved:
		return connectionFault{cause: client.CauseDNS, proxyMayResolve: proxyMayResolve}
	case outbound.IsProhibited(err):
		return connectionFault{cause: client.CausePrivateAddress, proxyMayResolve: proxyMayResolve}
	case errors.Is(err, syscall.ECONNREFUSED):
		return fault(client.CauseRefused, "it refused the connection. Check the port, and that the server is running")
	case errors.Is(err, context.DeadlineExceeded) || hasTimedOut:
		return fault(client.CauseTimeout, "it did not respond in time")
	case tlsFault(err) != "":
		return fault(client.CauseTLS, tlsFault(err))
	case operation == "dial":
		return fault(client.CauseUnreachable, "there is no route to it. Check the address and the network")
	}
	return connectionFault{}
}

// tlsFault says what is wrong with a TLS handshake; "": err is about something else.
func tlsFault(err error) string {
	if _, ok := errors.AsType[tls.RecordHeaderError](err); ok {
		return "it does not use TLS on this port. Try http://"
	}
	if _, ok := errors.AsType[x509.HostnameError](err); ok {
		return "its TLS certificate is for another host name"
	}
	if e, ok := errors.AsType[x509.CertificateInvalidError](err); ok && e.Reason == x509.Expired {
		return "its TLS certificate has expired or is not valid yet"
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return "its TLS certificate is not trusted. If a private authority or a proxy signed it, give the signer's certificate with --ca-file"
	}
	if e, ok := errors.AsType[*net.OpError](err); ok && e.Op == "remote error" {
		return "it refused the TLS handshake. It may require a client certificate or another host name"
	}
	return ""
}
