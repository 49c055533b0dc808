package fsm

import (
	"cmp"
	"slices"
	"testing"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// sortedByTime reads all matching lines in the order of their arrival, and sorts them.
func sortedByTime(t *testing.T, m *Machine, f ledger.Filter) (keys []ledger.TimeKey) {
	t.Helper()
	for after := uint64(0); ; {
		lines, next, err := m.ListLedger(t.Context(), "acme", f, after, ledger.MaxPage)
		if err != nil {
			t.Fatal(err)
		}
		for _, l := range lines {
			keys = append(keys, ledger.TimeKey{At: l.Event.At, Seq: l.Seq})
		}
		if after = next; next == 0 {
			break
		}
	}
	slices.SortFunc(keys, func(a, b ledger.TimeKey) int { return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(a.Seq, b.Seq)) })
	if !f.OldestFirst {
		slices.Reverse(keys)
	}
	return keys
}

// pagedByTime reads all pages by time.
func pagedByTime(t *testing.T, m *Machine, f ledger.Filter, limit int) (keys []ledger.TimeKey) {
	t.Helper()
	var after *ledger.TimeKey
	for {
		lines, next, err := m.ListLedgerByTime(t.Context(), "acme", f, after, limit)
		if err != nil || len(lines) > limit {
			t.Fatalf("%+v: a page has %d lines of at most %d: %v", f, len(lines), limit, err)
		}
		for _, l := range lines {
			keys = append(keys, ledger.TimeKey{At: l.Event.At, Seq: l.Seq})
		}
		if next == nil {
			return keys
		}
		if after != nil && *next == *after {
			t.Fatalf("%+v: the cursor stays at %+v", f, *next)
		}
		after = next
	}
}

func TestPagesByTimeHaveEachLineOnceAndInOrder(t *testing.T) {
	w := newTwins(t, 7)
	// The full search has more segments than one page may read.
	segments := suite.Size(4, 140)
	for range segments {
		w.record(70, 20)
		w.sealAll()
		w.wait(schema.MinuteMS)
	}
	w.evictAll()
	for range 9 { // enough stored lines for a complete run
		w.record(500, 200)
		w.wait(20 * schema.MinuteMS)
	}
	now := w.plain.now
	for _, c := range []struct {
		filter ledger.Filter
		limit  int
	}{
		{ledger.Filter{}, 600},
		{ledger.Filter{Key: "key_7"}, 17},
		{ledger.Filter{Key: "key_8"}, ledger.MaxPage},
		{ledger.Filter{Key: "none"}, 1},
		{ledger.Filter{Member: "mem_1", Model: "judge"}, 50},
		{ledger.Filter{Entity: "alice", From: now - 20*schema.DayMS, To: now - 150*schema.MinuteMS}, 200},
	} {
		for _, c.filter.OldestFirst = range []bool{false, true} {
			want := sortedByTime(t, w.plain.m, c.filter)
			for name, m := range map[string]*Machine{"stored": w.plain.m, "sealed": w.sealed.m} {
				if got := pagedByTime(t, m, c.filter, c.limit); !slices.Equal(got, want) {
					t.Errorf("%s, %+v: the pages have %d lines, which are not the %d sorted lines", name, c.filter, len(got), len(want))
				}
			}
		}
	}
}

func FuzzTimeCursor(f *testing.F) {
	f.Add("1798761600000_42")
	f.Add("-9223372036854775808_0")
	f.Add("42")
	f.Fuzz(func(t *testing.T, cursor string) {
		key, ok := ledger.ParseTimeCursor(cursor)
		if !ok {
			return
		}
		if again, ok := ledger.ParseTimeCursor(key.Cursor()); !ok || again != key {
			t.Errorf("%q is %+v, whose cursor is read as %+v", cursor, key, again)
		}
	})
}
