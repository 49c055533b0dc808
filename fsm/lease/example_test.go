package lease_test

import (
	"fmt"
	"math"

	"github.com/bursar-dev/bursar/fsm/lease"
)

// This computes the table in the package's comment.
func Example() {
	roster := lease.Roster{Shares: 5, Live: []lease.NodeNum{1, 2, 3}, Version: math.MaxUint8}
	b := lease.Budget{Key: lease.BudgetKey{Start: 1}, Limit: 1000, Leased: true}
	show := func() {
		fmt.Println("used", b.Used, "leases", b.LeaseOf(1), b.LeaseOf(2), b.LeaseOf(3), "free", b.Free(), "tight", b.Tight())
	}

	for _, node := range roster.Live {
		b.AddLease(node, lease.Birth(b.Limit, roster.Shares))
	}
	show()
	b.Settle(lease.Charge{Amount: 60, Drawn: 60, On: 1})
	show()
	b.Ask(1, 110, 110, 0, lease.MaxAmount, roster)
	show()
	b.Settle(lease.Charge{Amount: 150, Drawn: 150, On: 1})
	show()
	b.Ask(2, 650, 650, 0, lease.MaxAmount, roster)
	show()
	b.Release(2, 100, false, 0)
	b.Release(3, 100, false, 0)
	show()

	// Output:
	// used 0 leases 100 100 100 free 700 tight false
	// used 60 leases 40 100 100 free 700 tight false
	// used 60 leases 150 100 100 free 590 tight false
	// used 210 leases 0 100 100 free 590 tight false
	// used 210 leases 0 100 100 free 590 tight true
	// used 210 leases 0 0 0 free 790 tight true
}
