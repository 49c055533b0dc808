package schema

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/internal/fold"
)

// EntityType is a kind of node in the tree, defined once for the cluster.
type EntityType struct {
	ID      string   `msgpack:"id"`
	Name    string   `msgpack:"name"`
	Parents []string `msgpack:"parents,omitempty"` // types that its parent may have; empty: any. An entity stays where it hangs when they change.
}

// TypeAccount is the built-in type of an account's root entity. It cannot be redefined.
const TypeAccount = "account"

// TypeKey is the built-in type of an API key's entity. Only package access makes such entities, and
// they have no children.
const TypeKey = "key"

// Entity is a node of an account's tree. The root has the account's id, the type TypeAccount and no
// parent.
type Entity struct {
	Account  string            `msgpack:"account"`
	ID       string            `msgpack:"id"`
	Type     string            `msgpack:"type"`
	Parent   string            `msgpack:"parent,omitempty"`
	Name     string            `msgpack:"name,omitempty"`
	Metadata map[string]string `msgpack:"metadata,omitempty"`
	Archived bool              `msgpack:"archived,omitempty"` // by its own archive command or an ancestor's
	// ArchivedBy is the entity whose archive command took this one along. Only unarchiving that
	// entity brings this one back. Empty unless Archived.
	ArchivedBy string `msgpack:"archived_by,omitempty"`
	CreatedAt  int64  `msgpack:"created_at"`
	UpdatedAt  int64  `msgpack:"updated_at"`

	// SwitchedAt is when Observe last changed. It and the next two fields are zero in older records.
	SwitchedAt int64 `msgpack:"switched_at,omitempty"`
	// Observe says whether the limits at and below the entity refuse calls; see entity_observe.go.
	Observe Switch `msgpack:"observe,omitempty"`
	// WasObserved is true if the entity's limits were observed until SwitchedAt.
	WasObserved bool `msgpack:"was_observed,omitempty"`
}

// Capability is something that is metered. Amounts are integers in its smallest unit; 10^Decimals
// of them are one Unit.
type Capability struct {
	ID       string `msgpack:"id"`
	Unit     string `msgpack:"unit"`
	Decimals uint8  `msgpack:"decimals"`
	Builtin  bool   `msgpack:"builtin,omitempty"`

	FromCost *Derivation `msgpack:"from_cost,omitempty"` // nil: callers give its amounts

	// Before was FromCost until RateSince. And never in a command.
	Before    *Derivation `msgpack:"before,omitempty"`
	RateSince int64       `msgpack:"rate_since,omitempty"`

	Features *FeaturePrices `msgpack:"features,omitempty"` // nil: it has never had any, and a command keeps them

	FormerSlice int64 `msgpack:"former_slice,omitempty"` // FewCalls by its earlier rates. And never in a command
}

// The built-in capabilities.
const (
	CapRequests     = "requests"
	CapInputTokens  = "input_tokens"
	CapOutputTokens = "output_tokens"
	CapCachedTokens = "cached_tokens" // the part of input_tokens that was read from a cache
	CapTokens       = "tokens"        // input + output, if the caller does not give it
	CapUSD          = "usd"           // nano-dollars
)

// Builtins returns the capabilities that every cluster has, in the order in which they are listed:
// those that calls nearly always have first, then every other usage that the price book knows.
func Builtins() []Capability { return BuiltinsAt(LatestVersion) }

func BuiltinsAt(v Version) []Capability {
	all := []Capability{
		{ID: CapRequests, Unit: "request", Builtin: true},
		{ID: CapInputTokens, Unit: "token", Builtin: true},
		{ID: CapOutputTokens, Unit: "token", Builtin: true},
		{ID: CapCachedTokens, Unit: "token", Builtin: true},
		{ID: CapTokens, Unit: "token", Builtin: true},
		{ID: CapUSD, Unit: "USD", Decimals: 9, Builtin: true},
	}
	for u := range price.Usages {
		if (!v.Old(replay.NoExtendedUsages) || !u.Extended()) && !slices.ContainsFunc(all, func(c Capability) bool { return c.ID == u.String() }) {
			all = append(all, Capability{ID: u.String(), Unit: u.Unit(), Decimals: u.Decimals(), Builtin: true})
		}
	}
	if !v.Old(replay.NoBookings) {
		all = append(all, Capability{ID: CapBookedUSD, Unit: "USD", Decimals: 9, Builtin: true})
	}
	if !v.Old(replay.BookingsAreNotKeptApart) {
		all = append(all, Capability{ID: CapExemptUSD, Unit: "USD", Decimals: 9, Builtin: true})
	}
	return all
}

// Switch says whether the limits at and below an entity refuse calls.
type Switch uint8

// The positions of a switch.
const (
	// SwitchUnset follows the entity above. In a command, it leaves the switch as it is.
	SwitchUnset Switch = iota
	// SwitchObserve refuses nothing, and records what would have been refused.
	SwitchObserve
	// SwitchEnforce refuses calls, also below an entity that observes.
	SwitchEnforce
	// SwitchClear occurs only in commands. It stores SwitchUnset.
	SwitchClear
)

// Observes returns the switch as the API has it: nil if it is unset.
func (s Switch) Observes() *bool {
	if s == SwitchUnset {
		return nil
	}
	return new(s == SwitchObserve)
}

// After returns the switch once a command has been applied to it.
func (s Switch) After(command Switch) Switch {
	if command == SwitchClear {
		return SwitchUnset
	}
	return cmp.Or(command, s)
}

// ChangesRolesOf reports whether other roles may allow a member's key at the next form of an entity: it has moved, or stands
// for somebody else.
func (e *Entity) ChangesRolesOf(old *Entity) bool {
	return e.Parent != old.Parent || e.Metadata["email"] != old.Metadata["email"]
}

// A match in metadata ranks behind every match in an id or a name.
const (
	RankOfMetadata = fold.None // plus the value's own rank
	RankOfNoMatch  = RankOfMetadata + fold.None
)

func (e *Entity) Rank(lower string) fold.Rank {
	if rank := fold.RankOf(lower, e.ID, e.Name); rank != fold.None {
		return rank
	}
	best := fold.None
	for _, value := range e.Metadata {
		best = min(best, fold.RankOf(lower, value))
	}
	return RankOfMetadata + best
}

// HasText is rank for a caller that needs any match, and not the best.
func (e *Entity) HasText(lower string) bool {
	for _, value := range e.Metadata {
		if fold.Contains(value, lower) {
			return true
		}
	}
	return fold.Contains(e.ID, lower) || fold.Contains(e.Name, lower)
}

// AllowsParent reports whether an entity of this type may have a parent of another type.
func (e *EntityType) AllowsParent(parent string) bool {
	return len(e.Parents) == 0 || slices.Contains(e.Parents, parent)
}

// MaxDecimals is the most decimals that a capability can have. With 10^18, MaxAmount is one whole
// unit.
const MaxDecimals = 18

// ParentsInWords lists the types of parent that a type allows.
func (e *EntityType) ParentsInWords() string { return Alternatives(e.Parents) }

// Alternatives lists IDs to choose from: "account", "org" or "customer".
func Alternatives(ids []string) string {
	quoted := make([]string, len(ids))
	for i, id := range ids {
		quoted[i] = fmt.Sprintf("%q", id)
	}
	last := len(quoted) - 1
	if last < 1 {
		return strings.Join(quoted, "")
	}
	return strings.Join(quoted[:last], ", ") + " or " + quoted[last]
}

// EntityID identifies an entity.
type EntityID struct{ Account, ID string }
