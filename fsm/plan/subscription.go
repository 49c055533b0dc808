package plan

import (
	"cmp"

	"github.com/bursar-dev/bursar/fsm/period"
)

// Request states the result that a vendor wants for one customer.
type Request struct {
	Choice       Choice  `msgpack:"c"`
	Anchor       *int64  `msgpack:"n,omitempty"` // any boundary of the periods; nil: the stored one
	Then         *Change `msgpack:"x,omitempty"`
	Paused       bool    `msgpack:"z,omitempty"`
	OverageLimit int64   `msgpack:"o,omitempty"`
}

// by returns the request with its pending change made, if that is due by a time.
func (r Request) by(at int64) Request {
	if then := r.Then; then != nil && then.At <= at {
		if then.EndsOverage {
			r.OverageLimit = 0
		}
		r.Choice, r.OverageLimit, r.Then = then.Choice, *cmp.Or(then.OverageLimit, &r.OverageLimit), nil
	}
	return r
}

// PermitsOverageOn reports whether a customer may use overage on a plan, now or after the pending change.
func (r Request) PermitsOverageOn(plan string) bool {
	permits := func(r Request) bool { return r.Choice.Plan == plan && r.OverageLimit > 0 }
	return permits(r) || permits(r.by(period.Forever))
}

// Period is a customer's billing period, [Start, End).
type Period struct {
	Seq   uint64 `msgpack:"n,omitempty"` // counts the subscription's periods
	Start int64  `msgpack:"s,omitempty"`
	End   int64  `msgpack:"e,omitempty"`
	Open  bool   `msgpack:"o,omitempty"`

	Series string `msgpack:"r,omitempty"` // with Start, it makes the period's id

	// The choice that has given the period its allowance.
	Plan      string `msgpack:"i,omitempty"`
	Quantity  int64  `msgpack:"q,omitempty"`
	Price     Price  `msgpack:"p,omitempty"` // of one seat
	Allowance int64  `msgpack:"a,omitempty"`

	OveragePrice UnitPrice `msgpack:"u,omitempty"` // of that choice's plan, or else of one that permitted overage

	Granted    int64 `msgpack:"g,omitempty"` // less than Allowance only during a pause
	HadOverage bool  `msgpack:"v,omitempty"` // overage was permitted at some time, so the close clears the overdraft
}

// Contains reports whether a time is in the period.
func (p *Period) Contains(at int64) bool { return p.Start <= at && at < p.End }

// Subscription is a customer's plan. The zero value has never had one. A copy may be changed freely.
type Subscription struct {
	Request                // the latest, with Then applied once it is due. Anchor is the latest that was given
	Cadence period.Cadence `msgpack:"e"`
	Period  Period         `msgpack:"p"` // the latest
	At      int64          `msgpack:"t"` // of the latest change, which a node may have asked for just ahead of the log's time

	BeforePause *Choice `msgpack:"b,omitempty"` // the last that the open period has followed, while it is paused

	// Extended says that the open period outlasts its cadence. That gets the new anchor only at the period's end.
	Extended bool `msgpack:"ex,omitempty"`
}

// Step says what a change has done to the periods. Take says what is to be granted.
type Step struct {
	Closed   *Period // nil: none
	RollOver int64   // the most of its credits that stay
	Opened   bool
	ByClock  bool // no request has made the change
}

// Set makes a request the subscription's state. The caller has made the changes that are Due by now.
func (s *Subscription) Set(r Request, zones period.Rules, now int64) Step {
	s.At = max(s.At, now)
	r = r.by(s.At)                                                            // so a repeated request starts no second trial
	if cancels := r.Choice.Plan == "" && r.Then == nil; cancels && s.Paused { // what was not paid for stays withheld
		r.Paused = true
	}
	s.Then, s.Paused, s.OverageLimit = r.Then, r.Paused, r.OverageLimit
	return s.choose(r.Choice, r.Anchor, zones)
}

// Due returns the time of the next change that needs no request, or period.Forever.
func (s *Subscription) Due() int64 {
	due := period.Forever
	if s.Period.Open {
		due = s.Period.End
	}
	if s.Then != nil {
		due = min(due, s.Then.At)
	}
	return due
}

// Advance makes the change that is Due. If at is later than that, the periods in between are passed over.
func (s *Subscription) Advance(zones period.Rules, at int64) Step {
	s.At = max(s.At, at)
	r := s.by(s.At)
	s.Then, s.OverageLimit = r.Then, r.OverageLimit
	step := s.choose(r.Choice, nil, zones)
	step.ByClock = true
	return step
}

// choose makes next the plan. anchor is nil unless a request names one.
func (s *Subscription) choose(next Choice, anchor *int64, zones period.Rules) (step Step) {
	before := s.Choice
	s.Choice = next

	isOver := s.Period.End <= s.At
	hasNewAnchor := anchor != nil && !s.hasBoundary(*anchor, zones)
	// A larger allowance of another length, such as a year's, cannot be added to the running period.
	isUpgrade := next.Amount() > max(before.Amount(), s.Period.Allowance)
	outgrowsPeriod := isUpgrade && !SameLength(next.Terms.Cadence, s.Cadence)
	closes := isOver || hasNewAnchor || outgrowsPeriod

	if s.Period.Open && closes {
		s.Cadence.Anchor = s.BillingDay()
		s.Extended = false
		s.Period.Open, s.Period.End = false, min(s.Period.End, s.At)
		step.Closed = new(s.Period)
		step.RollOver = min(before.RollOver(), next.RollOver()) // so a trial's credits do not roll into a plan
	}
	if s.Period.Open {
		s.changePeriod(before)
	} else {
		s.BeforePause = nil
		s.schedule(anchor, hasNewAnchor, zones)
		step.Opened = s.open(zones)
	}
	if anchor != nil {
		s.Anchor = anchor
	}
	if s.Overage() > 0 {
		s.Period.HadOverage = true
		s.Period.OveragePrice = cmp.Or(s.Period.OveragePrice, next.Terms.OveragePrice)
	}
	return step
}

// BillingDay returns a boundary of the coming periods.
func (s *Subscription) BillingDay() int64 {
	if s.Extended {
		return s.Period.End
	}
	return s.Cadence.Anchor
}

// open begins the period that contains At, unless there is no plan.
func (s *Subscription) open(zones period.Rules) (opened bool) {
	if s.Choice.Plan == "" {
		return false
	}
	start, end := zones.Period(s.Cadence, s.At)
	s.Period = Period{Seq: s.Period.Seq + 1, Start: max(start, s.Period.End), End: end, Open: true, Series: s.Period.Series}
	s.Period.adopt(&s.Choice)
	return true
}

// changePeriod follows the choice within the open period. Of the choices during a pause, only the last counts.
func (s *Subscription) changePeriod(before Choice) {
	if s.BeforePause != nil {
		before = *s.BeforePause
	}
	if s.Paused {
		s.BeforePause = &before
		return
	}
	s.BeforePause = nil
	s.Period.change(&before, &s.Choice)
}

// change follows a choice within the period. Both choices have their plans' present terms, so an edit is no upgrade.
func (p *Period) change(before, next *Choice) {
	switch {
	case next.is(p.Plan, p.Quantity) && p.Allowance > 0:
		if next.Price != before.Price {
			p.Price = next.SeatPrice()
		}
	case next.is(before.Plan, before.Quantity): // a repeated request
	case p.Granted == 0: // the period was paused all along, so nothing is the customer's yet
		p.adopt(next)
	case next.Amount() >= max(p.Allowance, before.Amount()):
		p.adopt(next)
	}
}

func (p *Period) adopt(c *Choice) {
	p.Allowance = c.Amount()
	if c.Plan != "" { // a period that is cancelled keeps the name of its plan
		p.Plan, p.Quantity, p.Price = c.Plan, c.Quantity, c.SeatPrice()
		p.OveragePrice = cmp.Or(c.Terms.OveragePrice, p.OveragePrice)
	}
}

// Take returns the credits that are to be granted now, and counts them as granted.
func (s *Subscription) Take() int64 {
	if s.Paused || !s.Period.Open {
		return 0
	}
	amount := max(0, s.Period.Allowance-s.Period.Granted)
	s.Period.Granted += amount
	return amount
}

// Overage returns how far the balance may go below zero.
func (s *Subscription) Overage() int64 {
	if s.Paused || s.Choice.Plan == "" {
		return 0
	}
	return s.OverageLimit
}

// Status returns the subscription's state in the words of the API.
func (s *Subscription) Status() string {
	switch hasPlan := s.Choice.Plan != ""; {
	case hasPlan && s.Paused:
		return "paused"
	case hasPlan:
		return "active"
	case s.Then != nil && s.Then.Choice.Plan != "":
		return "scheduled"
	case s.Period.Open:
		return "ending"
	}
	return "ended"
}

// FollowEdits takes the plans' terms, if they were edited before a time. termsOf may return nil.
func (s *Subscription) FollowEdits(termsOf func(plan string) *Allowance, before int64) (changed bool) {
	follow := func(c Choice) Choice {
		if terms := termsOf(c.Plan); terms != nil && terms.EditedAt < before && *terms != c.Terms {
			c.Terms, changed = *terms, true
		}
		return c
	}
	s.Choice = follow(s.Choice)
	if s.BeforePause != nil {
		s.BeforePause = new(follow(*s.BeforePause))
	}
	if s.Then != nil {
		s.Then = new(*s.Then)
		s.Then.Choice = follow(s.Then.Choice)
	}
	return changed
}

// Outlook is what happens to a subscription that gets no further request.
type Outlook struct {
	GrantAt  int64 `msgpack:"t,omitempty"`
	Grant    int64 `msgpack:"a,omitempty"` // the next credits; 0: none come
	RollOver int64 `msgpack:"r,omitempty"` // the most that stays when the period closes
	Ends     bool  `msgpack:"x,omitempty"` // no period follows on the present one
}

// Outlook plays the next changes on a copy.
func (s Subscription) Outlook(zones period.Rules) (o Outlook) {
	present := s.Period.Seq
	for range 2 { // the end of the period and the pending change, in either order
		if s.Due() >= period.MaxTime {
			break
		}
		step := s.Advance(zones, s.Due())
		if step.Closed != nil && step.Closed.Seq == present {
			o.RollOver, o.Ends = step.RollOver, !step.Opened
		}
		if amount := s.Take(); o.Grant == 0 {
			o.GrantAt, o.Grant = s.At, amount
		}
	}
	return o
}

// PeriodAt plays the changes up to a future time on a copy, and returns the latest period that has begun by then.
func (s Subscription) PeriodAt(zones period.Rules, at int64) Period {
	for s.Due() <= at {
		step := s.Advance(zones, s.Due())
		s.Take()
		// Periods are alike until the pending change, so they can be passed over.
		alikeUntil := at
		if s.Then != nil {
			alikeUntil = min(at, s.Then.At-1)
		}
		if step.Opened && s.Period.End <= alikeUntil {
			s.Advance(zones, alikeUntil)
			s.Take()
		}
	}
	return s.Period
}

// WillBegin reports whether a period with these bounds begins, unless a further request comes.
func (s Subscription) WillBegin(zones period.Rules, start, end int64) bool {
	coming := s.PeriodAt(zones, start)
	return coming.Start == start && coming.End == end
}
