package budgets

import (
	"cmp"
	"context"
	"net/http"
	"strings"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/wire"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/plan"
	"github.com/bursar-dev/bursar/fsm/request"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

func (h *Handlers) creditRoutes() {
	const path = "/v1/accounts/{account}/assignments/{id}/credit-grants"
	api.Handle(h.API, api.Route{Method: http.MethodPut, Path: path + "/{grant}", ID: "put-credit-grant", Tag: "budgets",
		Summary: "Grant credits to a budget that never resets; they count on every node when the call returns, and the same request again changes nothing",
		Reach:   api.OfAccount, Needs: "assignment:write", Or: []people.Permission{people.CreditGrant}, At: "path.id"}, h.putCreditGrant)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path, ID: "list-credit-grants", Tag: "budgets",
		Summary: "List all credit grants that a budget has had, newest first", Reach: api.OfAccount, Needs: "assignment:read", At: "path.id"}, h.listCreditGrants)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path + "/{grant}", ID: "get-credit-grant", Tag: "budgets",
		Summary: "Get a credit grant with what remains of it", Reach: api.OfAccount, Needs: "assignment:read", At: "path.id"}, h.getCreditGrant)
	api.Handle(h.API, api.Route{Method: http.MethodDelete, Path: path + "/{grant}", ID: "void-credit-grant", Tag: "budgets",
		Summary: "Void what remains of a credit grant, and end its renewals", Reach: api.OfAccount, Needs: "assignment:write", At: "path.id"}, h.voidCreditGrant)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: path + "/{grant}/end", ID: "end-credit-grant", Tag: "budgets",
		Summary: "End a credit grant's renewals; what remains of it lasts until its next boundary", Reach: api.OfAccount, Needs: "assignment:write", At: "path.id"}, h.endCreditGrant)
	h.debitRoutes()
	h.positionRoutes()
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/credit-statements", ID: "list-credit-statements", Tag: "budgets",
		Summary: "Account for a month's credits, by budget: opening balance, granted, used, expired, voided, debited and closing balance",
		Reach:   api.OfAccount, Needs: "assignment:read", At: "query.entity", Parts: true}, h.listCreditStatements)
	api.Handle(h.API, api.Route{Method: http.MethodPut, Path: "/v1/accounts/{account}/defaults/{id}/subjects", ID: "put-subject-value", Tag: "budgets",
		Summary: "Give a value its budgets before its first call, so that it can be granted credits", Reach: api.OfAccount, Needs: "assignment:write", At: api.InHandler}, h.putValue)
}

type putCreditGrantInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Grant   string `path:"grant" doc:"an ID of your choice, such as a payment's"`
	Body    client.CreditGrant
}

type creditGrantInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Grant   string `path:"grant"`
}

// sameID refuses a body that has another id than its path.
func sameID(inBody, inPath string) error {
	if inBody != "" && inBody != inPath {
		return api.InvalidField("id", "The body has the ID %q, but the path has %q. Leave the ID out of the body.", api.Shown(inBody), api.Shown(inPath))
	}
	return nil
}

func (h *Handlers) putCreditGrant(ctx context.Context, in *putCreditGrantInput) (*api.Response[client.CreditGrant], error) {
	budget, err := h.Assignment(ctx, in.Account, in.ID)
	if err != nil {
		return nil, err
	}
	g := &in.Body
	if err := sameID(g.ID, in.Grant); err != nil {
		return nil, err
	}
	if err := h.checkChangesNoLimit(ctx, &budget, g); err != nil {
		return nil, err
	}
	terms := credit.CreditTerms{ID: in.Grant, Amount: g.Amount, Priority: *cmp.Or(g.Priority, new(credit.DefaultCreditPriority)), Reason: g.Reason}
	if terms.Price, err = api.DomainPrice("price", g.Price); err != nil {
		return nil, err
	}
	if g.ExpiresAt != nil {
		terms.ExpiresAt = cmp.Or(g.ExpiresAt.UnixMilli(), -1) // 0 would be never
	}
	if g.Renews != nil {
		terms.Renews = new(api.DomainCadence(*g.Renews))
	}
	grant := fsm.GrantCredits{Account: in.Account, Assignment: in.ID, Terms: terms}
	if g.AsOf != nil {
		grant.AsOf = g.AsOf.UnixMilli()
	}
	if err := h.Propose(ctx, grant); err != nil {
		return nil, err
	}
	out, err := h.getCreditGrant(ctx, &creditGrantInput{in.Account, in.ID, in.Grant})
	if err != nil {
		return nil, err
	}
	h.Machine().View(func(v *fsm.View) {
		warnings := RepeatWarnings(ctx, v, in.Account, v.RepeatGapOf(budget.Num, grant.AsOf, out.Body.CreatedAt.UnixMilli()))
		if budget.Subject == "" {
			warnings = append(warnings, CreditCapWarnings(ctx, v, in.Account, budget.Entity, budget.Capability)...)
		}
		out.Body.Warning = strings.Join(warnings, " ")
	})
	return out, nil
}

// RepeatRemedy ends a warning about a plan or a grant that is repeated after a restore.
const RepeatRemedy = "Calls that credits had already paid for may now be invoiced as overage, and the balance may be wrong. " +
	"Ask your operator to compare the balances with those from before the restore, which returns any missing credits. " +
	"Check this customer's closed periods against your invoices before you bill them."

// RepeatWarnings says so if a write that is repeated after a restore does not count as it first did.
func RepeatWarnings(ctx context.Context, v *fsm.View, account string, gap fsm.RepeatGap) []string {
	from := message.Time(gap.CountsFrom)
	switch {
	case gap.IsLate:
		return []string{api.WordsIn(ctx, v, account, "Because of the restore, this change counts only from %s. %s", from, RepeatRemedy)}
	case gap.HasUndatedCalls:
		return []string{api.WordsIn(ctx, v, account, "This change counts from %s, but some later calls may be counted as if they were made before then. %s", from, RepeatRemedy)}
	}
	return nil
}

// checkChangesNoLimit keeps a caller who has only credit:grant from the grants that amount to a plan or a higher limit.
// Their grants are goodwill, so it gives them a price of 0.
func (h *Handlers) checkChangesNoLimit(ctx context.Context, budget *schema.Assignment, g *client.CreditGrant) (err error) {
	if h.Allow(ctx, budget.Account, "assignment:write", budget.ID) == nil {
		return nil
	}
	if g.Renews != nil {
		return api.Forbidden("To give credits that renew, you need the permission to change budgets. Give one-time credits instead, or ask an owner.")
	}
	if price, _ := plan.ParsePrice(g.Price); price.Millionths > 0 { // the caller refuses one that cannot be read
		return api.Forbidden("Giving credits with a price records a sale, so you need the permission to change budgets. Leave the price out, or ask an owner.")
	}
	g.Price = cmp.Or(g.Price, "0")
	h.Machine().View(func(v *fsm.View) {
		if !v.IsForCredits(budget) {
			err = api.Forbidden("You cannot add credits to %s, because it is a spending limit and you do not have permission to change budgets. Add the credits to a prepaid balance instead, or ask an owner.", message.Budget(budget.ID))
			return
		}
		giver := people.Of(v).Member(budget.Account, api.Caller(ctx).By(budget.Account).ID)
		if giver != nil && request.SpendsFrom(v, giver, budget) {
			err = api.Forbidden("You cannot give credits to %s, because that balance pays for your own calls. Ask an owner to give the credits.", message.Budget(budget.ID))
		}
	})
	return err
}

// CreditCapWarnings names the budgets that may keep an entity from spending its credits: those of policies and, beside
// a plan, all of the plan's length. One of another length is meant as a cap.
func CreditCapWarnings(ctx context.Context, v *fsm.View, account, entity, capability string) (warnings []string) {
	warn := func(a *schema.Assignment, remedy string) {
		source := message.New("A separate budget")
		if a.Policy != "" {
			source = message.New("The policy %s", message.Policy(a.Policy))
		}
		const caps = "%s limits %s to %s in each period, whatever credits it has. If you did not intend that, %s."
		warnings = append(warnings, api.WordsIn(ctx, v, account, caps, source, message.Entity(entity), v.Amount(capability, a.Limit), remedy))
	}
	customer := v.PlanOf(account, entity)
	for _, a := range v.Assignments(account, entity) {
		limitsAll := a.Capability == capability && a.Leased() && len(a.Models)+len(a.Scope) == 0
		isMeant := customer != nil && !plan.SameLength(a.Cadence, customer.Cadence)
		switch {
		case !limitsAll || isMeant:
		case a.Policy == "" && customer == nil:
		case a.Policy == "":
			warn(a, "delete that budget")
		case customer == nil:
			warn(a, "use a plan with an allowance instead")
		case customer.Bound == a.Policy:
			warn(a, "remove the policy's budget once all its customers are on the plan")
		default:
			warn(a, "remove the policy from this customer")
		}
	}
	return warnings
}

func (h *Handlers) getCreditGrant(ctx context.Context, in *creditGrantInput) (*api.Response[client.CreditGrant], error) {
	index := h.Applied()
	predates, err := h.predatesArrival(ctx, in.Account, in.ID)
	if err != nil {
		return nil, err
	}
	g, err := h.Machine().CreditGrant(in.Account, in.ID, in.Grant, api.Now())
	if err != nil {
		return nil, err
	}
	shown := knownGrants([]credit.CreditGrant{g}, predates)
	if len(shown) == 0 {
		return nil, api.NotFound("%s has no credit grant %q.", message.Budget(in.ID), in.Grant)
	}
	return &api.Response[client.CreditGrant]{Index: index, Body: wireCreditGrant(&shown[0])}, nil
}

// knownGrants returns the grants that the caller may know. Of those that an entity has brought to a view's customer, these
// are the ones that can still be spent, without what they say of the sale.
func knownGrants(grants []credit.CreditGrant, predates func(at int64) bool) (known []credit.CreditGrant) {
	for _, g := range grants {
		if predates(g.CreatedAt) {
			hasCreditsLeft := g.Ended == "" && g.Remaining > 0
			if !hasCreditsLeft && !g.WillRenew() {
				continue
			}
			g.Reason, g.Price, g.CreatedAt = "", plan.Price{}, 0
		}
		known = append(known, g)
	}
	return known
}

type listCreditsInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Limit   int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	After   string `query:"after" doc:"the next cursor of the previous page"`
}

func (h *Handlers) listCreditGrants(ctx context.Context, in *listCreditsInput) (*api.Response[client.List[client.CreditGrant]], error) {
	index := h.Applied()
	after, err := api.SeqAfter(in.After)
	if err != nil {
		return nil, err
	}
	predates, err := h.predatesArrival(ctx, in.Account, in.ID)
	if err != nil {
		return nil, err
	}
	grants, next, err := h.Machine().ListCreditGrants(in.Account, in.ID, api.Now(), after, in.Limit)
	if err != nil {
		return nil, err
	}
	grants = knownGrants(grants, predates)
	return &api.Response[client.List[client.CreditGrant]]{Index: index, Body: api.ListOf(grants, api.SeqCursor(next), wireCreditGrant)}, nil
}

func (h *Handlers) voidCreditGrant(ctx context.Context, in *creditGrantInput) (*api.Done, error) {
	if err := h.Propose(ctx, fsm.VoidCredits{Account: in.Account, Assignment: in.ID, Grant: in.Grant}); err != nil {
		return nil, err
	}
	return &api.Done{Index: h.Applied()}, nil
}

func (h *Handlers) endCreditGrant(ctx context.Context, in *creditGrantInput) (*api.Response[client.CreditGrant], error) {
	if err := h.Propose(ctx, fsm.EndCredits{Account: in.Account, Assignment: in.ID, Grant: in.Grant}); err != nil {
		return nil, err
	}
	return h.getCreditGrant(ctx, in)
}

type listCreditStatementsInput struct {
	Account    string `path:"account"`
	Month      string `query:"month" doc:"such as 2026-12, in the account's time zone; default: the present month"`
	Entity     string `query:"entity" doc:"only for this entity"`
	Capability string `query:"capability" doc:"only for this capability"`
	Subject    string `query:"subject" address:"subject" doc:"only for this value of a subject, such as end_user:u-17"`
	Limit      int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	After      string `query:"after" doc:"the next cursor of the previous page"`
}

func (h *Handlers) listCreditStatements(ctx context.Context, in *listCreditStatementsInput) (*api.Response[client.List[client.CreditStatement]], error) {
	at, present := api.Now(), ""
	index, err := h.View(func(v *fsm.View) error {
		err := api.MustHaveAccount(v, in.Account)
		if err == nil {
			present, _, _ = period.MonthAt(v.Zone(in.Account), at)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	month := cmp.Or(in.Month, present)
	if _, _, err := schema.MonthOf(period.Zone{}, month); err != nil || month > present {
		return nil, api.InvalidField("month", "%q is not a valid month, or is in the future. Enter the current month (%s) or an earlier one, in the form YYYY-MM.", api.Shown(month), present)
	}
	filter := fsm.CreditFilter{Entity: in.Entity, Capability: in.Capability, Subject: schema.NormalSubject(in.Subject)}
	filter.Part = h.PartSeen(ctx, in.Account, "assignment:read")
	arrivals, err := api.Arrivals(ctx)
	if err != nil {
		return nil, err
	}
	see := func(v *fsm.View, s *ledger.CreditStatement, may func(string) bool) bool {
		start, _, _ := schema.MonthOf(v.Zone(in.Account), month)
		return may(s.Entity) && !arrivals.Predates(s.Entity, start)
	}
	items, next, err := api.ListPart(ctx, h.API, in.Account, "assignment:read", in.After, in.Limit, see,
		func(after string, limit int) ([]ledger.CreditStatement, string, error) {
			page, next, err := h.Machine().ListCreditStatements(in.Account, month, filter, at, after, limit)
			if err == nil {
				page, err = withoutFormer(ctx, h, page, func(_ *fsm.View, s *ledger.CreditStatement) []*schema.Assignment {
					return []*schema.Assignment{{Entity: s.Entity, Subject: s.Subject, Cadence: schema.Cadence{Every: schema.EveryNever}}}
				})
			}
			return page, next, err
		})
	if err != nil {
		return nil, err
	}
	return &api.Response[client.List[client.CreditStatement]]{Index: index,
		Body: api.ListOf(items, next, func(s *ledger.CreditStatement) client.CreditStatement {
			return client.CreditStatement{
				Month: month, Assignment: s.Assignment, Entity: s.Entity, Subject: s.Subject, Capability: s.Capability, Deleted: s.Deleted,
				Opening: s.Opening, Granted: s.Granted, Used: s.Used, Expired: s.Expired, Voided: s.Voided, Debited: s.Debited, Closing: s.Closing,
			}
		})}, nil
}

func wireCreditGrant(g *credit.CreditGrant) client.CreditGrant {
	x := client.CreditGrant{
		ID: g.ID, Amount: g.Amount, Priority: new(g.Priority), ExpiresAt: api.MomentOrNull(g.ExpiresAt), Reason: g.Reason, CreatedAt: api.MomentOrNull(g.CreatedAt),
		Status: string(g.Status()), Remaining: g.Remaining, Granted: g.Granted, Used: g.Used, Expired: g.Expired, Voided: g.Voided, Debited: g.Debited,
		OfPlan: g.OfPlan, Price: g.Price.Number(),
	}
	if credit.IsOverageGrant(g.ID) {
		x.OverageUntil = api.MomentOrNull(g.Until)
	}
	if g.Stopped {
		x.EndsAt = api.MomentOrNull(g.Until)
	}
	if g.Renews != nil {
		x.Renews = new(wire.Cadence(*g.Renews))
	}
	if g.WillRenew() {
		x.RenewsAt = api.MomentOrNull(g.Until)
	}
	return x
}

// maxOwnGrants bounds the history in a key's or a member's own balance.
const maxOwnGrants = 20

// ownGrants returns the latest grants of a budget that the caller spends from.
func (h *Handlers) ownGrants(x *schema.Assignment) ([]client.CreditGrant, error) {
	grants, _, err := h.Machine().ListCreditGrants(x.Account, x.ID, api.Now(), 0, maxOwnGrants)
	return api.ListOf(grants, "", wireCreditGrant).Items, err
}
