package preview

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// memberTerms are what limits a member's calls at one place.
type memberTerms struct {
	limits      map[string]memberLimit // the tightest hard one of each kind, by its words, such as daily budget
	isTheirTeam bool                   // the place is
	isHidden    bool                   // the caller may not read the member's terms, so the others are empty
	spent       string                 // the name of an entity whose shared budget refuses the calls; may be empty
	blocked     []string               // models
	allowed     []string               // each allowlist of models, in words
}

type memberLimit struct {
	capability       string
	limit, remaining int64
	showsUsage       bool
}

// termsAt returns the terms of the member whom the write moves, at the place in a field of its body. It returns nil for
// any other write.
func (p *run) termsAt(ctx context.Context, field string) (t *memberTerms) {
	if !p.movesMember() {
		return nil
	}
	place := change.Text(change.Decode(p.Body)[field])
	p.box.Machine.View(func(v *fsm.View) {
		m := people.Of(v).Member(p.account, p.id)
		may := api.Sees(ctx, v, p.account, "assignment:read")
		isHidden := may != nil && !may(place)
		if m == nil || isHidden {
			return
		}
		t = &memberTerms{limits: map[string]memberLimit{}, isTheirTeam: m.Place() == place}
		sight := api.SightOf(ctx, v, p.account)
		if !sight.Member(m, "member:read", "assignment:read") {
			t.isHidden = true
			return
		}
		if own := v.Entity(p.account, people.Of(v).Email(p.account, m.ID)); own != nil && own.Parent == place {
			place = own.ID
		}
		for _, held := range api.HeldAbove(v, p.account, place, place, m.ID) {
			t.addBudget(v, held, sight.MemberBudgets(m))
		}
		for _, policy := range access.Of(v).EnforcedOnMember(v, p.account, m.Team(), place) {
			if !policy.ExemptsFromModels(v, m.Team()) {
				t.addModels(policy.Models)
			}
		}
	})
	return t
}

func (t *memberTerms) addBudget(v *fsm.View, held api.HeldBudget, showsUsage bool) {
	if !held.Leased() {
		return
	}
	start, _ := v.Period(held.Cadence, api.Now())
	b := v.Budget(held.Assignment, start)
	if held.Whose() != client.OfMember {
		if b.Left() <= 0 && len(held.Models) == 0 {
			t.spent = held.HolderName()
		}
		return
	}
	x := memberLimit{held.Capability, held.LimitWithoutMoves(&b), max(0, b.Left()), showsUsage}
	periods := client.Cadence{Every: string(held.Cadence.Every), Count: int(held.Cadence.Count)}
	words := change.Scope{}.BudgetWords(change.Budget{Capability: held.Capability, Cadence: periods, Models: held.Models})
	if other, found := t.limits[words]; found {
		x.limit, x.remaining = min(x.limit, other.limit), min(x.remaining, other.remaining)
	}
	t.limits[words] = x
}

func (t *memberTerms) addModels(lists access.Lists) {
	t.blocked = sortedSet(append(t.blocked, lists.Block...))
	if len(lists.Allow) > 0 {
		t.allowed = sortedSet(append(t.allowed, change.Some(sortedSet(lists.Allow))))
	}
}

func sortedSet(items []string) []string { return slices.Compact(sorting.Collect(slices.Values(items))) }

// models says which models the member may call.
func (t *memberTerms) models() string {
	words := "all"
	for i, list := range t.allowed {
		if i == 0 {
			words = "only " + list
		} else {
			words += " (further limited to " + list + ")"
		}
	}
	if len(t.blocked) > 0 {
		words += " except " + change.Some(t.blocked)
	}
	return words
}

// describeMove lists a member's limits and models before and after a move, and warns of what the mover may not expect.
func (p *run) describeMove(before, after *memberTerms) {
	if before == nil || after == nil {
		return
	}
	who, stops := "", client.WriteWarning{Code: "stops_callers"}
	p.box.Machine.View(func(v *fsm.View) { who = people.Of(v).Email(p.account, p.id) })
	if !after.isTheirTeam {
		p.warn(client.WriteWarning{Code: "no_effect"}, "%s stays in their main team, and keeps that team's limit and models. This move changes only their role in another team.", who)
	}
	if before.isHidden || after.isHidden {
		return
	}
	kinds := maps.Clone(before.limits)
	maps.Copy(kinds, after.limits)
	for _, kind := range sortedKeys(kinds) {
		was, is := before.limits[kind], after.limits[kind]
		p.out.Move = append(p.out.Move, client.ChangeWords{Setting: kind, From: p.limitWords(was), To: p.limitWords(is)})
		switch {
		case is.capability == "":
			p.warn(client.WriteWarning{Code: "lifts_limit"}, "After the move, %s has no %s.", who, kind)
		case is.remaining == 0 && is.showsUsage:
			p.warn(stops, "After the move, calls by %s will be refused, because nothing is left of their %s (limit: %s).", who, kind, p.scope.Amount(is.capability, is.limit))
		}
	}
	if after.spent != "" && after.spent != before.spent {
		p.warn(stops, "After the move, calls by %s will be refused, because %s has no budget left.", who, after.spent)
	}
	p.out.Move = append(p.out.Move, api.ShownWords(client.ChangeWords{Setting: "models", From: before.models(), To: after.models()}))
	if !slices.Equal(before.blocked, after.blocked) || !slices.Equal(before.allowed, after.allowed) {
		p.warn(client.WriteWarning{Code: "changes_models"}, "The models that %s may call change from %s to %s.", who, before.models(), after.models())
	}
}

func (p *run) limitWords(l memberLimit) (words string) {
	if l.capability != "" {
		words = p.scope.Amount(l.capability, l.limit)
	}
	if l.showsUsage && l.remaining != l.limit {
		words += ", " + p.scope.Amount(l.capability, l.remaining) + " remaining"
	}
	return cmp.Or(words, "no limit")
}

// warnOfTeamWithoutRole says that a change of roles is no move.
func (p *run) warnOfTeamWithoutRole(ctx context.Context) {
	if p.kind != "member" || !p.part {
		return
	}
	p.box.Machine.View(func(v *fsm.View) {
		m := people.Of(v).Member(p.account, p.id)
		if m == nil || len(m.Grants) == 0 || m.Team() == p.account || m.HasRoleInTeam() {
			return
		}
		if may := api.Sees(ctx, v, p.account, "member:read"); may == nil || may(m.Team()) {
			const format = "%s no longer has a role in the team %s, but that team's limit and allowed models still apply to them. To change that, move them to another team."
			p.warn(client.WriteWarning{Code: "no_effect"}, format, people.Of(v).Email(p.account, m.ID), m.Team())
		}
	})
}
