package schema

import (
	"encoding/hex"

	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/internal/message"
)

// MayFinalize refuses a month that is not the next one, or whose close lag has not passed.
func (h *StatementHead) MayFinalize(previous *StatementHead, lag, now int64) *Error {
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

// tooEarly says when a month can be finalized.
func tooEarly(month string, to, lag, now int64) *Error {
	err := Conflict("%[1]s cannot be finalized until %[5]s. Bursar waits %[4]d hours after a month ends, so that usage which is reported late is included.", message.Month(month), Timestamp(to), Timestamp(to+lag), lag/HourMS, message.Time(to+lag))
	err.Numbers = map[string]int64{"close_lag_ms": lag, "wait_ms": to + lag - now}
	return err
}

// outOfTurn says which month is next.
func outOfTurn(timezone period.Zone, latest *StatementHead, asked string) *Error {
	next, _, _ := period.MonthAt(timezone, latest.To)
	if asked < next {
		return Conflict("%s cannot be finalized, because it is before the account's first statement. Any usage from that month is shown in the first statement's opening balance, and is not invoiced.", message.Month(asked))
	}
	return Conflict("%s cannot be finalized yet, because the latest statement is for %s. Finalize %s first.",
		message.Month(asked), message.Month(latest.ID), message.Month(next))
}

func (r *Rollup) AddRow(row *StatementRow) {
	for _, q := range row.Usage {
		r.Add(q.Capability, q.Amount, 0)
	}
}

// Take removes the sum of a capability and reports whether it equals amount.
func (r *Rollup) Take(capability string, amount int64) bool {
	for i := range r.Sums {
		if r.Sums[i].Capability == capability {
			n, fits := r.Sums[i].Amount()
			r.Sums = append(r.Sums[:i], r.Sums[i+1:]...)
			return fits && n == amount
		}
	}
	return amount == 0
}

// Adds reports whether Closing is the sum of the other fields.
func (t *StatementTotal) Adds() bool {
	var sum RollupSum
	for _, n := range []int64{t.Opening, t.Usage, t.Adjustments} {
		sum.Add(n>>63, uint64(n))
	}
	n, fits := sum.Amount()
	return fits && n == t.Closing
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
}

func (s *StatementHead) Document() any {
	d := statementDocument{
		ID: s.ID, From: Timestamp(s.From), To: Timestamp(s.To), Through: s.Through,
		Lines: s.Lines.Count, Hash: hex.EncodeToString(s.Lines.Hash[:]), Number: s.Invoice.Number, Totals: map[string]int64{},
		Payable: s.Payable,
	}
	for i := range s.Totals {
		d.Totals[s.Totals[i].Capability] = s.Totals[i].Total()
	}
	for _, w := range s.WrittenOff {
		d.WrittenOff = append(d.WrittenOff, WriteOffDocument{From: w.From, Through: w.Through})
	}
	return d
}
