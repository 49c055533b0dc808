package ctl

import (
	"context"
	"errors"
	"slices"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// listCache has the lists that apply has read since it last changed something. So its check, its rehearsal, its writes
// and its survey read a kind once. A nil one keeps nothing.
type listCache struct {
	lists  map[[2]string]cachedList // by account and kind
	caller *client.Me               // nil: it has not been read
}

type cachedList struct {
	all     []any
	isWhole bool
}

// keepLists gives the connection a cache, which its writes empty.
func (s *Conn) keepLists() {
	s.lists = &listCache{lists: map[[2]string]cachedList{}}
	if s.changes != nil {
		s.changes.lists = s.lists
	}
}

func (c *listCache) forget() {
	if c != nil {
		clear(c.lists)
	}
}

func (c *listCache) hasWhole(account, key string) bool {
	return c != nil && c.lists[[2]string{account, key}].isWhole
}

// storedObjects lists a kind, whose objects the caller must not change. If there are more than bound, it returns the
// first with errLongList. The bound 0 stands for none.
func (s *Conn) storedObjects(ctx context.Context, k *kind, account string, bound int) ([]any, error) {
	bounded := &Conn{Admin: s.Admin, maxListed: bound}
	if s.lists == nil {
		return k.list(bounded, ctx, account)
	}
	key := [2]string{account, k.key}
	list := s.lists.lists[key]
	hasEnough := bound > 0 && len(list.all) >= bound
	if !list.isWhole && !hasEnough {
		all, err := k.list(bounded, ctx, account)
		if err != nil && !errors.Is(err, errLongList) {
			return all, err
		}
		list = cachedList{all, err == nil}
		s.lists.lists[key] = list
	}
	isWithinBound := bound == 0 || len(list.all) <= bound
	if list.isWhole && isWithinBound {
		return slices.Clone(list.all), nil
	}
	return slices.Clone(list.all[:bound]), errLongList
}

// storedAs is storedObjects for a whole list, as values.
func storedAs[T any](ctx context.Context, s *Conn, key, account string) ([]T, error) {
	all, err := s.storedObjects(ctx, kindOf(key), account, 0)
	return valuesOf[T](all), err
}

// caller returns who runs apply. It is empty if that is unknown.
func (s *Conn) caller(ctx context.Context) *client.Me {
	if s.lists == nil {
		return new(client.Me)
	}
	if s.lists.caller == nil {
		me, _ := s.Me(ctx) // an unknown caller counts as restricted
		s.lists.caller = &me
	}
	return s.lists.caller
}

// writesAll reports whether the caller may make every write in an account, or with "" those of the cluster.
func (s *Conn) writesAll(ctx context.Context, account string) bool {
	me := s.caller(ctx)
	if token := me.Token; token != nil {
		isWriter := token.Role == string(schema.RoleRoot) || token.Role == string(schema.RoleAdmin)
		covers := token.Account == nil || *token.Account == account
		return isWriter && covers
	}
	return slices.ContainsFunc(me.Accounts, func(a client.MyAccount) bool {
		lacks := func(p people.Permission) bool { return !slices.Contains(a.Permissions[account], string(p)) }
		return a.Account == account && !slices.ContainsFunc(people.Permissions, lacks)
	})
}

// listedPerEntry bounds how much of a long list is read to compare a file with it. A preview costs about as much.
const listedPerEntry = 100

// storedList has the objects of one kind, as they were before a file's entries of that kind were written. A nil one has none.
type storedList struct {
	kind    *kind
	account string
	byName  map[string]any
	isWhole bool
	written map[string]bool // the names whose objects the file may have changed since
}

// readList has the connection compare the entries of a kind with one list, in place of previews. If the caller cannot
// list them, each has its preview.
func (s *Conn) readList(ctx context.Context, k *kind, account string, entries int) {
	s.listed = nil
	if entries == 0 || !s.maySkip(ctx, account) {
		return
	}
	all, err := s.storedObjects(ctx, k, account, max(maxOthersRead, listedPerEntry*entries))
	s.listed = &storedList{kind: k, account: account, byName: map[string]any{}, isWhole: err == nil, written: map[string]bool{}}
	for _, x := range all {
		if budget, isBudget := x.(*client.Assignment); isBudget && budget.Policy != "" { // a file cannot name it
			continue
		}
		if key, isKey := x.(*client.Key); isKey && !isSharedKey(key) {
			continue
		}
		if name := k.nameOf(account, x); s.listed.byName[name] == nil { // of two keys with one name, a file means the first
			s.listed.byName[name] = x
		}
	}
}

// find returns the object with a name, or nil if it is not known to be stored just so.
func (l *storedList) find(name string) any {
	if l == nil || l.written[name] {
		return nil
	}
	return l.byName[name]
}

// listedOr returns an object from the connection's list, or else reads it.
func listedOr[T any](ctx context.Context, s *Conn, account, id string, get func(context.Context, string, string) (T, error)) (T, error) {
	if x, isListed := s.listed.find(id).(*T); isListed {
		return *x, nil
	}
	return get(ctx, account, id)
}
