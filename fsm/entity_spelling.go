package fsm

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/modelname"
)

// capitalIDs has an account's ids with capitals, by their lower case. Ids differ by case, but a caller who sends Alice
// for alice has most likely made a mistake. Keys are left out, because nobody types their ids.
type capitalIDs map[string][]string

func (s *capitalIDs) add(e *schema.Entity) {
	lower := modelname.Fold(e.ID)
	if e.Type == schema.TypeKey || lower == e.ID {
		return
	}
	if *s == nil {
		*s = capitalIDs{}
	}
	(*s)[lower] = append((*s)[lower], e.ID)
}

func (s capitalIDs) remove(id string) {
	lower := modelname.Fold(id)
	if others := slices.DeleteFunc(s[lower], func(o string) bool { return o == id }); len(others) > 0 {
		s[lower] = others
	} else {
		delete(s, lower)
	}
}

// Spelling returns the id of an entity whose lower case is a given name, or "".
func (v *View) Spelling(account, lower string) string {
	tn := v.s.accounts[account]
	switch {
	case tn == nil:
		return ""
	case tn.entities[lower] != nil:
		return lower
	case len(tn.capitals[lower]) > 0:
		return slices.Min(tn.capitals[lower])
	}
	return ""
}
