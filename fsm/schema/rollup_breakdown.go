package schema

import (
	"slices"
	"strings"
)

// A breakdown is a rollup that divides the usage within one place. A place is any entity of the event's chain that is
// not an API key. The breakdowns are:
//
//	provider     events that a gateway sent, by provider
//	member       events by member, in each place but the root, where the ordinary rollup by member serves
//	shared key   events that have a key and no member, by key
//	uncertain    events whose cost is in doubt or, separately, has no price; see fsm/ledger/doubts.go
//	session      events by session; the place is the event's member, so that a member's own report reads no lines
//
// Further rows, outside the buckets of time, record the latest call of each key, and of each member in each place.
//
// Invariant: the breakdowns include exactly the lines from LedgerMark.BrokenDown on, except for the lost lines that
// LedgerMark.Gap records. The first line that is broken down sets BrokenDown, and fsm.BreakDownLines lowers it by
// adding earlier lines (fsm/ledger_rollup_rebuild.go).

// The dimensions of breakdowns, as bytes in a rollup's key. The value in such a key is the place, a NUL, and the name
// of the provider, member or other item within the place.
const (
	DimProvider  = 'p'
	DimMemberIn  = 'n'
	DimSharedKey = 'k'
	DimSessionOf = 'o'
	DimUncertain = 'q'
	DimUnpriced  = 'u'
	// BucketLastCall replaces the bucket's code in the key of a row that records the time of a latest call.
	BucketLastCall = 'a'
)

// KeyIDPrefix begins the ID of every API key.
const KeyIDPrefix = "key_"

// RollupOrigin holds the properties of an event, apart from its chain of entities, by which breakdowns divide usage.
type RollupOrigin struct{ Member, Provider, SharedKey, ChildKey, Session string }

// RollupOriginOf returns an event's RollupOrigin. ChildKey is the event's key if that key is not in the event's chain.
// Session is set only for an event with a member.
func RollupOriginOf(e *Event) RollupOrigin {
	o := RollupOrigin{Member: e.Member, Provider: e.Metadata[MetadataProvider], SharedKey: e.SharedKey()}
	if !slices.Contains(e.Chain, e.Key) {
		o.ChildKey = e.Key
	}
	if e.Member != "" {
		o.Session = StringView(e.Subjects.Get(SubjectSession))
	}
	return o
}

// EachBreakdown calls f with the name of each rollup by session, provider, member or shared key to which usage with
// this origin is added.
func (o RollupOrigin) EachBreakdown(account string, chain []string, model string, f func(RollupName)) {
	if o.Session != "" {
		f(RollupName{DimSessionOf, o.Member, o.Session, model})
	}
	EachPlace(chain, func(place string) {
		if o.Provider != "" {
			f(RollupName{DimProvider, place, o.Provider, model})
		}
		if o.Member != "" && place != account {
			f(RollupName{DimMemberIn, place, o.Member, model})
		}
		if o.SharedKey != "" {
			f(RollupName{DimSharedKey, place, o.SharedKey, model})
		}
	})
}

// EachPlace calls f once with each entity of a chain that has breakdowns, which is every entity except API keys.
func EachPlace(chain []string, f func(place string)) {
	for i, id := range chain {
		if HasBreakdowns(id) && slices.Index(chain, id) == i {
			f(id)
		}
	}
}

// HasBreakdowns reports whether an entity's usage is also summed by provider, member and so on. That is true of every
// entity except an API key, which has too few ledger lines to need such sums.
func HasBreakdowns(entity string) bool { return !strings.HasPrefix(entity, KeyIDPrefix) }

// SharedKey returns the API key to which an event without a member is attributed. A child key counts as its parent key.
// The result is "" if the event has a member or no key.
func (e *Event) SharedKey() string {
	if e.Member != "" || len(e.Chain) == 0 || HasBreakdowns(e.Chain[0]) {
		return ""
	}
	return e.Chain[0]
}

// LastCallKey returns the store's key for the row that records the time of an API key's latest call.
func LastCallKey(account, id string) []byte {
	return RollupName{Dimension: DimEntity, Value: id}.AppendKey(nil, account, BucketLastCall, 0)
}
