package price

import (
	"slices"
	"strings"
)

// Merge returns old with the entries of added in place of those with the same name. Both are
// ascending by name, and so is the result. A name that added uses is no alias in old any more. An entry
// from a refresh replaces none of the operator's.
func Merge(old, added []Entry) []Entry {
	added = withoutOverwrites(old, added)
	replaced, taken := map[string]bool{}, map[string]bool{}
	for _, e := range added {
		replaced[e.Name], taken[e.Name] = true, true
		for _, alias := range e.Aliases {
			taken[alias] = true
		}
	}
	all := slices.Clone(added)
	for _, e := range old {
		if !replaced[e.Name] {
			e.Aliases = slices.DeleteFunc(slices.Clone(e.Aliases), func(alias string) bool { return taken[alias] })
			all = append(all, e)
		}
	}
	slices.SortFunc(all, byName)
	return all
}

func byName(a, b Entry) int { return strings.Compare(a.Name, b.Name) }

// Priced reports whether the entry has a price, of its own or by alias_of.
func (e *Entry) Priced() bool { return len(e.Prices) > 0 || e.AliasOf != "" }

// Dropped returns the names of the entries that have a price in old and none in next. Both are
// ascending by name.
func Dropped(old, next []Entry) (names []string) {
	for _, e := range old {
		if i, found := slices.BinarySearchFunc(next, e, byName); e.Priced() && (!found || !next[i].Priced()) {
			names = append(names, e.Name)
		}
	}
	return names
}
