package ledger

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"io"
	"net/http"
	"strings"

	"github.com/bursar-dev/bursar/admin/bill"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
)

// maxBillDifferences bounds the items of an answer.
const maxBillDifferences = 1_000

// maxBillBytes bounds what an uploaded bill unpacks to.
const maxBillBytes = 32 << 20

func (h *Handlers) reconciliationRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/accounts/{account}/reconciliations", ID: "reconcile", Tag: "ledger", Reads: true,
		Summary: "Compare a provider's bill with the ledger, by day and model; nothing is stored", Reach: api.OfAccount, Needs: "ledger:read"}, h.reconcile)
}

type reconcileInput struct {
	Account string `path:"account"`
	Body    client.Bill
}

func (h *Handlers) reconcile(ctx context.Context, in *reconcileInput) (*api.Response[client.Reconciliation], error) {
	release, err := h.BeginReading("reconciliations")
	if err != nil {
		return nil, err
	}
	defer release()
	zone, index, err := h.AccountZone(in.Account)
	if err != nil {
		return nil, err
	}
	b := &in.Body
	settings := bill.Settings{
		Map: b.Map, ExchangeRates: b.ExchangeRates, Aliases: b.Aliases, Only: b.Only, Tolerance: b.Tolerance,
		Delimiter: b.Delimiter, DateFormat: b.DateFormat, Decimal: b.Decimal, CostUnit: b.CostUnit, Timezone: b.Timezone,
	}
	c, wrong := settings.Comparison()
	if wrong != nil {
		return nil, invalidSetting(wrong)
	}
	ours := newStoredLedger(h.Machine(), h.Sums, in.Account)
	c.Sheet.Coverage.Providers, c.Read.MaxBytes = b.Providers, maxBillBytes
	c.Read.Units = func(id string) (int, error) { return ours.Decimals(ctx, id) }
	field, file := "csv", io.Reader(strings.NewReader(in.Body.CSV))
	if in.Body.File != "" {
		if in.Body.CSV != "" {
			return nil, api.InvalidField("file", "The bill was sent both as \"csv\" and as \"file\". Send only one of them.")
		}
		field, file = "file", base64.NewDecoder(base64.StdEncoding, strings.NewReader(in.Body.File))
	}
	read, err := bill.Read(file, &c.Read, func(row *bill.Row, columns []bill.Column) error {
		return cmp.Or(ctx.Err(), c.Sheet.Bill(row, columns)) // a client that has left frees its place
	})
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if err != nil {
		unreadable := unreadableFile(field, err)
		if wrong, ok := errors.AsType[*bill.FormatError](err); ok && errors.Is(err, bill.ErrUnknownFormat) {
			unreadable.Reason = "format_unknown"
			unreadable.Columns = wrong.Header
		}
		return nil, unreadable
	}
	if _, _, hasRows := c.Sheet.Span(); !hasRows {
		return nil, api.InvalidField("csv", "The bill has no rows to compare. Check that it is the right file.")
	}
	err = c.Sheet.AddLedger(ctx, ours, zone)
	if errors.As(err, &bill.LedgerError{}) {
		return nil, api.InvalidField("csv", "The bill cannot be compared with the ledger. %v", err)
	}
	return &api.Response[client.Reconciliation]{Index: index, Body: wireComparison(c, read)}, err
}

// unreadableFile is the problem of a bill's file. Package bill's errors are sentences, and those of base64 are not.
func unreadableFile(field string, err error) *api.Problem {
	_, isCorrupt := errors.AsType[base64.CorruptInputError](err)
	isCutOff := errors.Is(err, io.ErrUnexpectedEOF)
	if isCorrupt || isCutOff {
		return api.InvalidField(field, "The file is not valid base64. Send it in standard base64, with padding.")
	}
	return api.InvalidField(field, "%v", err)
}

func invalidSetting(wrong *bill.SettingError) error {
	return api.InvalidField(wrong.Field, "%v", wrong.Err)
}

func wireComparison(c *bill.Comparison, read *bill.Summary) client.Reconciliation {
	read.Notes = append(read.Notes, c.Sheet.ProviderNotes()...)
	amounts := func(capability string, ours, theirs, difference *bill.Amount) client.BillAmounts {
		return client.BillAmounts{Capability: capability, Ours: ours.Text(0), Theirs: theirs.Text(0), Difference: difference.Text(0)}
	}
	lines, totals := c.Sheet.Lines(&c.Allowed)
	out := client.Reconciliation{
		Format: read.Format, Notes: read.Notes,
		Compared: len(lines), LeftOut: c.Sheet.LeftOut().Rows, Items: []client.BillDifference{},
	}
	for i := range totals {
		t := &totals[i]
		out.Beyond += t.Beyond
		out.Totals = append(out.Totals, amounts(t.Capability, &t.Ours, &t.Theirs, &t.Difference))
	}
	for i := range lines {
		l := &lines[i]
		if l.Within || len(out.Items) == maxBillDifferences {
			continue
		}
		item := client.BillDifference{
			Day: c.Sheet.Days.Label(l.Day), From: api.Moment(l.Day), To: api.Moment(l.End), Model: l.Model, OurModels: api.OrNone(l.OurNames),
			Amounts: amounts(l.Capability, &l.Ours, &l.Theirs, &l.Difference),
		}
		if l.OnlyOurs {
			item.Only = "ours"
		} else if l.OnlyTheirs {
			item.Only = "theirs"
		}
		out.Items = append(out.Items, item)
	}
	return out
}
