package bench

import (
	"context"
	"crypto/rand"
	"fmt"
	"strconv"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/bench/company"
	"github.com/bursar-dev/bursar/client"
)

// CallWorkload is what the callers of a CallCost send.
type CallWorkload struct {
	Name        string `json:"name"`
	Batch       int    `json:"batch"` // calls in one request
	Connections int    `json:"connections"`
	Reserves    bool   `json:"reserves"` // false: a call is only its event
	Plans       bool   `json:"plans"`    // callers are the end users of customers with plans, and event IDs are random
	Ladder      Ladder `json:"ladder"`   // with Plans, only the number of callers counts
}

// CallWorkloads returns the workloads, without their Ladder.
func CallWorkloads() []CallWorkload {
	return []CallWorkload{
		{Name: "events", Batch: 100, Connections: 6},
		{Name: "calls", Batch: 16, Connections: 6, Reserves: true},
		{Name: "single", Batch: 1, Connections: 32, Reserves: true},
		{Name: "plans", Batch: 16, Connections: 6, Reserves: true, Plans: true},
	}
}

// What every call of a CallCost has in common.
const (
	CostedAccount = "bench"        // it is also the root of every chain
	CostedReserve = loadCallTokens // the amount that a call reserves; it uses 1 to so many
	CostedTTL     = reserveTTL
)

const (
	maxListedChecks  = 100 // the contract's
	usersPerCustomer = 10
)

// Validate names the flag that is wrong.
func (w CallWorkload) Validate() error {
	most := maxBatch
	if w.Reserves {
		most = maxListedChecks
	}
	switch {
	case w.Batch < 1 || w.Batch > most:
		return fmt.Errorf("--batch %d: want 1 to %d for the workload %s", w.Batch, most, w.Name)
	case w.Connections < 1 || w.Connections > maxConnections:
		return fmt.Errorf("--connections %d: want 1 to %d", w.Connections, maxConnections)
	}
	return w.Ladder.Validate()
}

// Budgets returns each caller's chain. Every level has two budgets: one of requests, and one of the workload's metric.
func (w CallWorkload) Budgets() StoreBudgets {
	if !w.Plans {
		return StoreBudgets{Chains: w.Ladder.chains(CostedAccount), Limit: ladderLimit}
	}
	chains := make([][]string, w.Ladder.Entities)
	for user := range chains {
		chains[user] = []string{"user-" + strconv.Itoa(user), "customer-" + strconv.Itoa(user/usersPerCustomer), CostedAccount}
	}
	return StoreBudgets{Chains: chains, Limit: ladderLimit}
}

func (w CallWorkload) metric() string {
	if w.Plans {
		return company.Credits
	}
	return "tokens"
}

func (w CallWorkload) newEventID() string {
	if w.Plans {
		return rand.Text()
	}
	return ulid.Make().String() // ascending, as the clients' IDs are
}

// callerFields returns the JSON fields that name the caller of a chain.
func (w CallWorkload) callerFields(chain []string) string {
	if w.Plans {
		return fmt.Sprintf(`"account":%q,"entities":[%q],"subjects":{%q:%q}`, CostedAccount, chain[1], company.EndUser, chain[0])
	}
	return fmt.Sprintf(`"account":%q,"entities":[%q]`, CostedAccount, chain[0])
}

func (w CallWorkload) createAccount(ctx context.Context, admin *client.Admin) error {
	if w.Plans {
		return w.createVendor(ctx, admin)
	}
	_, err := (&Load{Account: CostedAccount, Ladder: w.Ladder, Admin: admin}).makeAccount(ctx)
	return err
}

// createVendor creates an account whose root has unlimited budgets. Each customer has a plan's credits and a soft
// budget of requests. A default gives each end user two hard budgets.
func (w CallWorkload) createVendor(ctx context.Context, admin *client.Admin) error {
	limit := int64(ladderLimit)
	monthly := client.Cadence{Every: "month"}
	never := client.Cadence{Every: "never"}
	vendor := setup{
		account: CostedAccount,
		types:   []client.EntityType{{ID: "customer"}},
		budgets: []client.Assignment{
			{Entity: CostedAccount, Capability: "requests", Cadence: never},
			{Entity: CostedAccount, Capability: company.Credits, Cadence: never},
		},
	}
	var plans []client.EntityPlan
	chains := w.Budgets().Chains
	for user := 0; user < len(chains); user += usersPerCustomer {
		customer := chains[user][1]
		soft := client.Assignment{Entity: customer, Capability: "requests", Limit: &limit, Enforcement: "soft", Cadence: monthly}
		vendor.entities = append(vendor.entities, client.Entity{ID: customer, Type: "customer", Parent: new(CostedAccount)})
		vendor.budgets = append(vendor.budgets, soft)
		plans = append(plans, client.EntityPlan{Entity: customer, Plan: company.ProPlan})
	}
	if _, err := admin.PutCapabilities(ctx, []client.Capability{{ID: company.Credits, Unit: "credit"}}); err != nil {
		return err
	}
	if err := vendor.createAccount(ctx, admin); err != nil {
		return err
	}
	allowance := &client.PlanAllowance{Capability: company.Credits, Amount: limit, Cadence: monthly}
	if _, err := admin.PutPolicy(ctx, CostedAccount, client.Policy{ID: company.ProPlan, Allowance: allowance}); err != nil {
		return err
	}
	eachUser := client.Default{ID: "each-user", Subject: company.EndUser, Budgets: []client.Budget{
		{Capability: "requests", Limit: &limit, Cadence: monthly},
		{Capability: company.Credits, Limit: &limit, Cadence: monthly},
	}}
	if _, err := admin.PutDefault(ctx, CostedAccount, eachUser); err != nil {
		return err
	}
	return inBulk(plans, func(some []client.EntityPlan) error {
		_, err := admin.PutEntityPlans(ctx, CostedAccount, some...)
		return err
	})
}
