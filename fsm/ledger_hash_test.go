package fsm

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// ledgerOf returns all lines of an account, oldest first.
func (r *rig) ledgerOf(account string) (all []schema.Line) {
	r.t.Helper()
	for after := uint64(0); ; {
		items, next, err := r.m.ListLedger(context.Background(), account, ledger.Filter{OldestFirst: true}, after, ledger.MaxPage)
		if err != nil {
			r.t.Fatal(err)
		}
		all = append(all, items...)
		if after = next; after == 0 {
			return all
		}
	}
}

// chainedLines makes a ledger of usage of two accounts, with corrections.
func chainedLines(r *rig) {
	k := r.period(r.assign(1000))
	r.must(PutAccount{ID: "globex", Name: "Globex"})
	for i := range 5 {
		e := r.event(fmt.Sprintf("evt-%d", i), k, int64(i), 0, 1)
		e.Metadata = map[string]string{"b": "2", "a": "1"}
		other := e
		other.Account, other.Chain, other.Charges = "globex", []string{"globex"}, nil
		r.must(settle(1, e, other))
		r.now += 1000
	}
	r.must(Correct{Account: "acme", Items: []Correction{
		{ID: "c1", Event: "evt-1", Kind: schema.KindVoid},
		{ID: "c2", Event: "evt-2", Kind: schema.KindAdjust, Usage: []schema.Quantity{{Capability: schema.CapRequests, Amount: 9}}, Reason: "typo"},
	}})
}

func checkChain(t *testing.T, lines []schema.Line) {
	t.Helper()
	var prev [32]byte
	for i := range lines {
		if got := lines[i].ChainHash(prev); got != lines[i].Hash || got == ([32]byte{}) {
			t.Fatalf("line %d has hash %x, computed %x", lines[i].Seq, lines[i].Hash, got)
		}
		prev = lines[i].Hash
	}
}

func TestEveryLineIsChainedToTheOneBefore(t *testing.T) {
	r := newRig(t)
	chainedLines(r)
	lines := r.ledgerOf("acme")
	if len(lines) != 7 {
		t.Fatalf("%d lines", len(lines))
	}
	checkChain(t, lines)
	checkChain(t, r.ledgerOf("globex"))
}

func TestChainIsTheSameHoweverEntriesAreBatched(t *testing.T) {
	r := newRig(t)
	chainedLines(r)
	want := r.ledgerOf("acme")
	for name, size := range map[string]int{"one by one": 1, "by three": 3, "at once": len(r.log)} {
		for _, restart := range []bool{false, true} {
			again := emptyRig(t, vfs.NewMem())
			for entries := range slices.Chunk(r.log, size) {
				if _, err := again.m.Apply(entries); err != nil {
					t.Fatal(err)
				}
				if restart {
					again.reopen()
				}
			}
			if diff := cmp.Diff(want, again.ledgerOf("acme")); diff != "" {
				t.Errorf("%s, restarts %v (-first +again):\n%s", name, restart, diff)
			}
		}
	}
}
