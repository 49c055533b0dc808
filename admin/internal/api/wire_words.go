package api

import (
	"cmp"
	"context"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// ScopeOf returns what compares and words the settings of an account, or of the cluster. It calls entities by their ids,
// as commands do, and keys by their names. Do not use it inside a View.
func (a *API) ScopeOf(account string) change.Scope {
	scope := change.Scope{Account: account}
	a.machine.View(func(v *fsm.View) {
		scope.Zone = change.Location(cmp.Or(v.Account(account), new(schema.Account)).Timezone)
	})
	scope.Decimals = func(capability string) (n int) {
		a.machine.View(func(v *fsm.View) { n = int(cmp.Or(v.Capability(capability), new(schema.Capability)).Decimals) })
		return n
	}
	scope.NameOf = func(id string) (name string) {
		a.machine.View(func(v *fsm.View) {
			if e := v.Entity(account, id); e != nil && e.Type == schema.TypeKey {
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

// WordsIn is API.Words for a message that is written inside a View, such as a warning. It does not name a message.Budget.
func WordsIn(ctx context.Context, v *fsm.View, account, format string, args ...any) string {
	namer := NewNamer(ctx, v, account)
	words := func(part message.Part) string { return cmp.Or(namer.words(part, nil), part.Words) }
	return Shown(message.New(format, args...).Render(words))
}
