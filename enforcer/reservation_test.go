package enforcer

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/enforcer/journal"
	"github.com/bursar-dev/bursar/enforcer/rate"
)

func TestReservationsExpireInOrder(t *testing.T) {
	tb := newTable(1, func([]hold.Tie, []rate.Claim) uint64 { return 0 })
	tb.boot.Store(1)
	rng := rand.New(rand.NewPCG(1, 1))
	ids := make(map[hold.ID]int64)
	for range 5_000 {
		id := tb.newID(rng.Uint32())
		ids[id] = rng.Int64N(1_000)
		tb.add(id, "acme", func(sh *tableShard, r *reservation) { sh.begin(r, &journal.Reservation{Expires: ids[id]}) })
	}
	for now := int64(0); now <= 1_000; now += 100 {
		tb.overdue(now, func(sh *tableShard, r *reservation) {
			if at, ok := ids[r.id]; !ok || at > now || at <= now-101 && now > 0 {
				t.Errorf("%v expired at %d, due at %d", r.id, now, at)
			}
			delete(ids, r.id)
			tb.end(sh, r, ending{code: CodeReservationExpired})
		})
	}
	if len(ids) != 0 || tb.count.Load() != 0 {
		t.Errorf("%d never expired, count %d", len(ids), tb.count.Load())
	}
}

func TestEndingsAreRememberedWithinBounds(t *testing.T) {
	var sh tableShard
	sh.endings = make(map[hold.ID]ending)
	const room = maxEndings / tableShards
	for i := range uint64(3 * room) {
		sh.remember(hold.ID{Seq: i}, ending{})
	}
	if len(sh.endings) != room {
		t.Errorf("%d endings, want %d", len(sh.endings), room)
	}
	if _, ok := sh.endings[hold.ID{Seq: 3*room - 1}]; !ok {
		t.Error("the latest is forgotten")
	}
}

func FuzzParseReservationID(f *testing.F) {
	f.Add([]byte(hold.ID{Node: 3, Boot: 1, Seq: 42, Rnd: 7}.String()))
	f.Add([]byte("rsv_0"))
	f.Add([]byte("rsv_0001000000010000000000000001AAAAAAAA"))
	f.Fuzz(func(t *testing.T, text []byte) {
		if id, ok := hold.ParseID(text); ok && !slices.Equal(id.AppendText(nil), text) {
			t.Errorf("%q is read as %v", text, id)
		}
	})
}

// An event that could not be stored puts its reservation back, and so does the lapse that made it.
func TestAReservationIsDueOnce(t *testing.T) {
	var due expiryHeap
	r := &reservation{heap: -1}
	due.push(r)
	due.push(r)
	if due.remove(r); len(due) != 0 {
		t.Error("a reservation that was taken out is still due")
	}
}
