package portal

import (
	"context"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/ledger"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	fsmledger "github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/request"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// requestModels is how many models the spend of a request names.
const requestModels = 5

// getRequestSpend shows what the holder of a request's budget has spent. Somebody who may decide the request sees that
// without ledger:read, but only while it is pending. Of a member who also works elsewhere, a lead sees the spend in their own part.
func (h *Handlers) getRequestSpend(ctx context.Context, in *requestInput) (*api.Response[client.RequestSpend], error) {
	who := api.Caller(ctx)
	q := ledger.TopUsageInput{Account: in.Account, GroupBy: string(fsmledger.ByModel), Bucket: "none", Limit: requestModels}
	var zone period.Zone
	var places []string
	index, err := h.View(func(v *fsm.View) error {
		if err := api.MustHaveAccount(v, in.Account); err != nil {
			return err
		}
		x := request.Of(v).Request(in.Account, in.ID)
		if x == nil || v.AssignmentByNum(x.Number) == nil || !seesSpendOf(v, &who, x) {
			return api.NotFound("The budget request %q was not found, or you do not have permission to see the spend behind it.", api.Shown(in.ID))
		}
		budget := v.AssignmentByNum(x.Number)
		if zone, q.Capability = v.Zone(in.Account), x.Capability; budget.Entity != in.Account {
			q.Entity = budget.Entity
		}
		if email, ok := strings.CutPrefix(budget.Subject, api.MemberPrefix); ok {
			q.Member = email
			places = placesOfSharedMember(ctx, v, budget, email)
		} else {
			q.Subject = budget.Subject
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	out := &api.Response[client.RequestSpend]{Index: index}
	for every, into := range map[schema.Every]*client.Top{schema.EveryDay: &out.Body.Today, schema.EveryMonth: &out.Body.Month} {
		from, to := zone.Period(every, api.Now())
		q.From, q.To = api.Moment(from), api.Moment(to)
		top, err := h.ledger.TopUsageWithin(ctx, &q, places)
		if err != nil {
			return nil, err
		}
		*into = top.Body
	}
	return out, nil
}

// placesOfSharedMember returns the caller's part if a member's budget also counts calls in the member's other teams, or nil.
func placesOfSharedMember(ctx context.Context, v *fsm.View, budget *schema.Assignment, email string) []string {
	m := people.Of(v).MemberByAnyAddress(budget.Account, email)
	if m == nil || !api.SightOf(ctx, v, budget.Account).WorksElsewhere(m) {
		return nil
	}
	places := ledgerPlaces(ctx, v, budget.Account)
	isCounted := func(place string) bool { return v.Within(budget.Account, place, budget.Entity) }
	hasBudget := func(place string) bool { return v.Within(budget.Account, budget.Entity, place) }
	if !slices.ContainsFunc(places, isCounted) || slices.ContainsFunc(places, hasBudget) {
		return nil // the caller decides without ledger:read, or reads all that the budget counts
	}
	return slices.DeleteFunc(places, func(place string) bool { return !isCounted(place) })
}

func seesSpendOf(v *fsm.View, who *api.Identity, x *request.Request) bool {
	if who.Actor().Type == fsm.ActorEmbed { // it may be kept from dollars and models
		return false
	}
	rights := who.In(x.Account)
	if j := people.Of(v).Judge(v, rights, people.Read("ledger"), x.Entity); j.Allowed() {
		return true
	}
	return x.StatusIn(v, api.Now()) == request.Pending && !x.AskedBy(who.Actor().ID) && request.AuthorityOf(v, rights, x).Decides()
}
