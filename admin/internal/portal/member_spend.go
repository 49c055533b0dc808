package portal

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/members"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/wire"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/fold"
	"github.com/bursar-dev/bursar/internal/sorting"
)

const (
	// lastCallDays is how far back MemberSpend.LastCall goes. It covers every calendar month.
	lastCallDays = 31
	// membersPerView bounds how long a list of all members keeps the state locked at a time.
	membersPerView = 256
)

func (h *Handlers) memberSpendRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/member-spend", ID: "list-member-spend", Tag: "members",
		Summary: "List members with their spend today and this month, their limit and their last call; spend needs what a member's activity needs",
		Reach:   api.OfAccount, Needs: "member:read", At: api.Anywhere}, h.listMemberSpend)
}

type listMemberSpendInput struct {
	Account string `path:"account"`
	Search  string `query:"search" maxLength:"256" doc:"part of a name or an email, in any case"`
	SortBy  string `query:"sort_by" enum:"name,today,month,limit,last_call,last_used_at" default:"month" doc:"members without the value come last; ties go by name"`
	Order   string `query:"order" enum:"asc,desc" doc:"default: desc, and asc by name"`
	Limit   int    `query:"limit" minimum:"1" maximum:"5000" default:"100"`
	After   string `query:"after" doc:"the next cursor of the previous page. Spend moves members between pages meanwhile"`
}

// spendRow is a member of the list.
type spendRow struct {
	client.MemberSpend
	stored *people.Member
	name   string // in lower case
	last   int64  // the time of the last call; 0: none

	showsLimit bool
	remainder  *client.OtherSpend // of the whole list
}

func (h *Handlers) listMemberSpend(ctx context.Context, in *listMemberSpendInput) (*api.Response[client.ListMemberSpend], error) {
	offset, err := strconv.Atoi(cmp.Or(in.After, "0"))
	if err != nil || offset < 0 {
		return nil, api.BadCursor()
	}
	zone, index, err := h.ledger.AccountZone(in.Account)
	if err != nil {
		return nil, err
	}
	page := client.ListMemberSpend{Items: []client.MemberSpend{}}
	rank := func(int) (rows []spendRow, isWhole bool, err error) {
		rows, page.Remainder, err = h.rankMembers(ctx, in, zone)
		return rows[min(offset, len(rows)):], true, err
	}
	cursorAfter := func(*spendRow) string { return strconv.Itoa(offset + in.Limit) }
	ranking := api.Ranking[spendRow]{After: in.After, Limit: in.Limit, Rank: rank, CursorAfter: cursorAfter}
	rows, next, err := api.RankedPage(ctx, h.API, ranking)
	if err != nil {
		return nil, err
	}
	page.Next = api.OrNull(next)
	if in.SortBy != "limit" {
		h.addLimits(ctx, rows)
	}
	h.Machine().View(func(v *fsm.View) {
		for _, r := range rows {
			member, isSeen := members.MemberSeen(ctx, v, r.stored)
			if !isSeen {
				continue
			}
			r.Member = member
			page.Items = append(page.Items, r.MemberSpend)
			page.Remainder = r.remainder
		}
	})
	return &api.Response[client.ListMemberSpend]{Index: index, Body: page}, nil
}

// rankMembers returns all rows in order, and what they leave of the account's spend.
func (h *Handlers) rankMembers(
	ctx context.Context, in *listMemberSpendInput, zone period.Zone,
) ([]spendRow, *client.OtherSpend, error) {
	var places []string
	h.Machine().View(func(v *fsm.View) { places = ledgerPlaces(ctx, v, in.Account) })
	sums, err := h.sumsOfMembers(ctx, in.Account, zone, places, "")
	shown := sums
	if err == nil && places != nil {
		shown = maps.Clone(sums)
		err = h.addOwnSums(ctx, in.Account, zone, shown)
	}
	if err != nil {
		return nil, nil, err
	}
	rows := h.spendRows(ctx, in, shown)
	if in.SortBy == "limit" {
		h.addLimits(ctx, rows)
	}
	sorting.By(rows, in.compare)
	if in.Search != "" {
		return rows, nil, nil
	}
	remainder := remainderOf(sums, rows)
	for i := range rows {
		rows[i].remainder = remainder
	}
	return rows, remainder, nil
}

// remainderOf returns what the rows leave of the total of some sums, or nil if that is nothing.
func remainderOf(sums map[string]memberSums, rows []spendRow) *client.OtherSpend {
	left := client.OtherSpend{Today: sums[everybody].today, Month: sums[everybody].month}
	for _, r := range rows {
		if s := sums[strings.ToLower(cmp.Or(r.Member.LedgerEmail, r.Member.Email))]; r.Month != nil {
			left.Today, left.Month = left.Today-s.today, left.Month-s.month
		}
	}
	if left == (client.OtherSpend{}) {
		return nil
	}
	return &left
}

// spendRows returns the members that the caller may see and that match the search.
func (h *Handlers) spendRows(ctx context.Context, in *listMemberSpendInput, sums map[string]memberSums) (rows []spendRow) {
	var ids []string
	h.Machine().View(func(v *fsm.View) { ids = people.Of(v).MemberIDs(in.Account) })
	who, search := api.Caller(ctx), strings.ToLower(in.Search)
	for some := range slices.Chunk(ids, membersPerView) {
		h.Machine().View(func(v *fsm.View) {
			sight := api.SightOf(ctx, v, in.Account)
			for _, id := range some {
				m := people.Of(v).Member(in.Account, id)
				if m == nil || m.Removed {
					continue
				}
				x, seen := members.MemberSeen(ctx, v, m)
				if !seen || search != "" && fold.RankOf(search, x.Email, x.Name) == fold.None {
					continue
				}
				r := spendRow{Member: x, stored: m, name: strings.ToLower(cmp.Or(x.Name, x.Email))}
				readsOwn := who.Is(id) && mayReadHome(&who) == nil
				if readsOwn || sight.MemberSpend(m) {
					s := sums[strings.ToLower(cmp.Or(x.LedgerEmail, x.Email))]
					r.Today, r.Month, r.last = &s.today, &s.month, s.last
					r.showsLimit = sight.MemberBudgets(m)
					if r.LastUsedAt = api.MomentOrNull(s.last); s.isRecent {
						r.LastCall = r.LastUsedAt
					}
				}
				rows = append(rows, r)
			}
		})
	}
	return rows
}

// addLimits gives each row whose spend is shown the member's own hard dollar budget that has the least remaining,
// and why their calls are refused.
func (h *Handlers) addLimits(ctx context.Context, rows []spendRow) {
	for some := range slices.Chunk(rows, membersPerView) {
		h.Machine().View(func(v *fsm.View) {
			for i := range some {
				if some[i].showsLimit {
					some[i].addLimit(v)
					some[i].Stop = h.stopOfMember(ctx, v, some[i].stored)
				}
			}
		})
	}
}

func (r *spendRow) addLimit(v *fsm.View) {
	m := r.stored
	rights := &people.Rights{Account: m.Account, ID: m.ID, Grants: m.Grants} // as if they were active
	for _, h := range slices.Concat(homeWith(v, rights, nil).lists...) {
		limitsAllTheirCalls := h.Whose() == client.OfMember && h.Capability == schema.CapUSD && len(h.Models) == 0
		if !limitsAllTheirCalls || h.Unlimited || h.Enforcement == schema.Soft {
			continue
		}
		start, _ := v.Period(h.Cadence, api.Now())
		if b := v.Budget(h.Assignment, start); r.Limit == nil || b.Limit-b.Used < *r.Limit-*r.Used {
			r.Limit, r.Used, r.Every = &b.Limit, &b.Used, wire.Cadence(h.Cadence).Every
		}
	}
}

func (in *listMemberSpendInput) compare(a, b spendRow) int {
	byName := cmp.Or(cmp.Compare(a.name, b.name), cmp.Compare(a.Member.ID, b.Member.ID))
	if in.SortBy == "name" {
		if in.Order == "desc" {
			return -byName
		}
		return byName
	}
	x, y := a.value(in.SortBy), b.value(in.SortBy)
	switch {
	case x == nil && y == nil:
		return byName
	case x == nil:
		return 1
	case y == nil:
		return -1
	case in.Order == "asc":
		return cmp.Or(cmp.Compare(*x, *y), byName)
	}
	return cmp.Or(cmp.Compare(*y, *x), byName)
}

// value returns what a row is sorted by, or nil.
func (r *spendRow) value(sortBy string) *int64 {
	switch sortBy {
	case "today":
		return r.Today
	case "month":
		return r.Month
	case "limit":
		return r.Limit
	}
	if r.last == 0 || sortBy == "last_call" && r.LastCall == nil {
		return nil
	}
	return &r.last
}
