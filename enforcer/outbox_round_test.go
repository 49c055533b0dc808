package enforcer

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// commitTime is how long the leader of these tests takes for a part.
const commitTime = 2 * time.Millisecond

// applyBeforeAnswering has the replica show a part's events a millisecond before the leader's answer arrives.
func (st *shipTest) applyBeforeAnswering() {
	st.answer = func(try int) (uint64, error) {
		time.Sleep(commitTime)
		st.mu.Lock()
		part := st.parts[try-1]
		st.mu.Unlock()
		for i := range part.Events {
			st.s.applied(&fsm.EventApplied{Account: "acme", ID: part.Events[i].ID, Node: 1, Outcome: schema.Settled})
		}
		st.s.complete()
		time.Sleep(time.Millisecond)
		return 1, nil
	}
}

// settle sends n events in one request, and returns how long they took.
func (st *shipTest) settle(t *testing.T, name string, n int) time.Duration {
	ids := make([]string, n)
	for i := range ids {
		ids[i] = fmt.Sprint(name, "-", i)
	}
	began := time.Now()
	<-st.s.watch(st.put(t, ids...))
	return time.Since(began)
}

func TestALoneCallerNeverWaitsForOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		st := openShipTest(t, vfs.NewMem())
		st.applyBeforeAnswering()
		st.run(func() {
			for i, n := range []int{1, 1, 100, 5, maxPartEvents + 1, 1, 1} {
				if took := st.settle(t, fmt.Sprint(i), n); took != commitTime {
					t.Errorf("request %d, of %d events, took %v", i, n, took)
				}
			}
		})
		mustDo(t, st.s.close())
	})
}

func TestCallersThatWaitForTheirAnswersShareEveryPart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const callers, rounds = 10, 40
		st := openShipTest(t, vfs.NewMem())
		st.applyBeforeAnswering()
		st.run(func() {
			began := time.Now()
			var wg sync.WaitGroup
			for c := range callers {
				wg.Go(func() {
					for round := range rounds {
						time.Sleep(time.Duration(c) * 300 * time.Microsecond)
						st.settle(t, fmt.Sprint(c, "-", round), 1)
					}
				})
			}
			wg.Wait()
			if parts, events := st.sent(); parts > rounds+callers+5 || events != callers*rounds {
				t.Errorf("%d rounds made %d parts with %d events", rounds, parts, events)
			}
			if took, most := time.Since(began), (rounds+callers)*(3*time.Millisecond+commitTime); took > most {
				t.Errorf("the rounds took %v, more than %v: parts have waited although all callers were back", took, most)
			}
		})
		mustDo(t, st.s.close())
	})
}
