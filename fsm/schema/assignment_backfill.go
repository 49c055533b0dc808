package schema

import (
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/saturate"
)

// BackfillState says how far a budget has counted the usage from before it was made.
type BackfillState int

// IsUnfinished reports whether a budget still lacks its earlier usage.
func (c BackfillState) IsUnfinished() bool { return c == BackfillDue || c == BackfillRunning }

// BackfillSum is what a budget's calls have used of a capability in [Start, End), in the lines up to History.Through.
type BackfillSum struct {
	Entity     string   `msgpack:"e"`
	Capability string   `msgpack:"c"`
	Start      int64    `msgpack:"s"`
	End        int64    `msgpack:"n"`
	Amount     int64    `msgpack:"a"`
	Within     string   `msgpack:"w,omitempty"` // only lines that also have this entity count
	Subject    string   `msgpack:"u,omitempty"`
	Models     Models   `msgpack:"m,omitempty"`
	Scope      []string `msgpack:"p,omitempty"`

	// From is the time from which Amount is complete, if lines before that were needed and are gone.
	From int64 `msgpack:"f,omitempty"`
	// Unfinished says that the proposer has run out of time. Amount then means nothing.
	Unfinished bool `msgpack:"x,omitempty"`
}

func (s *BackfillSum) Spender() Spender { return Spender{s.Entity, s.Subject} }

func (s *BackfillSum) Key() BackfillKey {
	return BackfillKey{
		s.Spender(), s.Capability, s.Within, s.Models.Key(), strings.Join(s.Scope, "\x00"), s.Start, s.End,
	}
}

// AmountOf returns what an event of the sum's spender adds. A call with parts counts under the model of each part.
func (s *BackfillSum) AmountOf(e *Event) (amount int64) {
	isOfCustomer := s.Within == "" || slices.Contains(e.Chain, s.Within)
	isOutOfScope := slices.ContainsFunc(s.Scope, func(id string) bool { return !slices.Contains(e.Chain, id) })
	if !isOfCustomer || isOutOfScope || e.At < s.Start || e.At >= s.End {
		return 0
	}
	if len(s.Models) == 0 {
		return s.AmountIn(e.Usage)
	}
	e.EachShare(0, func(share *Event, _ int64) {
		if s.Models.Has(share.Model) {
			amount = saturate.Add(amount, s.AmountIn(share.Usage))
		}
	})
	return amount
}

// HasBookings reports whether the sum includes vendors' bills. A provider's budget counts only calls.
func (s *BackfillSum) HasBookings() bool {
	return HoldsAMonth(s.Start, s.End) && s.Spender().SubjectName() != SubjectProvider
}

func (s *BackfillSum) AmountIn(usage []Quantity) int64 {
	if !s.HasBookings() {
		return AmountInPeriod(usage, s.Capability, 0, 0)
	}
	return AmountInPeriod(usage, s.Capability, s.Start, s.End)
}

// SealedLines is what a command carries of sealed lines.
type SealedLines struct {
	Through uint64        `msgpack:"t"`           // the proposer has looked at the lines up to this one
	Lines   [][]byte      `msgpack:"l,omitempty"` // as they are stored
	Used    []BackfillSum `msgpack:"u,omitempty"`
}

// The states of a count, in their order.
const (
	// BackfillNone is the state of a budget that starts at zero, or that was made before cluster version 13.
	BackfillNone BackfillState = iota
	// BackfillDue makes the budget's calls wait for the sum.
	BackfillDue
	// BackfillRunning says that the sum takes longer than a call may wait. The budget limits new usage, and the leader goes on.
	BackfillRunning
	// BackfillDone says that the budget has its earlier usage.
	BackfillDone
)

// BackfillKey identifies a BackfillSum.
type BackfillKey struct {
	Spender
	capability, within, models, Scope string
	start, end                        int64
}

// EachSpender visits those whose budgets may count an event, which must have names in place of pseudonyms.
func (e *Event) EachSpender(withSubjects bool, visit func(Spender)) {
	var subjects []string
	if withSubjects {
		subjects = e.CountedSubjects()
	}
	for i, id := range e.Chain {
		if slices.Index(e.Chain, id) < i {
			continue
		}
		visit(Spender{Entity: id})
		for _, subject := range subjects {
			visit(Spender{id, subject})
		}
	}
}

// CountedSubjects returns each Spender.Subject of an event. A call has its provider's tag only while providers have budgets.
func (e *Event) CountedSubjects() (all []string) {
	for pair := range e.Subjects.Pairs() {
		all = append(all, NormalSubject(string(pair)))
	}
	if e.Member != "" {
		all = append(all, NormalSubject(SubjectMember+":"+e.Member))
	}
	if provider := e.Metadata[MetadataProvider]; provider != "" && e.Subjects.Get(SubjectProvider) == nil {
		all = append(all, SubjectProvider+":"+provider)
	}
	return all
}

// Folded returns a spender in the form that all spellings of its subject share.
func (sp Spender) Folded() Spender { return Spender{sp.Entity, FoldedSubject(sp.Subject)} }

// KeepCountOf gives the new terms of a budget what its old terms say about its count.
func (a *Assignment) KeepCountOf(old *Assignment) {
	a.Backfill = old.Backfill
	a.BackfillWithin = old.BackfillWithin
	a.Count = old.Count
	a.CountsFrom = old.CountsFrom
}
