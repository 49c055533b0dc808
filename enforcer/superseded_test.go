package enforcer

import (
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm"
)

func TestALateEventAdjustsTheEventOnExpiryOnlyIfItAsks(t *testing.T) {
	onSim(t, 100, func(t *testing.T, s *sim, num uint64) {
		s.node(2).abandonedFor("call", 7, 5*time.Second) // its response was lost
		retried := s.node(3).abandonedFor("call", 80, time.Hour)
		mustDo(t, s.node(1).ingest("reported", 1, ""))
		time.Sleep(10 * time.Second)
		asks := map[string]string{metadataSupersedes: "held"}
		for i, c := range []struct {
			id         string
			metadata   map[string]string
			code       string
			used, held int64
		}{
			{"call", nil, RejectConflict, 8, 80},
			{"reported", asks, RejectConflict, 8, 80},
			{"call", asks, "", 41, 0},
			{"call", asks, "", 41, 0},
		} {
			now := time.Now().UnixMilli()
			items := []IngestItem{{Event: &fsm.Event{
				Account: simAccount, ID: c.id, Entities: []string{"alice"}, Reservation: retried.String(), Metadata: c.metadata,
				Hash: [32]byte{1}, Usage: []fsm.Quantity{{Capability: fsm.CapRequests, Amount: 40}}, At: now, ReceivedAt: now,
			}}}
			mustDo(t, s.node(1).e.Ingest(t.Context(), items, true))
			s.settle()
			if b := s.budget(num); items[0].Code != c.code || b.Used != c.used || b.Held != c.held {
				t.Errorf("event %d: %q, used %d, held %d; want %+v", i, items[0].Code, b.Used, b.Held, c)
			}
		}
	})
}
