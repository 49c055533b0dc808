package fsm

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/fsm/replay"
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

// defaultInvoiceSettings returns the settings of an account that has set none.
func defaultInvoiceSettings() InvoiceSettings {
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
func (s *InvoiceSettings) DraftInvoice() Invoice { return s.invoice(time.Time{}) }

// invoice returns the invoice fields of a statement that is finalized at a time, without the
// number. It is due the set number of calendar days later in the time's zone, at the same time of
// day. A zero time means a draft.
func (s *InvoiceSettings) invoice(at time.Time) Invoice {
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

// number returns the next number.
func (n *NumberSequence) number() string {
	digits := strconv.FormatUint(n.Next, 10)
	return n.Prefix + strings.Repeat("0", max(0, n.Digits-len(digits))) + digits
}

// PutInvoice replaces all of an account's invoice settings. If the number sequence has a prefix or
// digits but no Next, it goes on where it was, or starts at 1.
type PutInvoice struct {
	Account  string          `msgpack:"a"`
	Settings InvoiceSettings `msgpack:"s"`
}

func (PutInvoice) kind() kind { return kindPutInvoice }

func (t *txn) applyPutInvoice(c PutInvoice) *Error {
	tn, err := t.account(c.Account)
	if err != nil {
		return err
	}
	to := c.Settings
	if err := t.checkInvoice(&to); err != nil {
		return err
	}
	from, _ := invoiceSettingsOf(t, tn.ID) // a failed store fails the whole Apply call
	if n := &to.Numbers; n.Next == 0 && (n.Prefix != "" || n.Digits > 0) {
		n.Next = max(1, from.Numbers.Next)
	}
	to.UpdatedAt, to.Buyers = t.s.now, from.Buyers
	var before any
	if from.UpdatedAt != 0 {
		before = from.document()
	}
	t.put(invoiceKey(tn.ID), &to)
	t.audit(actionInvoicePut, tn.ID, tn.ID, before, to.document())
	return nil
}

func (t *txn) checkInvoice(s *InvoiceSettings) *Error {
	var f Faults
	checkParty(&f, "seller", &s.Seller)
	checkParty(&f, "buyer", &s.Buyer)
	if len(s.TaxNote) > MaxTaxNoteBytes {
		f.Add("tax_note", "The tax note has %d bytes. Shorten it to at most %d.", len(s.TaxNote), MaxTaxNoteBytes)
	}
	f.check("tax_note", textFault("tax note", s.TaxNote))
	if len(s.Currency) != 3 || strings.Trim(s.Currency, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") != "" {
		f.Add("currency", "%q is not a currency code. Use three capital letters, such as USD.", s.Currency)
	}
	if t.capability(s.Capability) == nil {
		f.Add("capability", "There is no metric named %q. Choose an existing metric to bill on invoices, such as usd.",
			s.Capability)
	}
	if s.DueDays < 0 || s.DueDays > MaxDueDays {
		f.Add("due_days", "The number of days until an invoice is due must be from 0 to %[2]d.", s.DueDays, MaxDueDays)
	}
	n := &s.Numbers
	f.check("numbers.prefix", textFault("prefix of invoice numbers", n.Prefix))
	if len(n.Prefix) > MaxNumberBytes-20 { // a uint64 has at most 20 digits
		f.Add("numbers.prefix", "The invoice number prefix has %d bytes. Shorten it to at most %d.", len(n.Prefix),
			MaxNumberBytes-20)
	}
	if n.Digits < 0 || n.Digits > MaxNumberDigits {
		f.Add("numbers.digits", "The number of digits in an invoice number must be from 0 to %[2]d.", n.Digits,
			MaxNumberDigits)
	}
	if n.Next > 1<<53 { // JSON readers are exact for whole numbers up to there
		f.Add("numbers.next", "The next invoice number must be from 1 to %[2]d.", n.Next, uint64(1<<53))
	}
	if s.CloseLagMS < 0 || s.CloseLagMS > MaxCloseLag.Milliseconds() {
		f.Add("close_lag_hours", "The wait before a month can be finalized must be from 0 to %[2]d hours.",
			s.CloseLagMS/hourMS, int64(MaxCloseLag/time.Hour))
	}
	t.checkLayout(&f, "layout", s.Layout)
	checkRates(&f, s)
	return f.Err()
}

func (t *txn) checkLayout(f *Faults, field string, y StatementLayout) {
	if y.GroupBy != "" {
		f.check(below(field, "group_by"), groupFault(y.GroupBy))
	}
	switch {
	case y.EntityType != "" && y.EntityType != TypeAccount && t.s.types[y.EntityType] == nil:
		f.Add(below(field, "entity_type"), "There is no entity type %q. Choose one such as team or project.",
			y.EntityType)
	case y.EntityType != "" && y.Depth != 0:
		f.Add(below(field, "depth"), "A statement's rows can be grouped by entity type or by depth in the hierarchy, but not by both. Remove one of them from the layout.")
	case y.Depth < 0 || y.Depth >= MaxDepth:
		f.Add(below(field, "depth"), "Choose a depth from 0 to %[2]d. Depth 0 shows the whole account, and each higher number breaks the statement down one level further.", y.Depth, MaxDepth-1)
	}
}

func checkParty(f *Faults, field string, p *Party) {
	f.Name(below(field, "name"), "name", p.Name)
	f.Name(below(field, "tax_id"), "tax ID", p.TaxID)
	f.Name(below(field, "contact"), "contact", p.Contact)
	if len(p.Address) > MaxAddressLines {
		f.Add(below(field, "address"), "The address has %d lines. Use at most %d.", len(p.Address), MaxAddressLines)
		return
	}
	for i, line := range p.Address {
		f.Name(item(below(field, "address"), i), "address line", line)
	}
}

func numberFault(number string) *message.Text {
	return cmp.Or(lengthFault("invoice number", number, MaxNumberBytes), textFault("invoice number", number))
}

// invoiceSettingsOf reads an account's settings, or returns the default ones.
func invoiceSettingsOf(r reader, account string) (s InvoiceSettings, err error) {
	ok, err := r.get(invoiceKey(account), &s)
	if !ok || err != nil {
		return defaultInvoiceSettings(), err
	}
	return s, nil
}

// InvoiceSettings returns the settings that an account's next statement will copy.
func (m *Machine) InvoiceSettings(account string) (InvoiceSettings, error) {
	return invoiceSettingsOf(machineRows{m}, account)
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

func (s *InvoiceSettings) document() any {
	return invoiceDocument{
		Seller: s.Seller, Buyer: s.Buyer, TaxNote: s.TaxNote, Currency: s.Currency, Capability: s.Capability, DueDays: s.DueDays,
		Numbers: s.Numbers, CloseLagHours: s.CloseLagMS / hourMS, Layout: s.Layout.document(), Markups: s.Markups, Tax: s.Tax,
		ShowCost: s.ShowCost, ExchangeRate: s.ExchangeRate.Factor(),
	}
}

// taken reports whether one of an account's statements has an invoice number.
func (t *txn) taken(account, number string) (found bool) {
	lower, upper := prefixRange(accountPrefix(tableStatement, account))
	_ = t.scan(lower, upper, false, func(_, value []byte) (bool, error) {
		var h StatementHead
		err := DecodeValue(value, &h)
		found = h.Invoice.Number == number
		return !found, err
	})
	return found
}

// number returns the number that was asked for, or the next one of the sequence, which it advances.
func (t *txn) number(account, asked string, s *InvoiceSettings) (string, *Error) {
	if asked != "" {
		if t.taken(account, asked) {
			return "", conflict("Another statement already has the invoice number %q. Choose another number.", asked)
		}
		return asked, nil
	}
	if s.Numbers.Next == 0 {
		return "", nil
	}
	number := s.Numbers.number()
	for ; t.taken(account, number); number = s.Numbers.number() { // somebody has chosen that number by hand
		s.Numbers.Next++
	}
	s.Numbers.Next++
	t.put(invoiceKey(account), s)
	return number, nil
}

// InvoiceStyle says how a statement is printed. It is fixed when the statement is finalized, so that a later
// release prints a final one as it was sent.
type InvoiceStyle string

// The styles. Older statements have none: they show every capability's exact sums.
const (
	StyleCustomer         InvoiceStyle = "customer"
	StyleCustomerWithCost InvoiceStyle = "customer_with_cost"
)

// SetStyle gives a statement that has its totals the style of the settings.
func (h *StatementHead) SetStyle(v *View, s *InvoiceSettings) {
	if v.Old(replay.InvoicesHaveNoStyle) {
		return
	}
	if h.Invoice.Style = StyleCustomer; s.ShowCost {
		h.Invoice.Style = StyleCustomerWithCost
	}
	h.Invoice.UnitPrices = !v.Old(replay.InvoicesHaveNoUnitPrices)
	for _, t := range h.Totals {
		if c := v.Capability(t.Capability); c != nil && c.FromCost != nil {
			h.Invoice.Derived = append(h.Invoice.Derived, c.ID)
		}
	}
}
