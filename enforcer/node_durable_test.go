package enforcer

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// What must be durable, or applied, before anybody is told.

func TestNothingIsDecidedBeforeTheBootIsApplied(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 21)
		defer s.close()
		s.assign("team", 1_000, schema.EveryNever)
		nd := s.node(2)
		nd.mustReserve(1)
		nd.kill()
		s.elect(0) // so the boot cannot be proposed; the log goes on
		nd.start()
		s.commit(fsm.PutAccount{ID: simAccount, Name: "renamed"})
		s.settle()
		if d, err := nd.check(1, 60_000); !errors.Is(err, errStarting) {
			t.Errorf("decided before the boot had begun: %+v, %v", d, err)
		}
		nd.early("early", 1, "")
		if nd.drawnEarly() {
			t.Error("an event drew on a lease before the boot had begun")
		}
		s.elect(1)
		nd.awaitReady()
		nd.mustReserve(1)
	})
}

// newSoloNodeOnFailingDisk is a soloNode whose journal cannot be written while broken is set.
func newSoloNodeOnFailingDisk(t *testing.T) (n *soloNode, broken *atomic.Bool) {
	n, broken = newSoloNode(t), new(atomic.Bool)
	n.stop()
	n.fs = errorfs.Wrap(n.fs, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if broken.Load() && op.Kind == errorfs.OpFileWrite && strings.HasSuffix(op.Path, ".journal") {
			return errors.New("no space left on device")
		}
		return nil
	}))
	n.start()
	return n, broken
}

func TestAReservationIsAnsweredOnlyOnceItIsInTheJournal(t *testing.T) {
	for _, ttl := range []time.Duration{time.Minute, long} {
		inSim(t, func(t *testing.T) {
			n, broken := newSoloNodeOnFailingDisk(t)
			body := fmt.Sprintf(`{"account":"acme","entities":["alice"],"usage":{"tokens":10},"reserve_ttl_ms":%d}`, ttl.Milliseconds())
			broken.Store(true)
			if a := n.post("/v1/check", body); a.status != 503 {
				t.Errorf("answered %d %s without having written it down", a.status, a.text)
			}
			broken.Store(false)
			n.await("healed", func() bool { return n.e.journal.Health() == nil && n.e.table.count.Load() == 0 })
			for range 100 { // what the failed one had set aside is room again
				if a := n.post("/v1/check", body); a.status != 200 || a.json["allowed"] != true {
					t.Fatalf("answered %d %s", a.status, a.text)
				}
			}
		})
	}
}

func TestAnAcceptedEventSurvivesAPowerCut(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 22)
		defer s.close()
		num := s.assign("team", 1_000, schema.EveryNever)
		nd := s.node(2)
		s.elect(0)
		if err := nd.ingest("evt", 7, ""); err != nil {
			t.Fatal(err)
		}
		nd.powerCut(0)
		s.elect(1)
		nd.start()
		nd.awaitReadyFor(2 * time.Minute) // it waits out what it may have reserved
		for range 100 {
			if s.budget(num).Used == 7 {
				return
			}
			time.Sleep(100 * time.Millisecond)
		}
		t.Errorf("an acknowledged event of 7 is gone: used %d", s.budget(num).Used)
	})
}

// TestWhatExpiresAtOnceIsJournaledAtOnce keeps the journal out of the way of a node whose
// callers let their reservations expire.
func TestWhatExpiresAtOnceIsJournaledAtOnce(t *testing.T) {
	n := newSoloNode(t)
	reserve := func() {
		t.Helper()
		for range 100 {
			a := n.post("/v1/check", `{"account":"acme","entities":["alice"],"usage":{"tokens":10},"reserve_ttl_ms":60000}`)
			if a.status == http.StatusServiceUnavailable { // a machine so busy that no lease came in time
				time.Sleep(20 * time.Millisecond)
				continue
			}
			if a.json["allowed"] != true {
				t.Fatal(a.text)
			}
			return
		}
		t.Fatal("no lease came")
	}
	for range 50 {
		reserve()
	}
	writes, records := n.e.journal.Writes.Load(), n.e.journal.Records.Load()
	for range maxSends { // so that no part leaves with only some of the ends
		n.e.agent.sends <- struct{}{}
	}
	n.e.expire(n.e.now() + 2*maxLocalTTL)
	for range maxSends {
		<-n.e.agent.sends
	}
	n.await("all are journaled", func() bool { return n.e.journal.Records.Load() >= records+50 })
	if w, r := n.e.journal.Writes.Load()-writes, n.e.journal.Records.Load()-records; w != 1 || r != 50 {
		t.Errorf("%d records in %d writes, want 50 in one", r, w)
	}
	for range 100 { // all they held is room again
		reserve()
	}
}
