package schema

import (
	"encoding/hex"

	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/internal/message"
)

// CheckFinalize returns an error unless the draft covers the whole month that follows the previous statement, and the
// month ended at least lag milliseconds ago. For an account's first statement, previous is nil.
func (h *StatementHead) CheckFinalize(previous *StatementHead, lag, now int64) *Error {
	switch {
	case h.ID == "":
		return Invalid("month", "Only a whole month can be finalized. Choose a month.")
	case previous != nil && h.From != previous.To:
		return outOfTurn(h.Zone(), previous, h.ID)
	case now < h.To+lag:
		return tooEarly(h.ID, h.To, lag, now)
	}
	return nil
}

// tooEarly returns the error for a month that cannot be finalized yet. The error says how long to wait.
func tooEarly(month string, to, lag, now int64) *Error {
	err := Conflict("%[1]s cannot be finalized until %[5]s. Bursar waits %[4]d hours after a month ends, so that usage which is reported late is included.", message.Month(month), Timestamp(to), Timestamp(to+lag), lag/HourMS, message.Time(to+lag))
	err.Numbers = map[string]int64{"close_lag_ms": lag, "wait_ms": to + lag - now}
	return err
}

// outOfTurn returns the error for finalizing a month that does not directly follow the latest statement.
func outOfTurn(timezone period.Zone, latest *StatementHead, asked string) *Error {
	next, _, _ := period.MonthAt(timezone, latest.To)
	if asked < next {
		return Conflict("%s cannot be finalized, because it is before the account's first statement. Any usage from that month is shown in the first statement's opening balance, and is not invoiced.", message.Month(asked))
	}
	return Conflict("%s cannot be finalized yet, because the latest statement is for %s. Finalize %s first.",
		message.Month(asked), message.Month(latest.ID), message.Month(next))
}

// AddRow adds the amounts of a statement row to the rollup's sums.
func (r *Rollup) AddRow(row *StatementRow) {
	for _, q := range row.Usage {
		r.Add(q.Capability, q.Amount, 0)
	}
}

// RemoveAndCompare removes a capability's total from r, and reports whether that total equaled amount. A missing total
// counts as 0.
func (r *Rollup) RemoveAndCompare(capability string, amount int64) bool {
	for i := range r.Sums {
		if r.Sums[i].Capability == capability {
			n, fits := r.Sums[i].Amount()
			r.Sums = append(r.Sums[:i], r.Sums[i+1:]...)
			return fits && n == amount
		}
	}
	return amount == 0
}

type statementDocument struct {
	ID      string           `json:"id"`
	From    string           `json:"from"`
	To      string           `json:"to"`
	Through uint64           `json:"through_seq"`
	Lines   uint64           `json:"lines"`
	Hash    string           `json:"hash"`
	Number  string           `json:"number"`
	Totals  map[string]int64 `json:"totals"`
	Payable *Payable         `json:"payable,omitempty"`

	WrittenOff []WriteOffDocument `json:"written_off,omitempty"`
	// UnpricedCalls records that the month was finalized without the cost of so many calls.
	UnpricedCalls int64 `json:"unpriced_calls,omitempty"`
}

// Document returns the statement as the audit trail records it.
func (h *StatementHead) Document() any {
	d := statementDocument{
		ID: h.ID, From: Timestamp(h.From), To: Timestamp(h.To), Through: h.Through,
		Lines: h.Lines.Count, Hash: hex.EncodeToString(h.Lines.Hash[:]), Number: h.Invoice.Number, Totals: map[string]int64{},
		Payable: h.Payable,
	}
	for i := range h.Totals {
		d.Totals[h.Totals[i].Capability] = h.Totals[i].Total()
	}
	if h.Unpriced != nil {
		d.UnpricedCalls = h.Unpriced.Calls
	}
	for _, w := range h.WrittenOff {
		d.WrittenOff = append(d.WrittenOff, WriteOffDocument{From: w.From, Through: w.Through})
	}
	return d
}
