package bench

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/bench/company"
	"github.com/bursar-dev/bursar/bench/sandbox"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/pause"
)

// AgentNodes is the size of the cluster that Agents measures.
const AgentNodes = 3

const (
	primingCallers = 8
	streamsPerRate = 30  // streams that may be open for each call a second; about 7 are
	probeWorkers   = 256 // for direct calls, and for checks
	checksASecond  = 200
	directEvery    = 4 // one call in so many is also made directly
)

// Agents measures a cluster's gateways under the calls of a company's coding agents. The load has three parts: a
// warm-up, Duration, and a time with checks beside it. The checks come last, because they would count towards the CPU
// time and the local share.
//
// Members are in teams of about 25, under hard monthly budgets of their team and the company. Each is at a random point
// of a working day, uses the team's key with Bursar-Member, and stops before a call that could exceed the daily limit.
// Calls arrive at random times and nodes. Their shape and its sources are in company/session.go and company/workday.go.
// A third each go to Claude Opus and Sonnet by Messages, and to GPT by Chat Completions. Each gateway first sees each
// conversation once. The mock provider has TLS and HTTP/2; clients use HTTP/1.1 without TLS.
//
// CPU time is that of the nodes, less their idle use. Raft entries and the local share come from their metrics. Times
// count from a call's scheduled start, and the report says how late the generator was. By default the warm-up takes 20
// s, 40 s are measured, and 200 checks a second follow for 13 s. A rate of 50 can saturate two processors.
type Agents struct {
	Cluster     *sandbox.Cluster // new, of AgentNodes nodes with gateways
	Provider    *AgentProvider
	ProviderURL string
	Direct      *http.Client // trusts ProviderURL
	People      int
	Rate        int // calls a second
	Duration    time.Duration
	Say         func(format string, args ...any)
}

func (a *Agents) idleTime() time.Duration  { return a.Duration / 8 }
func (a *Agents) warmUp() time.Duration    { return a.Duration / 2 }
func (a *Agents) checkTime() time.Duration { return a.Duration / 3 }

// agentRun is the state of one Run.
type agentRun struct {
	*Agents
	plan      *agentPlan
	admin     *client.Admin
	http      *http.Client
	keys      map[string]string       // secrets by team
	fail      context.CancelCauseFunc // ends the run
	sent      atomic.Int64
	refused   atomic.Int64
	undecided atomic.Int64
}

// Run measures. A call that is refused, or not decided in time, is counted, and any other failure ends the run.
func (a *Agents) Run(ctx context.Context) (*AgentsReport, error) {
	c := company.New(agentAccount, time.Time{}, company.Size{People: a.People})
	plan, err := planAgents(c.People, a.Rate, a.warmUp()+a.Duration+a.checkTime())
	if err != nil {
		return nil, err
	}
	measured := plan.between(a.warmUp(), a.warmUp()+a.Duration)
	if len(measured) == 0 {
		return nil, fmt.Errorf("no call begins in %v: raise --rate or --duration", a.Duration)
	}
	admin, err := client.NewAdmin(a.Cluster.Admins, a.Cluster.Token)
	if err != nil {
		return nil, err
	}
	defer admin.Close()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	transport := &http.Transport{
		MaxIdleConnsPerHost:   streamsPerRate * a.Rate,
		DisableCompression:    true,
		ResponseHeaderTimeout: time.Minute,
	}
	defer transport.CloseIdleConnections()
	caller := &http.Client{Transport: transport}
	r := &agentRun{Agents: a, plan: plan, admin: admin, http: caller, keys: map[string]string{}, fail: fail}

	a.Say("creating a company of %d people", a.People)
	if err := r.createCompany(ctx, c); err != nil {
		return nil, fmt.Errorf("creating the company: %w", err)
	}
	if err := r.recordEarlierSpend(ctx); err != nil {
		return nil, fmt.Errorf("recording the day's earlier spend: %w", err)
	}
	report := &AgentsReport{People: a.People, Teams: len(c.Teams), Rate: a.Rate, Seconds: a.Duration.Seconds()}
	report.Calls = describeCalls(measured)
	report.IdleProcessors = r.measureIdle(ctx)
	r.prime(ctx)
	r.load(ctx, measured, report)
	if err := context.Cause(ctx); err != nil {
		return nil, err
	}
	report.Sent, report.Refused, report.Undecided = r.sent.Load(), r.refused.Load(), r.undecided.Load()
	report.conclude()
	a.Say("reading the ledger")
	report.Books, err = r.awaitBooks(ctx)
	return report, err
}

// processorsDuring returns how many processors the nodes use while wait runs.
func (r *agentRun) processorsDuring(wait func()) float64 {
	began, before := time.Now(), clusterCPU(r.Cluster)
	wait()
	return float64(clusterCPU(r.Cluster)-before) / float64(time.Since(began))
}

func (r *agentRun) measureIdle(ctx context.Context) float64 {
	r.Say("measuring the idle nodes")
	pause.For(ctx, r.idleTime()/2) // they are still storing the company
	return r.processorsDuring(func() { pause.For(ctx, r.idleTime()) })
}

// prime sends the plan's priming calls as fast as they are answered. Here and below, a loop's only error is the
// context's, which Run returns.
func (r *agentRun) prime(ctx context.Context) {
	r.Say("showing the conversations to each gateway")
	atOnce := func(int) time.Duration { return 0 }
	for _, calls := range r.plan.priming {
		_, _ = openLoop(ctx, len(calls), primingCallers, sleepUntil, atOnce, func(_, i int, _ time.Time) { r.callGateway(ctx, calls[i]) })
	}
}

// load sends the plan's calls, and writes what it measures to report.
func (r *agentRun) load(ctx context.Context, measured []agentCall, report *AgentsReport) {
	from, to := r.warmUp(), r.warmUp()+r.Duration
	calls, through := r.plan.calls, NewLatency()
	var late Lateness
	var loops sync.WaitGroup
	r.Say("warming up for %v", from)
	r.Provider.paced.Store(true)
	began := time.Now()
	loops.Go(func() {
		offset := func(i int) time.Duration { return calls[i].at }
		late, _ = openLoop(ctx, len(calls), streamsPerRate*r.Rate, pace, offset, func(_, i int, intended time.Time) {
			firstByte, served := r.callGateway(ctx, calls[i])
			if served && calls[i].at >= from && calls[i].at < to {
				through.Record(firstByte.Sub(intended))
			}
		})
	})
	sleepUntil(ctx, began.Add(from))

	r.Say("measuring calls for %v", r.Duration)
	loops.Go(func() { report.Direct = r.timeDirectCalls(ctx, measured) })
	used, before := startUsage(), r.scrape(ctx)
	report.Processors = r.processorsDuring(func() { sleepUntil(ctx, began.Add(to)) })
	counted := r.scrape(ctx).since(before)
	report.EntriesPerCall = counted.entries / AgentNodes / float64(len(measured))
	report.LocalShare = counted.local / max(1, counted.decided)

	r.Say("measuring checks beside the calls")
	checks, checksLate := r.timeChecks(ctx, measured)
	report.Check = checks.Quantiles()
	report.Generator = used.stop(checksLate, checks.At(99))

	r.Provider.paced.Store(false) // the longest streams would take minutes
	loops.Wait()
	report.Through = through.Quantiles()
	report.Generator.Lateness.Starved += late.Starved
}

func (r *agentRun) scrape(ctx context.Context) locality {
	counted, err := scrapeLocality(ctx, r.Cluster.Admins)
	if err != nil {
		r.fail(err)
	}
	return counted
}

// timeDirectCalls sends some of the calls to the provider. They are spread evenly, so that none competes with its twin.
func (r *agentRun) timeDirectCalls(ctx context.Context, calls []agentCall) Quantiles {
	times, n := NewLatency(), (len(calls)+directEvery-1)/directEvery
	offset := func(i int) time.Duration { return r.Duration / time.Duration(n) * time.Duration(i) }
	_, _ = openLoop(ctx, n, probeWorkers, pace, offset, func(_, i int, intended time.Time) {
		got, err := calls[i*directEvery].send(ctx, r.Direct, r.ProviderURL, directKey, nil)
		switch {
		case err != nil:
			r.fail(fmt.Errorf("a direct call: %w", err))
		case got.status != http.StatusOK:
			r.fail(fmt.Errorf("a direct call: %s", got))
		default:
			times.Record(got.firstByte.Sub(intended))
		}
	})
	return times.Quantiles()
}

// timeChecks asks whether those who made the calls may make another, without reserving.
func (r *agentRun) timeChecks(ctx context.Context, calls []agentCall) (*Latency, Lateness) {
	times, n := NewLatency(), max(1, int(r.checkTime().Seconds()*checksASecond))
	offset := func(i int) time.Duration { return time.Second / checksASecond * time.Duration(i) }
	late, _ := openLoop(ctx, n, probeWorkers, pace, offset, func(_, i int, intended time.Time) {
		if err := r.check(ctx, calls[i%len(calls)]); err != nil {
			r.fail(fmt.Errorf("a check: %w", err))
		}
		times.Record(time.Since(intended))
	})
	return times, late
}

func (r *agentRun) check(ctx context.Context, c agentCall) error {
	body := fmt.Appendf(nil, `{"account":%q,"entities":[%q],"member":%q}`, agentAccount, c.by.Team, c.by.Email)
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, r.Cluster.Endpoints[c.node]+"/v1/check", bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Authorization", "Bearer "+r.Cluster.Token)
	got, err := timeResponse(r.http, req, nil)
	switch {
	case err != nil:
		return err
	case got.isUndecided():
		r.undecided.Add(1)
	case got.status != http.StatusOK:
		return fmt.Errorf("%s", got)
	}
	return nil
}

// callGateway makes a call, and reads its whole stream.
func (r *agentRun) callGateway(ctx context.Context, c agentCall) (firstByte time.Time, served bool) {
	r.sent.Add(1)
	got, err := c.send(ctx, r.http, r.Cluster.Gateways[c.node], r.keys[c.by.Team], func() { r.awaitStream(ctx, c) })
	switch {
	case err != nil:
		r.fail(fmt.Errorf("a call: %w", err))
	case got.status == http.StatusPaymentRequired || got.status == http.StatusTooManyRequests:
		r.refused.Add(1)
	case got.isUndecided():
		r.undecided.Add(1)
	case got.status != http.StatusOK || !bytes.Contains(got.body, []byte(c.api().lastWord)):
		r.fail(fmt.Errorf("a call did not complete: %s", got))
	default:
		served = true
	}
	return got.firstByte, served
}

// awaitStream waits until the provider has sent the call's stream, or as much of it as a socket surely holds.
func (r *agentRun) awaitStream(ctx context.Context, c agentCall) {
	const heldTokens, poll = 1_000, time.Second // about 45 KB
	left := time.Duration(min(c.by.day[c.turn].Output, heldTokens)) * tokenTime
	for left > 0 && r.Provider.paced.Load() && pause.For(ctx, min(left, poll)) {
		left -= poll
	}
}

func (c agentCall) send(ctx context.Context, h *http.Client, baseURL, key string, rest func()) (timedResponse, error) {
	req, err := c.request(ctx, baseURL, key)
	if err != nil {
		return timedResponse{}, err
	}
	return timeResponse(h, req, rest)
}

// timedResponse is a response that has been read to its end.
type timedResponse struct {
	status    int
	firstByte time.Time // of the body
	body      []byte
}

func (t timedResponse) isUndecided() bool {
	const overloaded = 529 // in Messages
	return t.status == http.StatusServiceUnavailable || t.status == overloaded
}

// String quotes the body's end, where a stream has its error.
func (t timedResponse) String() string {
	const quotedBytes = 500
	return fmt.Sprintf("status %d, ending with %q", t.status, t.body[max(0, len(t.body)-quotedBytes):])
}

// timeResponse rests after the first byte. The socket holds what arrives meanwhile, which saves a read for each event.
func timeResponse(h *http.Client, req *http.Request, rest func()) (timedResponse, error) {
	const maxResponse = 16 << 20
	resp, err := h.Do(req)
	if err != nil {
		return timedResponse{}, err
	}
	defer resp.Body.Close()
	var body bytes.Buffer
	if _, err := io.CopyN(&body, resp.Body, 1); err != nil {
		return timedResponse{}, fmt.Errorf("%s: %w", resp.Status, err)
	}
	firstByte := time.Now()
	if rest != nil && resp.StatusCode == http.StatusOK {
		rest()
	}
	_, err = body.ReadFrom(io.LimitReader(resp.Body, maxResponse))
	return timedResponse{resp.StatusCode, firstByte, body.Bytes()}, err
}
