package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
)

// LedgerVerification is what recomputing an account's ledger from its lines found.
type LedgerVerification struct {
	Account        string        `json:"account"`
	Valid          bool          `json:"valid"` // nothing is wrong
	Index          uint64        `json:"index"` // log index it was read at
	Lines          uint64        `json:"lines"`
	FirstSeq       uint64        `json:"first_seq"`       // 0: there is no line
	LastSeq        uint64        `json:"last_seq"`        //
	Head           string        `json:"head"`            // hash of the last line, hex; empty: it has none
	DroppedThrough uint64        `json:"dropped_through"` // lines up to this one were dropped by retention
	Checked        VerifiedRows  `json:"checked"`         // rows that were compared with the lines
	Unchecked      VerifiedRows  `json:"unchecked"`       // rows that the lines that there are cannot tell
	Faults         []LedgerFault `json:"faults" nullable:"false"`
	FaultCount     uint64        `json:"fault_count"` // Faults has the first 100

	WrittenOff []WriteOff `json:"written_off,omitempty" doc:"lost lines; what depends on them is unchecked"`
}

// VerifiedRows counts what was compared.
type VerifiedRows struct {
	Events     uint64 `json:"events"`     // ids that make an event count once
	IndexRows  uint64 `json:"index_rows"` // of the index by which queries find lines
	Budgets    uint64 `json:"budgets"`
	Sums       uint64 `json:"sums"` // of usage, by bucket, dimension, value and model
	Statements uint64 `json:"statements"`
	Credits    uint64 `json:"credits,omitempty"` // budgets with credit grants
}

// LedgerFault is one thing that is not as the lines say.
type LedgerFault struct {
	Kind     string `json:"kind" enum:"missing_line,unreadable,line_hash,double_event,price_terms,event_row,correction_row,index_row,budget_used,usage_row,statement,ledger_mark,foreign_account,credits"`
	Seq      uint64 `json:"seq"`      // of the line; 0: it is no line's
	EventID  string `json:"event_id"` // empty: it is no event's
	Where    string `json:"where"`    // which row
	Expected string `json:"expected"` // by the lines
	Found    string `json:"found"`    // in the store
}

// VerifyProgress is how far a verification is.
type VerifyProgress struct {
	Done  uint64 `json:"done"`
	Total uint64 `json:"total"` // at least
}

// VerifyReport is one line of a verification that is streamed: progress, and the result last.
type VerifyReport struct {
	Progress *VerifyProgress     `json:"progress,omitempty"`
	Result   *LedgerVerification `json:"result,omitempty"`
}

// VerifyLedger recomputes an account's ledger on the node that answers: the chain of its lines, and
// the balances, sums, statements and indexes that follow from them. That may take minutes. Only ctx
// bounds it, and it also ends the work on the node. progress, if it is not nil, is called now and
// then. A difference is no error: look at Valid and Faults.
func (a *Admin) VerifyLedger(ctx context.Context, account string, progress func(VerifyProgress)) (*LedgerVerification, error) {
	path := accountPath(account) + "/ledger/verify" + a.query(nil)
	resp, err := a.caller.stream(ctx, &request{method: http.MethodGet, path: path, accept: NDJSON})
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	for dec := json.NewDecoder(resp.Body); ; {
		var report VerifyReport
		if err := dec.Decode(&report); err != nil {
			if errors.Is(err, io.EOF) {
				err = io.ErrUnexpectedEOF
			}
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		if report.Result != nil {
			return report.Result, nil
		}
		if report.Progress != nil && progress != nil {
			progress(*report.Progress)
		}
	}
}
