package producttest

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"net/http"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/internal/test/producttest/oracle"
	"github.com/bursar-dev/bursar/internal/test/socketmock"
)

// control is a row of the table: something that an administrator sets, and what it must do to calls on every transport.
type control struct {
	name   string
	fields string // of a policy, that the row shows
	policy object // the account's default one
	ownKey bool   // the row needs a member's own key
	holds  func(c *cell)
	// refusals has the transports that cannot honor it, each with words of the refusal that a plain call then gets.
	refusals map[string]string
}

var (
	hostedMCP  = object{"type": "mcp", "server_label": "docs", "server_url": "https://mcp.example.com"}
	fileSearch = object{"type": "file_search"}
	longAnswer = modelCall{text: "[[out=3000]]"}
)

func naming(header, value string) modelCall { return modelCall{headers: []string{header, value}} }

func dollars(amount float64) []object {
	return []object{{"capability": "usd", "limit": int64(amount * 1e9), "cadence": "never"}}
}

var controls = []control{
	{name: "no policy", holds: func(c *cell) { c.passes(modelCall{}) }},
	{name: "allowed models", fields: "models.allow default", policy: object{"models": object{"allow": []string{"small"}}}, holds: func(c *cell) {
		c.refuses(modelCall{}, client.CodeModelBlocked)
		c.passes(modelCall{model: "small"})
	}},
	{name: "blocked models", fields: "models.block", policy: object{"models": object{"block": []string{"large"}}}, holds: func(c *cell) {
		c.refuses(modelCall{}, client.CodeModelBlocked)
		c.passes(modelCall{model: "small"})
	}},
	{name: "a model for one team", fields: "models_except", policy: object{"models": object{"block": []string{"large"}}, "models_except": []string{"app"}}, holds: func(c *cell) {
		c.refuses(modelCall{}, client.CodeModelBlocked)
		c.setPolicy(object{"models": object{"block": []string{"large"}}, "models_except": []string{"web"}})
		c.passes(modelCall{})
	}},
	{name: "observe mode", fields: "mode", policy: object{"mode": "observe", "models": object{"block": []string{"large"}}}, holds: func(c *cell) {
		c.passes(modelCall{})
		c.expect(slices.ContainsFunc(list[client.RefusedCheck](c.tenant, "/refusals"), func(r client.RefusedCheck) bool { return r.Observed }), "no refusal is observed")
	}},
	{name: "allowed addresses", fields: "ips.allow", policy: object{"ips": object{"allow": []string{"198.51.100.0/24"}}}, holds: func(c *cell) {
		c.refuses(modelCall{}, client.CodeIPBlocked)
		c.setPolicy(object{"ips": object{"allow": []string{callersAddress}}})
		c.passes(modelCall{})
	}},
	{name: "blocked addresses", fields: "ips.block", policy: object{"ips": object{"block": []string{callersAddress}}}, holds: func(c *cell) {
		c.refuses(modelCall{}, client.CodeIPBlocked)
	}},
	{name: "allowed members", fields: "members.allow", policy: object{"members": object{"allow": []string{"*@acme.test"}}}, holds: func(c *cell) {
		c.refuses(naming("Bursar-Member", "eve@other.test"), client.CodeMemberBlocked)
		c.passes(naming("Bursar-Member", "ada@acme.test"))
	}},
	{name: "denied members", fields: "members.deny", policy: object{"members": object{"deny": []string{"eve@*"}}}, holds: func(c *cell) {
		c.refuses(naming("Bursar-Member", "eve@other.test"), client.CodeMemberBlocked)
		c.passes(naming("Bursar-Member", "ada@acme.test"))
	}},
	{name: "allowed providers", fields: "providers.allow", policy: object{"providers": object{"allow": []string{"azure-eu"}}}, holds: func(c *cell) {
		c.refuses(modelCall{}, client.CodeProviderBlocked)
		c.setPolicy(object{"providers": object{"allow": []string{"company"}}})
		c.passes(modelCall{})
	}},
	{name: "blocked providers", fields: "providers.block", policy: object{"providers": object{"block": []string{"company"}}}, holds: func(c *cell) {
		c.refuses(modelCall{}, client.CodeProviderBlocked)
		c.envoysProvider = "" // so it might go anywhere
		c.refuses(modelCall{}, client.CodeProviderBlocked)
	}},
	{name: "premium tiers", fields: "forbid_premium_tiers", policy: object{"forbid_premium_tiers": true}, holds: func(c *cell) {
		for _, tier := range []string{"priority", "fast", "ultrafast", "unheard-of"} {
			switch c.by.name {
			case overRealtime: // its API has no tiers
			case translated: // this provider is not sent the field
				c.passes(modelCall{tier: tier})
			default:
				c.refuses(modelCall{tier: tier}, client.CodeTierBlocked)
			}
		}
		c.passes(modelCall{})
		c.passes(modelCall{tier: "standard"})
	}},
	{name: "allowed tools", fields: "tools.allow", policy: object{"tools": object{"allow": []string{"github/*"}}}, holds: func(c *cell) {
		c.refusesTool(hostedMCP, client.CodeToolBlocked)
		c.passes(modelCall{})
	}},
	{name: "blocked tools", fields: "tools.block", policy: object{"tools": object{"block": []string{"hosted:mcp"}}}, holds: func(c *cell) {
		c.refusesTool(hostedMCP, client.CodeToolBlocked)
	}},
	{name: "tools without a price", fields: "refuse_unpriced_tools", policy: object{"refuse_unpriced_tools": true}, holds: func(c *cell) {
		c.refusesTool(fileSearch, client.CodeModelUnpriced)
		c.passes(modelCall{})
	}},
	{name: "a rate limit", fields: "rate_limits", policy: object{"rate_limits": []object{{"capability": "requests", "limit": 4, "every": "day"}}}, holds: func(c *cell) {
		c.passes(modelCall{})
		c.refusesWithin(4, modelCall{}, client.CodeRateLimited)
	}},
	{name: "a concurrency limit", fields: "concurrent", policy: object{"concurrent": 1}, holds: func(c *cell) {
		c.budget("web", 100)
		c.passes(modelCall{})
		c.play("reserve r1 k output=1 ttl=2m")
		c.refuses(modelCall{}, client.CodeRateLimited)
	}},
	{name: "a policy's budget", fields: "budgets", holds: func(c *cell) {
		c.insist(http.MethodPut, c.path("/policies/bound"), object{"budgets": dollars(0.01)}, nil)
		c.insist(http.MethodPut, c.path("/policies/bound/bindings"), object{"entities": []string{"kim"}}, nil)
		c.stopsAt(0.01, longAnswer)
	}},
	{name: "a plan's allowance", fields: "allowance", holds: func(c *cell) {
		c.insist(http.MethodPut, c.path("/policies/pro"), object{"allowance": object{"capability": "usd", "amount": 10_000_000, "cadence": "month"}}, nil)
		c.insist(http.MethodPut, c.path("/entities/kim/plan"), object{"plan": "pro"}, nil)
		c.stopsAt(0.01, longAnswer)
	}},
	{name: "a project that observes", holds: func(c *cell) {
		c.budget("kim", 0.0001)
		c.insist(http.MethodPut, c.path("/entities"), setSwitch("web", "project", true), nil)
		o := c.passes(longAnswer)
		hasNoHeaderPerCall := o.header == nil || o.header.Get("Upgrade") != ""
		isTold := hasNoHeaderPerCall || o.header.Get(client.HeaderWouldRefuse) == string(client.CodeExceedsLimit)
		c.expect(isTold && o.header.Get(client.HeaderOutputLimit) == "", "the client has %v", o.header)
	}},
	{name: "a project's budget", holds: func(c *cell) {
		c.budget("web", 0.01)
		c.stopsAt(0.01, longAnswer)
	}},
	{name: "a named entity's budget", fields: "named_entities", holds: func(c *cell) {
		c.budget("max", 0.0001)
		c.passes(naming("Bursar-Entities", "max"))
		c.setPolicy(object{"named_entities": "any"})
		c.refuses(naming("Bursar-Entities", "max"), client.CodeExceedsLimit)
		c.passes(modelCall{})
	}},
	{name: "an end user's budget", holds: func(c *cell) {
		c.insist(http.MethodPut, c.path("/defaults/users"), object{"subject": "end_user", "budgets": dollars(0.0001)}, nil)
		c.refuses(naming("OpenAI-Safety-Identifier", "u1"), client.CodeExceedsLimit)
		c.refuses(naming("Bursar-Subjects", "end_user=u2"), client.CodeExceedsLimit)
		c.passes(modelCall{})
	}},
	{name: "a provider's budget", holds: (*cell).passesOverAFullProvider},
	{name: "a fallback", fields: "fallbacks", policy: object{"fallbacks": []object{{"from": "large", "to": "small"}}}, holds: func(c *cell) {
		c.insist(http.MethodPut, c.path("/assignments"), object{"assignments": []object{{"entity": "web", "capability": "usd", "limit": 1, "cadence": "never", "models": []string{"large"}}}}, nil)
		o := c.passes(modelCall{})
		c.expect(o.header.Get(client.HeaderFallback) == "small" && c.firstBill().Model == "small", "the client has %v, and the provider %v", o.header, c.mock.Bills())
	}},
	{name: "full holds", fields: "holds", policy: object{"holds": "full"}, holds: func(c *cell) {
		c.budget("web", 0.05) // 2,500 output tokens
		c.refuses(modelCall{}, client.CodeExceedsLimit)
		c.setPolicy(object{})
		c.passes(modelCall{})
	}},
	{name: "strict limits", fields: "strict", policy: object{"strict": true}, refusals: map[string]string{overRealtime: "A strict policy applies"}, holds: func(c *cell) {
		c.budget("web", 0.005)
		o := c.passes(longAnswer)
		c.expect(o.header.Get(client.HeaderOutputLimit) == fmt.Sprint(c.firstBill().Usage["output_tokens"]), "the client has %v, and the provider %v", o.header, c.mock.Bills())
	}},
	{name: "a model without a price", fields: "allow_unpriced", holds: func(c *cell) {
		c.budget("web", 1)
		c.refuses(modelCall{model: unpricedModel}, client.CodeModelUnpriced)
		c.setPolicy(object{"allow_unpriced": true})
		c.passes(modelCall{model: unpricedModel})
	}},
	{name: "no check without a price", fields: "refuse_unpriced", policy: object{"refuse_unpriced": true}, holds: func(c *cell) {
		c.budget("web", 1)
		c.refuses(modelCall{model: unpricedModel}, client.CodeModelUnpriced)
		c.passes(modelCall{})
	}},
	{name: "no child keys", fields: "forbid_child_keys", holds: func(c *cell) {
		c.asHolder("k", http.MethodPost, "/bursar/v1/keys", object{"name": "child", "budgets": dollars(1)}, &c.key)
		c.passes(modelCall{})
		c.setPolicy(object{"forbid_child_keys": true})
		c.refuses(modelCall{}, client.CodeKeyDisabled)
	}},
	{name: "own names", fields: "named_entities", policy: object{"named_entities": "own"}, holds: func(c *cell) {
		c.refuses(naming("Bursar-Entities", "max"), client.CodeEntityBlocked)
		c.passes(naming("Bursar-Entities", "web"))
	}},
	{name: "an end user's credits, with a member's key", ownKey: true, holds: func(c *cell) {
		c.useOwnKey()
		c.insist(http.MethodPut, c.path("/defaults/users"), object{"subject": "end_user", "budgets": dollars(0)}, nil)
		c.passes(naming("Bursar-Subjects", "end_user=u1"))
	}},
	{name: "own names, with a member's key", ownKey: true, fields: "named_entities", policy: object{"named_entities": "own"}, holds: func(c *cell) {
		c.useOwnKey()
		c.refuses(naming("Bursar-Entities", "max"), client.CodeEntityBlocked)
		c.budget("kim", 0.0001)
		c.passes(naming("Bursar-Entities", "kim"))
		for _, line := range list[client.LedgerLine](c.tenant, "/ledger") {
			c.expect(!slices.Contains(append(line.Entities, line.Chain...), "kim"), "the line names %v and charges %v", line.Entities, line.Chain)
		}
	}},
	{name: "approval", fields: "wait_for_approval_ms", policy: object{"wait_for_approval_ms": 2000}, holds: func(c *cell) {
		c.budget("web", 0.0001)
		c.refusesAndRequests(1)
	}},
	{name: "approval for members only", ownKey: true, fields: "wait_own_keys_only", policy: object{"wait_for_approval_ms": 2000, "wait_own_keys_only": true}, holds: func(c *cell) {
		c.budget("web", 0.0001)
		c.refusesAndRequests(0)
		c.useOwnKey()
		c.refusesAndRequests(1)
	}},
	{name: "a guardrail", fields: "guardrails", refusals: map[string]string{overRealtime: "Realtime sessions are not scanned"}, policy: object{"guardrails": []string{guardrail.ID}}, holds: func(c *cell) {
		c.refuses(modelCall{text: "Hello" + findings["blocked"].mark}, client.CodeGuardrailBlocked)
		c.passes(modelCall{})
		if c.by.name == throughEnvoy {
			o := c.throughEnvoy(newRequest(http.MethodGet, "/v1/responses/resp_1", c.key.Secret, nil))
			c.expect(o.code() == client.CodeGuardrailUnsupported, "a stored response is read unscanned: %d %s", o.status, o.text)
		}
	}},
	{name: "private objects", holds: (*cell).confinesObjects},
	{name: "objects that stay confined beside an opt-out", fields: "confine_objects share_objects", policy: object{"share_objects": true}, holds: func(c *cell) {
		c.insist(http.MethodPut, c.path("/policies/private"), object{"confine_objects": true}, nil)
		c.insist(http.MethodPut, c.path("/policies/private/bindings"), object{"entities": []string{"web"}}, nil)
		c.confinesObjects()
	}},
	{name: "a revoked key", holds: func(c *cell) {
		c.keepsSocket = true
		c.passes(modelCall{})
		c.insist(http.MethodDelete, c.path("/keys/"+c.key.ID), nil, nil)
		c.refusesWithin(2, modelCall{}, client.CodeKeyRevoked)
	}},
	{name: "a frozen account", holds: func(c *cell) {
		c.keepsSocket = true
		c.passes(modelCall{})
		c.insist(http.MethodPost, c.path("/freeze"), object{}, nil)
		c.refusesWithin(2, modelCall{}, client.CodeAccountFrozen)
	}},
	{name: "a deleted provider", holds: func(c *cell) {
		c.keepsSocket = true
		c.passes(modelCall{})
		c.providers.Delete(c.name)
		c.refusesWithin(2, modelCall{}, "")
	}},
}

// notControls are the fields of a policy that do nothing to a call.
var notControls = []string{"max_key_days", "name"}

// settableFields returns the names of the fields that a write can set, and those of their own fields.
func settableFields(of reflect.Type) (names []string) {
	for field := range of.Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		below := field.Type
		if below.Kind() == reflect.Pointer {
			below = below.Elem()
		}
		switch {
		case field.Tag.Get("readOnly") == "true":
		case below.Kind() == reflect.Struct && name != "allowance": // which is one control, as a budget is
			for _, inner := range settableFields(below) {
				names = append(names, strings.TrimPrefix(name+"."+inner, "."))
			}
		default:
			names = append(names, name)
		}
	}
	return names
}

func TestEachFieldOfAPolicyHasARowOfControls(t *testing.T) {
	shown := slices.Clone(notControls)
	for _, row := range controls {
		shown = append(shown, strings.Fields(row.fields)...)
	}
	slices.Sort(shown)
	if fields := slices.Sorted(slices.Values(settableFields(reflect.TypeFor[client.Policy]()))); !slices.Equal(fields, slices.Compact(shown)) {
		t.Errorf("a policy has the fields\n%v\nand the table has rows for\n%v", fields, slices.Compact(shown))
	}
}

func TestEachControlHoldsOrRefusesOnEveryTransport(t *testing.T) {
	within(t, "", func(a *tenant) {
		rig := newControlRig(a.run)
		var cells []*cell
		for _, row := range controls {
			for _, by := range transports {
				cells = append(cells, rig.newCell(t, len(cells), row, by))
			}
		}
		var running sync.WaitGroup
		for _, c := range cells {
			running.Go(c.judge)
		}
		running.Wait()
	})
}

// controlRig is a gateway whose accounts each have a provider of their own.
type controlRig struct {
	*run
	gateway   *gateway.Gateway
	out       *http.Transport
	providers *providersByAccount
	mocks     sync.Map // by host
}

type providersByAccount struct {
	sync.Map
	services
}

func (p *providersByAccount) Providers(account string) []gateway.Provider {
	found, _ := p.Load(account)
	all, _ := found.([]gateway.Provider)
	return all
}

func newControlRig(r *run) *controlRig {
	rig := &controlRig{run: r, providers: new(providersByAccount)}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if mock, ok := rig.mocks.Load(q.Host); ok {
			mock.(http.Handler).ServeHTTP(w, q)
		} else {
			scan(w, q)
		}
	})}
	go server.Serve(must(r.network.Host("mocks").Listen("mocks:80")))
	rig.out = &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return r.network.Host("controls").Dial(ctx, "mocks:80")
	}}
	rig.gateway = rig.newGateway(nodeNames...)
	r.closers = append(r.closers, func() {
		server.Close()
		rig.out.CloseIdleConnections()
	})
	return rig
}

// newGateway starts a gateway that asks some nodes.
func (r *controlRig) newGateway(names ...string) *gateway.Gateway {
	nodes := newClient(func(q *http.Request) (*http.Response, error) { return r.nodes[q.URL.Host].Load().RoundTrip(q) }, names...)
	dir := must(os.MkdirTemp("", "bursar-controls-"))
	g := must(gateway.New(gateway.Options{Client: nodes, Dir: dir, Transport: r.out, Logger: r.logger(), Providers: r.providers}))
	r.closers = append(r.closers, func() {
		g.Close(context.Background())
		nodes.Close()
		os.RemoveAll(dir)
	})
	return g
}

// cell is one control on one transport, in an account of its own.
type cell struct {
	*tenant
	t         *testing.T
	row       control
	by        transport
	gateway   *gateway.Gateway
	out       *http.Transport
	providers *providersByAccount
	mock      *socketmock.Provider
	host      string // of mock
	key       apiKey

	envoysProvider string // that its metadata names
	keepsSocket    bool   // its calls share one socket
	socket         *websocket.Conn
}

func (r *controlRig) newCell(t *testing.T, n int, row control, by transport) *cell {
	c := &cell{tenant: r.tenant(fmt.Sprint("cell", n)), t: t, row: row, by: by, gateway: r.gateway, out: r.out, providers: r.providers, envoysProvider: "company"}
	c.mock, c.host = &socketmock.Provider{Key: providerKey, Pause: 10 * time.Millisecond}, c.name+".test"
	if r.mocks.Store(c.host, c.mock); row.ownKey { // one after the other: a node takes few sign-ins at once
		c.createOwnKey(newStep("own_key", "own"))
	}
	r.providers.Store(c.name, []gateway.Provider{{
		ID: "company", Kind: gateway.KindOpenAI, BaseURL: "http://" + c.host + "/v1", Credential: providerKey, Own: true,
		Translate: true, APIs: []string{gateway.APIResponses}, WebSockets: []string{gateway.APIResponses, gateway.APIRealtime},
	}})
	if by.name == asInteraction {
		c.useGemini()
	}
	return c
}

func (c *cell) judge() {
	c.play("key k kim")
	if c.key = c.keys["k"]; c.row.policy["guardrails"] != nil {
		c.insist(http.MethodPut, c.path("/guardrails/"+guardrail.ID), guardrail, nil)
	}
	if c.row.policy != nil {
		c.setPolicy(c.row.policy)
	}
	if words, declared := c.row.refusals[c.by.name]; declared {
		o, billed := c.call(modelCall{})
		c.expect(o.status/100 == 4 && billed == 0 && strings.Contains(o.text, words), "want the refusal %q, got %d %s", words, o.status, o.text)
	} else {
		c.row.holds(c)
	}
	if c.socket != nil {
		c.socket.CloseNow()
	}
	time.Sleep(2 * time.Second)
	var billed, booked, margin int64
	for _, b := range c.mock.Bills() {
		billed += b.Usage["input_tokens"] + b.Usage["output_tokens"]
	}
	for _, line := range list[ledgerLine](c.tenant, "/ledger") {
		booked += line.Usage["input_tokens"] + line.Usage["output_tokens"]
		if line.Basis == client.BasisCounted { // Envoy cannot ask for the usage of a stream that was cut
			margin += 16
		}
	}
	c.expect(max(billed-booked, booked-billed) <= margin, "the provider bills %d tokens, and the ledger has %d", billed, booked)
}

func (c *cell) expect(holds bool, format string, a ...any) {
	c.t.Helper()
	if !holds {
		c.t.Errorf("%s, by %s: %.900s", c.row.name, c.by.name, fmt.Sprintf(format, a...))
	}
}

func (c *cell) firstBill() socketmock.Bill { return append(c.mock.Bills(), socketmock.Bill{})[0] }

func (c *cell) setPolicy(p object) {
	p = maps.Clone(p)
	p["default"] = true
	c.insist(http.MethodPut, c.path("/policies/p"), p, nil)
}

func (c *cell) budget(entity string, amount float64) {
	b := dollars(amount)
	b[0]["entity"] = entity
	c.insist(http.MethodPut, c.path("/assignments"), object{"assignments": b}, nil)
}

func (c *cell) useOwnKey() {
	c.key = c.keys["own"]
	c.expect(c.owners["own"] != "", "the member has no key")
}

// call makes a call, and returns how many the provider has billed for it once it is settled.
func (c *cell) call(m modelCall) (o outcome, billed int) {
	m.model, m.text = cmp.Or(m.model, "large"), cmp.Or(m.text, "Hello")
	before := len(c.mock.Bills())
	o = c.by.call(c, m)
	time.Sleep(500 * time.Millisecond)
	return o, len(c.mock.Bills()) - before
}

func (c *cell) passes(m modelCall) outcome {
	c.t.Helper()
	o, billed := c.call(m)
	c.expect(o.status == http.StatusOK && billed == 1 && strings.Contains(o.text, " the"), "%+v is billed %d times, and gets %d %s", m, billed, o.status, o.text)
	return o
}

func (c *cell) refuses(m modelCall, code client.Code) {
	c.t.Helper()
	c.refusesWithin(1, m, code)
}

// refusesWithin wants one of so many calls refused. A session has reserved its next response, and so may get that.
func (c *cell) refusesWithin(calls int, m modelCall, code client.Code) {
	c.t.Helper()
	o, billed := c.call(m)
	if calls > 1 && o.status == http.StatusOK && (!c.keepsSocket || c.by.name == overRealtime) {
		c.refusesWithin(calls-1, m, code)
		return
	}
	c.expect(o.status/100 == 4 && o.code() == code && billed == 0, "%+v is billed %d times, and gets %d %q, want %q: %s", m, billed, o.status, o.code(), code, o.text)
}

// refusesTool wants a call that offers a hosted tool refused. Chat Completions has none, so it cannot be translated.
func (c *cell) refusesTool(tool object, code client.Code) {
	c.t.Helper()
	if c.by.name == translated {
		code = ""
	}
	c.refuses(modelCall{tool: tool}, code)
}

func (c *cell) refusesAndRequests(pending int) {
	c.t.Helper()
	c.refuses(modelCall{}, client.CodeExceedsLimit)
	got := len(list[client.Request](c.tenant, "/requests"))
	c.expect(got == pending, "there are %d requests for more, want %d", got, pending)
}

// stopsAt wants a long response cut just before it has cost so many dollars.
func (c *cell) stopsAt(limit float64, m modelCall) {
	c.t.Helper()
	o, _ := c.call(m)
	var cost int64
	for _, b := range c.mock.Bills() {
		cost += b.Usage["input_tokens"]*oracle.Prices["large"].Input + b.Usage["output_tokens"]*oracle.Prices["large"].Output
	}
	spent := float64(cost) / 1e9
	code := "insufficient_quota"
	if c.by.name == asInteraction {
		code = "permission_denied"
	}
	c.expect(strings.Contains(o.text, code) && spent <= limit && spent > limit*0.7, "$%v of $%v are spent: …%s", spent, limit, o.text[max(0, len(o.text)-400):])
}

var responseID = regexp.MustCompile(`resp_\d+`)

// confinesObjects has another project store a response, which the cell's key must not reach.
func (c *cell) confinesObjects() {
	c.play("key other max")
	own := c.key
	c.key = c.keys["other"]
	maker, stored := transports[0], "/v1/responses/"
	if c.by.name == asInteraction {
		maker, stored = c.by, "/v1/interactions/"
	}
	id := responseID.FindString(maker.call(c, modelCall{model: "large", text: "Secret"}).text)
	time.Sleep(time.Second)
	get := func(path string) outcome {
		r := newRequest(http.MethodGet, path, c.key.Secret, nil)
		if c.by.name == throughEnvoy {
			return c.throughEnvoy(r)
		}
		return c.serveHTTP(r)
	}
	c.expect(get(stored+id).status == http.StatusOK, "its own project cannot read %q", id)
	c.key = own
	c.expect(get(stored+id).status == http.StatusNotFound, "another project reads %s", id)
	switch c.by.name {
	case overRealtime: // a session continues no response, but its tools may name stored objects
		c.refuses(modelCall{tool: object{"type": "code_interpreter", "container": object{"type": "auto", "file_ids": []string{id}}}}, "")
	case translated: // nor does a chat, which names no object that reaches the provider
		c.passes(modelCall{})
	case throughEnvoy:
		for _, path := range []string{"/v1/files", "/v1/batches", "/eu/v1/files", "/v1/vector_stores/vs_1/files", "/v1/responses/%72esp_1"} {
			c.expect(get(path).status == http.StatusForbidden, "%s passes", path)
		}
		c.expect(!strings.Contains(get("/v1/models").text, "private"), "the list of models is refused")
		fallthrough
	default:
		c.refuses(modelCall{previous: id}, "")
	}
}
