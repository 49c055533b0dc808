package portal

import (
	"context"
	"net/http"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/keys"
	"github.com/bursar-dev/bursar/admin/internal/ledger"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/gateway"
	fsmledger "github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/request"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/modelname"
	"github.com/bursar-dev/bursar/internal/preset"
	"github.com/bursar-dev/bursar/internal/sorting"
)

const (
	activityDays   = 30
	activityModels = 6
	activityItems  = 10 // calls, and refusals
	activityReads  = 4  // of the ledger
)

func (h *Handlers) activityRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/members/{id}/activity", ID: "get-member-activity", Tag: "members",
		Summary: "A member's budgets, keys, spend by day and model, latest calls and refusals; for the member, and for those who may read members and the ledger wherever the member has a role",
		Reach:   api.OfAccount, Needs: api.AnyMember}, h.getActivity)
	h.memberSpendRoutes()
	h.teamSpendRoutes()
}

func (h *Handlers) getActivity(ctx context.Context, in *api.ObjectInput) (*api.Response[client.Activity], error) {
	who := api.Caller(ctx)
	own := who.Is(in.ID)
	if own {
		if err := mayReadHome(&who); err != nil {
			return nil, err
		}
	}
	var out client.Activity
	var found *home
	var places []string
	var err error
	var index uint64
	index, found, out.Home, err = h.readHome(ctx, in.Account, func(v *fsm.View) *home {
		m := people.Of(v).Member(in.Account, in.ID)
		sight := api.SightOf(ctx, v, in.Account)
		if m == nil || m.Removed {
			return nil
		}
		if own {
			return homeOf(v, &who, in.Account)
		}
		if !sight.MemberSpend(m) {
			return nil
		}
		places = ledgerPlaces(ctx, v, in.Account)
		found := homeWith(v, rightsSeen(ctx, v, m), api.Sees(ctx, v, in.Account, "key:read"))
		found.spentAt = places
		switch {
		case sight.MemberBudgets(m):
		case m.Joined:
			countsElsewhere := func(held api.HeldBudget) bool {
				return held.Whose() == client.OfMember && !sight.Budget(held.Assignment)
			}
			for i, list := range found.lists {
				found.lists[i] = slices.DeleteFunc(list, countsElsewhere)
			}
		default:
			found.lists = found.lists[:len(found.keys)]
		}
		return found
	})
	if err != nil {
		return nil, err
	}
	if found == nil {
		return nil, api.NotFound("The member %q does not exist, or you do not have permission to see their activity.", api.Shown(in.ID))
	}
	member := api.BookedAs(found.owner)
	zone, _, err := h.ledger.AccountZone(in.Account)
	if err != nil {
		return nil, err
	}
	today, _ := zone.Period(schema.EveryDay, api.Now())
	from, _ := zone.Period(schema.EveryDay, today-(activityDays-1)*api.DayMS+api.DayMS/2)
	top, err := h.ledger.TopUsageWithin(ctx, &ledger.TopUsageInput{
		Account: in.Account, GroupBy: string(fsmledger.ByModel), Capability: schema.CapUSD, Bucket: string(schema.BucketDay), From: api.Moment(from),
		Member: member, Limit: activityModels,
	}, places)
	if err != nil {
		return nil, err
	}
	out.Month, out.Refusals = top.Body, h.refusalsOfKeys(ctx, in.Account, found.keys)
	if out.Calls, err = h.recentCalls(ctx, in.Account, member, own); err != nil {
		return nil, err
	}
	sellers, err := h.Sellers()
	if err != nil {
		return nil, err
	}
	var offer *modelOffer
	h.Machine().View(func(v *fsm.View) {
		out.Models, out.Pending = usableModels(v, in.Account, found), pendingOf(ctx, v, in.Account, slices.Concat(found.lists...))
		offer, out.Limits = modelOfferOf(v, in.Account, found, sellers), limitsOf(v, found)
		markGivable(v, who.In(in.Account), found, out.Budgets)
	})
	book, err := h.BookAt(0)
	if err != nil {
		return nil, err
	}
	var used []string
	for _, item := range out.Month.Items {
		if _, isTool := modelname.Tool(api.OrEmpty(item.ID)); item.ID != nil && !isTool {
			used = append(used, modelname.Undated(*item.ID))
		}
	}
	out.Models.Items = offer.list(book, used)
	return &api.Response[client.Activity]{Index: index, Body: out}, nil
}

// rightsSeen returns a member's rights without their further roles in places whose budgets the caller may not read.
func rightsSeen(ctx context.Context, v *fsm.View, m *people.Member) *people.Rights {
	rights := m.Rights()
	if may := api.Sees(ctx, v, m.Account, "assignment:read"); may != nil {
		rights.Grants = slices.DeleteFunc(slices.Clone(rights.Grants), func(g people.Grant) bool { return !may(g.Entity) })
	}
	return rights
}

// markGivable says of a member's own allowances what the reader may add to them as an approver.
func markGivable(v *fsm.View, reader *people.Rights, h *home, allowances []client.Allowance) {
	for _, held := range slices.Concat(h.lists...) {
		i := slices.IndexFunc(allowances, func(a client.Allowance) bool { return a.Assignment == held.Reference() })
		if i < 0 || held.Whose() != client.OfMember || held.Unlimited {
			continue
		}
		if request.MayGive(v, reader, held.Assignment) {
			allowances[i].ApprovalLimit = allowances[i].LeadsMayAdd
		}
		allowances[i].MayGive = allowances[i].ApprovalLimit > 0
		allowances[i].MayLower = request.MayLower(v, reader, held.Assignment)
	}
}

// ledgerPlaces returns the highest entities whose ledger the caller may read; nil: the whole account's. Another member's
// spend is summed over these alone, because a reader can give any address a role by inviting it.
func ledgerPlaces(ctx context.Context, v *fsm.View, account string) []string {
	if api.Sees(ctx, v, account, "ledger:read") == nil {
		return nil
	}
	who := api.Caller(ctx)
	all, highest := people.Of(v).Places(v, who.In(account), "ledger:read"), []string{}
	for _, id := range all {
		if !slices.ContainsFunc(all, func(other string) bool { return other != id && v.Within(account, id, other) }) {
			highest = append(highest, id)
		}
	}
	return highest
}

func (h *Handlers) recentCalls(ctx context.Context, account, member string, own bool) ([]client.RecentCall, error) {
	calls := []client.RecentCall{}
	for after, reads := uint64(0), 0; len(calls) < activityItems && reads < activityReads && (reads == 0 || after != 0); reads++ {
		lines, next, err := h.ListLines(ctx, account, fsmledger.Filter{Member: member, SkipWrittenOff: true}, after, activityItems-len(calls))
		if err != nil {
			return nil, err
		}
		after = next
		if err := h.applyCorrections(account, lines); err != nil {
			return nil, err
		}
		h.Machine().View(func(v *fsm.View) {
			see := api.Sees(ctx, v, account, "ledger:read")
			for i := range lines {
				e := &lines[i].Event
				isCall := lines[i].Kind == schema.KindUsage
				isShown := own || see == nil || slices.ContainsFunc(e.Chain, see)
				if !isCall || !isShown {
					continue
				}
				x := client.RecentCall{EventID: e.ID, At: api.Moment(e.At), Model: e.Model, Usage: api.AmountsOf(e.Usage)}
				if k := access.Of(v).Key(account, e.Key); k != nil {
					x.KeyName = k.Name
				}
				calls = append(calls, x)
			}
		})
	}
	return calls, nil
}

// applyCorrections gives the lines of calls the usage that they count as now.
func (h *Handlers) applyCorrections(account string, lines []schema.Line) error {
	for i := range lines {
		line := &lines[i]
		if line.Kind != schema.KindUsage {
			continue
		}
		_, counts, _, err := h.Machine().CorrectedLine(account, line.Event.ID, line.Seq)
		if err != nil {
			return err
		}
		line.Event.Usage = counts
	}
	return nil
}

// refusalsOfKeys returns the latest refusals of some keys and of their child keys.
func (h *Handlers) refusalsOfKeys(ctx context.Context, account string, tops []*access.Key) []client.RefusedCheck {
	out := []client.RefusedCheck{}
	if len(tops) == 0 {
		return out
	}
	q := enforcer.RefusalsRequest{Account: account, Limit: api.PageMax}
	for _, top := range tops {
		q.Within = append(q.Within, top.ID)
	}
	all, _ := h.refusals(ctx, q)
	h.Machine().View(func(v *fsm.View) {
		names := api.NodesOf(v)
		for i := range all {
			k := access.Of(v).Key(account, all[i].Key)
			if len(out) < activityItems && k != nil && !all[i].Observed && slices.ContainsFunc(tops, func(top *access.Key) bool { return top.ID == k.TopID() }) {
				out = append(out, keys.WireRefusal(ctx, v, &all[i], names.Name(all[i].Node)))
			}
		}
	})
	return out
}

func usableModels(v *fsm.View, account string, h *home) client.UsableModels {
	served, messages := map[string]bool{}, false
	for _, p := range append(gateway.Of(v).Providers(account), gateway.Of(v).Providers("")...) {
		messages = messages || p.Translate || p.Kind != "openai" && p.Kind != "gemini"
		for alias := range p.Aliases {
			served[alias] = true
		}
		patterns := p.Models
		if len(patterns) == 0 && !p.AliasesOnly { // a summary, since Items has a preset's models by name
			patterns = preset.FormerModels(p.Preset)
		}
		if len(patterns) == 0 && !p.AliasesOnly {
			served["*"] = true
		}
		for _, pattern := range patterns {
			served[pattern] = true
		}
	}
	out := client.UsableModels{Served: api.OrNone(sorting.Keys(served)), Messages: messages, Policies: []client.ModelLists{}}
	places, seen := slices.Clone(h.places), map[string]bool{}
	for _, k := range h.keys {
		places = append(places, k.Entity)
	}
	for _, place := range places {
		for _, p := range access.Of(v).EnforcedOnMember(v, account, h.team, place) {
			if !seen[p.ID] && len(p.Models.Allow)+len(p.Models.Block) > 0 && !p.ExemptsFromModels(v, h.team) {
				out.Policies = append(out.Policies, client.ModelLists{Allow: api.OrNone(p.Models.Allow), Block: api.OrNone(p.Models.Block)})
			}
			seen[p.ID] = true
		}
	}
	return out
}
