package gateway

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/gateway/credential"
	"github.com/bursar-dev/bursar/client/outbound"
)

// Bounds of the reports on providers.
const (
	faredEvery     = 2 * time.Second
	reportsAtOnce  = 100 // the cluster's bounds
	latencySamples = 32
	maxCause       = 256 // bytes
)

// fared tells the cluster how requests to providers have gone, for the console. A report that fails is
// dropped. It is safe for concurrent use.
type fared struct {
	client *client.Client
	stop   context.CancelFunc
	done   sync.WaitGroup

	mu     sync.Mutex
	unsent map[faredKey]*client.ProviderReport
}

type faredKey struct {
	account, provider string
	own               bool
}

func newFared(c *client.Client) *fared {
	ctx, stop := context.WithCancel(context.Background())
	f := &fared{client: c, stop: stop, unsent: map[faredKey]*client.ProviderReport{}}
	f.done.Go(func() {
		for tick := time.Tick(faredEvery); ; {
			select {
			case <-ctx.Done():
				return
			case <-tick:
				f.send(ctx)
			}
		}
	})
	return f
}

// note counts a request. cause is empty unless the provider has failed.
func (f *fared) note(account string, at route, cause string, took time.Duration, pausedUntil time.Time) {
	key := faredKey{account, at.ID, at.Own}
	f.mu.Lock()
	defer f.mu.Unlock()
	r := f.unsent[key]
	if r == nil {
		if len(f.unsent) >= maxWatched {
			return
		}
		r = &client.ProviderReport{Account: account, Provider: at.ID, Own: at.Own}
		f.unsent[key] = r
	}
	r.Requests++
	if r.Failing, r.PausedUntil = cause != "", pausedUntil; r.Failing {
		r.Errors, r.Cause = r.Errors+1, cause
	} else if len(r.LatenciesMS) < latencySamples {
		r.LatenciesMS = append(r.LatenciesMS, took.Milliseconds())
	} else if i := rand.Int64N(r.Requests - r.Errors); i < latencySamples { // each is as likely to be in the sample
		r.LatenciesMS[i] = took.Milliseconds()
	}
}

func (f *fared) send(ctx context.Context) {
	var all []client.ProviderReport
	f.mu.Lock()
	for r := range maps.Values(f.unsent) {
		all = append(all, *r)
	}
	clear(f.unsent)
	f.mu.Unlock()
	for some := range slices.Chunk(all, reportsAtOnce) {
		if f.client.ReportProviders(ctx, some) != nil {
			return
		}
	}
}

func (f *fared) close() {
	f.stop()
	f.done.Wait()
}

// tried takes in how a request to a provider has gone.
func (g *Gateway) tried(account string, at route, resp *http.Response, err error, took time.Duration) {
	if account == "" { // the call was free
		return
	}
	if err == nil && failed(resp) {
		err = statusError(resp.StatusCode)
	}
	cause := ""
	if err != nil {
		cause = oneLine(causeOf(err), maxCause)
	}
	g.fared.note(account, at, cause, took, g.pauses.note(account, at, err != nil))
}

var errRedirect = errors.New("it responds with a redirect, which is not followed")

// statusError is a provider's response that is of no use.
type statusError int

func (s statusError) Error() string { return fmt.Sprintf("HTTP %d", int(s)) }

var statusCauses = map[statusError]string{
	http.StatusUnauthorized:    "the credential was rejected",
	http.StatusPaymentRequired: "the account at the provider is out of credit",
	http.StatusForbidden:       "the credential may not use this model or region",
	http.StatusTooManyRequests: "the provider's rate limit or quota was reached",
}

// causeOf says why a provider has failed. Callers and tenants read it, so it has nothing of the error's or
// the response's own text, which may name an address or a part of a credential. For the same reason it does
// not tell a private name from an unknown one.
func causeOf(err error) string {
	refused, signIn := errors.AsType[*credential.Error](err)
	status, responded := errors.AsType[statusError](err)
	_, unresolved := errors.AsType[*net.DNSError](err)
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	_, notTLS := errors.AsType[tls.RecordHeaderError](err)
	network, isNetwork := errors.AsType[net.Error](err)
	switch {
	case signIn:
		return "signing in failed: " + refused.Reason
	case responded && statusCauses[status] != "":
		return status.Error() + ": " + statusCauses[status]
	case responded && status >= http.StatusInternalServerError:
		return status.Error() + ": the provider is overloaded or has failed"
	case responded:
		return status.Error()
	case errors.Is(err, errRedirect):
		return "it responds with a redirect, which is not followed; check the base URL"
	case unresolved || outbound.IsProhibited(err):
		return "its host has no public address; check the base URL, or allow its network with --provider-allow (--outbound-allow for an account's own provider)"
	case errors.Is(err, syscall.ECONNREFUSED):
		return "it refused the connection; check the port, and that the server is running"
	case untrusted:
		return "its TLS certificate is not trusted"
	case notTLS:
		return "it does not use TLS on this port"
	case errors.Is(err, context.DeadlineExceeded) || isNetwork && network.Timeout():
		return "it did not respond in time"
	}
	return "the connection failed or broke off; the gateway's log has the error"
}
