package bench

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/pause"
)

// Books compares the events that a cluster has accepted with its ledger, and with the budgets of the account's root.
type Books struct {
	Name    string `json:"name"`
	Sent    Booked `json:"sent"`
	Ledger  Booked `json:"ledger"`
	Budgets Booked `json:"budgets"`
}

// Booked is a sum of events.
type Booked struct {
	Requests int64 `json:"requests"`
	Tokens   int64 `json:"tokens"`
}

// Holds reports whether all three are equal.
func (b Books) Holds() bool { return b.Sent == b.Ledger && b.Sent == b.Budgets }

// Holds reports whether the books of each cluster equal its load.
func (r *CompareReport) Holds() bool {
	for _, b := range r.Books {
		if !b.Holds() {
			return false
		}
	}
	return true
}

// compared is a cluster in a comparison.
type compared struct {
	name     string
	load     *Load
	accepted atomic.Int64 // events
}

// books reads the cluster's books, again for a while if they differ: the node that answers may be behind.
func (c *compared) books(ctx context.Context) (Books, error) {
	const tries = 5
	n := c.accepted.Load()
	for try := 1; ; try++ {
		b := Books{Name: c.name, Sent: Booked{n, n * (loadCallTokens / 2)}}
		if err := c.read(ctx, &b); err != nil {
			return b, fmt.Errorf("reading the books of %s: %w", c.name, err)
		}
		if b.Holds() || try == tries || !pause.For(ctx, time.Second) {
			return b, ctx.Err()
		}
	}
}

func (c *compared) read(ctx context.Context, b *Books) error {
	admin, account := c.load.Admin, c.load.Account
	for l, err := range admin.Ledger(ctx, account, client.LedgerFilter{}) {
		if err != nil {
			return err
		}
		b.Ledger.Requests += l.Usage["requests"]
		b.Ledger.Tokens += l.Usage["tokens"]
	}
	for balance, err := range admin.Balances(ctx, account, client.AssignmentFilter{Entity: account}) {
		if err != nil {
			return err
		}
		if balance.Capability == "requests" {
			b.Budgets.Requests += balance.Used
		} else {
			b.Budgets.Tokens += balance.Used
		}
	}
	return nil
}
