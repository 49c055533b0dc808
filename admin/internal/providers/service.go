package providers

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"unicode"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/enforcer/gateway/credential"
	"github.com/bursar-dev/bursar/enforcer/server"
	"github.com/bursar-dev/bursar/fsm"
	stored "github.com/bursar-dev/bursar/fsm/gateway"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// serviceKind describes the routes of MCP servers or of guardrails. S is the stored form, and W the API's.
type serviceKind[S, W any] struct {
	name, path string // of one, as in operation ids; of the collection
	noun       string
	resource   string // whose permissions the routes need

	all     func(s *stored.State, account string) []*S
	one     func(s *stored.State, account, id string) *S
	wire    func(*S) W
	put     func(ctx context.Context, account, id string, x *W) (stored.Command, error)
	removal func(*stored.Name) stored.Command
	// warn adds warnings to the response of a put. It may be nil.
	warn func(account string, x *W)
}

func (h *Handlers) serviceRoutes() {
	servers := &serviceKind[stored.MCPServer, client.MCPServer]{
		name: "mcp-server", path: "/mcp-servers", noun: "MCP server", resource: "provider",
		all: (*stored.State).MCPServers, one: (*stored.State).MCPServer, wire: server.WireMCPServer, put: h.putMCPServer,
		removal: func(n *stored.Name) stored.Command { return stored.Command{DeleteMCPServer: n} },
		warn:    h.warnOfMCPAccounts,
	}
	servers.clusterRoutes(h)
	servers.accountRoutes(h, "account-")
	guardrails := &serviceKind[stored.Guardrail, client.Guardrail]{
		name: "guardrail", path: "/guardrails", noun: "guardrail", resource: "content", // it gets prompts, as a sink may
		all: (*stored.State).Guardrails, one: (*stored.State).Guardrail, wire: server.WireGuardrail, put: h.putGuardrail,
		removal: func(n *stored.Name) stored.Command { return stored.Command{DeleteGuardrail: n} },
	}
	guardrails.accountRoutes(h, "")
	h.serviceTestRoutes()
	h.serviceHealthRoutes()
}

type putServiceInput[W any] struct {
	ID   string `path:"id"`
	Body W
}

type putAccountServiceInput[W any] struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Body    W
}

// routes returns the routes that list, get, put and delete, below a path.
func (k *serviceKind[S, W]) routes(below, scope, whose string, reach api.Reach) (list, get, put, remove api.Route) {
	of := func(method, path, verb, plural, summary string, needs people.Permission) api.Route {
		if reach == api.OfAll {
			needs = ""
		}
		return api.Route{Method: method, Path: below + k.path + path, ID: verb + "-" + scope + k.name + plural, Tag: "providers", Summary: summary, Reach: reach, Needs: needs}
	}
	read, write := people.Read(k.resource), people.Write(k.resource)
	return of(http.MethodGet, "", "list", "s", "List "+whose+" "+k.noun+"s, without their secrets", read),
		of(http.MethodGet, "/{id}", "get", "", "Get one of "+whose+" "+k.noun+"s, without its secrets", read),
		of(http.MethodPut, "/{id}", "put", "", "Create or replace one of "+whose+" "+k.noun+"s; omit its secrets to keep them, if the URL is unchanged", write),
		of(http.MethodDelete, "/{id}", "delete", "", "Delete one of "+whose+" "+k.noun+"s", write)
}

func (k *serviceKind[S, W]) clusterRoutes(h *Handlers) {
	list, get, put, remove := k.routes("/v1", "", "the cluster's", api.OfAll)
	api.Handle(h.API, list, func(context.Context, *struct{}) (*api.Response[client.List[W]], error) { return k.list(h, "") })
	api.Handle(h.API, get, func(_ context.Context, in *api.IDInput) (*api.Response[W], error) { return k.get(h, "", in.ID) })
	api.Handle(h.API, put, func(ctx context.Context, in *putServiceInput[W]) (*api.Response[W], error) {
		return k.write(ctx, h, "", in.ID, &in.Body)
	})
	api.Handle(h.API, remove, func(ctx context.Context, in *api.IDInput) (*api.Done, error) { return k.remove(ctx, h, "", in.ID) })
}

func (k *serviceKind[S, W]) accountRoutes(h *Handlers, scope string) {
	list, get, put, remove := k.routes("/v1/accounts/{account}", scope, "an account's", api.OfAccount)
	api.Handle(h.API, list, func(_ context.Context, in *api.AccountInput) (*api.Response[client.List[W]], error) {
		return k.list(h, in.Account)
	})
	api.Handle(h.API, get, func(_ context.Context, in *api.ObjectInput) (*api.Response[W], error) {
		return k.get(h, in.Account, in.ID)
	})
	api.Handle(h.API, put, func(ctx context.Context, in *putAccountServiceInput[W]) (*api.Response[W], error) {
		return k.write(ctx, h, in.Account, in.ID, &in.Body)
	})
	api.Handle(h.API, remove, func(ctx context.Context, in *api.ObjectInput) (*api.Done, error) {
		return k.remove(ctx, h, in.Account, in.ID)
	})
}

func (k *serviceKind[S, W]) list(h *Handlers, account string) (_ *api.Response[client.List[W]], err error) {
	out := &api.Response[client.List[W]]{Body: client.List[W]{Items: []W{}}}
	out.Index, err = h.View(func(v *fsm.View) error {
		for _, x := range k.all(stored.Of(v), account) {
			out.Body.Items = append(out.Body.Items, k.wire(x))
		}
		return api.MustHaveAccountOrNone(v, account)
	})
	return out, err
}

func (k *serviceKind[S, W]) get(h *Handlers, account, id string) (_ *api.Response[W], err error) {
	out := new(api.Response[W])
	out.Index, err = h.View(func(v *fsm.View) error {
		if err := api.MustHaveAccountOrNone(v, account); err != nil {
			return err
		}
		x := k.one(stored.Of(v), account, id)
		if x == nil {
			return api.NotFound("There is no %s %q.", k.noun, id)
		}
		out.Body = k.wire(x)
		return nil
	})
	return out, err
}

func (k *serviceKind[S, W]) write(ctx context.Context, h *Handlers, account, id string, x *W) (*api.Response[W], error) {
	command, err := k.put(ctx, account, id, x)
	if err == nil {
		err = h.Propose(ctx, stored.Body(command))
	}
	if err != nil {
		return nil, err
	}
	out, err := k.get(h, account, id)
	if err == nil && k.warn != nil {
		k.warn(account, &out.Body)
	}
	return out, err
}

func (k *serviceKind[S, W]) remove(ctx context.Context, h *Handlers, account, id string) (*api.Done, error) {
	if err := h.Propose(ctx, stored.Body(k.removal(&stored.Name{Account: account, ID: id}))); err != nil {
		return nil, err
	}
	return &api.Done{Index: h.Applied()}, nil
}

func (h *Handlers) putMCPServer(ctx context.Context, account, id string, x *client.MCPServer) (stored.Command, error) {
	var old *stored.MCPServer
	h.Machine().View(func(v *fsm.View) { old = stored.Of(v).MCPServer(account, id) })
	if err := api.KeepURL(&x.URL, cmp.Or(old, new(stored.MCPServer)).URL); err != nil {
		return stored.Command{}, err
	}
	if err := secretsOfMCPServer(old, x).fillHeaders(h.Vault(), x.Headers); err != nil {
		return stored.Command{}, err
	}
	m, err := checkMCPServer(account, id, x)
	if err != nil {
		return stored.Command{}, err
	}
	command := stored.Command{PutMCPServer: m, MCPReach: h.changedReach(account, old, x)}
	return command, h.sealService(ctx, &m.Service, x.Credential, x.Headers, stored.MCPCredentialField(id), stored.MCPHeadersField(id))
}

// checkMCPServer returns the stored form of a valid server, without its secrets.
func checkMCPServer(account, id string, x *client.MCPServer) (*stored.MCPServer, error) {
	m := &stored.MCPServer{
		Account: account, ID: id, URL: x.URL, TimeoutMS: x.TimeoutMS,
		Prices: stored.ToolPrices(x.Prices), FreeErrors: x.FreeErrors, SessionKey: []byte(rand.Text()),
	}
	var f schema.Faults
	m.Check(&f)
	checkPlainCredential(&f, x.Credential)
	for name := range x.Headers {
		if canonical := http.CanonicalHeaderKey(name); strings.HasPrefix(canonical, "Mcp-") || canonical == "Accept" || canonical == "Last-Event-Id" {
			f.Add("headers", "The header %.40s is set by the MCP protocol. Leave it out.", canonical)
		}
	}
	return m, checkService(&f, &m.Service, x.Headers)
}

func (h *Handlers) putGuardrail(ctx context.Context, account, id string, x *client.Guardrail) (stored.Command, error) {
	var old *stored.Guardrail
	h.Machine().View(func(v *fsm.View) { old = stored.Of(v).Guardrail(account, id) })
	if err := api.KeepURL(&x.URL, cmp.Or(old, new(stored.Guardrail)).URL); err != nil {
		return stored.Command{}, err
	}
	if err := secretsOfGuardrail(old, x).fillHeaders(h.Vault(), x.Headers); err != nil {
		return stored.Command{}, err
	}
	g, err := checkGuardrail(account, id, x)
	if err != nil {
		return stored.Command{}, err
	}
	return stored.Command{PutGuardrail: g}, h.sealService(ctx, &g.Service, x.Credential, x.Headers, stored.GuardrailCredentialField(id), stored.GuardrailHeadersField(id))
}

// checkGuardrail returns the stored form of a valid guardrail, without its secrets.
func checkGuardrail(account, id string, x *client.Guardrail) (*stored.Guardrail, error) {
	g := &stored.Guardrail{
		Account: account, ID: id, URL: x.URL, TimeoutMS: x.TimeoutMS,
		Type: x.Type, Scan: x.Scan, Mode: x.Mode, FailOpen: x.FailOpen, Region: x.Region, GuardrailID: x.GuardrailID, GuardrailVersion: x.GuardrailVersion,
		Providers: x.Providers,
	}
	if len(x.Params) > 0 {
		params, _ := json.Marshal(x.Params) // it was JSON
		g.Params = string(params)
	}
	var f schema.Faults
	g.Check(&f)
	if x.Type != gateway.KindBedrock || !credential.IsStructured(x.Credential) {
		checkPlainCredential(&f, x.Credential)
	} else if _, err := credential.Parse(x.Credential, credential.Options{Cloud: x.Type, Region: x.Region, Own: true}); err != nil {
		f.Add("credential", "The credential cannot be used: %v.", err)
	}
	return g, checkService(&f, &g.Service, x.Headers)
}

func checkPlainCredential(f *schema.Faults, text string) {
	const maxBytes = 8 << 10
	if len(text) > maxBytes || strings.ContainsFunc(text, func(r rune) bool { return r == ' ' || unicode.IsControl(r) }) {
		f.Add("credential", "The credential contains spaces or line breaks, or is longer than %d bytes. Enter only the key, without a prefix such as \"Bearer\".", maxBytes)
	}
}

// checkService returns the faults in f, with those of the URL and the headers.
func checkService(f *schema.Faults, s *stored.Service, headers map[string]string) error {
	if u, err := url.Parse(s.URL); f.Err() == nil && (err != nil || s.URL != "" && u.Hostname() == "") {
		f.Add("url", "The URL is not valid. Enter one such as https://example.com/path.")
	}
	if err := gateway.CheckHeaders(headers); err != nil {
		f.Add("headers", "The headers cannot be used: %v.", err)
	}
	if err := f.Err(); err != nil {
		return err
	}
	return nil
}

// sealService encrypts the secrets of a service.
func (h *Handlers) sealService(ctx context.Context, s *stored.Service, secret string, headers map[string]string, secretField, headersField string) (err error) {
	if secret != "" {
		s.Sealed, err = h.Seal(ctx, secret, s.Account, secretField)
	}
	if headers != nil && err == nil {
		s.SealedHeaders, s.Headers, err = h.sealHeaders(ctx, headers, s.Account, headersField)
	}
	return err
}
