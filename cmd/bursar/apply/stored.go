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

// storedObjects lists the stored objects of a resource type, which may be cached and must not be modified. If there are
// more than bound objects, only that many are returned, with errLongList. A bound of 0 means no limit.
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

// storedAs returns all the stored objects of the resource type named key, as a typed slice.
func storedAs[T any](ctx context.Context, s *cli.Conn, key, account string) ([]T, error) {
	all, err := storedObjects(ctx, s, kindOf(key), account, 0)
	return valuesOf[T](all), err
}

// caller returns the token or member that runs the command. The result is empty if the identity is unknown.
func caller(ctx context.Context, s *cli.Conn) *client.Me {
	if s.Lists == nil {
		return new(client.Me)
	}
	if s.Lists.Caller == nil {
		me, _ := s.Me(ctx) // After an error, the user is treated as having limited permissions.
		s.Lists.Caller = &me
	}
	return s.Lists.Caller
}

// writesAll reports whether the user has every write permission in an account. The account "" means the cluster.
func writesAll(ctx context.Context, s *cli.Conn, account string) bool {
	me := caller(ctx, s)
	if token := me.Token; token != nil {
		isWriter := token.Role == string(schema.RoleRoot) || token.Role == string(schema.RoleAdmin)
		covers := token.Account == nil || *token.Account == account
		return isWriter && covers && len(token.Permissions) == 0
	}
	return slices.ContainsFunc(me.Accounts, func(a client.MyAccount) bool {
		lacks := func(p people.Permission) bool { return !slices.Contains(a.Permissions[account], string(p)) }
		return a.Account == account && !slices.ContainsFunc(people.Permissions, lacks)
	})
}

// listedPerEntry is how many stored objects are worth fetching for each file entry, in order to find unchanged entries.
// Fetching that many objects costs about as much as previewing one entry.
const listedPerEntry = 100

// readList fetches the stored objects of a resource type into s.Listed, so that unchanged entries are found without a
// preview request each. If the user may not list the objects, every entry is previewed.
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
		// Skip the budgets that a policy created: they have no entries of their own in a configuration file.
		if budget, isBudget := x.(*client.Assignment); isBudget && budget.Policy != "" {
			continue
		}
		if key, isKey := x.(*client.Key); isKey && !isSharedKey(key) {
			continue
		}
		// If two API keys share a name, the file's entry refers to the first key.
		if name := k.NameOf(account, x); s.Listed.ByName[name] == nil {
			s.Listed.ByName[name] = x
		}
	}
}

// listedOr returns an object from the list that readList has fetched. If the list lacks the object, listedOr calls get.
func listedOr[T any](
	ctx context.Context, s *cli.Conn, account, id string, get func(context.Context, string, string) (T, error),
) (T, error) {
	if x, isListed := s.Listed.Find(id).(*T); isListed {
		return *x, nil
	}
	return get(ctx, account, id)
}
