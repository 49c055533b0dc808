package insight

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/saturate"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// The factors of a model's spend, in the order in which they are replaced. Another order would give other drivers.
const (
	ofCalls   = iota // of all models
	ofModels         // this model's share of them
	ofContext        // input tokens a call
	ofOutput         // cost a call, at reference prices
	ofCache          // mean cost of an input token, at reference prices
	ofPrices         // the ledger's cost, divided by that at reference prices
	factorCount
)

var driverIDs = [factorCount]string{"calls", "models", "context", "output", "cache", "prices"}

const (
	driverOther  = "other"
	driverBooked = "booked"
)

type factors [factorCount]float64

func (f *factors) spend() float64 {
	return f[ofCalls] * f[ofModels] * (f[ofContext]*f[ofCache] + f[ofOutput]) * f[ofPrices]
}

// Period is the usage of a time, with one row for each model.
type Period struct {
	From   int64
	Models []ledger.UsageRow
	MeanOf int64 // it stands for the mean of so many days; 0: for itself
}

func (p Period) usd() (sum int64) {
	for _, row := range p.Models {
		sum = saturate.Add(sum, usageOf(row.Usage).usd)
	}
	return sum / max(p.MeanOf, 1)
}

func (p Period) booked() (sum int64) {
	for _, row := range p.Models {
		sum = saturate.Add(sum, usageOf(row.Usage).booked)
	}
	return sum / max(p.MeanOf, 1)
}

// factors returns those of the models that have token prices, and their calls.
func (p Period) factors(reference map[string]rates) (all map[string]*factors, calls float64) {
	all = map[string]*factors{}
	for _, row := range p.Models {
		u, r, n := usageOf(row.Usage), reference[row.Model], float64(row.Events)
		input, output := r.inputCost(u), float64(u.output)*r.output
		if n <= 0 || u.input <= 0 || input+output <= 0 {
			continue
		}
		calls += n
		all[row.Model] = &factors{
			ofModels: n, ofContext: float64(u.input) / n, ofOutput: output / n,
			ofCache: input / float64(u.input), ofPrices: float64(u.usd) / (input + output),
		}
	}
	mean := calls / float64(max(p.MeanOf, 1))
	for _, f := range all {
		f[ofCalls], f[ofModels] = mean, f[ofModels]/calls
	}
	return all, mean
}

// Explain divides the change in spend between two periods among drivers, which add up to it exactly. It sets no times.
func Explain(m *fsm.Machine, base, now Period) (client.UsageChange, error) {
	reference, err := referenceRates(m, base.From, slices.Concat(base.Models, now.Models))
	return explain(base, now, reference), err
}

func explain(base, now Period, reference map[string]rates) client.UsageChange {
	out := client.UsageChange{BaseUSD: base.usd(), USD: now.usd()}
	was, baseCalls := base.factors(reference)
	is, calls := now.factors(reference)
	addUnused(was, is, baseCalls)
	addUnused(is, was, calls)
	models := sorting.Keys(was) // so that every node rounds alike
	left := saturate.Sub(out.USD, out.BaseUSD)
	for i, id := range driverIDs {
		var moved float64
		for _, model := range models {
			before := was[model].spend()
			was[model][i] = is[model][i]
			moved += was[model].spend() - before
		}
		usd := int64(math.Round(moved))
		if out.BaseUSD == 0 { // there is nothing to compare with, so the first driver takes all
			usd = left
		}
		out.Drivers = append(out.Drivers, client.SpendDriver{ID: id, USD: usd})
		left -= usd
	}
	out.Drivers = append(out.Drivers, client.SpendDriver{ID: driverOther, USD: left})
	if was, is := base.booked(), now.booked(); was != 0 || is != 0 {
		out.BaseUSD, out.USD = saturate.Add(out.BaseUSD, was), saturate.Add(out.USD, is)
		out.Drivers = append(out.Drivers, client.SpendDriver{ID: driverBooked, USD: saturate.Sub(is, was)})
	}
	return out
}

// addUnused gives a period the models that only the other has, with no share of its calls.
func addUnused(mine, other map[string]*factors, calls float64) {
	for model, f := range other {
		if mine[model] != nil {
			continue
		}
		unused := *f
		if unused[ofCalls] = calls; calls > 0 {
			unused[ofModels] = 0
		}
		mine[model] = &unused
	}
}

// Notable returns the drivers that round to a cent or more, from the largest rise to the largest fall.
func Notable(drivers []client.SpendDriver) []client.SpendDriver {
	const halfCent = 5_000_000
	shown := slices.DeleteFunc(slices.Clone(drivers), func(d client.SpendDriver) bool { return max(d.USD, -d.USD) < halfCent })
	sorting.StablyBy(shown, func(a, b client.SpendDriver) int { return cmp.Compare(b.USD, a.USD) })
	return shown
}

// LargestRise returns the id of the driver that has added most to the cost of calls, or "" if that is none of the named ones.
func LargestRise(drivers []client.SpendDriver) string {
	ofCalls := slices.DeleteFunc(slices.Clone(drivers), func(d client.SpendDriver) bool { return d.ID == driverBooked })
	largest := slices.MaxFunc(ofCalls, func(a, b client.SpendDriver) int { return cmp.Compare(a.USD, b.USD) })
	if largest.USD <= 0 || largest.ID == driverOther {
		return ""
	}
	return largest.ID
}

// referenceRates returns each model's standard prices at a time, or else its first after that.
func referenceRates(m *fsm.Machine, at int64, rows []ledger.UsageRow) (all map[string]rates, failed error) {
	var editions []schema.PriceEdition
	m.View(func(v *fsm.View) {
		for from := at; from != schema.Forever; from = editions[len(editions)-1].Until {
			editions = append(editions, v.PriceEditionAt(from))
		}
	})
	all = map[string]rates{}
	for _, row := range rows {
		if _, known := all[row.Model]; known || usageOf(row.Usage).input <= 0 {
			continue
		}
		isPricedIn := func(i int) bool {
			book, err := m.Book(editions[i])
			failed = cmp.Or(failed, err)
			r := standardRates(book.At(at), row.Model)
			all[row.Model] = cmp.Or(r, all[row.Model])
			return r != rates{}
		}
		if !isPricedIn(0) && isPricedIn(len(editions)-1) {
			sort.Search(len(editions), isPricedIn) // its last success is the first edition
		}
	}
	return all, failed
}

// standardRates returns zero for a model without a price. Sums do not say whose model it was, so any seller's will do.
func standardRates(book *price.Book, name string) rates {
	if book == nil {
		return rates{}
	}
	model, _ := price.Lookup(book, &price.Call[string]{Model: name})
	if model == nil {
		names, _ := book.Known(name)
		model, _ = price.Lookup(book, &price.Call[string]{Model: name, PriceAs: names})
	}
	var terms []price.Term
	if model != nil {
		_, _, _ = model.Cost(probe(0), price.Standard, &terms) // five tokens are never too dear
	}
	return ratesOf(terms)
}
