package fsm

import (
	"testing"

	"github.com/bursar-dev/bursar/fsm/schema"
)

// describeLimits returns, for each of a spender's budgets, the ID of its default, "exempt" or "own".
func (r *rig) describeLimits(sp schema.Spender) (text string) {
	for _, a := range r.has(sp) {
		switch {
		case a.Default != "":
			text += a.Default + ";"
		case a.Unlimited:
			text += "exempt;"
		default:
			text += "own;"
		}
	}
	return text
}

func exemptDaily(a *schema.Assignment) {
	a.Cadence.Every = schema.EveryDay
	a.Unlimited = true
}

func TestAnExemptionEndsWithTheLastLimitThatStoodInForIt(t *testing.T) {
	alice := schema.Spender{Entity: "alice"}
	for version, atLast := range map[schema.Version]string{13: "exempt;", schema.LatestVersion: "all;"} {
		r := newRigAt(t, version)
		r.must(eachUser("all", "", 20))
		r.tidy()
		monthly := r.assign(500)
		weekly := r.assign(100, per(schema.EveryWeek))
		ofTokens := r.assign(1000, func(a *schema.Assignment) { a.Capability = schema.CapTokens })
		r.assign(0, exemptDaily)
		for _, step := range []struct{ deleted, want string }{
			{ofTokens.ID, "exempt;own;own;"},
			{monthly.ID, "exempt;own;"},
			{weekly.ID, atLast},
		} {
			r.must(DeleteAssignment{Account: "acme", ID: step.deleted})
			if got := r.describeLimits(alice); got != step.want {
				t.Errorf("version %d: without %s, alice has %q, want %q", version, step.deleted, got, step.want)
			}
		}
	}
}

func TestAnExemptionOutlivesALimitOnAnotherMetric(t *testing.T) {
	r := newRig(t)
	r.must(eachUser("all", "", 20))
	r.tidy()
	r.assign(0, exemptDaily)
	ofTokens := r.assign(1000, func(a *schema.Assignment) { a.Capability = schema.CapTokens })
	r.must(DeleteAssignment{Account: "acme", ID: ofTokens.ID})
	if got := r.describeLimits(schema.Spender{Entity: "alice"}); got != "exempt;" {
		t.Errorf("alice has %q, want her exemption", got)
	}
}
