package fsm

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// ms is a moment as the ledger has it.
func ms(t *testing.T, text string) int64 {
	t.Helper()
	at, err := time.Parse(time.RFC3339, text)
	if err != nil {
		t.Fatal(err)
	}
	return at.UnixMilli()
}

// costs records an event of so many nano-dollars at a time.
func (d *desk) costs(t *testing.T, id, at string, usd int64, chain ...string) {
	t.Helper()
	if len(chain) == 0 {
		chain = []string{"alice", "a", "p", "o", "acme"}
	}
	e := schema.Event{
		Account: "acme", ID: id, Chain: chain, Model: "gpt", Usage: []schema.Quantity{{Capability: schema.CapUSD, Amount: usd}}, At: ms(t, at),
		ReceivedAt: d.now, Node: 1,
	}
	copy(e.Hash[:], id)
	d.must(Reconcile{Parts: []schema.Part{{Node: 1, Events: []schema.Event{e}}}})
}

func (d *desk) draft(t *testing.T, q StatementQuery) *schema.Statement {
	t.Helper()
	s, err := DraftStatement(context.Background(), d.m, "acme", q)
	if err != nil {
		t.Fatalf("%+v: %v", q, err)
	}
	return s
}

func finalize(s *schema.Statement) FinalizeStatement {
	return FinalizeStatement{Head: s.StatementHead, Rows: s.StatementRows}
}

func TestOnlyADraftThatContinuesTheChainIsFinalized(t *testing.T) {
	d := newAcme(t)
	defer d.close()
	d.costs(t, "1", "2026-09-10T00:00:00Z", 5)
	d.costs(t, "2", "2026-10-10T00:00:00Z", 7)
	sep, oct, nov := d.draft(t, StatementQuery{}), d.draft(t, StatementQuery{Month: "2026-10"}), d.draft(t, StatementQuery{Month: "2026-11"})
	if sep.ID != "2026-09" || oct.Total(schema.CapUSD).Opening != 5 || oct.Total(schema.CapUSD).Usage != 7 {
		t.Fatalf("%+v, %+v", sep, oct)
	}
	edit := func(s *schema.Statement, f func(c *FinalizeStatement)) FinalizeStatement {
		c := finalize(s)
		c.Head.Totals = slices.Clone(c.Head.Totals)
		c.Rows.Usage = slices.Clone(c.Rows.Usage)
		f(&c)
		return c
	}
	for name, c := range map[string]struct {
		code schema.Code
		body FinalizeStatement
	}{
		"the month is not over":           {schema.CodeConflict, finalize(nov)},
		"no such account":                 {schema.CodeNotFound, edit(sep, func(c *FinalizeStatement) { c.Head.Account = "globex" })},
		"not a whole month":               {schema.CodeInvalid, edit(sep, func(c *FinalizeStatement) { c.Head.To -= schema.DayMS })},
		"another name":                    {schema.CodeInvalid, edit(sep, func(c *FinalizeStatement) { c.Head.ID = "2026-08" })},
		"another time zone":               {schema.CodeInvalid, edit(sep, func(c *FinalizeStatement) { c.Head.Timezone = "Asia/Tokyo" })},
		"beyond the ledger":               {schema.CodeConflict, edit(sep, func(c *FinalizeStatement) { c.Head.Through = 3 })},
		"follows what is not there":       {schema.CodeConflict, edit(sep, func(c *FinalizeStatement) { c.Head.Previous = "2026-08" })},
		"totals are not the sums of rows": {schema.CodeCorrupt, edit(sep, func(c *FinalizeStatement) { c.Rows.Usage = nil })},
		"closing is not the sum":          {schema.CodeCorrupt, edit(sep, func(c *FinalizeStatement) { c.Head.Totals[0].Closing++ })},
		"a capability has no total":       {schema.CodeCorrupt, edit(sep, func(c *FinalizeStatement) { c.Head.Totals = nil })},
		"too many rows": {
			schema.CodeTooLarge, edit(sep, func(c *FinalizeStatement) { c.Rows.Usage = make([]schema.StatementRow, schema.MaxStatementRows+1) }),
		},
		"too many bytes": {schema.CodeTooLarge, edit(sep, func(c *FinalizeStatement) {
			c.Rows.Usage = append(c.Rows.Usage, schema.StatementRow{Model: strings.Repeat("x", schema.MaxStatementBytes)})
		})},
		"an endless number": {schema.CodeInvalid, edit(sep, func(c *FinalizeStatement) { c.Number = strings.Repeat("1", schema.MaxNumberBytes+1) })},
	} {
		if c.body.Head.Account != "acme" && c.code != schema.CodeNotFound {
			t.Fatal(name)
		}
		d.refuse(c.code, c.body)
	}
	d.must(finalize(sep))
	stored, err := d.m.Statement("acme", "2026-09")
	if err != nil || stored.FinalizedAt != d.now || stored.Index != d.index {
		t.Fatalf("%+v, %v", stored, err)
	}
	d.must(finalize(sep)) // again: it is there
	d.refuse(schema.CodeConflict, edit(sep, func(c *FinalizeStatement) { c.Number = "X" }))
	if again, err := d.m.Statement("acme", "2026-09"); err != nil || cmp.Diff(stored, again) != "" {
		t.Fatalf("finalized again it differs: %v %s", err, cmp.Diff(stored, again))
	}
	d.refuse(schema.CodeConflict, finalize(oct)) // drafted before there was one to follow
	next := d.draft(t, StatementQuery{})
	d.refuse(schema.CodeCorrupt, edit(next, func(c *FinalizeStatement) { c.Head.Totals[0].Opening--; c.Head.Totals[0].Closing-- }))
	d.must(finalize(next))
	if got := next.Total(schema.CapUSD); got.Opening != 5 || got.Closing != 12 || next.Previous != "2026-09" {
		t.Errorf("%+v", got)
	}
}

func TestTheCloseLagIsNamed(t *testing.T) {
	d := newAcme(t)
	defer d.close()
	d.costs(t, "1", "2026-10-10T00:00:00Z", 5)
	d.must(PutInvoice{Account: "acme", Settings: schema.InvoiceSettings{Currency: "USD", Capability: schema.CapUSD, CloseLagMS: 25 * schema.DayMS}})
	c := finalize(d.draft(t, StatementQuery{}))
	err := d.refuse(schema.CodeConflict, c)
	if !strings.Contains(err.Message, "October 2026 cannot be finalized until 26 November 2026, 00:00 UTC. Bursar waits 600 hours after a month ends") ||
		err.Numbers["close_lag_ms"] != 25*schema.DayMS {
		t.Errorf("%v %v", err, err.Numbers)
	}
	d.now = ms(t, "2026-11-26T00:00:00Z") - 1001
	d.refuse(schema.CodeConflict, c) // a millisecond too early
	d.now = ms(t, "2026-11-26T00:00:00Z") - 1000
	d.must(c)
}

// Days until an invoice is due are those of the account's calendar, whatever its clocks do meanwhile.
func TestAnInvoiceIsDueOnADayOfTheCalendar(t *testing.T) {
	berlin, err := period.Location("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	for finalized, c := range map[string]struct {
		days int
		due  string
	}{
		"2026-03-20T23:30:00+01:00": {14, "2026-04-03T23:30:00+02:00"}, // one hour is missing in between
		"2026-10-20T00:30:00+02:00": {14, "2026-11-03T00:30:00+01:00"}, // one hour is there twice
		"2026-03-15T02:30:00+01:00": {14, "2026-03-29T03:30:00+02:00"}, // there is no 02:30 on that day
		"2026-01-31T12:00:00+01:00": {28, "2026-02-28T12:00:00+01:00"},
		"2026-05-01T12:00:00+02:00": {0, ""},
	} {
		s := schema.InvoiceSettings{DueDays: c.days}
		at := time.UnixMilli(ms(t, finalized)).In(berlin)
		got := ""
		if i := s.Invoice(at); i.Due != 0 {
			got = time.UnixMilli(i.Due).In(berlin).Format(time.RFC3339)
		}
		if got != c.due {
			t.Errorf("finalized %s, due after %d days: %q, want %q", finalized, c.days, got, c.due)
		}
	}
	if i := (&schema.InvoiceSettings{DueDays: 14}).Invoice(time.Time{}); i.Date != 0 || i.Due != 0 {
		t.Errorf("a draft has a date: %+v", i)
	}
	d := newAcme(t)
	defer d.close()
	d.must(PutAccount{ID: "acme", Name: "Acme", Timezone: "Europe/Berlin"})
	settings := schema.DefaultInvoiceSettings()
	settings.DueDays = 14
	d.must(PutInvoice{Account: "acme", Settings: settings})
	d.costs(t, "1", "2026-02-10T00:00:00Z", 1)
	d.now = ms(t, "2027-03-20T22:30:00Z")
	d.must(finalize(d.draft(t, StatementQuery{})))
	stored, err := d.m.Statement("acme", "2026-02")
	if err != nil || stored.Invoice.Date != d.now || stored.Invoice.Due != ms(t, "2027-04-03T21:30:00Z")+d.now-ms(t, "2027-03-20T22:30:00Z") {
		t.Errorf("due %s, %v", schema.Timestamp(stored.Invoice.Due), err)
	}
}

func TestMonthsAreFinalizedInOrder(t *testing.T) {
	d := newAcme(t)
	defer d.close()
	d.costs(t, "1", "2026-08-10T00:00:00Z", 1)
	d.must(finalize(d.draft(t, StatementQuery{})))
	_, err := DraftStatement(context.Background(), d.m, "acme", StatementQuery{Month: "2026-10", FinalizeAt: d.now})
	if !errors.Is(err, schema.ErrConflict) || !strings.Contains(err.Error(), "the latest statement is for August 2026. Finalize September 2026 first.") {
		t.Errorf("%v", err)
	}
	d.costs(t, "late", "2026-08-10T00:00:00Z", 1)
	d.costs(t, "2", "2026-09-10T00:00:00Z", 1)
	going := retiring{account: "acme", mark: schema.LedgerMark{Retention: schema.Retention{Days: 1}}, last: 3}
	if err := going.open(machineRows{d.m}); err != nil || going.limit != 1 || going.before != ms(t, "2026-09-01T00:00:00Z") {
		t.Errorf("retention may take lines up to %d of events before %s, %v; line 2 came too late for the statement", going.limit,
			schema.Timestamp(going.before), err)
	}
}

func TestALineStandsUnderOneEntity(t *testing.T) {
	d := newAcme(t)
	defer d.close()
	two := []string{"b", "p", "o", "acme", "alice", "a", "p", "o", "acme"}
	d.costs(t, "1", "2026-10-10T00:00:00Z", 1)
	d.costs(t, "2", "2026-10-10T00:00:00Z", 2, two...)
	d.costs(t, "3", "2026-10-10T00:00:00Z", 4, "acme")
	d.costs(t, "4", "2026-10-10T00:00:00Z", 8, "x", "acme") // not provisioned
	for name, c := range map[string]struct {
		layout schema.StatementLayout
		want   map[string]int64
	}{
		"account":    {schema.StatementLayout{}, map[string]int64{"acme": 15}},
		"depth 1":    {schema.StatementLayout{Depth: 1}, map[string]int64{"o": 3, "acme": 4, "x": 8}},
		"depth 3":    {schema.StatementLayout{Depth: 3}, map[string]int64{"a": 1, "b": 2, "acme": 4, "x": 8}},
		"depth 9":    {schema.StatementLayout{Depth: 9}, map[string]int64{"alice": 1, "b": 2, "acme": 4, "x": 8}},
		"team":       {schema.StatementLayout{EntityType: "team"}, map[string]int64{"a": 1, "b": 2, "": 12}},
		"user":       {schema.StatementLayout{EntityType: "user"}, map[string]int64{"alice": 3, "": 12}},
		"root":       {schema.StatementLayout{EntityType: schema.TypeAccount}, map[string]int64{"acme": 15}},
		"all models": {schema.StatementLayout{Depth: 0, MergeModels: true}, map[string]int64{"acme": 15}},
	} {
		got := map[string]int64{}
		s := d.draft(t, StatementQuery{Layout: &c.layout})
		for _, row := range s.Usage {
			got[row.Entity] += row.Usage[0].Amount
			if (row.Model == "") != c.layout.MergeModels {
				t.Errorf("%s: model %q", name, row.Model)
			}
		}
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s (-want +got)\n%s", name, diff)
		}
	}
	for _, bad := range []schema.StatementLayout{{EntityType: "galaxy"}, {Depth: -1}, {Depth: schema.MaxDepth}, {EntityType: "team", Depth: 1}} {
		if _, err := DraftStatement(context.Background(), d.m, "acme", StatementQuery{Layout: &bad}); !errors.Is(err, schema.ErrInvalid) {
			t.Errorf("%+v: %v", bad, err)
		}
	}
}

// What is altered, left out, put in or moved is found by adding up again.
func TestARecomputationFindsWhatWasTouched(t *testing.T) {
	d := newAcme(t)
	defer d.close()
	d.must(PutInvoice{
		Account: "acme", Settings: schema.InvoiceSettings{Currency: "USD", Capability: schema.CapUSD, Layout: schema.StatementLayout{EntityType: "team"}},
	})
	for i := range 6 {
		d.costs(t, fmt.Sprint(i), "2026-09-10T00:00:00Z", 1000)
	}
	d.must(finalize(d.draft(t, StatementQuery{})))
	d.costs(t, "6", "2026-09-10T00:00:00Z", 1000)
	d.costs(t, "7", "2026-10-10T00:00:00Z", 1000)
	d.must(Correct{Account: "acme", Items: []Correction{{ID: "c", Event: "7", Kind: schema.KindVoid}}})
	d.must(finalize(d.draft(t, StatementQuery{})))
	lines, _, err := d.m.ListLedger(context.Background(), "acme", ledger.Filter{OldestFirst: true}, 0, 100)
	if err != nil || len(lines) != 9 {
		t.Fatalf("%d lines, %v", len(lines), err)
	}
	var all []*schema.Statement
	for _, id := range []string{"2026-09", "2026-10"} {
		s, err := d.m.Statement("acme", id)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, s)
	}
	wrong := func(lines []schema.Line) (found []string) {
		for i, s := range all {
			sum := RecomputeStatement(s)
			for j := range lines {
				if err := sum.Add(&lines[j]); err != nil {
					return []string{err.Error()}
				}
			}
			var previous *schema.StatementHead
			if i > 0 {
				previous = &all[i-1].StatementHead
			}
			found = append(found, sum.Check(s, previous)...)
		}
		return found
	}
	if found := wrong(lines); len(found) > 0 {
		t.Fatalf("nothing was touched: %q", found)
	}
	for name, touch := range map[string]func(l []schema.Line) []schema.Line{
		"amount": func(l []schema.Line) []schema.Line {
			l[2].Event.Usage = []schema.Quantity{{Capability: schema.CapUSD, Amount: 1001}}
			return l
		},
		"hash":    func(l []schema.Line) []schema.Line { l[2].Hash[31] ^= 1; return l },
		"missing": func(l []schema.Line) []schema.Line { return slices.Delete(l, 6, 7) },
		"doubled": func(l []schema.Line) []schema.Line { return slices.Insert(l, 3, l[2]) },
		"swapped": func(l []schema.Line) []schema.Line { l[1], l[2] = l[2], l[1]; return l },
		"model":   func(l []schema.Line) []schema.Line { l[0].Event.Model = "claude"; return l },
		"kind":    func(l []schema.Line) []schema.Line { l[8].Kind = schema.KindAdjust; return l },
		"time":    func(l []schema.Line) []schema.Line { l[7].Event.At -= 31 * schema.DayMS; return l },
		"chain":   func(l []schema.Line) []schema.Line { l[0].Event.Chain = []string{"acme"}; return l },
		"renamed": func(l []schema.Line) []schema.Line {
			l[0].Event.Usage = []schema.Quantity{{Capability: schema.CapTokens, Amount: 1000}}
			return l
		},
	} {
		if found := wrong(touch(slices.Clone(lines))); len(found) == 0 {
			t.Errorf("%s: not found", name)
		}
	}
	for name, touch := range map[string]func(s *schema.Statement){
		"hash":     func(s *schema.Statement) { s.Lines.Hash[0] ^= 1 },
		"count":    func(s *schema.Statement) { s.Lines.Count++ },
		"late":     func(s *schema.Statement) { s.Lines.Late++ },
		"row":      func(s *schema.Statement) { s.Adjustments[0].Usage[0].Amount++ },
		"rows":     func(s *schema.Statement) { s.Adjustments = s.Adjustments[1:] },
		"opening":  func(s *schema.Statement) { s.Totals[0].Opening++ },
		"previous": func(s *schema.Statement) { s.Previous = "2026-08" },
		"through":  func(s *schema.Statement) { s.Through-- },
	} {
		s, err := d.m.Statement("acme", "2026-10")
		if err != nil {
			t.Fatal(err)
		}
		kept := all[1]
		touch(s)
		all[1] = s
		if found := wrong(lines); len(found) == 0 {
			t.Errorf("%s of the statement: not found", name)
		}
		all[1] = kept
	}
}

// A draft that could not be stored is refused before it is proposed, and one that can be is stored.
func TestADraftIsBoundedInBytes(t *testing.T) {
	notShort(t)
	d := newAcme(t)
	defer d.close()
	usage := make([]schema.Quantity, schema.MaxCallUsage)
	for i := range usage {
		usage[i] = schema.Quantity{Capability: fmt.Sprintf("%s%03d", strings.Repeat("c", schema.MaxIDBytes-3), i), Amount: 1}
	}
	rows := schema.MaxStatementBytes / (schema.MaxCallUsage * schema.MaxIDBytes) // at this many the names alone have MaxStatementBytes
	settle := func(from, to int) {
		part := schema.Part{Node: 1}
		for i := from; i < to; i++ {
			e := schema.Event{
				Account: "acme", ID: fmt.Sprint("e", i), Chain: []string{"acme"}, Model: fmt.Sprint("m", i), Usage: usage, At: ms(t, "2026-09-10T00:00:00Z"),
				ReceivedAt: d.now, Node: 1,
			}
			copy(e.Hash[:], e.ID)
			part.Events = append(part.Events, e)
		}
		d.must(Reconcile{Parts: []schema.Part{part}})
	}
	settle(0, rows*3/4)
	fits := d.draft(t, StatementQuery{})
	settle(rows*3/4, rows)
	for name, q := range map[string]StatementQuery{
		"to be finalized": {FinalizeAt: d.now},
		"a preview":       {},
		"a range":         {From: ms(t, "2026-09-10T00:00:00Z"), To: ms(t, "2026-09-11T00:00:00Z")},
	} {
		_, err := DraftStatement(context.Background(), d.m, "acme", q)
		if refused, ok := errors.AsType[*schema.Error](err); !ok || refused.Code != schema.CodeTooLarge ||
			refused.Numbers["bytes"] <= schema.MaxStatementBytes || refused.Numbers["limit"] != schema.MaxStatementBytes {
			t.Errorf("%s: %v", name, err)
		}
	}
	d.must(finalize(fits))
}

func TestInvoiceNumbersAreUsedOnce(t *testing.T) {
	d := newAcme(t)
	defer d.close()
	settings := schema.InvoiceSettings{Currency: "USD", Capability: schema.CapUSD, DueDays: 30, Numbers: schema.NumberSequence{Prefix: "A", Digits: 3}}
	d.must(PutInvoice{Account: "acme", Settings: settings})
	d.costs(t, "1", "2026-07-10T00:00:00Z", 5)
	var numbers []string
	for _, asked := range []string{"A002", "", "", "A001"} {
		c := finalize(d.draft(t, StatementQuery{}))
		if c.Number = asked; len(numbers) == 3 {
			d.refuse(schema.CodeConflict, c)
			break
		}
		d.must(c)
		s, err := d.m.Statement("acme", c.Head.ID)
		if err != nil || s.Invoice.Date != d.now || s.Invoice.Due != d.now+30*schema.DayMS {
			t.Fatalf("%+v, %v", s.Invoice, err)
		}
		numbers = append(numbers, s.Invoice.Number)
	}
	if diff := cmp.Diff([]string{"A002", "A001", "A003"}, numbers); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
	d.must(PutInvoice{Account: "acme", Settings: settings}) // next is not named: it goes on
	if s, err := d.m.InvoiceSettings("acme"); err != nil || s.Numbers.Next != 4 {
		t.Errorf("%+v, %v", s.Numbers, err)
	}
	for field, edit := range map[string]func(s *schema.InvoiceSettings){
		"currency":           func(s *schema.InvoiceSettings) { s.Currency = "usd" },
		"capability":         func(s *schema.InvoiceSettings) { s.Capability = "gold" },
		"due_days":           func(s *schema.InvoiceSettings) { s.DueDays = schema.MaxDueDays + 1 },
		"numbers.prefix":     func(s *schema.InvoiceSettings) { s.Numbers.Prefix = strings.Repeat("x", 45) },
		"numbers.digits":     func(s *schema.InvoiceSettings) { s.Numbers.Digits = -1 },
		"numbers.next":       func(s *schema.InvoiceSettings) { s.Numbers.Next = 1<<53 + 1 },
		"close_lag_hours":    func(s *schema.InvoiceSettings) { s.CloseLagMS = schema.MaxCloseLag.Milliseconds() + 1 },
		"tax_note":           func(s *schema.InvoiceSettings) { s.TaxNote = "a\x00" },
		"seller.name":        func(s *schema.InvoiceSettings) { s.Seller.Name = strings.Repeat("x", schema.MaxNameBytes+1) },
		"buyer.address":      func(s *schema.InvoiceSettings) { s.Buyer.Address = make([]string, schema.MaxAddressLines+1) },
		"buyer.address[1]":   func(s *schema.InvoiceSettings) { s.Buyer.Address = []string{"", "\n"} },
		"layout.depth":       func(s *schema.InvoiceSettings) { s.Layout.Depth = schema.MaxDepth },
		"layout.entity_type": func(s *schema.InvoiceSettings) { s.Layout.EntityType = "galaxy" },
	} {
		s := settings
		edit(&s)
		if err := d.refuse(schema.CodeInvalid, PutInvoice{Account: "acme", Settings: s}); !slices.Contains(fieldsOf(err), field) {
			t.Errorf("%s: %v", field, err)
		}
	}
	d.refuse(schema.CodeNotFound, PutInvoice{Account: "globex", Settings: settings})
}

func TestAnExchangeRateNeedsVersion8AndMustHoldUntilItsMonthIsFinalized(t *testing.T) {
	d := newAcme(t)
	defer d.close()
	d.costs(t, "1", "2026-07-10T00:00:00Z", 10e9)
	put := PutInvoice{Account: "acme", Settings: schema.InvoiceSettings{Currency: "AUD", Capability: schema.CapUSD}}
	d.must(put)
	unconverted := finalize(d.draft(t, StatementQuery{}))
	put.Settings.ExchangeRate = 1_520_000
	d.must(put)
	converted := finalize(d.draft(t, StatementQuery{}))
	d.refuse(schema.CodeConflict, unconverted)
	d.must(converted)
}

func TestADraftOfAnyRangeIsJustItsLines(t *testing.T) {
	d := newAcme(t)
	defer d.close()
	if _, err := DraftStatement(context.Background(), d.m, "acme", StatementQuery{}); !errors.Is(err, schema.ErrConflict) {
		t.Errorf("without a line: %v", err)
	}
	if _, err := DraftStatement(context.Background(), d.m, "globex", StatementQuery{}); !errors.Is(err, schema.ErrNotFound) {
		t.Errorf("without the account: %v", err)
	}
	d.costs(t, "1", "2026-09-10T00:00:00Z", 1)
	d.costs(t, "2", "2026-10-10T00:00:00Z", 2)
	d.costs(t, "3", "2026-10-20T00:00:00Z", 4)
	d.must(finalize(d.draft(t, StatementQuery{})))
	d.costs(t, "4", "2026-09-11T00:00:00Z", 8)
	span := func(from, to string) StatementQuery { return StatementQuery{From: ms(t, from), To: ms(t, to)} }
	for _, c := range []struct {
		q                           StatementQuery
		id                          string
		loose                       bool
		opening, usage, adjustments int64
	}{
		{span("2026-10-01T00:00:00Z", "2026-10-15T00:00:00Z"), "", false, 1, 2, 8},
		{span("2026-10-01T00:00:00Z", "2026-11-01T00:00:00Z"), "2026-10", false, 1, 6, 8},
		{span("2026-10-15T00:00:00Z", "2026-11-15T00:00:00Z"), "", true, 0, 4, 0},
		{span("2026-09-01T00:00:00Z", "2026-12-01T00:00:00Z"), "", true, 0, 15, 0},
		{StatementQuery{Month: "2026-09"}, "2026-09", true, 0, 9, 0},
	} {
		s := d.draft(t, c.q)
		total := s.Total(schema.CapUSD)
		if s.ID != c.id || s.Loose != c.loose || total.Opening != c.opening || total.Usage != c.usage || total.Adjustments != c.adjustments || s.FinalizedAt != 0 {
			t.Errorf("%+v: %q, loose %v, %+v", c.q, s.ID, s.Loose, total)
		}
	}
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if _, err := DraftStatement(ctx, d.m, "acme", StatementQuery{}); !errors.Is(err, context.Canceled) {
		t.Errorf("after its caller has gone: %v", err)
	}
}
