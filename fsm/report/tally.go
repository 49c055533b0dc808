package report

import (
	"iter"
	"math"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/grow"
	"github.com/bursar-dev/bursar/internal/saturate"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// Tally has the groups of a query over some time, in about 150 bytes each. So a ranking of 200,000 customers builds rows
// for its winners only.
type Tally struct {
	page         page // knows what the groups' keys mean
	groups       []*Group
	byKey        map[groupKey]*Group // nil while the groups have come in ascending order
	capabilities []string            // of the groups' amounts
	cells        int
	tooLarge     string // a capability whose sum has overflowed
}

type groupKey struct{ value, model string }

// Group is one group of a Tally.
type Group struct {
	Events int64

	key     groupKey
	amounts []int64 // by Tally.capabilities; it may be shorter
	tally   *Tally
}

// absent is the amount of a capability that none of a group's events has.
const absent = math.MinInt64

// maxCellsPerGroup bounds the mean number of amounts in a full Tally.
const maxCellsPerGroup = 16

// Groups returns the groups in no order.
func (t *Tally) Groups() []*Group { return t.groups }

// Like returns the group that is the same as one of another time, or nil.
func (t *Tally) Like(g *Group) *Group { return t.find(g.key) }

func (t *Tally) find(k groupKey) *Group {
	if t.byKey == nil {
		if len(t.groups) == 0 {
			return nil
		}
		switch last := t.groups[len(t.groups)-1]; k.compare(last.key) {
		case 0:
			return last
		case 1:
			return nil
		}
		t.byKey = make(map[groupKey]*Group, len(t.groups))
		for _, g := range t.groups {
			t.byKey[g.key] = g
		}
	}
	return t.byKey[k]
}

func (k groupKey) compare(o groupKey) int {
	if k.value != o.value {
		return strings.Compare(k.value, o.value)
	}
	return strings.Compare(k.model, o.model)
}

func (t *Tally) of(k groupKey, maxGroups int) (ledger.SumTarget, error) {
	if g := t.find(k); g != nil {
		return g, nil
	}
	if len(t.groups) == maxGroups || t.cells > maxGroups*maxCellsPerGroup {
		return nil, ErrTooManyGroups
	}
	g := &Group{key: k, tally: t, amounts: make([]int64, 0, min(len(t.capabilities), maxCellsPerGroup))}
	t.groups = grow.Append(t.groups, g)
	if t.byKey != nil {
		t.byKey[k] = g
	}
	return g, nil
}

// column returns the place of a capability among a group's amounts. It is usually the guess.
func (t *Tally) column(capability string, guess int) int {
	if guess < len(t.capabilities) && t.capabilities[guess] == capability {
		return guess
	}
	if i := slices.Index(t.capabilities, capability); i >= 0 {
		return i
	}
	t.capabilities = append(t.capabilities, strings.Clone(capability))
	return len(t.capabilities) - 1
}

// Merge implements ledger.SumTarget.
func (g *Group) Merge(s *ledger.Sum) {
	t := g.tally
	g.Events += s.Events()
	for i := range s.Capabilities() {
		a := s.Amount(i)
		if only := t.page.q.Capability; only != "" && only != a.Capability {
			continue
		}
		column := t.column(a.Capability, i)
		for len(g.amounts) <= column {
			g.amounts = append(g.amounts, absent)
			t.cells++
		}
		before := g.amountAt(column)
		sum := before + a.Amount
		hasWrapped := (sum > before) != (a.Amount > 0)
		if a.TooLarge || hasWrapped || sum == absent {
			t.tooLarge = t.capabilities[column]
		}
		g.amounts[column] = sum
	}
}

func (g *Group) amountAt(column int) int64 {
	if column < 0 || column >= len(g.amounts) || g.amounts[column] == absent {
		return 0
	}
	return g.amounts[column]
}

// Amount returns the group's total of a capability. A nil group has none.
func (g *Group) Amount(capability string) int64 {
	if g == nil {
		return 0
	}
	return g.amountAt(slices.Index(g.tally.capabilities, capability))
}

// Amounts yields the total of each capability that the group's events have.
func (g *Group) Amounts() iter.Seq2[string, int64] {
	return func(yield func(string, int64) bool) {
		for i, amount := range g.amounts {
			if amount != absent && !yield(g.tally.capabilities[i], amount) {
				return
			}
		}
	}
}

// Labels returns the group's row without its events and amounts.
func (g *Group) Labels() ledger.UsageRow {
	p := &g.tally.page
	p.at = ledger.SumKey{Value: g.key.value, Model: g.key.model}
	return p.group()
}

// Total returns all groups as one. Amounts beyond the largest integer stop there.
func (t *Tally) Total() *Group {
	total := &Group{tally: t, amounts: make([]int64, len(t.capabilities))}
	for _, g := range t.groups {
		total.Events += g.Events
		for i := range g.amounts {
			total.amounts[i] = saturate.Add(total.amounts[i], g.amountAt(i))
		}
	}
	return total
}

// Keep deletes the groups for whose labels keep returns false.
func (t *Tally) Keep(keep func(ledger.UsageRow) bool) {
	t.groups = slices.DeleteFunc(t.groups, func(g *Group) bool {
		isKept := keep(g.Labels())
		if !isKept {
			delete(t.byKey, g.key)
		}
		return !isKept
	})
}

// rows returns the groups as the rows of a Source.
func (t *Tally) rows() (rows []ledger.UsageRow) {
	sorting.By(t.groups, func(a, b *Group) int { return a.key.compare(b.key) })
	for _, g := range t.groups {
		row := g.Labels()
		row.Events = g.Events
		for capability, amount := range g.Amounts() {
			row.Usage = append(row.Usage, schema.Quantity{Capability: capability, Amount: amount})
		}
		sorting.By(row.Usage,
			func(a, b schema.Quantity) int { return strings.Compare(a.Capability, b.Capability) })
		if t.page.q.Capability == "" || len(row.Usage) > 0 {
			rows = append(rows, row)
		}
	}
	return rows
}
