package gateway

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
)

// node is a data plane in a box: one budget of tokens for everybody, and a ledger. Of the real one it has what the gateway
// relies on: a hold is taken whole or not at all, an id counts once, and a refusal has its numbers.
type node struct {
	url     string
	mu      sync.Mutex
	limit   int64 // tokens; 0: there is no budget
	used    int64
	holds   map[string]int64
	most    int64 // that used and held were together
	ledger  map[string]client.Event
	order   []string // the ledger's ids, as they came
	stored  []nodeapi.StoredResponse
	exposed []string // digests
	blocks  string   // a model that the policy refuses
	shuns   string   // a provider that the policy refuses
	bars    string   // an address that the policy refuses
	away    bool     // 503 to everything

	unpriced string // a model without a price
	dollars  bool   // a hard budget in dollars applies
	quotes   int    // that were asked for
	strict   bool   // and has output limits lowered
	full     bool   // a policy wants whole answers held

	prices         map[string]price               // not nil: the budget is one of dollars; see node_prices_test.go
	checks         map[string]client.CheckRequest // what each hold is for
	policy         client.CheckResponse           // its switches
	settings       *nodeapi.Settings              // nil: the defaults
	refusals       []nodeapi.Refusal
	refusalsSent   []nodeapi.Refusal
	fallbacks      map[string]string // models whose own budget is spent, each with its fallback
	dollarsOf      string            // an alias that has a hard budget in dollars
	ahead          time.Duration     // of its clock
	extensions     int
	idsTaken       bool // every event gets id_conflict
	conflicts      []client.Event
	crashed        string              // a reservation that no node can extend
	elected        time.Time           // before this there is no leader; checks are still granted, as from a lease
	reasoningLimit int64               // of one reservation; 0: none
	undecided      string              // the reason with which every extension gets 503
	releasesFail   bool                // every release gets 503, as without a leader
	lastCheck      client.CheckRequest // that reserved
	ingestTakes    time.Duration
	releaseTakes   time.Duration
	growthTakes    time.Duration // and then finds a reservation expired that has been settled meanwhile
	perUser        bool          // each refusal is by the budget of another end user

	balances     map[string][]client.Allowance // by key
	balanceTakes time.Duration
	balanceReads int
}

func newNode(t *testing.T, on network, limit int64) *node {
	n := &node{limit: limit, holds: map[string]int64{}, checks: map[string]client.CheckRequest{}, ledger: map[string]client.Event{}}
	n.url = on.serve(t, http.HandlerFunc(n.serve))
	return n
}

// guardedKey has a policy with the guardrail pii.
const guardedKey = "guarded"

func tokens(u client.Usage) int64 { return u["input_tokens"] + u["output_tokens"] }

func (n *node) held() (sum int64) {
	for _, h := range n.holds {
		sum += h
	}
	return sum
}

// take holds amounts for id, or says why not.
func (n *node) take(id string, amount int64) *client.CheckResponse {
	if n.limit > 0 && n.used+n.held()+amount > n.limit {
		at := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
		return &client.CheckResponse{Code: client.CodeBudgetExhausted, DeniedBy: &client.Denial{Entity: "team-a", Type: "team", Capability: n.capability(),
			Cadence: client.Cadence{Every: "month"}, Limit: n.limit, Used: n.used, Reserved: n.held(), Requested: amount, ResetsAt: &at}}
	}
	n.holds[id] += amount
	n.most = max(n.most, n.used+n.held())
	until := time.Now().Add(n.ahead + time.Minute)
	d := &client.CheckResponse{Allowed: true, Code: client.CodeOK, Reservation: id, ExpiresAt: &until}
	if n.limit > 0 {
		d.Remaining = client.Usage{n.capability(): n.limit - n.used - n.held()}
	}
	d.Priced, d.AllowUnpriced, d.RefuseUnpricedTools = n.policy.Priced, n.policy.AllowUnpriced, n.policy.RefuseUnpricedTools
	d.CostlyReasoning, d.Ample = n.policy.CostlyReasoning, n.policy.Ample
	d.Headroom = n.policy.Headroom
	return d
}

func (n *node) check(c client.CheckRequest) *client.CheckResponse {
	d := n.decide(c)
	if d.Strict = n.strict; n.full || n.strict {
		d.Holds = client.HoldsFull
	}
	d.ToolLists = n.policy.ToolLists
	if d.Guardrails = n.policy.Guardrails; c.Key == guardedKey {
		d.Guardrails = []string{"pii"}
	}
	if c.Explain && c.Key != "nobody" { // whose key is named as his account
		d.Account, d.Key = c.Key, "key_"+c.Key
		if c.Key == "adas" {
			d.Owner = "ada@acme.test"
		}
		names := slices.Clone(c.PriceAs)
		for _, p := range c.Alternatives {
			names = append(append(names, p.Model), p.PriceAs...)
		}
		if _, asked := c.Usage["usd"]; asked && (n.dollars || n.dollarsOf != "" && slices.Contains(names, n.dollarsOf)) {
			limit := int64(5)
			d.Chain = []client.ChainRow{{Entity: "acme", Capability: "usd", Enforcement: "hard", Limit: &limit}}
		}
	}
	return d
}

func (n *node) decide(c client.CheckRequest) *client.CheckResponse {
	switch {
	case c.Key == "nobody":
		return &client.CheckResponse{Code: client.CodeKeyUnknown}
	case n.blocks != "" && slices.ContainsFunc(slices.Concat(c.Parts, c.Alternatives, []client.Part{{Model: c.Model}}), func(p client.Part) bool { return p.Model == n.blocks }):
		return &client.CheckResponse{Code: client.CodeModelBlocked, Policy: "strict", Detail: "the model is blocked"}
	case n.shuns != "" && c.Provider == n.shuns:
		return &client.CheckResponse{Code: client.CodeProviderBlocked, Policy: "strict", Detail: "the provider is blocked"}
	case c.Member == leaver:
		return &client.CheckResponse{Code: client.CodeMemberBlocked}
	case n.bars != "" && c.IP == n.bars:
		return &client.CheckResponse{Code: client.CodeIPBlocked, Policy: "strict", Detail: "the address is blocked"}
	case c.ReserveTTLMS > 0 && n.isSpent(c):
		return &client.CheckResponse{Code: client.CodeBudgetExhausted, Fallback: n.fallbacks[c.Model], DeniedBy: &client.Denial{Entity: c.Model, Capability: "usd", Requested: 1}}
	case c.ReserveTTLMS == 0:
		return &client.CheckResponse{Allowed: true, Code: client.CodeOK}
	}
	id := client.NewEventID()
	n.checks[id], n.lastCheck = c, c
	d := n.take(id, n.worst(c))
	if n.perUser && !d.Allowed {
		d.DeniedBy.Subject = "end_user:" + id
	}
	for other, held := range n.holds {
		if c.Standing != "" && !d.Allowed && n.checks[other].Standing != "" {
			d.DeniedBy.Standing += held
		}
	}
	return d
}

func (n *node) isSpent(c client.CheckRequest) bool {
	return slices.ContainsFunc(append(slices.Clone(c.Alternatives), client.Part{Model: c.Model}), func(p client.Part) bool {
		_, spent := n.fallbacks[p.Model]
		return spent
	})
}

func (n *node) serve(w http.ResponseWriter, r *http.Request) {
	var takes time.Duration
	n.with(func() {
		takes = map[string]time.Duration{"release": n.releaseTakes, "extend": n.growthTakes, "ingest": n.ingestTakes, "holder": n.balanceTakes}[path.Base(r.URL.Path)]
	})
	time.Sleep(takes)
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.away {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	var answer any
	id := strings.TrimPrefix(r.URL.Path, "/v1/reservations/")
	switch read := json.NewDecoder(r.Body); {
	case r.URL.Path == "/v1/check":
		var c client.CheckRequest
		read.Decode(&c)
		answer = n.check(c)
	case r.URL.Path == "/v1/checks":
		var c client.ChecksRequest
		read.Decode(&c)
		list := client.List[*client.CheckResponse]{}
		for _, c := range c.Checks {
			list.Items = append(list.Items, n.check(c))
		}
		answer = list
	case r.URL.Path == "/v1/ingest":
		var in client.IngestRequest
		read.Decode(&in)
		if n.idsTaken {
			n.conflicts = append(n.conflicts, in.Events...)
			answer = client.IngestResponse{Rejected: []client.Rejection{{ID: in.Events[0].ID, Code: "id_conflict"}}}
			break
		}
		answer = n.ingest(in.Events)
	case r.URL.Path == "/v1/gateway/objects":
		var q nodeapi.ObjectQuery
		read.Decode(&q)
		answer = n.objects(q)
	case r.URL.Path == "/v1/gateway/holder":
		var q nodeapi.HolderRequest
		read.Decode(&q)
		n.balanceReads++
		body, _ := json.Marshal(client.List[client.Allowance]{Items: n.balances[q.Key]})
		answer = nodeapi.HolderResponse{Status: http.StatusOK, Body: body}
	case r.URL.Path == "/v1/gateway/exposed":
		var x nodeapi.ExposedKey
		read.Decode(&x)
		n.exposed = append(n.exposed, x.Digest)
	case r.URL.Path == "/v1/gateway/put-responses":
		var in client.List[nodeapi.StoredResponse]
		read.Decode(&in)
		n.keep(in.Items)
	case r.URL.Path == "/v1/gateway/settings" && n.settings == nil:
		answer = nodeapi.Settings{}
	case r.URL.Path == "/v1/gateway/settings":
		answer = n.settings
	case r.URL.Path == "/v1/gateway/facts":
		answer = client.ModelFacts{MaxOutputTokens: 64_000, Features: map[string]bool{"supports_reasoning": true}}
	case r.URL.Path == "/v1/gateway/refused":
		var x nodeapi.Refusal
		read.Decode(&x)
		if x.Response {
			n.refusalsSent = append(n.refusalsSent, x)
		} else {
			n.refusals = append(n.refusals, x)
		}
	case r.URL.Path == "/v1/quote":
		var q client.QuoteRequest
		read.Decode(&q)
		answer = n.anyQuote(q)
	case r.URL.Path == "/v1/gateway/quotes":
		var in client.List[client.QuoteRequest]
		read.Decode(&in)
		var out client.List[client.Quote]
		for _, q := range in.Items {
			out.Items = append(out.Items, n.anyQuote(q))
		}
		answer = out
	case strings.HasSuffix(id, "/extend"):
		var grow client.ExtendRequest
		read.Decode(&grow)
		if n.extensions++; id == n.crashed+"/extend" {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		if time.Now().Before(n.elected) || n.undecided != "" {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusServiceUnavailable)
			answer = client.Problem{Status: http.StatusServiceUnavailable, Code: "unavailable", Reason: cmp.Or(n.undecided, "no_leader")}
			break
		}
		id = strings.TrimSuffix(id, "/extend")
		if _, live := n.holds[id]; !live && n.growthTakes > 0 {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusGone)
			answer = client.Problem{Status: http.StatusGone, Code: client.ErrReservationExpired.Code}
			break
		}
		if n.reasoningLimit > 0 && n.checks[id].Usage["reasoning_tokens"]+grow.Add["reasoning_tokens"] > n.reasoningLimit {
			answer = client.CheckResponse{Code: client.CodeBudgetExhausted, DeniedBy: &client.Denial{Capability: "reasoning_tokens"}}
			break
		}
		answer = n.grow(id, grow)
	case strings.HasSuffix(id, "/release") && n.releasesFail:
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	case strings.HasSuffix(id, "/release"):
		delete(n.holds, strings.TrimSuffix(id, "/release"))
		answer = client.ReleaseResponse{}
	}
	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(answer)
}

func (n *node) anyQuote(q client.QuoteRequest) client.Quote {
	switch n.quotes++; {
	case n.prices != nil:
		return n.quote(q)
	case q.Model == n.unpriced:
		return client.Quote{}
	case q.Model == "whisper-1":
		return client.Quote{USD: 100 * q.Usage["input_seconds"], Priced: true}
	}
	return client.Quote{USD: 1500 * (tokens(q.Usage) + q.Usage["output_images"]), Priced: true}
}

func (n *node) ingest(events []client.Event) client.IngestResponse {
	answer := client.IngestResponse{Durability: client.DurabilityQuorum}
	for i, e := range events {
		if before, ok := n.ledger[e.ID]; ok {
			if fmt.Sprint(before) != fmt.Sprint(e) {
				answer.Rejected = append(answer.Rejected, client.Rejection{Index: i, ID: e.ID, Code: "id_conflict"})
			} else {
				answer.Duplicates++
			}
			continue
		}
		delete(n.holds, e.Reservation)
		n.ledger[e.ID], n.order = e, append(n.order, e.ID)
		n.used += n.charge(e)
		answer.Accepted++
	}
	return answer
}

// lines returns the ledger once it has so many lines and nothing is held.
func (n *node) lines(t *testing.T, count int) []client.Event {
	t.Helper()
	for end := time.Now().Add(10 * time.Second); ; time.Sleep(time.Millisecond) {
		n.mu.Lock()
		var all []client.Event
		for _, id := range n.order {
			all = append(all, n.ledger[id])
		}
		held := len(n.holds)
		n.mu.Unlock()
		if len(all) >= count && held == 0 {
			return all
		}
		if time.Now().After(end) {
			t.Fatalf("the ledger has %d lines and %d holds, want %d and none", len(all), held, count)
		}
	}
}

func (n *node) line(id string) client.Event {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.ledger[id]
}

// peak returns the most that was used and held together.
func (n *node) peak() int64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.most
}

// keep stores objects, the newest first.
func (n *node) keep(all []nodeapi.StoredResponse) {
	for _, x := range all {
		switch i := slices.IndexFunc(n.stored, func(old nodeapi.StoredResponse) bool { return keyOfObject(old) == keyOfObject(x) }); {
		case i >= 0 && x.Deleted:
			n.stored = slices.Delete(n.stored, i, i+1)
		case i >= 0:
			n.stored[i] = x
		case !x.Deleted:
			n.stored = slices.Insert(n.stored, 0, x)
		}
	}
}

func (n *node) objects(q nodeapi.ObjectQuery) (out nodeapi.StoredObjects) {
	after := slices.IndexFunc(n.stored, func(x nodeapi.StoredResponse) bool { return x.Account == q.Account && x.ID == q.After })
	for _, x := range n.stored[after+1:] {
		switch asked := slices.Contains(q.IDs, x.ID); {
		case x.Account == q.Account && (asked || len(q.IDs) == 0 && x.Kind == q.Kind):
			out.Items = append(out.Items, x)
		case asked && x.Scope == "all" && !slices.ContainsFunc(n.stored, func(own nodeapi.StoredResponse) bool {
			return own.Account == q.Account && own.ID == x.ID && own.Scope == "all"
		}):
			out.Foreign = append(out.Foreign, x.ID)
		}
	}
	return out
}
