package enforcer

import "slices"

// isInTeam reports whether a call belongs to one of some teams, which ascend, or to a team below one. It allocates nothing.
//
// A member's own key belongs to their team, wherever it was made: a second role must not unlock a model. Any other call
// belongs to the entities that may loosen its limits, and not to a member that it names.
func (e *Enforcer) isInTeam(teams []string, cat *catalog, ap *accountPlans, sc *scratch) bool {
	isListed := func(at *compiled) bool {
		_, found := slices.BinarySearch(teams, at.id)
		return found
	}
	if team := sc.ownersTeam(); team != nil {
		at := e.level(cat, ap, team)
		for !isListed(at) && at.up != nil {
			at = e.above(ap, at)
		}
		return isListed(at)
	}
	for n, at := range sc.path {
		if isListed(at) && sc.mayLoosen(n) {
			return true
		}
	}
	return false
}

// ownersTeam returns the team of the member whose own key, or a child of it, begins the path; or nil.
func (sc *scratch) ownersTeam() []byte {
	for _, at := range sc.keyChain() {
		if at.key() != nil && !at.isChild() {
			return at.guard.team
		}
	}
	return nil
}

// addTeamRestrictions adds the lists of models and providers of a member's team to the policies of their own key,
// wherever that was made: any lead can give them a role in another team. It allocates nothing.
func (e *Enforcer) addTeamRestrictions(cat *catalog, ap *accountPlans, sc *scratch) {
	team := sc.ownersTeam()
	if team == nil || sc.isAboveKey(view(team)) {
		return
	}
	for at := e.level(cat, ap, team); at.up != nil && !sc.isAboveKey(at.id); at = e.above(ap, at) {
		if at.guard == nil {
			continue
		}
		for _, b := range at.guard.bound {
			if b.elsewhere != nil {
				sc.bound = append(sc.bound, b.elsewhere)
			}
		}
	}
}

func (sc *scratch) isAboveKey(entity string) bool {
	return slices.ContainsFunc(sc.keyChain(), func(at *compiled) bool { return at.id == entity })
}
