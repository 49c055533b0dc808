package preview

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// Bounds of a preview.
const (
	maxChanges     = 20_000 // a whole bulk write of new resources has fewer
	maxListItems   = 1_000  // of a list in a change
	maxWarnings    = 100
	maxLedgerReads = 100              // for new budgets
	sandboxWait    = 10 * time.Second // for another preview to end
)

// run is one preview.
type run struct {
	*target
	all     []*target // the writes whose effects on callers are reported; the last is target
	real    *api.API
	sandbox *api.API
	box     *fsm.Sandbox
	scope   change.Scope
	out     client.Preview

	models   []string        // see knownModels
	patterns map[string]bool // that have been compared with them

	ledgerReads int // see hasCallsSince

	findings     map[finding]audience
	clearedLists map[string]client.WriteWarning // see explainsList
	statedLimits map[string]bool                // in the writes, as JSON
}

// writes reports whether one of the reported writes is of a kind.
func (p *run) writes(kind string) bool {
	return slices.ContainsFunc(p.all, func(t *target) bool { return t.kind == kind })
}

type previewInput struct{ Body client.PreviewRequest }

func (h *Handlers) preview(ctx context.Context, in *previewInput) (*api.Response[client.Preview], error) {
	t, err := targetOf(h.API, in.Body.Write, "")
	if err != nil {
		return nil, err
	}
	earlier, err := h.companions(t.account, "after", in.Body.After)
	if err != nil {
		return nil, err
	}
	all, err := h.companions(t.account, "with", in.Body.With)
	if err != nil {
		return nil, err
	}
	all = append(all, t)
	for _, w := range slices.Concat(earlier, all) { // before the caller holds one of the few sandboxes
		if err := h.PrecheckPreview(ctx, w.Write); err != nil {
			return nil, err
		}
	}
	p := &run{
		target: t, all: all, real: h.API, patterns: map[string]bool{},
		findings: map[finding]audience{}, clearedLists: map[string]client.WriteWarning{}, statedLimits: map[string]bool{},
	}
	select {
	case sandbox := <-h.sandboxes:
		defer func() { h.sandboxes <- sandbox }()
		p.sandbox = sandbox()
	case <-time.After(sandboxWait):
		return nil, api.NewProblem(http.StatusTooManyRequests, api.CodeOverloaded, "This node is already running %d previews, which is its limit. Retry in a few seconds.", maxPreviews)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	index := h.Applied()
	if err := p.open(ctx, earlier); err != nil {
		return nil, err
	}
	defer p.box.Discard()
	defer p.sandbox.Use(nil)
	for _, w := range earlier {
		if _, err := w.call(ctx, p.sandbox); err != nil {
			return nil, err
		}
	}
	if err := p.try(ctx); err != nil {
		return nil, err
	}
	p.out.Warnings = api.OrNone(p.out.Warnings)
	return &api.Response[client.Preview]{Index: index, Body: p.out}, nil
}

// companions returns the targets of further writes in an account. list names them in errors.
func (h *Handlers) companions(account, list string, writes []client.Write) (all []*target, _ error) {
	for i, w := range writes {
		field := fmt.Sprintf("%s[%d]", list, i)
		t, err := targetOf(h.API, w, field)
		if err != nil {
			return nil, err
		}
		if t.account != "" && t.account != account {
			return nil, api.InvalidField(field+".path", "This change is for the account %q, but a preview can cover only the account of its main change. Send a separate preview for each account.", t.account)
		}
		all = append(all, t)
	}
	return all, nil
}

// try makes the write in the sandbox, and notes what it has done.
func (p *run) try(ctx context.Context) error {
	now := api.Now()
	rules, err := p.readRules(ctx, now)
	if err != nil {
		return err
	}
	providers, discounts := p.providers(), p.doubleDiscounts(ctx)
	if err := p.callCompanions(ctx); err != nil {
		return err
	}
	if p.kind == kindPrices {
		err := p.tryPrices(ctx)
		p.warnOfNew("discounts_multiply", discounts, p.doubleDiscounts(ctx))
		return err
	}
	before, err := p.observe(ctx, p.target)
	if err != nil {
		return err
	}
	displaced, wasDefault, err := p.defaultPolicy(ctx)
	if err != nil {
		return err
	}
	overruled, terms := p.overruled(ctx), p.termsAt(ctx, "from")

	body, err := p.call(ctx, p.sandbox)
	if err != nil {
		return err
	}
	p.scope = p.sandbox.ScopeOf(p.account) // the write may have given the account its zone
	response := change.Decode(body)
	p.scope.Capability = cmp.Or(p.capabilityInPath(), change.Text(response["capability"]))
	after, err := p.observe(ctx, p.target)
	if err != nil {
		return err
	}
	newRules, err := p.readRules(ctx, now)
	if err != nil {
		return err
	}
	p.compareRules(ctx, rules, newRules)
	if ctx.Err() != nil { // the comparisons have stopped halfway
		return ctx.Err()
	}
	for _, w := range p.written(response) {
		if before[w.id] != nil || after[w.id] != nil {
			result := p.compare(ctx, w.id, before[w.id], after[w.id])
			p.warnOfLosses(result, before[w.id], after[w.id], w.given)
			p.warnOfTerms(ctx, before[w.id], after[w.id], w.given)
			p.warnOfNames(ctx, after[w.id])
			p.warnOfSelfHosted(after[w.id])
			p.warnOfRates(ctx, w.id, before[w.id], after[w.id])
		}
	}
	if displaced != nil {
		if err := p.compareDisplaced(ctx, displaced, wasDefault); err != nil {
			return err
		}
	}
	p.warnOfTakenModels(ctx, providers, p.providers())
	p.warnOfAliasesWithoutSpare(ctx, providers, p.providers())
	p.passOnAdvice(response)
	p.warnOfTeamWithoutRole(ctx)
	if p.repeatsStored(before) { // its author has seen these warnings
		p.out.Warnings = nil
	}
	p.warnOfFindings()
	p.warnOfLostAccess(ctx)
	p.warnOfReceivers(ctx)
	p.warnOfOtherAccess(response)
	p.warnOfSignInRule(ctx)
	p.warnOfProviderWithoutDomain()
	p.warnOfEndingTokens(ctx)
	p.warnOfLostRoles(ctx)
	p.warnOfUnservedModels(ctx, providers, p.providers())
	p.warnOfNew("discounts_multiply", discounts, p.doubleDiscounts(ctx))
	p.warnOfNew("no_effect", overruled, p.overruled(ctx))
	p.describeMove(terms, p.termsAt(ctx, "to"))
	// Another kind of write reaches only what it names.
	reachesMore := p.acts || p.changesRolesOfMany() || slices.ContainsFunc([]string{kindBudget, kindDefault, kindPolicy, kindBindings, kindGuardrail}, p.writes)
	if p.box.Sampled && reachesMore {
		p.out.Sample = true
	}
	return nil
}

// callCompanions makes the reported writes but the last. An edit among several builds on the writes before it.
func (p *run) callCompanions(ctx context.Context) (err error) {
	for _, t := range p.all {
		if t.isEdit() && len(p.all) > 1 {
			t.Body, _, err = t.complete(ctx, p.sandbox)
		}
		if err == nil && t != p.target {
			_, err = t.call(ctx, p.sandbox)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// repeatsStored reports whether the write has changed nothing, and has asked for nothing else.
func (p *run) repeatsStored(before map[string]object) bool {
	isChanged := func(r client.WriteResult) bool { return r.Action != "none" }
	if len(p.out.Resources) == 0 || slices.ContainsFunc(p.out.Resources, isChanged) {
		return false
	}
	mayIgnoreParts := p.kind == kindPlan || p.kind == kindPlans || p.kind == kindBindings
	if !mayIgnoreParts {
		return true
	}
	stored, given := before[p.id], p.setting.Writable(change.Decode(p.Body))
	if given["entity"] == nil { // the path has it
		given["entity"] = stored["entity"]
	}
	return len(p.scope.Diff(p.setting, stored, p.setting.Replace(stored, given))) == 0
}

// capabilityInPath returns the capability of the budget whose credits or raises the write changes, or "".
func (p *run) capabilityInPath() string {
	_, rest, _ := strings.Cut(p.read, "/assignments/")
	id, _, _ := strings.Cut(rest, "/")
	budget, _ := p.box.Machine.Assignment(p.account, id) // without one, the write is of something else
	return budget.Capability
}

// observe reads a target's resources in the sandbox. A caller who may write them but not read them sees none.
func (p *run) observe(ctx context.Context, t *target) (map[string]object, error) {
	all, err := t.resources(ctx, p.sandbox, url.Values{})
	if hasStatus(err, http.StatusForbidden) {
		return nil, nil
	}
	return all, err
}

// written is a resource that the write names.
type written struct {
	id    string
	given object
}

func (p *run) written(response object) (all []written) {
	given := p.resourcesIn(p.Body)
	switch {
	case p.bulk != "":
		for i, item := range change.Objects(response[p.bulk]) {
			all = append(all, written{change.Text(item["id"]), given[min(i, len(given)-1)]})
		}
		return all
	case p.Method == http.MethodPost && !p.acts:
		return []written{{change.Text(response["id"]), given[0]}}
	}
	return []written{{p.id, given[0]}}
}

// compare notes how a resource has changed, and returns that.
func (p *run) compare(ctx context.Context, id string, before, after object) client.WriteResult {
	result := client.WriteResult{Resource: p.kind, ID: id, Name: id, Action: "change"}
	resource := after
	if after == nil {
		resource = before
	}
	if p.kind == kindKey {
		result.Name = change.Text(resource["name"]) + " of " + change.Text(resource["entity"])
	}
	if p.kind == kindBudget && !p.part {
		result.Name = p.setting.NameOf(resource)
	}
	result.Title = p.titleOf(ctx, result.Name, resource)
	changed := p.scope.Diff(p.setting, before, after)
	switch {
	case before == nil && (p.kind == kindBudget || p.kind == kindKey):
		result.Action, result.ID = "create", ""
	case before == nil:
		result.Action = "create"
	case after == nil:
		result.Action = "delete"
	case len(changed) == 0:
		result.Action = "none"
	}
	p.out.Resources = append(p.out.Resources, result)
	for _, d := range changed {
		p.change(result, d, before, after)
	}
	return result
}

// keyRulesPrefix and a key's id begin the id of the policy in which the console keeps that key's rules.
const keyRulesPrefix = "rules-"

func isKeyRules(policyID string) bool {
	return strings.HasPrefix(policyID, keyRulesPrefix+access.IDPrefix)
}

// titleOf names a resource for a sentence. It replaces a generated id by what the caller may read.
func (p *run) titleOf(ctx context.Context, name string, resource object) string {
	switch {
	case p.kind == kindBudget && p.part && resource["capability"] == nil:
		return "budget"
	case p.kind == kindBudget:
		return p.scope.BudgetWords(change.BudgetOf(resource))
	case p.kind == "member":
		name = cmp.Or(change.Text(resource["email"]), name)
	case isKeyRules(name), strings.HasPrefix(name, access.IDPrefix) && p.kind != kindKey:
		id, _, _ := strings.Cut(strings.TrimPrefix(name, keyRulesPrefix), "-")
		var key client.Name
		p.box.Machine.View(func(v *fsm.View) { key = api.NewNamer(ctx, v, p.account).Entity(id) })
		if key.Kind == "key" {
			name = "of key " + key.Name
		}
	}
	return change.Noun(p.kind) + " " + name
}

func (p *run) change(of client.WriteResult, d change.Difference, before, after object) {
	if len(p.out.Changes) == maxChanges {
		p.out.Sample = true
		return
	}
	value := func(f change.Field) json.RawMessage {
		list, _ := f.Value.([]any)
		if f.Setting.Shape != change.List && f.Setting.Shape != change.Items {
			return change.Encode(f.Value)
		}
		p.out.Sample = p.out.Sample || len(list) > maxListItems
		return change.Encode(api.OrNone(list[:min(len(list), maxListItems)]))
	}
	c := client.FieldChange{
		Resource: of.Resource, ID: of.ID, Name: of.Name, Field: d.Path,
		From: value(d.From), To: value(d.To), FromText: api.Shown(p.scope.Text(d.From)), ToText: api.Shown(p.scope.Text(d.To)),
	}
	if !d.OnlyDefault() {
		words := p.scope.Describe(d)
		if p.kind == kindPlan {
			words = p.planWords(words, d.Path, before, after)
		}
		c.Words = new(api.ShownWords(words))
	}
	p.out.Changes = append(p.out.Changes, c)
}

// defaultPolicy returns the account's default policy as it is, if the write is of another policy, which may displace it.
func (p *run) defaultPolicy(ctx context.Context) (t *target, now map[string]object, err error) {
	p.box.Machine.View(func(v *fsm.View) {
		if d := access.Of(v).Default(p.account); p.kind == kindPolicy && d != nil && d.ID != p.id {
			t = new(*p.target)
			t.id, t.read = d.ID, path.Dir(p.read)+"/"+url.PathEscape(d.ID)
		}
	})
	if t != nil {
		now, err = p.observe(ctx, t)
	}
	return t, now, err
}

func (p *run) compareDisplaced(ctx context.Context, t *target, before map[string]object) error {
	after, err := p.observe(ctx, t)
	if len(p.scope.Diff(p.setting, before[t.id], after[t.id])) > 0 {
		p.compare(ctx, t.id, before[t.id], after[t.id])
	}
	return err
}

func (p *run) warn(w client.WriteWarning, format string, args ...any) {
	w.Detail = api.Shown(fmt.Sprintf(format, args...))
	switch {
	case slices.Contains(p.out.Warnings, w):
	case len(p.out.Warnings) == maxWarnings:
		p.out.Sample = true
	default:
		p.out.Warnings = append(p.out.Warnings, w)
	}
}

func (p *run) operates(ctx context.Context) (operates bool) {
	p.real.Machine().View(func(v *fsm.View) { operates = api.Caller(ctx).Operates(v) })
	return operates
}

// readsAll reports whether the caller has a permission for the whole account.
func (p *run) readsAll(ctx context.Context, needs people.Permission) (all bool) {
	p.real.Machine().View(func(v *fsm.View) { all = api.Sees(ctx, v, p.account, needs) == nil })
	return all
}

func sortedKeys[T any](m map[string]T) []string { return sorting.Keys(m) }
