package schema

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/internal/message"
)

// The limits of invoice settings.
const (
	MaxAddressLines = 8
	MaxTaxNoteBytes = 2_000
	MaxNumberBytes  = 64    // of an invoice number
	MaxNumberDigits = 12    // to which a number is filled up with zeros
	MaxDueDays      = 3_650 // ten years
)

// Party is one side of an invoice.
type Party struct {
	Name    string   `msgpack:"n,omitempty" json:"name"`
	Address []string `msgpack:"a,omitempty" json:"address"` // one element for each line
	TaxID   string   `msgpack:"t,omitempty" json:"tax_id"`
	Contact string   `msgpack:"c,omitempty" json:"contact"` // an e-mail address, a telephone number or a department
}

// InvoiceSettings are what an account's statements show besides sums. A statement copies them when
// it is finalized.
type InvoiceSettings struct {
	Seller     Party           `msgpack:"s"`
	Buyer      Party           `msgpack:"b"`
	TaxNote    string          `msgpack:"t,omitempty"`
	Currency   string          `msgpack:"c"`           // ISO 4217, such as USD
	Capability string          `msgpack:"m"`           // the capability that is money; 10^Decimals of it are one unit
	DueDays    int             `msgpack:"d,omitempty"` // calendar days after the date; 0: the invoice has no due date
	Numbers    NumberSequence  `msgpack:"n"`
	CloseLagMS int64           `msgpack:"g"` // how long after its end a month can be finalized, milliseconds
	Layout     StatementLayout `msgpack:"y"`
	UpdatedAt  int64           `msgpack:"u,omitempty"` // zero: never set
	Markups    []Markup        `msgpack:"k,omitempty"`
	Tax        *Tax            `msgpack:"x,omitempty"`
	ShowCost   bool            `msgpack:"w,omitempty"` // invoices show the cost and the markup
	Buyers     Buyers          `msgpack:"e,omitempty"` // of entities; only PutBuyer changes them

	// ExchangeRate is how much of Currency one unit of Capability is billed at. Zero: nothing is converted.
	ExchangeRate Rate `msgpack:"r,omitempty"`
}

// NumberSequence makes invoice numbers: the prefix, followed by 1, 2, 3 … with leading zeros.
type NumberSequence struct {
	Prefix string `msgpack:"p,omitempty" json:"prefix"`
	Digits int    `msgpack:"d,omitempty" json:"digits"`
	Next   uint64 `msgpack:"n,omitempty" json:"next"` // 0: invoices have no number, unless they are finalized with one
}

// DefaultInvoiceSettings returns the settings of an account that has set none.
func DefaultInvoiceSettings() InvoiceSettings {
	return InvoiceSettings{Currency: "USD", Capability: CapUSD, CloseLagMS: DefaultCloseLag.Milliseconds(), Layout: DefaultLayout()}
}

// Invoice is what a statement copied from the settings when it was finalized.
type Invoice struct {
	Number     string `msgpack:"n,omitempty"`
	Date       int64  `msgpack:"d,omitempty"` // of the finalization, Unix milliseconds; zero in a draft
	Due        int64  `msgpack:"e,omitempty"` // zero: none
	Seller     Party  `msgpack:"s"`
	Buyer      Party  `msgpack:"b"`
	TaxNote    string `msgpack:"t,omitempty"`
	Currency   string `msgpack:"c"`
	Capability string `msgpack:"m"`

	Style   InvoiceStyle `msgpack:"y,omitempty"`
	Derived []string     `msgpack:"v,omitempty"` // the statement's capabilities that follow from the cost, and would tell it

	UnitPrices bool `msgpack:"p,omitempty"` // its rows are printed with them
}

// LacksExchangeRate reports whether an invoice would state dollars as another currency.
func (s *InvoiceSettings) LacksExchangeRate() bool {
	return s.Capability == CapUSD && s.Currency != "USD" && s.ExchangeRate == 0
}

// DraftInvoice returns the invoice fields of a draft.
func (s *InvoiceSettings) DraftInvoice() Invoice { return s.Invoice(time.Time{}) }

// Invoice returns the invoice fields of a statement that is finalized at a time, without the
// number. It is due the set number of calendar days later in the time's zone, at the same time of
// day. A zero time means a draft.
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

// Number returns the next number.
func (n *NumberSequence) Number() string {
	digits := strconv.FormatUint(n.Next, 10)
	return n.Prefix + strings.Repeat("0", max(0, n.Digits-len(digits))) + digits
}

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

func NumberFault(number string) *message.Text {
	return cmp.Or(lengthFault("invoice number", number, MaxNumberBytes), TextFault("invoice number", number))
}

// InvoiceSettingsOf reads an account's settings, or returns the default ones.
func InvoiceSettingsOf(r RowReader, account string) (s InvoiceSettings, err error) {
	ok, err := r.Get(InvoiceKey(account), &s)
	if !ok || err != nil {
		return DefaultInvoiceSettings(), err
	}
	return s, nil
}

type layoutDocument struct {
	EntityType  string    `json:"entity_type,omitempty"`
	Depth       int       `json:"depth"`
	MergeModels bool      `json:"merge_models"`
	GroupBy     Dimension `json:"group_by,omitempty"`
}

func (y StatementLayout) document() layoutDocument { return layoutDocument(y) }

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
}

func (s *InvoiceSettings) Document() any {
	return invoiceDocument{
		Seller: s.Seller, Buyer: s.Buyer, TaxNote: s.TaxNote, Currency: s.Currency, Capability: s.Capability, DueDays: s.DueDays,
		Numbers: s.Numbers, CloseLagHours: s.CloseLagMS / HourMS, Layout: s.Layout.document(), Markups: s.Markups,
		Tax:      s.Tax,
		ShowCost: s.ShowCost, ExchangeRate: s.ExchangeRate.Factor(),
	}
}

// InvoiceStyle says how a statement is printed. It is fixed when the statement is finalized, so that a later
// release prints a final one as it was sent.
type InvoiceStyle string

// The styles. Older statements have none: they show every capability's exact sums.
const (
	StyleCustomer         InvoiceStyle = "customer"
	StyleCustomerWithCost InvoiceStyle = "customer_with_cost"
)
