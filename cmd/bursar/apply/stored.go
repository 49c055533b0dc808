package apply

import (
	"context"
	"errors"
	"slices"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// storedObjects lists a kind, whose objects the caller must not change. If there are more than bound, it returns the
// first with errLongList. The bound 0 stands for none.
func storedObjects(ctx context.Context, s *cli.Conn, k *kind, account string, bound int) ([]any, error) {
	bounded := &cli.Conn{Admin: s.Admin, MaxListed: bound}
	if s.Lists == nil {
		return k.List(bounded, ctx, account)
	}
	key := [2]string{account, k.key}
	list := s.Lists.Lists[key]
	hasEnough := bound > 0 && len(list.All) >= bound
	if !list.IsWhole && !hasEnough {
		all, err := k.List(bounded, ctx, account)
		if err != nil && !errors.Is(err, errLongList) {
			return all, err
		}
		list = cli.CachedList{All: all, IsWhole: err == nil}
		s.Lists.Lists[key] = list
	}
	isWithinBound := bound == 0 || len(list.All) <= bound
	if list.IsWhole && isWithinBound {
		return slices.Clone(list.All), nil
	}
	return slices.Clone(list.All[:bound]), errLongList
}

// storedAs is storedObjects for a whole list, as values.
func storedAs[T any](ctx context.Context, s *cli.Conn, key, account string) ([]T, error) {
	all, err := storedObjects(ctx, s, kindOf(key), account, 0)
	return valuesOf[T](all), err
}

// caller returns who runs apply. It is empty if that is unknown.
func caller(ctx context.Context, s *cli.Conn) *client.Me {
	if s.Lists == nil {
		return new(client.Me)
	}
	if s.Lists.Caller == nil {
		me, _ := s.Me(ctx) // an unknown caller counts as restricted
		s.Lists.Caller = &me
	}
	return s.Lists.Caller
}

// writesAll reports whether the caller may make every write in an account, or with "" those of the cluster.
func writesAll(ctx context.Context, s *cli.Conn, account string) bool {
	me := caller(ctx, s)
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

// readList has the connection compare the entries of a kind with one list, in place of previews. If the caller cannot
// list them, each has its preview.
func readList(ctx context.Context, s *cli.Conn, k *kind, account string, entries int) {
	s.Listed = nil
	if entries == 0 || !maySkip(ctx, s, account) {
		return
	}
	all, err := storedObjects(ctx, s, k, account, max(maxOthersRead, listedPerEntry*entries))
	s.Listed = &cli.StoredList{
		Kind: k.key, Account: account, ByName: map[string]any{}, IsWhole: err == nil, Written: map[string]bool{},
		NameOf: k.NameOf, Repeats: k.repeats,
	}
	for _, x := range all {
		if budget, isBudget := x.(*client.Assignment); isBudget && budget.Policy != "" { // a file cannot name it
			continue
		}
		if key, isKey := x.(*client.Key); isKey && !isSharedKey(key) {
			continue
		}
		if name := k.NameOf(account, x); s.Listed.ByName[name] == nil { // of two keys with one name, a file means the first
			s.Listed.ByName[name] = x
		}
	}
}

// listedOr returns an object from the connection's list, or else reads it.
func listedOr[T any](
	ctx context.Context, s *cli.Conn, account, id string, get func(context.Context, string, string) (T, error),
) (T, error) {
	if x, isListed := s.Listed.Find(id).(*T); isListed {
		return *x, nil
	}
	return get(ctx, account, id)
}
