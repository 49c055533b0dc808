package preview

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/wire"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// These warnings follow from the budgets before and after a write, whatever the write is of: a budget, a default, a key,
// a policy, its bindings or a move.

// smallestLikelyUSD is a hundredth of a cent. A smaller limit is probably dollars that were sent as nano-dollars.
const smallestLikelyUSD = 100_000

// budgets are the budgets of a sandbox that the caller may read.
type budgets map[schema.Spender][]*fsm.BudgetState

func (p *run) readable(ctx context.Context, all []fsm.BudgetState) budgets {
	out := budgets{}
	p.box.Machine.View(func(v *fsm.View) {
		sight := api.SightOf(ctx, v, p.account)
		for i := range all {
			if b := &all[i]; sight.Budget(&b.Assignment) {
				out[b.Spender()] = append(out[b.Spender()], b)
			}
		}
	})
	return out
}

// hiddenOf returns those of a sandbox's budgets that are not among the readable ones.
func (all budgets) hiddenOf(states []fsm.BudgetState) budgets {
	hidden := budgets{}
	for i := range states {
		if b := &states[i]; !slices.Contains(all[b.Spender()], b) {
			hidden[b.Spender()] = append(hidden[b.Spender()], b)
		}
	}
	return hidden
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
		if identityOf(o).Kind() == identityOf(b).Kind() && matches(o) {
			return o
		}
	}
	return nil
}

func identityOf(b *fsm.BudgetState) change.Budget {
	return change.Budget{Entity: b.Entity, Subject: b.Subject, Capability: b.Capability, Cadence: wire.Cadence(b.Cadence), Models: b.Models, Scope: b.Scope}
}

func exhausted(b *fsm.BudgetState) bool {
	return b != nil && b.Leased() && !b.Observed && b.Current.Left() <= 0
}

// compareBudgets notes what new and changed budgets mean for their spenders.
func (p *run) compareBudgets(ctx context.Context, was, is *rulesInEffect) {
	before, after := p.readable(ctx, was.budgets), p.readable(ctx, is.budgets)
	hidden := after.hiddenOf(is.budgets)
	for spender, all := range after {
		if ctx.Err() != nil {
			return
		}
		if p.movesMember() && spender.Subject != "" { // describeMove has these
			continue
		}
		for _, b := range all {
			for _, f := range p.effects(ctx, b, before, after, hidden) {
				p.note(f, spender)
			}
		}
	}
}

// refusal says that a budget is used up.
func (p *run) refusal(b *fsm.BudgetState) finding {
	reason := "nothing remains of the " + p.shortName(b) + ", whose limit is " + p.limit(b)
	if b.Spender().SubjectName() == schema.SubjectProvider {
		return found("stops_callers", "Calls skip "+whoMark+" from now on, and are refused unless another provider can serve them. This is because "+reason+".")
	}
	return found("stops_callers", "Calls of "+whoMark+" are refused at once: "+reason+".")
}

// keepsUsage reports whether a budget has taken over the usage of the one that it replaces, as on a new billing day.
func (p *run) keepsUsage(b, replaced *fsm.BudgetState) (keeps bool) {
	p.box.Machine.View(func(v *fsm.View) { keeps = v.Successor(replaced.Current.Key) == b.Current.Key })
	return keeps
}

// effects returns what the write means for the spender of one budget.
func (p *run) effects(ctx context.Context, b *fsm.BudgetState, before, after, hidden budgets) (all []finding) {
	old := before.same(b)
	add := func(code string, expected bool, detail string) {
		all = append(all, found(code, detail).expectedIf(expected))
	}
	if old != nil && old.Limit == b.Limit && old.Unlimited == b.Unlimited && old.Enforcement == b.Enforcement {
		switch {
		case exhausted(b) == exhausted(old):
		case exhausted(old):
			add("frees_callers", true, "The "+p.shortName(b)+" no longer refuses the calls of "+whoMark+".")
		case b.Current.Credits == nil:
			all = append(all, p.refusal(b))
		default:
			add("stops_callers", p.kind == kindPlan, "Calls of "+whoMark+" are refused as soon as this change takes effect, because the "+p.shortName(b)+" is used up.")
		}
		return all
	}
	name := p.shortName(b)
	inOtherPeriods := func(o *fsm.BudgetState) bool { return o.Cadence != b.Cadence }
	twin, replaced := after.find(b, inOtherPeriods), before.find(b, inOtherPeriods)
	switch {
	case twin != nil && before.same(twin) == nil && p.shortName(twin) < name: // both are new, and the twin says it
	case twin != nil && old == nil:
		add("second_budget", false, "Two similar budgets apply to "+whoMark+". One is the "+name+". The other is the "+p.shortName(twin)+", whose limit is "+p.limit(twin)+
			". They are separate budgets because their time zones or start dates differ. Give them the same time zone and start date (anchor), or delete one.")
	case replaced != nil && old == nil && !b.Backfill && !p.keepsUsage(b, replaced):
		add("second_budget", false, "The "+name+" replaces the "+p.shortName(replaced)+". It counts as a new budget, so the usage of "+whoMark+" starts at zero. To keep the usage so far, do not change the time zone or the start date (anchor).")
	}
	if old == nil && b.Count.IsUnfinished() {
		add("counting", false, "The new "+name+" of "+whoMark+" includes the calls already made in this period, so it may be used up from the start. This preview cannot tell, because there are too many calls to count.")
	}
	prepaid := isPrepaid(&b.Assignment) && old == nil // credits are still to be granted
	raised := old == nil && (b.Policy == "" && b.Default == "") || old != nil && (b.Unlimited || b.Limit > old.Limit || old.Leased() && !b.Leased())
	var lower *fsm.BudgetState
	if raised {
		lower = p.lowerLimit(b, twin, after)
	}
	switch {
	case exhausted(b) && !exhausted(old):
		all = append(all, p.refusal(b).expectedIf(prepaid))
	case lower != nil && exhausted(lower):
		add("other_limit_applies", false, "Calls of "+whoMark+" are still refused, because another budget is used up: the "+p.fullName(lower)+", whose limit is "+p.limit(lower)+".")
	case raised && exhausted(p.lowerLimit(b, twin, hidden)): // their callers are told as much
		add("other_limit_applies", false, "Calls of "+whoMark+" are still refused, because a budget higher up in the organization is used up. Ask an admin at a higher level to raise that limit.")
	case lower != nil:
		add("other_limit_applies", b.Unlimited || !b.Leased(), "The "+p.fullName(lower)+" still applies to "+whoMark+", and has a lower limit of "+p.limit(lower)+".")
	case exhausted(old) && !exhausted(b) && twin == nil:
		add("frees_callers", true, "The "+name+" no longer refuses the calls of "+whoMark+".")
	}
	return all
}

// lowerLimit returns a hard limit on all of b's calls that refuses them before b does, or nil. It prefers one that is used up.
func (p *run) lowerLimit(b, twin *fsm.BudgetState, all budgets) (lower *fsm.BudgetState) {
	var others []*fsm.BudgetState
	p.box.Machine.View(func(v *fsm.View) {
		for e := v.Entity(p.account, b.Entity); e != nil; e = v.Entity(p.account, e.Parent) {
			others = append(others, all[schema.Spender{Entity: e.ID}]...)
			if b.Subject != "" {
				others = append(others, all[schema.Spender{Entity: e.ID, Subject: b.Subject}]...)
			}
		}
		isReplaced := func(o *fsm.BudgetState) bool { return v.StandsInFor(&b.Assignment, &o.Assignment) }
		others = slices.DeleteFunc(others, isReplaced)
	})
	for _, o := range others {
		if o == b || o == twin || !o.Leased() || !o.CountsCallsOf(&b.Assignment) {
			continue
		}
		isUsedUp := exhausted(o) && o.Current.Used > 0
		stopsAll := o.Capability == b.Capability && o.StopsAllByDefault(o.Current.Limit)
		if isUsedUp || stopsAll {
			return o
		}
		samePeriods := o.Cadence.Every == b.Cadence.Every && o.Cadence.Count == b.Cadence.Count
		if o.Capability == b.Capability && samePeriods && (b.Unlimited || o.Current.Limit < b.Limit) && (lower == nil || o.Current.Limit < lower.Current.Limit) {
			lower = o
		}
	}
	return lower
}

// hasCallsSince looks into the ledger, which the sandbox lacks.
func (p *run) hasCallsSince(ctx context.Context, start int64, entity, capability string) bool {
	if p.ledgerReads++; p.ledgerReads > maxLedgerReads {
		p.out.Sample = true
		return false
	}
	filter := ledger.Filter{Entity: entity, Capability: capability, From: start, SkipWrittenOff: true}
	lines, _, err := p.real.Machine().ListLedger(ctx, p.account, filter, 0, 1)
	return err == nil && len(lines) > 0
}

// shortName names a budget without its spender.
func (p *run) shortName(b *fsm.BudgetState) string {
	if b.Current.Credits != nil {
		return strings.ReplaceAll(b.Capability, "_", " ") + " balance"
	}
	identity := identityOf(b)
	identity.Entity = ""
	return p.scope.BudgetWords(identity) + origin(b)
}

func (p *run) fullName(b *fsm.BudgetState) string {
	if b.Current.Credits != nil {
		return p.shortName(b) + " of " + p.scope.Spender(b.Entity, b.Subject)
	}
	return p.scope.BudgetWords(identityOf(b)) + origin(b)
}

func origin(b *fsm.BudgetState) string {
	switch {
	case isKeyRules(b.Policy):
		return " from the key's own rules"
	case b.Policy != "":
		return " from policy " + b.Policy
	case b.Default != "":
		return " that is set by default"
	}
	return ""
}

func (p *run) limit(b *fsm.BudgetState) string {
	if b.Unlimited {
		return change.Unlimited
	}
	return p.scope.Amount(b.Capability, max(0, b.Current.Limit))
}

// warnOfTerms warns of a tiny limit, and of a new budget whose day is not the account's although nobody chose that.
func (p *run) warnOfTerms(ctx context.Context, before, after, given object) {
	all := func(resource object) []object {
		if p.kind == kindBudget && resource != nil && !p.part {
			return []object{resource}
		}
		return change.Objects(resource["budgets"])
	}
	declared := change.Of[client.Budget]()
	for _, sent := range all(given) {
		i := declared.Meant(all(after), sent)
		if i < 0 {
			continue
		}
		stored := all(after)[i]
		b, isNew := change.BudgetOf(stored), declared.Meant(all(before), stored) < 0
		periods := client.Cadence{Every: b.Cadence.Every, Count: b.Cadence.Count, Timezone: p.scope.Zone.String()}
		name := p.scope.BudgetWords(change.Budget{Capability: b.Capability, Cadence: periods, Models: b.Models})
		byCalendar := !slices.Contains([]schema.Every{schema.EveryMinute, schema.EveryHour, schema.EveryNever}, schema.Every(b.Cadence.Every))
		inOtherZone := byCalendar && b.Cadence.Timezone != p.scope.Zone.String()
		followsCustomer := b.Cadence.Anchor != nil && change.At(sent, "cadence.anchor") == nil
		if isNew && inOtherZone && !followsCustomer && change.At(sent, "cadence.timezone") == nil {
			p.warn(client.WriteWarning{Code: "other_zone"}, "The new %s resets in the time zone %s, but the account's reports use %s, so the budget's periods will not match the reports. The budget inherited its time zone from a parent or default budget.", name, b.Cadence.Timezone, p.scope.Zone)
		}
		startsAtZeroUnasked := p.kind == kindDefault && after["backfill"] != true && given["backfill"] != false
		if isNew && startsAtZeroUnasked && b.Cadence.Every != string(schema.EveryNever) {
			p.warnOfDefaultsStart(ctx, name, b, after)
		}
		if n, err := strconv.ParseInt(string(change.Encode(sent["limit"])), 10, 64); err == nil && b.Capability == schema.CapUSD && n > 0 &&
			n < smallestLikelyUSD {
			p.warn(client.WriteWarning{Code: "small_amount"}, "The limit of the %s is only %s, because the API takes amounts in billionths of a dollar. For $%d, send %d000000000.", name, p.scope.Amount(schema.CapUSD, n), n, n)
		}
	}
}

// warnOfDefaultsStart is the warning starts_at_zero for a new budget of a stored default that has no backfill.
func (p *run) warnOfDefaultsStart(ctx context.Context, name string, b change.Budget, resource object) {
	start, _ := p.sandbox.Machine().ZoneRules().Period(api.DomainCadence(b.Cadence), api.Now())
	if p.hasCallsSince(ctx, start, change.Text(resource["under"]), b.Capability) {
		each := change.Noun(change.Text(resource["type"]) + change.Text(resource["subject"]))
		p.warn(client.WriteWarning{Code: "starts_at_zero"}, "The new %s of each %s starts with zero usage. Calls made earlier in this period are not counted, because this default budget is set not to count earlier usage.", name, each)
	}
}
