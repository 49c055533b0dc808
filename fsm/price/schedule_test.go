package price

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

func dayOf2027(day int) time.Time { return time.Date(2027, 1, 1+day, 0, 0, 0, 0, time.UTC) }

// datedList returns a list in which a million input tokens of the model m cost so many dollars. Pairs of a day and a price follow.
func datedList(t *testing.T, dollars int, changes ...int) []Entry {
	t.Helper()
	var items []string
	for c := range slices.Chunk(changes, 2) {
		at := dayOf2027(c[0]).In(time.FixedZone("", 3600*(c[0]%11))).Format(time.RFC3339)
		items = append(items, fmt.Sprintf(`{"effective_at":%q,"input_cost_per_token":%de-6}`, at, c[1]))
	}
	m, err := ParseMap(fmt.Appendf(nil, `{"m":{"litellm_provider":"p","input_cost_per_token":%de-6,"scheduled_pricing":[%s]}}`, dollars, strings.Join(items, ",")))
	if err != nil || len(m.Ignored) > 0 {
		t.Fatal(m, err)
	}
	return m.Entries
}

func dollarsAt(b *Book, at time.Time) int {
	var q Quantities
	q.Set(InputTokens, 1e6, 0)
	cost, _ := Of(b, &Call[string]{Model: "m", At: at.UnixMilli()}, q, nil)
	return int(cost.Nano / 1e9)
}

func TestAPriceChangesAtItsMillisecond(t *testing.T) {
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 0))
		want, byDay := 1+random.IntN(9), map[int]int{}
		var changes []int
		for range random.IntN(8) {
			day, dollars := random.IntN(20), random.IntN(9)
			changes, byDay[day] = append(changes, day, dollars), dollars
		}
		book, _ := NewBook(datedList(t, want, changes...))
		for day := range 21 {
			before := want
			if dollars, changed := byDay[day]; changed {
				want = dollars
			}
			at := dayOf2027(day)
			got := [...]int{dollarsAt(book, at.Add(-time.Millisecond)), dollarsAt(book, at), dollarsAt(book.At(at.UnixMilli()), time.UnixMilli(0))}
			if got != [...]int{before, want, want} {
				t.Fatalf("%v, day %d: before it, at it and in lists $%v, want %d and then %d", changes, day, got, before, want)
			}
		}
	}
}

func TestListsThatLagKeepAnAnnouncedChange(t *testing.T) {
	cached, _ := ParseField("cache_read_input_token_cost")
	withCached := datedList(t, 1)
	withCached[0].Prices = append(withCached[0].Prices, Price{Field: cached, Value: Decimal{Coef: 1}})
	for name, c := range map[string]struct {
		stored, refresh, own []Entry
		want                 [3]int // on the days 5, 15 and 25
	}{
		"the old price":             {refresh: datedList(t, 1), want: [3]int{1, 2, 2}},
		"the old price and another": {refresh: withCached, want: [3]int{1, 2, 2}},
		"an earlier refresh":        {stored: withCached, want: [3]int{1, 2, 2}},
		"a longer offer":            {refresh: datedList(t, 1, 20, 2), want: [3]int{1, 1, 2}},
		"a lasting offer":           {refresh: datedList(t, 1, 10, 1), want: [3]int{1, 1, 1}},
		"a third price":             {refresh: datedList(t, 3), want: [3]int{3, 3, 3}},
		"an announced zero":         {refresh: datedList(t, 1, 20, 0), want: [3]int{1, 2, 2}},
		"the operator's price":      {own: datedList(t, 1), want: [3]int{1, 1, 1}},
	} {
		for _, announcer := range []string{"the catalog", "a newer catalog", "a refresh"} {
			plain, _ := NewLayer(Builtin, datedList(t, 1))
			announcing, _ := NewLayer(Builtin, datedList(t, 1, 10, 2))
			catalog, newest, imports := plain, plain, c.own
			book := func() *Book {
				imported, _ := NewImports(imports)
				return Stack(imported, catalog).Announced(newest)
			}
			refresh := func(list []Entry) {
				changed, _ := Refresh(book(), list)
				imports = Merge(imports, changed)
			}
			refresh(c.stored)
			switch announcer {
			case "the catalog":
				catalog, newest = announcing, announcing
			case "a newer catalog":
				newest = announcing
			default:
				refresh(datedList(t, 1, 10, 2))
			}
			refresh(c.refresh)
			if got := [3]int{dollarsAt(book(), dayOf2027(5)), dollarsAt(book(), dayOf2027(15)), dollarsAt(book(), dayOf2027(25))}; got != c.want {
				t.Errorf("%s, announced by %s: $%v, want %v", name, announcer, got, c.want)
			}
		}
	}
}

func TestAChangeOutlivesAListThatHasCaughtUp(t *testing.T) {
	now := dayOf2027(15)
	var merged, replaced []Entry
	for i, step := range []struct {
		list []Entry
		want int
	}{{datedList(t, 1, 10, 2), 2}, {datedList(t, 2), 2}, {datedList(t, 1), 2}, {datedList(t, 5), 5}} {
		book, _ := NewImports(merged)
		changed, _ := Refresh(book.At(now.UnixMilli()), step.list)
		merged = Merge(merged, changed)
		KeepChanges(replaced, step.list, now.UnixMilli())
		replaced = step.list
		for _, entries := range [][]Entry{merged, replaced} {
			if book, _ := NewImports(entries); dollarsAt(book, now) != step.want {
				t.Errorf("after list %d: $%d, want %d", i, dollarsAt(book, now), step.want)
			}
		}
	}
}

func TestAChangesTimeIsReadWithEveryFormOfZone(t *testing.T) {
	want := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli()
	for _, clock := range []string{"T00:00", " 00:00:00Z", "T00:00:00+0000", "T05:30:00.0+0530", "T01:00+01", "T01:00+01:00"} {
		if at, ok := parseChangeTime("2027-01-01" + clock); !ok || at != want {
			t.Errorf("%s: %d, %v; want %d", clock, at, ok, want)
		}
	}
}

func TestAChangeThatCannotBeAppliedMarksItsModel(t *testing.T) {
	for _, schedule := range []string{
		`{}`, `[1]`, `[{"input_cost_per_token":1}]`, `[{"effective_at":"2027-01-01","input_cost_per_token":1}]`,
		`[{"effective_at":"2027-01-01T00:00:00Z","input_cost_per_token":"1"}]`,
	} {
		m, err := ParseMap([]byte(`{"m":{"scheduled_pricing":` + schedule + `}}`))
		if err != nil || len(m.Entries[0].Schedule) > 0 || !slices.Equal(m.Entries[0].Gaps, []string{fieldSchedule}) {
			t.Errorf("%s: %+v, %v", schedule, m, err)
		}
	}
}

func FuzzScheduleReadsBack(f *testing.F) {
	f.Add(`[{"effective_at":"2027-01-01 01:00:00.25+01:00","input_cost_per_token":2e-6,"output_cost_per_token":null}]`)
	f.Add(`[{"effective_at":"2027-01-01T00:00","search_context_cost_per_query":{"search_context_size_low":1}},{"effective_at":"2027-01-01T00:00","input_cost_per_token":null}]`)
	f.Fuzz(func(t *testing.T, schedule string) {
		m, err := ParseMap([]byte(`{"m":{"scheduled_pricing":` + schedule + `}}`))
		if err != nil {
			return
		}
		for _, c := range m.Entries[0].Schedule {
			if again, ok := parseChangeWord(strings.TrimPrefix(c.compactWord(), changeWord)); !ok || !again.equal(c) {
				t.Fatalf("%s reads as %+v", c.compactWord(), again)
			}
		}
		if again, err := ParseMap(AppendJSON(nil, m.Entries)); err != nil || !again.Entries[0].Equal(&m.Entries[0]) {
			t.Fatalf("%+v reads back as %+v: %v", m.Entries, again, err)
		}
	})
}
