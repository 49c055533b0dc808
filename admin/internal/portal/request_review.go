package portal

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/budgets"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/request"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// dueBudget returns the id of the caller's budget that an id with DuePrefix stands for. It makes the
// budget, as the first call would.
func (h *Handlers) dueBudget(ctx context.Context, account, due string) (string, error) {
	who := api.Caller(ctx)
	find := func() (found api.HeldBudget) {
		h.Machine().View(func(v *fsm.View) {
			var all []api.HeldBudget
			if who.Key() != nil {
				all = api.HeldByKey(v, who.Key())
			} else if own := homeOf(v, &who, account); own != nil {
				all = slices.Concat(own.lists...)
			}
			if i := slices.IndexFunc(all, func(held api.HeldBudget) bool { return held.DueID() == due }); i >= 0 {
				found = all[i]
			}
		})
		return found
	}
	held := find()
	if held.Assignment != nil && held.ID == "" {
		who.MarkJudged()
		if err := h.Propose(ctx, fsm.ApplyDefaults{Account: account, Spenders: []schema.Spender{held.Spender()}, Called: true}); err != nil {
			return "", err
		}
		held = find()
	}
	switch {
	case held.Assignment == nil:
		return "", api.NotFound("There is no budget with the ID %q.", due)
	case held.ID == "":
		return "", api.Conflict("This member has no budget to raise yet. The default budget %q has reached its limit on the number of members, so it did not give them one. Ask an admin to allow more members on that default budget.", held.Default)
	}
	return held.ID, nil
}

// anothersBudget reports whether a budget is that of a subject's value, and the caller has nothing to do
// with that value. A key that is nobody's calls for any member and any subject.
func anothersBudget(v *fsm.View, who *api.Identity, x *schema.Assignment) bool {
	member := who.Actor().ID
	if who.Key() != nil {
		member = who.Key().Member
	}
	owner := api.WireOwner(v, x.Account, member)
	if owner == nil || !strings.HasPrefix(x.Subject, api.MemberPrefix) || x.Spender() == api.MemberAt(x.Entity, owner) {
		return false
	}
	j := people.Of(v).Judge(v, who.In(x.Account), people.Read("assignment"), x.Entity)
	return !j.Allowed()
}

// reviewer converts the requests of an account for one caller. Use it inside one view.
type reviewer struct {
	v          *fsm.View
	who        api.Identity
	account    string
	arrivals   report.Arrivals  // of an embedded view
	candidates []*people.Member // who may approve somewhere
	met        []api.HeldBudget // the budgets of the caller's home; nil: not looked up yet
}

func newReviewer(ctx context.Context, v *fsm.View, account string) *reviewer {
	r := &reviewer{v: v, who: api.Caller(ctx), account: account}
	// An embedded view and a key that is nobody's are in the hands of outsiders.
	if r.who.Actor().Type != fsm.ActorEmbed && (r.who.Key() == nil || r.who.Key().Member != "") {
		r.candidates = people.Of(v).Holding(account, people.RequestApprove)
	}
	return r
}

// wireFor returns what converts requests for a caller who may be an embedded view.
func wireFor(ctx context.Context, v *fsm.View, account string, arrivals report.Arrivals) func(*request.Request) client.Request {
	r := newReviewer(ctx, v, account)
	r.arrivals = arrivals
	return r.wire
}

func (r *reviewer) wire(x *request.Request) client.Request {
	out := wireRequest(x)
	budget := r.v.AssignmentByNum(x.Number)
	out.BudgetName = r.budgetName(x, budget)
	out.RaiseEnded = out.Granted != nil && !isRaisedBy(budget, x)
	out.ByName, out.DecidedByName = r.name(x.By), r.name(x.DecidedBy)
	if out.State = string(x.StatusIn(r.v, api.Now())); out.State != string(request.Pending) {
		return out
	}
	mine := x.AskedBy(r.who.Actor().ID)
	out.Review = &client.Review{Approvers: []client.Owner{}, MayWithdraw: mine && r.who.Is(r.who.Actor().ID)}
	rights := r.who.In(r.account)
	if !mine || x.IsOfOutsider(r.v) {
		authority := request.AuthorityOf(r.v, rights, x)
		out.Review.MayDecide, out.Review.ApprovalLimit = authority.Decides(), authority.UpTo
		if authority.UpTo > 0 {
			out.Review.ApprovalUntil = api.MomentOrNull(endOfLeadsRaise(r.v, x, x.Until))
		}
		if r.who.IsView() && budget != nil && !r.v.ViewMayRaise(budget) {
			out.Review.MayDecide = false
		}
	} else if j := people.Of(r.v).Judge(r.v, rights, people.Write("assignment"), x.Entity); j.Allowed() {
		out.Review.MayRaise = true
	}
	for _, m := range request.Approvers(r.v, r.candidates, x) {
		out.Review.Approvers = append(out.Review.Approvers, *api.WireOwner(r.v, r.account, m.ID))
	}
	if budget != nil && !budget.Unlimited && (out.Review.MayDecide || r.reads(budget)) {
		start, _ := r.v.Period(budget.Cadence, api.Now())
		b := r.v.Budget(budget, start)
		out.Review.Remaining, out.Review.RemainingAfter = new(budgets.Remaining(b.Limit,
			b.Used)), new(budgets.Remaining(min(b.Limit+x.Amount, schema.MaxAmount), b.Used))
		if !r.arrivals.Predates(x.Entity, start) { // or it may be another customer's
			out.Review.Overage = max(0, b.Used-b.Limit)
		}
	}
	return out
}

// isRaisedBy reports whether a budget, which may be nil, still has the raise that a request was granted.
func isRaisedBy(budget *schema.Assignment, x *request.Request) bool {
	isInEffect := func(g schema.Raise) bool { return g.ID == x.Raise && g.Until > api.Now() }
	return budget != nil && slices.ContainsFunc(budget.Raises, isInEffect)
}

// reads reports whether the caller may know what is left of a budget. A member may ask for more of a
// colleague's, and must not learn by that what the colleague has spent.
func (r *reviewer) reads(budget *schema.Assignment) bool {
	if r.who.Token() != nil || r.who.Key() != nil { // a key asks only for budgets that its calls meet
		return true
	}
	if j := people.Of(r.v).Judge(r.v, r.who.In(r.account), people.Read("assignment"), budget.Entity); j.Allowed() {
		return true
	}
	if r.met == nil {
		r.met = []api.HeldBudget{}
		if h := homeOf(r.v, &r.who, r.account); h != nil {
			r.met = append(r.met, slices.Concat(h.lists...)...)
		}
	}
	return slices.ContainsFunc(r.met, func(h api.HeldBudget) bool { return h.ID == budget.ID })
}

func (r *reviewer) budgetName(x *request.Request, budget *schema.Assignment) string {
	if budget != nil && budget.Subject != "" {
		email, ok := strings.CutPrefix(budget.Subject, api.MemberPrefix)
		if !ok {
			return budget.Subject
		}
		if m := people.Of(r.v).MemberByAnyAddress(r.account, email); m != nil {
			return r.name(m.ID)
		}
		return email
	}
	if e := r.v.Entity(r.account, x.Entity); e != nil {
		return cmp.Or(e.Name, e.ID)
	}
	return x.Entity
}

// name returns what people call a member, a key or an access token, or "".
func (r *reviewer) name(id string) string {
	if name := api.MemberOrKeyName(r.v, r.account, id); name != "" {
		return name
	}
	if t := r.v.Token(id); t != nil && r.who.KnowsToken(t, r.account) {
		return t.Name
	}
	return ""
}

// pendingRequests lists the requests that the calls of the caller's key would wait for.
func (h *Handlers) pendingRequests(ctx context.Context, _ *api.Nothing) (*api.Response[items[client.PendingRequest]], error) {
	key, out := api.Caller(ctx).Key(), new(api.Response[items[client.PendingRequest]])
	h.Machine().View(func(v *fsm.View) {
		out.Index, out.Body.Items = v.Index(), pendingOf(ctx, v, key.Account, api.HeldByKey(v, key))
	})
	return out, nil
}

// pendingOf returns the undecided requests that calls have filed for some budgets.
func pendingOf(ctx context.Context, v *fsm.View, account string, budgets []api.HeldBudget) []client.PendingRequest {
	all := []client.PendingRequest{}
	for _, h := range budgets {
		x := request.Of(v).Awaited(v, h.Assignment, "", "", api.Now())
		if x == nil || x.Status != request.Pending || !x.ByCall || slices.ContainsFunc(all, func(p client.PendingRequest) bool { return p.ID == x.ID }) {
			continue
		}
		p := client.PendingRequest{ID: x.ID, BudgetName: h.HolderName(), Capability: x.Capability, Decimals: int(v.Capability(x.Capability).Decimals), Amount: x.Amount, Approvers: []string{}}
		if h.Whose() != client.OfShared { // a colleague's call is not the caller's business
			p.Call = (*client.RefusedCall)(x.Call)
		}
		for _, m := range request.Approvers(v, newReviewer(ctx, v, account).candidates, x) {
			p.Approvers = append(p.Approvers, api.MemberOrKeyName(v, account, m.ID))
		}
		all = append(all, p)
	}
	return all
}
