package company

import (
	"context"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/bursar-dev/bursar/client"
)

// Bounds of a vendor's requests.
const (
	customersPerRequest = 500
	bindingsPerRequest  = 20_000  // new ones
	maxListedBindings   = 200_000 // that fit into a request
	parallelSignUps     = 64
)

var creditMetric = client.Capability{ID: Credits, Unit: "credit", Decimals: 2, FromCost: &client.FromCost{Rate: "100"}}

// NewVendor creates an account that sells credits, without customers.
func NewVendor(ctx context.Context, root *client.Admin, account string) (*Vendor, error) {
	if _, err := root.PutEntityTypes(ctx, []client.EntityType{{ID: "project"}, {ID: "customer"}, {ID: "team"}}); err != nil {
		return nil, err
	}
	if _, err := root.PutCapabilities(ctx, []client.Capability{creditMetric}); err != nil {
		return nil, err
	}
	if _, err := root.PutAccount(ctx, client.Account{ID: account, Name: "Vendor"}); err != nil {
		return nil, err
	}
	for plan, requests := range map[string]int64{FreePlan: 60, ProPlan: 600} {
		limit := client.RateLimit{Capability: "requests", Limit: requests, Every: "minute"}
		if _, err := root.PutPolicy(ctx, account, client.Policy{ID: plan, RateLimits: []client.RateLimit{limit}}); err != nil {
			return nil, err
		}
	}
	_, err := root.PutEntities(ctx, account, []client.Entity{{ID: CustomersProject, Type: "project", Name: "Customers"}})
	return &Vendor{Account: account}, err
}

// Grow signs customers up until there are so many. They are on no plan before BindPlans.
func (v *Vendor) Grow(ctx context.Context, root *client.Admin, customers int) error {
	for len(v.Customers) < customers {
		some := make([]Customer, min(customersPerRequest, customers-len(v.Customers)))
		for i := range some {
			some[i] = newCustomer(len(v.Customers) + i)
		}
		if err := v.signUp(ctx, root, some); err != nil {
			return fmt.Errorf("signing customers up after %d: %w", len(v.Customers), err)
		}
		v.Customers = append(v.Customers, some...)
	}
	return nil
}

func (v *Vendor) signUp(ctx context.Context, root *client.Admin, customers []Customer) error {
	var entities []client.Entity
	var prepaid, shares []client.Assignment
	for _, c := range customers {
		entities = append(entities, client.Entity{ID: c.ID, Type: "customer", Name: c.Name, Parent: new(CustomersProject)})
		prepaid = append(prepaid, client.Assignment{
			Entity: c.ID, Capability: Credits, Limit: new(int64(0)),
			Cadence: client.Cadence{Every: "never"},
		})
		for i, team := range c.Teams {
			entities = append(entities, client.Entity{ID: team, Type: "team", Name: teamNames[i], Parent: &c.ID})
			shares = append(shares, client.Assignment{
				Entity: team, Capability: Credits, Limit: new(c.Allowance / 2),
				Cadence: client.Cadence{Every: "month"},
			})
		}
	}
	if _, err := root.PutEntities(ctx, v.Account, entities); err != nil {
		return err
	}
	budgets, err := root.PutAssignments(ctx, v.Account, slices.Concat(prepaid, shares))
	if err != nil {
		return err
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(parallelSignUps)
	for i := range customers {
		customers[i].Budget = budgets[i].ID
		group.Go(func() error { return v.equip(ctx, root, &customers[i]) })
	}
	return group.Wait()
}

// equip gives a customer its credits, its key, and a default for its end users.
func (v *Vendor) equip(ctx context.Context, root *client.Admin, c *Customer) error {
	grants := []client.CreditGrant{{ID: "allowance", Amount: c.Allowance, Priority: new(10), Renews: &client.Cadence{Every: "month"}}}
	if c.Pack > 0 {
		grants = append(grants, client.CreditGrant{ID: "pack", Amount: c.Pack})
	}
	for _, g := range grants {
		if _, err := root.PutCreditGrant(ctx, v.Account, c.Budget, g); err != nil {
			return err
		}
	}
	if len(c.Teams) > 0 {
		each := client.Budget{Capability: Credits, Limit: new(c.Allowance / 100), Cadence: client.Cadence{Every: "month"}}
		if _, err := root.PutDefault(ctx, v.Account, client.Default{ID: c.ID, Under: c.ID, Subject: EndUser, Budgets: []client.Budget{each}}); err != nil {
			return err
		}
	}
	key, err := root.CreateKey(ctx, v.Account, client.Key{Name: "product", Entity: c.ID})
	c.KeyID, c.Secret = key.ID, key.Secret
	return err
}

// BindPlans puts each customer under the rate limit of its plan.
func (v *Vendor) BindPlans(ctx context.Context, root *client.Admin) error {
	bound := map[string][]string{}
	listed := min(len(v.Customers), maxListedBindings)
	for some := range slices.Chunk(v.Customers[:listed], bindingsPerRequest) {
		for _, c := range some {
			bound[c.Plan] = append(bound[c.Plan], c.ID)
		}
		for plan, entities := range bound {
			if _, err := root.BindPolicy(ctx, v.Account, plan, client.Bindings{Entities: entities}); err != nil {
				return err
			}
		}
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(parallelSignUps)
	for _, c := range v.Customers[listed:] {
		group.Go(func() error {
			_, err := root.PutEntityPolicies(ctx, v.Account, c.ID, []string{c.Plan})
			return err
		})
	}
	return group.Wait()
}
