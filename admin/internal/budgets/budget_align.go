package budgets

import (
	"context"
	"slices"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/wire"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// A budget means the same by console, command, file and API: what a write leaves out is filled in here, before it is proposed.

// Align gives each of a key's, a policy's or a default's budgets the time zone that its write leaves out. given are the
// budgets as they were sent. stored are those that they may replace, in groups: the first group that has a budget's kind
// decides, so that a repeated write makes no second budget.
func Align(v *fsm.View, account string, budgets []schema.Assignment, given []client.Budget, stored ...[]*schema.Assignment) {
	for i := range budgets {
		alignCadence(v.Account(account), &budgets[i], given[i].Cadence, stored)
	}
}

func alignCadence(account *schema.Account, a *schema.Assignment, given client.Cadence, stored [][]*schema.Assignment) {
	if account == nil || given.Timezone != "" || a.Cadence.Every == schema.EveryNever {
		return
	}
	InferCadence(account, a, given, stored...)
}

// InferCadence gives a budget without a time zone the cadence of the stored one that it means, or else the account's zone.
func InferCadence(account *schema.Account, a *schema.Assignment, given client.Cadence, stored ...[]*schema.Assignment) {
	for _, group := range stored {
		var cadences []client.Cadence
		for _, o := range group {
			samePeriods := o.Cadence.Every == a.Cadence.Every && o.Cadence.Count == a.Cadence.Count
			if samePeriods && o.Capability == a.Capability && slices.Equal(o.Scope, a.Scope) && slices.Equal(o.Models, a.Models) {
				cadences = append(cadences, wire.Cadence(o.Cadence))
			}
		}
		if i := change.MeantCadence(given, cadences, account.Zone(), nil); i >= 0 {
			a.Cadence = api.DomainCadence(cadences[i])
			return
		}
	}
	a.Cadence.Timezone = account.Zone()
}

// FollowBillingPeriod gives a new budget without an anchor the period of the customer to which a place belongs. That of a
// renewing grant counts only in an embedded view. inForce are the budgets that the write may replace or allocate from:
// one that is meant keeps its period, and an allocation follows its pool.
func FollowBillingPeriod(ctx context.Context, v *fsm.View, place schema.EntityID, a *schema.Assignment, given client.Cadence, inForce []*schema.Assignment) {
	if given.Anchor != nil || schema.ValidateCadence("", a.Cadence) != nil || slices.ContainsFunc(inForce, a.Alike) {
		return
	}
	billing, found := v.BillingPeriod(place.Account, place.ID, api.Now())
	if !found {
		return
	}
	isInView := api.Caller(ctx).Actor().Type == fsm.ActorEmbed
	if billing.OfPlan || isInView {
		a.Cadence = billing.Inherit(a.Cadence)
	}
	isPool := func(o *schema.Assignment) bool {
		return o.Entity != a.Entity && o.Default == "" && a.DiffersAtMostInDay(o)
	}
	if i := slices.IndexFunc(inForce, isPool); i >= 0 && a.Mode == schema.Allocated && !slices.ContainsFunc(inForce, a.Alike) {
		a.Cadence = inForce[i].Cadence
	}
}
