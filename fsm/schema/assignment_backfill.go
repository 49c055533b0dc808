package schema

import (
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/saturate"
)

// BackfillState says how far a new budget has come in counting the usage from before the budget was created.
type BackfillState int

// The states of a backfill, in the order in which a new budget passes through them.
const (
	// BackfillNone means that the budget counts no usage from before its creation, or predates cluster version 13.
	BackfillNone BackfillState = iota
	// BackfillDue means that calls must wait until the usage from before the budget's creation has been summed.
	BackfillDue
	// BackfillRunning means that summing the usage from before the budget's creation takes longer than a call may wait.
	// The budget limits only new usage while the leader finishes the sum.
	BackfillRunning
	// BackfillDone means that the budget includes the usage from before its creation.
	BackfillDone
)

// IsUnfinished reports whether the budget is still waiting for the sum of the usage from before its creation.
func (s BackfillState) IsUnfinished() bool { return s == BackfillDue || s == BackfillRunning }

// KeepBackfillOf copies the settings and progress of the backfill, which counts usage from before a budget's creation,
// from the stored assignment that this assignment replaces.
func (a *Assignment) KeepBackfillOf(old *Assignment) {
	a.Backfill = old.Backfill
	a.BackfillWithin = old.BackfillWithin
	a.Count = old.Count
	a.CountsFrom = old.CountsFrom
}

// BackfillSum is the earlier usage with which a new budget starts. Amount is the usage of one capability by the
// budget's calls during [Start, End), summed over the ledger lines up to SealedLines.Through.
type BackfillSum struct {
	Entity     string `msgpack:"e"`
	Capability string `msgpack:"c"`
	Start      int64  `msgpack:"s"`
	End        int64  `msgpack:"n"`
	Amount     int64  `msgpack:"a"`
	// Within is the ID of an entity to which a ledger line must be charged to count in the sum. Empty means any entity.
	Within  string   `msgpack:"w,omitempty"`
	Subject string   `msgpack:"u,omitempty"`
	Models  Models   `msgpack:"m,omitempty"`
	Scope   []string `msgpack:"p,omitempty"`
	// Calls says which of the calls with Subject at Entity count.
	Calls TagCalls `msgpack:"k,omitempty"`

	// From is zero unless some of the ledger lines to sum no longer exist. From is then a time in Unix milliseconds,
	// and Amount covers only the usage since that time.
	From int64 `msgpack:"f,omitempty"`
	// Unfinished is true if the node that summed the ledger lines ran out of time. Amount is then meaningless.
	Unfinished bool `msgpack:"x,omitempty"`
}

// TagCalls selects among the calls that have a tag's value, by the customer within which they count the tag.
type TagCalls uint8

// The calls that the budget of a tag's value can count.
const (
	// AllCalls is every call, whichever customer makes it.
	AllCalls TagCalls = iota
	// CallsOutsideCustomers leaves out the calls that count the tag within a customer below the budget's entity.
	CallsOutsideCustomers
	// CallsWithinCustomer is the calls that count the tag within the budget's entity, which is a customer.
	CallsWithinCustomer
)

// Spender returns the entity, or the tag value at an entity, whose usage is summed.
func (s *BackfillSum) Spender() Spender { return Spender{s.Entity, s.Subject} }

// Key returns a comparable value that identifies which usage the sum covers.
func (s *BackfillSum) Key() BackfillKey {
	return BackfillKey{
		s.Spender(), s.Capability, s.Within, s.Models.Key(), strings.Join(s.Scope, "\x00"), s.Start, s.End,
	}
}

// AmountOf returns the amount that an event adds to the sum. The caller must already know that the event has the sum's
// entity and tag value. If a call used several models, only the usage of the sum's models counts.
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

// AmountIn returns the amount of the sum's capability in a usage list. Costs other than calls, such as imported bills,
// count only if HasBookings is true.
func (s *BackfillSum) AmountIn(usage []Quantity) int64 {
	if !s.HasBookings() {
		return AmountInPeriod(usage, s.Capability, 0, 0)
	}
	return AmountInPeriod(usage, s.Capability, s.Start, s.End)
}

// HasBookings reports whether the sum includes costs other than calls, such as imported bills. Such costs count only in
// a period of at least a month, and never in a budget that limits the calls to one provider.
func (s *BackfillSum) HasBookings() bool {
	return HoldsAMonth(s.Start, s.End) && s.Spender().SubjectName() != SubjectProvider
}

// BackfillKey identifies the usage that a BackfillSum covers, in a form that can be a map key.
type BackfillKey struct {
	Spender
	capability, within, models, Scope string
	start, end                        int64
}

// SealedLines carries data from sealed ledger lines inside a command. Sealed lines have moved from the store to segment
// files, which the state machine never reads while it applies a command.
type SealedLines struct {
	// Through is the sequence number of the last ledger line that a node read to prepare the command.
	Through uint64 `msgpack:"t"`
	// Lines holds the ledger lines that the command needs, in their stored encoding.
	Lines [][]byte      `msgpack:"l,omitempty"`
	Used  []BackfillSum `msgpack:"u,omitempty"`
}

// EachSpender calls visit for each owner of budgets that may count the event: each entity that the event is charged to
// and, if withSubjects is true, each tag value at each entity. The event must contain real names, not pseudonyms.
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

// CountedSubjects returns the event's tags, member and provider, each as "name:value". If the event has no provider
// tag, which is added only while providers have budgets, the provider comes from the event's metadata.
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
