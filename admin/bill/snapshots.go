package bill

import (
	"maps"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/modelname"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// A call asks for gpt-4o, and the bill says gpt-4o-2024-08-06. So a name without a date that only one
// side has takes in its dated snapshots, if the other side has any. Snapshots that both sides name alike
// stay apart.

func family(model string) string { return strings.TrimSuffix(modelname.Undated(model), "-latest") }

// joinSnapshots moves what is compared under a snapshot's name to the name without the date.
func (s *Sheet) joinSnapshots() {
	into := s.joinedNames()
	s.rename(func(model string) string { return into[family(model)] })
}

// rename moves each model to the name that into returns, unless that is "".
func (s *Sheet) rename(into func(model string) string) {
	for _, k := range slices.Collect(maps.Keys(s.cells)) {
		if name := into(k.model); name != "" && name != k.model {
			s.move(k, name)
		}
	}
}

// move adds a cell to that of another model.
func (s *Sheet) move(k cellKey, name string) {
	from, to := s.cells[k], cellKey{dayModel{k.day, name}, k.capability}
	delete(s.cells, k)
	if s.cells[to] == nil {
		s.cells[to] = &cell{}
	}
	c := s.cells[to]
	c.ours.Add(&from.ours)
	c.theirs.Add(&from.theirs)
	c.guessed.Add(&from.guessed)
	c.has = [2]bool{c.has[0] || from.has[0], c.has[1] || from.has[1]}
	if names := s.ours[k.dayModel]; names != nil {
		if s.ours[to.dayModel] == nil {
			s.ours[to.dayModel] = map[string]bool{}
		}
		maps.Copy(s.ours[to.dayModel], names)
	}
}

// joinedNames returns, by family, the name under which all of it is compared.
func (s *Sheet) joinedNames() map[string]string {
	names, families := map[string][2]bool{}, map[string][2]bool{} // which sides have them
	for k, c := range s.cells {
		n, f := names[k.model], families[family(k.model)]
		names[k.model] = [2]bool{n[0] || c.has[0], n[1] || c.has[1]}
		families[family(k.model)] = [2]bool{f[0] || c.has[0], f[1] || c.has[1]}
	}
	into := map[string]string{}
	for _, name := range sorting.Keys(names) {
		f, sides := family(name), names[name]
		if _, taken := into[f]; !taken && modelname.Undated(name) == name && sides[0] != sides[1] && families[f] == [2]bool{true, true} {
			into[f] = name
		}
	}
	return into
}
