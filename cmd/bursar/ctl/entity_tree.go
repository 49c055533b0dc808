package ctl

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"iter"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/apply"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/cmd/bursar/node"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// maxDrawnRows is how many rows are drawn as a tree. More rows are listed, because it would take
// too many requests to find the entities between them.
const maxDrawnRows = 500

type treeCmd struct {
	Account        string   `arg:"" help:"ID of the account."`
	Rows           string   `help:"What to list: 'entities' shows each entity and how much it can spend, and 'budgets' shows each budget. Default: entities, or budgets if the output is JSON or piped." enum:"entities,budgets," default:"" placeholder:"ROWS"`
	EntityTypes    []string `help:"Only entities of these types." placeholder:"TYPE"`
	Capabilities   []string `help:"Only these metrics." placeholder:"METRIC"`
	Search         string   `help:"Only entities with this text in their ID or name." placeholder:"TEXT"`
	Subtree        string   `help:"Only this entity and its descendants." placeholder:"ENTITY"`
	Depth          *int     `help:"How many levels to show below --subtree or the account's root. Default: all." placeholder:"N"`
	MinUtilization string   `help:"Only rows with at least this utilization, such as 0.8 or 80%." placeholder:"RATIO"`
	Scope          string   `help:"Which budgets to show: all, scoped or unscoped. A scoped budget covers only part of an entity's calls, such as a user's calls in one project." enum:"all,unscoped,scoped" default:"all"`
	SortBy         string   `help:"Show a sorted list instead of a tree. Sort by utilization, used, limit, id or created_at." enum:"utilization,used,limit,id,created_at," default:"" placeholder:"FIELD"`
	Order          string   `help:"Sort order: asc or desc." enum:"asc,desc," default:"" placeholder:"ORDER"`
	Limit          int      `help:"Maximum rows; 0 for all." default:"0" placeholder:"N"`
	cli.AdminFlags
}

// treeRow is a row of the tree. It has no balance if it only leads to other entities.
type treeRow struct {
	id, kind, name string
	parent         *string
	indent         int
	balance        *balanceRow
	utilization    *float64
	spending       client.Spending
	movedAt        *time.Time
}

// of makes a column for tree rows from one for balances.
func of(f func(balanceRow) string) func(treeRow) string {
	return func(r treeRow) string {
		if r.balance == nil {
			return ""
		}
		return f(*r.balance)
	}
}

var treeColumns = []cli.Column[treeRow]{
	{Title: "ENTITY", Cell: func(r treeRow) string { return strings.Repeat("  ", r.indent) + r.id }},
	{Title: "TYPE", Cell: func(r treeRow) string { return r.kind }},
	{Title: "NAME", Cell: func(r treeRow) string { return r.name }},
	{Title: "METRIC", Cell: of(func(b balanceRow) string { return apply.WithModels(b.Capability, b.Models) })},
	{Title: "SCOPE", Cell: of(func(b balanceRow) string { return strings.Join(b.Scope, ",") })},
	{Title: "EVERY", Cell: of(func(b balanceRow) string { return describeCadence(b.Cadence) })},
	{Title: "LIMIT", Number: true, Cell: of(treeLimit)},
	{Title: "USED", Number: true, Cell: of(treeUsed)},
	{Title: "UNIT", Cell: of(func(b balanceRow) string { return b.capability.Unit })},
	{Title: "USED %", Number: true, Cell: func(r treeRow) string { return percent(r.utilization) }},
}

// entityRowColumns are for the rows of entities, whose amounts are of the billing period or the month.
// The percentage is that of the fullest budget, which may have another period.
var entityRowColumns = []cli.Column[treeRow]{
	treeColumns[0], treeColumns[1], treeColumns[2],
	{Title: "METRIC", Cell: of(func(b balanceRow) string { return b.Capability })},
	{Title: "SCOPE", Optional: true, Cell: of(func(b balanceRow) string { return strings.Join(b.Scope, ",") })},
	{Title: "PERIOD", Cell: of(func(b balanceRow) string { return b.Cadence.Period() })},
	{Title: "USED", Number: true, Cell: of(func(b balanceRow) string { return b.amount(b.Used) })},
	{Title: "LIMIT", Number: true, Cell: of(ownLimit)},
	{Title: "USED %", Number: true, Cell: func(r treeRow) string { return percent(r.utilization) }},
	{Title: "CAN SPEND", Number: true, Cell: describeSpendable},
	{Title: "LIMITED BY", Cell: describeLimiting},
	{Title: "NOTE", Optional: true, Cell: describeNotes},
}

// describeNotes says why a row's usage may be more than its parent's, or why its percentage is not of that usage.
func describeNotes(r treeRow) string {
	var notes []string
	if b := r.balance; b != nil && b.Limit == nil && r.utilization != nil {
		notes = append(notes, "the percentage is of a budget with another period")
	}
	if r.movedAt != nil {
		notes = append(notes, "moved here "+r.movedAt.UTC().Format(time.RFC3339)+", so its usage may include calls from before the move")
	}
	if b := r.balance; b != nil && b.CountsFrom != nil {
		notes = append(notes, "the limit counts only usage since "+b.CountsFrom.UTC().Format(time.RFC3339))
	}
	if b := r.balance; b != nil && b.Counting {
		notes = append(notes, "earlier usage is still being counted")
	}
	return strings.Join(notes, ". ")
}

func ownLimit(b balanceRow) string {
	if b.Limit == nil {
		return ""
	}
	return b.amount(*b.Limit)
}

func describeSpendable(r treeRow) string {
	if r.balance == nil {
		return ""
	}
	return cli.FormatLimit(r.spending.Spendable, r.balance.capability.Decimals)
}

// describeLimiting names the budget that decides what a row's entity can spend.
func describeLimiting(r treeRow) string {
	by := r.spending.LimitedBy
	if by == nil {
		return ""
	}
	name := cmp.Or(by.Subject, by.Entity)
	if by.Capability != r.balance.Capability {
		name += " (" + by.Capability + ")"
	}
	if by.Unallocated {
		name += " (unallocated)"
	}
	return name
}

// treeLimit is a budget's limit. That of a budget with credits is a sum since its first grant, as its usage is.
func treeLimit(b balanceRow) string {
	if b.CreditRemaining != nil {
		return "prepaid"
	}
	return cli.FormatLimit(b.Limit, b.capability.Decimals)
}

// treeUsed is a budget's usage, or the balance of its credits.
func treeUsed(b balanceRow) string {
	if b.CreditRemaining != nil {
		return describeCredits(client.CreditBalance{CreditRemaining: b.CreditRemaining, Overdraft: b.Overdraft}, b.amount)
	}
	return b.amount(b.Used)
}

func percent(ratio *float64) string {
	if ratio == nil {
		return ""
	}
	return strconv.FormatFloat(*ratio*100, 'f', 1, 64)
}

func (c *treeCmd) Run(ctx context.Context, k *kong.Context) error {
	if c.Depth != nil && *c.Depth < 0 || c.Limit < 0 {
		return cli.UsageError{Err: message.New("--depth and --limit cannot be negative.")}
	}
	c.readUtilization(k.Stderr)
	filter := client.TreeFilter{
		EntityTypes: c.EntityTypes, Capabilities: c.Capabilities, Search: c.Search, Subtree: c.Subtree, Depth: c.Depth,
		MinUtilization: c.MinUtilization, Scope: c.Scope, SortBy: c.SortBy, Order: c.Order,
	}
	return c.With(k, func(s *cli.Conn) error {
		isForPerson := c.Rows == "" && s.Format != cli.OutputJSON && node.IsTerminal(s.Out) // scripts read the budgets
		if c.Rows == "entities" || isForPerson {
			return printTree(ctx, c, s, s.EntityTree(ctx, c.Account, filter), entityRowColumns, func(r client.EntityRow) treeRow {
				row := budgetRow(ctx, s, &r.TreeRow)
				row.spending = r.Spending
				return row
			})
		}
		return printTree(ctx, c, s, s.Tree(ctx, c.Account, filter), treeColumns, func(r client.TreeRow) treeRow { return budgetRow(ctx, s, &r) })
	})
}

// printTree draws rows as a tree, or lists them if they are sorted or many.
func printTree[T any](ctx context.Context, c *treeCmd, s *cli.Conn, pages iter.Seq2[T, error], columns []cli.Column[treeRow], row func(T) treeRow) error {
	all, cut, err := cli.FirstOf(s, pages, c.Limit)
	if err != nil {
		return err
	}
	if s.Format == cli.OutputJSON || c.SortBy != "" || c.Order != "" || len(all) > maxDrawnRows {
		return cli.TableOf(s, columns, row).Part(all, cut, nil)
	}
	t := &drawing{budgets: map[string][]treeRow{}, entities: map[string]client.Entity{}, children: map[string][]string{}}
	if err := t.collect(ctx, s, c.Account, c.Subtree, cli.Mapped(all, row)); err != nil {
		return err
	}
	return cli.Table(s, columns).List(t.rows(), nil)
}

func budgetRow(ctx context.Context, s *cli.Conn, r *client.TreeRow) treeRow {
	return treeRow{
		id: r.ID, kind: r.Type, name: r.Name, parent: r.Parent, utilization: r.Utilization, movedAt: r.MovedAt,
		balance: &balanceRow{Balance: r.Balance, capability: s.Decimals(ctx, r.Capability)},
	}
}

// drawing is a tree that is put together from rows in another order.
type drawing struct {
	budgets  map[string][]treeRow     // by entity
	entities map[string]client.Entity // those with budgets, and all entities above them
	children map[string][]string
	tops     []string
}

// collect takes in the rows, and reads the entities without budgets above them, up to top.
func (d *drawing) collect(ctx context.Context, s *cli.Conn, account, top string, all []treeRow) error {
	for _, r := range all {
		d.budgets[r.id] = append(d.budgets[r.id], r)
		d.entities[r.id] = client.Entity{ID: r.id, Type: r.kind, Parent: r.parent, Name: r.name}
	}
	for _, id := range sorting.Keys(d.budgets) {
		for e := d.entities[id]; e.ID != top && e.Parent != nil; {
			above, known := d.entities[*e.Parent]
			if known {
				break
			}
			above, err := s.Entity(ctx, account, *e.Parent)
			if err != nil {
				return err
			}
			d.entities[above.ID] = above
			e = above
		}
	}
	for id, e := range d.entities {
		if id == top || e.Parent == nil {
			d.tops = append(d.tops, id)
		} else {
			d.children[*e.Parent] = append(d.children[*e.Parent], id)
		}
	}
	return nil
}

// rows lists the tree, parents before children, siblings by id.
func (d *drawing) rows() []treeRow {
	var rows []treeRow
	var visit func(ids []string, indent int)
	visit = func(ids []string, indent int) {
		sorting.Strings(ids)
		for _, id := range ids {
			budgets := d.budgets[id]
			sorting.StablyBy(budgets, func(a, b treeRow) int {
				return cmp.Compare(a.balance.Capability, b.balance.Capability)
			})
			if len(budgets) == 0 {
				e := d.entities[id]
				budgets = []treeRow{{id: e.ID, kind: e.Type, name: e.Name}}
			}
			for _, r := range budgets {
				r.indent = indent
				rows = append(rows, r)
			}
			visit(d.children[id], indent+1)
		}
	}
	visit(d.tops, 0)
	return rows
}

// readUtilization turns a percentage into the API's ratio, and warns of a ratio that looks like a percentage.
func (c *treeCmd) readUtilization(stderr io.Writer) {
	number, isPercent := strings.CutSuffix(c.MinUtilization, "%")
	n, err := cli.ParseAmount(number, 2)
	switch {
	case err != nil: // the cluster says what is wrong
	case isPercent:
		c.MinUtilization = cli.FormatAmount(n, 4)
	case n >= 5_00:
		fmt.Fprintf(stderr, "warning: --min-utilization %s means %[1]s times the limit; for a percentage, write %[1]s%%\n", number)
	}
}
