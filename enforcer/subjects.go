package enforcer

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm"
)

// keepsSubjects reports whether subjects may be written to disk and to the log. Below Version3 an older
// program may come to read them, so calls go ahead and are recorded without. No budget of a subject
// exists then.
func (e *Enforcer) keepsSubjects() bool {
	if !e.version3.Load() && e.m.Version() >= fsm.Version3 { // the version only rises, and asking takes a lock
		e.version3.Store(true)
	}
	return e.version3.Load()
}

// inherit gives an event the member and the subjects that it leaves out, from the reservation that it settles.
// Otherwise it would free what their budgets hold and charge them nothing. Only the reservation's node can do
// this. The event's hash stays that of what was sent.
func (e *Enforcer) inherit(ev *fsm.Event) {
	id, own := e.ownReservation(ev)
	if !own || !e.keepsSubjects() {
		return
	}
	e.table.with(id, func(_ *tableShard, r *reservation, _ *ending) {
		if r == nil || r.account != ev.Account || len(r.caller) == 0 {
			return
		}
		member, subjects := r.caller.spenders()
		if ev.Member == "" {
			ev.Member = string(member)
		}
		for name, value := range subjects.All() {
			if ev.Subjects.Pair(view(name)) == nil {
				ev.Subjects, _ = slices.Clip(ev.Subjects).With(name, value) // refused only if the event has its fill
			}
		}
	})
}
