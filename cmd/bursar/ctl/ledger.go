package ctl

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/apply"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

type ledgerCmd struct {
	List         ledgerListCmd         `cmd:"" help:"List an account's ledger, newest first."`
	Export       ledgerExportCmd       `cmd:"" help:"Write a ledger to a file: Parquet, CSV or NDJSON."`
	Rejected     ledgerRejectedCmd     `cmd:"" help:"List rejected events, which are not in the ledger."`
	Unattributed ledgerUnattributedCmd `cmd:"" help:"List the team, customer and other entity IDs that appear in usage events but do not exist in Bursar. Shows the total usage for each ID."`
	Void         ledgerVoidCmd         `cmd:"" help:"Cancel a usage event by adding a ledger line that reverses it."`
	Adjust       ledgerAdjustCmd       `cmd:"" help:"Correct a usage event's amounts by adding a correction to the ledger."`
	Reprice      ledgerRepriceCmd      `cmd:"" help:"Recalculate the cost of past usage events from the price book, and add corrections to the ledger."`
	Book         ledgerBookCmd         `cmd:"" help:"Add a manual entry to the ledger, to record a fee or a refund, or to move spend between teams or people."`
	Entries      ledgerEntriesCmd      `cmd:"" help:"List manual entries, newest first."`
	Reverse      ledgerReverseCmd      `cmd:"" help:"Reverse a manual entry."`
	Segments     ledgerSegmentsCmd     `cmd:"" help:"List the files that store an account's older ledger lines."`
	WriteOff     ledgerWriteOffCmd     `cmd:"" help:"Mark a ledger file as permanently lost, so that the rest of the ledger can be read again."`
	SQL          LedgerSQLCmd          `cmd:"" name:"sql" help:"Print SQL views for querying the ledger's archive in ClickHouse or DuckDB."`
	Verify       LedgerVerifyCmd       `cmd:"" help:"Check the ledger's integrity, and report any balances, totals or statements that do not match the ledger."`
}

// ledgerListCmd shows lines. Its --output has the formats that the server streams, too.
type ledgerListCmd struct {
	Account      string      `arg:"" help:"ID of the account."`
	Entity       string      `help:"Only for this entity and its descendants."`
	Key          string      `help:"Only for this key." placeholder:"ID"`
	Model        string      `help:"Only events that used this model."`
	Member       string      `help:"Only for this member."`
	Subject      cli.Subject `help:"Only for this end user, session or tag, such as end_user:u-17." placeholder:"NAME:VALUE"`
	Capability   string      `help:"Only lines that used this metric."`
	EventID      string      `aliases:"request-id" help:"Only this event. For a gateway call, the event ID is its Bursar-Request-Id header." placeholder:"ID"`
	Unattributed bool        `help:"Only events that could not be attributed to any existing team, customer or other entity."`
	Unpriced     bool        `help:"Only events that had no price for their model or for part of their usage."`
	Uncertain    bool        `help:"Only events whose cost may differ from the provider's bill."`
	Basis        string      `help:"Only events whose usage came from this source: 'told' (reported by the provider), 'counted' (estimated by Bursar) or 'held' (the amount reserved before the call)." enum:",told,counted,held" default:"" placeholder:"BASIS"`
	OldestFirst  bool        `help:"Oldest first."`
	ExactText    bool        `env:"-" help:"In CSV, write text unchanged. By default, text that a spreadsheet would run as a formula is prefixed with an apostrophe."`
	Parts        bool        `help:"For a call that used several models, show each model's usage below the call's total. Only for table output."`
	rangeFlags

	Admin  []string `help:"Control plane URL of a node; repeatable." env:"BURSAR_ADMIN" default:"http://127.0.0.1:7080" placeholder:"URL"`
	Output string   `short:"o" help:"Output format: table or json (up to --limit lines), or csv or ndjson (all lines, streamed)." env:"BURSAR_OUTPUT" enum:"table,json,csv,ndjson" default:"table"`
	cli.TokenFlags
}

type ledgerRow struct {
	client.LedgerLine
	usage string
}

var ledgerColumns = []cli.Column[ledgerRow]{
	{Title: "SEQ", Number: true, Cell: func(r ledgerRow) string { return strconv.FormatUint(r.Seq, 10) }},
	{Title: "AT", Cell: func(r ledgerRow) string { return r.At.UTC().Format(time.RFC3339) }},
	{Title: "EVENT", Cell: func(r ledgerRow) string { return r.EventID }},
	{Title: "ENTITIES", Cell: func(r ledgerRow) string { return strings.Join(callers(r.LedgerLine), ",") }},
	{Title: "MODEL", Cell: func(r ledgerRow) string { return strings.Join(models(r.LedgerLine), ",") }},
	{Title: "USAGE", Cell: func(r ledgerRow) string { return r.usage }},
	{Title: "NODE", Cell: func(r ledgerRow) string { return r.Node }},
	{Title: "FLAGS", Cell: func(r ledgerRow) string { return marks(r.LedgerLine) }},
}

// callers returns the entities that a call named, or else the one that its key is for.
func callers(l client.LedgerLine) []string {
	if len(l.Entities) == 0 && len(l.Chain) > 1 {
		return l.Chain[1:2]
	}
	return l.Entities
}

// models returns the model of a line, and then the other ones of its parts.
func models(l client.LedgerLine) []string {
	all := []string{cli.TextOf(l.Model)}
	for _, p := range l.Parts {
		if !slices.Contains(all, p.Model) {
			all = append(all, p.Model)
		}
	}
	return all
}

func marks(l client.LedgerLine) string {
	var m []string
	if l.Kind != schema.KindUsage {
		m = append(m, l.Kind)
	}
	if l.Overage {
		m = append(m, "overage")
	}
	if l.Late {
		m = append(m, "late")
	}
	if l.Unpriced {
		m = append(m, "unpriced")
	}
	if len(l.Uncertain) > 0 {
		m = append(m, "uncertain("+strings.Join(l.Uncertain, " ")+")")
	}
	if l.CostStated {
		m = append(m, "stated")
	}
	if l.Unattributed {
		m = append(m, "unattributed")
	}
	switch l.Basis {
	case client.BasisCounted:
		m = append(m, "estimated")
	case client.BasisHeld:
		m = append(m, "reserved")
	}
	return strings.Join(m, ",")
}

// usageText writes amounts by capability, as a person writes them.
func usageText(ctx context.Context, s *cli.Conn, usage map[string]int64) string {
	parts := make([]string, 0, len(usage))
	for _, id := range sorting.Keys(usage) {
		parts = append(parts, id+"="+cli.FormatAmount(usage[id], s.Decimals(ctx, id).Decimals))
	}
	return strings.Join(parts, " ")
}

func (c *ledgerListCmd) Run(ctx context.Context, k *kong.Context) error {
	return cli.WithAdmin(c.Admin, &c.TokenFlags, c.Output, k, func(s *cli.Conn) error {
		f := client.LedgerFilter{
			Entity: c.Entity, Key: keyID(c.Key), Model: c.Model, Capability: c.Capability, EventID: c.EventID,
			Member: c.Member, Subject: string(c.Subject), From: c.From.Time, To: c.To.Time, Unattributed: c.Unattributed, Unpriced: c.Unpriced, Uncertain: c.Uncertain, Basis: c.Basis, OldestFirst: c.OldestFirst,
			ExactText: c.ExactText,
		}
		apply.NoteWriteOffs(ctx, s, k.Stderr, c.Account, f)
		switch c.Output {
		case cli.OutputCSV:
			return s.ExportLedger(ctx, c.Account, f, client.CSV, s.Out)
		case cli.OutputNDJSON:
			return s.ExportLedger(ctx, c.Account, f, client.NDJSON, s.Out)
		}
		row := func(l client.LedgerLine) ledgerRow {
			var usage strings.Builder
			usage.WriteString(usageText(ctx, s, l.Usage))
			for _, p := range l.Parts {
				if c.Parts && len(p.Usage) > 0 {
					usage.WriteString(" [" + p.Model + ": " + usageText(ctx, s, p.Usage) + "]")
				}
			}
			return ledgerRow{LedgerLine: l, usage: usage.String()}
		}
		if c.EventID != "" && s.Format != cli.OutputJSON {
			if err := c.printPresentAmounts(ctx, s); err != nil {
				return err
			}
		}
		return cli.TableOf(s, ledgerColumns, row).UpTo(s.Ledger(ctx, c.Account, f), c.Limit)
	})
}

// printPresentAmounts says what a corrected event counts as, because the lines of its corrections have only differences.
func (c *ledgerListCmd) printPresentAmounts(ctx context.Context, s *cli.Conn) error {
	amounts := map[uint64]map[string]int64{} // by the event's own line, since an ID may have been used twice
	var corrected []uint64
	for l, err := range s.Ledger(ctx, c.Account, client.LedgerFilter{EventID: c.EventID, Entity: c.Entity, Member: c.Member}) {
		if err != nil {
			return err
		}
		seq := l.Seq
		if l.Corrects != nil {
			seq = *l.Corrects
			corrected = append(corrected, seq)
		}
		if amounts[seq] == nil {
			amounts[seq] = map[string]int64{}
		}
		for capability, amount := range l.Usage {
			amounts[seq][capability] += amount
		}
	}
	slices.Sort(corrected)
	for _, seq := range slices.Compact(corrected) {
		fmt.Fprintf(s.Warnings, "With its corrections, the call on line %d now counts as %s.\n", seq, usageText(ctx, s, amounts[seq]))
	}
	return nil
}

// ledgerRejectedCmd lists rejected events, which are in no ledger.
type ledgerRejectedCmd struct {
	Account string `arg:"" optional:"" help:"ID of the account. If omitted, lists events that named an unknown account."`
	Code    string `help:"Only events rejected with this code." placeholder:"CODE"`
	Limit   int    `help:"Maximum rows." default:"100" placeholder:"N"`
	cli.AdminFlags
}

var rejectedColumns = []cli.Column[client.RejectedEvent]{
	{Title: "AT", Cell: func(r client.RejectedEvent) string { return r.At.UTC().Format(time.RFC3339) }},
	{Title: "NODE", Cell: func(r client.RejectedEvent) string { return r.Node }},
	{Title: "ACCOUNT", Cell: func(r client.RejectedEvent) string { return r.Account }},
	{Title: "EVENT", Cell: func(r client.RejectedEvent) string { return r.EventID }},
	{Title: "CODE", Cell: func(r client.RejectedEvent) string { return r.Code }},
	{Title: "DETAIL", Cell: func(r client.RejectedEvent) string { return r.Detail }},
	{Title: "TOKEN", Cell: func(r client.RejectedEvent) string { return r.Token }},
}

// Run implements kong's command.
func (c *ledgerRejectedCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		var all struct {
			client.RejectedEvents
			Truncated bool `json:"truncated,omitempty"`
		}
		items, cut, err := cli.RecentOf(s, c.Limit, func(limit int) (_ []client.RejectedEvent, err error) {
			all.RejectedEvents, err = s.Rejected(ctx, c.Account, client.RejectedFilter{Code: c.Code, Limit: limit})
			return all.Items, err
		})
		if err != nil {
			return err
		}
		if all.Items, all.Truncated = items, cut; s.Format == cli.OutputJSON {
			return cli.WriteJSON(s.Out, all)
		}
		if err := cli.WriteTableInZone(s, rejectedColumns, all.Items); err != nil {
			return err
		}
		fmt.Fprintln(s.Out)
		for _, code := range sorting.Keys(all.Codes) {
			fmt.Fprintf(s.Out, "%s: %d\n", code, all.Codes[code])
		}
		for _, n := range all.Nodes {
			if n.Since == nil {
				fmt.Fprintf(s.Out, "%s did not respond, so the events that it rejected are not listed.\n", n.Node)
				continue
			}
			fmt.Fprintf(s.Out, "The counts for node %s cover events rejected since %s.\n", n.Node, cli.FormatTime(n.Since))
		}
		return nil
	})
}

// ledgerUnattributedCmd adds up the events of unknown entities.
type ledgerUnattributedCmd struct {
	Account string     `arg:"" help:"ID of the account."`
	From    cli.Moment `help:"Only events at or after this time." placeholder:"TIME"`
	To      cli.Moment `help:"Only events before this time." placeholder:"TIME"`
	cli.AdminFlags
}

// Run implements kong's command.
func (c *ledgerUnattributedCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		all, err := s.Unattributed(ctx, c.Account, client.UnattributedFilter{From: c.From.Time, To: c.To.Time})
		if err != nil {
			return err
		}
		if s.Format == cli.OutputJSON {
			return cli.WriteJSON(s.Out, all)
		}
		columns := []cli.Column[client.UnattributedSum]{
			{Title: "ENTITY", Cell: func(x client.UnattributedSum) string { return cli.TextOf(x.Entity) }},
			{Title: "EVENTS", Number: true, Cell: func(x client.UnattributedSum) string { return strconv.FormatInt(x.Events, 10) }},
			{Title: "USAGE", Cell: func(x client.UnattributedSum) string { return usageText(ctx, s, x.Usage) }},
		}
		if err := cli.WriteTable(s.Out, columns, all.Items); err != nil {
			return err
		}
		fmt.Fprintf(s.Out, "\n%s: %s\n", cli.Count(all.Events, "event"), usageText(ctx, s, all.Usage))
		return nil
	})
}
