package fsm

import (
	"slices"
	"strings"
	"sync"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/saturate"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// A value of a subject exists while it has assignments. One that is idle is forgotten.
//
// The hazard: a node may hold a reservation on its birth slice without any entry. If the value were
// forgotten then, its next call would find a whole new budget. So a value counts as behind for the last
// day before it may be forgotten. A call in that day goes through the log, which keeps the value. A
// reservation that lives longer than that is a row, which keeps it, too.

// subjectValue is one value of a subject at an entity.
type subjectValue struct {
	subject string            // name, colon and value
	first   *assignmentRecord // its assignments, ascending by number
	day     uint32            // of its last charge or announced call, counted from 1970

	nextNamesake, previousNamesake *subjectValue // the same subject at other entities, in no order
}

func (tn *accountState) addNamesake(x *subjectValue) {
	if x.nextNamesake = tn.values[x.subject]; x.nextNamesake != nil {
		x.nextNamesake.previousNamesake = x
	}
	tn.values[x.subject] = x
	tn.capitalized.set(x.subject, true)
}

func (tn *accountState) removeNamesake(x *subjectValue) {
	if x.nextNamesake != nil {
		x.nextNamesake.previousNamesake = x.previousNamesake
	}
	switch {
	case x.previousNamesake != nil:
		x.previousNamesake.nextNamesake = x.nextNamesake
	case x.nextNamesake != nil:
		tn.values[x.subject] = x.nextNamesake
	default:
		delete(tn.values, x.subject)
		tn.capitalized.set(x.subject, false)
	}
}

// pools has the values of an account's subjects, by their Spender.Subject.
type pools map[schema.PoolKey]map[string]*subjectValue

// value returns a subject's value, or nil.
func (tn *accountState) value(sp schema.Spender) *subjectValue {
	return tn.pools[sp.Pool()][sp.Subject]
}

// hangValue adds an assignment to its subject's value, which it makes if need be.
func (tn *accountState) hangValue(r *assignmentRecord, subject string) {
	sp := schema.Spender{Entity: r.of.ID, Subject: subject}
	if r.value = tn.value(sp); r.value == nil {
		r.value = &subjectValue{subject: subject}
		if tn.pools[sp.Pool()] == nil {
			tn.pools[sp.Pool()] = map[string]*subjectValue{}
			tn.poolNames[sp.Entity] = append(tn.poolNames[sp.Entity], sp.SubjectName())
		}
		tn.pools[sp.Pool()][subject] = r.value
		tn.addNamesake(r.value)
	}
	at := &r.value.first
	for *at != nil {
		at = &(*at).next
	}
	*at = r
}

// unhangValue takes an assignment from its subject's value, which goes with its last one.
func (tn *accountState) unhangValue(r *assignmentRecord) {
	at := &r.value.first
	for *at != r {
		at = &(*at).next
	}
	if *at = r.next; r.value.first != nil {
		return
	}
	tn.removeNamesake(r.value)
	k := schema.Spender{Entity: r.of.ID, Subject: r.value.subject}.Pool()
	if delete(tn.pools[k], r.value.subject); len(tn.pools[k]) > 0 {
		return
	}
	delete(tn.pools, k)
	if tn.poolNames[k.Entity] = slices.DeleteFunc(tn.poolNames[k.Entity],
		func(name string) bool { return name == k.Name }); len(tn.poolNames[k.Entity]) == 0 {
		delete(tn.poolNames, k.Entity)
	}
}

// bounds returns how many values a pool may have, and for how many days they may be idle. Of several
// defaults the lowest maximum counts, and the longest time. Both are 0 if there is no default.
func (s *state) bounds(tn *accountState, k schema.PoolKey) (most, idleDays int) {
	for _, d := range s.defaultsForTagsAt(tn, k.Entity) {
		if d.Subject == k.Name {
			if most == 0 || d.Max < most {
				most = d.Max
			}
			idleDays = max(idleDays, d.IdleDays)
		}
	}
	if most == 0 {
		tn.eachDefaultForUnknown(k,
			func(*schema.Default) { most, idleDays = schema.DefaultMaxValues, schema.DefaultIdleDays })
	}
	return most, idleDays
}

// defaultsForTagsAt returns some defaults, among which are all that give budgets to values at an entity.
func (s *state) defaultsForTagsAt(tn *accountState, entity string) []*schema.Default {
	if inherited := s.inheritedDefaults(tn, entity); len(inherited) > 0 {
		return append(inherited, tn.defaults.under[entity]...)
	}
	return tn.defaults.under[entity]
}

// admits reports whether a new value gets budgets from a default. The account's members always do, so names
// that callers invent cannot take their places.
func (s *state) admits(tn *accountState, sp schema.Spender) bool {
	most, _ := s.bounds(tn, sp.Pool())
	if len(tn.pools[sp.Pool()]) < most {
		return len(sp.Subject) <= schema.MaxSubjectNameBytes+1+schema.MaxSubjectValueBytes
	}
	if sp.IsSharedByUnknownNames() {
		return most > 0
	}
	return most > 0 && s.isMember(tn, sp)
}

// seen notes that a value is in use. It writes once a day, and reads nothing, so events may call it.
func (t *txn) seen(account, entity string, v *subjectValue) {
	if today := uint32(t.s.now/schema.DayMS) + 1; v.day != today {
		v.day = today
		t.put(schema.SubjectKey(account, schema.Spender{Entity: entity, Subject: v.subject}), today)
	}
}

// idleFrom returns the time from which a value counts as behind. It may be forgotten a day later.
func (s *state) idleFrom(tn *accountState, sp schema.Spender, v *subjectValue) int64 {
	_, days := s.bounds(tn, sp.Pool())
	if days == 0 {
		return schema.Forever
	}
	return (int64(v.day)-1+int64(days))*schema.DayMS + idleGrace
}

// idleGrace keeps a value that was seen just before midnight from being idle at once, also by a clock that
// is ahead of the log's.
const idleGrace = schema.HourMS

// forgettable reports whether a value has been idle for long enough, has nothing of its own, has spent
// nothing in a period that goes on, and is in no row. held is heldAssignments, which reads every row.
func (s *state) forgettable(tn *accountState, sp schema.Spender, now int64, held func() map[uint64]bool) bool {
	v := tn.value(sp)
	if v == nil || now < saturate.Add(s.idleFrom(tn, sp, v), schema.DayMS) {
		return false
	}
	for r := v.first; r != nil; r = r.next {
		if r.terms.Default == "" || len(r.raises()) > 0 || r.credits() != nil || held()[r.num] {
			return false
		}
		for b := r.budgets; b != nil; b = b.next {
			if b.Used > 0 && b.end > now-budgetKeep {
				return false
			}
		}
	}
	return true
}

// ForgetValues deletes values of subjects with their assignments. Ledger lines stay.
type ForgetValues struct {
	Account  string           `msgpack:"a"`
	Spenders []schema.Spender `msgpack:"s"`
	Force    bool             `msgpack:"f,omitempty"` // a person wants it; otherwise only idle values go
}

func (ForgetValues) kind() kind { return kindForgetValues }

func (t *txn) applyForgetValues(c ForgetValues) *schema.Error {
	tn, err := t.spendersOf(c.Account, c.Spenders)
	if err != nil {
		return err
	}
	for _, sp := range c.Spenders {
		for r := range tn.records(sp) {
			if err := t.checkHoldsNoCredits(r); err != nil && c.Force {
				return err
			}
		}
	}
	held := sync.OnceValue(t.s.heldAssignments)
	for _, sp := range c.Spenders {
		v := tn.value(sp)
		if v == nil || !c.Force && !t.s.forgettable(tn, sp, t.s.now, held) {
			continue
		}
		for v.first != nil {
			t.deleteAssignment(tn, v.first)
		}
		if c.Force {
			t.noteForgotten(tn, sp)
			t.audit(schema.ActionSubjectDelete, tn.ID, sp.Entity, map[string]string{"subject": sp.Subject}, nil)
		}
	}
	return nil
}

// checkSubjectOf checks the subject of an assignment that a request makes.
func (p *assignmentPut) checkSubjectOf(f *schema.Faults, i int, a *schema.Assignment) {
	name, value, _ := strings.Cut(a.Subject, ":")
	for _, err := range []error{schema.CheckSubjectName(name), schema.CheckSubjectValue([]byte(value))} {
		if err != nil {
			f.Add(p.field(i, "subject"), "The tag is not valid. Write it as name:value, such as end_user:u-17. For the name, use 1 to %[2]d lowercase letters (a to z), digits or underscores. For the value, use 1 to %[3]d bytes of text.", err, schema.MaxSubjectNameBytes, schema.MaxSubjectValueBytes)
			return
		}
	}
	p.t.checkProviderPlace(f, p.field(i, "entity"), name, schema.EntityID{Account: p.tn.ID, ID: a.Entity})
	if len(a.Scope) > 0 || a.Mode != schema.Cap || a.Policy != "" || p.backfillsOnlyEntities(i) {
		f.Add(p.field(i, "subject"), "This budget is for a person or a tag, and has a setting that such budgets do not support. Remove any of these that you set: a scope, an amount set aside from another budget, or counting earlier usage (backfill).")
	}
	if m := p.tn.entities[a.Entity]; m != nil && p.tn.isChildKey(m) {
		f.Add(p.field(i, "entity"),
			"A child key cannot have budgets for people or tags. Set the budget on its parent key.")
	}
}

// SubjectNames returns the subjects whose values have budgets at an entity, or get them, ascending.
func (v *View) SubjectNames(account, entity string) (names []string) {
	tn := v.s.accounts[account]
	if tn == nil {
		return nil
	}
	names = slices.Clone(tn.poolNames[entity])
	for _, d := range v.s.defaultsForTagsAt(tn, entity) {
		if d.Subject != "" {
			names = append(names, d.Subject)
		}
	}
	sorting.Strings(names)
	return slices.Compact(names)
}

// LimitsSubject reports whether values of a subject have budgets anywhere in an account, or get them.
func (v *View) LimitsSubject(account, name string) bool {
	tn := v.s.accounts[account]
	if tn == nil {
		return false
	}
	if tn.defaults.subjects[name] > 0 {
		return true
	}
	for _, names := range tn.poolNames {
		if slices.Contains(names, name) {
			return true
		}
	}
	return false
}

// Value is what the state knows of a subject's value at an entity.
type Value struct {
	Known    bool  // it has assignments
	Full     bool  // it is new, and there is no place for it
	SeenAt   int64 // start of the day, in UTC, of its last charge or first call
	IdleFrom int64 // from this time on it counts as behind
	Values   int   // how many its subject has there
	Max      int   // how many it may have; 0: no default gives them budgets
}

// Value looks up a spender that has a Subject.
func (v *View) Value(account string, sp schema.Spender) Value {
	x := Value{IdleFrom: schema.Forever}
	tn := v.s.accounts[account]
	if tn == nil {
		return x
	}
	x.Values = len(tn.pools[sp.Pool()])
	x.Max, _ = v.s.bounds(tn, sp.Pool())
	if known := tn.value(sp); known != nil {
		x.Known, x.SeenAt, x.IdleFrom = true, (int64(known.day)-1)*schema.DayMS, v.s.idleFrom(tn, sp, known)
	}
	x.Full = !x.Known && x.Max > 0 && !v.s.admits(tn, sp)
	return x
}

// assignmentsAt returns the assignments of an entity, and those that the event's subjects have there.
func (s *state) assignmentsAt(tn *accountState, entity string, e *schema.Event) []*schema.Assignment {
	all := s.assignmentsOf(tn.entities[entity])
	subjects := []string{schema.NormalSubject(schema.SubjectMember + ":" + e.Member)}
	for pair := range e.Subjects.Pairs() {
		subjects = append(subjects, string(pair))
	}
	for _, subject := range subjects {
		for r := range tn.records(schema.Spender{Entity: entity, Subject: subject}) {
			all = append(all, s.assignment(r))
		}
	}
	return all
}
