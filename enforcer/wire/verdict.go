package wire

import (
	"cmp"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Verdict converts whether a call is allowed and, if not, why. It leaves out what only an allowed call has, and the chain.
func Verdict(d *enforcer.Decision) client.CheckResponse {
	out := client.CheckResponse{Allowed: d.Allowed, Code: client.Code(d.Code), Index: d.Index}
	if d.Allowed {
		out.WouldRefuse = wouldRefuse(d.WouldRefuse)
		return out
	}
	out.Policy, out.BoundTo, out.Detail = d.Policy, d.BoundTo, d.Detail
	out.RetryAfterMS, out.RequestURL, out.Fallback = d.RetryAfter, d.RequestURL, d.Fallback
	out.Help, out.AboveCustomer = d.Help, d.AboveCustomer
	out.DeniedBy, out.Foreign = denial(d), d.Foreign
	out.OtherCredits = d.OtherCredits
	for _, derived := range d.Derived {
		if out.Derived == nil {
			out.Derived = map[string]int{}
		}
		out.Derived[derived.Capability] = int(derived.Decimals)
	}
	out.Message = client.RefusalMessage(&out)
	return out
}

// NameWarnings returns the warnings of a decision that are about the call's names.
func NameWarnings(d *enforcer.Decision) (all []client.Warning) {
	for _, name := range d.UnknownEntities {
		all = append(all, client.Warning{Code: string(client.CodeEntityUnknown), Entity: name})
	}
	for _, name := range d.ForeignEntities {
		all = append(all, client.Warning{Code: client.WarningEntityForeign, Entity: name})
	}
	return all
}

// wouldRefuse converts a refusal that was only observed, or nil.
func wouldRefuse(d *enforcer.Decision) *client.WouldRefuse {
	if d == nil {
		return nil
	}
	why := Verdict(d)
	return &client.WouldRefuse{
		Code: why.Code, DeniedBy: why.DeniedBy, Message: why.Message, Detail: why.Detail,
		Policy: why.Policy, BoundTo: why.BoundTo, Foreign: why.Foreign, AboveCustomer: why.AboveCustomer,
	}
}

// denial returns nil unless a budget has refused.
func denial(d *enforcer.Decision) *client.Denial {
	row, a := &d.Denied, d.Denied.Assignment
	if a == nil {
		return nil
	}
	out := &client.Denial{
		Entity: a.Entity, Name: d.DeniedName, Type: row.EntityType, Subject: a.Subject,
		Capability: a.Capability, Decimals: int(d.Decimals), Cadence: Cadence(a.Cadence),
		Scope: append([]string{}, a.Scope...), Models: a.Models, Default: a.Default, Unallocated: a.RestOf != 0,
		Limit: row.Limit, Raised: row.Raised, Used: row.Used, Reserved: row.Reserved, Own: d.Own, Requested: d.Requested,
		HasBookings:   row.HasBookings,
		CreditBalance: CreditBalance(row.Credits),
	}
	if row.End != schema.Forever {
		out.ResetsAt = new(time.UnixMilli(row.End).UTC())
	}
	return out
}

// Cadence converts a cadence, which on the wire always has a time zone.
func Cadence(x schema.Cadence) client.Cadence {
	c := client.Cadence{Every: string(x.Every), Count: int(x.Count), Timezone: cmp.Or(x.Timezone, "UTC")}
	if x.Anchored {
		c.Anchor = new(time.UnixMilli(x.Anchor).UTC())
	}
	return c
}

// CreditBalance converts what a budget has of its credit grants. b is nil if it has had none.
func CreditBalance(b *enforcer.CreditBalance) client.CreditBalance {
	if b == nil {
		return client.CreditBalance{}
	}
	return client.CreditBalance{
		CreditRemaining: &b.Remaining, Overdraft: &b.Overdraft,
		NextExpiry:  creditEvent(b.ExpiresAt, b.Expiring, b.ExpiryZone),
		NextRenewal: creditEvent(b.RenewsAt, b.Renewing, b.RenewalZone),
		PlanPaused:  b.PlanPaused,
	}
}

// OverdraftParts divides the overdraft of a budget's credits, which may be nil.
func OverdraftParts(b *enforcer.CreditBalance) client.OverdraftParts {
	if b == nil {
		return client.OverdraftParts{}
	}
	return client.OverdraftParts{Overage: b.Overage, Debt: b.Overdraft - b.Overage}
}

func creditEvent(at, amount int64, zone string) *client.CreditEvent {
	if amount == 0 {
		return nil
	}
	return &client.CreditEvent{At: time.UnixMilli(at).UTC(), Amount: amount, Timezone: zone}
}
