package client

// Markup adds a percentage to the cost of some calls. The rules of a call's nearest entity go first,
// and among these, a rule with a model goes before the one without. Only one rule applies to a call.
type Markup struct {
	Entity  string `json:"entity,omitempty" doc:"it and all below it; if omitted: the whole account"`
	Model   string `json:"model,omitempty" doc:"a name or a pattern, as claude-*; if omitted: all models"`
	Percent string `json:"percent" doc:"a decimal as text, with at most four decimal places, from -100 to 10000; negative: a discount"`
}

// Tax is the tax line of an invoice.
type Tax struct {
	Name    string `json:"name,omitempty" doc:"as VAT; if omitted: Tax"`
	Percent string `json:"percent" doc:"a decimal as text, from 0 to 100"`
}

// Payable is what an invoice comes to. Amounts are in the smallest unit of the invoice's capability.
// All but Markup are whole cents, or whatever the currency's minor unit is.
type Payable struct {
	Markup   int64 `json:"markup" doc:"exact; markups less discounts"`
	Lines    int64 `json:"lines" doc:"sum of the rows' amounts"`
	Rounding int64 `json:"rounding" doc:"net - lines"`
	Net      int64 `json:"net" doc:"the invoice's total + markup, rounded once"`
	TaxRule  *Tax  `json:"tax_rule,omitempty"`
	Tax      int64 `json:"tax"`
	Due      int64 `json:"due" doc:"net + tax"`
}

// RowCharge is what a row of a statement adds to the invoice.
type RowCharge struct {
	Percent string `json:"percent" doc:"of the markup"`
	Markup  int64  `json:"markup" doc:"exact"`
	Amount  int64  `json:"amount" doc:"cost + markup, in whole cents"`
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
