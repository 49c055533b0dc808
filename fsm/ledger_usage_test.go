package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// usageDesk is an account with a few hundred lines over three months, in a time zone
// that is not a whole number of hours from UTC, and those lines.
func usageDesk(t *testing.T) (*desk, []schema.Event) {
	d := newAcme(t)
	d.must(PutAccount{ID: "acme", Name: "Acme", Timezone: "Asia/Kathmandu"})
	random := rand.New(rand.NewPCG(1, 2))
	chains := [][]string{
		{"alice", "a", "p", "o", "acme"}, {"b", "p", "o", "acme"}, {"nobody", "acme"}, {"acme"},
		{"b", "p", "o", "acme", "alice", "a", "p", "o", "acme"}, // two entities named: what they share counts once
	}
	models, members := []string{"", "gpt-4o", "claude"}, []string{"", "x\x00y", "alice@acme.test"}
	var all []schema.Event
	for i := range 200 {
		e := schema.Event{
			Account: "acme", ID: fmt.Sprint("e", i), Chain: chains[random.IntN(len(chains))],
			Model: models[random.IntN(3)], Member: members[random.IntN(3)],
			Usage: []schema.Quantity{
				{Capability: schema.CapInputTokens, Amount: random.Int64N(schema.MaxAmount / 200)}, {Capability: schema.CapRequests, Amount: 1},
			},
			At: d.now - random.Int64N(90*schema.DayMS), ReceivedAt: d.now, Node: 1,
		}
		e.Hash[0], e.Hash[1] = byte(i), byte(i>>8)
		all = append(all, e)
	}
	for batch := range slices.Chunk(all, 7) {
		d.must(Reconcile{Parts: []schema.Part{{Node: 1, Events: batch}}})
	}
	return d, all
}

// everything reads all pages of a query.
func (d *desk) everything(q ledger.UsageQuery) (all []ledger.UsageRow) {
	d.t.Helper()
	for {
		rows, next, err := d.m.storedUsage(q)
		if err != nil {
			d.t.Fatalf("%+v: %v", q, err)
		}
		if all = append(all, rows...); next == "" {
			return all
		}
		q.After = next
	}
}

// summed is the answer to a query by the definition: every line looked at, groups in a map.
func summed(q ledger.UsageQuery, lines []schema.Event, typeOf func(string) string) map[string]ledger.UsageRow {
	out := map[string]ledger.UsageRow{}
	by := func(d schema.Dimension) bool { return slices.Contains(q.GroupBy, d) }
	for _, e := range lines {
		start, _ := period.Newest().Period(schema.Cadence{Every: schema.Every(q.Bucket), Timezone: "Asia/Kathmandu"}, e.At)
		row := ledger.UsageRow{Bucket: start, Events: 1, Usage: e.Usage}
		if start < q.From || start >= q.To || q.Model != "" && q.Model != e.Model || q.Member != "" && q.Member != e.Member ||
			q.Entity != "" && !slices.Contains(e.Chain, q.Entity) {
			continue
		}
		if by(ledger.ByModel) {
			row.Model = e.Model
		}
		values := []string{""}
		chain := slices.Compact(slices.Sorted(slices.Values(e.Chain)))
		switch {
		case by(ledger.ByEntity):
			values = chain
		case by(ledger.ByEntityType):
			values = nil
			for _, id := range chain {
				if kind := typeOf(id); kind != "" && !slices.Contains(values, kind) {
					values = append(values, kind)
				}
			}
		case by(ledger.ByMember):
			if values = nil; e.Member != "" {
				values = []string{e.Member}
			}
		}
		for _, v := range values {
			r := row
			switch {
			case by(ledger.ByEntity):
				r.Entity = v
			case by(ledger.ByEntityType):
				r.EntityType = v
			case by(ledger.ByMember):
				r.Member = v
			}
			quantities := [][]schema.Quantity{r.Usage}
			if by(ledger.ByCapability) {
				quantities = quantities[:0]
				for i := range r.Usage {
					quantities = append(quantities, r.Usage[i:i+1])
				}
			}
			for _, qs := range quantities {
				if by(ledger.ByCapability) {
					r.Capability = qs[0].Capability
				}
				key := fmt.Sprintf("%d %q %q %q %q %q", r.Bucket, r.Entity, r.EntityType, r.Member, r.Model, r.Capability)
				sum := r
				if old, ok := out[key]; ok {
					sum.Events += old.Events
					sum.Usage = slices.Clone(old.Usage)
					for i := range qs {
						sum.Usage[i].Amount += qs[i].Amount
					}
				} else {
					sum.Usage = slices.Clone(qs)
				}
				out[key] = sum
			}
		}
	}
	return out
}

func TestUsageIsTheSumOfTheLines(t *testing.T) {
	notShort(t)
	d, lines := usageDesk(t)
	defer d.close()
	typeOf := func(id string) string { return d.m.s.accounts["acme"].typeOf(id) }
	check := func(t *testing.T, q ledger.UsageQuery) {
		t.Helper()
		got := d.everything(q)
		want := summed(q, lines, typeOf)
		var rows []ledger.UsageRow
		for _, r := range want {
			rows = append(rows, r)
		}
		order := func(a, b ledger.UsageRow) int {
			return strings.Compare(
				fmt.Sprintf("%020d\x00%s%s%s\x00%s\x00%s", a.Bucket, a.Entity, a.EntityType, a.Member, a.Model, a.Capability),
				fmt.Sprintf("%020d\x00%s%s%s\x00%s\x00%s", b.Bucket, b.Entity, b.EntityType, b.Member, b.Model, b.Capability))
		}
		slices.SortFunc(rows, order)
		if len(rows) == 0 {
			t.Fatalf("%+v: the oracle has no row", q)
		}
		if diff := cmp.Diff(rows, got); diff != "" {
			t.Fatalf("%+v: (-lines +rollups)\n%s", q, diff)
		}
	}
	queries := func(t *testing.T, limits ...int) {
		for _, bucket := range []schema.Bucket{schema.BucketHour, schema.BucketDay, schema.BucketMonth} {
			for _, by := range [][]schema.Dimension{
				nil, {ledger.ByModel}, {ledger.ByCapability}, {ledger.ByModel, ledger.ByCapability}, {ledger.ByEntity}, {ledger.ByEntity, ledger.ByModel},
				{ledger.ByEntityType},
				{ledger.ByEntityType, ledger.ByModel, ledger.ByCapability}, {ledger.ByMember}, {ledger.ByMember, ledger.ByCapability},
			} {
				for _, limit := range limits {
					q := ledger.UsageQuery{Bucket: bucket, GroupBy: by, From: d.now - 60*schema.DayMS, To: d.now + 1, Limit: limit}
					check(t, q)
					q.Model = "gpt-4o"
					check(t, q)
					if q.Model = ""; by == nil {
						q.Entity = "p"
						check(t, q)
						q.Entity, q.Member = "", "x\x00y"
						check(t, q)
					}
				}
			}
		}
	}
	t.Run("as written", func(t *testing.T) { queries(t, 13, ledger.MaxPage) })
	d.close()
	d.open()
	t.Run("reopened", func(t *testing.T) { queries(t, ledger.MaxPage) })
}

func TestRollupsGoOnAfterARestart(t *testing.T) {
	d, lines := usageDesk(t)
	defer d.close()
	q := ledger.UsageQuery{Bucket: schema.BucketMonth, From: d.now - 100*schema.DayMS, To: d.now + 1, GroupBy: []schema.Dimension{ledger.ByModel}}
	before := d.everything(q)
	if err := d.m.Commit(); err != nil {
		t.Fatal(err)
	}
	d.close()
	d.open()
	again := slices.Clone(lines)
	for i := range again {
		again[i].ID += "-again"
	}
	d.must(Reconcile{Parts: []schema.Part{{Node: 1, Events: again[:90]}}})
	if err := d.m.Commit(); err != nil {
		t.Fatal(err)
	}
	d.close()
	d.open()
	d.must(Reconcile{Parts: []schema.Part{{Node: 1, Events: again[90:]}}})
	after := d.everything(q)
	for i := range before {
		before[i].Events *= 2
		for j := range before[i].Usage {
			before[i].Usage[j].Amount *= 2
		}
	}
	if diff := cmp.Diff(before, after); diff != "" {
		t.Errorf("(-twice the first +got)\n%s", diff)
	}
}

func TestUsageRefusesWhatItCannotSum(t *testing.T) {
	d, _ := usageDesk(t)
	defer d.close()
	span := ledger.UsageQuery{Bucket: schema.BucketDay, From: 0, To: d.now}
	for field, edit := range map[string]func(q *ledger.UsageQuery){
		"bucket":      func(q *ledger.UsageQuery) { q.Bucket = "week" },
		"group_by":    func(q *ledger.UsageQuery) { q.GroupBy = []schema.Dimension{"colour"} },
		"to":          func(q *ledger.UsageQuery) { q.To = q.From },
		"after":       func(q *ledger.UsageQuery) { q.After = "zzz" },
		"entity":      func(q *ledger.UsageQuery) { q.GroupBy, q.Entity = []schema.Dimension{ledger.ByMember}, "p" },
		"member":      func(q *ledger.UsageQuery) { q.GroupBy, q.Member = []schema.Dimension{ledger.ByEntity}, "x" },
		"entity_type": func(q *ledger.UsageQuery) { q.GroupBy, q.EntityType = []schema.Dimension{ledger.ByMember}, "team" },
	} {
		q := span
		edit(&q)
		_, _, err := d.m.storedUsage(q)
		e, ok := err.(*schema.Error)
		if !ok || e.Code != schema.CodeInvalid || !slices.Equal(fieldsOf(e), []string{field}) {
			t.Errorf("%s: %v", field, err)
		}
	}
	q := span
	q.GroupBy = []schema.Dimension{ledger.ByEntity, ledger.ByMember}
	if _, _, err := d.m.storedUsage(q); err == nil {
		t.Error("entity and member together are answered")
	}
}

// Ten lines of 10^18 pass int64; the row keeps the sum and the query says so.
func TestASumBeyondIntegersIsNoSum(t *testing.T) {
	d := newAcme(t)
	defer d.close()
	for i := range 10 {
		e := schema.Event{
			Account: "acme", ID: fmt.Sprint(i), Chain: []string{"acme"}, Usage: []schema.Quantity{{Capability: schema.CapTokens, Amount: schema.MaxAmount}},
			At: d.now, Node: 1,
		}
		e.Hash[0] = byte(i)
		d.must(Reconcile{Parts: []schema.Part{{Node: 1, Events: []schema.Event{e}}}})
	}
	_, _, err := d.m.storedUsage(ledger.UsageQuery{Bucket: schema.BucketMonth, From: 0, To: d.now})
	if e, ok := err.(*schema.Error); !ok || e.Code != schema.CodeConflict {
		t.Fatalf("%v, want a conflict", err)
	}
}

func TestTheTimeZoneOfUsageStays(t *testing.T) {
	d := newAcme(t)
	defer d.close()
	d.must(PutAccount{ID: "acme", Name: "Acme", Timezone: "Europe/Berlin"})
	if err := d.refuse(schema.CodeInvalid, PutAccount{ID: "acme", Name: "Acme", Timezone: "Mars/Olympus"}); !slices.Equal(fieldsOf(err), []string{"timezone"}) {
		t.Errorf("fields %v", fieldsOf(err))
	}
	e := schema.Event{
		Account: "acme", ID: "1", Chain: []string{"acme"}, Usage: []schema.Quantity{{Capability: schema.CapTokens, Amount: 1}}, At: d.now, Node: 1,
	}
	d.must(Reconcile{Parts: []schema.Part{{Node: 1, Events: []schema.Event{e}}}})
	d.refuse(schema.CodeConflict, PutAccount{ID: "acme", Name: "Acme", Timezone: "UTC"})
	d.must(PutAccount{ID: "acme", Name: "Acme & Sons"}) // without one: as it was
	d.m.View(func(v *View) {
		if a := v.Account("acme"); a.Timezone != "Europe/Berlin" || a.Name != "Acme & Sons" {
			t.Errorf("%+v", a)
		}
	})
}
