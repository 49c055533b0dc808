package fsm

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// customerUsage is a customer whose users have sealed lines, and a new default that none of them follows yet.
type customerUsage struct {
	*rig
	users []schema.Spender
	lines int
	// used is what each user has used within the customer.
	used map[string]int64
}

// newCustomerUsage renames the users in two waves, hours apart. So the stored sums serve the first wave at times at
// which the second wave needs lines.
func newCustomerUsage(t *testing.T, users int) *customerUsage {
	c := &customerUsage{rig: newRig(t), used: map[string]int64{}}
	c.must(PutEntityTypes{Items: []schema.EntityType{{ID: TypeCustomer, Name: "Customer"}}})
	c.must(PutEntities{Account: "acme", Items: []schema.Entity{{ID: "globex", Type: TypeCustomer}}})
	for i := range users {
		c.users = append(c.users, schema.Spender{Entity: fmt.Sprint("u", i)})
	}
	dice := rand.New(rand.NewPCG(uint64(users), 0))
	for wave, renamed := range [][]schema.Spender{c.users, c.users[:users/2]} {
		put := PutEntities{Account: "acme"}
		for _, sp := range renamed {
			put.Items = append(put.Items, schema.Entity{ID: sp.Entity, Type: "user", Parent: "globex", Name: fmt.Sprint("Wave ", wave)})
		}
		c.must(put)
		c.call(dice)
		c.now += 3 * schema.HourMS
	}
	c.call(dice)
	c.sealLines()
	c.must(PutDefault{schema.Default{
		Account: "acme", ID: "users", Under: "globex", Type: "user", Budgets: requestsPer(schema.EveryYear, 1000), Backfill: true,
	}})
	return c
}

// call settles a line for each user. The first line of all is charged to another customer, and the second names its user twice.
func (c *customerUsage) call(dice *rand.Rand) {
	var events []schema.Event
	for _, sp := range c.users {
		amount := 1 + dice.Int64N(100)
		e := c.event(fmt.Sprint("e", c.lines), lease.BudgetKey{}, amount, 0, 0)
		e.Charges = nil
		e.Entities = []string{sp.Entity}
		e.Chain = []string{sp.Entity, "globex", "acme"}
		switch c.lines {
		case 0:
			e.Chain[1] = "initech"
			amount = 0
		case 1:
			e.Entities = append(e.Entities, sp.Entity)
			e.Chain = append(e.Chain, e.Chain...)
		}
		c.used[sp.Entity] += amount
		c.lines++
		events = append(events, e)
	}
	c.must(settle(1, events...))
}

// sealLines moves the users' lines from the store to segments. The last block of lines stays, so alice fills a block.
func (c *customerUsage) sealLines() {
	c.taggedCalls(schema.BlockLines, 1)
	for {
		var extent LedgerExtent
		var eviction *EvictLines
		c.m.View(func(v *View) {
			extent = v.Ledgers()[0]
			eviction = v.NextEviction("acme")
		})
		switch {
		case extent.Sealed < extent.Last:
			s, err := c.m.BuildSegment(c.t.Context(), "acme")
			if err != nil {
				c.t.Fatal(err)
			}
			c.must(SealLines{*s})
		case eviction != nil:
			c.must(*eviction)
		default:
			return
		}
	}
}

func TestACountForACustomersUsersReadsEachLineOnce(t *testing.T) {
	for _, users := range []int{20, 200} {
		c := newCustomerUsage(t, users)
		rows := c.lines + schema.BlockLines
		sums := c.m.backfillsDue("acme", c.users, schema.BackfillDue)
		var count *ledger.BackfillCount
		c.m.View(func(v *View) { count = ledger.NewBackfillCount(sums, 0, v.s.accounts["acme"].withinSince) })
		err := c.m.ReadLedger(t.Context(), "acme", func(l *ledger.Reader) error {
			if sealed := l.Mark().Evicted; sealed < uint64(c.lines) {
				return fmt.Errorf("only %d lines have left the store", sealed)
			}
			l.LimitSealedLines(rows)
			_, err := count.Run(l, c.m.Names("acme"), c.m.callTest("acme"))
			return err
		})
		if err != nil || len(sums) != users {
			t.Fatalf("%d sums for %d users, within %d rows: %v", len(sums), users, rows, err)
		}
		for _, sum := range sums {
			if sum.Unfinished || sum.Amount != c.used[sum.Entity] {
				t.Errorf("of %d users: %+v, want the amount %d", users, sum, c.used[sum.Entity])
			}
		}
	}
}

func TestNoCommandOfANewDefaultCountsACustomersUsersAgain(t *testing.T) {
	for _, users := range []int{4, MaxSpenders + 20} {
		c := newCustomerUsage(t, users)
		err := c.m.TidyAndBackfill(t.Context(), "acme", []string{"globex"}, c.now, func(b Body) error {
			if apply := b.(ApplyDefaults); apply.History == nil {
				return fmt.Errorf("a command for %d users is left to count by itself", len(apply.Spenders))
			}
			c.must(b)
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		for _, sp := range c.users {
			c.shows(sp, fmt.Sprintf("%d/1000 users", c.used[sp.Entity]))
		}
	}
}
