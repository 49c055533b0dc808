package plan

import "github.com/bursar-dev/bursar/fsm/period"

// SameLength reports whether two cadences have periods of one length, whenever those begin.
func SameLength(a, b period.Cadence) bool { return a.Every == b.Every && a.Count == b.Count }

// secondMS is the precision of an anchor: people and payment providers name whole seconds.
const secondMS = 1000

func isBoundary(c period.Cadence, at int64, zones period.Rules) bool {
	start, _ := zones.Period(c, at)
	return start == at
}

// hasBoundary reports whether an anchor is no news. The one that was given last may have left the schedule, by a change to
// periods of another length.
func (s *Subscription) hasBoundary(anchor int64, zones period.Rules) bool {
	wasGiven := s.Anchor != nil && *s.Anchor == anchor
	endsExtension := s.Extended && anchor == s.Period.End
	if wasGiven || endsExtension {
		return true
	}
	if !s.Cadence.Anchored {
		return false
	}
	start, end := zones.Period(s.Cadence, anchor)
	return min(anchor-start, end-anchor) < secondMS
}

// schedule sets the cadence of the next period, while none is open.
func (s *Subscription) schedule(anchor *int64, isNewAnchor bool, zones period.Rules) {
	next, begins := s.Cadence, s.At
	switch {
	case s.Choice.Plan != "":
		next = s.Choice.Terms.Cadence
	case s.Then != nil && s.Then.Choice.Plan != "":
		next, begins = s.Then.Choice.Terms.Cadence, s.Then.At
	}
	next.Anchor, next.Anchored = s.Cadence.Anchor, true

	hasBillingDay := s.Period.Seq > 0 || s.Anchor != nil
	switch {
	case hasBillingDay && !isNewAnchor && SameLength(next, s.Cadence):
		return
	case anchor != nil:
		next.Anchor = *anchor
	case hasBillingDay && isBoundary(next, begins, zones): // so the 31st outlasts a change in February
	default:
		next.Anchor = begins - begins%secondMS
	}
	s.Cadence = next
}

// Continue gives a subscription that has had no period the billing day of the budget or grant that it replaces.
func (s *Subscription) Continue(c period.Cadence, zones period.Rules, now int64) {
	if !c.Anchored {
		c.Anchor, _ = zones.Period(c, now)
		c.Anchored = true
	}
	s.Cadence, s.Anchor = c, &c.Anchor
}

// Rewind follows a clock that was set back: the open period ends at its next real boundary.
func (s *Subscription) Rewind(zones period.Rules, now int64) {
	s.At = min(s.At, now)
	switch {
	case !s.Period.Open:
		s.Period.End = min(s.Period.End, now)
	case s.Period.Start > now:
		s.Period.Start, s.Period.End = zones.Period(s.Cadence, now)
	}
}
