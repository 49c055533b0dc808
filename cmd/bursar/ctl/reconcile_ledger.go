package ctl

import (
	"context"
	"time"

	"github.com/bursar-dev/bursar/admin/bill"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// remoteLedger is a bill.Ledger by the API. The bill stays on this machine, so it may have any size.
type remoteLedger struct{ *comparison }

func (l remoteLedger) Hours(ctx context.Context, from, to int64, byProvider bool, visit func(bill.Usage) error) error {
	f := client.UsageFilter{Bucket: "hour", GroupBy: []string{"model"}, Entity: l.cmd.Entity}
	f.From, f.To = time.UnixMilli(from), time.UnixMilli(to)
	if byProvider {
		f.GroupBy = append(f.GroupBy, "provider")
	}
	l.progress.Step("Adding up the ledger")
	for sum, err := range l.conn.Usage(ctx, l.cmd.Account, f) {
		if err != nil {
			return err
		}
		u := bill.Usage{At: sum.Bucket.UnixMilli(), Events: sum.Events, Amounts: sum.Usage}
		u.Provider, u.Model = cli.TextOf(sum.Group["provider"]), cli.TextOf(sum.Group["model"])
		if err := visit(u); err != nil {
			return err
		}
	}
	return nil
}

func (l remoteLedger) Lines(ctx context.Context, from, to int64, visit func(bill.Usage) error) error {
	f := client.LedgerFilter{Entity: l.cmd.Entity, From: time.UnixMilli(from), To: time.UnixMilli(to)}
	l.progress.Step("Reading the ledger from %s", f.From.UTC().Format(time.RFC3339))
	for line, err := range l.conn.StreamLedger(ctx, l.cmd.Account, f) {
		if err != nil {
			return err
		}
		for model, amounts := range line.UsageByModel() {
			u := bill.Usage{At: line.At.UnixMilli(), Provider: line.Metadata[schema.MetadataProvider], Model: model, Amounts: amounts}
			if err := visit(u); err != nil {
				return err
			}
		}
	}
	return nil
}

func (l remoteLedger) DroppedUntil(ctx context.Context) (int64, error) {
	kept, err := l.conn.Retention(ctx, l.cmd.Account)
	if err != nil || kept.DroppedUntil == nil {
		return 0, err
	}
	return kept.DroppedUntil.UnixMilli(), nil
}

func (l remoteLedger) Decimals(ctx context.Context, capability string) (int, error) {
	known, err := l.conn.CapabilityByID(ctx, capability)
	return known.Decimals, err
}

// compares reports whether a line is of a call that the bill is for.
func (rc *comparison) compares(l *client.LedgerLine) bool {
	_, isBooked := l.Usage[schema.CapBookedUSD]
	return !isBooked && rc.Sheet.Coverage.Covers(bill.Usage{Provider: l.Metadata[schema.MetadataProvider]})
}
