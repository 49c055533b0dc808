package cli

import "github.com/bursar-dev/bursar/client"

// listCache has the lists that apply has read since it last changed something. So its check, its rehearsal, its writes
// and its survey read a kind once. A nil one keeps nothing.
type listCache struct {
	Lists  map[[2]string]CachedList // by account and kind
	Caller *client.Me               // nil: it has not been read
}

func (c *listCache) Forget() {
	if c != nil {
		clear(c.Lists)
	}
}

func (c *listCache) HasWhole(account, key string) bool {
	return c != nil && c.Lists[[2]string{account, key}].IsWhole
}

type CachedList struct {
	All     []any
	IsWhole bool
}

// StoredList has the objects of one kind, as they were before a file's entries of that kind were written. A nil one has none.
type StoredList struct {
	Kind    string // its key in a file, such as "policies"
	Account string
	ByName  map[string]any
	IsWhole bool
	Written map[string]bool // the names whose objects the file may have changed since

	NameOf  func(account string, object any) string
	Repeats RepeatsFunc
}

// Find returns the object with a name, or nil if it is not known to be stored just so.
func (l *StoredList) Find(name string) any {
	if l == nil || l.Written[name] {
		return nil
	}
	return l.ByName[name]
}

// RepeatsFunc reports whether a write would only repeat a stored object of an account.
type RepeatsFunc func(account string, stored, write any) bool

// KeepLists gives the connection a cache, which its writes empty.
func (s *Conn) KeepLists() {
	s.Lists = &listCache{Lists: map[[2]string]CachedList{}}
	if s.Changes != nil {
		s.Changes.lists = s.Lists
	}
}

// ExistingCadences has the cadences of an account's budgets, by all else that identifies them.
type ExistingCadences struct {
	Of       map[string][]client.Cadence
	Defaults map[[2]string][]client.Default // by subject and place
}
