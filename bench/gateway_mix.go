package bench

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
)

// MixShape is the shape whose wait is measured, and not its processor time.
const MixShape = "mix"

// Mix is a load of long prompts at a fixed rate, of which every second one is streamed. A prompt is half prose and half
// source code, and begins differently each time, so a gateway can skip none of it. The mock provider responds at once.
//
// A call's wait lasts until the first byte of its response's body. A target adds the difference between a percentile of
// its waits and the same percentile of direct calls. All targets get the same calls, in turns of a second.
type Mix struct {
	Direct      GatewayTarget // the mock provider itself
	Rate        int           // calls a second
	LeastTokens int           // of a prompt
	MostTokens  int
}

// GatewayWaitRow is how long the calls of a Mix waited at one target. Times are in microseconds.
type GatewayWaitRow struct {
	Target    string    `json:"target"`
	Wait      Quantiles `json:"first_byte"`
	AddedP50  int64     `json:"added_p50_us"`
	AddedP99  int64     `json:"added_p99_us"`
	OverFloor float64   `json:"added_p50_over_floor"` // 0: the floor has added nothing
}

const (
	mixTurn         = time.Second
	mixOutputTokens = 20
	mixWorkers      = 64
	mixBytesAToken  = 4
	mixMessageBytes = 4000
)

// mixOrder is how a prompt tells the mock provider its shape. A translation keeps it.
var mixOrder = regexp.MustCompile(`\[\[mix (\d{1,9}) (true|false)\]\]`)

// orderedShape returns the shape that a request of a Mix names.
func orderedShape(body []byte) (s shape, ok bool) {
	const orderWithin = 1 << 10 // bytes
	order := mixOrder.FindSubmatch(body[:min(len(body), orderWithin)])
	if order == nil {
		return s, false
	}
	input, _ := strconv.ParseInt(string(order[1]), 10, 64) // it has nine digits at most
	return shape{input: input, output: mixOutputTokens, stream: string(order[2]) == "true"}, true
}

// mixMessages are the two messages, in JSON, that a prompt repeats.
var mixMessages = func() (messages [2][]byte) {
	const prose = "The report compares the last two quarters, and finds that support answered 12% more tickets in less time. "
	const code = "\tif err := save(row, 1024); err != nil {\n\t\treturn errors.New(\"the row was not saved\")\n\t}\n"
	for i, m := range [...]struct{ role, line string }{{"assistant", prose}, {"user", code}} {
		text := strings.Repeat(m.line, mixMessageBytes/len(m.line))
		messages[i], _ = json.Marshal(map[string]string{"role": m.role, "content": text}) // strings do not fail
	}
	return messages
}()

// appendMixBody appends a request of OpenAI's chat API with a prompt of about s.input tokens.
func (s shape) appendMixBody(body []byte, model string, serial int64) []byte {
	body = fmt.Appendf(body, `{"model":%q,"max_tokens":256,`, model)
	if s.stream {
		body = append(body, `"stream":true,"stream_options":{"include_usage":true},`...)
	}
	body = fmt.Appendf(body, `"messages":[{"role":"user","content":"Case %d: [[mix %d %t]]"}`, serial, s.input, s.stream)
	for int64(len(body)+mixMessageBytes) < s.input*mixBytesAToken {
		body = fmt.Appendf(body, ",%s,%s", mixMessages[0], mixMessages[1])
	}
	return append(body, "]}"...)
}

// shapes returns the calls of one turn. They depend on its number alone.
func (m *Mix) shapes(turn int, length time.Duration) []shape {
	random := rand.New(rand.NewPCG(uint64(turn), 0))
	calls := make([]shape, max(2, int(length.Seconds()*float64(m.Rate))))
	for i := range calls {
		input := m.LeastTokens + random.IntN(m.MostTokens-m.LeastTokens+1)
		calls[i] = shape{input: int64(input), output: mixOutputTokens, stream: i%2 == 1}
	}
	return calls
}

// measureMix adds the waits of g.Mix to the report. Each target is called for g.Rounds times g.Each.
func (g *GatewayCPU) measureMix(ctx context.Context, h *http.Client, report *GatewayCPUReport) error {
	targets := slices.Insert(g.targetsOf(MixShape), 0, g.Mix.Direct)
	waits := make([]*Latency, len(targets))
	length := max(time.Microsecond, min(g.Each, mixTurn))
	turns := g.Rounds * max(1, int(g.Each/length))
	for turn := range turns + 1 {
		g.Say("the mix, turn %d of %d", max(turn, 1), turns)
		calls := g.Mix.shapes(turn, length)
		for n := range targets {
			i := (n + turn) % len(targets)
			if turn <= 1 { // turn 0 warms up
				waits[i] = NewLatency()
			}
			if err := g.sendMix(ctx, h, &targets[i], calls, waits[i]); err != nil {
				return fmt.Errorf("%s, a call of the mix: %w", targets[i].Name, err)
			}
			if targets[i].Ledger {
				for _, s := range calls {
					report.Sent.add(1, s.input, s.output)
				}
			}
		}
	}
	direct := waits[0].Quantiles()
	floor := waits[1].Quantiles().P50 - direct.P50
	for i, t := range targets {
		wait := waits[i].Quantiles()
		row := GatewayWaitRow{Target: t.Name, Wait: wait, AddedP50: wait.P50 - direct.P50, AddedP99: wait.P99 - direct.P99}
		if floor > 0 {
			row.OverFloor = float64(row.AddedP50) / float64(floor)
		}
		report.Waits = append(report.Waits, row)
	}
	return nil
}

// sendMix begins the calls at the mix's rate, whether or not those before have returned. A wait counts from when its call is
// sent, because the lateness of a timer is as long as what is measured.
func (g *GatewayCPU) sendMix(ctx context.Context, h *http.Client, t *GatewayTarget, calls []shape, waits *Latency) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	offset := func(i int) time.Duration { return time.Duration(i+1) * time.Second / time.Duration(g.Mix.Rate) }
	_, _ = openLoop(ctx, len(calls), mixWorkers, sleepUntil, offset, func(_, i int, _ time.Time) { // its error is that of ctx
		s := calls[i]
		body := make([]byte, 0, s.input*mixBytesAToken+3*mixMessageBytes)
		body = s.appendMixBody(body, cmp.Or(t.Model, ShapeModel), g.serial.Add(1))
		wait, err := t.call(ctx, h, body, new(bytes.Buffer), s)
		if err != nil {
			fail(err)
			return
		}
		waits.Record(wait)
	})
	return context.Cause(ctx)
}

func writeWaits(t *tabwriter.Writer, rows []GatewayWaitRow) {
	if len(rows) == 0 {
		return
	}
	fmt.Fprintln(t, "the mix\tcalls\tfirst byte p50 µs\tp99\tadded p50\tp99\tadded p50 / bare proxy\t")
	for _, r := range rows {
		fmt.Fprintf(t, "%s\t%d\t%d\t%d\t%d\t%d\t%.1f\t\n", r.Target, r.Wait.Count, r.Wait.P50, r.Wait.P99, r.AddedP50, r.AddedP99, r.OverFloor)
	}
}
