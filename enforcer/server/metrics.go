package server

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// metrics holds the data plane's figures. Counters with labels are looked up once, here. Figures of
// the outbox, the journal and the reservations are read when they are asked for.
type metrics struct {
	e *enforcer.Enforcer

	checks  map[enforcer.Code]prometheus.Counter
	latency prometheus.Histogram

	refusedCalls atomic.Uint64 // ingests refused because too many were being answered

	events   [3]prometheus.Counter         // by eventOutcome
	rejects  map[string]prometheus.Counter // by code
	problems map[string]prometheus.Counter
	all      []prometheus.Collector
}

// The outcomes by which ingested events are counted.
const (
	eventAccepted = iota
	eventDuplicate
	eventRejected
)

var (
	descSlow       = describe("checks_slow_total", "Admissions that could not be decided from this node's memory, by the slowest thing that they needed: an entry of the log for their reservation (drawn), or any other answer of another node (waited).", "path")
	descLocal      = describe("checks_local_total", "Admissions decided from this node's memory. A gateway's checks and growths before it sends a call are one admission.")
	descAsks       = describe("lease_asks_total", "Times this node asked for more of a budget.")
	descReleases   = describe("lease_releases_total", "Times this node gave part of a budget back.")
	descExpired    = describe("reservations_expired_total", "Reservations that expired.")
	descLapsed     = describe("reservations_lapsed_total", "Reservations that expired unsettled, and whose reserved amounts were recorded (on_expiry).")
	descGrown      = describe("reservations_grown_total", "Times that a reservation's amount was increased.")
	descOverspent  = describe("overspent_total", "What events recorded here were charged beyond hard limits, summed over budgets, in the capability's smallest unit, by cause: input, output, tools, price, unreserved, silent_node or other.", "capability", "cause")
	descUncertain  = describe("ingest_uncertain_total", "Events recorded here whose cost may be wrong: something in their usage or their price is not understood.")
	descEstimated  = describe("ingest_estimated_total", "Events recorded here that are uncertain only because their usage is an estimate, as of an abandoned stream. They are not in ingest_uncertain_total.")
	descUnpriced   = describe("ingest_unpriced_total", "Events recorded here whose model, or some of whose usage, has no price.")
	descUnattr     = describe("ingest_unattributed_total", "Unattributed events recorded here: none of their entities exists, so they are charged to the account's root.")
	descObserved   = describe("policy_observed_total", "Times that an observed limit or policy would have refused a check, by code; /v1/accounts/{account}/refusals lists the latest.", "code")
	descBudgets    = describe("lease_budgets", "Budgets that this node tracks, by state: leased, low and decided through the log (held_elsewhere), or not_leased. The state held is always 0.", "state")
	descLive       = describe("reservations_live", "Open reservations on this node.")
	descOutbox     = describe("outbox_events", "Accepted events that are not settled yet.")
	descOutboxSize = describe("outbox_bytes", "Encoded size of the accepted events that are not settled yet.")
	descOutboxAge  = describe("outbox_age_seconds", "Age of the oldest accepted event that is not settled yet.")
	descOutboxMay  = describe("outbox_events_allowed", "Accepted events that may wait to be settled before ingest returns 429: as many as are settled in half a second; without a leader, as many as the outbox holds.")
	descRefused    = describe("ingest_refused_total", "Ingest requests refused with 429, by the limit reached: backlog (outbox_events_allowed), outbox (its size), calls (concurrent ingests).", "cause")
	descWrites     = describe("journal_writes_total", "Writes to the reservation journal.")
	descRecords    = describe("journal_records_total", "Records written to the reservation journal.")
	descErrors     = describe("journal_errors_total", "Failed writes of the reservation journal.")
	descReady      = describe("ready", "1 while this node can serve checks.")
)

func describe(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("bursar_"+name, help, labels, nil)
}

// checkBuckets range from a local decision (tens of microseconds) to one that waited for nearly as
// long as checks do by default.
var checkBuckets = []float64{
	25e-6, 50e-6, 100e-6, 200e-6, 400e-6, 800e-6, 1.6e-3, 3.2e-3, 6.4e-3, 12.8e-3, 25.6e-3, 51.2e-3, 102.4e-3, 204.8e-3, 409.6e-3, 819.2e-3,
}

func newMetrics(e *enforcer.Enforcer) *metrics {
	checks := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "bursar_checks_total", Help: "Checks decided, by code.",
	}, []string{"code"})
	events := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "bursar_ingest_events_total", Help: "Events ingested, by outcome.",
	}, []string{"outcome"})
	rejects := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "bursar_ingest_rejected_total", Help: "Events rejected, by code; /v1/accounts/{account}/rejected lists the latest.",
	}, []string{"code"})
	problems := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "bursar_problems_total", Help: "Data plane requests that failed, by code.",
	}, []string{"code"})
	m := &metrics{
		e: e, checks: make(map[enforcer.Code]prometheus.Counter), problems: make(map[string]prometheus.Counter), rejects: make(map[string]prometheus.Counter),
		latency: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "bursar_check_seconds", Help: "Time to decide a check, without reading and writing the connection.",
			Buckets: checkBuckets,
		}),
	}
	for _, code := range []enforcer.Code{
		enforcer.CodeOK, enforcer.CodeUngoverned, enforcer.CodeBudgetExhausted, enforcer.CodeExceedsLimit, enforcer.CodeKeyUnknown,
		enforcer.CodeKeyRevoked, enforcer.CodeKeyExpired, enforcer.CodeKeyDisabled,
		enforcer.CodeTierBlocked,
		enforcer.CodeModelBlocked, enforcer.CodeModelUnpriced, enforcer.CodeToolBlocked, enforcer.CodeIPBlocked, enforcer.CodeMemberBlocked, enforcer.CodeEntityBlocked, enforcer.CodeProviderBlocked, enforcer.CodeRateLimited,
		enforcer.CodeAccountFrozen, enforcer.CodeEntityArchived, enforcer.CodeEntityUnknown, enforcer.CodeTooManySubjects, codeUnavailable,
	} {
		m.checks[code] = checks.WithLabelValues(string(code))
	}
	for i, outcome := range []string{eventAccepted: "accepted", eventDuplicate: "duplicate", eventRejected: "rejected"} {
		m.events[i] = events.WithLabelValues(outcome)
	}
	for _, code := range enforcer.RejectCodes {
		m.rejects[code] = rejects.WithLabelValues(code)
	}
	for code := range problemStatus {
		m.problems[code] = problems.WithLabelValues(code)
	}
	m.all = []prometheus.Collector{checks, m.latency, events, rejects, problems}
	return m
}

// checked counts a decided check.
func (m *metrics) checked(code enforcer.Code, took time.Duration) {
	if c := m.checks[code]; c != nil {
		c.Inc()
	}
	m.latency.Observe(took.Seconds())
}

// rejected counts a rejected event.
func (m *metrics) rejected(code string) {
	if c := m.rejects[code]; c != nil {
		c.Inc()
	}
}

// ingested counts the items of an ingest and returns how many of them were rejected.
func (m *metrics) ingested(items []enforcer.IngestItem) (rejected int) {
	var n [len(m.events)]int
	for i := range items {
		switch {
		case items[i].Code != "":
			n[eventRejected]++
			m.rejected(items[i].Code)
		case items[i].Outcome == schema.Duplicate:
			n[eventDuplicate]++
		default:
			n[eventAccepted]++
		}
	}
	for i, c := range m.events {
		c.Add(float64(n[i]))
	}
	return n[eventRejected]
}

func (m *metrics) problem(code string) {
	if c := m.problems[code]; c != nil {
		c.Inc()
	}
}

// Describe implements prometheus.Collector.
func (m *metrics) Describe(out chan<- *prometheus.Desc) {
	for _, c := range m.all {
		c.Describe(out)
	}
	for _, d := range []*prometheus.Desc{descSlow, descLocal, descAsks, descReleases, descExpired, descGrown, descLapsed, descOverspent, descUnpriced, descUncertain, descEstimated, descUnattr,
		descObserved, descBudgets, descLive, descOutbox, descOutboxSize, descOutboxAge, descOutboxMay, descRefused,
		descWrites, descRecords, descErrors, descReady} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (m *metrics) Collect(out chan<- prometheus.Metric) {
	for _, c := range m.all {
		c.Collect(out)
	}
	gauge := func(d *prometheus.Desc, v float64) {
		out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v)
	}
	counter := func(d *prometheus.Desc, v uint64, labels ...string) {
		out <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(v), labels...)
	}
	stats := m.e.Stats()
	local, waited, drawn := m.e.Admissions()
	counter(descSlow, waited, "waited")
	counter(descSlow, drawn, "drawn")
	counter(descLocal, local)
	counter(descAsks, stats.Asks.Load())
	counter(descReleases, stats.Releases.Load())
	counter(descExpired, stats.Expired.Load())
	counter(descGrown, stats.Grown.Load())
	counter(descLapsed, stats.Lapsed.Load())
	counter(descUnpriced, stats.Unpriced.Load())
	counter(descUncertain, stats.Uncertain.Load())
	counter(descEstimated, stats.Estimated.Load())
	counter(descUnattr, stats.Unattributed.Load())
	for code, times := range m.e.Observed() {
		counter(descObserved, times, string(code))
	}
	for of, amount := range m.e.Overspent() {
		out <- prometheus.MustNewConstMetric(descOverspent, prometheus.CounterValue, amount, of.Capability, of.Cause)
	}
	f := m.e.Figures()
	for state, n := range f.Budgets {
		out <- prometheus.MustNewConstMetric(descBudgets, prometheus.GaugeValue, float64(n), state)
	}
	gauge(descLive, float64(f.Reservations))
	gauge(descOutbox, float64(f.OutboxEvents))
	gauge(descOutboxSize, float64(f.OutboxBytes))
	gauge(descOutboxAge, f.OutboxAge.Seconds())
	gauge(descOutboxMay, float64(f.OutboxAllowed))
	counter(descRefused, f.RefusedBacklog, "backlog")
	counter(descRefused, f.RefusedFull, "outbox")
	counter(descRefused, m.refusedCalls.Load(), "calls")
	counter(descWrites, f.JournalWrites)
	counter(descRecords, f.JournalRecords)
	counter(descErrors, f.JournalErrors)
	ready := 0.0
	if m.e.Health() == nil {
		ready = 1
	}
	gauge(descReady, ready)
}
