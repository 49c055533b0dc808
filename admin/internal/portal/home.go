package portal

import (
	"context"
	"net/http"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/ledger"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	fsmledger "github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// maxHomeKeys bounds the keys of a member's home.
const maxHomeKeys = 100

func (h *Handlers) homeRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/me", ID: "get-home", Tag: "members",
		Summary: "The caller's own budgets, keys and spend, and where the caller may make keys; for members", Reach: api.OfAccount, Needs: api.AnyMember}, h.getHome)
}

// home is where a member's calls come from.
type home struct {
	owner  *client.Owner
	team   string // see people.Member.Team
	keys   []*access.Key
	places []string           // where the member may make keys
	lists  [][]api.HeldBudget // the budgets of each key itself, then those above each key and each place

	listed  []string // the places of the lists that follow those of the keys
	spentAt []string // the entities over which the member's spend is summed; nil: the whole account
}

// homeOf returns the home of the caller, or nil if the caller is no member.
func homeOf(v *fsm.View, who *api.Identity, account string) *home {
	if api.WireOwner(v, account, who.Actor().ID) == nil || !who.Is(who.Actor().ID) {
		return nil
	}
	return homeWith(v, who.In(account), nil)
}

// homeWith returns the home of the member with some rights. seesKey selects its keys; nil: all.
func homeWith(v *fsm.View, rights *people.Rights, seesKey func(id string) bool) *home {
	s, account := people.Of(v), rights.Account
	h := &home{owner: api.WireOwner(v, account, rights.ID), team: s.Member(account, rights.ID).Team()}
	from := append(s.Places(v, rights, people.KeyOwn), api.BookedAs(h.owner))
	for k := range access.Of(v).Owned(account, h.owner.ID) {
		if seesKey != nil && !seesKey(k.ID) {
			continue
		}
		h.keys, h.lists = append(h.keys, k), append(h.lists, api.HeldOfKey(v, k, client.OfKey))
		if from = append(from, k.Entity); len(h.keys) == maxHomeKeys {
			break
		}
	}
	for i, id := range from {
		e := v.Entity(account, id)
		if e == nil || e.Archived || slices.Index(from, id) < i {
			continue
		}
		may := s.MayOwnKeyAt(v, rights, id)
		if may {
			h.places = append(h.places, id)
		}
		spendsHere := func(k *access.Key) bool { return k.Entity == id && k.OwnerRole != access.RoleLost }
		if may || slices.ContainsFunc(h.keys, spendsHere) {
			h.lists = append(h.lists, api.HeldAbove(v, account, id, id, h.owner.ID))
			h.listed = append(h.listed, id)
		}
	}
	return h
}

type homeInput struct {
	Account string `path:"account"`
}

func (h *Handlers) getHome(ctx context.Context, in *homeInput) (*api.Response[client.Home], error) {
	who := api.Caller(ctx)
	if err := mayReadHome(&who); err != nil {
		return nil, err
	}
	index, found, out, err := h.readHome(ctx, in.Account, func(v *fsm.View) *home { return homeOf(v, &who, in.Account) })
	if err != nil {
		return nil, err
	}
	if found == nil {
		return nil, api.NotFound("Only members of %s have a home page. Sign in as a member, or use a personal token.", message.Account(in.Account))
	}
	return &api.Response[client.Home]{Index: index, Body: out}, nil
}

func mayReadHome(who *api.Identity) error {
	if t := who.PersonalToken(); t != nil && !slices.Contains(t.Permissions, people.KeyOwn) && !slices.Contains(t.Permissions, people.Write("request")) {
		return api.Forbidden("This personal token cannot read your home page. Create a token with one of these two permissions: \"%s\" or \"%s\".", people.KeyOwn.Words(), people.Write("request").Words())
	}
	return nil
}

// readHome reads the budgets, keys and spend of the home that find returns, if that is not nil.
func (h *Handlers) readHome(ctx context.Context, account string, find func(*fsm.View) *home) (index uint64, found *home, out client.Home, err error) {
	out = client.Home{Budgets: []client.Allowance{}, Keys: []client.HomeKey{}, Places: []client.KeyPlace{}}
	index, lists, err := h.budgets.Allowances(ctx, func(v *fsm.View) [][]api.HeldBudget {
		if found = find(v); found == nil {
			return nil
		}
		return found.lists
	})
	if err != nil || found == nil {
		return 0, nil, out, err
	}
	out.Member, out.Budgets = *found.owner, mergeAllowances(lists[len(found.keys):])
	if out.Spend, err = h.spendOf(ctx, account, found.spentAt, fsmledger.UsageQuery{Member: api.BookedAs(found.owner)}); err != nil {
		return 0, nil, out, err
	}
	for i, k := range found.keys {
		x := client.HomeKey{Budgets: lists[i]}
		if x.Key, err = h.keys.WireKey(ctx, k); err != nil {
			return 0, nil, out, err
		}
		if x.Spend, err = h.spendOf(ctx, account, nil, fsmledger.UsageQuery{Entity: k.ID}); err != nil {
			return 0, nil, out, err
		}
		out.Keys = append(out.Keys, x)
	}
	addRemaining(&out, found.listed, lists[len(found.keys):])
	h.Machine().View(func(v *fsm.View) {
		if m := people.Of(v).Member(account, found.owner.ID); api.SightOf(ctx, v, account).MemberBudgets(m) {
			out.Stop = h.stopOfMember(ctx, v, m)
		}
		addApprovalLeft(v, found, out.Budgets)
		markUnmet(v, found, out.Budgets)
		for _, id := range found.places {
			out.Places = append(out.Places, api.WirePlace(v.Entity(account, id)))
		}
		for i, k := range found.keys {
			out.Keys[i].Place, out.Keys[i].Children = api.WirePlace(v.Entity(account, k.Entity)), len(access.Of(v).Children(k, api.Now()))
		}
	})
	return index, found, out, nil
}

// addApprovalLeft says of a member's own allowances what leads may still add to them.
func addApprovalLeft(v *fsm.View, h *home, allowances []client.Allowance) {
	for _, held := range slices.Concat(h.lists...) {
		i := slices.IndexFunc(allowances, func(a client.Allowance) bool { return a.Assignment == held.Reference() })
		if i >= 0 && held.Whose() == client.OfMember && !held.Unlimited {
			allowances[i].LeadsMayAdd = fsm.ApprovalLeft(v, held.Assignment)
		}
	}
}

// markUnmet marks the allowances that none of a member's working keys meets. Without such a key, any may be the next.
func markUnmet(v *fsm.View, h *home, allowances []client.Allowance) {
	met, hasKey := map[string]bool{}, false
	for _, k := range h.keys {
		if access.Of(v).Standing(k, api.Now()) != access.Active {
			continue
		}
		hasKey = true
		for _, held := range api.HeldByKey(v, k) {
			met[held.Reference()] = true
		}
	}
	for i := range allowances {
		allowances[i].Unmet = hasKey && !met[allowances[i].Assignment]
	}
}

// mergeAllowances returns each budget of the lists once, the shared ones last.
func mergeAllowances(lists [][]client.Allowance) []client.Allowance {
	var own, shared []client.Allowance
	seen := map[string]bool{}
	for _, x := range slices.Concat(lists...) {
		switch {
		case seen[x.Assignment]:
		case x.Of == client.OfShared:
			shared = append(shared, x)
		default:
			own = append(own, x)
		}
		seen[x.Assignment] = true
	}
	return api.OrNone(append(own, shared...))
}

// spendOf returns the sums of this day and this month that match a query.
func (h *Handlers) spendOf(ctx context.Context, account string, places []string, q fsmledger.UsageQuery) (client.Spend, error) {
	out := client.Spend{Today: client.Usage{}, Month: client.Usage{}}
	var zone period.Zone
	h.Machine().View(func(v *fsm.View) { zone = v.Zone(account) })
	events := map[schema.Every]*int64{schema.EveryDay: &out.EventsToday, schema.EveryMonth: &out.EventsMonth}
	for every, into := range map[schema.Every]client.Usage{schema.EveryDay: out.Today, schema.EveryMonth: out.Month} {
		q.Bucket = schema.Bucket(every)
		q.From, q.To = zone.Period(every, api.Now())
		span := []ledger.UsageSpan{{Bucket: q.Bucket, From: q.From, To: q.To}}
		err := h.ledger.SourceWithin(ctx, account, places, q).Each(ctx, span, q, func(row *fsmledger.UsageRow) error {
			*events[every] += row.Events
			for _, u := range row.Usage {
				into[u.Capability] += u.Amount
			}
			return nil
		})
		if err != nil {
			return out, err
		}
	}
	return out, nil
}
