package fsm

import (
	"iter"
	"slices"

	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// What a default gives a spender is an ordinary assignment that follows the default. So leases, raises,
// alerts and the ledger know nothing of defaults.
//
// A default may cover millions of spenders, and no entry may take long. So writing one changes no
// assignment. A spender whose assignments differ from what the defaults say is behind, until an
// ApplyDefaults names it.
//
//	INV5  No node decides a call of a spender that is behind in its replica.
//
// The node proposes ApplyDefaults and decides afterwards. The log orders the proposals of all nodes, and
// only the first one changes anything. So concurrent first calls share one budget, and a change applies to
// everybody as soon as its write is answered.

// MaxSpenders bounds the spenders of one command, which then takes a few milliseconds.
const MaxSpenders = 256

// ApplyDefaults makes, changes and deletes the assignments of spenders as the defaults say. It may be
// repeated, and passes over a spender that cannot have any.
type ApplyDefaults struct {
	Account  string              `msgpack:"a"`
	Spenders []schema.Spender    `msgpack:"s"`
	Called   bool                `msgpack:"c,omitempty"` // they are making calls: a new value is admitted, and a known one is no longer idle
	History  *schema.SealedLines `msgpack:"h,omitempty"` // for the budgets that count their period
}

func (ApplyDefaults) kind() kind { return kindApplyDefaults }

func (t *txn) applyApplyDefaults(c ApplyDefaults) *schema.Error {
	tn, err := t.spendersOf(c.Account, c.Spenders)
	if err == nil {
		err = t.takeBackfills(tn, c.History)
	}
	if err != nil {
		return err
	}
	for _, sp := range c.Spenders {
		if sp.Subject != "" && tn.value(sp) == nil && !(c.Called && t.s.admits(tn, sp)) {
			continue
		}
		t.followPlan(tn, sp)
		t.follow(tn, sp)
		t.followPolicies(tn, sp)
		t.finishCounts(tn, sp)
		if v := tn.value(sp); v != nil && c.Called {
			t.seen(tn.ID, sp.Entity, v)
		}
		t.changes.spender(tn.ID, sp)
	}
	return nil
}

func (t *txn) spendersOf(account string, spenders []schema.Spender) (*accountState, *schema.Error) {
	if len(spenders) > MaxSpenders {
		return nil, schema.Invalid("spenders", "This request updates the budgets of %d teams, customers, keys, people or tag values. Send at most %d at a time.", len(spenders), MaxSpenders)
	}
	return t.account(account)
}

// due is a budget that a default gives a spender.
type due struct {
	from *schema.Default
	*schema.Assignment
	index int    // in from.Budgets
	team  string // whose team limit it has; empty: none

	ceiling   *schema.Assignment // what the nearest of the vendor's defaults gives; may be nil
	backfills bool               // a new budget begins with its period's usage
}

func (x due) id() DueID { return DueID{x.from.ID, x.index} }

// dues returns what the defaults give a spender.
func (s *state) dues(tn *accountState, sp schema.Spender) []due {
	team := ""
	if tn.defaults.withTeams > 0 {
		team = s.teamOf(tn, sp)
	}
	return s.withInheritedDues(tn, sp, s.ownDues(tn, sp, team))
}

// ownDues is dues without what a customer inherits for a tag. Of several dues with one meter, the nearest counts; but
// see due.meet.
func (s *state) ownDues(tn *accountState, sp schema.Spender, team string) (all []due) {
	isUnknown := schema.IsUnknownSubject(sp.SubjectName()) && !s.old(replay.UnknownNamesHaveNoLimits)
	add := func(d *schema.Default) {
		for i := range d.Budgets {
			b, limitedBy := tn.budgetForTeam(d, i, team)
			b = s.defaultBudget(tn, sp, d, b)
			next := due{from: d, Assignment: b, index: i, team: limitedBy, backfills: s.backfills(d, b)}
			if !d.CustomerManaged {
				next.ceiling = b
			}
			isAlike := func(x due) bool { return x.from.Type == d.Type && x.MeasuresSame(b) }
			if nearer := slices.IndexFunc(all, isAlike); nearer >= 0 {
				all[nearer] = all[nearer].meet(next)
			} else {
				all = append(all, next)
			}
		}
	}
	tn.eachDefaultFor(sp, add)
	if isUnknown {
		tn.eachDefaultForUnknown(sp.Pool(), add)
		return lowestDues(all)
	}
	return all
}

// eachDefaultFor visits the defaults that cover a spender, the nearest first.
func (tn *accountState) eachDefaultFor(sp schema.Spender, visit func(*schema.Default)) {
	m := tn.entities[sp.Entity]
	add := func(under, kind, subject string) {
		for _, d := range tn.defaults.under[under] {
			if d.Type == kind && d.Subject == subject {
				visit(d)
			}
		}
	}
	switch {
	case sp.Subject != "":
		add(sp.Entity, "", sp.SubjectName())
	case m != nil && tn.defaults.typed > 0 && !tn.isChildKey(m):
		for up := m; up.Parent != ""; up = tn.entities[up.Parent] {
			add(up.Parent, m.Type, "")
		}
	}
}

// dueLike returns the due that an assignment follows or replaces.
func (s *state) dueLike(tn *accountState, a *schema.Assignment) (x due, found bool) {
	for _, x := range s.dues(tn, a.Spender()) {
		if x.MeasuresSame(a) {
			return x, true
		}
	}
	return due{}, false
}

// isChildKey reports whether an entity is a key that another key has made. It spends from that one's
// budgets.
func (tn *accountState) isChildKey(m *treeNode) bool {
	return m.Type == schema.TypeKey && m.Parent != "" && tn.entities[m.Parent].Type == schema.TypeKey
}

// records yields a spender's assignments, ascending by number.
func (tn *accountState) records(sp schema.Spender) iter.Seq[*assignmentRecord] {
	return func(yield func(*assignmentRecord) bool) {
		var r *assignmentRecord
		if sp.Subject != "" {
			if v := tn.value(sp); v != nil {
				r = v.first
			}
		} else if m := tn.entities[sp.Entity]; m != nil {
			r = m.first
		}
		for ; r != nil && yield(r); r = r.next {
		}
	}
}

// step is one difference between a spender's assignments and its dues.
type step struct {
	r  *assignmentRecord // nil: to is to be made
	to due               // zero: r is to be deleted
}

// steps returns what a spender is behind by.
func (s *state) steps(tn *accountState, sp schema.Spender) (steps []step) {
	dues := s.dues(tn, sp)
	for r := range tn.records(sp) {
		i := slices.IndexFunc(dues, func(x due) bool { return r.measures(x.Assignment) })
		switch {
		case i >= 0 && s.awaitsDefault(r, dues[i]):
			steps = append(steps, step{r, dues[i]})
		case i >= 0 && s.hasOutgrown(r, dues[i].ceiling):
			steps = append(steps, step{r, dues[i]})
		case r.terms.Default == "":
		case i < 0:
			steps = append(steps, step{r: r})
		case !r.follows(dues[i]):
			steps = append(steps, step{r, dues[i]})
		}
		if i >= 0 {
			dues = slices.Delete(dues, i, i+1)
		}
	}
	for _, x := range dues {
		steps = append(steps, step{to: x})
	}
	return steps
}

// follows reports whether r has the terms of a due with its meter.
func (r *assignmentRecord) follows(x due) bool {
	t := r.terms
	return t.Default == x.from.ID && x.HasSameTerms(&schema.Assignment{
		Limit: r.limit, Unlimited: t.Unlimited, Enforcement: t.Enforcement, Thresholds: t.Thresholds, LowBalance: t.LowBalance,
		CarryMax: t.CarryMax, CarryDebt: t.CarryDebt,
	})
}

// assignment returns the due as an assignment of a spender, in place of old unless that is nil.
func (x due) assignment(sp schema.Spender, old *schema.Assignment, now int64) *schema.Assignment {
	a := *x.Assignment
	a.Account, a.Entity, a.Subject, a.Default = x.from.Account, sp.Entity, sp.Subject, x.from.ID
	a.BirthFrom, a.CreatedAt, a.UpdatedAt = now, now, now
	if old != nil {
		a.ID, a.Num, a.BirthFrom, a.CreatedAt, a.Raises = old.ID, old.Num, old.BirthFrom, old.CreatedAt, old.Raises
		a.KeepBackfillOf(old)
		if old.SharesCredits {
			a.KeepAllocationSettingsOf(old)
		}
	}
	return &a
}

// follow brings a spender's assignments in line with the defaults.
func (t *txn) follow(tn *accountState, sp schema.Spender) { t.followSince(tn, sp, t.s.now) }

// followSince is follow for a spender whose billing day may have changed at a time.
func (t *txn) followSince(tn *accountState, sp schema.Spender, at int64) {
	var gone []*assignmentRecord
	steps, endsException := t.s.steps(tn, sp), false
	t.skipForgottenUsage(tn, sp, steps)
	for _, s := range steps {
		switch {
		case s.r == nil:
			a := s.to.assignment(sp, nil, t.s.now)
			a.ID = schema.GeneratedAssignmentID(t.s.now, t.s.nextAssignment)
			left, changesDay := t.inheritanceIn(tn, steps, a, at)
			if s.to.backfills && !changesDay {
				t.createBackfilled(tn, a)
			} else {
				t.createSuccessor(tn, a, left)
			}
		case s.to.from == nil && t.s.outlivesDefault(s.r):
			old := t.s.assignment(s.r)
			t.changeAssignment(tn, old, old.Detached(t.s.now))
		case s.to.from == nil:
			gone = append(gone, s.r) // last, so that a value keeps its place
		case t.s.mayLackUsage(tn, s) && !t.isCounted(tn, sp, s):
			t.recount(tn, sp, s)
		default:
			old := t.s.assignment(s.r)
			endsException = endsException || old.Default == ""
			t.changeAssignment(tn, old, s.to.assignment(sp, old, t.s.now))
		}
	}
	for _, r := range gone {
		t.deleteAssignment(tn, r)
	}
	if endsException && t.s.billingPlan(tn, sp.Entity) != nil { // only the exception was kept in the calendar month
		t.follow(tn, sp)
	}
}

// newcomer is a spender that the entry under way has made or changed.
type newcomer struct {
	tn *accountState
	schema.Spender
}

// welcome has a spender follow the defaults when the command is through, so that it is not behind from the
// start.
func (t *txn) welcome(tn *accountState, sp schema.Spender) {
	if tn.defaults.typed > 0 || sp.Subject != "" {
		t.newcomers = append(t.newcomers, newcomer{tn, sp})
	}
}

func (t *txn) welcomeAll() {
	for i, n := range t.newcomers {
		if i >= schema.MaxBulk {
			n.tn.defaults.changes.add(t.index, n.Entity)
		} else if n.Subject == "" || n.tn.value(n.Spender) != nil {
			t.follow(n.tn, n.Spender)
		}
	}
}

// returnToDefault lets an assignment follow the default that it replaces, with what it has used. It
// reports whether there is one.
func (t *txn) returnToDefault(tn *accountState, a *schema.Assignment) bool {
	x, found := t.s.dueLike(tn, a)
	if found {
		t.changeAssignment(tn, a, x.assignment(a.Spender(), a, t.s.now))
		t.audit(schema.ActionAssignmentDelete, tn.ID, a.ID, a.Document(), nil)
	}
	return found
}

// Behind reports whether a spender's assignments differ from what the defaults, its policies or its plan say, or
// wait for their count.
func (v *View) Behind(account string, sp schema.Spender) bool {
	tn := v.s.accounts[account]
	if tn == nil {
		return false
	}
	return tn.awaitsCount(sp) || len(v.s.steps(tn, sp)) > 0 || len(v.s.policySteps(tn, sp)) > 0 || v.s.behindPlan(tn, sp) != nil
}

// BudgetsOf returns a spender's assignments as its next call would meet them. Those that are still to be
// made have no ID and no Num.
func (v *View) BudgetsOf(account string, sp schema.Spender) (all []*schema.Assignment) {
	tn := v.s.accounts[account]
	if tn == nil {
		return nil
	}
	steps := v.s.steps(tn, sp)
	for r := range tn.records(sp) {
		a := v.s.assignment(r)
		if i := slices.IndexFunc(steps, func(s step) bool { return s.r == r }); i < 0 {
			all = append(all, a)
		} else if steps[i].to.from != nil {
			all = append(all, steps[i].to.assignment(sp, a, v.s.now))
		} else if v.s.outlivesDefault(r) {
			all = append(all, a.Detached(v.s.now))
		}
	}
	_, isMember := sp.MemberEmail()
	for _, s := range steps {
		if s.r != nil {
			continue
		}
		// A member's own calls do not meet what a customer inherits for the names that its keys send.
		if !isMember || s.to.from.Under == sp.Entity {
			all = append(all, s.to.assignment(sp, nil, v.s.now))
		}
	}
	return all
}

// IsExempt reports whether a budget of a default, which need not be stored, would pass over an entity or a value of its
// subject: one that has an exception, a team limit or a nearer default, or a key that another key has made.
func (v *View) IsExempt(d *schema.Default, b *schema.Assignment, entityOrValue string) bool {
	tn := v.s.accounts[d.Account]
	if tn == nil {
		return false
	}
	sp := schema.Spender{Entity: entityOrValue}
	if d.Subject != "" {
		sp = schema.Spender{Entity: d.Under, Subject: v.SpelledSubject(d.Account, d.Subject+":"+entityOrValue)}
	} else if m := tn.entities[sp.Entity]; m != nil && tn.isChildKey(m) {
		return true
	}
	b = v.s.defaultBudget(tn, sp, d, b)
	return slices.ContainsFunc(v.OwnBudgetsOf(d.Account, sp), func(own *schema.Assignment) bool {
		from := tn.defaults.byID[own.Default]
		isException := from == nil || v.LimitingTeam(own) != ""
		isNearer := from != nil && !tn.within(d.Under, from.Under)
		return own.MeasuresSame(b) && (isException || isNearer)
	})
}
