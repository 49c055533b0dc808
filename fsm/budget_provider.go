package fsm

import (
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// A provider's budget is that of one value of SubjectProvider. It decides where calls go, so only an account's root has one.
//
// The hazard: the cluster's operator pays a shared provider, and the cap on an account's calls there is stored in that
// account. So a cap that an operator has written is OfOperator, and the entry refuses all that would change it for others.

// OwnProviders is a module that knows the providers of accounts.
type OwnProviders interface {
	// IsOnlyOwnProvider reports whether an account has a provider with an id, and the cluster has none.
	IsOnlyOwnProvider(account, id string) bool
}

// checkProviderPlace refuses budgets of a subject at an entity, if they are providers' budgets below the root.
func (t *txn) checkProviderPlace(f *schema.Faults, field, subjectName string, at schema.EntityID) {
	isBelowRoot := at.ID != at.Account
	if subjectName == schema.SubjectProvider && isBelowRoot && !t.old(replay.ProviderBudgetsAreOrdinary) {
		f.Add(field, "Only the whole account can have a budget for a provider. Set it on %[2]s instead of %[1]s.",
			message.Entity(at.ID), message.Account(at.Account))
	}
}

// isAtSharedProvider reports whether a budget is at a provider of the cluster, or of a gateway's file or environment.
func (s *state) isAtSharedProvider(a *schema.Assignment) bool {
	id, isAtProvider := strings.CutPrefix(a.Subject, schema.SubjectProvider+":")
	if !isAtProvider || a.Entity != a.Account {
		return false
	}
	for _, m := range s.modules {
		if own, ok := m.(OwnProviders); ok && own.IsOnlyOwnProvider(a.Account, id) {
			return false
		}
	}
	return true
}

// DeleteProviderBudgets deletes the budgets at a provider that has just been deleted; account "": one of the cluster's.
// A budget counts by the provider's id, so it stays in an account that hasNamesake. An operator's cap outlives an
// account's own provider too, because its namesake may be in a gateway's file.
func (x *Txn) DeleteProviderBudgets(account, id string, hasNamesake func(account string) bool) {
	t := x.t
	accounts := []string{account}
	if account == "" {
		accounts = sorting.Keys(t.s.accounts)
	}
	for _, name := range accounts {
		tn := t.s.accounts[name]
		if tn == nil || tn.purging || hasNamesake(name) {
			continue
		}
		for _, r := range slices.Collect(tn.records(schema.Spender{Entity: name, Subject: schema.SubjectProvider + ":" + id})) {
			isOperatorsCap := r.terms.OfOperator && account != ""
			if !isOperatorsCap {
				// A default's budget, and one that holds credits, refuse to be deleted. They stay.
				_ = t.applyDeleteAssignment(DeleteAssignment{Account: name, ID: t.s.assignmentID(r)})
			}
		}
	}
}

// checkNotOperators refuses a change of an operator's cap, unless an operator or the cluster itself makes it.
func (t *txn) checkNotOperators(r *assignmentRecord) *schema.Error {
	if !r.terms.OfOperator || t.cmd.Actor.Operates || t.cmd.Actor.Type == ActorNode {
		return nil
	}
	return forbidden("The cluster's operator set this budget for a shared provider, so only an operator can change it or its usage. Ask an operator.")
}

// checkOperatorsCommand judges the commands that change a budget without writing it. Writes, deletions and raises are
// checked where they are applied, because modules make them too.
func (t *txn) checkOperatorsCommand() *schema.Error {
	switch c := t.cmd.Body.(type) {
	case GrantCredits:
		return t.checkNamedNotOperators(c.Account, c.Assignment)
	case VoidCredits:
		return t.checkNamedNotOperators(c.Account, c.Assignment)
	case EndCredits:
		return t.checkNamedNotOperators(c.Account, c.Assignment)
	case DebitCredits:
		return t.checkNamedNotOperators(c.Account, c.Assignment)
	case EndRaise:
		return t.checkNamedNotOperators(c.Account, c.Assignment)
	case ForgetValues:
		return t.checkSpendersNotOperators(c.Account, c.Spenders...)
	case Erase:
		return t.checkSpendersNotOperators(c.Account, schema.Spender{Entity: c.Account, Subject: c.Subject})
	}
	return nil
}

func (t *txn) checkNamedNotOperators(account, assignment string) *schema.Error {
	r, _ := t.creditRecord(account, assignment) // the command reports a missing one
	if r == nil {
		return nil
	}
	return t.checkNotOperators(r)
}

func (t *txn) checkSpendersNotOperators(account string, spenders ...schema.Spender) *schema.Error {
	tn := t.s.accounts[account]
	if tn == nil {
		return nil
	}
	for _, sp := range spenders {
		for r := range tn.records(sp) {
			if err := t.checkNotOperators(r); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkRelievesNoOperator refuses a correction that lowers what an operator's cap has counted. A new price may, because
// prices are the operator's.
func (t *txn) checkRelievesNoOperator(x *correction) *schema.Error {
	if x.c.Kind == schema.KindReprice {
		return nil
	}
	for _, key := range x.event.charged {
		r := t.s.records.get(key.Assignment)
		if r == nil {
			continue
		}
		isLowered := slices.ContainsFunc(x.delta,
			func(q schema.Quantity) bool { return q.Capability == r.terms.Capability && q.Amount < 0 })
		if err := t.checkNotOperators(r); err != nil && isLowered {
			return err
		}
	}
	return nil
}

// markOperatorsCaps gives the operator those caps at shared providers that a token of all accounts has written last.
func (t *txn) markOperatorsCaps() {
	for _, account := range sorting.Keys(t.s.accounts) {
		tn := t.s.accounts[account]
		for _, subject := range sorting.Keys(tn.pools[schema.PoolKey{Entity: account, Name: schema.SubjectProvider}]) {
			for r := range tn.records(schema.Spender{Entity: account, Subject: subject}) {
				a := t.s.assignment(r)
				if a.Default != "" || !t.s.isAtSharedProvider(a) {
					continue
				}
				writer := t.s.tokenIDs[t.lastWriter(a).ID]
				if writer != nil && writer.Account == "" {
					a.OfOperator = true
					t.storeAssignment(a)
				}
			}
		}
	}
}

// lastWriter returns the actor of the latest write of an assignment in its account's audit trail.
func (t *txn) lastWriter(a *schema.Assignment) (writer schema.Actor) {
	lower, upper := schema.PrefixRange(schema.AccountPrefix(schema.TableAccountAudit, a.Account))
	_ = t.Scan(lower, upper, true, func(_, value []byte) (bool, error) { // an error fails the entry
		var seq uint64
		if err := schema.DecodeValue(value, &seq); err != nil {
			return false, err
		}
		var e schema.AuditEntry
		if _, err := t.Get(schema.AuditKey(seq), &e); err != nil {
			return false, err
		}
		isWrite := e.Action == schema.ActionAssignmentPut && e.Target == a.ID && e.Reason == ""
		if isWrite {
			writer = e.Actor
		}
		return !isWrite, nil
	})
	return writer
}
