package fsm

import (
	"strings"
	"time"

	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// PutInvoice replaces all of an account's invoice settings. If the number sequence has a prefix or
// digits but no Next, it goes on where it was, or starts at 1.
type PutInvoice struct {
	Account  string                 `msgpack:"a"`
	Settings schema.InvoiceSettings `msgpack:"s"`
}

func (PutInvoice) kind() kind { return kindPutInvoice }

// Needs implements Versioned.
func (c PutInvoice) Needs() schema.Version {
	if c.Settings.AcceptUnpriced {
		return schema.Version14
	}
	return 0
}

func (t *txn) applyPutInvoice(c PutInvoice) *schema.Error {
	tn, err := t.account(c.Account)
	if err != nil {
		return err
	}
	to := c.Settings
	if err := t.checkInvoice(&to); err != nil {
		return err
	}
	from, _ := schema.InvoiceSettingsOf(t, tn.ID) // a failed store fails the whole Apply call
	if n := &to.Numbers; n.Next == 0 && (n.Prefix != "" || n.Digits > 0) {
		n.Next = max(1, from.Numbers.Next)
	}
	to.UpdatedAt, to.Buyers = t.s.now, from.Buyers
	var before any
	if from.UpdatedAt != 0 {
		before = from.Document()
	}
	t.put(schema.InvoiceKey(tn.ID), &to)
	t.audit(schema.ActionInvoicePut, tn.ID, tn.ID, before, to.Document())
	return nil
}

func (t *txn) checkInvoice(s *schema.InvoiceSettings) *schema.Error {
	var f schema.Faults
	schema.CheckParty(&f, "seller", &s.Seller)
	schema.CheckParty(&f, "buyer", &s.Buyer)
	if len(s.TaxNote) > schema.MaxTaxNoteBytes {
		f.Add("tax_note", "The tax note has %d bytes. Shorten it to at most %d.", len(s.TaxNote),
			schema.MaxTaxNoteBytes)
	}
	f.Check("tax_note", schema.TextFault("tax note", s.TaxNote))
	if len(s.Currency) != 3 || strings.Trim(s.Currency, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") != "" {
		f.Add("currency", "%q is not a currency code. Use three capital letters, such as USD.", s.Currency)
	}
	if t.capability(s.Capability) == nil {
		f.Add("capability", "There is no metric named %q. Choose an existing metric to bill on invoices, such as usd.",
			s.Capability)
	}
	if s.DueDays < 0 || s.DueDays > schema.MaxDueDays {
		f.Add("due_days", "The number of days until an invoice is due must be from 0 to %[2]d.", s.DueDays,
			schema.MaxDueDays)
	}
	n := &s.Numbers
	f.Check("numbers.prefix", schema.TextFault("prefix of invoice numbers", n.Prefix))
	if len(n.Prefix) > schema.MaxNumberBytes-20 { // a uint64 has at most 20 digits
		f.Add("numbers.prefix", "The invoice number prefix has %d bytes. Shorten it to at most %d.", len(n.Prefix),
			schema.MaxNumberBytes-20)
	}
	if n.Digits < 0 || n.Digits > schema.MaxNumberDigits {
		f.Add("numbers.digits", "The number of digits in an invoice number must be from 0 to %[2]d.", n.Digits,
			schema.MaxNumberDigits)
	}
	if n.Next > 1<<53 { // JSON readers are exact for whole numbers up to there
		f.Add("numbers.next", "The next invoice number must be from 1 to %[2]d.", n.Next, uint64(1<<53))
	}
	if s.CloseLagMS < 0 || s.CloseLagMS > schema.MaxCloseLag.Milliseconds() {
		f.Add("close_lag_hours", "The wait before a month can be finalized must be from 0 to %[2]d hours.",
			s.CloseLagMS/schema.HourMS, int64(schema.MaxCloseLag/time.Hour))
	}
	t.checkLayout(&f, "layout", s.Layout)
	schema.CheckRates(&f, s)
	return f.Err()
}

func (t *txn) checkLayout(f *schema.Faults, field string, y schema.StatementLayout) {
	if y.GroupBy != "" {
		f.Check(schema.FieldBelow(field, "group_by"), y.GroupBy.GroupFault())
	}
	switch {
	case y.EntityType != "" && y.EntityType != schema.TypeAccount && t.s.types[y.EntityType] == nil:
		f.Add(schema.FieldBelow(field, "entity_type"),
			"There is no entity type %q. Choose one such as team or project.",
			y.EntityType)
	case y.EntityType != "" && y.Depth != 0:
		f.Add(schema.FieldBelow(field, "depth"), "A statement's rows can be grouped by entity type or by depth in the hierarchy, but not by both. Remove one of them from the layout.")
	case y.Depth < 0 || y.Depth >= schema.MaxDepth:
		f.Add(schema.FieldBelow(field, "depth"), "Choose a depth from 0 to %[2]d. Depth 0 shows the whole account, and each higher number breaks the statement down one level further.", y.Depth, schema.MaxDepth-1)
	}
}

// InvoiceSettings returns the settings that an account's next statement will copy.
func (m *Machine) InvoiceSettings(account string) (schema.InvoiceSettings, error) {
	return schema.InvoiceSettingsOf(machineRows{m}, account)
}

// taken reports whether one of an account's statements has an invoice number.
func (t *txn) taken(account, number string) (found bool) {
	lower, upper := schema.PrefixRange(schema.AccountPrefix(schema.TableStatement, account))
	_ = t.Scan(lower, upper, false, func(_, value []byte) (bool, error) {
		var h schema.StatementHead
		err := schema.DecodeValue(value, &h)
		found = h.Invoice.Number == number
		return !found, err
	})
	return found
}

// number returns the number that was asked for, or the next one of the sequence, which it advances.
func (t *txn) number(account, asked string, s *schema.InvoiceSettings) (string, *schema.Error) {
	if asked != "" {
		if t.taken(account, asked) {
			return "", schema.Conflict("Another statement already has the invoice number %q. Choose another number.", asked)
		}
		return asked, nil
	}
	if s.Numbers.Next == 0 {
		return "", nil
	}
	number := s.Numbers.Number()
	for ; t.taken(account, number); number = s.Numbers.Number() { // somebody has chosen that number by hand
		s.Numbers.Next++
	}
	s.Numbers.Next++
	t.put(schema.InvoiceKey(account), s)
	return number, nil
}

// SetInvoiceStyle gives a statement that has its totals the style of the settings.
func SetInvoiceStyle(h *schema.StatementHead, v *View, s *schema.InvoiceSettings) {
	if v.Old(replay.InvoicesHaveNoStyle) {
		return
	}
	if h.Invoice.Style = schema.StyleCustomer; s.ShowCost {
		h.Invoice.Style = schema.StyleCustomerWithCost
	}
	h.Invoice.UnitPrices = !v.Old(replay.InvoicesHaveNoUnitPrices)
	h.Invoice.InlineAdjustments = !v.Old(replay.InvoicesPrintReasons)
	for _, t := range h.Totals {
		if c := v.Capability(t.Capability); c != nil && c.FromCost != nil {
			h.Invoice.Derived = append(h.Invoice.Derived, c.ID)
		}
	}
}
