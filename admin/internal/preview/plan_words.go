package preview

import (
	"cmp"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
)

// planWords rewords a change of a customer's plan: it names plans, and says if the pending change is a cancellation,
// which has no field but its time.
func (p *run) planWords(words client.ChangeWords, path string, before, after object) client.ChangeWords {
	switch path {
	case "plan", "then.plan":
		words.From, words.To = p.planName(words.From), p.planName(words.To)
	case "anchor":
		words.Setting = "billing day"
	case "then.at":
		words.Setting = "next change"
		words.From = pendingChange(before, words.From)
		words.To = pendingChange(after, words.To)
	}
	if path == "then.plan" {
		words.Setting = "next plan"
		if cancels(after) {
			words.To = "none: the plan is cancelled"
		}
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
	p.box.View(func(v *fsm.View) { name = cmp.Or(access.Of(v).Policy(p.account, id), &access.Policy{}).Name })
	return cmp.Or(name, id)
}

// customerName returns the name of the entity whose plan is written, or else its id.
func (p *run) customerName() (name string) {
	p.box.View(func(v *fsm.View) { name = cmp.Or(v.Entity(p.account, p.id), &fsm.Entity{}).Name })
	return cmp.Or(name, p.id)
}
