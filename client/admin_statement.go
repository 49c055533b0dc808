package client

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// StatementHead is a statement without its rows. Amounts are integers in the smallest unit of their capability.
type StatementHead struct {
	ID      *string         `json:"id" doc:"the month, such as 2026-10; null of a preview that is no month"`
	Account string          `json:"account"`
	Entity  *string         `json:"entity" doc:"of a part: only what is charged to this entity; null: the whole account"`
	Final   bool            `json:"final" doc:"it never changes; false: a preview"`
	From    time.Time       `json:"from" doc:"of the lines' own times"`
	To      time.Time       `json:"to" doc:"exclusive"`
	Layout  StatementLayout `json:"layout"`

	EntityName string `json:"entity_name,omitempty" doc:"of a part: the name of its entity, or else its id"`

	Timezone   string  `json:"timezone"`
	Previous   *string `json:"previous" doc:"id of the statement that it continues; null: it is the first, or a preview of another range"`
	AfterSeq   uint64  `json:"after_seq" doc:"through_seq of the previous one: later lines of its time are adjustments here"`
	ThroughSeq uint64  `json:"through_seq" doc:"seq of the last ledger line that was looked at; lines after it are in a later statement"`
	Chained    bool    `json:"chained" doc:"it continues the account's statements, or begins them; false: a preview of just the lines of its range"`

	WrittenOff []WriteOff `json:"written_off,omitempty" doc:"lost lines that may belong to the statement, and that its amounts lack"`

	Unpriced *UnpricedCalls `json:"unpriced,omitempty" doc:"calls whose cost its amounts lack, because they had no price and have not been repriced"`

	Lines  StatementLines   `json:"lines"`
	Totals []StatementTotal `json:"totals" nullable:"false" doc:"by capability"`

	Invoice     Invoice    `json:"invoice"`
	FinalizedAt *time.Time `json:"finalized_at"`
	Index       uint64     `json:"index" doc:"log index that finalized it, or that the preview was read at"`
}

// Statement says what an account used in a month, and what has been found out since about the months before.
type Statement struct {
	StatementHead
	Usage       []StatementUsage      `json:"usage" nullable:"false"`
	Adjustments []StatementAdjustment `json:"adjustments" nullable:"false"`
	Subtotals   []StatementSubtotal   `json:"subtotals,omitempty" doc:"with invoice.payable"`
}

// UnpricedCalls counts the calls of a statement that were charged nothing for lack of a price.
type UnpricedCalls struct {
	Calls   int64    `json:"calls"`
	Allowed int64    `json:"allowed" doc:"those of calls that are under a policy with allow_unpriced. To finalize with any others takes accept_unpriced"`
	Models  []string `json:"models,omitempty" doc:"up to 10 models of the calls that are not allowed"`
}

// StatementLayout says which lines share a row.
type StatementLayout struct {
	EntityType  string `json:"entity_type,omitempty" doc:"group lines by the first entity of their chain that has this type"`
	Depth       *int   `json:"depth,omitempty" unset:"1" minimum:"0" maximum:"31" doc:"or under the entity so many levels below the root, or under the one it names if that is higher; 0: the account as a whole; 1 unless an entity_type is given"`
	MergeModels bool   `json:"merge_models" required:"false" doc:"lines of all models share a row"`
	GroupBy     string `json:"group_by,omitempty" doc:"metadata:KEY groups the rows by cost center: the value of the nearest entity that has the key. subject:NAME groups them by a tag"`
}

// StatementLines says which lines of the ledger a statement accounts for.
type StatementLines struct {
	Count    uint64  `json:"count"`
	FirstSeq *uint64 `json:"first_seq"`
	LastSeq  *uint64 `json:"last_seq"`
	Late     uint64  `json:"late" doc:"of the usage of its own time, those that settled after the end of it"`
	Hash     string  `json:"hash" doc:"SHA-256, in hex, over the 32-byte hash of each line, in the order of seq. In a part of a final statement, this, first_seq and last_seq are of the whole"`
}

// StatementTotal is what a statement says of one capability.
type StatementTotal struct {
	Capability  string `json:"capability"`
	Unit        string `json:"unit"`
	Decimals    int    `json:"decimals"`
	Opening     int64  `json:"opening" doc:"closing of the statement before; of the first, what was used before it"`
	Usage       int64  `json:"usage"`
	Adjustments int64  `json:"adjustments"`
	Total       int64  `json:"total" doc:"usage + adjustments"`
	Closing     int64  `json:"closing" doc:"opening + total"`
}

// StatementUsage is the sum of some lines of a statement's own time.
type StatementUsage struct {
	Entity *string          `json:"entity" doc:"null: under none of the layout's type"`
	Name   string           `json:"name" doc:"of the entity, when the statement was made"`
	Model  *string          `json:"model"`
	Events int64            `json:"events"`
	Usage  map[string]int64 `json:"usage"`
	Group  *string          `json:"group,omitempty" doc:"by layout.group_by; if omitted: none"`
	Charge *RowCharge       `json:"charge,omitempty" doc:"with invoice.payable"`

	BookedBy []string `json:"booked_by,omitempty" doc:"with the parameter vendors: the vendors whose bills or manual entries it includes"`
}

// StatementAdjustment is the sum of some corrections, or of usage that arrived after its month was finalized.
type StatementAdjustment struct {
	Kind   string           `json:"kind" enum:"late,void,adjust,reprice" doc:"late: usage of a month that had been finalized"`
	Period time.Time        `json:"period" doc:"start of the month that is adjusted"`
	Entity *string          `json:"entity"`
	Name   string           `json:"name"`
	Model  *string          `json:"model"`
	Reason string           `json:"reason"`
	Lines  int64            `json:"lines"`
	Events int64            `json:"events" doc:"a void counts -1, an adjust or a reprice 0"`
	Usage  map[string]int64 `json:"usage" doc:"differences"`
	Group  *string          `json:"group,omitempty"`
	Charge *RowCharge       `json:"charge,omitempty"`
}

// Invoice is what a statement took from the account's invoice settings when it was finalized.
type Invoice struct {
	Number     *string    `json:"number"`
	Date       *time.Time `json:"date" doc:"null of a preview"`
	Due        *time.Time `json:"due"`
	Seller     Party      `json:"seller"`
	Buyer      Party      `json:"buyer"`
	TaxNote    string     `json:"tax_note"`
	Currency   string     `json:"currency"`
	Capability string     `json:"capability" doc:"the capability that is invoiced as money"`
	Decimals   int        `json:"decimals" doc:"of capability"`
	Total      int64      `json:"total" doc:"usage and adjustments of capability, in its smallest unit"`
	Payable    *Payable   `json:"payable,omitempty" doc:"an old statement may lack it"`

	Style   string   `json:"style,omitempty" enum:"customer,customer_with_cost" doc:"of the HTML and the PDF; an old statement without it prints exact sums"`
	Derived []string `json:"derived,omitempty" doc:"capabilities that follow from the cost, which the HTML and the PDF leave out"`

	UnitPrices bool `json:"unit_prices,omitempty" doc:"the HTML and the PDF show each row's average price"`

	InlineAdjustments bool `json:"inline_adjustments,omitempty" doc:"the HTML and the PDF list each adjustment under its entity, and leave its reason out"`

	ExchangeRate string `json:"exchange_rate,omitempty" doc:"how much of currency one unit of capability is billed at. Costs and markups stay in capability; what is billed is in currency. Without one, nothing is converted"`
}

// Party is one side of an invoice.
type Party struct {
	Name    string   `json:"name" required:"false"`
	Address []string `json:"address" required:"false" nullable:"false" maxItems:"8" doc:"line by line"`
	TaxID   string   `json:"tax_id" required:"false"`
	Contact string   `json:"contact" required:"false"`

	Warnings []string `json:"warnings,omitempty" readOnly:"true" doc:"only in the response to a PUT: what it has cleared"`
}

// InvoiceSettings is the body of PUT …/invoice and its answer: what the account's next statements take in.
type InvoiceSettings struct {
	Seller        Party            `json:"seller" required:"false"`
	Buyer         Party            `json:"buyer" required:"false"`
	TaxNote       string           `json:"tax_note" required:"false"`
	Currency      string           `json:"currency,omitempty" omitted:"stays" replace:"keeps" unset:"USD" doc:"ISO 4217; USD until it is set. It cannot change once credits or a plan have been sold for more than 0"`
	Capability    string           `json:"capability,omitempty" unset:"usd" doc:"the capability that is invoiced as money; default: usd"`
	DueDays       int              `json:"due_days" required:"false" minimum:"0" maximum:"3650" doc:"days after the date; 0: no due date"`
	Numbers       *InvoiceNumbers  `json:"numbers" required:"false" doc:"null: invoices are not numbered automatically"`
	CloseLagHours *int             `json:"close_lag_hours,omitempty" unset:"24" minimum:"0" maximum:"744" doc:"how long after its end a month can be finalized; default: 24"`
	Layout        *StatementLayout `json:"layout,omitempty"`
	UpdatedAt     *time.Time       `json:"updated_at,omitempty" file:"updated_at" readOnly:"true"`
	Markups       []Markup         `json:"markups,omitempty" maxItems:"1000"`
	Tax           *Tax             `json:"tax,omitempty"`
	ShowCost      bool             `json:"show_cost,omitempty" doc:"the HTML and the PDF show the cost and the markup; otherwise only what is charged"`

	AcceptUnpriced bool `json:"accept_unpriced,omitempty" omitted:"stays" label:"finalizing with unpriced calls" doc:"every month can be finalized although it has calls without a price, which the invoice charges nothing for"`

	ExchangeRate string   `json:"exchange_rate,omitempty" omitted:"stays" doc:"how much of currency one US dollar, or one unit of another capability, is billed at: a decimal as text, such as 1.52, with at most six decimal places. If omitted: nothing is converted"`
	Warnings     []string `json:"warnings,omitempty" readOnly:"true" doc:"such as a currency without an exchange rate"`
}

// InvoiceNumbers is a sequence of invoice numbers: the prefix, and 1, 2, 3 … with leading zeros.
type InvoiceNumbers struct {
	Prefix string `json:"prefix" required:"false"`
	Digits int    `json:"digits" required:"false" minimum:"0" maximum:"12"`
	Next   uint64 `json:"next" omitted:"stays" replace:"keeps" required:"false" doc:"if omitted: as it was, or 1"`
}

// FinalizeStatement is the body of POST …/statements. Nothing in it: the next month, as the invoice settings say.
type FinalizeStatement struct {
	Month  string           `json:"month,omitempty" doc:"as 2026-10, in the account's time zone; if omitted: the next"`
	Number string           `json:"number,omitempty" doc:"of the invoice; if omitted: the next of the sequence, if there is one"`
	Layout *StatementLayout `json:"layout,omitempty"`

	OpeningBalance bool `json:"opening_balance,omitempty" doc:"lets the account's first statement skip earlier months with usage, such as a trial. That usage becomes its opening balance, and is never invoiced"`
	AcceptUnpriced bool `json:"accept_unpriced,omitempty" doc:"finalizes the month although it has calls without a price, which the invoice charges nothing for. If they are repriced later, their cost is an adjustment"`
}

// Markup adds a percentage to the cost of some calls. The rules of a call's nearest entity go first,
// and among these, a rule with a model goes before the one without. Only one rule applies to a call.
type Markup struct {
	Entity  string `json:"entity,omitempty" entity:"entity" doc:"it and all below it; if omitted: the whole account"`
	Model   string `json:"model,omitempty" doc:"a name or a pattern, as claude-*; if omitted: all models"`
	Percent string `json:"percent" doc:"a decimal as text, with at most four decimal places, from -100 to 10000; negative: a discount"`
}

// Tax is the tax line of an invoice.
type Tax struct {
	Name    string `json:"name,omitempty" doc:"as VAT; if omitted: Tax"`
	Percent string `json:"percent" doc:"a decimal as text, from 0 to 100"`
}

// Payable is what an invoice comes to. Amounts are in the smallest unit of the invoice's capability.
// All but Markup are converted at the invoice's exchange rate, and are whole cents, or whatever the currency's minor unit is.
type Payable struct {
	Markup   int64 `json:"markup" doc:"exact; markups less discounts"`
	Lines    int64 `json:"lines" doc:"sum of the rows' amounts"`
	Rounding int64 `json:"rounding" doc:"net - lines"`
	Net      int64 `json:"net" doc:"the invoice's total + markup, at its exchange rate, rounded once"`
	TaxRule  *Tax  `json:"tax_rule,omitempty"`
	Tax      int64 `json:"tax"`
	Due      int64 `json:"due" doc:"net + tax"`
}

// RowCharge is what a row of a statement adds to the invoice.
type RowCharge struct {
	Percent string `json:"percent" doc:"of the markup"`
	Markup  int64  `json:"markup" doc:"exact"`
	Amount  int64  `json:"amount" doc:"cost + markup, at the invoice's exchange rate, in whole cents"`
}

// StatementSubtotal is the usage and the adjustments of one group, or of one entity if the layout has no groups.
type StatementSubtotal struct {
	Group  *string `json:"group" doc:"the cost center, the tag's value or the entity; null: rows without one"`
	Name   string  `json:"name" doc:"of the entity"`
	Cost   int64   `json:"cost" doc:"exact; the subtotals add up to the invoice's total"`
	Markup int64   `json:"markup" doc:"exact"`
	Amount int64   `json:"amount" doc:"sum of the rows' amounts"`
}

// FOCUS is the format of WriteStatement and WritePreview for CSV by the FinOps Open Cost and Usage
// Specification 1.0.
const FOCUS = "text/vnd.focus+csv"

// The formats of WriteStatement and WritePreview, besides CSV.
const (
	PlainJSON = typeJSON
	HTML      = "text/html"
	PDF       = "application/pdf"
)

func statementsPath(account string) string { return accountPath(account) + "/statements" }

// Statements lists an account's finalized statements, latest first, without their rows.
func (a *Admin) Statements(ctx context.Context, account string) iter.Seq2[StatementHead, error] {
	return pages[StatementHead](ctx, a, statementsPath(account), nil)
}

// Statement returns a finalized statement. Its id is the month, such as 2026-10.
func (a *Admin) Statement(ctx context.Context, account, id string) (Statement, error) {
	return get[Statement](ctx, a, statementsPath(account)+"/"+url.PathEscape(id))
}

// WriteStatement writes a finalized statement into w as JSON, CSV, HTML or PDF.
func (a *Admin) WriteStatement(ctx context.Context, account, id, format string, w io.Writer) error {
	return a.copy(ctx, statementsPath(account)+"/"+url.PathEscape(id)+a.query(nil), format, w)
}

// WriteStatementPart is WriteStatement for what is charged to one entity, such as an org.
func (a *Admin) WriteStatementPart(ctx context.Context, account, id, entity, format string, w io.Writer) error {
	q := url.Values{}
	setText(q, "entity", entity)
	return a.copy(ctx, statementsPath(account)+"/"+url.PathEscape(id)+a.query(q), format, w)
}

// FinalizeStatement finalizes a month and returns its statement. That cannot be undone. If f names
// the month, the call may be repeated, because a finalized month stays as it is. It reads every
// line of the month and may take minutes.
func (a *Admin) FinalizeStatement(ctx context.Context, account string, f FinalizeStatement) (Statement, error) {
	body, err := json.Marshal(f)
	if err != nil {
		return Statement{}, err
	}
	again := repeatable
	if f.Month == "" {
		again = once // a second try would finalize the month after this one
	}
	var out Statement
	err = a.caller.do(ctx, &request{
		method: http.MethodPost, path: statementsPath(account), body: body, contentType: typeJSON, accept: typeJSON + ", " + typeProblem,
		safety: again, tryTimeout: statementTimeout, timeout: statementTimeout,
		read: func(ans *answer) error { return json.Unmarshal(ans.body, &out) },
	})
	return out, err
}

// statementTimeout bounds requests that read all lines of a month.
const statementTimeout = 10 * time.Minute

// StatementPreview selects a preview. Zero fields: the month to be finalized next, with the layout
// of the invoice settings.
type StatementPreview struct {
	Month    string // 2026-10, in the account's time zone
	From, To time.Time
	Entity   string // only what is charged to it; "": the whole account
	Layout   *StatementLayout
}

func (p StatementPreview) query() url.Values {
	q := url.Values{}
	setText(q, "month", p.Month)
	setText(q, "entity", p.Entity)
	setTime(q, "from", p.From)
	setTime(q, "to", p.To)
	if y := p.Layout; y != nil {
		setText(q, "entity_type", y.EntityType)
		setText(q, "group_by", y.GroupBy)
		if y.Depth != nil {
			q.Set("depth", strconv.Itoa(*y.Depth))
		}
		if y.MergeModels {
			q.Set("merge_models", "true")
		}
	}
	return q
}

// WritePreview writes a statement that is not final, as JSON, CSV, HTML or PDF.
func (a *Admin) WritePreview(ctx context.Context, account string, p StatementPreview, format string, w io.Writer) error {
	return a.copy(ctx, statementsPath(account)+"/preview"+a.query(p.query()), format, w)
}

// copy streams the answer to a GET into w. Only ctx bounds it. An error after the first byte leaves
// w with a part.
func (a *Admin) copy(ctx context.Context, path, format string, w io.Writer) error {
	resp, err := a.caller.stream(ctx, &request{method: http.MethodGet, path: path, accept: format})
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if _, err := io.Copy(w, resp.Body); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

// PutInvoiceSettings replaces all invoice settings of an account, and returns them as stored. The
// next statements will use them. An empty Currency keeps the stored currency.
func (a *Admin) PutInvoiceSettings(ctx context.Context, account string, s InvoiceSettings) (InvoiceSettings, error) {
	return write[InvoiceSettings](ctx, a, http.MethodPut, accountPath(account)+"/invoice", repeatable, s)
}

// InvoiceSettings returns the settings that an account's next statements will use.
func (a *Admin) InvoiceSettings(ctx context.Context, account string) (InvoiceSettings, error) {
	return get[InvoiceSettings](ctx, a, accountPath(account)+"/invoice")
}

// PutBuyer sets whom an entity's part of the next statements is addressed to. An empty party clears it.
func (a *Admin) PutBuyer(ctx context.Context, account, entity string, buyer Party) (Party, error) {
	buyer.Address = append([]string{}, buyer.Address...) // the API takes no null
	return write[Party](ctx, a, http.MethodPut, accountPath(account)+"/buyers/"+url.PathEscape(entity), repeatable, buyer)
}

// Buyer returns whom an entity's part of the next statements is addressed to. If it is empty, that is the account's buyer.
func (a *Admin) Buyer(ctx context.Context, account, entity string) (Party, error) {
	return get[Party](ctx, a, accountPath(account)+"/buyers/"+url.PathEscape(entity))
}
