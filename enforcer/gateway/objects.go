package gateway

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/guardrail"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/modelcall/secretscan"
)

// objectRoute is a request about stored objects. None costs anything but a new batch.
type objectRoute struct {
	methods string
	path    string // the first * is an object of the account, a second one is a part of it
	kind    provider.ObjectKind
	serve   func(g *Gateway, c *objectCall) error
}

var objectRoutes = []objectRoute{
	{"GET", "/v1/responses/*", provider.ObjectResponse, (*Gateway).readResponse},
	{"DELETE", "/v1/responses/*", provider.ObjectResponse, (*Gateway).deleteResponse},
	{"POST", "/v1/responses/*/cancel", provider.ObjectResponse, (*Gateway).readResponse},
	{"GET", "/v1/responses/*/input_items", provider.ObjectResponse, (*Gateway).pass},
	{"GET DELETE", "/v1/interactions/*", provider.ObjectResponse, (*Gateway).pass},

	{"POST", "/v1/conversations", provider.ObjectConversation, (*Gateway).create},
	{"GET POST", "/v1/conversations/*", provider.ObjectConversation, (*Gateway).pass},
	{"DELETE", "/v1/conversations/*", provider.ObjectConversation, (*Gateway).remove},
	{"GET", "/v1/conversations/*/items", provider.ObjectConversation, (*Gateway).pass},
	{"POST", "/v1/conversations/*/items", provider.ObjectConversation, (*Gateway).addItems},
	{"GET DELETE", "/v1/conversations/*/items/*", provider.ObjectConversation, (*Gateway).pass},

	{"POST", "/v1/files", provider.ObjectFile, (*Gateway).upload},
	{"GET", "/v1/files", provider.ObjectFile, (*Gateway).listFiles},
	{"GET", "/v1/files/*", provider.ObjectFile, (*Gateway).pass},
	{"DELETE", "/v1/files/*", provider.ObjectFile, (*Gateway).removeResults},
	{"GET", "/v1/files/*/content", provider.ObjectFile, (*Gateway).pass},

	// A container is made, and billed, by a response.
	{"GET", "/v1/containers/*", provider.ObjectContainer, (*Gateway).pass},
	{"DELETE", "/v1/containers/*", provider.ObjectContainer, (*Gateway).remove},
	{"GET", "/v1/containers/*/files", provider.ObjectContainer, (*Gateway).pass},
	{"GET", "/v1/containers/*/files/*", provider.ObjectContainer, (*Gateway).pass},
	{"GET", "/v1/containers/*/files/*/content", provider.ObjectContainer, (*Gateway).pass},

	{"POST", openAIBatches, provider.ObjectBatch, (*Gateway).submitFile},
	{"GET", openAIBatches, provider.ObjectBatch, (*Gateway).listFiles},
	{"GET", openAIBatches + "/*", provider.ObjectBatch, (*Gateway).readBatch},
	{"POST", openAIBatches + "/*/cancel", provider.ObjectBatch, (*Gateway).readBatch},
	{"POST", anthropicBatches, provider.ObjectBatch, (*Gateway).submitMessages},
	{"GET", anthropicBatches, provider.ObjectBatch, (*Gateway).listFiles},
	{"GET", anthropicBatches + "/*", provider.ObjectBatch, (*Gateway).readBatch},
	{"DELETE", anthropicBatches + "/*", provider.ObjectBatch, (*Gateway).removeResults},
	{"POST", anthropicBatches + "/*/cancel", provider.ObjectBatch, (*Gateway).readBatch},
	{"GET", anthropicBatches + "/*/results", provider.ObjectBatch, (*Gateway).pass},
}

// objectParameters are the client's parameters that a provider gets: they page a list or resume a stream.
var objectParameters = []string{"after", "include", "include[]", "include_obfuscation", "limit", "order", "starting_after", "stream",
	"include_input", "last_event_id"}

// maxUpload bounds a file, which is in memory while it passes. A batch may have 200 MB at OpenAI, and 256 MB at Anthropic.
const maxUpload = 256 << 20

// isPathID reports whether an id can stand in a path. No server reads it as more than one segment.
var isPathID = regexp.MustCompile(`^[A-Za-z0-9][-A-Za-z0-9_.:=@]*$`).MatchString

// match returns the ids in a path, if it is the route's.
func (o *objectRoute) match(method, path string) (ids []string, ok bool) {
	want, got := strings.Split(o.path, "/"), strings.Split(objectPath(path), "/")
	if len(want) != len(got) || !slices.Contains(strings.Fields(o.methods), method) {
		return nil, false
	}
	for i, part := range want {
		if part == "*" && isPathID(got[i]) {
			ids = append(ids, got[i])
		} else if part != got[i] || part == "*" {
			return nil, false
		}
	}
	return ids, true
}

// objectRequest is what a provider is asked.
type objectRequest struct {
	method, path string
	query        url.Values
	body         []byte
}

// objectCall is one request on an objectRoute, by a caller who may make it.
type objectCall struct {
	w    http.ResponseWriter
	r    *http.Request
	who  client.CheckRequest
	kind provider.ObjectKind
	objectRequest
	memory         *bodies.Lease           // of a POST
	responseMemory *bodies.Lease           // of what providers respond, as far as the gateway reads it
	named          []provider.Reference    // in the body, and parts in the path
	object         *nodeapi.StoredResponse // that the path names; nil: none
	decision       *client.CheckResponse   // of the policies; one that refuses names their guardrails, too
	screen         *guardrail.Screen
	to             []route // the provider that has it, or those that can store one
}

// serveFree serves the requests that are no calls of a model.
func (g *Gateway) serveFree(w http.ResponseWriter, r *http.Request) {
	path := provider.Canonical(r.URL.Path)
	if g.serveGoogleModels(w, r) {
		return
	}
	if id, ok := strings.CutPrefix(path, "/v1/models/"); ok && r.Method == http.MethodGet && id != "" {
		g.model(w, r, id)
		return
	}
	if path == "/v1/models" && r.Method == http.MethodGet {
		g.models(w, r)
		return
	}
	for i := range objectRoutes {
		o := &objectRoutes[i]
		if ids, ok := o.match(r.Method, path); ok {
			c := &objectCall{w: w, r: r, kind: o.kind, method: r.Method, path: path, query: url.Values{}}
			if err := g.serveObject(c, o, ids); err != nil {
				g.deny(w, r, dialectOf(r), err)
			}
			return
		}
	}
	why := "The gateway serves only requests whose cost it can calculate, because anything else would bypass budgets."
	if rest, twice := strings.CutPrefix(r.URL.EscapedPath(), "/v1/v1/"); twice && provider.Match("/v1/"+rest) != nil {
		why = "Remove /v1 from the base URL: this client adds it."
	} else if provider.Match("/v1"+r.URL.EscapedPath()) != nil {
		why = "Add /v1 to the base URL."
	}
	g.refuse(w, r, dialectOf(r), provider.NotFound, "", "Bursar's gateway does not serve "+r.Method+" "+r.URL.Path+". "+why)
}

func (g *Gateway) serveObject(c *objectCall, o *objectRoute, ids []string) (err error) {
	ctx := c.r.Context()
	if c.who, err = g.identify(c.r); err != nil {
		return err
	}
	if _, err = g.ask(ctx, c.who.Key); err != nil { // the key must still be good
		return err
	}
	if len(ids) > 0 {
		err = g.findObject(c, ids)
	} else if err = g.mayRead(c, ""); err == nil {
		c.to = storing(g.providers(c.who.Account), c.r)
	}
	if err != nil {
		return err
	}
	for name, values := range c.r.URL.Query() {
		if slices.Contains(objectParameters, name) {
			c.query[name] = slices.DeleteFunc(values, func(v string) bool { return secretscan.Contains([]byte(v)) })
		}
	}
	if c.method == http.MethodPost {
		c.memory = g.bodies.Lease(c.who.Account, 0)
		defer c.memory.Release()
		if err := g.readObject(c); err != nil {
			return err
		}
	}
	if c.to, err = g.locate(ctx, ownerOf(c.who), c.named, c.to); err != nil {
		return err
	}
	if c.method == http.MethodPost && len(c.body) > 0 {
		if c.to, err = g.allowedProviders(ctx, c.who, c.to); err != nil {
			return err
		}
	}
	if err := g.screenObject(c); err != nil {
		return err
	}
	c.responseMemory = g.bodies.Lease(c.who.Account, responsePatience)
	defer c.responseMemory.Release()
	return o.serve(g, c)
}

// findObject finds the object that a path names, and its provider.
func (g *Gateway) findObject(c *objectCall, ids []string) (err error) {
	ref := provider.Reference{Kind: c.kind, ID: ids[0]}
	if c.object, err = g.objectOf(c.r.Context(), ownerOf(c.who), ref); err != nil {
		return err
	}
	at, ok := g.providerOf(c.object)
	if !ok {
		return notFound(ref)
	}
	c.to = []route{at}
	if c.kind == provider.ObjectConversation { // so that this key finds its own change before the cluster has it
		c.object.Key = c.who.KeyID
	}
	for _, part := range ids[1:] {
		c.named = append(c.named, provider.Reference{Kind: provider.ObjectItem, ID: part, Replayed: true})
	}
	return g.mayRead(c, modelOf(c.object))
}

// providerOf returns the provider that has an object, if there is an object and still such a provider.
func (g *Gateway) providerOf(object *nodeapi.StoredResponse) (route, bool) {
	if object != nil {
		for _, p := range g.opts.Providers.Providers(object.Account) {
			if p.is(object.Provider, object.Scope) {
				return route{Provider: &p, model: modelOf(object)}, true // at Mantle, the model decides the path
			}
		}
	}
	return route{}, false
}

// readObject reads the body into the call's memory.
func (g *Gateway) readObject(c *objectCall) error {
	limit, declared := client.MaxAIBody, c.r.ContentLength
	if c.kind == provider.ObjectFile || c.path == anthropicBatches {
		limit = maxUpload
		if declared <= 2*maxUpload { // so that the refusal of a batch says where to split it
			declared = min(declared, maxUpload)
		}
	}
	body, err := readBody(c.r, declared, limit, c.memory)
	if err != nil || len(body) == 0 {
		return withPlace(c, body, err)
	}
	g.mask(body)
	g.maskOwnKey(c.r, body)
	if c.body = body; c.kind == provider.ObjectFile {
		if !strings.HasPrefix(strings.ToLower(c.r.Header.Get("Content-Type")), "multipart/form-data") {
			err = badBody("Send the file as multipart/form-data.")
		}
		return err
	}
	if c.kind == provider.ObjectBatch { // its requests are read one by one
		return nil
	}
	if !json.Valid(body) {
		return badBody("The body is not valid JSON.")
	}
	named, err := provider.References(body)
	c.named = append(c.named, named...)
	return err
}

// mayRead asks whether the policies let the caller have an object, which a model may have made. Budgets and
// rates do not count: it is paid.
func (g *Gateway) mayRead(c *objectCall, model string) error {
	r, who := c.r, c.who
	who.Model, who.Usage = model, client.Usage{"requests": 0}
	if model != "" { // policies know it by the names that it has at its provider
		at := c.to[0]
		at.model = model
		to := at.billing()
		who.Provider, who.PriceAs = to.ProviderID, to.PriceNames(model)
	}
	asked := who
	if c.kind == provider.ObjectResponse || c.readsBatchFile() { // which may state costs: the decision says whether the key pays in credits
		asked.Usage = client.Usage{"requests": 0, "usd": 0}
		asked.Explain = true
	}
	d, err := g.opts.Client.Check(r.Context(), asked)
	if err != nil {
		return err
	}
	if c.decision = d; d.Code == client.CodeModelBlocked && model == "" { // the policy wants a model, and has looked at nothing else
		list := r.Clone(r.Context())
		list.Method, list.URL = http.MethodGet, &url.URL{Path: "/v1/models"}
		if some, err := g.allowed(r, who, g.names(list, dialectOf(r), who.Account)); err != nil || len(some) > 0 {
			return err
		}
	}
	switch d.Code {
	case client.CodeModelBlocked, client.CodeIPBlocked, client.CodeMemberBlocked, client.CodeEntityBlocked, client.CodeProviderBlocked:
		return &client.DeniedError{Decision: d}
	}
	return nil
}

// allowedProviders returns the routes to which the policies let a caller send content, or the refusal if there is none.
func (g *Gateway) allowedProviders(ctx context.Context, who client.CheckRequest, to []route) (allowed []route, refusal error) {
	who.Usage, who.Explain = client.Usage{"requests": 0}, true // so it only asks
	for _, r := range to {
		who.Provider = r.ID
		switch d, err := g.opts.Client.Check(ctx, who); {
		case err != nil:
			return nil, err
		case d.Code == client.CodeProviderBlocked:
			refusal = &client.DeniedError{Decision: d}
		default:
			allowed = append(allowed, r)
		}
	}
	if len(allowed) > 0 {
		return allowed, nil
	}
	return nil, refusal
}

// headerModel names a model in a request that has none, so that a file goes to a provider of that model.
const headerModel = "Bursar-Model"

// storing returns the providers that can be asked to store an object. The order never varies, so an account's
// objects are at one provider and can be used together. Few compatible servers store anything, so they come
// last within their priority.
func storing(all []Provider, r *http.Request) (to []route) {
	e := conversing(r)
	if model := r.Header.Get(headerModel); model != "" {
		to = routes(all, e, model)
	} else {
		for i := range all {
			if p := &all[i]; p.serves(e, "any") {
				to = append(to, route{Provider: p})
			}
		}
	}
	to = slices.DeleteFunc(to, func(t route) bool { return t.Kind != KindOpenAI && t.Kind != KindAnthropic && t.Kind != KindAzure })
	later := func(is bool) int {
		if is {
			return 1
		}
		return 0
	}
	isCompatible := func(t route) bool {
		u, err := url.Parse(t.BaseURL)
		return t.Kind == KindOpenAI && (err != nil || !strings.HasSuffix(u.Hostname(), "api.openai.com"))
	}
	slices.SortStableFunc(to, func(a, b route) int {
		return cmp.Or(later(b.Own)-later(a.Own), cmp.Compare(a.Priority, b.Priority), later(isCompatible(a))-later(isCompatible(b)))
	})
	return to
}

// conversing returns the endpoint at which the client of a request that names no model would call one.
func conversing(r *http.Request) *provider.Endpoint {
	path, azure := "/v1/chat/completions", "/openai"
	if dialectOf(r) == provider.Anthropic {
		path, azure = "/v1/messages", "/anthropic"
	}
	if provider.Canonical(r.URL.Path) != r.URL.Path {
		path = azure + path
	}
	return provider.Match(path)
}

// exchange sends a request that costs nothing, with the headers of the client's request in.
func (g *Gateway) exchange(ctx context.Context, in *http.Request, to route, q objectRequest) (*http.Response, error) {
	as := &http.Request{Method: q.method, URL: &url.URL{Path: q.path, RawQuery: in.URL.RawQuery}, Header: in.Header}
	out, err := outgoing(ctx, as, to)
	if err != nil {
		return nil, err
	}
	if len(q.query) > 0 {
		out.URL.RawQuery = strings.TrimPrefix(out.URL.RawQuery+"&"+q.query.Encode(), "&")
	}
	if len(q.body) > 0 {
		out.Header.Set("Content-Type", "application/json")
		if q.path == "/v1/files" {
			out.Header.Set("Content-Type", in.Header.Get("Content-Type"))
		}
		out.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(q.body)), nil }
		out.Body, out.ContentLength = io.NopCloser(bytes.NewReader(q.body)), int64(len(q.body))
	}
	resp, err := g.base(to).RoundTrip(out)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode/100 == 3 {
		resp.Body.Close()
		return nil, errRedirect
	}
	resp.Header.Del(client.HeaderEvent) // a provider's own must not pass for ours
	resp.Header.Del(client.HeaderCost)
	return resp, nil
}

func sendJSON(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(v) // a client that has left misses it
}
