package bench

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"text/tabwriter"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/pause"
)

// GatewayCPU measures the processor time that gateways take for a call. They take turns, and each is compared with
// the first within a round, so that all meet the same machine.
//
// 32 callers use HTTP/1.1 without TLS. Bursar runs one node with a hard budget in dollars. The paced shape is nearest
// to a real provider, whose stream costs every proxy a read and a write for each event. To measure another gateway,
// which gets all other shapes, have it forward gpt-4o-mini to http://127.0.0.1:9900/v1, and add these flags:
//
//	--mock-addr 127.0.0.1:9900 --other http://127.0.0.1:4000 --other-key "$KEY" --other-pid "$PID"
type GatewayCPU struct {
	Targets []GatewayTarget // the first that takes a shape is its floor; all forward to ShapeProvider
	Shapes  []string        // small, stream, agent, paced, mix
	Mix     Mix
	Callers int
	Each    time.Duration // of one turn
	Rounds  int
	Admin   *client.Admin
	Account string        // whose ledger must equal what the targets with Ledger were sent; it has no other lines
	Settle  time.Duration // how long the ledger may take for that
	Say     func(format string, args ...any)

	serial atomic.Int64
}

// GatewayTarget is a server of OpenAI's chat API.
type GatewayTarget struct {
	Name      string
	URL       string // the base, without /v1
	Key       string
	Model     string   // its name for ShapeModel; empty: the same
	Processes []int    // whose processor time counts
	Ledger    bool     // it records to GatewayCPU.Account
	Shapes    []string // that it takes; nil: all
}

// GatewayCPUReport is what GatewayCPU found.
type GatewayCPUReport struct {
	Rows   []GatewayCPURow  `json:"shapes"`
	Waits  []GatewayWaitRow `json:"mix,omitempty"`
	Sent   sums             `json:"sent"` // to the targets with a ledger
	Ledger sums             `json:"ledger"`
}

// GatewayCPURow is one target with one shape. Processor time is known on Linux only; elsewhere it is 0.
type GatewayCPURow struct {
	Shape     string `json:"shape"`
	Target    string `json:"target"`
	PerSecond Spread `json:"calls_per_second"`
	CPU       Spread `json:"cpu_us_per_call"`
	OverFloor Spread `json:"cpu_over_floor"`
}

// Spread is a figure over the rounds.
type Spread struct {
	Median float64 `json:"median"`
	Least  float64 `json:"least"`
	Most   float64 `json:"most"`
}

func spreadOf(values []float64) Spread {
	if len(values) == 0 {
		return Spread{}
	}
	return Spread{median(values), slices.Min(values), slices.Max(values)}
}

// Holds reports whether the ledger equals the load.
func (r *GatewayCPUReport) Holds() bool { return r.Sent == r.Ledger }

// Run measures. A call that fails ends it.
func (g *GatewayCPU) Run(ctx context.Context) (*GatewayCPUReport, error) {
	report := new(GatewayCPUReport)
	h := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: pacedCallers * g.Callers, DisableCompression: true}, Timeout: time.Minute}
	defer h.CloseIdleConnections()
	for _, name := range g.Shapes {
		if err := g.measure(ctx, h, name, report); err != nil {
			return nil, err
		}
	}
	g.Say("reading the ledger")
	for until := time.Now().Add(g.Settle); ; {
		report.Ledger = sums{}
		for l, err := range g.Admin.Ledger(ctx, g.Account, client.LedgerFilter{}) {
			if err != nil {
				return nil, fmt.Errorf("reading the ledger: %w", err)
			}
			report.Ledger.add(l.Usage["requests"], l.Usage["input_tokens"], l.Usage["output_tokens"])
		}
		if report.Holds() || time.Now().After(until) || !pause.For(ctx, time.Second) {
			return report, ctx.Err()
		}
	}
}

// measure adds the rows of one shape.
func (g *GatewayCPU) measure(ctx context.Context, h *http.Client, name string, report *GatewayCPUReport) error {
	const storeDelay = 1100 * time.Millisecond
	if name == MixShape {
		return g.measureMix(ctx, h, report)
	}
	s, ok := shapes[name]
	if !ok {
		return fmt.Errorf("there is no shape %q: use small, stream, agent, paced or mix", name)
	}
	targets := g.targetsOf(name)
	rates, cpu := make([][]float64, len(targets)), make([][]float64, len(targets))
	for round := range g.Rounds + 1 { // round 0 warms up
		length := g.Each
		if round == 0 && s.pace > 0 { // that would take as long as a round
			continue
		} else if round == 0 {
			length /= 10
		}
		g.Say("%s calls, round %d of %d", name, max(round, 1), g.Rounds)
		for n := range targets {
			i := (n + round) % len(targets)
			t := &targets[i]
			before, began := t.restedCPU(ctx), time.Now()
			calls, err := g.turn(ctx, h, t, s, length)
			if err != nil {
				return fmt.Errorf("%s, %s call: %w", t.Name, name, err)
			}
			if at := slices.IndexFunc(t.Processes, func(pid int) bool { return runtime.GOOS == "linux" && !processRuns(pid) }); at >= 0 {
				return fmt.Errorf("%s: there is no process %d", t.Name, t.Processes[at])
			}
			if t.Ledger {
				report.Sent.add(calls, calls*s.input, calls*s.output)
			}
			if round > 0 {
				rates[i] = append(rates[i], float64(calls)/time.Since(began).Seconds())
				if i > 0 { // a node writes to its store once a second
					pause.For(ctx, min(length, storeDelay))
				}
				cpu[i] = append(cpu[i], float64((t.restedCPU(ctx)-before).Microseconds())/float64(calls))
			}
		}
	}
	for i, t := range targets {
		var over []float64
		for round, floor := range cpu[0] {
			if floor > 0 {
				over = append(over, cpu[i][round]/floor)
			}
		}
		report.Rows = append(report.Rows, GatewayCPURow{name, t.Name, spreadOf(rates[i]), spreadOf(cpu[i]), spreadOf(over)})
	}
	return nil
}

// targetsOf returns the targets that take a shape.
func (g *GatewayCPU) targetsOf(name string) []GatewayTarget {
	return slices.DeleteFunc(slices.Clone(g.Targets), func(t GatewayTarget) bool { return t.Shapes != nil && !slices.Contains(t.Shapes, name) })
}

func processRuns(pid int) bool {
	_, err := os.Stat(fmt.Sprint("/proc/", pid))
	return err == nil
}

// restedCPU returns the target's processor time once it has done what it put off, such as recording calls.
func (t *GatewayTarget) restedCPU(ctx context.Context) time.Duration {
	const look, looks, quiet = 50 * time.Millisecond, 40, 10 * time.Millisecond
	read := func() (sum time.Duration) {
		for _, pid := range t.Processes {
			sum += processCPU(pid)
		}
		return sum
	}
	now := read()
	for n := 0; n < looks && pause.For(ctx, look); n++ {
		before := now
		if now = read(); now-before <= quiet {
			break
		}
	}
	return now
}

// pacedCallers is how many paced streams stand for one caller, since they mostly wait.
const pacedCallers = 4

// turn has each caller call at least once, and again as soon as it has its response. Paced streams begin one after another.
func (g *GatewayCPU) turn(ctx context.Context, h *http.Client, t *GatewayTarget, s shape, length time.Duration) (int64, error) {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	template := s.body(cmp.Or(t.Model, s.model()))
	serial := bytes.Index(template, []byte(shapeSerial))
	var calls atomic.Int64
	var all sync.WaitGroup
	until := time.Now().Add(length)
	callers, between := g.Callers, time.Duration(0)
	if s.pace > 0 {
		callers *= pacedCallers
		between = min(length, time.Second) / time.Duration(callers)
	}
	for i := range callers {
		all.Go(func() {
			time.Sleep(time.Duration(i) * between)
			body, response := bytes.Clone(template), new(bytes.Buffer)
			for more := true; more; more = time.Now().Before(until) {
				copy(body[serial:], fmt.Sprintf("%0*d", len(shapeSerial), g.serial.Add(1)))
				if _, err := t.call(ctx, h, body, response, s); err != nil {
					fail(err)
					return
				}
				calls.Add(1)
			}
		})
	}
	all.Wait()
	return calls.Load(), context.Cause(ctx)
}

// call returns how long the first byte of the response's body has taken.
func (t *GatewayTarget) call(ctx context.Context, h *http.Client, body []byte, response *bytes.Buffer, s shape) (time.Duration, error) {
	const maxResponse = 1 << 20
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, t.URL+"/v1/chat/completions", bytes.NewReader(body))
	if err != nil {
		return 0, err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Authorization", "Bearer "+cmp.Or(t.Key, "none"))
	began := time.Now()
	resp, err := h.Do(req)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	response.Reset()
	if _, err := response.ReadFrom(io.LimitReader(resp.Body, 1)); err != nil {
		return 0, err
	}
	wait := time.Since(began)
	if _, err := response.ReadFrom(io.LimitReader(resp.Body, maxResponse)); err != nil {
		return 0, err
	}
	if got := bytes.Count(response.Bytes(), []byte(shapeWord)); resp.StatusCode != http.StatusOK || int64(got) != s.output {
		return 0, fmt.Errorf("%s, with %d of the mock provider's %d tokens: %.300q", resp.Status, got, s.output, response)
	}
	return wait, nil
}

// WriteText writes the report as a table.
func (r *GatewayCPUReport) WriteText(w io.Writer) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', tabwriter.AlignRight)
	if len(r.Rows) > 0 {
		fmt.Fprintln(t, "shape\ttarget\tcalls a second\tCPU µs a call\tCPU / bare proxy\t")
	}
	cell := func(s Spread, decimals int) string {
		if s.Most == 0 {
			return "-"
		}
		return fmt.Sprintf("%.*f (%.*f–%.*f)", decimals, s.Median, decimals, s.Least, decimals, s.Most)
	}
	for _, row := range r.Rows {
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%s\t\n", row.Shape, row.Target, cell(row.PerSecond, 0), cell(row.CPU, 0), cell(row.OverFloor, 1))
	}
	if len(r.Rows) > 0 && len(r.Waits) > 0 {
		fmt.Fprintln(t)
	}
	writeWaits(t, r.Waits)
	if err := t.Flush(); err != nil {
		return err
	}
	const counts = "%-7s %d calls, %d input tokens, %d output tokens\n"
	_, err := fmt.Fprintf(w, "\n"+counts+counts, "sent:", r.Sent.Requests, r.Sent.Input, r.Sent.Output, "ledger:", r.Ledger.Requests, r.Ledger.Input, r.Ledger.Output)
	return err
}
