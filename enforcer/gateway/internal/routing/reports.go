package routing

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/internal/modelcall/attempt"
)

// Bounds of the reports on providers.
const (
	reportEvery    = 2 * time.Second
	reportsAtOnce  = 100 // the cluster's bounds
	latencySamples = 32
)

type reportKey struct {
	account, provider string
	own               bool
	service           string
}

// ServiceOutcome is how a request to an MCP server, a guardrail's service or a sink has gone.
type ServiceOutcome struct {
	Account, Service, ID string // Service is as in nodeapi.ProviderReport
	Own                  bool
	Latency              time.Duration
	Cause                string // why the request has failed; empty: it has not
	Dropped              int    // records of a sink
}

// RecordService adds an outcome to the next report. A service has no alternative, so it is never paused.
func (h *Health) RecordService(o ServiceOutcome) {
	h.mu.Lock()
	defer h.mu.Unlock()
	as := attempt.Outcome{Account: o.Account, Provider: o.ID, Own: o.Own, Cause: o.Cause, Latency: o.Latency}
	h.report(o.Service, &as, o.Cause != "", time.Time{})
	if r := h.unsent[reportKey{o.Account, o.ID, o.Own, o.Service}]; r != nil {
		r.Dropped += int64(o.Dropped)
	}
}

// report adds an outcome to the next report. The caller holds mu.
func (h *Health) report(service string, o *attempt.Outcome, failed bool, pausedUntil time.Time) {
	key := reportKey{o.Account, o.Provider, o.Own, service}
	r := h.unsent[key]
	if r == nil {
		if len(h.unsent) >= maxTracked {
			return
		}
		r = &nodeapi.ProviderReport{Account: o.Account, Provider: o.Provider, Own: o.Own, Service: service}
		h.unsent[key] = r
	}
	r.Requests++
	r.Failing = failed
	r.PausedUntil = pausedUntil
	if failed || o.Lacks {
		r.Errors, r.Cause = r.Errors+1, o.Cause
	} else if len(r.LatenciesMS) < latencySamples {
		r.LatenciesMS = append(r.LatenciesMS, o.Latency.Milliseconds())
	} else if i := rand.Int64N(r.Requests - r.Errors); i < latencySamples { // each is as likely to be in the sample
		r.LatenciesMS[i] = o.Latency.Milliseconds()
	}
}

func (h *Health) sendReports(ctx context.Context) {
	for tick := time.Tick(reportEvery); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
		h.send(ctx, h.takeReports())
	}
}

func (h *Health) send(ctx context.Context, reports []nodeapi.ProviderReport) {
	for some := range slices.Chunk(reports, reportsAtOnce) {
		if h.cluster.ReportProviders(ctx, some) != nil {
			return
		}
	}
}

func (h *Health) takeReports() (all []nodeapi.ProviderReport) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, r := range h.unsent {
		all = append(all, *r)
	}
	clear(h.unsent)
	return all
}
