package enforcer

import (
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
)

// Stop is the refusal that every call of an entity or a key gets, whatever its budgets and policies.
type Stop struct {
	// Code is empty if nothing stops the calls.
	Code Code
	// Detail is that of the refusal. Only a key that has stopped with its owner has one.
	Detail string
}

// StopOf puts a call of an entity that exists before gate, which judges every check. A key shows its present secret.
// It reads only the view, so it also answers on a node that may not decide, and it leaves no trace in the catalog.
func StopOf(v *fsm.View, account, entity string, now int64) Stop {
	var sc scratch
	for en := v.Entity(account, entity); en != nil; en = v.Entity(account, en.Parent) {
		key := access.Of(v).Key(account, en.ID)
		if key != nil || en.Archived {
			sc.path = append(sc.path, &compiled{id: en.ID, guard: &guard{archived: en.Archived, key: key}})
		}
	}
	var c Call
	if key := access.Of(v).Key(account, entity); key != nil && !key.SignIn && len(key.Secrets) > 0 {
		c.key = []byte(key.ID)
		c.digest = key.Secrets[0].Digest
	}
	code := gate(&c, &accountPlans{frozen: v.Account(account).Frozen}, &sc, now)
	return Stop{Code: code, Detail: sc.ownerLeft(code)}
}
