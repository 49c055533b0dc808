package doctor

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/input"
)

// Bounds of the search for unattributed calls in one account.
const (
	unattributedDays     = 7
	maxUnattributedCalls = 1_000
	maxUnknownNamed      = 3
)

// checkUnattributed warns of each account with recent calls that named no existing entity. No customer has paid for those.
// It also warns of unknown names beside an existing entity.
func checkUnattributed(ctx context.Context, r *Report, admin *client.Admin, accounts []string) {
	for _, id := range accounts {
		c := r.Check("entities", id)
		found, err := within(ctx, func(ctx context.Context) (unknownCalls, error) { return findUnknownCalls(ctx, admin, id) })
		if err != nil && statusOf(err) != 404 { // the account has just been deleted
			c.unread(err)
		} else if found.calls > 0 {
			const fix = "List the calls with `%s`. To charge future calls, send the customer's ID as well as the user's ID. To refuse such calls instead, run `%s`."
			c.Warn(found.String(), fmt.Sprintf(fix, input.Command("ledger unattributed %s", id), input.Command("account set %s --refuse-unknown-entities", id)))
		}
		if len(found.besideKnown) > 0 {
			const format = "Calls in the last %d days named customers, teams or users that do not exist, such as %s. They have no spending limit of their own, unless a default budget covers them."
			const fix = "Create the missing customers, teams or users, or correct the IDs in your calls. List the calls with `%s`."
			c.Warn(fmt.Sprintf(format, unattributedDays, strings.Join(found.besideKnown, ", ")), fmt.Sprintf(fix, input.Command("ledger list %s --entity NAME", id)))
		}
	}
}

// unknownCalls are the latest calls that named only entities which did not exist.
type unknownCalls struct {
	calls int
	names []string // some of those entities, quoted

	besideKnown []string // some unknown names of other calls, quoted
}

func findUnknownCalls(ctx context.Context, admin *client.Admin, account string) (found unknownCalls, _ error) {
	others, err := admin.UnknownNames(ctx, account)
	if err != nil {
		return found, err
	}
	for _, sum := range others[:min(len(others), maxUnknownNamed)] {
		found.besideKnown = append(found.besideKnown, strconv.Quote(*sum.Entity))
	}
	recent := client.LedgerFilter{Unattributed: true, From: time.Now().AddDate(0, 0, -unattributedDays)}
	read := 0
	for line, err := range admin.Ledger(ctx, account, recent) {
		read++
		if err != nil || read > maxUnattributedCalls {
			return found, err
		}
		if line.Kind != "usage" || len(line.Entities) == 0 {
			continue
		}
		found.calls++
		if name := strconv.Quote(line.Entities[0]); len(found.names) < maxUnknownNamed && !slices.Contains(found.names, name) {
			found.names = append(found.names, name)
		}
	}
	return found, nil
}

func (u unknownCalls) String() string {
	const format = "At least %s in the last %d days could not be charged to any customer or team. None of the IDs that were sent, such as %s, exist in this account."
	return fmt.Sprintf(format, cli.Count(u.calls, "call"), unattributedDays, strings.Join(u.names, ", "))
}
