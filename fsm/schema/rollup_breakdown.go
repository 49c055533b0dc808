package schema

import (
	"slices"
	"strings"
)

// RollupOrigin is what breakdowns need of an event, besides its chain.
type RollupOrigin struct{ Member, Provider, SharedKey, ChildKey, Session string }

// EachBreakdown calls f with the name of each row of amounts that usage of one origin belongs to.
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

// EachPlace calls f once with each entity of a chain that has breakdowns.
func EachPlace(chain []string, f func(place string)) {
	for i, id := range chain {
		if HasBreakdowns(id) && slices.Index(chain, id) == i {
			f(id)
		}
	}
}

func LastCallKey(account, id string) []byte {
	return RollupName{Dimension: DimEntity, Value: id}.AppendKey(nil, account, BucketLastCall, 0)
}

// A breakdown is a rollup within one place: an entity of the event's chain that is no key. There are
//
//	provider     of events that a gateway sent
//	member       within each place but the root, for which the dimension member stands
//	shared key   of events with a key and no member
//	uncertain    and unpriced; see fsm/ledger/doubts.go
//	session      whose place is the event's member, so that a member's own report reads no lines
//
// Beside them, one row outside the buckets has the latest call of each key, and of each member in each place.
//
// Invariant: they have exactly the lines from ledgerMark.BrokenDown on, except for those that ledgerMark.Gap stands for.
// The first line that is broken down sets that mark, and BreakDownLines lowers it (ledger_rollup_rebuild.go).

// The dimensions of breakdowns, as bytes in a key. A value is the place, a NUL, and the name within it.
const (
	DimProvider    = 'p'
	DimMemberIn    = 'n'
	DimSharedKey   = 'k'
	DimSessionOf   = 'o'
	DimUncertain   = 'q'
	DimUnpriced    = 'u'
	BucketLastCall = 'a' // in the place of a bucket's code
)

// SubjectSession is the subject that names a conversation.
const SubjectSession = "session"

// KeyIDPrefix begins the id of each key.
const KeyIDPrefix = "key_"

// HasBreakdowns reports whether sums are kept within an entity. A key has too few lines to need them.
func HasBreakdowns(entity string) bool { return !strings.HasPrefix(entity, KeyIDPrefix) }

// SharedKey returns the key that is the spender of an event without a member, or "". A child key counts as its parent.
func (e *Event) SharedKey() string {
	if e.Member != "" || len(e.Chain) == 0 || HasBreakdowns(e.Chain[0]) {
		return ""
	}
	return e.Chain[0]
}

// IsBrokenDown reports whether the breakdowns have a line.
func (k *LedgerMark) IsBrokenDown(seq uint64) bool { return k.BrokenDown != 0 && seq >= k.BrokenDown }
