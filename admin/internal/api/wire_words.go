package api

import (
	"cmp"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
)

// ScopeOf returns what compares and words the settings of an account, or of the cluster. It calls entities by their ids,
// as commands do, and keys by their names. Do not use it inside a View.
func (a *API) ScopeOf(account string) change.Scope {
	scope := change.Scope{Account: account}
	a.machine.View(func(v *fsm.View) {
		scope.Zone = change.Location(cmp.Or(v.Account(account), new(fsm.Account)).Timezone)
	})
	scope.Decimals = func(capability string) (n int) {
		a.machine.View(func(v *fsm.View) { n = int(cmp.Or(v.Capability(capability), new(fsm.Capability)).Decimals) })
		return n
	}
	scope.NameOf = func(id string) (name string) {
		a.machine.View(func(v *fsm.View) {
			if e := v.Entity(account, id); e != nil && e.Type == fsm.TypeKey {
				name = "key " + e.Name
			}
		})
		return name
	}
	return scope
}

// ShownWords bounds the texts of a change, which users have chosen.
func ShownWords(w client.ChangeWords) client.ChangeWords {
	return client.ChangeWords{Setting: Shown(w.Setting), From: Shown(w.From), To: Shown(w.To)}
}
