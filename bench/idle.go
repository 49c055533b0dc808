package bench

import (
	"context"
	"fmt"
	"io"
	"maps"
	"text/tabwriter"
	"time"

	"github.com/bursar-dev/bursar/internal/pause"
)

// IdleCluster is a running cluster that gets no calls.
type IdleCluster struct {
	Program   string
	Gateway   bool  // each node runs its own gateway
	Processes []int // of the nodes
}

// IdleRow is what the average node of one cluster used in a second.
type IdleRow struct {
	Program   string  `json:"program"`
	Gateway   bool    `json:"gateway"`
	CPUMillis float64 `json:"cpu_ms_per_second"`
	WakeUps   float64 `json:"wake_ups_per_second"` // voluntary context switches of all threads
}

// IdleReport is the result of MeasureIdle.
type IdleReport struct {
	Rows []IdleRow `json:"rows"`
}

// activity is what a thread has used since its start.
type activity struct {
	cpu     time.Duration
	wakeUps int64
}

// MeasureIdle watches all clusters during the same time, so that other load on the machine disturbs them alike.
func MeasureIdle(ctx context.Context, clusters []IdleCluster, d time.Duration) (*IdleReport, error) {
	before, err := clusterActivity(clusters)
	if err != nil {
		return nil, err
	}
	began := time.Now()
	if !pause.For(ctx, d) {
		return nil, ctx.Err()
	}
	took := time.Since(began)
	after, err := clusterActivity(clusters)
	if err != nil {
		return nil, err
	}
	report := new(IdleReport)
	for i, c := range clusters {
		var used activity
		for thread, a := range after[i] {
			used.cpu += a.cpu - before[i][thread].cpu
			used.wakeUps += a.wakeUps - before[i][thread].wakeUps
		}
		nodeSeconds := took.Seconds() * float64(len(c.Processes))
		report.Rows = append(report.Rows, IdleRow{
			Program: c.Program, Gateway: c.Gateway, CPUMillis: used.cpu.Seconds() * 1000 / nodeSeconds, WakeUps: float64(used.wakeUps) / nodeSeconds,
		})
	}
	return report, nil
}

// clusterActivity returns the threads of each cluster.
func clusterActivity(clusters []IdleCluster) ([]map[string]activity, error) {
	all := make([]map[string]activity, len(clusters))
	for i, c := range clusters {
		all[i] = make(map[string]activity)
		for _, pid := range c.Processes {
			threads, err := threadActivity(pid)
			if err != nil {
				return nil, fmt.Errorf("measuring a node of %s: %w", c.Program, err)
			}
			maps.Copy(all[i], threads)
		}
	}
	return all, nil
}

// WriteText writes the report as a table.
func (r *IdleReport) WriteText(w io.Writer) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(t, "program\tgateway\tCPU ms a second\twake-ups a second\t")
	for _, row := range r.Rows {
		gateway := "no"
		if row.Gateway {
			gateway = "yes"
		}
		fmt.Fprintf(t, "%s\t%s\t%.2f\t%.0f\t\n", row.Program, gateway, row.CPUMillis, row.WakeUps)
	}
	return t.Flush()
}
