package change

import "slices"

// Reference is an entity that a resource names in a field with the tag entity.
type Reference struct {
	ID    string
	Noun  string // what the entity is to the resource, such as team
	Below string // the entity that it must be below to have an effect; empty: any
	Field string // of the resource, such as team_limits
	Owner Object // the resource, or the item of one of its lists, that has the tagged field
}

// NamesEntities reports whether the setting has the tag entity at any depth.
func (s *Setting) NamesEntities() bool {
	return s.Tag("entity") != "" || slices.ContainsFunc(s.Fields, (*Setting).NamesEntities)
}

// References returns the entities that a resource names.
func (s *Setting) References(resource Object) (all []Reference) {
	s.DropReferences(resource, func(r Reference) bool {
		all = append(all, r)
		return false
	})
	return all
}

// DropReferences removes from a resource the ids and the items of lists whose entity is gone. It reports false if the
// resource itself has no meaning without one: a channel of a team must not become a channel of the whole account.
func (s *Setting) DropReferences(resource Object, isGone func(Reference) bool) (stays bool) {
	return s.dropReferences(resource, resource, "", isGone)
}

func (s *Setting) dropReferences(resource, o Object, top string, isGone func(Reference) bool) bool {
	stays := true
	for _, f := range s.Fields {
		if o[f.Name] == nil || !f.NamesEntities() {
			continue
		}
		field := top
		if field == "" {
			field = f.Name
		}
		goes := func(value any) bool {
			if inner, isObject := value.(Object); isObject {
				return !f.dropReferences(resource, inner, field, isGone)
			}
			r := Reference{ID: Text(value), Noun: f.Tag("entity"), Below: Text(resource[f.Tag("below")]), Field: field, Owner: o}
			return r.ID != "" && isGone(r)
		}
		list, isList := o[f.Name].([]any)
		if !isList {
			stays = !goes(o[f.Name]) && stays
			continue
		}
		kept := slices.DeleteFunc(slices.Clone(list), goes)
		o[f.Name] = kept
		if f.Identifies && len(kept) < len(list) { // with a shorter scope, it would be another budget
			stays = false
		}
	}
	return stays
}
