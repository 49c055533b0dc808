package fsm

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// customerEvents returns calls of some customers in two accounts. A few are late.
func customerEvents(r *rig, dice *rand.Rand, n, customers int) (events []schema.Event) {
	for range n {
		who, account := dice.IntN(customers), []string{"acme", "acme", "acme2"}[dice.IntN(3)]
		e := schema.Event{
			Account: account, ID: fmt.Sprint(dice.Uint64()), Node: 1, ReceivedAt: r.now, At: r.now, Model: []string{"", "small"}[dice.IntN(2)],
			Chain: []string{fmt.Sprint("key_", who), fmt.Sprint("c", who/2), "alice", account},
			Usage: []schema.Quantity{
				{Capability: schema.CapRequests, Amount: 1}, {Capability: schema.CapUSD, Amount: dice.Int64N(schema.MaxAmount)},
			}[:1+dice.IntN(2)],
		}
		copy(e.Hash[:], e.ID)
		switch dice.IntN(20) {
		case 0:
			e.At -= dice.Int64N(2 * schema.HourMS)
		case 1:
			e.Member, e.Subjects = "x\x00y", schema.Subjects("session:s1\n")
		case 2:
			e.Billing = &schema.Billing{Uncertain: []string{"usage.missing"}}
		}
		events = append(events, e)
	}
	return events
}

// One replica commits often, has little room and restarts in the middle of folding. The other applies the log at once.
func TestSumsAreTheSameWhereverTheyAreBuffered(t *testing.T) {
	halfFolded := 0
	for seed := range *bufferSeeds {
		r, dice := newRig(t), rand.New(rand.NewPCG(seed, 1))
		r.must(PutAccount{ID: "acme2", Timezone: breakdownZone})
		for range 8 {
			r.must(settle(1, customerEvents(r, dice, 1+dice.IntN(700), 300)...))
			committed(t, r.m)
			if dice.IntN(2) == 0 {
				r.now += dice.Int64N(2 * schema.HourMS)
			} else {
				r.m.writeBuffer.maxBufferBytes = dice.IntN(400 << 10)
			}
			r.must(Tick{})
			if queue := r.m.s.rollups.buffers.Heads(); len(queue) > 0 && queue[0].Folded != nil {
				halfFolded++
			}
			before := dump(t, r.m)
			switch dice.IntN(4) {
			case 0:
				sealHours(r)
			case 1:
				if r.reopen(); !maps.Equal(before, dump(t, r.m)) {
					t.Fatalf("seed %d: a restart has changed the sums", seed)
				}
			}
		}
		for _, account := range []string{"acme", "acme2"} {
			if out := verifyWith(t, r.m, account, 0); !out.Sound() {
				t.Fatalf("seed %d: %.1000s", seed, faultText(out))
			}
		}
		replica := emptyRig(t, vfs.NewMem())
		if _, err := replica.m.Apply(r.log); err != nil {
			t.Fatal(err)
		}
		if a, b := dump(t, r.m), dump(t, replica.m); !maps.Equal(a, b) {
			t.Fatalf("seed %d: replicas differ\n%.1000s", seed, cmp.Diff(a, b))
		}
		r.m.Close()
		replica.m.Close()
	}
	if halfFolded == 0 {
		t.Error("no buffer was ever folded in part")
	}
}

var bufferSeeds = flag.Uint64("buffer-seeds", 2, "of the tests that compare replicas' sums")

// sealHours seals the present hour, too.
func sealHours(r *rig) {
	for _, old := range r.m.OldRows(RowAges{Hours: r.now + schema.HourMS}) {
		if c, err := r.m.BuildRows(r.t.Context(), old, 1); err != nil {
			r.t.Fatal(err)
		} else if c != nil {
			r.must(*c)
		}
	}
}

func TestEventsOfThisHourReadNoSumsAndChangeNoReadersSums(t *testing.T) {
	r, dice := newRig(t), rand.New(rand.NewPCG(1, 1))
	r.must(PutAccount{ID: "acme2"})
	record := func() (rowsRead int64) {
		events := customerEvents(r, dice, 200, 100)
		for i := range events {
			events[i].At = r.now
		}
		r.must(settle(1, events...))
		before := r.m.RowsRead()
		committed(t, r.m)
		return r.m.RowsRead() - before - int64(len(events)) // the look-ups of their ids are counted now
	}
	record()
	before := dump(t, r.m)
	err := r.m.readSums(nil, func(snap *ledger.Snapshot) error {
		if n := record(); n != 0 {
			t.Errorf("a commit has read %d rows", n)
		}
		r.now += schema.HourMS
		record()
		return snap.EachReplicatedRow(func(key, value []byte) error {
			if before[string(key)] != string(value) {
				return fmt.Errorf("%q has changed under its reader", key)
			}
			delete(before, string(key))
			return nil
		})
	})
	if err != nil || len(before) > 0 {
		t.Errorf("%d rows were not read: %v", len(before), err)
	}
}
