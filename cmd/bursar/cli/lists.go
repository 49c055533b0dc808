package cli

import "github.com/bursar-dev/bursar/client"

// listCache holds the lists of resources that bursar apply has read since its last write, so that the passes over a
// file read each kind of resource only once. A nil listCache caches nothing.
type listCache struct {
	Lists map[[2]string]CachedList // Lists is keyed by account and resource type, such as "policies".
	// Caller says whom the command's access token belongs to. It is nil until first read.
	Caller *client.Me
}

// Forget discards all cached lists.
func (c *listCache) Forget() {
	if c != nil {
		clear(c.Lists)
	}
}

// HasWhole reports whether the cache holds an account's complete list of one kind of resource.
func (c *listCache) HasWhole(account, kind string) bool {
	return c != nil && c.Lists[[2]string{account, kind}].IsWhole
}

// CachedList holds an account's resources of one kind. IsWhole is false if only part of the list was read.
type CachedList struct {
	All     []any
	IsWhole bool
}

// KeepLists makes the connection cache the lists that bursar apply reads. Every write clears the cache.
func (s *Conn) KeepLists() {
	s.Lists = &listCache{Lists: map[[2]string]CachedList{}}
	if s.Changes != nil {
		s.Changes.lists = s.Lists
	}
}

// StoredList holds an account's resources of one type, such as policies, as read before bursar apply began to write
// that type. A nil *StoredList is empty.
type StoredList struct {
	Kind    string // Kind is the key of these resources in a configuration file, such as "policies".
	Account string
	ByName  map[string]any
	IsWhole bool
	Written map[string]bool // Written holds the names of resources that may have changed since the list was read.

	NameOf  func(account string, object any) string
	Repeats RepeatsFunc
}

// Find returns the named resource, or nil if the list lacks it or it may have changed since the list was read.
func (l *StoredList) Find(name string) any {
	if l == nil || l.Written[name] {
		return nil
	}
	return l.ByName[name]
}

// RepeatsFunc reports whether a write would leave an account's stored resource unchanged.
type RepeatsFunc func(account string, stored, write any) bool

// ExistingCadences holds the cadences (reset schedules) of an account's stored budgets, and the account's default
// budgets. In the map Of, budgets share a key if their identities differ only in the time zone or in the date that
// their periods are aligned to.
type ExistingCadences struct {
	Of map[string][]client.Cadence
	// Defaults holds the default budgets. A key is the kind of subject that gets the budgets, such as end_user, and the
	// ID of the entity, such as a team, under which they apply.
	Defaults map[[2]string][]client.Default
}
