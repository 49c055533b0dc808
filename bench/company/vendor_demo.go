package company

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// The demo's vendor and its enterprise customer.
const (
	DemoVendor     = "quill"
	DemoEnterprise = "globex"
)

const (
	businessPlan       = "business"
	usersPerDepartment = 3
)

// demoPlans are for a seat and month. A credit costs the vendor a cent.
var demoPlans = []struct {
	id, name string
	credits  int64
	price    json.Number
}{
	{FreePlan, "Free", 200, "0"},
	{ProPlan, "Pro", 1_000, "25"},
	{businessPlan, "Business", 1_000, "20"},
}

// demoCustomers begins with the enterprise. A call takes about 10 credits.
var demoCustomers = []struct {
	plan    string
	seats   int64
	price   json.Number // in place of the plan's
	hasPack bool
	calls   int
}{
	{plan: businessPlan, seats: 12, hasPack: true, calls: 600},
	{plan: businessPlan, seats: 3, price: "6", calls: 190}, // a discount below cost
	{plan: FreePlan, calls: 14},
	{plan: ProPlan, hasPack: true, calls: 130},
	{plan: ProPlan, hasPack: true, calls: 70},
	{plan: ProPlan, seats: 2, calls: 90},
	{plan: ProPlan, calls: 75},
	{plan: ProPlan, calls: 50},
	{plan: ProPlan, calls: 35},
	{plan: ProPlan, calls: 20},
	{plan: ProPlan, calls: 5},
	{plan: FreePlan},
}

var demoDepartments = []struct {
	name    string
	credits int64 // a month
}{{"Marketing", 4_000}, {"Sales", 3_000}, {"Legal", 2_000}, {"Research", 2_500}}

var demoFeatures = []struct {
	name, model   string
	input, output int64
}{
	{"draft", sonnet, 12_000, 3_000},
	{"research", opus, 30_000, 3_000},
	{"summarize", gptMini, 20_000, 800},
	{"translate", gpt, 4_000, 4_000},
}

func demoCustomer(i int) client.Entity {
	c := newCustomer(i)
	if i == 0 {
		c.Name = "Globex"
	}
	return client.Entity{
		ID: demoID(c.Name), Type: "customer", Name: c.Name,
		Metadata: map[string]string{"stripe_id": strings.Replace(c.ID, "-", "_", 1)},
	}
}

func demoUser(i int) client.Entity {
	name := adjectives[(i+len(demoCustomers))%len(adjectives)] + " " + animals[i%len(animals)]
	return client.Entity{ID: demoID(name), Type: "user", Name: name, Parent: new(demoID(demoDepartments[i/usersPerDepartment].name))}
}

func demoID(name string) string { return strings.ToLower(strings.ReplaceAll(name, " ", "-")) }

// CreateDemoVendor creates the vendor with its customers on their plans. It needs the entity types of the setup, and may
// be repeated with the same time.
func CreateDemoVendor(ctx context.Context, root *client.Admin, now time.Time) error {
	_, metric := root.PutCapabilities(ctx, []client.Capability{creditMetric})
	_, account := root.PutAccount(ctx, client.Account{ID: DemoVendor, Name: "Quill (a vendor)"})
	if err := errors.Join(metric, account); err != nil {
		return err
	}
	for _, p := range demoPlans {
		allowance := client.PlanAllowance{Capability: Credits, Amount: p.credits * credit, Cadence: monthly, Price: p.price}
		if _, err := root.PutPolicy(ctx, DemoVendor, client.Policy{ID: p.id, Name: p.name, Allowance: &allowance}); err != nil {
			return err
		}
	}
	var customers []client.Entity
	var plans []client.EntityPlan
	for i, c := range demoCustomers {
		customers = append(customers, demoCustomer(i))
		plans = append(plans, client.EntityPlan{
			Entity: customers[i].ID, Plan: c.plan, Quantity: cmp.Or(c.seats, 1), Price: c.price, Anchor: new(demoAnchor(i, now)),
		})
	}
	if _, err := root.PutEntities(ctx, DemoVendor, customers); err != nil {
		return err
	}
	plans, err := root.PutEntityPlans(ctx, DemoVendor, plans...)
	if err != nil {
		return err
	}
	pack := client.CreditGrant{ID: "order-1", Amount: 2_000 * credit, Price: "60", Reason: "Credit pack"}
	for i, c := range demoCustomers {
		if !c.hasPack {
			continue
		}
		if _, err := root.PutCreditGrant(ctx, DemoVendor, plans[i].Assignment, pack); err != nil {
			return err
		}
	}
	return createDepartments(ctx, root)
}

var monthly = client.Cadence{Every: "month"}

func demoAnchor(customer int, now time.Time) time.Time {
	return now.UTC().Truncate(24*time.Hour).AddDate(0, 0, customer-18)
}

func createDepartments(ctx context.Context, root *client.Admin) error {
	var entities []client.Entity
	var shares []client.Assignment
	for _, d := range demoDepartments {
		entities = append(entities, client.Entity{ID: demoID(d.name), Type: "department", Name: d.name, Parent: new(DemoEnterprise)})
		shares = append(shares, client.Assignment{Entity: demoID(d.name), Capability: Credits, Limit: new(d.credits * credit), Cadence: monthly})
	}
	for i := range len(demoDepartments) * usersPerDepartment {
		entities = append(entities, demoUser(i))
	}
	if _, err := root.PutEntities(ctx, DemoVendor, entities); err != nil {
		return err
	}
	_, err := root.PutAssignments(ctx, DemoVendor, shares)
	return err
}

// DemoVendorEvents returns the customers' calls until a time, oldest first. Credits are earned in the month in which a call
// is recorded, so an earlier month gets no calls: it would show only their cost.
func DemoVendorEvents(now time.Time) (events []client.Event) {
	now = now.UTC()
	month := time.Date(now.Year(), now.Month(), 1, 0, 0, 0, 0, time.UTC)
	for i, c := range demoCustomers {
		id := demoCustomer(i).ID
		dice := diceOf(id, time.Time{})
		span := min(now.Sub(month), now.Sub(demoAnchor(i, now)))
		for n := range c.calls {
			feature := demoFeatures[dice.IntN(len(demoFeatures))]
			x := call{
				caller: id, number: int64(n + 1), model: feature.model,
				at:    now.Add(-time.Duration(dice.Float64() * float64(span))),
				input: feature.input/2 + dice.Int64N(feature.input), output: feature.output/2 + dice.Int64N(feature.output),
			}
			e := x.event(DemoVendor)
			e.Entities, e.Subjects = []string{id}, client.Subjects{"feature": feature.name}
			if id == DemoEnterprise {
				e.Entities[0] = demoUser(dice.IntN(len(demoDepartments) * usersPerDepartment)).ID
			} else {
				e.Subjects[EndUser] = fmt.Sprint(id, "-user-", 1+dice.Int64N(cmp.Or(c.seats, 1)))
			}
			events = append(events, e)
		}
	}
	sorting.By(events, func(a, b client.Event) int { return a.At.Compare(b.At) })
	return events
}
