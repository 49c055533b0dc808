package verify

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/jsonescape"
)

// statements recomputes each finalized statement from its ledger lines, oldest statement first, and reports the
// differences. It also compares each statement with the audit trail, which records the statement's hash, number and
// totals.
func (v *verifier) statements() error {
	lower, upper := schema.PrefixRange(schema.AccountPrefix(schema.TableStatement, v.account))
	var previous *schema.StatementHead
	return v.Scan(lower, upper, false, func(key, value []byte) (bool, error) {
		s := new(schema.Statement)
		where := func() string { return fmt.Sprintf("statement %s", s.ID) }
		err := schema.DecodeValue(value, &s.StatementHead)
		if err == nil {
			var ok bool
			if ok, err = v.Get(schema.StatementRowsKey(v.account, s.From), &s.StatementRows); err == nil && !ok {
				err = errors.New("its rows are missing")
			}
		}
		if ledger.IsReadFailure(err) {
			return false, err
		}
		if err != nil {
			v.fault(Fault{Kind: FaultStatement, Where: where(), Found: err.Error()})
			return true, nil
		}
		before := previous
		previous = &s.StatementHead
		if s.Account != v.account || !bytes.Equal(key, schema.StatementKey(v.account, s.From)) {
			v.fault(Fault{Kind: FaultStatement, Where: where(), Want: "its own key", Found: fmt.Sprintf("key %q", key)})
		}
		if err := v.recorded(s); err != nil {
			return false, err
		}
		dropped := v.mark.Dropped > 0 && (before == nil || s.Lines.First != 0 && s.Lines.First <= v.mark.Dropped)
		if v.options.Recompute == nil || dropped || len(v.mark.WriteOffsOf(&s.StatementHead)) > 0 {
			v.report.UncheckedStatements++
			return true, nil
		}
		v.report.Statements++
		wrong, err := v.recompute(s, before)
		for _, text := range wrong {
			v.fault(Fault{Kind: FaultStatement, Where: where(), Want: "what its lines say", Found: text})
		}
		return true, err
	})
}

// recompute adds up a statement's ledger lines, and describes each difference from the stored statement.
func (v *verifier) recompute(s *schema.Statement, previous *schema.StatementHead) (wrong []string, err error) {
	sum := v.options.Recompute(s)
	parts := []struct {
		f              ledger.Filter
		after, through uint64
	}{
		{ledger.Filter{From: s.From, To: s.To, OldestFirst: true}, 0, s.After},
		{ledger.Filter{To: s.To, OldestFirst: true}, s.After, s.Through},
	}
	for i := range parts {
		p := &parts[i]
		for after := p.after; after < p.through; {
			lines, next, err := v.lines.Page(&p.f, after, ledger.MaxPage)
			if ledger.IsReadFailure(err) {
				return nil, err
			}
			if err != nil {
				return []string{err.Error()}, nil
			}
			for j := range lines {
				if err := v.step(); err != nil {
					return nil, err
				}
				if lines[j].Seq > p.through {
					next = 0
					break
				}
				if err := sum.Add(&lines[j]); err != nil {
					return []string{err.Error()}, nil
				}
			}
			if after = next; next == 0 {
				break
			}
		}
	}
	return sum.Check(s, previous), nil
}

// recorded compares a statement with the audit entry that was written when the statement was finalized.
func (v *verifier) recorded(s *schema.Statement) error {
	e, err := v.auditEntry(schema.ActionFinalize, s.ID, s.FinalizedAt)
	if err != nil {
		return err
	}
	want, err := json.Marshal(s.Document())
	if err != nil {
		return err
	}
	// Ignore JSON escapes: an invoice number may contain & or <, which only the first release escaped in audit entries.
	if !bytes.Equal(jsonescape.Plain(e.To), jsonescape.Plain(want)) || e.Index != s.Index {
		v.fault(Fault{
			Kind: FaultStatement, Where: fmt.Sprintf("statement %s", s.ID), Want: fmt.Sprintf("the audit trail: entry %d, %s", e.Index, e.To), Found: fmt.Sprintf("entry %d, %s", s.Index, want),
		})
	}
	return nil
}
