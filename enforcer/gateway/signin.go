package gateway

import (
	"errors"
	"net/http"
	"net/url"
	"os"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/enforcer/gateway/credential"
	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
)

// maxSources bounds the credentials whose tokens are kept. Beyond it, all are fetched again.
const maxSources = 10_000

// sources keeps the source of each structured credential, and with it its token.
type sources struct {
	machine http.RoundTripper // reaches metadata services, which no provider may be; only the cluster's credentials get it
	getenv  func(string) string

	mu    sync.Mutex
	known map[sourceKey]credential.Source
}

type sourceKey struct {
	kind, region, credential string
	own                      bool
}

func newSources() *sources {
	const idleTime = 30 * time.Second
	proxy := func(r *http.Request) (*url.URL, error) {
		if r.URL.Scheme == "http" { // a metadata service is local
			return nil, nil
		}
		return http.ProxyFromEnvironment(r)
	}
	return &sources{machine: &http.Transport{Proxy: proxy, IdleConnTimeout: idleTime}, getenv: os.Getenv}
}

// signsIn reports whether p's credential is more than a key.
func (p *Provider) signsIn() bool { return p.isCloud() && credential.IsStructured(p.Credential) }

func (p *Provider) credentialOptions() credential.Options {
	return credential.Options{Cloud: p.Kind, Region: p.Region, Own: p.Own}
}

// of returns the source of p's credential. over reaches p, and so its token service.
func (s *sources) of(p *Provider, over http.RoundTripper) (credential.Source, error) {
	key := sourceKey{p.Kind, p.Region, p.Credential, p.Own}
	s.mu.Lock()
	source := s.known[key]
	s.mu.Unlock()
	if source != nil {
		return source, nil
	}
	o := p.credentialOptions()
	o.Outbound = over
	o.Machine = s.machine // Parse keeps these two from an account's credential
	o.Getenv = s.getenv
	source, err := credential.Parse(p.Credential, o)
	if err != nil {
		return nil, &credential.Error{Reason: "its credential is not valid", Detail: err}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if first := s.known[key]; first != nil {
		return first, nil
	}
	if s.known == nil || len(s.known) >= maxSources {
		s.known = map[sourceKey]credential.Source{}
	}
	s.known[key] = source
	return source, nil
}

// signing returns over, so that it signs each request in at p.
func (s *sources) signing(p *Provider, over http.RoundTripper) http.RoundTripper {
	if over = (discreet{over}); !p.signsIn() {
		return over
	}
	return signingTransport{s, p, over}
}

// signingTransport is the last to touch a request, because a signature covers all of it.
type signingTransport struct {
	sources *sources
	to      *Provider
	over    http.RoundTripper
}

// RoundTrip implements http.RoundTripper.
func (t signingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	signed := *r
	signed.Header = r.Header.Clone()
	source, err := t.sources.of(t.to, t.over)
	if err == nil {
		err = source.Authorize(r.Context(), &signed)
	}
	if err != nil {
		if r.Body != nil {
			r.Body.Close()
		}
		return nil, err
	}
	return t.over.RoundTrip(&signed)
}

// whyUnreached returns what a caller is told of a provider that gave no response.
func whyUnreached(to route, err error) string {
	if missing := to.missingSecrets(); missing != nil {
		return missing.Error()
	}
	if failed, ok := errors.AsType[*credential.Error](err); ok {
		return "Bursar cannot sign in to the provider " + to.ID + ": " + failed.Reason + "."
	}
	if errors.Is(err, errInResponse) || errors.Is(err, bodies.ErrLongEvent) {
		return "The provider " + to.ID + " has failed: " + causeOf(err) + "."
	}
	return "The provider " + to.ID + " cannot be reached: " + causeOf(err) + "."
}
