package gateway

import (
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/routing"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/translate"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// Invariant: money never depends on a translation. A translated request is read, judged, reserved and billed like one
// that a client of the provider's own API has sent. The response is translated only after it has been metered.

// untranslatableError refuses a request that no provider of its model can honor.
type untranslatableError struct {
	*provider.BodyError
	batch int // as translate.Error.Batch
}

func (e untranslatableError) Unwrap() error { return e.BodyError }

// askedFor is the client's own request for the model that a call is trying.
type askedFor struct {
	asked *provider.Request
	body  []byte // of asked; nil: no provider translates
}

// routeAll is route for an account that has providers with Translate. Those that speak the client's API come first,
// unless they are paused.
func (g *Gateway) routeAll(c *call, native, translated []route) (_ []route, err error) {
	from := clientAPI(c.asked.Endpoint)
	c.body = c.asked.PlainBody(c.said)
	if len(native) > 0 {
		body := c.body
		if plain := translate.Native(from, c.body); plain != nil {
			if c.request, err = c.readChanged(plain); err != nil {
				return nil, err
			}
			body = plain
		}
		if native, err = g.placeNative(c, native); err != nil {
			return nil, err
		}
		if err := c.dropLiteLLMFields(from, body, native); err != nil {
			return nil, err
		}
	}
	spreadByConversation(translated, c.who.Account, c.r, c.asked)
	all := append(native, translated...)
	slices.SortStableFunc(all, compareResorts)
	if beginsTranslated := all[0].request == nil; beginsTranslated {
		markFirstChoice(all)
	}
	routing.PausedLast(g.health, all, route.target, c.who.Account, c.retryKey)
	return g.usable(c, all)
}

// readChanged reads the client's request with another body.
func (c *call) readChanged(body []byte) (*provider.Request, error) {
	if err := c.memory.Grow(int64(len(body))); err != nil {
		return nil, err
	}
	request, err := provider.Read(c.asked.Endpoint, body)
	if err != nil {
		return nil, err
	}
	return request, request.ReadHeader(c.r.Header.Get, c.r.URL.RawQuery)
}

// dropLiteLLMFields keeps the fields that are meant for a LiteLLM proxy from native providers that translate, as imported
// ones do. OpenAI and Anthropic refuse them.
func (c *call) dropLiteLLMFields(api translate.API, body []byte, native []route) error {
	drops := func(r route) bool { return r.Translate && r.Quirks[translate.QuirkLiteLLMFields] != "true" }
	if !slices.ContainsFunc(native, drops) {
		return nil
	}
	plain, dropped := translate.WithoutLiteLLMFields(api, body)
	if plain == nil {
		return nil
	}
	request, err := c.readChanged(plain)
	for i := range native {
		if drops(native[i]) {
			native[i].request, native[i].dropped = request, dropped
		}
	}
	return err
}

// usable returns the routes from the first on that can take the call, with that one's request. A request is translated
// only when its provider's turn has come. If no route is left, the error is the first one's.
func (g *Gateway) usable(c *call, routes []route) (_ []route, first error) {
	for ; len(routes) > 0; routes = routes[1:] {
		if routes[0].request != nil {
			return routes, nil
		}
		err := g.translate(c, &routes[0])
		if err == nil {
			return routes, nil
		}
		if first == nil {
			first = err
		}
	}
	return nil, first
}

// translate gives a route its request.
func (g *Gateway) translate(c *call, to *route) error {
	facts, err := g.transport.FactsAt(c.r.Context(), c.who.Account, to.billing(), c.said)
	if err != nil {
		return err
	}
	if err := c.memory.Grow(2 * c.bodyBytes); err != nil { // the new body, and the index of the old
		return err
	}
	target := to.translationTarget()
	target.Family += " " + strings.ToLower(to.Sellers.Predecessor(to.identity().Seller, to.model)) // a new model has its quirks
	target.MaxOutput, target.Features, target.Client = facts.MaxOutputTokens, facts.Features, translate.ClientOf(c.r.UserAgent())
	call, body, err := translate.Request(clientAPI(c.asked.Endpoint), c.body, c.asked.Endpoint.Free, target)
	if why, ok := errors.AsType[*translate.Error](err); ok {
		return untranslatableError{&provider.BodyError{Param: why.Field, Message: why.Message}, why.Batch}
	}
	if err := c.memory.Grow(max(0, int64(len(body))-2*c.bodyBytes)); err != nil {
		return err
	}
	request, err := c.asked.ReadTranslation(to.endpoint, body)
	if err != nil {
		return err
	}
	request.LimitAdded = c.asked.Limit == 0
	refs, err := request.References()
	if err == nil {
		_, err = g.locate(c.r.Context(), ownerOf(c.who), refs, []route{*to})
	}
	if err == nil {
		to.request, to.translation = request, call
	}
	return err
}

// exported returns the request that log exports show: the client's, like the response.
func (c *call) exported() *provider.Request {
	if !c.request.Translated {
		return c.request
	}
	c.asked.Model, c.asked.Rewrite = c.said, nil
	return c.asked
}

// translatedHeaders are those of the forwarded headers that mean the same in every API.
var translatedHeaders = []string{"Traceparent", "Tracestate", "User-Agent", "X-Client-Request-Id", "X-Session-Affinity"}

// incoming returns the request that a client of the provider's API would have sent, without its body.
func (r route) incoming(in *http.Request) *http.Request {
	if r.translation == nil {
		return in
	}
	address, _ := url.Parse(r.path) // it has matched an endpoint
	out := &http.Request{Method: http.MethodPost, URL: address, Header: make(http.Header, len(translatedHeaders))}
	for _, name := range translatedHeaders {
		if values := in.Header[name]; values != nil {
			out.Header[name] = values
		}
	}
	if r.api == translate.Messages {
		out.Header.Set("Anthropic-Version", anthropicVersion)
	}
	return out
}

const anthropicVersion = "2023-06-01"

// eventOrNew returns an id for a translated response: that of its ledger line, if it has one.
func eventOrNew(g *client.Governed) string {
	if id := g.EventID(); id != "" {
		return id
	}
	return client.NewEventID()
}
