package bench

import (
	"fmt"
	"io"
	"text/tabwriter"
)

// CustomersReport has the results of Customers at several sizes.
type CustomersReport struct {
	Nodes int            `json:"nodes"`
	Sizes []CustomersRow `json:"sizes"`
}

// CustomersRow is the result of Customers.
type CustomersRow struct {
	Customers          int           `json:"customers"`
	FromFew            EventRate     `json:"events_from_100"`
	FromAll            EventRate     `json:"events_from_all"`
	Local              float64       `json:"local_share"`
	LocalWithRateLimit float64       `json:"local_share_with_rate_limit"`
	Requests           []RequestCost `json:"requests"`
	Busy               Memory        `json:"memory_after_load"`
	Started            Memory        `json:"memory_after_start"`
	StartSeconds       float64       `json:"start_seconds"`
}

// EventRate is what recording events has taken.
type EventRate struct {
	PerSecond float64 `json:"per_second"`
	CPUMicros float64 `json:"cpu_us"` // of one event, at a mean node
}

// RequestCost is the CPU time of one request.
type RequestCost struct {
	Request   string  `json:"request"`
	CPUMillis float64 `json:"cpu_ms"`
}

// WriteText writes the report as a table.
func (r *CustomersReport) WriteText(w io.Writer) error {
	const megabyte = 1e6
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	line := func(title string, decimals int, value func(CustomersRow) float64) {
		fmt.Fprint(t, title)
		for _, size := range r.Sizes {
			fmt.Fprintf(t, "\t%.*f", decimals, value(size))
		}
		fmt.Fprintln(t)
	}
	line(fmt.Sprintf("customers (nodes: %d)", r.Nodes), 0, func(x CustomersRow) float64 { return float64(x.Customers) })
	line("events a second, from all customers", 0, func(x CustomersRow) float64 { return x.FromAll.PerSecond })
	line("CPU µs an event and node, from all", 0, func(x CustomersRow) float64 { return x.FromAll.CPUMicros })
	line("CPU µs an event and node, from 100", 0, func(x CustomersRow) float64 { return x.FromFew.CPUMicros })
	line("local checks, %", 1, func(x CustomersRow) float64 { return 100 * x.Local })
	line("local checks under a rate limit, %", 1, func(x CustomersRow) float64 { return 100 * x.LocalWithRateLimit })
	for i, request := range customerRequests {
		line("CPU ms: "+request.name, 1, func(x CustomersRow) float64 { return x.Requests[i].CPUMillis })
	}
	line("a node's MB after the load", 0, func(x CustomersRow) float64 { return float64(x.Busy.Anonymous) / megabyte })
	line("a node's MB after a start", 0, func(x CustomersRow) float64 { return float64(x.Started.Anonymous) / megabyte })
	line("seconds to start", 1, func(x CustomersRow) float64 { return x.StartSeconds })
	return t.Flush()
}
