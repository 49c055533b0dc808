package enforcer

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// guarded makes a key below five levels with budgets, for whose calls three policies count with a thousand models, a
// thousand ranges of addresses and two rate limits. It returns a call with the key, and the same one without: by
// an entity beside the key's that has as many budgets and no policies.
func (n *soloNode) guarded() (keyed, plain *Call) {
	day := schema.Cadence{Every: schema.EveryDay, Timezone: "UTC"}
	budget := schema.Assignment{Capability: schema.CapRequests, Limit: 1 << 50, Cadence: day, Enforcement: schema.Hard, Mode: schema.Cap}
	n.commit(fsm.PutAccount{ID: "deep"})
	put := func(id, parent string) {
		if parent != "" {
			n.commit(fsm.PutEntities{Account: "deep", Items: []schema.Entity{{ID: id, Type: "team", Parent: parent}}})
		}
		a := budget
		a.ID, a.Entity = "asg_"+id, id
		n.commit(fsm.PutAssignments{Account: "deep", Items: []fsm.AssignmentPut{{Assignment: a}}})
	}
	put("deep", "")
	for _, side := range []string{"a", "b"} {
		put(side+"1", "deep")
		put(side+"2", side+"1")
		put(side+"3", side+"2")
	}
	put("b4", "b3")
	n.commit(makeKey("deep", "a3", "key_deep", 7, budget))
	var models, ranges []string
	for i := range access.MaxListed {
		models = append(models, fmt.Sprintf("model-%d", i))
		ranges = append(ranges, fmt.Sprintf("10.%d.%d.0/24", i/250, i%250))
	}
	for i, p := range []access.Policy{
		{ID: "models", Models: access.Lists{Allow: models}},
		{
			ID: "addresses", IPs: access.Lists{Allow: ranges}, RateLimits: []access.RateLimit{{
				Capability: schema.CapRequests, Limit: 1 << 50, Burst: 1 << 50, Every: "minute",
			}},
		},
		{
			ID: "people", Members: access.Lists{Block: []string{"eve@*"}}, RateLimits: []access.RateLimit{{
				Capability: schema.CapRequests, Limit: 1 << 50, Burst: 1 << 50, Every: "hour",
			}},
		},
	} {
		p.Account = "deep"
		n.commit(access.Body(access.PutPolicy{Seed: access.Seed{byte(i)}, Policy: p}))
		n.commit(access.Body(access.BindPolicy{Account: "deep", ID: p.ID, Entities: []string{[]string{"key_deep", "a3", "a1"}[i]}, Seed: access.Seed{byte(i), 1}}))
	}
	secret, _ := testSecret(7)
	keyed = &Call{
		Key: []byte(secret), Usage: oneRequest, Model: []byte("model-999"), IP: netip.MustParseAddr("10.3.249.7"), Member: []byte("Ada@acme.test"),
	}
	plain = &Call{Account: []byte("deep"), Entities: [][]byte{[]byte("b4")}, Usage: oneRequest, Model: keyed.Model, Member: keyed.Member}
	return keyed, plain
}

// decides decides a call again as if it had just been parsed.
func (n *soloNode) decides(t testing.TB, c *Call, d *Decision) {
	account, entities := c.Account, c.Entities
	d.Reset()
	if err := n.e.Check(context.Background(), c, d); err != nil || !d.Allowed {
		t.Fatalf("%+v, %v", d, err)
	}
	if len(c.Key) > 0 {
		account = nil
	}
	c.Account, c.Entities, c.key = account, entities, nil
}

func TestACheckWithAKeyAndPoliciesAllocatesNothing(t *testing.T) {
	if raceEnabled {
		t.Skip("the race detector allocates")
	}
	n := newSoloNode(t)
	keyed, _ := n.guarded()
	var d Decision
	for range 1000 { // until the node has asked for what it needs
		n.decides(t, keyed, &d)
	}
	if len(d.Remaining) != 1 || d.Code != CodeOK {
		t.Fatalf("%+v", d)
	}
	if allocs := testing.AllocsPerRun(1000, func() { n.decides(t, keyed, &d) }); allocs != 0 {
		t.Errorf("%v allocations", allocs)
	}
	bad := &Call{Key: []byte(string(keyed.Key[:51]) + "~"), Usage: oneRequest}
	if allocs := testing.AllocsPerRun(1000, func() {
		d.Reset()
		sc := getScratch()
		if n.e.identify(n.e.catalog.Load(), bad) {
			t.Fatal("a malformed key is known")
		}
		putScratch(sc)
	}); allocs != 0 {
		t.Errorf("a malformed key: %v allocations", allocs)
	}
}

// BenchmarkGuardedCheck compares a check with a key and policies with one that has only as many budgets: requests that the server
// reads, decides and answers, in turn, by the processor's time that they took.
func BenchmarkGuardedCheck(b *testing.B) {
	n := newSoloNode(b)
	keyed, _ := n.guarded()
	const facts = `"model":"model-999","ip":"10.3.249.7","member":"Ada@acme.test"}`
	requests := []*fasthttp.RequestCtx{
		n.request(`{"account":"deep","entities":["b4"],` + facts), n.request(`{"key":"` + string(keyed.Key) + `",` + facts),
	}
	const batch = 1000
	var spent [2]time.Duration
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		before := processorTime()
		for range batch {
			n.server.Handler(requests[i%2])
		}
		if i >= 10 { // until the node has asked for what it needs
			spent[i%2] += processorTime() - before
		}
	}
	for _, r := range requests {
		if !strings.Contains(string(r.Response.Body()), `"code":"ok"`) {
			b.Fatalf("%s", r.Response.Body())
		}
	}
	b.ReportMetric(float64(spent[1])/float64(max(1, spent[0])), "times-a-plain-check")
}

// request is a check that can be handled again and again.
func (n *soloNode) request(body string) *fasthttp.RequestCtx {
	ctx := new(fasthttp.RequestCtx)
	var req fasthttp.Request
	req.Header.SetMethod("POST")
	req.SetRequestURI("/v1/check")
	req.Header.Set("Authorization", "Bearer "+tokenAll)
	req.SetBodyString(body)
	ctx.Init(&req, nil, nil)
	return ctx
}

func processorTime() time.Duration {
	var u syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &u) != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
