package ctl

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/apply"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/message"
)

// A provider's budget is an account's own budget for one value of client.SubjectProvider.
type providerBudgetFlags struct {
	Budget string `names:"-" env:"-" help:"Limit an account's spend with this provider, such as usd=500/month. At the limit, calls go to the next provider. Give 'none' to remove the budget, or omit this flag to keep it." placeholder:"METRIC=LIMIT/PERIOD"`

	BudgetAccount string `names:"-" env:"-" help:"Account that the budget applies to. Not needed if you give --account, or if there is only one account." placeholder:"ID"`
}

// budgetsAt selects an account's budgets at a provider.
func budgetsAt(account, id string) client.AssignmentFilter {
	return client.AssignmentFilter{Entity: account, Subject: client.SubjectProvider + ":" + id}
}

// budgetAccount returns the named account, or else the only one.
func budgetAccount(ctx context.Context, s *cli.Conn, named string) (string, error) {
	if named != "" {
		return named, nil
	}
	var only string
	for account, err := range s.Accounts(ctx) {
		if err != nil {
			return "", err
		}
		if only != "" {
			return "", errWhoseBudget
		}
		only = account.ID
	}
	if only == "" {
		return "", errWhoseBudget
	}
	return only, nil
}

var errWhoseBudget = cli.UsageError{Err: message.New("A provider's budget applies to one account. Say which account with --budget-account.")}

// putWithBudget writes the provider and then its budget. Without another flag it writes only the budget, which an
// account's admin may do for a provider of the cluster.
func (c *providerSetCmd) putWithBudget(ctx context.Context, s *cli.Conn, x client.Provider, removals []string) error {
	account, err := budgetAccount(ctx, s, cmp.Or(c.BudgetAccount, c.Account))
	if err != nil {
		return err
	}
	if c.Account != "" && account != c.Account {
		return cli.UsageError{Err: message.New("This provider serves only the account given in --account, so it cannot have a budget for another account. Leave out --budget-account.")}
	}
	change, err := planProviderBudget(ctx, s, account, c.ID, c.Budget, removals)
	if err != nil {
		return err
	}
	e := s.Changes.Edit
	changesProvider := !s.Changes.Keeps() || len(e.Named)+len(e.Removals) > 0
	if changesProvider {
		if x, err = s.PutProvider(ctx, c.Account, x); err != nil {
			return err
		}
	}
	s.Changes.EndEdit()
	if err := changeProviderBudget(ctx, s, account, change); err != nil {
		return fmt.Errorf("the budget of %s: %w", c.ID, err)
	}
	if changesProvider {
		return cli.Table(s, providerColumnsIn(ctx, s, account)).One(x, nil)
	}
	if change.isNew() && len(change.removed) == 0 {
		warnOfUnknownProvider(ctx, s, account, c.ID)
	}
	return assignmentTable(ctx, s).All(s.Assignments(ctx, account, budgetsAt(account, c.ID)))
}

// providerBudgetChange is what --budget does to the budgets that an account has at a provider.
type providerBudgetChange struct {
	// put is nil if all budgets are removed.
	put *client.Assignment
	// removed is deleted after put is written, so that the provider is never without a limit in between.
	removed []client.Assignment
}

// planProviderBudget returns the change that --budget and --remove ask for. A budget that only gets another limit keeps its
// count and options. Any other is added.
func planProviderBudget(ctx context.Context, s *cli.Conn, account, id, flag string, removals []string) (providerBudgetChange, error) {
	at := budgetsAt(account, id)
	removed, err := s.BudgetsToRemove(ctx, account, at, removals)
	if err != nil || flag == "" {
		return providerBudgetChange{removed: removed}, err
	}
	stored, err := client.Collect(s.Assignments(ctx, account, at))
	if err != nil {
		return providerBudgetChange{}, err
	}
	isOfDefault := func(a client.Assignment) bool { return a.Default != "" }
	if flag == "none" {
		return providerBudgetChange{removed: slices.DeleteFunc(stored, isOfDefault)}, nil
	}
	budgets, err := s.ParseBudgets(ctx, []string{flag})
	if err != nil {
		return providerBudgetChange{}, err
	}
	b := budgets[0]
	put := client.Assignment{Entity: account, Subject: at.Subject, Capability: b.Capability, Cadence: b.Cadence, Models: b.Models, Limit: b.Limit}
	isAlike := func(a client.Assignment) bool { return apply.KindOfBudget(&a) == apply.KindOfBudget(&put) }
	if i := slices.IndexFunc(stored, isAlike); i >= 0 {
		put = stored[i]
		put.Limit = b.Limit
	}
	return providerBudgetChange{put: &put, removed: slices.DeleteFunc(removed, isAlike)}, nil
}

// isNew reports whether the change makes a budget.
func (c providerBudgetChange) isNew() bool { return c.put != nil && c.put.ID == "" }

func changeProviderBudget(ctx context.Context, s *cli.Conn, account string, c providerBudgetChange) error {
	if c.put != nil {
		s.Changes.Assumed = deletionsOf(account, c.removed) // or the warnings would say that those still refuse calls
		_, err := apply.PutBudgets(s, ctx, account, []client.Assignment{*c.put})
		s.Changes.Assumed = nil
		if err != nil {
			return err
		}
	}
	if c.isNew() {
		fmt.Fprintf(s.Warnings, "note: The budget counts only the calls of the account %s.\n", account)
	}
	return deleteBudgets(ctx, s, account, c.removed)
}

func deleteBudgets(ctx context.Context, s *cli.Conn, account string, budgets []client.Assignment) error {
	for _, a := range budgets {
		if err := s.DeleteAssignment(ctx, account, a.ID); err != nil {
			return err
		}
	}
	return nil
}

func deletionsOf(account string, budgets []client.Assignment) (writes []client.Write) {
	for _, a := range budgets {
		path := "/v1/accounts/" + url.PathEscape(account) + "/assignments/" + url.PathEscape(a.ID)
		writes = append(writes, client.Write{Method: http.MethodDelete, Path: path})
	}
	return writes
}

// warnOfUnknownProvider warns of an id that may be mistyped. It may also be that of a provider which the caller cannot list.
func warnOfUnknownProvider(ctx context.Context, s *cli.Conn, account, id string) {
	own, _ := client.Collect(s.Providers(ctx, account))
	shared, _ := client.Collect(s.Providers(ctx, ""))
	called, _ := client.Collect(s.ProviderHealth(ctx, account))
	isListed := slices.ContainsFunc(append(own, shared...), func(p client.Provider) bool { return p.ID == id })
	wasCalled := slices.ContainsFunc(called, func(h client.ProviderHealth) bool { return h.Provider == id })
	if !isListed && !wasCalled {
		fmt.Fprintf(s.Warnings, "warning: The budget was saved, but the provider %s does not exist or is not visible to you. Check the provider ID. If it is wrong, the budget has no effect.\n", id)
	}
}

// providerColumnsIn adds to providerColumns what is left of an account's budgets, if the caller can read them.
func providerColumnsIn(ctx context.Context, s *cli.Conn, account string) []cli.Column[client.Provider] {
	if account == "" {
		return providerColumns
	}
	left := func(p client.Provider) string {
		var texts []string
		for b, err := range s.Balances(ctx, account, budgetsAt(account, p.ID)) {
			if err != nil {
				return "?"
			}
			if b.Limit == nil || b.Available == nil {
				continue
			}
			amount := func(n int64) string {
				return client.FormatAmount(b.Capability, n, s.Decimals(ctx, b.Capability).Decimals)
			}
			texts = append(texts, amount(*b.Available)+" of "+amount(*b.Limit)+"/"+b.Cadence.Period())
		}
		return strings.Join(texts, ", ")
	}
	return append(slices.Clone(providerColumns), cli.Column[client.Provider]{Title: "BUDGET LEFT", Cell: left})
}
