package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
)

// RateSearch is a search for the highest rate that meets an objective.
//
// It doubles or halves the rate, though not to under 100, until one trial meets the objective and one misses it. Then
// it narrows the gap to a tenth. Beyond the highest rate calls queue for a processor. A closed loop (--rate 0) always
// runs there, so its latency says how many callers wait, not how long a decision takes.
type RateSearch struct {
	SLO     string  `json:"slo"`
	Highest int     `json:"highest"` // calls a second; 0: no rate met the objective
	Trials  []Trial `json:"trials"`  // in the order of running
}

// Trial is one run of a RateSearch.
type Trial struct {
	Rate           int        `json:"rate"`
	Missed         []string   `json:"missed,omitempty"` // terms of the objective
	Latency        Quantiles  `json:"latency"`          // of the kind with the highest p99
	Baseline       *Quantiles `json:"baseline,omitempty"`
	GeneratorBound bool       `json:"generator_bound"` // see Generator.Bottleneck
}

// Bounds of a search.
const (
	leastSearchRate = 100 // below it, a trial has too few calls for a percentile
	searchPrecision = 10  // the search ends when the rates that met and missed differ by this part of the lower one
)

// ValidateSearch names the flag that keeps FindRate from working.
func (l *Load) ValidateSearch(slo SLO) error {
	switch {
	case len(slo.terms) == 0:
		return errors.New("--find-rate needs --slo, such as p99=1ms")
	case slo.has("rate"):
		return errors.New("--find-rate finds the rate: take rate= out of --slo")
	case l.Rate == 0:
		return errors.New("--find-rate needs a --rate to begin at, not a closed loop")
	}
	return nil
}

func (s SLO) has(what string) bool {
	return slices.ContainsFunc(s.terms, func(t sloTerm) bool { return t.what == what })
}

// FindRate runs the load at one rate after another, beginning at l.Rate. It returns the report of the highest rate
// that met the objective, or of the last trial if none did, with Search set.
func (l *Load) FindRate(ctx context.Context, slo SLO) (*LoadReport, error) {
	callers, err := l.callers(ctx)
	if err != nil {
		return nil, err
	}
	return searchRate(l.Rate, slo, func(rate int) (*LoadReport, error) {
		trial := *l
		trial.Rate = rate
		return trial.runWithSideLoads(ctx, callers)
	})
}

func searchRate(rate int, slo SLO, run func(rate int) (*LoadReport, error)) (best *LoadReport, err error) {
	slo = slo.withErrors()
	search := &RateSearch{SLO: slo.text}
	for missed := 0; rate != 0; rate = nextRate(search.Highest, missed) {
		rep, err := run(rate)
		if err != nil {
			return nil, fmt.Errorf("at %d calls a second: %w", rate, err)
		}
		if rep.Judge(slo) {
			search.Highest = rate
		} else {
			missed = rate
		}
		if search.Highest == rate || search.Highest == 0 {
			best = rep
		}
		search.Trials = append(search.Trials, trialOf(rate, rep))
	}
	best.Search = search
	return best, nil
}

// nextRate returns the rate to try after the highest that met the objective and the lowest that missed it, of which
// one may be 0 for none. It returns 0 when the search is over.
//
//	met 4,000, none missed: 8,000      met 4,000, missed 8,000: 6,000      met 5,000, missed 5,500: 0
func nextRate(met, missed int) int {
	switch {
	case missed == 0 && met < maxRate:
		return min(2*met, maxRate)
	case met == 0 && missed/2 >= leastSearchRate:
		return missed / 2
	case met > 0 && missed-met > max(1, met/searchPrecision):
		return (met + missed) / 2
	}
	return 0
}

func trialOf(rate int, rep *LoadReport) Trial {
	t := Trial{Rate: rate, GeneratorBound: len(rep.Generator.Bottleneck) > 0}
	for _, v := range rep.SLO {
		if !v.Met {
			t.Missed = append(t.Missed, v.Term)
		}
	}
	for _, k := range rep.Kinds {
		if k.Latency.P99 >= t.Latency.P99 {
			t.Latency = k.Latency
		}
	}
	if rep.Baseline != nil {
		t.Baseline = &rep.Baseline.Latency
	}
	return t
}

// writeText writes the trials and the result, unless s is nil.
func (s *RateSearch) writeText(w io.Writer) error {
	if s == nil {
		return nil
	}
	tw := tabwriter.NewWriter(w, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprint(tw, "\ncalls/s\tp50 ms\tp99\tp99.9\tbare p50\tp99\tp99.9\t\n")
	for _, t := range s.Trials {
		fmt.Fprintf(tw, "%d\t", t.Rate)
		for _, q := range []*Quantiles{&t.Latency, t.Baseline} {
			if q != nil {
				fmt.Fprintf(tw, "%s\t%s\t%s\t", millis(q.P50), millis(q.P99), millis(q.P999))
			}
		}
		fmt.Fprintf(tw, "  %s\n", t.verdict())
	}
	fmt.Fprintf(tw, "\n%s\n", s)
	return tw.Flush()
}

// String states the result.
func (s *RateSearch) String() string {
	if s.Highest == 0 {
		return fmt.Sprintf("no rate meets %s; if the bare handler misses it too, this machine is too busy to tell", s.SLO)
	}
	return fmt.Sprintf("the highest rate that meets %s: %d calls a second", s.SLO, s.Highest)
}

func (t Trial) verdict() string {
	if len(t.Missed) == 0 {
		return "met"
	}
	missed := "MISSED " + strings.Join(t.Missed, ", ")
	if t.GeneratorBound {
		missed += " (the generator was the bottleneck)"
	}
	return missed
}
