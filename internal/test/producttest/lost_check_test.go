package producttest

import (
	"testing"
	"time"
)

func TestAGatewayFreesWhatItsUnansweredChecksHaveReserved(t *testing.T) {
	within(t, "key k1 kim\nbudget web usd 1000000000", func(a *tenant) {
		a.gateways["g1"].losesDecisions.Store(true)
		for range 3 {
			a.calls.Go(func() { a.slowCall("g1", 0, 10_000) })
		}
		time.Sleep(200 * time.Millisecond)
		before := list[balance](a, "/balances")[0]
		a.crash(newStep("crash", "g1"))
		time.Sleep(2 * time.Second)
		if after := list[balance](a, "/balances")[0]; before.Reserved < 3*costOf(10_000) || after.Reserved+after.Used > 0 {
			t.Errorf("before the crash %+v, and after it %+v", before, after)
		}
		a.calls.Wait()
	})
}
