package preview

import (
	"cmp"
	"strings"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// planWords rewords a change of a customer's plan: it names plans, and says if the pending change is a cancellation,
// which has no field but its time.
func (p *run) planWords(words client.ChangeWords, path string, before, after object) client.ChangeWords {
	switch path {
	case "plan":
		words.From, words.To = p.planName(words.From), p.planName(words.To)
	case "then.plan":
		words.Setting = "next plan"
		words.From, words.To = p.planName(words.From), p.planName(words.To)
	case "anchor":
		words.Setting = "billing day"
	case "then.at":
		words.Setting = "next change"
		words.From = pendingChange(before, words.From)
		words.To = pendingChange(after, words.To)
	}
	if path == "then.plan" && cancels(after) {
		words.To = "none: the plan is cancelled"
	}
	return words
}

func cancels(plan object) bool {
	then, isPending := plan["then"].(object)
	return isPending && change.Text(then["plan"]) == ""
}

func pendingChange(plan object, at string) string {
	if cancels(plan) {
		return "cancels the plan on " + at
	}
	return at
}

// planName returns a plan's name, or else its id.
func (p *run) planName(id string) (name string) {
	p.box.Machine.View(func(v *fsm.View) { name = cmp.Or(access.Of(v).Policy(p.account, id), &access.Policy{}).Name })
	return cmp.Or(name, id)
}

// spenderName is Scope.Spender, but calls a customer by its name, because its id is often that of a payment service.
// Where a preview can list several customers, the id follows a name that may not tell them apart.
func (p *run) spenderName(who schema.Spender) string {
	var entity schema.Entity
	p.box.Machine.View(func(v *fsm.View) { entity = *cmp.Or(v.Entity(p.account, who.Entity), &entity) })
	isNamedCustomer := who.Subject == "" && entity.Type == "customer" && entity.Name != ""
	isOnlyOne := p.kind == kindPlan
	switch {
	case !isNamedCustomer:
		return p.scope.Spender(who.Entity, who.Subject)
	case isOnlyOne || strings.EqualFold(entity.Name, entity.ID):
		return entity.Name
	}
	return entity.Name + " (" + entity.ID + ")"
}
