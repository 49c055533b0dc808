package gateway

import (
	"cmp"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
)

// Each object has the project of the key that made it. It keeps that project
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

// VisibleTo returns a function that reports whether a key may use an object of its account. Another project's object
// needs a policy of the key that shares objects, and no policy of the key or of that project that confines them. An
// older object without a project belongs to the whole account. The function is valid as long as v.
func VisibleTo(v fsm.ModuleView, account, key string) func(*Response) bool {
	keyConfined := !usesOthers(v, account, key)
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

// HidesFrom reports whether some of an account's objects may be hidden from a key, now or once they are made.
func HidesFrom(v fsm.ModuleView, account, key string) bool {
	return !usesOthers(v, account, key) || access.Of(v).ConfinesEntities(account)
}

// usesOthers reports whether a key's own policies let it use the objects of other projects.
func usesOthers(v fsm.ModuleView, account, key string) bool {
	isShared := false
	for p := range access.Of(v).Enforced(v, account, key) {
		isShared = isShared || p.ShareObjects
	}
	return isShared && !isConfined(v, account, key)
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
