package bench

import (
	"fmt"
	"io"
	"slices"
	"text/tabwriter"
)

// CallReport has the results of several CallCosts.
type CallReport struct {
	Workloads []*CallCosts `json:"workloads"`
	Missing   string       `json:"missing,omitempty"` // what was not measured, and how to get it
}

// CallCosts is the result of one CallCost.
type CallCosts struct {
	Workload CallWorkload `json:"workload"`
	Rate     int          `json:"rate,omitempty"`
	Systems  []SystemCost `json:"systems"`
}

// SystemCost is what a workload has cost one system. Each list has one figure for each round.
type SystemCost struct {
	Name      string    `json:"name"`
	PerSecond []float64 `json:"per_second"`

	// Microseconds of all servers' CPU time for one call. A system that does not seal has about the same in both lists.
	BeforeSealing  []float64 `json:"cpu_us"`
	ThroughSealing []float64 `json:"cpu_through_sealing_us,omitempty"`

	// The latencies of the requests of all rounds.
	Check      Quantiles `json:"check"`
	Settlement Quantiles `json:"settlement"`
}

// WriteText writes a table for each workload.
func (r *CallReport) WriteText(w io.Writer) error {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, costs := range r.Workloads {
		if costs.Rate > 0 {
			costs.writeLatencies(table)
		} else {
			costs.writeCPU(table)
		}
		fmt.Fprintln(table)
	}
	fmt.Fprintln(table, "Every system has counted each event once.")
	if r.Missing != "" {
		fmt.Fprintln(table, "NOT MEASURED:", r.Missing)
	}
	return table.Flush()
}

// writeCPU writes each system's CPU time, and then its ratio to each later system. A ratio is taken within a round.
func (c *CallCosts) writeCPU(w io.Writer) {
	unit := "event"
	if c.Workload.Reserves {
		unit = "call"
	}
	fmt.Fprintf(w, "%s: batches of %d on %d connections; µs of all servers' CPU time for one %s; median (range) of %d rounds\n",
		c.Workload.Name, c.Workload.Batch, c.Workload.Connections, unit, len(c.Systems[0].PerSecond))
	fmt.Fprintf(w, "\tbefore sealing\tthrough sealing\t%ss a second\n", unit)
	for _, s := range c.Systems {
		fmt.Fprintf(w, "%s\t%s\t%s\t%.0f\n", s.Name, medianAndRange(s.BeforeSealing, 1), medianAndRange(s.ThroughSealing, 1), median(s.PerSecond))
	}
	for i, s := range c.Systems {
		for _, other := range c.Systems[i+1:] {
			before := roundRatios(s.BeforeSealing, other.BeforeSealing)
			through := roundRatios(s.ThroughSealing, other.ThroughSealing)
			fmt.Fprintf(w, "%s ÷ %s\t%s\t%s\t\n", s.Name, other.Name, medianAndRange(before, 2), medianAndRange(through, 2))
		}
	}
}

func (c *CallCosts) writeLatencies(w io.Writer) {
	fmt.Fprintf(w, "%s: %d calls a second, in an open loop; ms, over all rounds\n", c.Workload.Name, c.Rate)
	fmt.Fprint(w, "\tp50\tp90\tp99\tp99.9\tcalls\n")
	row := func(name string, q Quantiles) {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%d\n", name, millis(q.P50), millis(q.P90), millis(q.P99), millis(q.P999), q.Count)
	}
	for _, s := range c.Systems {
		row("check, "+s.Name, s.Check)
	}
	for _, s := range c.Systems {
		row("settlement, "+s.Name, s.Settlement)
	}
}

func roundRatios(dividends, divisors []float64) []float64 {
	ratios := make([]float64, len(dividends))
	for round := range ratios {
		ratios[round] = dividends[round] / divisors[round]
	}
	return ratios
}

func medianAndRange(values []float64, decimals int) string {
	if len(values) == 0 {
		return "-"
	}
	return fmt.Sprintf("%.*f (%.*f–%.*f)", decimals, median(values), decimals, slices.Min(values), decimals, slices.Max(values))
}
