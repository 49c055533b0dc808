package api

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/modelname"
)

// AnyMember is what a route needs that is for every caller with any right in the account.
const AnyMember people.Permission = "any"

// Where the entities stand that a route concerns. There a caller needs the route's permission. Entities
// are named by their ids, and by those of their keys and assignments.
//
//	""                      the account's root
//	"path.id"               the id in the path
//	"body.entity"           a field of the body
//	"body.items.entity"     a field of each item of a list in the body
//	"query.entity,key"      any of these filters. Without one, the caller gets his part: see route.parts
const (
	// Anywhere: the permission is needed at any entity. The handler leaves out what the caller may not
	// read, or the command judges the caller.
	Anywhere = "anywhere"
	// InHandler: the handler calls API.Allow for every entity. No command is proposed before that.
	InHandler = "handler"
)

// judge refuses a caller whose roles do not allow a route for the entities that the request concerns.
func (a *API) judge(who *Identity, rt *Route, r *http.Request, body []byte) error {
	if who.token != nil || rt.Reach != OfAccount || rt.Needs == AnyMember || rt.At == Anywhere || rt.At == InHandler {
		return nil
	}
	rights := who.In(r.PathValue("account"))
	in, names, _ := strings.Cut(rt.At, ".")
	entities := []string{rights.Account}
	switch in {
	case "":
		if rt.Parts && who.IsBackend() {
			return nil
		}
	case "path":
		entities = []string{r.PathValue(names)}
	case "body":
		if named := fieldsIn(body, strings.Split(names, ".")); len(named) > 0 { // an empty list concerns the whole account
			entities = named
		}
	case "query":
		if a.asksForOwnCalls(who, rights, rt, r) {
			return nil
		}
		if err := a.judgeFilter(rights, rt, r, strings.Split(names, ",")); err != nil || !rt.isOfSums() {
			return err
		}
		return a.judgeSums(who, rights, *rt, r.URL.Query())
	}
	for _, id := range entities {
		isLeftToHandler := rt.AtTop && who.IsView() && id == rights.Within
		if !isLeftToHandler && !a.may(rights, rt, id) {
			if who.IsBackend() {
				return outsideCustomers(id, in == "path")
			}
			return MayNot(rt.Needs, id)
		}
	}
	who.MarkJudged()
	return nil
}

// may reports whether rights allow a route for an entity.
func (a *API) may(rights *people.Rights, rt *Route, id string) (ok bool) {
	entity := a.EntityOf(rights.Account, id)
	budget := schema.Assignment{Entity: entity}
	if entity == rights.Within && entity != id {
		if stored, err := a.machine.Assignment(rights.Account, id); err == nil {
			budget = stored
		}
	}
	a.machine.View(func(v *fsm.View) {
		j := people.Of(v).JudgeBudget(v, rights, rt.Needs, &budget)
		ok = j.Allowed() || rt.Own != "" && owns(v, rights, rt, id) || rt.orAll(func(p people.Permission) bool {
			other := people.Of(v).Judge(v, rights, p, entity)
			return other.Allowed()
		})
	})
	return ok
}

// owns reports whether the caller may use a route for an API key because it is his own. One that the
// route makes will be.
func owns(v *fsm.View, rights *people.Rights, rt *Route, id string) bool {
	if key := access.Of(v).Key(rights.Account, id); key != nil && key.Member != rights.ID || key == nil && rt.Method != http.MethodPost {
		return false
	}
	j := people.Of(v).Judge(v, rights, rt.Own, id)
	return j.Allowed() || rt.servesOwnerOfKeys(v, rights)
}

// asksForOwnCalls reports whether a member reads only their own calls, and may. The query is written anew, as in judgeFilter.
func (a *API) asksForOwnCalls(who *Identity, rights *people.Rights, rt *Route, r *http.Request) (ok bool) {
	query := r.URL.Query()
	if !rt.Mine || who.Person() == nil {
		return false
	}
	a.machine.View(func(v *fsm.View) {
		s, named := people.Of(v), modelname.Fold(query.Get("member"))
		m := s.MemberOfPerson(rights.Account, who.Person().ID)
		if m == nil {
			return
		}
		isOnlySignIn := named == who.Person().Email && !s.HasMember(m.Account, named)
		if isOnlySignIn || slices.Contains(s.AddressesOf(m), named) {
			query.Set("member", s.Email(m.Account, m.ID))
			ok = HoldsSomewhere(v, rights, rt.Own)
		}
	})
	r.URL.RawQuery = query.Encode()
	return ok
}

// EntityOf returns the entity that an id stands for: that of the assignment with the id, or itself. For
// what does not exist it is the account's root, so that nobody learns from a refusal what exists.
//
// Assignments come first, because the server makes their ids. People choose those of entities, and
// could name one of theirs like a budget that is not theirs.
func (a *API) EntityOf(account, id string) string {
	if x, err := a.machine.Assignment(account, id); err == nil {
		return x.Entity
	}
	known := false
	a.machine.View(func(v *fsm.View) { known = v.Entity(account, id) != nil })
	if known {
		return id
	}
	return account
}

// askForRole ends the refusal of a caller who lacks a permission.
const askForRole = "Ask an admin for a role that allows this."

// MayNot is the problem of a caller who lacks a permission for an entity, a key or a budget.
func MayNot(needs people.Permission, id string) error {
	switch {
	case id == "":
		return lacks(needs)
	case strings.HasPrefix(id, "asg_"):
		return NeedsRole("You need the permission to %s in the team or customer that has this budget. %s", needs.Words(), askForRole)
	case strings.HasPrefix(id, "key_"):
		return NeedsRole("You need the permission to %s in the team or customer that has this key. %s", needs.Words(), askForRole)
	}
	return NeedsRole("You need the permission to %s in %s. %s", needs.Words(), message.Entity(Shown(id)), askForRole)
}

// MayNotUsePolicy is the problem of a caller who lacks a permission for a policy, which need not exist.
func MayNotUsePolicy(needs people.Permission, id string) error {
	return NeedsRole("You need the permission to %s where the policy %s belongs. %s", needs.Words(), message.Policy(Shown(id)), askForRole)
}

// lacks is the problem of a caller who has a permission nowhere in the account.
func lacks(needs people.Permission) error {
	p := NeedsRole("You need the permission to %s. %s", needs.Words(), askForRole)
	p.viewText = message.New("You do not have permission to %s here. Ask your vendor for help.", needs.Words())
	return p
}

// judgeFilter judges a read that a filter limits to a part of the account. A caller who names no part and
// may not read the whole gets the only part that he may read. The query is written anew, so that the
// handler reads what was judged, whatever its own parser makes of an odd one.
func (a *API) judgeFilter(rights *people.Rights, rt *Route, r *http.Request, names []string) error {
	query, denied := r.URL.Query(), ""
	defer func() { r.URL.RawQuery = query.Encode() }()
	for _, name := range names {
		if id := query.Get(name); id != "" {
			if a.may(rights, rt, id) {
				return nil
			}
			denied = id
		}
	}
	if denied != "" {
		return MayNot(rt.Needs, denied)
	}
	if rt.Parts || a.may(rights, rt, rights.Account) {
		return nil
	}
	if rights.SpansCustomers() {
		return wrongToken("A backend token reads one customer at a time. Set the filter %q to a customer, or to something within one.", names[0])
	}
	var places []string
	a.machine.View(func(v *fsm.View) {
		if places = people.Of(v).Places(v, rights, rt.Needs); len(places) == 0 && rt.isOfSums() {
			places = people.Of(v).Places(v, rights, people.UsageRead)
		}
	})
	if len(places) == 0 && rt.Mine {
		return NeedsRole("You need the permission to %s. To see only your own usage, set the member filter to your email address. Otherwise, ask an admin for a role that allows this.", rt.Needs.Words())
	}
	if len(places) == 0 {
		return lacks(rt.Needs)
	}
	if len(places) > 1 {
		return Forbidden("You have access to only some parts of this account. Choose which part to see by setting the filter %q to one of these: %s.", names[0], strings.Join(places, ", "))
	}
	query.Set(names[0], places[0])
	return nil
}

// fieldsIn returns the texts at a path of field names in a JSON document, through every item of a list. A
// missing one is "".
func fieldsIn(body []byte, path []string) (out []string) {
	var list []json.RawMessage
	if json.Unmarshal(body, &list) == nil && list != nil { // null is no list
		for _, item := range list {
			out = append(out, fieldsIn(item, path)...)
		}
		return out
	}
	if len(path) == 0 {
		var text string
		json.Unmarshal(body, &text) // the body has been checked; null is ""
		return []string{text}
	}
	var object map[string]json.RawMessage
	json.Unmarshal(body, &object)
	return fieldsIn(object[path[0]], path[1:])
}

// Allow refuses the caller unless he has a permission for every one of the entities. Handlers call it for
// what a route's declaration cannot name.
func (a *API) Allow(ctx context.Context, account string, needs people.Permission, entities ...string) error {
	who := Caller(ctx)
	who.MarkJudged()
	if who.token != nil { // the guard has judged its role
		return nil
	}
	rights := who.In(account)
	if rights == nil {
		return who.NoAccess(account)
	}
	for _, id := range entities {
		if !a.may(rights, &Route{Needs: needs}, id) {
			_, err := a.View(func(v *fsm.View) error { return SightOf(ctx, v, account).mayNot(needs, id) })
			return err
		}
	}
	return nil
}

// AllowBelow is allow for what is still to hang below entities.
func (a *API) AllowBelow(ctx context.Context, account string, needs people.Permission, parents ...string) (err error) {
	if err := a.Allow(ctx, account, needs); err != nil || Caller(ctx).token != nil {
		return err
	}
	a.machine.View(func(v *fsm.View) {
		who := Caller(ctx)
		for _, id := range parents {
			place := id
			if v.Entity(account, id) == nil {
				place = account
			}
			if j := people.Of(v).JudgeBelow(v, who.In(account), needs, place); !j.Allowed() {
				err = SightOf(ctx, v, account).mayNot(needs, id)
			}
		}
	})
	return err
}

// AllowOwner refuses the caller unless he may do all that an owner of the account may.
func (a *API) AllowOwner(ctx context.Context, account string) (err error) {
	if who := Caller(ctx); who.token == nil { // the guard has judged a token's role
		a.machine.View(func(v *fsm.View) {
			if !people.Of(v).Rules(v, who.In(account)) {
				err = NeedsRole("This change could remove roles from every member, so only an owner can make it. Ask an owner.")
			}
		})
	}
	return err
}

// Sees returns whether the caller may read something of an entity. It is nil if he may read all of the
// account. Call it inside a view.
func Sees(ctx context.Context, v *fsm.View, account string, needs people.Permission) func(entity string) bool {
	who := Caller(ctx)
	if who.token != nil {
		return nil
	}
	rights, state := who.In(account), people.Of(v)
	if rights == nil {
		return func(string) bool { return false }
	}
	if j := state.Judge(v, rights, needs, account); j.Allowed() {
		return nil
	}
	return func(entity string) bool {
		j := state.Judge(v, rights, needs, entity)
		return j.Allowed()
	}
}

// PartSeen returns the part of an account outside of which the caller may read nothing with a permission. A list starts there.
func (a *API) PartSeen(ctx context.Context, account string, needs people.Permission) (part fsm.Subtrees) {
	who := Caller(ctx)
	switch {
	case who.token != nil:
		return nil
	case who.In(account) == nil:
		return fsm.Subtrees{}
	}
	a.machine.View(func(v *fsm.View) { part = people.Of(v).Part(v, who.In(account), needs) })
	return part
}

// ListPart reads a page of a list and leaves out what the caller may not read. see reports whether he may read
// an item, if may tells it for an entity. It reads on until the page is full, so read should keep to PartSeen.
func ListPart[T any](ctx context.Context, a *API, account string, needs people.Permission, after string, limit int, see func(v *fsm.View, x *T, may func(entity string) bool) bool,
	read func(after string, limit int) ([]T, string, error)) (items []T, next string, err error) {
	return FillPage(ctx, after, limit, func(after string, limit int) ([]T, string, error) {
		page, next, err := read(after, limit)
		a.machine.View(func(v *fsm.View) {
			if may := Sees(ctx, v, account, needs); may != nil {
				page = slices.DeleteFunc(page, func(x T) bool { return !see(v, &x, may) })
			}
		})
		return page, next, err
	})
}

// FillPage reads short pages until it has limit items. So its cursor is that of an item which it returns.
func FillPage[T any](ctx context.Context, after string, limit int, read func(after string, limit int) ([]T, string, error)) (items []T, next string, err error) {
	for next = after; ; {
		var page []T
		if page, next, err = read(next, limit-len(items)); err != nil {
			return nil, "", err
		}
		if items = append(items, page...); next == "" || len(items) == limit || ctx.Err() != nil {
			return items, next, nil
		}
	}
}

// AccountsSeen returns the ids of the accounts that the caller reaches and a search finds, ascending.
func (a *API) AccountsSeen(ctx context.Context, search string) []string {
	who, named := Caller(ctx), NameMatcher(search)
	if who.AccessToken() != nil && who.Bound() == "" {
		return a.machine.AccountIDs(func(x *schema.Account) bool { return named(x.ID, x.Name) })
	}
	ids := who.Accounts()
	a.machine.View(func(v *fsm.View) {
		ids = slices.DeleteFunc(ids, func(id string) bool { return v.Account(id) == nil || !named(id, v.Account(id).Name) })
	})
	return ids
}

// AllowForOperators refuses a command that opens the cluster to somebody, unless the caller operates it. Propose asks it.
func (a *API) AllowForOperators(ctx context.Context, body fsm.Body) (err error) {
	a.machine.View(func(v *fsm.View) {
		if people.Of(v).OpensCluster(body) && !Caller(ctx).Operates(v) {
			err = Forbidden("You do not have permission to make this change, because it could give somebody control of the whole cluster. " +
				"Sign in as an owner of this account, or use the root token.")
		}
	})
	return err
}
