package client

import (
	"errors"
	"maps"
	"strings"
	"time"
)

// A provider's budget is that of a value of SubjectProvider.
//
// The hazard: a reservation decides which subjects its event charges. So a call that goes to another provider gives its
// reservation back and makes a new one, which rate limits must not count again.
//
// No call asks whether an account has such budgets. The decision on a reservation says so, and a call that lacked the
// subject then reserves again. So the first call after a budget is set counts against it.

// tagsProvider reports whether the call names its provider in its subjects.
func (g *Governed) tagsProvider() bool { return g.choice != nil && g.choice.Tags }

// tagProvider puts the route's provider into the call's subjects, over any other value.
func (g *Governed) tagProvider() {
	if !g.tagsProvider() {
		return
	}
	subjects := make(Subjects, len(g.asked.Subjects)+1)
	maps.Copy(subjects, g.asked.Subjects)
	subjects[SubjectProvider] = g.route.ProviderID
	g.asked.Subjects = subjects
}

// noteGrant takes in the decision on a new reservation. It reports whether the call may keep that reservation.
func (g *Governed) noteGrant() (keeps bool) {
	if g.choice == nil {
		return true
	}
	g.choice.Counted = true
	if g.choice.Tags {
		g.reservedFor = g.route.ProviderID
		return true
	}
	g.choice.Tags = g.decision.LimitsProviders
	g.tagProvider()
	return !g.choice.Tags
}

// wasCounted reports whether rate limits have counted the call for a reservation at any provider, or of another model.
func (g *Governed) wasCounted() bool {
	if g.choice == nil {
		return false
	}
	return g.choice.CountedBefore || g.choice.Tags && g.choice.Counted
}

// waitsSince returns when the call's waits for other calls began, at this provider or for all of them.
func (g *Governed) waitsSince(here time.Time) time.Time {
	if g.choice == nil || g.choice.WaitsSince.IsZero() {
		return here
	}
	return g.choice.WaitsSince
}

// yieldsTo reports whether a provider's budget has refused a call that another provider may take.
func (r *Route) yieldsTo(d *CheckResponse) bool {
	hasOthers := r.Choice != nil && r.Choice.HasOthers
	return hasOthers && d.DeniedBy != nil && strings.HasPrefix(d.DeniedBy.Subject, SubjectProvider+":")
}

// yields is yieldsTo for an error.
func (r *Route) yields(err error) bool {
	denied, refused := errors.AsType[*DeniedError](err)
	return refused && r.yieldsTo(denied.Decision)
}

// isUnpricedHere reports whether a call lacks a price that a provider's budget may be alone in needing.
func (g *Governed) isUnpricedHere(err error) bool {
	denied, refused := errors.AsType[*DeniedError](err)
	return refused && denied.Decision.Code == CodeModelUnpriced && g.tagsProvider()
}
