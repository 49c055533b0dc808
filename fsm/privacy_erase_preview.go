package fsm

import (
	"bytes"
	"cmp"
	"context"
	"math"
	"strings"

	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/store"
)

// ErasurePreview is what an erasure would do now, and what history would go on having of the name.
type ErasurePreview struct {
	ErasureReport
	ClearLines   int64 // events that were summed under the name itself, because it had no pseudonym then
	ClearEntries int64 // audit entries of the account that have the name itself
}

// PreviewErasure returns what an Erase would do, or the *Error with which it would be refused. It reads the account's
// sums by month and its audit trail, without holding up Apply.
func (m *Machine) PreviewErasure(ctx context.Context, c Erase) (p ErasurePreview, err error) {
	var x *Erasure
	var email string
	err = m.read(func(st *store.Store) (err error) {
		m.View(func(v *View) {
			var refusal *schema.Error
			if x, refusal = v.s.planErasure(storeReader{st}, c); refusal != nil {
				err = refusal
				return
			}
			email, _ = v.s.personBehind(x.Member)
		})
		if err != nil {
			return err
		}
		x.findInStatements()
		x.findInCreditGrants()
		return x.err
	})
	if err == nil {
		err = m.findInReasons(ctx, x)
	}
	if err != nil {
		return p, err
	}
	p.ErasureReport = x.ErasureReport
	err = m.eachMonthlySum(ctx, c.Account, func(subject, value string, events int64) {
		if x.isValue(subject, value) && schema.PseudonymNumber(value) == 0 {
			p.ClearLines += events
		}
	})
	if err == nil {
		p.ClearEntries, err = m.countClearEntries(ctx, x, email)
	}
	return p, err
}

// findInStatements reports the invoice settings and the finalized statements that have the name.
func (x *Erasure) findInStatements() {
	var settings schema.InvoiceSettings
	_, err := x.store.Get(schema.InvoiceKey(x.Account), &settings)
	x.err = cmp.Or(x.err, err)
	if x.isIn(settings) {
		x.Keep("the invoice settings, and invoices that were finalized with them")
	}
	statements := 0
	eachWithName(x, schema.AccountPrefix(schema.TableStatementRows, x.Account),
		func(_ []byte, rows *schema.StatementRows) {
			for _, r := range append(rows.Usage, rows.Adjustments...) {
				if r.Group == x.Value || x.Mentions(r.Name, r.Group, r.Reason) {
					statements++
					return
				}
			}
		})
	if statements > 0 {
		x.Keep("finalized statements with the name in a row: %d", statements)
	}
}

// findInCreditGrants reports the grants and debits whose ids or reasons have the name. Their terms never change.
func (x *Erasure) findInCreditGrants() {
	grants, debits := 0, 0
	lower, upper := schema.PrefixRange(schema.AccountPrefix(schema.TableCreditHistory, x.Account))
	err := x.store.Scan(lower, upper, false, func(key, value []byte) (bool, error) {
		var g credit.CreditGrant
		var d schema.CreditDebit
		switch _, kind, _ := bytes.Cut(key[len(lower):], []byte{0}); {
		case len(kind) == 0 || !x.mayHave(value):
		case kind[0] == schema.CreditGrants && schema.DecodeValue(value, &g) == nil && x.Mentions(g.ID, g.Reason):
			grants++
		case kind[0] == schema.CreditDebits && schema.DecodeValue(value, &d) == nil && x.Mentions(d.ID, d.Reason):
			debits++
		}
		return true, nil
	})
	if x.err = cmp.Or(x.err, err); grants > 0 {
		x.Keep("credit grants with the name in their ID or reason: %d", grants)
	}
	if debits > 0 {
		x.Keep("credit debits with the name in their ID or reason: %d", debits)
	}
}

// countClearEntries counts the audit entries that have the name in a text, or as the actor who has an email.
func (m *Machine) countClearEntries(ctx context.Context, x *Erasure, email string) (n int64, err error) {
	r, isActor := x.redactor(), map[string]bool{}
	actedInClear := func(a *schema.Actor) bool {
		if email == "" || a.Type != ActorMember || a.Name == "" || schema.PseudonymNumber(a.Name) != 0 {
			return false
		}
		if _, known := isActor[a.ID]; !known {
			m.View(func(v *View) {
				its, _ := v.s.personBehind(a.ID)
				isActor[a.ID] = x.Is(its)
			})
		}
		return isActor[a.ID]
	}
	for after, more := uint64(0), true; more && err == nil; more = after != 0 {
		var entries []schema.AuditEntry
		entries, after, err = m.ListAccountAudit(AuditFilter{Account: x.Account, OldestFirst: true}, after,
			ledger.MaxPage)
		for i := range entries {
			e := &entries[i]
			inDocuments := !bytes.Equal(r.Document(e.From), e.From) || !bytes.Equal(r.Document(e.To), e.To)
			if inDocuments || x.Mentions(e.Actor.Name, e.Target, e.Reason) || actedInClear(&e.Actor) {
				n++
			}
		}
		err = cmp.Or(err, ctx.Err())
	}
	return n, err
}

// eachMonthlySum visits every stored sum of a month by member or by subject.
func (m *Machine) eachMonthlySum(ctx context.Context, account string, visit func(subject, value string, events int64)) error {
	return m.ReadLedger(ctx, account, func(l *ledger.Reader) error {
		for _, dimension := range []ledger.SumDimension{ledger.SumByMember, ledger.SumBySubject} {
			it, err := l.Sums(schema.BucketMonth, dimension, math.MinInt64, math.MaxInt64)
			if err != nil {
				return err
			}
			for ok := it.Seek(ledger.SumKey{Start: math.MinInt64}); ok && err == nil; ok = it.Next() {
				subject, value := schema.SubjectMember, it.Key().Value
				if dimension == ledger.SumBySubject {
					subject, value, _ = strings.Cut(value, ":")
				}
				var sum ledger.Sum
				err = cmp.Or(it.AddTo(&sum), ctx.Err())
				visit(subject, value, sum.Events())
			}
			if err := cmp.Or(err, it.Close()); err != nil {
				return err
			}
		}
		return nil
	})
}

// NewPseudonymize returns the change of an account's setting, for a PutAccount.
func (m *Machine) NewPseudonymize(ctx context.Context, account string, subjects []string) (*Pseudonymize, error) {
	c := &Pseudonymize{Subjects: subjects}
	if len(subjects) == 0 || m.Names(account).HasPseudonyms() {
		return c, nil
	}
	return c, m.eachMonthlySum(ctx, account,
		func(_, value string, _ int64) { c.Taken = max(c.Taken, schema.PseudonymNumber(value)) })
}
