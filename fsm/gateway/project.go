package gateway

import (
	"cmp"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
)

// Each object has the project of the key that made it, whether or not a policy confines it yet. It keeps that project
// when the key is moved or deleted, and when another key changes the object.

// The entity types whose keys share their objects.
const (
	typeProject = "project"
	typeTeam    = "team"
)

// projectOf returns the nearest project above a key; without one the nearest team, and without that the account. A
// key that does not exist shares with nobody, so it stands for itself.
func projectOf(v fsm.ModuleView, account, key string) string {
	e := v.Entity(account, key)
	if e == nil {
		return key
	}
	var team string
	for ; e != nil; e = v.Entity(account, e.Parent) {
		if e.Type == typeProject {
			return e.ID
		}
		if e.Type == typeTeam && team == "" {
			team = e.ID
		}
	}
	return cmp.Or(team, account)
}

// VisibleTo returns a function that reports whether a key may use an object of its account. It may not if the object is
// another project's, and a policy of the key or of that project confines objects. An object without a project, which
// is older than cluster version 5, belongs to the whole account. The function is valid as long as v.
func VisibleTo(v fsm.ModuleView, account, key string) func(*Response) bool {
	keyConfined := isConfined(v, account, key)
	visible := map[string]bool{"": true, projectOf(v, account, key): true} // by project
	return func(r *Response) bool {
		is, known := visible[r.Project]
		if !known {
			is = !keyConfined && !isConfined(v, account, r.Project)
			visible[r.Project] = is
		}
		return is
	}
}

// HidesFrom reports whether a policy may hide some of an account's objects from a key, now or once they are made.
func HidesFrom(v fsm.ModuleView, account, key string) bool {
	return isConfined(v, account, key) || access.Of(v).ConfinesEntities(account)
}

// isConfined reports whether a policy of an entity confines objects.
func isConfined(v fsm.ModuleView, account, entity string) bool {
	if v.Entity(account, entity) == nil {
		entity = account
	}
	for p := range access.Of(v).Enforced(v, account, entity) {
		if p.ConfineObjects {
			return true
		}
	}
	return false
}
