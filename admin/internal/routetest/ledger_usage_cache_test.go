package routetest

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/admin/insight"
	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/ops"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// missExcess is that of 100,000 tokens at judgingNode's prices.
const missExcess = 270_000_000

// judgingNode serves a plane's cluster with sums of cache misses of its own.
type judgingNode struct {
	*admintest.Plane
	cache *insight.Cache
	dir   string
	stop  func()
}

func newJudgingNode(p *admintest.Plane, dir string) *judgingNode {
	p.Must("PUT", "/v1/prices", `{"m":{"input_cost_per_token":3e-6,"cache_read_input_token_cost":3e-7,"output_cost_per_token":1e-5}}`)
	config := p.Config()
	config.Cache = insight.NewCache(p.Machine, dir)
	server := httptest.NewServer(admintest.NewHandler(config))
	ctx, cancel := context.WithCancel(p.T.Context())
	var running sync.WaitGroup
	running.Go(func() { config.Cache.Run(ctx, slog.New(slog.NewTextHandler(p.T.Output(), nil))) })
	stop := func() {
		cancel()
		running.Wait()
		server.Close()
		config.Cache.Close()
	}
	p.T.Cleanup(stop)
	return &judgingNode{p.Through(p.T, server), config.Cache, dir, stop}
}

func agentCall(id any, member, session string, at, input, cached int64) schema.Event {
	return schema.Event{
		Account: "acme", ID: fmt.Sprint(session, "-", id), Hash: api.TokenDigest(fmt.Sprint(session, id)), Node: 1, At: at, ReceivedAt: at,
		Chain: []string{"acme"}, Member: member, Model: "m", Subjects: []byte("session:" + session + "\n"),
		Metadata: map[string]string{insight.MetadataThread: "main", schema.MetadataProvider: "p"},
		Usage: []schema.Quantity{
			{Capability: schema.CapCachedTokens, Amount: cached}, {Capability: schema.CapInputTokens, Amount: input},
			{Capability: schema.CapUSD, Amount: (input-cached)*3000 + cached*300},
		},
	}
}

func (n *judgingNode) record(events ...schema.Event) {
	n.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Boot: 1, Events: events}}})
}

// breaks records a conversation of ten calls, nine of which miss.
func (n *judgingNode) breaks(member, session string, at int64, chain ...string) {
	for i := range 10 {
		e := agentCall(fmt.Sprint(len(member), ".", i), member, session, at, 100_000, 0)
		e.Chain = append(chain, "acme")
		n.record(e)
	}
}

// report asks until all lines are judged.
func (n *judgingNode) report(query string) (x client.CacheUsage) {
	n.T.Helper()
	for range 100 {
		x = admintest.Decoded[client.CacheUsage](n.T, n.Must("GET", "/v1/accounts/acme/usage/cache?"+query, "").Body)
		if x.PendingLines == 0 {
			return x
		}
	}
	n.T.Fatalf("%d lines are never judged", x.PendingLines)
	return x
}

func (n *judgingNode) seal() {
	s, err := n.Machine.BuildSegment(n.T.Context(), "acme")
	if err != nil {
		n.T.Fatal(err)
	}
	n.Apply(fsm.SealLines{Segment: *s})
	var evict *fsm.EvictLines
	n.Machine.View(func(v *fsm.View) { evict = v.NextEviction("acme") })
	n.Apply(*evict)
}

// The second node gets all lines in one step, and so judges each thread once, in order.
func TestCacheMissesDoNotDependOnHowLinesArrive(t *testing.T) {
	t.Parallel()
	for seed := range uint64(3) {
		p, dice := admintest.NewPlane(t), rand.New(rand.NewPCG(seed, 0))
		p.Must("PUT", "/v1/accounts/acme", `{"name":"Acme","timezone":"`+companyZone+`"}`)
		n, start := newJudgingNode(p, t.TempDir()), api.Now()-2*api.DayMS
		for round := range int64(16) {
			var events []schema.Event
			for i := range 50 {
				minute := 20*round + dice.Int64N(20)
				if isLate := dice.IntN(12) == 0; isLate {
					minute = dice.Int64N(minute+200) - 200
				}
				input := 50_000 + dice.Int64N(50_000)
				member, session := fmt.Sprint(dice.IntN(2), "@acme.test"), fmt.Sprint("s", dice.IntN(4))
				events = append(events, agentCall(fmt.Sprint(round, ".", i), member, session, start+minute*60_000, input, input*dice.Int64N(2)))
			}
			n.record(events...)
			n.report("")
			p.Must("POST", "/v1/accounts/acme/adjustments", `{"kind":"void","event_id":"`+events[0].ID+`"}`)
			if round == 12 {
				n.seal()
				n.stop()
				n = newJudgingNode(p, n.dir)
			}
		}
		rebuilt := newJudgingNode(p, t.TempDir())
		from := time.UnixMilli(start).UTC().Add(2 * time.Hour).Format(time.RFC3339)
		for _, query := range []string{"", "group_by=member", "group_by=subject:session&from=" + from, "cause=idle&member=1@acme.test&to=" + from} {
			got, want := n.report(query+"&calls=1000"), rebuilt.report(query+"&calls=1000")
			if diff := cmp.Diff(want, got); diff != "" || got.Total.Misses == 0 || int(got.Total.Misses) != len(got.Calls) {
				t.Fatalf("seed %d, %s: %+v with %d calls\n%s", seed, query, got.Total, len(got.Calls), diff)
			}
			if got.Total.JudgedUSD != got.Total.USD {
				t.Errorf("seed %d, %s: not all spend is judged: %+v", seed, query, got.Total)
			}
		}
	}
}

func TestCacheMissesAreShownAndAlertedToThoseConcerned(t *testing.T) {
	t.Parallel()
	w := newLedTeams(t)
	n := newJudgingNode(w.Plane, t.TempDir())
	n.breaks(w.bo.email, "a", api.Now(), w.bo.key.ID, "web")
	n.breaks(w.bo.email, "b", api.Now(), w.bo.key.ID, "web")
	n.breaks("", "a", api.Now(), w.shared.ID, "web")
	n.breaks(w.otherLead.email, "c", api.Now(), "ops")
	n.report("")
	for _, c := range []struct {
		token, query string
		misses       int64
	}{{w.Root, "", 36}, {w.lead.token, "group_by=key", 27}, {w.bo.token, "member=" + w.bo.email, 18}} {
		got := admintest.Decoded[client.CacheUsage](t, n.Call(c.token, "GET", "/v1/accounts/acme/usage/cache?calls=99&"+c.query, "").Body)
		if got.Total.ExcessUSD != c.misses*missExcess || len(got.Calls) != int(c.misses) {
			t.Errorf("%q: %+v, want %d misses", c.query, got.Total, c.misses)
		}
	}
	for _, report := range []string{"/usage/cache", "/usage/change"} {
		w.wants(403, w.bo.token, "GET", report+"?member="+w.lead.email, "")
		w.wants(403, w.lead.token, "GET", report+"?entity=ops", "")
	}
	_, midnight := schema.BucketDay.Period(period.Newest().Zone("UTC"), api.Now())
	proposed := 0
	for _, now := range []int64{api.Now(), midnight - 1, midnight} {
		err := ops.BrokenCaches{Machine: w.Machine, Cache: n.cache}.Raise(t.Context(), now, func(_ context.Context, b fsm.Body) error {
			proposed++
			w.Apply(b)
			w.Apply(b) // by the next leader
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	got := w.wants(200, w.Root, "GET", "/alerts?event=cache.failing", "").Items("target")
	if want := []string{w.otherLead.id, w.shared.ID, w.bo.id}; !slices.Equal(got, want) || proposed != 3 {
		t.Errorf("%d proposals gave alerts for %v, want %v", proposed, got, want)
	}
}

func TestCacheMissesFollowErasureRetentionAndPurge(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	hide, err := p.Machine.NewPseudonymize(t.Context(), "acme", []string{"member"})
	if err != nil {
		t.Fatal(err)
	}
	p.Apply(fsm.PutAccount{ID: "acme", Pseudonymize: hide})
	n := newJudgingNode(p, t.TempDir())
	path := filepath.Join(n.dir, "cache-misses-1.db")
	old := time.Now().UTC().AddDate(0, 0, -70)
	n.breaks("kim@acme.test", "old", old.UnixMilli())
	n.breaks("kim@acme.test", "secret-plan", api.Now())
	if got := n.report("group_by=member&member=Kim@acme.test").Items; len(got) != 1 || *got[0].ID != "kim@acme.test" {
		t.Errorf("by member: %+v", got)
	}
	n.stop()
	if err := os.WriteFile(path, bytes.Repeat([]byte("damage"), 9999), 0o600); err != nil {
		t.Fatal(err)
	}
	n = newJudgingNode(p, n.dir)
	n.report("")
	p.Apply(fsm.Erase{Account: "acme", ID: "e1", Subject: "member:kim@acme.test"})
	got := n.report("group_by=member&calls=9")
	file, _ := os.ReadFile(path)
	if got.Total.Misses != 18 || strings.Contains(string(admintest.MustJSON(t, got))+string(file), "kim@") {
		t.Errorf("after damage and an erasure: %+v", got)
	}

	p.Must("POST", statementsPath, `{"month":"`+old.Format("2006-01")+`"}`)
	p.Apply(fsm.SetRetention{Account: "acme", Retention: schema.Retention{Days: 90}})
	p.Cluster.NotBefore = api.Now() + 91*api.DayMS
	p.Apply(fsm.DropLines{Account: "acme", Through: 10})
	n.record(agentCall(0, "", "next", api.Now(), 5, 0))
	if got := n.report("").Total; got.Misses != 9 {
		t.Errorf("after retention has dropped a conversation: %+v", got)
	}

	p.Must("POST", "/v1/accounts/acme/freeze", "")
	p.Apply(fsm.DeleteAccount{ID: "acme", PurgeAfterMS: api.DayMS})
	p.Cluster.NotBefore += 2 * api.DayMS
	p.Apply(fsm.PurgeAccount{ID: "acme"})
	err = n.cache.Scrub(t.Context())
	if file, _ = os.ReadFile(path); err != nil || bytes.Contains(file, []byte("secret-plan")) {
		t.Errorf("a purged account's session is still on the disk: %v", err)
	}
}

func TestCacheMissesAreJudgedAsTheirLinesAreCorrected(t *testing.T) {
	t.Parallel()
	n := newJudgingNode(admintest.NewPlane(t), t.TempDir())
	for i := range int64(4) {
		e := agentCall(i, "", "s", api.Now()-(4-i)*180_000, 100_000, 0)
		e.Pricing = &schema.Pricing{Version: 1, Model: "m"}
		n.record(e)
	}
	n.Must("PUT", "/v1/prices", `{"m":{"input_cost_per_token":2e-6,"cache_read_input_token_cost":1e-6,"output_cost_per_token":1e-5}}`)
	for _, c := range []struct {
		correction string
		excess     int64
	}{
		{`"event_id":"s-1","kind":"adjust","usage":{"cached_tokens":99000}`, 2 * missExcess},
		{`"event_id":"s-2","kind":"reprice","price_version":2`, missExcess + 100_000_000},
		{`"event_id":"s-3","kind":"void"`, 100_000_000},
	} {
		n.Must("POST", "/v1/accounts/acme/adjustments", "{"+c.correction+"}")
		if got := n.report(""); got.Total.ExcessUSD != c.excess || len(got.Items) != 1 || *got.Items[0].ID != "other" {
			t.Errorf("after %s: %+v", c.correction, got)
		}
	}
}

// BenchmarkCacheUsage has a million calls of 2,000 members over 30 days, in sessions of 20.
func BenchmarkCacheUsage(b *testing.B) {
	const calls = 1_000_000
	n, start := newJudgingNode(admintest.NewPlane(b), b.TempDir()), api.Now()-30*api.DayMS
	var events []schema.Event
	for i := range int64(calls) {
		member, session := fmt.Sprint(i/20%2000, "@acme.test"), fmt.Sprint("s", i/20)
		events = append(events, agentCall(i, member, session, start+i*(30*api.DayMS/calls), 100_000, 99_000*min(1, i%33)))
		if len(events) == 500 {
			n.record(events...)
			events = nil
		}
	}
	n.report("")
	from := "&from=" + time.UnixMilli(start).UTC().Format(time.RFC3339)
	for _, path := range []string{"top?group_by=member", "cache?group_by=cause", "cache?group_by=member", "cache?group_by=subject:session", "change?model="} {
		b.Run(path, func(b *testing.B) {
			for b.Loop() {
				n.Must("GET", "/v1/accounts/acme/usage/"+path+from, "")
			}
		})
	}
	if file, err := os.Stat(filepath.Join(n.dir, "cache-misses-1.db")); err == nil {
		b.Logf("%d bytes a call", file.Size()/calls)
	}
}

func TestASpikeNamesItsLargestDriver(t *testing.T) {
	t.Parallel()
	n := newJudgingNode(admintest.NewPlane(t), t.TempDir())
	for day := range int64(5) {
		for i := range 20 {
			n.record(agentCall(i, "", fmt.Sprint("day", day), api.Now()-day*api.DayMS, 500_000, 490_000*min(day, 1)))
		}
	}
	err := ops.Spikes{Machine: n.Machine}.CheckAccounts(t.Context(), api.Now(), func(_ context.Context, b fsm.Body) error {
		n.Apply(b)
		return nil
	})
	if got := n.Must("GET", "/v1/accounts/acme/alerts?event=spend.spike", "").Body; err != nil || !bytes.Contains(got, []byte(`"driver":"cache"`)) {
		t.Errorf("%s, %v", got, err)
	}
}
