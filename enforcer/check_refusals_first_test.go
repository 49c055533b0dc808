package enforcer

import (
	"fmt"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestABudgetAlertsOnceAtItsFirstRefusal(t *testing.T) {
	onSim(t, 10, func(t *testing.T, s *sim, _ uint64) {
		exhausted := func() int {
			time.Sleep(time.Second)
			alerts, _, err := s.node(1).m.ListAlerts(simAccount, fsm.AlertFilter{Event: schema.EventExhausted}, 0, 10)
			mustDo(t, err)
			return len(alerts)
		}
		mustDo(t, s.node(1).ingest("most", 9, ""))
		if n := exhausted(); n != 0 {
			t.Fatalf("%d alerts before any refusal", n)
		}
		for _, nd := range s.all() {
			for range 2 {
				if d, err := nd.check(2, 60_000); err != nil || d.Allowed {
					t.Fatalf("%s, %v", d.Code, err)
				}
			}
		}
		if n := exhausted(); n != 1 {
			t.Fatalf("%d alerts after refusals on every node", n)
		}
		mustDo(t, s.node(2).ingest("last", 1, ""))
		if d, err := s.node(3).check(2, 60_000); err != nil || d.Allowed {
			t.Fatalf("%s, %v", d.Code, err)
		}
		if n := exhausted(); n != 1 {
			t.Errorf("%d alerts once the limit is reached, too", n)
		}
	})
}

func TestACallThatPassesAtASmallerTryRaisesNoAlert(t *testing.T) {
	onSim(t, 10, func(t *testing.T, s *sim, _ uint64) {
		mustDo(t, s.node(1).ingest("most", 6, ""))
		time.Sleep(time.Second)
		for want, call := range []struct {
			event string
			tries []int64
		}{{"passes", []int64{5, 3}}, {"refused", []int64{6, 5}}} {
			for _, amount := range call.tries {
				_, err := s.node(1).checkAs(func(c *Call) { c.Usage[0].Amount, c.OnExpiry = amount, []byte(call.event) })
				mustDo(t, err)
			}
			time.Sleep(2 * smallerTryWithin)
			if alerts, _, err := s.node(1).m.ListAlerts(simAccount, fsm.AlertFilter{Event: schema.EventExhausted}, 0, 10); err != nil || len(alerts) != want {
				t.Fatalf("after the call that %s: %d alerts, %v", call.event, len(alerts), err)
			}
		}
	})
}

func TestAnOversizedCallLeavesTheAlertForWhenTheBudgetRunsOut(t *testing.T) {
	onSim(t, 10, func(t *testing.T, s *sim, _ uint64) {
		for i, c := range []struct {
			used, asked int64
			alerts      int
		}{{1, 10, 0}, {5, 11, 0}, {3, 2, 1}} {
			mustDo(t, s.node(1).ingest(fmt.Sprint("e", i), c.used, ""))
			time.Sleep(time.Second)
			if d, err := s.node(2).check(c.asked, 60_000); err != nil || d.Allowed {
				t.Fatalf("%s, %v", d.Code, err)
			}
			time.Sleep(time.Second)
			if alerts, _, err := s.node(1).m.ListAlerts(simAccount, fsm.AlertFilter{Event: schema.EventExhausted}, 0, 10); err != nil ||
				len(alerts) != c.alerts {
				t.Fatalf("%+v: %d alerts, %v", c, len(alerts), err)
			}
		}
	})
}
