package main

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"

	"github.com/bursar-dev/bursar/client"
)

// credit is one credit in the API's amounts: the metric has two decimals, and a credit is a cent of cost.
const credit int64 = 100

// setUp does what an operator does once, and returns the service's token, which can change none of this.
// The plan has 5,000 credits a month. A customer without a plan has none, and each user may spend a credit a day.
func setUp(ctx context.Context, operator *client.Admin) (token string, err error) {
	credits := client.Capability{ID: "credits", Unit: "credit", Decimals: 2, FromCost: &client.FromCost{Rate: "100"}}
	if _, err := operator.PutCapabilities(ctx, []client.Capability{credits}); err != nil {
		return "", err
	}
	allowance := client.PlanAllowance{Capability: "credits", Amount: 5000 * credit, Cadence: client.Cadence{Every: "month"}}
	if _, err := operator.PutPolicy(ctx, account, client.Policy{ID: "pro", Allowance: &allowance}); err != nil {
		return "", err
	}
	nothing := client.Budget{Capability: "credits", Limit: new(int64(0)), Cadence: client.Cadence{Every: "never"}}
	if _, err := operator.PutDefault(ctx, account, client.Default{ID: "no-plan", Type: "customer", Budgets: []client.Budget{nothing}}); err != nil {
		return "", err
	}
	daily := client.Budget{Capability: "credits", Limit: new(credit), Cadence: client.Cadence{Every: "day"}}
	if _, err := operator.PutDefault(ctx, account, client.Default{ID: "users", Type: "user", Budgets: []client.Budget{daily}}); err != nil {
		return "", err
	}
	backend, err := operator.CreateToken(ctx, client.Token{Name: "example", Role: "backend", Account: new(account)})
	return backend.Token, err
}

// signUp creates a customer on the plan. A repeat undoes no later change.
func (a *app) signUp(ctx context.Context, customer string) error {
	_, err := a.admin.SyncEntities(ctx, account, customer, client.Sync{Plan: "pro"})
	return err
}

// addUsers adds users to a department, which it creates if need be.
func (a *app) addUsers(ctx context.Context, customer, name string, users ...string) error {
	department := customer + "-" + name // ids are unique in the account
	entities := []client.Entity{{ID: department, Type: "department", Name: name, Parent: &customer}}
	for _, user := range users {
		entities = append(entities, client.Entity{ID: customer + "-" + user, Type: "user", Parent: &department})
	}
	_, err := a.admin.PutEntities(ctx, account, entities)
	return err
}

// tree returns a customer and everybody below it, each with what they have used and can still spend.
func (a *app) tree(ctx context.Context, customer string) ([]client.EntityRow, error) {
	return client.Collect(a.admin.EntityTree(ctx, account, client.TreeFilter{Subtree: customer, Capabilities: []string{"credits"}}))
}

// creditUsage is what a customer's page shows of one entity, in hundredths of a credit.
type creditUsage struct {
	ID        string  `json:"id"`
	Parent    *string `json:"parent"`
	Used      int64   `json:"used"`
	Limit     *int64  `json:"limit"`
	Spendable *int64  `json:"spendable"`

	// Used and Limit cover the billing period, so a daily limit shows here and in Spendable.
	Utilization *float64 `json:"utilization"`
}

// usage shows a customer its tree.
func (a *app) usage(w http.ResponseWriter, r *http.Request) {
	customer, _ := signedIn(r)
	rows, err := a.tree(r.Context(), customer)
	if err != nil {
		slog.Error("cannot read the tree", "error", err)
		http.Error(w, "Please retry.", http.StatusServiceUnavailable)
		return
	}
	var shown []creditUsage
	for _, row := range rows {
		shown = append(shown, creditUsage{row.ID, row.Parent, row.Used, row.Limit, row.Spendable, row.Utilization})
	}
	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(shown)
}
