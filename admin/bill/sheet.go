package bill

import (
	"cmp"
	"maps"
	"strings"

	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// maxCells bounds a Sheet: about 100 MB.
const maxCells = 250_000

// Sheet sums two sides by day, model and capability. It is for one goroutine.
type Sheet struct {
	Days     Calendar
	Names    Names
	Coverage Coverage
	// From and To, unless zero, bound the days to compare: those that begin in [From, To), Unix
	// milliseconds. Otherwise a capability is compared from the first to the last day of the bills
	// that have it.
	From, To int64

	providers []string // some that the ledger has calls of
	order     []string // capabilities, in the order in which bills named them
	spans     map[string]span
	cells     map[cellKey]*cell
	// ours has the names that a model has in the ledger on a day.
	ours map[dayModel]map[string]bool
	left Left
	// series has the word that a bill's name for a model lacks; see Row.Series.
	series map[string]string
	// billed has the models of the bills, by billedAs. Calls that name no provider are matched by them.
	billed map[string]bool
}

// Left is the part of the bills that is not compared.
type Left struct {
	Rows int
	Cost Amount
}

type span struct{ first, last int64 } // beginnings of days

type dayModel struct {
	day   int64
	model string
}

type cellKey struct {
	dayModel
	capability string
}

type cell struct {
	ours, theirs Amount
	guessed      Amount  // of ours
	has          [2]bool // ours, theirs
}

// Line is one comparison. Difference is Ours − Theirs.
type Line struct {
	Day                      int64 // its start and end, Unix milliseconds
	End                      int64
	Model                    string
	Capability               string
	Ours, Theirs, Difference Amount
	Guessed                  Amount // the part of Ours that nobody has told
	OnlyOurs, OnlyTheirs     bool
	Within                   bool     // the difference is within the tolerance
	OurNames                 []string // names of the model in the ledger on that day
}

// Total is a capability's sums over all days and models.
type Total struct {
	Capability               string
	Ours, Theirs, Difference Amount
	Beyond                   int // lines beyond the tolerance

	Guessed Amount // as in Line
	// Wrong is Difference of the lines that have something guessed: if all else is right, it is by how
	// much the guesses are too high.
	Wrong Amount
}

// errTooMany is returned when a sheet would exceed its bound.
var errTooMany = message.New("The comparison has more than %d combinations of day, model and metric. Compare fewer days or fewer models.", maxCells)

// Bill adds a row of a bill whose columns are cols.
func (s *Sheet) Bill(row *Row, cols []Column) error {
	if s.From != 0 && row.Day < s.From || s.To != 0 && row.Day >= s.To {
		s.leave(row, cols)
		return nil
	}
	model, wanted := s.Names.Of(row.Model)
	if row.Series != "" && model == row.Model {
		if s.series == nil {
			s.series = map[string]string{}
		}
		if wanted = wanted || s.Names.displayed(row.Series+" "+model); wanted && !row.Empty {
			series := row.Series
			if other := s.series[model]; other != "" && !strings.EqualFold(other, series) {
				series = severalSeries
			}
			s.series[model] = series
		}
	} else if !wanted && versionFirst.MatchString(model) {
		wanted = s.Names.displayedInAnySeries(model)
	}
	if !wanted && !row.Empty {
		s.leave(row, cols)
	}
	for i, c := range cols {
		s.cover(c.Capability, row.Day)
		if !wanted || row.Empty {
			continue
		}
		x, err := s.cell(cellKey{dayModel{row.Day, model}, c.Capability})
		if err != nil {
			return err
		}
		x.theirs.Add(&row.Amounts[i])
		x.has[1] = true
		if s.billed == nil {
			s.billed = map[string]bool{}
		}
		s.billed[billedAs(model)] = true
	}
	return nil
}

// leave counts a row that is not compared.
func (s *Sheet) leave(row *Row, cols []Column) {
	if row.Empty {
		return
	}
	s.left.Rows++
	for i, c := range cols {
		if c.Capability == Cost {
			s.left.Cost.Add(&row.Amounts[i])
		}
	}
}

// cover adds a day on which a capability is compared.
func (s *Sheet) cover(capability string, day int64) {
	if s.spans == nil {
		s.spans = map[string]span{}
	}
	x, known := s.spans[capability]
	if !known {
		s.order = append(s.order, capability)
		x = span{day, day}
		if s.From != 0 {
			x.first = s.From
		}
		if s.To != 0 {
			x.last = s.To - 1
		}
	}
	s.spans[capability] = span{min(x.first, day), max(x.last, day)}
}

func (s *Sheet) cell(k cellKey) (*cell, error) {
	x := s.cells[k]
	if x == nil {
		if len(s.cells) >= maxCells {
			return nil, errTooMany
		}
		if s.cells == nil {
			s.cells = map[cellKey]*cell{}
		}
		x = &cell{}
		s.cells[k] = x
	}
	return x, nil
}

// Span returns the time for which the ledger's amounts are needed, [from, to) in Unix milliseconds,
// in whole days. ok is false if no bill has a day.
func (s *Sheet) Span() (from, to int64, ok bool) {
	for _, x := range s.spans {
		if !ok || x.first < from {
			from = x.first
		}
		if _, end := s.Days.Day(x.last); !ok || end > to {
			to = end
		}
		ok = true
	}
	return from, to, ok
}

// Compares reports whether any bill has amounts of a capability.
func (s *Sheet) Compares(capability string) bool {
	_, ok := s.spans[capability]
	return ok
}

// place returns where an amount that the ledger has at a moment belongs. ok is false of what no bill speaks of.
func (s *Sheet) place(at int64, model, capability string) (k cellKey, ok bool) {
	x, ok := s.spans[capability]
	if !ok {
		return k, false
	}
	day, _ := s.Days.Day(at)
	name, wanted := s.Names.Of(model)
	return cellKey{dayModel{day, name}, capability}, wanted && day >= x.first && day <= x.last
}

// Guessed says that an amount that Ours has is guessed. It reports whether any bill speaks of it.
func (s *Sheet) Guessed(at int64, model, capability string, amount int64, decimals int) (compared bool, err error) {
	k, ok := s.place(at, model, capability)
	if !ok {
		return false, nil
	}
	c, err := s.cell(k)
	if err == nil {
		c.guessed.AddUnits(amount, decimals)
	}
	return true, err
}

// Ours adds an amount of the ledger, in units of 10^-decimals, at a moment. It ignores amounts that
// no bill has.
func (s *Sheet) Ours(at int64, model, capability string, amount int64, decimals int) error {
	k, ok := s.place(at, model, capability)
	if !ok {
		return nil
	}
	c, err := s.cell(k)
	if err != nil {
		return err
	}
	c.ours.AddUnits(amount, decimals)
	c.has[0] = true
	if s.ours == nil {
		s.ours = map[dayModel]map[string]bool{}
	}
	if s.ours[k.dayModel] == nil {
		s.ours[k.dayModel] = map[string]bool{}
	}
	s.ours[k.dayModel][model] = true
	return nil
}

// Tolerance is how much the two sides of one line may differ.
type Tolerance struct {
	Cost  Amount // in USD
	Other Amount // of every other capability
}

func (t *Tolerance) of(capability string) *Amount {
	if capability == Cost {
		return &t.Cost
	}
	return &t.Other
}

// Lines returns the comparison, by day, model and capability, once both sides are complete. The
// totals are in the order in which bills named the capabilities.
func (s *Sheet) Lines(allowed *Tolerance) (lines []Line, totals []Total) {
	s.joinDisplayNames()
	s.joinSnapshots()
	s.joinUnnamed(allowed)
	place := map[string]int{}
	totals = make([]Total, len(s.order))
	for i, c := range s.order {
		place[c], totals[i].Capability = i, c
	}
	keys := sorting.CollectBy(maps.Keys(s.cells), func(a, b cellKey) int {
		return cmp.Or(cmp.Compare(a.day, b.day), cmp.Compare(a.model, b.model), cmp.Compare(place[a.capability], place[b.capability]))
	})
	lines = make([]Line, len(keys))
	for i, k := range keys {
		c, l, t := s.cells[k], &lines[i], &totals[place[k.capability]]
		_, end := s.Days.Day(k.day)
		*l = Line{
			Day: k.day, End: end, Model: k.model, Capability: k.capability,
			Ours: c.ours, Theirs: c.theirs, Difference: difference(&c.ours, &c.theirs),
			Guessed: c.guessed, OnlyOurs: !c.has[1], OnlyTheirs: !c.has[0], OurNames: sorting.Keys(s.ours[k.dayModel]),
		}
		if l.Within = l.Difference.Within(allowed.of(k.capability)); !l.Within {
			t.Beyond++
		}
		t.Ours.Add(&c.ours)
		t.Theirs.Add(&c.theirs)
		if c.guessed.Sign() != 0 {
			t.Guessed.Add(&c.guessed)
			t.Wrong.Add(&l.Difference)
		}
	}
	for i := range totals {
		totals[i].Difference = difference(&totals[i].Ours, &totals[i].Theirs)
	}
	return lines, totals
}

// LeftOut returns the part of the bills that was not compared because of Only, From or To.
func (s *Sheet) LeftOut() *Left { return &s.left }
