package bench

import (
	"context"
	"fmt"
	"io"

	"golang.org/x/sync/errgroup"
)

// Floor is a running ServeFloor.
type Floor struct{ URL, Token string }

// floorRate is how often a second the floor is called beside a load: enough for a p99, and little next to the load.
const floorRate = 500

// SideLoad is the result of calls that were made during a load and are not its own.
type SideLoad struct {
	PerSecond float64   `json:"calls_per_second"`
	Errors    int64     `json:"errors"`
	Latency   Quantiles `json:"latency"`
}

func (l *Load) validateEvents() error {
	switch {
	case l.Events == 0:
	case l.Events < 0 || l.Events > maxRate || l.Events%l.Batch != 0:
		return fmt.Errorf("--events %d: want a multiple of --batch %d, at most %d", l.Events, l.Batch, maxRate)
	case l.isDryRun():
		return fmt.Errorf("--events writes to the ledger of %s and uses up its budgets: give --spend if that is meant", l.Account)
	}
	return nil
}

// runWithSideLoads sends the load, and at the same time its events and its calls of the floor.
func (l *Load) runWithSideLoads(ctx context.Context, callers []string) (rep *LoadReport, err error) {
	all, ctx := errgroup.WithContext(ctx)
	start := func(side Load, kind Kind, rate int, result **SideLoad) {
		side.Rate, side.Admins, side.Progress = rate, nil, nil
		all.Go(func() error {
			if err := side.Workload.UnmarshalText([]byte(kind)); err != nil {
				return err
			}
			r, err := side.run(ctx, callers)
			if err == nil {
				// The last call starts one gap before the end, and with few calls that would overstate the rate.
				perSecond := min(r.PerSecond, float64(r.Calls)/side.Duration.Seconds())
				*result = &SideLoad{PerSecond: perSecond, Errors: r.Errors, Latency: r.Kinds[0].Latency}
			}
			return err
		})
	}
	var events, baseline *SideLoad
	if l.Events > 0 {
		start(*l, KindIngest, l.Events/l.Batch, &events)
	}
	if l.Floor != nil {
		bare := *l
		bare.Endpoints, bare.Token = []string{l.Floor.URL}, l.Floor.Token
		start(bare, KindCheck, floorRate, &baseline)
	}
	all.Go(func() (err error) {
		rep, err = l.run(ctx, callers)
		return err
	})
	if err := all.Wait(); err != nil {
		return nil, err
	}
	rep.EventsBeside, rep.Baseline = events, baseline
	return rep, nil
}

// leastEventShare of the events' rate must be reached. A cluster that falls behind takes the last batches after the
// load has ended, and the calls would have been measured beside fewer events than the report says.
const leastEventShare = 0.8

// keptUp judges whether the cluster has taken the events beside a load.
func (s *SideLoad) keptUp(set LoadSettings) Verdict {
	rate := s.PerSecond * float64(set.Batch)
	return Verdict{
		Term: fmt.Sprintf("events=%d", set.Events), Got: fmt.Sprintf("%.0f a second, %d batches failed", rate, s.Errors),
		Met: s.Errors == 0 && rate >= leastEventShare*float64(set.Events),
	}
}

// writeRow writes a row of the table of latencies, unless s is nil.
func (s *SideLoad) writeRow(w io.Writer, name string) {
	if s != nil {
		q := s.Latency
		fmt.Fprintf(w, "%s\t%d\t%.0f\t%s\t%s\t%s\t%s\t%s\t\n", name, q.Count, s.PerSecond, millis(q.P50), millis(q.P90), millis(q.P99), millis(q.P999), millis(q.Max))
	}
}
