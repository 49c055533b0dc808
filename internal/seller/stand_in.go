package seller

import (
	"cmp"
	"slices"

	"github.com/bursar-dev/bursar/internal/preset"
)

// A stand-in that is too cheap lets a hard budget be overspent, and one that is too dear only stops it early until the
// real price arrives. So wherever several relatives are as near, the dearest counts.

// StandIn returns the nearest relative of a model that has no price at a seller, which may be nil. ok is false if the
// model has a price there, or has no relative.
func (d *Directory) StandIn(p *preset.Preset, text string) (relative Model, ok bool) {
	if d == nil || text == "" {
		return relative, false
	}
	p = cmp.Or(p, &preset.Preset{})
	if m := d.find(p.ID, text); p.SelfHosted || m.hasPrice() {
		return relative, false
	}
	n := parse(text)
	family := where(d.families[n.family()], func(m *model) bool {
		sameTuning := (m.namespace == fineTuned) == (n.namespace == fineTuned)
		return m.Rank > 0 && sameTuning
	})
	if len(family) == 0 {
		return d.lastResort(p)
	}
	// The same model or line at another seller is nearer than another one here.
	family = prefer(family, func(m *model) bool { return m.sameLine(&n) })
	family = prefer(family, func(m *model) bool { return m.sameLine(&n) && slices.Equal(m.version, n.version) })
	// A host lists few models of a family, and perhaps only its smallest.
	isHost := p.Sells == preset.OthersModels || p.Sells == preset.AllModels
	if family[0].sameLine(&n) || !isHost {
		family = prefer(family, func(m *model) bool { return m.Seller == p.ID })
		family = prefer(family, func(m *model) bool { return m.namespace == n.namespace })
	}
	family = prefer(family, func(m *model) bool { return m.closed != n.sized }) // gpt-oss-300b is no gpt-6
	return slices.MaxFunc(nearest(family, &n), byRank).Model, true
}

// Lends reports whether an entry of the price book can stand in for another.
func (d *Directory) Lends(entry string) bool { return d.lenders[entry] }

func (m *model) hasPrice() bool { return m != nil && m.Entry != "" }

// lastResort returns a router's dearest model. A router states each call's cost, so its stand-in only reserves.
func (d *Directory) lastResort(p *preset.Preset) (dearest Model, ok bool) {
	if p.Sells != preset.AllModels {
		return dearest, false
	}
	for _, m := range d.Models {
		if m.Seller == p.ID && m.Chat && m.Rank > dearest.Rank {
			dearest = m
		}
	}
	return dearest, dearest.Rank > 0
}

// nearest returns the relatives of which the dearest stands in. family is not empty.
func nearest(family []*model, n *name) (near []*model) {
	if family[0].sameLine(n) {
		return predecessors(family, n)
	}
	// gpt-6-astra-pro is of the lines gpt-astra and gpt-pro.
	lines := where(family, func(m *model) bool { return len(m.words) > 1 && sharedWords(m, n) == len(m.words) })
	if len(lines) == 0 {
		return ofGeneration(family, n)
	}
	lines = most(lines, func(m *model) int { return len(m.words) })
	for _, first := range lines {
		line := where(lines, func(m *model) bool { return m.sameLine(&first.name) })
		near = append(near, predecessors(line, n)...)
	}
	return near
}

// predecessors returns the models of a line that have a name's version, as for a new snapshot, or else those of the
// latest version before it.
func predecessors(line []*model, n *name) []*model {
	if same := where(line, func(m *model) bool { return slices.Equal(m.version, n.version) }); len(same) > 0 {
		return same
	}
	line = prefer(line, func(m *model) bool { return slices.Compare(m.version, n.version) < 0 })
	last := slices.MaxFunc(line, byVersion)
	return where(line, func(m *model) bool { return byVersion(m, last) == 0 })
}

// ofGeneration returns the latest generation of a family up to a name's, for the first model of a new line.
func ofGeneration(family []*model, n *name) []*model {
	family = most(family, func(m *model) int { return sharedWords(m, n) })
	family = prefer(family, func(m *model) bool { return m.Chat })
	// OpenAI's pro models cost six to twelve times their siblings. At that price a new line would use up every budget.
	family = prefer(family, func(m *model) bool { return m.family() != "gpt" || !slices.Contains(m.words, "pro") })
	if n.generation() > 0 {
		family = prefer(family, func(m *model) bool { return m.generation() <= n.generation() })
	}
	return most(family, func(m *model) int { return m.generation() })
}

func sharedWords(m *model, n *name) (shared int) {
	for _, word := range m.words {
		if slices.Contains(n.words, word) {
			shared++
		}
	}
	return shared
}

func byVersion(a, b *model) int { return slices.Compare(a.version, b.version) }

func byRank(a, b *model) int { return cmp.Or(cmp.Compare(a.Rank, b.Rank), byVersion(a, b)) }

func where(models []*model, test func(*model) bool) []*model {
	return slices.DeleteFunc(slices.Clone(models), func(m *model) bool { return !test(m) })
}

// prefer returns the models that pass a test, or all if none does.
func prefer(models []*model, test func(*model) bool) []*model {
	if passing := where(models, test); len(passing) > 0 {
		return passing
	}
	return models
}

// most returns the models with the highest score.
func most(models []*model, score func(*model) int) []*model {
	highest := 0
	for _, m := range models {
		highest = max(highest, score(m))
	}
	return where(models, func(m *model) bool { return score(m) == highest })
}
