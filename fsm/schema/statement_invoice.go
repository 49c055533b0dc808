package schema

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/internal/message"
)

// These constants bound an account's invoice settings. MaxNumberBytes limits the length of an invoice number, and
// MaxNumberDigits limits the width to which an invoice number is padded with zeros.
const (
	MaxAddressLines = 8
	MaxTaxNoteBytes = 2_000
	MaxNumberBytes  = 64
	MaxNumberDigits = 12
	MaxDueDays      = 3_650
)

// InvoiceSettings holds what an account's statements show besides the sums, such as addresses, currency and tax. A
// statement copies the settings when the statement is finalized.
type InvoiceSettings struct {
	Seller  Party  `msgpack:"s"`
	Buyer   Party  `msgpack:"b"`
	TaxNote string `msgpack:"t,omitempty"`
	// Currency is the ISO 4217 code of the invoice's currency, such as USD.
	Currency string `msgpack:"c"`
	// Capability is the metric that is billed as money. One whole unit is 10^Decimals of the metric's smallest unit.
	Capability string `msgpack:"m"`
	// DueDays is the number of calendar days from an invoice's date to the due date. Zero means no due date.
	DueDays int            `msgpack:"d,omitempty"`
	Numbers NumberSequence `msgpack:"n"`
	// CloseLagMS is the wait between the end of a month and the earliest finalization of that month, in milliseconds.
	CloseLagMS int64           `msgpack:"g"`
	Layout     StatementLayout `msgpack:"y"`
	// UpdatedAt is zero if the account has never changed its invoice settings.
	UpdatedAt int64    `msgpack:"u,omitempty"`
	Markups   []Markup `msgpack:"k,omitempty"`
	Tax       *Tax     `msgpack:"x,omitempty"`
	// ShowCost makes invoices show the underlying cost and the markup.
	ShowCost bool `msgpack:"w,omitempty"`
	// Buyers holds the billing addresses of individual entities. Only the command fsm.PutBuyer changes this list.
	Buyers Buyers `msgpack:"e,omitempty"`

	// ExchangeRate is the amount of Currency that is billed for one unit of Capability. Zero means no conversion.
	ExchangeRate Rate `msgpack:"r,omitempty"`

	// AcceptUnpriced lets every month be finalized although its sums lack calls without a price.
	AcceptUnpriced bool `msgpack:"a,omitempty"`
}

// DefaultInvoiceSettings returns the invoice settings of an account that has never changed them.
func DefaultInvoiceSettings() InvoiceSettings {
	return InvoiceSettings{Currency: "USD", Capability: CapUSD, CloseLagMS: DefaultCloseLag.Milliseconds(), Layout: DefaultLayout()}
}

// InvoiceSettingsOf reads an account's invoice settings from the store. It returns the default settings if none are
// stored.
func InvoiceSettingsOf(r RowReader, account string) (s InvoiceSettings, err error) {
	ok, err := r.Get(InvoiceKey(account), &s)
	if !ok || err != nil {
		return DefaultInvoiceSettings(), err
	}
	return s, nil
}

// LacksExchangeRate reports whether the settings bill dollars in another currency without an exchange rate.
func (s *InvoiceSettings) LacksExchangeRate() bool {
	return s.Capability == CapUSD && s.Currency != "USD" && s.ExchangeRate == 0
}

// Invoice returns the invoice fields, except the number, of a statement that is finalized at the given time. The
// invoice is due DueDays calendar days later, at the same time of day in that time's zone. The zero time stands for a
// draft, which has no dates.
func (s *InvoiceSettings) Invoice(at time.Time) Invoice {
	i := Invoice{Seller: s.Seller, Buyer: s.Buyer, TaxNote: s.TaxNote, Currency: s.Currency, Capability: s.Capability}
	if at.IsZero() {
		return i
	}
	i.Date = at.UnixMilli()
	if s.DueDays > 0 {
		i.Due = at.AddDate(0, 0, s.DueDays).UnixMilli()
	}
	return i
}

// DraftInvoice returns the invoice fields of a draft statement, which has no number and no dates.
func (s *InvoiceSettings) DraftInvoice() Invoice { return s.Invoice(time.Time{}) }

// Invoice holds the invoice settings that a statement copied when the statement was finalized.
type Invoice struct {
	Number string `msgpack:"n,omitempty"`
	// Date is the time at which the statement was finalized, in Unix milliseconds. It is zero in a draft.
	Date int64 `msgpack:"d,omitempty"`
	// Due is the time at which payment is due, in Unix milliseconds. Zero means that the invoice has no due date.
	Due        int64  `msgpack:"e,omitempty"`
	Seller     Party  `msgpack:"s"`
	Buyer      Party  `msgpack:"b"`
	TaxNote    string `msgpack:"t,omitempty"`
	Currency   string `msgpack:"c"`
	Capability string `msgpack:"m"`

	Style InvoiceStyle `msgpack:"y,omitempty"`
	// Derived lists the capabilities, such as credits, that are computed from the cost. An invoice hides their amounts,
	// which would reveal the cost.
	Derived []string `msgpack:"v,omitempty"`

	// UnitPrices is true if the invoice's rows are printed with unit prices.
	UnitPrices bool `msgpack:"p,omitempty"`
	// InlineAdjustments is true if each adjustment is printed among its entity's rows, and without its reason.
	InlineAdjustments bool `msgpack:"i,omitempty"`
}

// InvoiceStyle says how a statement is printed. The style is fixed when the statement is finalized, so that a later
// release prints the statement as it was originally sent.
type InvoiceStyle string

// An invoice is printed in one of these styles, with or without the underlying cost. Statements from older releases
// have no style, and show the exact sums of every capability.
const (
	StyleCustomer         InvoiceStyle = "customer"
	StyleCustomerWithCost InvoiceStyle = "customer_with_cost"
)

// NumberSequence generates invoice numbers: a prefix, followed by a counter that is padded with leading zeros.
type NumberSequence struct {
	Prefix string `msgpack:"p,omitempty" json:"prefix"`
	Digits int    `msgpack:"d,omitempty" json:"digits"`
	// Next is the next invoice's counter. Zero means that an invoice has no number unless one is given at finalization.
	Next uint64 `msgpack:"n,omitempty" json:"next"`
}

// Number formats the next invoice number. It does not advance the counter.
func (n *NumberSequence) Number() string {
	digits := strconv.FormatUint(n.Next, 10)
	return n.Prefix + strings.Repeat("0", max(0, n.Digits-len(digits))) + digits
}

// InvoiceNumberFault explains why an invoice number is too long or has invalid characters. It returns nil for a valid
// number.
func InvoiceNumberFault(number string) *message.Text {
	return cmp.Or(lengthFault("invoice number", number, MaxNumberBytes), TextFault("invoice number", number))
}

// Party is the seller or the buyer on an invoice. Address has one element for each line of the postal address. Contact
// is an email address, a telephone number or a department.
type Party struct {
	Name    string   `msgpack:"n,omitempty" json:"name"`
	Address []string `msgpack:"a,omitempty" json:"address"`
	TaxID   string   `msgpack:"t,omitempty" json:"tax_id"`
	Contact string   `msgpack:"c,omitempty" json:"contact"`
}

// CheckParty records a validation fault for each invalid field of an invoice's seller or buyer.
func CheckParty(f *Faults, field string, p *Party) {
	f.Name(FieldBelow(field, "name"), "name", p.Name)
	f.Name(FieldBelow(field, "tax_id"), "tax ID", p.TaxID)
	f.Name(FieldBelow(field, "contact"), "contact", p.Contact)
	if len(p.Address) > MaxAddressLines {
		f.Add(FieldBelow(field, "address"), "The address has %d lines. Use at most %d.", len(p.Address),
			MaxAddressLines)
		return
	}
	for i, line := range p.Address {
		f.Name(ItemField(FieldBelow(field, "address"), i), "address line", line)
	}
}

// Buyer names the party to whom one entity's share of a statement is addressed.
type Buyer struct {
	Entity string `msgpack:"e"`
	Party  Party  `msgpack:"p"`
}

// Buyers lists the invoice recipients of individual entities, sorted by entity ID.
type Buyers []Buyer

// Find returns the index at which an entity's buyer is or would be inserted, and reports whether the buyer exists.
func (all Buyers) Find(entity string) (at int, found bool) {
	return slices.BinarySearchFunc(all, entity, func(b Buyer, id string) int { return cmp.Compare(b.Entity, id) })
}

// Of returns the party that is billed for an entity. If the entity has no buyer of its own, ok is false.
func (all Buyers) Of(entity string) (p Party, ok bool) {
	at, ok := all.Find(entity)
	if ok {
		p = all[at].Party
	}
	return p, ok
}

type layoutDocument struct {
	EntityType  string    `json:"entity_type,omitempty"`
	Depth       int       `json:"depth"`
	MergeModels bool      `json:"merge_models"`
	GroupBy     Dimension `json:"group_by,omitempty"`
}

func (l StatementLayout) document() layoutDocument { return layoutDocument(l) }

type invoiceDocument struct {
	Seller        Party          `json:"seller"`
	Buyer         Party          `json:"buyer"`
	TaxNote       string         `json:"tax_note"`
	Currency      string         `json:"currency"`
	Capability    string         `json:"capability"`
	DueDays       int            `json:"due_days"`
	Numbers       NumberSequence `json:"numbers"`
	CloseLagHours int64          `json:"close_lag_hours"`
	Layout        layoutDocument `json:"layout"`
	Markups       []Markup       `json:"markups,omitempty"`
	Tax           *Tax           `json:"tax,omitempty"`
	ShowCost      bool           `json:"show_cost,omitempty"`
	ExchangeRate  string         `json:"exchange_rate,omitempty"`

	AcceptUnpriced bool `json:"accept_unpriced,omitempty"`
}

// Document returns the invoice settings as the audit trail records them.
func (s *InvoiceSettings) Document() any {
	return invoiceDocument{
		Seller: s.Seller, Buyer: s.Buyer, TaxNote: s.TaxNote, Currency: s.Currency, Capability: s.Capability, DueDays: s.DueDays,
		Numbers: s.Numbers, CloseLagHours: s.CloseLagMS / HourMS, Layout: s.Layout.document(), Markups: s.Markups,
		Tax:      s.Tax,
		ShowCost: s.ShowCost, ExchangeRate: s.ExchangeRate.Factor(),
		AcceptUnpriced: s.AcceptUnpriced,
	}
}
