package enforcer

import (
	"testing"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
)

// A day without an entry is enough for a subject's value to be forgotten, with the budget that is held.
func TestAReservationThatIsExtendedForHalfADayBecomesARow(t *testing.T) {
	onSim(t, 100, func(t *testing.T, s *sim, num uint64) {
		nd := s.node(2)
		d, err := nd.check(10, 60_000)
		id, ok := hold.ParseID(d.Reservation[:d.ReservationN])
		if err != nil || !ok {
			t.Fatalf("%s, %v", d.Code, err)
		}
		for _, isRow := range []bool{false, true} {
			nd.e.table.with(id, func(_ *tableShard, r *reservation, _ *ending) {
				var c Call
				at := r.caller.read(&c)
				r.caller = appendCaller(nil, &c, at-(7*time.Hour).Milliseconds())
			})
			if reply, err := nd.e.Extend(t.Context(), id, &ExtendRequest{TTLMS: 60_000}); err != nil || reply.Code != "" {
				t.Fatalf("%+v, %v", reply, err)
			}
			if s.settle(); (s.row(id) != nil) != isRow {
				t.Fatalf("its row is %+v, want one: %v", s.row(id), isRow)
			}
		}
		s.wantRoom(num, 90)
	})
}
