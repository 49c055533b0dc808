package bench

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

var (
	widthCustomers = flag.Int("customers", 0, "TestWidth: the larger number of customers")
	widthSeed      = flag.Uint64("width-seed", 1, "TestWidth: the seed of the customers' plans and usage")
	widthOnly      = flag.String("features", "", "TestWidth: only the features that match this regular expression")
)

// feature is one piece of work through one interface.
type feature struct {
	name, through string
	run           func(v *vendor)
}

// group is features of one kind. The first is the baseline of the others.
type group struct {
	runs       int     // of which the median counts
	mostGrowth float64 // the aim, for ten times the customers
	features   []feature
}

// TestWidth measures each feature among a number of customers and among a tenth of them, on one node. A cost is the CPU
// time of the node, the caller and its commands together. The test judges only that every step works.
//
//	go test ./cmd/bursar/e2e/bench -run TestWidth -v -timeout 1h -customers 20000
func TestWidth(t *testing.T) {
	customers := *widthCustomers
	if customers == 0 && suite.Full() {
		customers = 20
	}
	if customers == 0 || runtime.GOOS != "linux" {
		t.Skip("a measurement, on Linux: give -customers")
	}
	v := startVendor(e2e.StartCluster(t, 1, nil), rand.New(rand.NewPCG(*widthSeed, 0)))
	groups := chosenGroups(regexp.MustCompile(*widthOnly))
	v.growTo(customers / 10)
	small := v.measure(groups)
	v.growTo(customers)
	large := v.measure(groups)

	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintf(table, "feature\tthrough\tms among %d\tms among %d\tgrowth\tratio to the group's first\t\n", customers/10, customers)
	for g, group := range groups {
		for i, f := range group.features {
			growth, verdict := large[g][i]/small[g][i], ""
			if growth > group.mostGrowth {
				verdict = fmt.Sprintf("aim: %.0f", group.mostGrowth)
			}
			fmt.Fprintf(table, "%s\t%s\t%.1f\t%.1f\t%.1f\t%.1f\t%s\n", f.name, f.through, small[g][i], large[g][i], growth, large[g][i]/large[g][0], verdict)
		}
		fmt.Fprintln(table, strings.Repeat("\t", 6))
	}
	if err := table.Flush(); err != nil {
		t.Fatal(err)
	}
}

// chosenGroups returns the features that match, with their baselines.
func chosenGroups(only *regexp.Regexp) (chosen []group) {
	for _, g := range []group{oneCustomer, onePerson, wholeLists, wholeFiles} {
		others := slices.DeleteFunc(slices.Clone(g.features[1:]), func(f feature) bool { return !only.MatchString(f.name) })
		if len(others) > 0 {
			g.features = append(g.features[:1:1], others...)
			chosen = append(chosen, g)
		}
	}
	return chosen
}

// measure returns each feature's milliseconds, by group.
func (v *vendor) measure(groups []group) (all [][]float64) {
	for _, g := range groups {
		var costs []float64
		for _, f := range g.features {
			v.awaitIdle()
			runs := make([]time.Duration, min(g.runs, v.customers))
			for i := range runs {
				v.turn = i
				before := v.cpu()
				f.run(v)
				runs[i] = v.cpu() - before
			}
			slices.Sort(runs)
			costs = append(costs, runs[len(runs)/2].Seconds()*1000)
		}
		all = append(all, costs)
	}
	return all
}

// awaitIdle waits for the node's work in the background, for ten seconds at most.
func (v *vendor) awaitIdle() {
	const look = 50 * time.Millisecond
	for range 200 {
		before := v.cpu()
		time.Sleep(look)
		if v.cpu()-before < look/5 {
			return
		}
	}
}

func (v *vendor) cpu() time.Duration { return v.Nodes[0].CPU() + e2e.OwnCPU() }
