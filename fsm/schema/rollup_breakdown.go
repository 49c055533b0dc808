package schema

import (
	"slices"
	"strings"
)

// A breakdown is a rollup that divides the usage within one place, such as a team's usage by provider. A place is an
// entity of the event or an ancestor of such an entity, unless it is an API key. The breakdowns are:
//
//	provider     events that a gateway sent, by provider
//	member       events by member, in each place but the root, where the ordinary rollup by member serves
//	shared key   events that have a key and no member, by key
//	uncertain    events whose cost is in doubt or, separately, has no price; see fsm/ledger/doubts.go
//	session      events by session; the place is the event's member, so that a member's own report reads no lines
//
// Further rows, outside the buckets of time, record the latest call of each key, and of each member in each place.
//
// Invariant: the breakdowns include exactly the ledger lines from the sequence number LedgerMark.BrokenDown on, except
// for the lost lines that LedgerMark.Gap records. The first line that is added to the breakdowns sets BrokenDown, and
// fsm.BreakDownLines lowers BrokenDown by adding earlier lines (fsm/ledger_rollup_rebuild.go).

// The dimensions of breakdowns, which are usage sums within one entity or member, such as a team's usage by provider.
// Each constant is the byte that stands for the dimension in a rollup's key. Later in the key come the entity or
// member, an escaped NUL, and the item, such as the provider.
const (
	DimProvider  = 'p'
	DimMemberIn  = 'n'
	DimSharedKey = 'k'
	DimSessionOf = 'o'
	DimUncertain = 'q'
	DimUnpriced  = 'u'
	// BucketLastCall marks a row that records the time of a key's or a member's latest call. In the row's key, it takes
	// the place of the byte that otherwise stands for hour, day or month.
	BucketLastCall = 'a'
)

// KeyIDPrefix begins the ID of every API key.
const KeyIDPrefix = "key_"

// RollupOrigin holds the properties of an event by which an entity's or a member's usage is subdivided in reports: the
// member, the provider, the API key and the session.
type RollupOrigin struct{ Member, Provider, SharedKey, ChildKey, Session string }

// RollupOriginOf returns the properties of an event by which reports subdivide usage. The result's ChildKey is the
// event's API key, unless that key is in Event.Chain. The result's Session is set only for an event with a member.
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

// EachBreakdown calls f with the name of each breakdown (a sum such as a team's usage by provider) that an event adds
// to. A member's usage is divided by session. An entity's usage is divided by provider, by SharedKey and, except at the
// account's root, by member. chain lists the event's entities and their ancestors; its API keys are skipped.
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

// EachPlace calls f once with each distinct entity in chain that is not an API key. Reports subdivide the usage of
// these entities, for example by provider.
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

// SharedKey returns the API key to which an event without a member is attributed. A key that was issued under another
// key counts as that parent key. The result is "" if the event has a member or no key.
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
