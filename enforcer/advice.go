package enforcer

import (
	"net/url"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
)

// advise adds to a budget's refusal what its caller needs to go on: the name of the budget's entity, where
// to request more, and a model to try instead. Every decision learns of its derived capabilities.
func (e *Enforcer) advise(c *Call, d *Decision, sc *scratch) {
	e.noteDerived(d, sc)
	a := d.Denied.Assignment
	if a == nil {
		return
	}
	// A member requests no more for an end user, a session or a child key.
	ofMember := a.Subject == "" || a.Spender().SubjectName() == fsm.SubjectMember
	e.m.View(func(v *fsm.View) {
		if en := v.Entity(a.Account, a.Entity); en != nil {
			d.DeniedName = en.Name
			ofMember = ofMember && access.Of(v).Key(a.Account, en.Parent) == nil
		}
	})
	if e.c.ConsoleURL != "" && len(sc.owner()) > 0 && a.ID != "" && ofMember {
		d.RequestURL = e.c.ConsoleURL + "#/" + url.PathEscape(a.Account) + "/home?budget=" + url.QueryEscape(a.ConfiguredID())
	}
	if len(a.Models) > 0 {
		d.Fallback = e.fallback(c, sc)
	}
}

// fallback returns the model that the first policy with a fallback for the call's model names, or "".
func (e *Enforcer) fallback(c *Call, sc *scratch) string {
	if len(c.Model) == 0 || e.facts(c, c.Model, sc, e.now()) != nil {
		return ""
	}
	for _, b := range sc.bound {
		if to := b.rules.compiled().Fallback(&sc.facts); to != "" && sc.loosens(b) {
			return to
		}
	}
	return ""
}

// ListRefusal adds a call that a gateway has refused by itself to this node's refusals. It returns false if
// the account has no such key.
func (e *Enforcer) ListRefusal(account string, x Refusal) (ok bool) {
	e.m.View(func(v *fsm.View) {
		if key := access.Of(v).Key(account, x.Key); key != nil {
			x.Entities, ok = []string{key.Entity}, true
		}
	})
	if x.At = e.now(); ok {
		e.refusals.add(account, x)
	}
	return ok
}
