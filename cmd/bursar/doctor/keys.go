package doctor

import (
	"context"
	"fmt"
	"strings"

	"github.com/bursar-dev/bursar/client"
)

// maxAccountsChecked bounds the accounts that are checked without being named.
const maxAccountsChecked = 100

// accountsToCheck returns the accounts that are named, or else the first ones.
func accountsToCheck(ctx context.Context, r *Report, admin *client.Admin, named []string) []string {
	accounts, err := within(ctx, func(ctx context.Context) (ids []string, _ error) {
		if len(named) > 0 {
			return named, nil
		}
		for a, err := range admin.Accounts(ctx) {
			if err != nil {
				return nil, err
			}
			if len(ids) == maxAccountsChecked {
				r.Check("keys", "").Skip(fmt.Sprintf("Only the first %d accounts are checked.", maxAccountsChecked), "Check the other accounts with --account.")
				break
			}
			ids = append(ids, a.ID)
		}
		return ids, nil
	})
	if err != nil {
		r.Check("keys", "").unread(err)
	}
	return accounts
}

// checkCustomerKeys names the keys that releases up to 0.7.0 did not hold to their owner's team.
func checkCustomerKeys(ctx context.Context, r *Report, admin *client.Admin, accounts []string) {
	for _, id := range accounts {
		effective, err := within(ctx, func(ctx context.Context) (client.Effective, error) { return admin.EffectivePolicies(ctx, id, "", id) })
		if c := r.Check("keys", id); err != nil && statusOf(err) != 404 { // with 404, the account has just been deleted
			c.unread(err)
		}
		if keys := effective.RestrictedByTeam; len(keys) > 0 {
			const format = "These keys are limited to the models and providers that their owner's team allows, even though the keys do not belong to that team: %s."
			r.Check("keys", id).OK(fmt.Sprintf(format, strings.Join(keys, ", ")))
		}
	}
}
