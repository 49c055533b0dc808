package ctl

import (
	"context"
	"fmt"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// correctionFlags are the flags of every command that corrects events.
type correctionFlags struct {
	Reason string `help:"Reason, recorded on the new ledger line." placeholder:"TEXT"`
	DryRun bool   `help:"Show the result without changing anything."`
	cli.AdminFlags
}

var adjustmentColumns = []cli.Column[adjustmentRow]{
	{Title: "EVENT", Cell: func(r adjustmentRow) string { return r.EventID }},
	{Title: "KIND", Cell: func(r adjustmentRow) string { return r.Kind }},
	{Title: "LINE", Cell: func(r adjustmentRow) string { return number(r.Seq) }},
	{Title: "COUNTS AS", Cell: func(r adjustmentRow) string { return r.usage }},
	{Title: "REASON", Cell: func(r adjustmentRow) string { return r.Reason }},
}

type adjustmentRow struct {
	client.Adjustment
	usage string
}

func number(n *uint64) string {
	if n == nil {
		return ""
	}
	return fmt.Sprint(*n)
}

// adjust sends one correction and shows what the event counts as.
func (c *correctionFlags) adjust(ctx context.Context, s *cli.Conn, account string, x client.Adjustment) error {
	x.Reason, x.DryRun = c.Reason, c.DryRun
	row := func(x client.Adjustment) adjustmentRow { return adjustmentRow{x, usageText(ctx, s, x.CountsAs)} }
	return cli.TableOf(s, adjustmentColumns, row).One(s.Adjust(ctx, account, x))
}

type ledgerVoidCmd struct {
	Account string `arg:"" help:"ID of the account."`
	Event   string `arg:"" help:"ID of the event."`
	Seq     uint64 `help:"Sequence number of the event's ledger line. Needed only if two events have the same ID." env:"-" placeholder:"N"`
	ID      string `help:"Idempotency key: a correction with the same ID takes effect only once." placeholder:"ID"`
	correctionFlags
}

// Run implements kong's command.
func (c *ledgerVoidCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		return c.adjust(ctx, s, c.Account, client.Adjustment{ID: c.ID, EventID: c.Event, EventSeq: c.Seq, Kind: "void"})
	})
}

type ledgerAdjustCmd struct {
	Account string            `arg:"" help:"ID of the account."`
	Event   string            `arg:"" help:"ID of the event."`
	Seq     uint64            `help:"Sequence number of the event's ledger line. Needed only if two events have the same ID." env:"-" placeholder:"N"`
	Usage   map[string]string `short:"u" mapsep:"," required:"" help:"The event's correct amounts, such as tokens=1200 or usd=0.25. Metrics that you leave out are not changed." placeholder:"METRIC=AMOUNT"`
	ID      string            `help:"Idempotency key: a correction with the same ID takes effect only once." placeholder:"ID"`
	correctionFlags
}

// Run implements kong's command.
func (c *ledgerAdjustCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		x := client.Adjustment{ID: c.ID, EventID: c.Event, EventSeq: c.Seq, Kind: "adjust", Usage: map[string]int64{}}
		for _, id := range sorting.Keys(c.Usage) {
			capability, err := s.CapabilityByID(ctx, id)
			if err != nil {
				return err
			}
			n, err := cli.ParseAmount(c.Usage[id], capability.Decimals)
			if err != nil {
				return cli.UsageError{Err: fmt.Errorf("--usage %s: %w", id, err)}
			}
			x.Usage[id] = n
		}
		return c.adjust(ctx, s, c.Account, x)
	})
}

// ledgerRepriceCmd computes the price of one event again, or of all events of a model.
type ledgerRepriceCmd struct {
	Account string     `arg:"" help:"ID of the account."`
	Event   string     `help:"Only this event, even if its cost was adjusted by hand." xor:"which" required:"" placeholder:"ID"`
	Model   string     `help:"Reprice all events of this model, except those whose cost was adjusted by hand." xor:"which" required:""`
	From    cli.Moment `help:"Only events at or after this time. Default: those of every month." placeholder:"TIME"`
	To      cli.Moment `help:"Only events before this time." placeholder:"TIME"`
	Version uint64     `help:"Price book version. Default: the one in effect at each event's time." placeholder:"N"`
	correctionFlags
}

var repricedColumns = []cli.Column[client.RepricedEvent]{
	{Title: "EVENT", Cell: func(r client.RepricedEvent) string { return r.EventID }},
	{Title: "FROM USD", Number: true, Cell: func(r client.RepricedEvent) string { return cli.FormatAmount(r.From, usdDecimals) }},
	{Title: "TO USD", Number: true, Cell: func(r client.RepricedEvent) string { return cli.FormatAmount(r.To, usdDecimals) }},
}

// usdDecimals are those of the built-in capability usd.
const usdDecimals = 9

// Run implements kong's command.
func (c *ledgerRepriceCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		if c.Event != "" {
			return c.adjust(ctx, s, c.Account, client.Adjustment{EventID: c.Event, Kind: "reprice", PriceVersion: c.Version})
		}
		shown := cli.NewProgress(k.Stderr)
		defer shown.Done()
		q := client.Repricing{Model: c.Model, PriceVersion: c.Version, Reason: c.Reason, DryRun: c.DryRun, From: orUnset(c.From.Time), To: orUnset(c.To.Time)}
		events := []client.RepricedEvent{}
		looked := 0
		kept := 0
		for {
			page, err := s.Reprice(ctx, c.Account, q)
			if err != nil {
				return message.New("Repricing stopped after %s: %w", cli.Count(looked, "event"), err)
			}
			events, looked = append(events, page.Items...), looked+page.Looked
			kept += page.Kept
			shown.Step("checked %d events so far, found %d to reprice", looked, len(events))
			if page.Next == nil {
				break
			}
			q.After = *page.Next
		}
		shown.Done()
		return c.report(s, events, looked, kept)
	})
}

func (c *ledgerRepriceCmd) report(s *cli.Conn, events []client.RepricedEvent, looked, kept int) error {
	if s.Format == cli.OutputJSON {
		return cli.WriteJSON(s.Out, map[string]any{"items": events, "looked": looked, "kept": kept, "dry_run": c.DryRun})
	}
	if err := cli.WriteTable(s.Out, repricedColumns, events); err != nil {
		return err
	}
	var from, to int64
	for _, e := range events {
		from, to = from+e.From, to+e.To
	}
	done := "repriced"
	if c.DryRun {
		done = "would be repriced"
	}
	oldCost, newCost := cli.FormatAmount(from, usdDecimals), cli.FormatAmount(to, usdDecimals)
	_, err := fmt.Fprintf(s.Out, "%d of %s %s. Their new cost is $%s, instead of $%s.\n", len(events), cli.Count(looked, "event"), done, newCost, oldCost)
	if err == nil && kept > 0 {
		_, err = fmt.Fprintf(s.Out, "Repricing leaves %s whose cost was corrected by hand. To reprice such an event, name it with --event.\n", cli.Count(kept, "event"))
	}
	return err
}

func orUnset(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	return &t
}

type creditRefundCmd struct {
	Account string `arg:"" help:"ID of the account."`
	Event   string `arg:"" help:"ID of the event."`
	Seq     uint64 `help:"Sequence number of the event's ledger line. Needed only if two events have the same ID." env:"-" placeholder:"N"`
	Reason  string `help:"Reason, recorded on the new ledger line." placeholder:"TEXT"`
	cli.AdminFlags
}

// Run implements kong's command.
func (c *creditRefundCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		refund, err := s.Refund(ctx, c.Account, client.Refund{EventID: c.Event, EventSeq: c.Seq, Reason: c.Reason})
		if len(refund.Lapsed) > 0 {
			const lapsed = "warning: The refund of %s cannot be spent, because the credit grant that paid for the call has ended. To give new credits, use bursar credit grant.\n"
			fmt.Fprintf(s.Warnings, lapsed, usageText(ctx, s, refund.Lapsed))
		}
		if refund.Repeated {
			fmt.Fprintln(s.Warnings, "warning: this event had been refunded before, so nothing has changed")
		}
		return cli.Table(s, []cli.Column[client.Refund]{
			{Title: "EVENT", Cell: func(r client.Refund) string { return r.EventID }},
			{Title: "REFUNDED", Cell: func(r client.Refund) string { return usageText(ctx, s, r.Refunded) }},
		}).One(refund, err)
	})
}
