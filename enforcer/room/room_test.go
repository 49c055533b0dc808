package room

import (
	"math/rand/v2"
	"testing"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// seenAt stands in for the witness of a Machine.
type seenAt struct {
	fsm.Witness
	index uint64
}

func (w seenAt) Index() uint64 { return w.index }

var roster = &lease.Roster{Shares: 5, Live: []lease.NodeNum{1, 2}, Version: uint8(schema.Version4)}

// open returns node 1's room of a budget of 100, with a lease.
func open(lease int64) *Room {
	r := new(Room)
	r.Open(1, *leased(lease), 1, roster)
	return r
}

func leased(held int64) *lease.Budget {
	return &lease.Budget{Limit: 100, Leased: true, Leases: []lease.Lease{{Node: 1, Amount: held}}}
}

// TestTheBooksOfARoomAddUp drives one room through everything that changes its terms, as a node would, and
// compares avail with the sum of its terms as a plain account keeps them.
func TestTheBooksOfARoomAddUp(t *testing.T) {
	for seed := range uint64(200) {
		rng := rand.New(rand.NewPCG(seed, 0))
		var (
			r                                                       Room
			holds                                                   []Held
			events                                                  []Pending
			held, pending, overdraft, releasing, credit, used, rows int64
		)
		leased, limit, index := int64(300), int64(1_000), uint64(1)
		budget := func() *lease.Budget {
			return &lease.Budget{Limit: limit, Used: used, Held: rows, Leased: true, Leases: []lease.Lease{{Node: 1, Amount: leased}, {Node: 2, Amount: 300}}}
		}
		r.Open(1, *budget(), index, roster)
		apply := func(c Change) {
			index, leased, credit = index+1, leased+credit-c.Lost-c.Released, 0
			c.Budget = budget()
			r.Follow(seenAt{index: index}, &c, roster, false)
		}
		for range 300 {
			var c Change
			n := 1 + rng.Int64N(40)
			switch op := rng.IntN(10); {
			case op == 0:
				taken, _, ok := r.Take(n)
				if ok && n%4 > 0 {
					var h Held
					h.Keep(&taken)
					holds, held = append(holds, h), held+n
				}
				r.Undo(&taken) // nothing, if it was kept
			case op <= 2 && len(holds) > 0: // a reservation ends, or becomes a row
				if held -= holds[0].Amount(); op == 2 {
					c.Lost = holds[0].Amount()
					rows += c.Lost
				}
				c.Free(&holds[0])
				c.Free(&holds[0]) // nothing
				holds = holds[1:]
				apply(c)
			case op == 3: // an event is accepted
				p := r.Draw(n)
				events, pending, overdraft = append(events, p), pending+p.Drawn(), overdraft+n-p.Drawn()
			case op <= 5 && len(events) > 0: // and is applied, or taken back
				p := events[0]
				events, pending, overdraft = events[1:], pending-p.drawn, overdraft-p.overdraft
				if op == 5 {
					r.Unpend(&p)
					break
				}
				c.Lost, used = p.drawn, used+p.drawn+p.overdraft
				c.Settle(&p)
				apply(c)
			case op == 6:
				releasing += r.GiveUp(n)
			case op == 7:
				c.Released = min(n, releasing)
				releasing -= c.Released
				apply(c)
			case op == 8 && limit-used-rows-leased-credit-300 > n:
				r.Credit(n, index) // the replica shows that one already
				r.Credit(n, index+1)
				credit += n
			case op == 9:
				limit = 800 + rng.Int64N(400)
				apply(c)
			}
			excess := max(0, used+rows+leased+300+overdraft-limit) // as the replica shows it: without credits
			if want := leased + credit - pending - held - releasing - excess; r.Avail() != want || r.Held() != held || !r.Sound() {
				t.Fatalf("seed %d: %v; want avail %d, held %d", seed, &r, want, held)
			}
		}
	}
}

func TestAClosedRoomGivesNothing(t *testing.T) {
	r := open(10)
	taken, _, _ := r.Take(1)
	if r.Close() {
		t.Fatal("closed while something is held")
	}
	if r.Undo(&taken); !r.Close() || !r.Closed() {
		t.Fatal("an idle room was not closed")
	}
	if _, _, ok := r.Take(1); ok || r.GiveUp(1) != 0 {
		t.Error("a closed room gave something")
	}
}

func TestTheLeaseIsTakenToItsLastUnit(t *testing.T) {
	r := open(10)
	for _, c := range []struct {
		amount int64
		ok     bool
	}{{11, false}, {9, true}, {2, false}, {1, true}, {1, false}} {
		if _, _, ok := r.Take(c.amount); ok != c.ok {
			t.Fatalf("take %d: %v; %v", c.amount, ok, r)
		}
	}
}

func TestALeaseThatShrinksWithoutACauseIsNoticed(t *testing.T) {
	for lost, sound := range map[int64]bool{0: false, 6: true} {
		r := open(10)
		r.Take(10)
		if r.Follow(seenAt{index: 2}, &Change{Budget: leased(4), Lost: lost}, roster, false); r.Sound() != sound {
			t.Errorf("charges took %d: sound %v; %v", lost, !sound, r)
		}
	}
}

func TestAnOlderViewOfTheBudgetIsIgnored(t *testing.T) {
	var r Room
	r.Open(1, *leased(4), 9, roster)
	if r.Follow(seenAt{index: 8}, &Change{Budget: leased(10)}, roster, false); r.Avail() != 4 {
		t.Errorf("%v, want a lease of 4", &r)
	}
}
