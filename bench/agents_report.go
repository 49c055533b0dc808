package bench

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/bench/company"
)

// The machines for which AgentsReport.Developers is computed.
const (
	smallMachineCPUs = 2
	plannedShare     = 0.5 // of their processors
)

// saturatedShare is the share of a machine's processors from which calls at random times mostly find them all busy.
const saturatedShare = 0.8

// AgentsReport is what Agents found. CPU figures are sums over the nodes. They are known on Linux only, and 0 elsewhere.
type AgentsReport struct {
	People  int        `json:"people"`
	Teams   int        `json:"teams"`
	Rate    int        `json:"rate"`
	Seconds float64    `json:"seconds"`
	Calls   AgentCalls `json:"calls"`

	Processors     float64 `json:"processors"`
	IdleProcessors float64 `json:"idle_processors"`
	CPUMillis      float64 `json:"cpu_ms_per_call"` // above idle
	EntriesPerCall float64 `json:"entries_per_call"`
	LocalShare     float64 `json:"local_share"`
	Developers     int     `json:"computed_developers"`

	Through Quantiles `json:"first_byte_through"`
	Direct  Quantiles `json:"first_byte_direct"`
	Check   Quantiles `json:"check"`

	Sent      int64      `json:"sent"`      // to the gateways, in the whole run
	Refused   int64      `json:"refused"`   // of those, by a budget
	Undecided int64      `json:"undecided"` // calls and checks that the nodes did not decide in time
	Books     AgentBooks `json:"books"`
	Generator Generator  `json:"generator"` // with the mock provider; the lateness is that of the checks
	Saturated bool       `json:"saturated"`
}

// AgentCalls describes the measured calls.
type AgentCalls struct {
	Count        int     `json:"count"`
	Callers      int     `json:"callers"`
	MedianInput  float64 `json:"median_input_tokens"`
	MedianBytes  float64 `json:"median_request_bytes"`
	MedianOutput float64 `json:"median_output_tokens"`
	CachedShare  float64 `json:"cached_share"`
	MeanUSD      int64   `json:"mean_usd"` // nano-dollars
}

func describeCalls(calls []agentCall) AgentCalls {
	var inputs, sizes, outputs []float64
	var input, cached, cost int64
	callers := map[*developer]bool{}
	for _, c := range calls {
		turn := c.by.day[c.turn]
		_, size := c.body()
		inputs = append(inputs, float64(turn.Input))
		sizes = append(sizes, float64(size))
		outputs = append(outputs, float64(turn.Output))
		input += turn.Input
		cached += turn.Cached
		cost += turn.Cost()
		callers[c.by] = true
	}
	return AgentCalls{
		Count: len(calls), Callers: len(callers),
		MedianInput: median(inputs), MedianBytes: median(sizes), MedianOutput: median(outputs),
		CachedShare: float64(cached) / float64(input), MeanUSD: cost / int64(len(calls)),
	}
}

// conclude fills in what follows from the measured figures.
func (r *AgentsReport) conclude() {
	machineFull := r.Generator.MachineBusy != nil && *r.Generator.MachineBusy >= saturatedShare
	r.Saturated = machineFull || r.Generator.Lateness.Starved > 0 || r.Undecided > 0
	cpuSeconds := (r.Processors - r.IdleProcessors) * r.Seconds / float64(r.Calls.Count)
	if cpuSeconds <= 0 {
		return
	}
	r.CPUMillis = 1000 * cpuSeconds
	callsASecond := (AgentNodes*smallMachineCPUs*plannedShare - r.IdleProcessors) / cpuSeconds
	developers := int(callsASecond * time.Hour.Seconds() / company.CallsAnHour)
	r.Developers = developers / 100 * 100
}

// steadyCalls is how many measured calls give the hundred direct ones that a p99 needs.
const steadyCalls = 400

// WriteText writes the report in sentences.
func (r *AgentsReport) WriteText(w io.Writer) error {
	var text strings.Builder
	say := func(format string, args ...any) { fmt.Fprintf(&text, format+"\n", args...) }
	dollars := func(nano int64) float64 { return float64(nano) / 1e9 }
	c, b := r.Calls, r.Books
	say("%d nodes with gateways; %d members in %d teams, with $%.0f a day each.", AgentNodes, r.People, r.Teams, dollars(company.DailyLimit))
	say("Measured: %d calls by %d members in %g s, at %d a second.", c.Count, c.Callers, r.Seconds, r.Rate)
	say("The median call sends %.0f tokens (%.0f KB) and gets %.0f. %.0f%% of input is cached, and the mean cost is $%.3f.\n",
		c.MedianInput, c.MedianBytes/1000, c.MedianOutput, 100*c.CachedShare, dollars(c.MeanUSD))
	if r.CPUMillis > 0 {
		say("CPU           %.1f ms a call above idle. The nodes together used %.2f processors, and %.2f when idle", r.CPUMillis, r.Processors, r.IdleProcessors)
	} else {
		say("CPU           unknown: it needs Linux, and a load that shows above idle")
	}
	say("Raft entries  %.2f a call", r.EntriesPerCall)
	say("Added wait    %s ms (p50) and %s ms (p99) until the first byte; a direct call takes %s and %s ms",
		millis(r.Through.P50-r.Direct.P50), millis(r.Through.P99-r.Direct.P99), millis(r.Direct.P50), millis(r.Direct.P99))
	say("A check       %s ms (p50) and %s ms (p99) by HTTP, beside these calls", millis(r.Check.P50), millis(r.Check.P99))
	say("Local share   %.1f%% of the gateways' admissions needed no other node", 100*r.LocalShare)
	say("Refused       %d of the whole run's %d calls by a budget; %d calls or checks were not decided in time", r.Refused, r.Sent, r.Undecided)
	say("Ledger        %d calls for $%.6f; the provider billed %d for $%.6f", b.LedgerCalls, dollars(b.LedgerUSD), b.BilledCalls, dollars(b.BilledUSD))
	if b.Unmatched > 0 {
		say("              %d lines match no call on the bill", b.Unmatched)
	}
	if r.Developers > 0 {
		say("\nComputed, not measured: %d machines of %d processors carry the calls of about %d developers.", AgentNodes, smallMachineCPUs, r.Developers)
		say("That assumes processors like these, %.0f%% used, the same CPU time a call, and everybody at work at once", 100*plannedShare)
		say("with %d calls an hour. It leaves out the console, reports, sealing, the network and TLS to clients.", company.CallsAnHour)
	}
	r.Generator.writeText(&text)
	if c.Count < steadyCalls {
		say("FEW CALLS: with under %d, the times and the CPU are mostly noise. Raise --duration.", steadyCalls)
	}
	if r.Saturated {
		say("SATURATED: calls queued for this machine or the generator, so they waited longer and shared more entries. Lower --rate, or stop other programs.")
	}
	_, err := io.WriteString(w, text.String())
	return err
}
