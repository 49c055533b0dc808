package preview

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// open copies what the writes concern.
func (p *run) open(ctx context.Context, earlier []*target) (err error) {
	who := api.Caller(ctx)
	scope := fsm.SandboxScope{Account: p.account, Names: map[string]bool{who.Actor().ID: true}}
	home := p.account
	if rights := who.In(p.account); rights != nil {
		scope.Names[rights.ID] = true
		if who.IsView() {
			home = rights.Within
			scope.Names[who.Actor().Name] = true // its token says which pools it may divide
		}
	}
	for i, t := range slices.Concat(earlier, p.all) {
		isReported := i >= len(earlier)
		if isReported {
			addLimits(p.statedLimits, change.Decode(t.Body))
		}
		isCompletedLater := isReported && len(p.all) > 1 // see callCompanions
		if t.isEdit() && !isCompletedLater {
			if t.Body, _, err = t.complete(ctx, p.real); err != nil {
				return err
			}
		}
		t.widen(&scope, p.real.Machine(), home)
	}
	if _, err := p.real.BookAt(0); err != nil { // compiled once, and not in each sandbox
		return err
	}
	if p.box, err = p.real.Machine().Sandbox(scope); err != nil {
		return err
	}
	p.sandbox.Use(p.box)
	p.scope = p.sandbox.ScopeOf(p.account)
	return nil
}

// widen adds what the write concerns to a scope. home is the place of a default that names none.
func (t *target) widen(scope *fsm.SandboxScope, m *fsm.Machine, home string) {
	if t.kind == kindPrices {
		scope.Prices = true
		return
	}
	location, _, _ := strings.Cut(t.Path, "?")
	inAccount := strings.TrimPrefix(location, "/v1/accounts/"+t.account+"/") // naming the root would reach all below it
	for segment := range strings.SplitSeq(inAccount, "/") {
		name, _ := url.PathUnescape(segment)
		scope.Names[name] = true
	}
	body := change.Decode(t.Body)
	addNames(scope.Names, body)
	addNames(scope.Names, change.Decode(t.From))
	if t.movesMember() || t.movesToRoot(body) {
		scope.Names[t.account] = true
	}
	scope.Keys = scope.Keys || t.kind == kindKey
	scope.Bindings = scope.Bindings || slices.Contains([]string{kindPolicy, kindBindings, kindGuardrail}, t.kind)
	scope.Allocations = scope.Allocations || t.acts || t.kind == "entity" || strings.HasPrefix(inAccount, "assignments")
	m.View(func(v *fsm.View) {
		switch {
		case t.concernsModels():
			scope.Models = true
		case t.kind == kindGuardrail:
			scope.Guardrails = true
		case t.changesRolesOfMany():
			scope.Roles = true
		case t.kind == "member":
			scope.Members = append(scope.Members, people.Of(v).Email(t.account, t.id))
		case t.kind == "entity" && t.acts, t.kind == kindPlan: // budgets below a customer follow its billing day
			scope.Moved = append(scope.Moved, t.id)
		case t.kind == "entity":
			scope.Switched = append(scope.Switched, t.switched(v)...)
		case t.kind == kindDefault:
			if t.Method != http.MethodDelete {
				scope.Below = append(scope.Below, cmp.Or(change.Text(body["under"]), home))
			}
			if d := v.Default(t.account, t.id); d != nil { // those who would lose its budgets
				scope.Below = append(scope.Below, d.Under)
				scope.Names[d.Subject] = true
			}
		}
	})
}

// movesToRoot reports whether the write is the move of an entity that names no new parent.
func (t *target) movesToRoot(body object) bool {
	return t.kind == "entity" && path.Base(t.Path) == "move" && change.Text(body["parent"]) == ""
}

// switched returns the entities of a write whose switch it may change.
func (t *target) switched(v *fsm.View) (ids []string) {
	for _, item := range change.Objects(change.Decode(t.Body)["entities"]) {
		stored := v.Entity(t.account, change.Text(item["id"]))
		if stored == nil {
			continue
		}
		if item["observe"] != nil || stored.Observe != schema.SwitchUnset {
			ids = append(ids, stored.ID)
		}
	}
	return ids
}

// call makes the write, whose body is complete.
func (t *target) call(ctx context.Context, sandbox *api.API) ([]byte, error) {
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if t.CreateOnly {
		ctx = api.WithCreateOnly(ctx)
	}
	return sandbox.Call(ctx, t.Method, t.Path, t.Body)
}

func addNames(names map[string]bool, value any) {
	switch value := value.(type) {
	case string:
		names[value] = true
	case []any:
		for _, item := range value {
			addNames(names, item)
		}
	case object:
		for _, field := range value {
			addNames(names, field)
		}
	}
}
