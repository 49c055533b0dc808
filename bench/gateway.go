package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"text/tabwriter"
	"time"
)

// Gateway measures what a gateway adds to AI calls: the same calls go to a company directly and through the gateway, in
// turns, so that both meet the same machine.
//
// Idle streams send one event and then wait. They count as reasoning, so each grows its reservation. Their memory is
// resident memory with garbage, so fewer streams take more each, and so do clients with TLS or without a declared
// length. The gateway drops a prompt once its response begins; --idle-prompt 400000 measures with a long one.
//
// Added latency is a percentile through a standalone gateway, less the same percentile without it:
//
//	bursar bench gateway --shapes none --idle 0 --each 6s
type Gateway struct {
	Direct     string // the company's base URL
	Through    string // the gateway's
	Key        string // of the gateway
	Process    int    // the gateway's, whose memory is read; 0: it is not
	Streams    []int  // how many at once, one measurement each
	Each       time.Duration
	Rounds     int // in which the two take turns
	Idle       int // streams that are held open without a word
	IdlePrompt int // further bytes in the prompt of each
	Say        func(format string, args ...any)
}

// GatewayReport is what Run found. Times are in microseconds.
type GatewayReport struct {
	Rows []GatewayRow `json:"streams"`
	Idle *GatewayIdle `json:"idle,omitempty"`
	// IdleHTTPS is Idle with a provider that speaks HTTP/2 over TLS. The caller adds both.
	IdleHTTPS *GatewayIdle      `json:"idle_https,omitempty"`
	CPU       *GatewayCPUReport `json:"cpu,omitempty"` // the caller adds it
}

// GatewayRow compares one number of streams at once.
type GatewayRow struct {
	Streams int         `json:"at_once"`
	Direct  GatewaySide `json:"direct"`
	Through GatewaySide `json:"through"`
}

// GatewaySide is how long calls took one way.
type GatewaySide struct {
	First Quantiles `json:"first_byte"`
	Whole Quantiles `json:"whole"`
}

// GatewayIdle is what streams cost that say nothing.
type GatewayIdle struct {
	Streams int   `json:"streams"`
	Prompt  int   `json:"prompt_bytes"`
	Before  int64 `json:"bytes_before"`
	After   int64 `json:"bytes_after"`
}

// A stream of the company's of 40 tokens in two seconds, so that many at once do not fill the machine; one that says
// nothing for an hour.
const (
	gatewayStream = "[[demo out=40 rate=20]]"
	gatewaySilent = "[[demo out=1 rate=0.0003]]"
	gatewaySettle = 2 * time.Second // before memory is read
)

// Run measures the Streams.
func (g *Gateway) Run(ctx context.Context) (*GatewayReport, error) {
	report := &GatewayReport{}
	for _, n := range g.Streams {
		row := GatewayRow{Streams: n}
		direct, through := newGatewayTimes(), newGatewayTimes()
		for round := range g.Rounds {
			g.Say("%d streams at once, round %d of %d", n, round+1, g.Rounds)
			if err := errors.Join(g.load(ctx, g.Direct, n, direct), g.load(ctx, g.Through, n, through)); err != nil {
				return nil, err
			}
		}
		row.Direct, row.Through = direct.side(), through.side()
		report.Rows = append(report.Rows, row)
	}
	return report, nil
}

type gatewayTimes struct{ first, whole *Latency }

func newGatewayTimes() *gatewayTimes { return &gatewayTimes{NewLatency(), NewLatency()} }

func (t *gatewayTimes) side() GatewaySide {
	return GatewaySide{t.first.Quantiles(), t.whole.Quantiles()}
}

// load keeps n streams open for a while and times them.
func (g *Gateway) load(ctx context.Context, url string, n int, into *gatewayTimes) error {
	h := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: n}}
	defer h.CloseIdleConnections()
	errs := make([]error, n)
	until := time.Now().Add(g.Each)
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() {
			time.Sleep(g.Each / 4 * time.Duration(i) / time.Duration(n)) // not all in step
			for time.Now().Before(until) && ctx.Err() == nil && errs[i] == nil {
				errs[i] = g.call(ctx, h, url, into)
			}
		})
	}
	all.Wait()
	return errors.Join(errors.Join(errs...), ctx.Err())
}

func (g *Gateway) call(ctx context.Context, h *http.Client, url string, into *gatewayTimes) error {
	began := time.Now()
	resp, err := g.open(ctx, h, url, gatewayStream)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	var one [1]byte
	if _, err := io.ReadFull(resp.Body, one[:]); err != nil {
		return err
	}
	into.first.Record(time.Since(began))
	if _, err := io.Copy(io.Discard, resp.Body); err != nil {
		return err
	}
	into.whole.Record(time.Since(began))
	return nil
}

func (g *Gateway) open(ctx context.Context, h *http.Client, url, order string) (*http.Response, error) {
	body := `{"model":"demo","stream":true,"messages":[{"role":"user","content":"` + order + `"}]}`
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url+"/v1/chat/completions", strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Authorization", "Bearer "+g.Key)
	resp, err := h.Do(req)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusOK {
		defer resp.Body.Close()
		said, _ := io.ReadAll(io.LimitReader(resp.Body, 1<<10))
		return nil, fmt.Errorf("%s answers %s: %s", url, resp.Status, said)
	}
	return resp, nil
}

// RunIdle opens streams that say nothing, and reads what the gateway's memory has become. The gateway must be new: memory
// that it has taken before would hide theirs.
func (g *Gateway) RunIdle(ctx context.Context) (*GatewayIdle, error) {
	const openers = 64
	g.Say("%d idle streams", g.Idle)
	ctx, hangUp := context.WithCancel(ctx)
	defer hangUp()
	before := readMemory(g.Process)
	h := &http.Client{Transport: &http.Transport{}}
	prompt := strings.Repeat("word ", g.IdlePrompt/len("word ")) + gatewaySilent
	bodies := make(chan io.Closer, g.Idle)
	errs := make([]error, openers)
	var all sync.WaitGroup
	for i := range openers {
		all.Go(func() {
			for n := i; n < g.Idle && errs[i] == nil; n += openers {
				var resp *http.Response
				if resp, errs[i] = g.open(ctx, h, g.Through, prompt); errs[i] == nil {
					bodies <- resp.Body
				}
			}
		})
	}
	all.Wait()
	time.Sleep(gatewaySettle)
	after := readMemory(g.Process)
	hangUp()
	close(bodies)
	for b := range bodies {
		b.Close()
	}
	if err := cmp.Or(errs...); err != nil {
		return nil, err
	}
	return &GatewayIdle{Streams: g.Idle, Prompt: g.IdlePrompt, Before: before.Resident, After: after.Resident}, nil
}

// WriteText writes the report as tables.
func (r *GatewayReport) WriteText(w io.Writer) error {
	if err := r.writeStreams(w); err != nil || r.CPU == nil {
		return err
	}
	fmt.Fprintln(w)
	return r.CPU.WriteText(w)
}

func (r *GatewayReport) writeStreams(w io.Writer) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', tabwriter.AlignRight)
	if len(r.Rows) > 0 {
		fmt.Fprintln(t, "streams at once\tcalls\tfirst byte p50\tp99\twhole p50\tp99\t")
	}
	ms := func(us int64) string { return fmt.Sprintf("%.2f ms", float64(us)/1000) }
	for _, row := range r.Rows {
		for _, s := range []struct {
			name string
			side GatewaySide
		}{{fmt.Sprintf("%d direct", row.Streams), row.Direct}, {"through", row.Through}} {
			fmt.Fprintf(t, "%s\t%d\t%s\t%s\t%s\t%s\t\n", s.name, s.side.Whole.Count, ms(s.side.First.P50), ms(s.side.First.P99), ms(s.side.Whole.P50), ms(s.side.Whole.P99))
		}
		d, g := row.Direct, row.Through
		fmt.Fprintf(t, "added\t\t%s\t%s\t%s\t%s\t\n", ms(g.First.P50-d.First.P50), ms(g.First.P99-d.First.P99), ms(g.Whole.P50-d.Whole.P50), ms(g.Whole.P99-d.Whole.P99))
	}
	return errors.Join(t.Flush(), r.Idle.write(w, "HTTP/1.1"), r.IdleHTTPS.write(w, "HTTP/2 over TLS"))
}

func (i *GatewayIdle) write(w io.Writer, protocol string) error {
	if i == nil {
		return nil
	}
	_, err := fmt.Fprintf(w, "\n%d idle streams: %d MB of memory, %d MB before, so %.0f KB each (provider: %s)\n", i.Streams, i.After>>20, i.Before>>20,
		float64(i.After-i.Before)/1024/float64(i.Streams), protocol)
	return err
}
