package schema

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/fold"
)

// EntityType is a kind of entity, such as a team or a project. Entity types are defined once for the whole cluster.
type EntityType struct {
	ID   string `msgpack:"id"`
	Name string `msgpack:"name"`
	// Parents lists the types that an entity's parent may have. An empty list allows any type. Changing the list moves
	// no existing entity.
	Parents []string `msgpack:"parents,omitempty"`
}

// TypeAccount is the built-in type of an account's root entity. It cannot be redefined.
const TypeAccount = "account"

// TypeKey is the built-in type of an API key's entity. Only package access creates these childless entities.
const TypeKey = "key"

// AllowsParent reports whether an entity of this type may have a parent of the given type.
func (e *EntityType) AllowsParent(parent string) bool {
	return len(e.Parents) == 0 || slices.Contains(e.Parents, parent)
}

// ParentsInWords lists the allowed types of parent for an error message, as in `"org" or "customer"`.
func (e *EntityType) ParentsInWords() string { return Alternatives(e.Parents) }

// Alternatives quotes IDs and joins them for a message, as in `"account", "org" or "customer"`.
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

// EntityID identifies an entity across all accounts.
type EntityID struct{ Account, ID string }

// Entity is a node of an account's tree, such as a team, a project or an API key. The root entity has the account's ID,
// the type TypeAccount and no parent. Times are in Unix milliseconds.
type Entity struct {
	Account  string            `msgpack:"account"`
	ID       string            `msgpack:"id"`
	Type     string            `msgpack:"type"`
	Parent   string            `msgpack:"parent,omitempty"`
	Name     string            `msgpack:"name,omitempty"`
	Metadata map[string]string `msgpack:"metadata,omitempty"`
	// Archived is true if the entity was archived, either directly or together with an ancestor.
	Archived bool `msgpack:"archived,omitempty"`
	// ArchivedBy is the entity that was named in the command that archived this entity. Only unarchiving the named
	// entity restores this entity. ArchivedBy is empty unless Archived is true.
	ArchivedBy string `msgpack:"archived_by,omitempty"`
	CreatedAt  int64  `msgpack:"created_at"`
	UpdatedAt  int64  `msgpack:"updated_at"`

	// SwitchedAt is when Observe last changed. SwitchedAt, Observe and WasObserved are zero in older records.
	SwitchedAt int64 `msgpack:"switched_at,omitempty"`
	// Observe says whether limits at and below the entity refuse calls or only record them; see fsm/entity_observe.go.
	Observe Switch `msgpack:"observe,omitempty"`
	// WasObserved is true if, until SwitchedAt, the entity's limits only recorded calls and refused none.
	WasObserved bool `msgpack:"was_observed,omitempty"`
}

// ChangesRolesOf reports whether updating an entity from old to e may change which roles permit a member's API key at
// the entity. That is so if the parent changes, or if the email address changes and so names another person.
func (e *Entity) ChangesRolesOf(old *Entity) bool {
	return e.Parent != old.Parent || e.Metadata["email"] != old.Metadata["email"]
}

// The ranks that Entity.Rank gives if neither an entity's ID nor its name matches a search. A lower rank is better.
const (
	// RankOfMetadata is added to the rank of a match in metadata, so that every match in an ID or a name comes first.
	RankOfMetadata = fold.None
	// RankOfNoMatch is the rank of an entity that does not contain the search text.
	RankOfNoMatch = RankOfMetadata + fold.None
)

// Rank returns how well the entity's ID, name or metadata matches a lower-case search text. A lower rank is better.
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

// HasText reports whether the entity's ID, name or any metadata value contains a lower-case search text, ignoring case.
func (e *Entity) HasText(lower string) bool {
	for _, value := range e.Metadata {
		if fold.Contains(value, lower) {
			return true
		}
	}
	return fold.Contains(e.ID, lower) || fold.Contains(e.Name, lower)
}

// Switch says whether the limits at and below an entity are enforced, or only observed without refusing any call.
type Switch uint8

// The settings for whether an entity's limits are enforced.
const (
	// SwitchUnset inherits the setting of the entity's parent. In a command, it keeps the stored setting.
	SwitchUnset Switch = iota
	// SwitchObserve allows every call, and records which calls a limit would have refused.
	SwitchObserve
	// SwitchEnforce refuses calls that exceed a limit, even if an ancestor of the entity only observes its limits.
	SwitchEnforce
	// SwitchClear occurs only in commands, and resets the stored setting to SwitchUnset.
	SwitchClear
)

// Observes returns the setting in the API's form: true if limits only record calls, false if limits are enforced, and
// nil if the setting is inherited.
func (s Switch) Observes() *bool {
	if s == SwitchUnset {
		return nil
	}
	return new(s == SwitchObserve)
}

// After returns an entity's enforcement setting once a command has been applied. SwitchUnset in the command keeps the
// current setting, SwitchClear unsets it, and any other value replaces it.
func (s Switch) After(command Switch) Switch {
	if command == SwitchClear {
		return SwitchUnset
	}
	return cmp.Or(command, s)
}
