package main

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"

	"github.com/bursar-dev/bursar/client"
)

// signUp gives a customer $50 a month, and each of their users a cent a day. It is safe to repeat.
func (a *app) signUp(ctx context.Context, customer string, users ...string) error {
	const cent int64 = 10_000_000 // usd has 9 decimals
	entities := []client.Entity{{ID: customer, Type: "customer"}}
	budgets := []client.Assignment{
		{Entity: customer, Capability: "usd", Limit: new(5000 * cent), Cadence: client.Cadence{Every: "month"}},
	}
	for _, name := range users {
		id := customer + "-" + name // ids are unique in the account
		entities = append(entities, client.Entity{ID: id, Type: "user", Name: name, Parent: &customer})
		budgets = append(budgets, client.Assignment{
			Entity: id, Capability: "usd", Limit: new(cent), Cadence: client.Cadence{Every: "day"},
		})
	}
	if _, err := a.admin.PutEntities(ctx, account, entities); err != nil {
		return err
	}
	_, err := a.admin.PutAssignments(ctx, account, budgets)
	return err
}

// spent adds up the ledger of a user or a customer. For many calls, Admin.Usage has the sums.
func (a *app) spent(ctx context.Context, entity string) (client.Usage, error) {
	total := client.Usage{}
	for line, err := range a.admin.Ledger(ctx, account, client.LedgerFilter{Entity: entity}) {
		if err != nil {
			return nil, err
		}
		for capability, amount := range line.Usage {
			total[capability] += amount
		}
	}
	return total, nil
}

// spend shows users what they have used.
func (a *app) spend(w http.ResponseWriter, r *http.Request) {
	total, err := a.spent(r.Context(), signedInUser(r))
	if err != nil {
		slog.Error("cannot read the ledger", "error", err)
		http.Error(w, "Please retry.", http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(total)
}
