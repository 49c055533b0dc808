package preview

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
)

// These warnings follow from the budgets before and after a write, whatever the write is of: a budget, a default, a key,
// a policy, its bindings or a move.

// smallestLikelyUSD is a hundredth of a cent. A smaller limit is probably dollars that were sent as nano-dollars.
const smallestLikelyUSD = 100_000

// budgets are the budgets of a sandbox that the caller may read.
type budgets map[fsm.Spender][]*fsm.BudgetState

func (p *run) readable(ctx context.Context, all []fsm.BudgetState) budgets {
	out, screen := budgets{}, api.Caller(ctx).Screen()
	p.box.View(func(v *fsm.View) {
		may := api.Sees(ctx, v, p.account, "assignment:read")
		for i := range all {
			if b := &all[i]; (may == nil || may(b.Entity)) && !screen.Hides(b.Capability) {
				out[b.Spender()] = append(out[b.Spender()], b)
			}
		}
	})
	return out
}

// same returns the budget that has the identity of b, or nil. One that has passed to another policy is still the same.
func (all budgets) same(b *fsm.BudgetState) *fsm.BudgetState {
	return all.find(b, func(o *fsm.BudgetState) bool {
		return o.Cadence == b.Cadence && (o.Policy == b.Policy || o.Num == b.Num)
	})
}

// find returns a budget of b's spender that counts the same calls for periods of the same length, and matches; or nil.
func (all budgets) find(b *fsm.BudgetState, matches func(*fsm.BudgetState) bool) *fsm.BudgetState {
	for _, o := range all[b.Spender()] {
		if measureName(&o.Assignment) == measureName(&b.Assignment) && slices.Equal(o.Scope, b.Scope) && matches(o) {
			return o
		}
	}
	return nil
}

func exhausted(b *fsm.BudgetState) bool { return b != nil && b.Leased() && b.Current.Left() <= 0 }

// group collects the spenders of which the same thing is true, so that a default gets one warning and not thousands.
type group struct {
	client.WriteWarning // its Detail has whoMark in the place of the spenders
	who                 []string
}

const whoMark = "\x00"

func (p *run) warnOfBudgets(ctx context.Context, was, is []fsm.BudgetState) {
	before, after := p.readable(ctx, was), p.readable(ctx, is)
	groups := map[string]*group{}
	for spender, all := range after {
		for _, b := range all {
			for _, w := range p.effects(b, before, after) {
				if groups[w.Detail] == nil {
					groups[w.Detail] = &group{WriteWarning: w}
				}
				groups[w.Detail].who = append(groups[w.Detail].who, cmp.Or(spender.Subject, spender.Entity))
			}
		}
	}
	for _, detail := range sortedKeys(groups) {
		g := groups[detail]
		p.warn(g.WriteWarning, "%s", strings.ReplaceAll(detail, whoMark, some(slices.Compact(slices.Sorted(slices.Values(g.who))))))
	}
}

// effects returns what the write means for the spender of one budget.
func (p *run) effects(b *fsm.BudgetState, before, after budgets) (all []client.WriteWarning) {
	old := before.same(b)
	add := func(code string, expected bool, detail string) {
		all = append(all, client.WriteWarning{Code: code, Detail: detail, Expected: expected})
	}
	if old != nil && old.Limit == b.Limit && old.Unlimited == b.Unlimited && old.Enforcement == b.Enforcement {
		if tookCredits := p.kind == kindDebit || p.kind == kindGrant; tookCredits && exhausted(b) && !exhausted(old) {
			add("stops_callers", false, "Calls of "+whoMark+" are refused at once: no credits remain of "+shortName(b)+".")
		}
		return all
	}
	name := shortName(b)
	inOtherPeriods := func(o *fsm.BudgetState) bool { return o.Cadence != b.Cadence }
	twin, replaced := after.find(b, inOtherPeriods), before.find(b, inOtherPeriods)
	switch {
	case twin != nil && before.same(twin) == nil && shortName(twin) < name: // both are new, and the twin says it
	case twin != nil && old == nil:
		add("second_budget", false, name+" is a second budget for "+whoMark+": "+shortName(twin)+", with a limit of "+p.limit(twin)+
			", differs only in its time zone or anchor, and both apply. Give them the same zone and anchor, or delete one.")
	case replaced != nil && old == nil:
		add("second_budget", false, name+" is a new budget in place of "+shortName(replaced)+", so the usage of "+whoMark+" starts at zero. To keep it, give the same time zone and anchor.")
	}
	prepaid := b.Cadence.Every == fsm.EveryNever && b.Limit == 0 && old == nil // credits are still to be granted
	raised := old == nil && (b.Policy == "" && b.Default == "") || old != nil && (b.Unlimited || b.Limit > old.Limit || old.Leased() && !b.Leased())
	var lower *fsm.BudgetState
	if raised {
		lower = p.lowerLimit(b, twin, after)
	}
	switch {
	case exhausted(b) && !exhausted(old):
		add("stops_callers", prepaid, "Calls of "+whoMark+" are refused at once: nothing remains of "+name+", whose limit is "+p.limit(b)+".")
	case lower != nil && exhausted(lower):
		add("other_limit_applies", false, "Calls of "+whoMark+" are still refused: nothing remains of "+fullName(lower)+", whose limit is "+p.limit(lower)+".")
	case lower != nil:
		add("other_limit_applies", b.Unlimited || !b.Leased(), "The lower limit of "+fullName(lower)+", "+p.limit(lower)+", still applies to "+whoMark+".")
	case exhausted(old) && !exhausted(b) && twin == nil:
		add("frees_callers", true, name+" no longer refuses the calls of "+whoMark+".")
	}
	return all
}

// lowerLimit returns a hard limit on all of b's calls that refuses them before b does, or nil. It prefers one that is used up.
func (p *run) lowerLimit(b, twin *fsm.BudgetState, all budgets) (lower *fsm.BudgetState) {
	var others []*fsm.BudgetState
	p.box.View(func(v *fsm.View) {
		for e := v.Entity(p.account, b.Entity); e != nil; e = v.Entity(p.account, e.Parent) {
			others = append(others, all[fsm.Spender{Entity: e.ID}]...)
			if b.Subject != "" {
				others = append(others, all[fsm.Spender{Entity: e.ID, Subject: b.Subject}]...)
			}
		}
	})
	for _, o := range others {
		covers := (len(o.Models) == 0 || slices.Equal(o.Models, b.Models)) && (len(o.Scope) == 0 || slices.Equal(o.Scope, b.Scope))
		if o == b || o == twin || !o.Leased() || !covers {
			continue
		}
		if exhausted(o) && o.Current.Used > 0 {
			return o
		}
		samePeriods := o.Cadence.Every == b.Cadence.Every && o.Cadence.Count == b.Cadence.Count
		if o.Capability == b.Capability && samePeriods && (b.Unlimited || o.Current.Limit < b.Limit) && (lower == nil || o.Current.Limit < lower.Current.Limit) {
			lower = o
		}
	}
	return lower
}

// shortName names a budget without its spender.
func shortName(b *fsm.BudgetState) string {
	a := b.Assignment
	a.Entity, a.Subject = "", ""
	return budgetName(&a) + origin(b)
}

func fullName(b *fsm.BudgetState) string { return budgetName(&b.Assignment) + origin(b) }

func origin(b *fsm.BudgetState) string {
	switch {
	case b.Policy != "":
		return " from policy " + b.Policy
	case b.Default != "":
		return " from default " + b.Default
	}
	return ""
}

func (p *run) limit(b *fsm.BudgetState) string {
	if b.Unlimited {
		return "unlimited"
	}
	return decimal(strconv.FormatInt(max(0, b.Current.Limit), 10), p.decimals(b.Capability))
}

// warnOfTerms warns of a new budget whose day is not the account's although nobody chose that, and of a tiny limit.
func (p *run) warnOfTerms(before, after, given object) {
	all := func(resource object) []object {
		if p.kind == kindBudget && resource != nil && !p.part {
			return []object{resource}
		}
		return objects(resource["budgets"])
	}
	for _, budget := range all(given) {
		a := measureOf(budget)
		named := func(o object) bool { return budgetName(measureOf(o)) == budgetName(a) }
		if !slices.ContainsFunc(all(after), named) {
			continue
		}
		byCalendar := !slices.Contains([]fsm.Every{fsm.EveryMinute, fsm.EveryHour, fsm.EveryNever}, a.Cadence.Every)
		if zone := p.zone.String(); zone != "UTC" && byCalendar && at(budget, "cadence.timezone") == nil && !slices.ContainsFunc(all(before), named) {
			p.warn(client.WriteWarning{Code: "other_zone"}, "The new budget %s resets in UTC, but the account's reports are in %s. To align them, create it with that time zone.", measureName(a), zone)
		}
		if n, err := strconv.Atoi(string(encode(budget["limit"]))); err == nil && a.Capability == fsm.CapUSD && n > 0 && n < smallestLikelyUSD {
			p.warn(client.WriteWarning{Code: "small_amount"}, "The limit of %s is $%s. The API takes nano-dollars: $%d is %d000000000.", measureName(a), decimal(strconv.Itoa(n), p.decimals(fsm.CapUSD)), n, n)
		}
	}
}
