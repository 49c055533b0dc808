package gateway

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/export"
)

// metrics are what an operator watches. No label comes from a request: models and keys are in the ledger.
type metrics struct {
	running    prometheus.Gauge
	masked     prometheus.Counter
	calls      *prometheus.CounterVec // by provider and status
	refused    *prometheus.CounterVec // by code
	first      *prometheus.HistogramVec
	tokens     *prometheus.CounterVec // by provider and capability
	uncertain  *prometheus.CounterVec // by provider and basis
	unclear    *prometheus.CounterVec // by provider
	overruns   *prometheus.CounterVec // by cause
	overrunUSD *prometheus.CounterVec // by cause
	hangups    *prometheus.CounterVec
	untold     *prometheus.CounterVec // by why
	lacked     *prometheus.CounterVec // by resource
	toolCalls  *prometheus.CounterVec // by server and result
	scans      *prometheus.CounterVec // by direction and result
	scanTime   prometheus.Histogram
	all        []prometheus.Collector
}

func newMetrics() *metrics {
	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Name: "bursar_gateway_" + name, Help: help}, labels)
	}
	m := &metrics{
		running:    prometheus.NewGauge(prometheus.GaugeOpts{Name: "bursar_gateway_calls_running", Help: "Calls in progress at providers."}),
		masked:     prometheus.NewCounter(prometheus.CounterOpts{Name: "bursar_gateway_masked_secrets_total", Help: "Bursar keys and tokens that were masked in request bodies."}),
		calls:      counter("calls_total", "Provider responses by status; 0: no response.", "provider", "status"),
		refused:    counter("refusals_total", "Calls that the gateway refused, by Bursar's code.", "code"),
		tokens:     counter("tokens_total", "Tokens used by finished calls.", "provider", "capability"),
		uncertain:  counter("usage_missing_total", "Calls whose provider reported no usage, by basis: counted (estimated) or held (the reserved amount).", "provider", "basis"),
		unclear:    counter("uncertain_total", "Calls whose response had something billable that the gateway does not understand.", "provider"),
		untold:     counter("untold_total", "Calls that could not be delivered to a log export (sink).", "why"),
		lacked:     counter("overloads_total", "Requests refused because the gateway lacked a resource: memory or websockets (the account's share), journal or sockets.", "resource"),
		overruns:   counter("overruns_total", "Calls that cost more than they had reserved, by cause: input, output, tools or price.", "cause"),
		overrunUSD: counter("overrun_dollars_total", "Dollars by which calls exceeded their reservations, by cause.", "cause"),
		hangups:    counter("hangups_total", "Responses whose client disconnected before the end.", "provider"),
		toolCalls:  counter("tool_calls_total", "Allowed calls of MCP tools, by result: completed, tool_error, input_required, rejected, not_sent, discarded or unknown.", "server", "result"),
		scans:      counter("guardrail_scans_total", "Scans by guardrails, by direction (request, response) and result: passed, masked, blocked, observed, failed or failed_open.", "direction", "result"),
		scanTime: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "bursar_gateway_guardrail_seconds", Help: "Time that one guardrail takes for a request, a response or a part of a stream.",
			Buckets: []float64{.001, .01, .05, .1, .25, .5, 1, 2.5, 5, 10, 30},
		}),
		first: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "bursar_gateway_first_byte_seconds", Help: "Time from a call's admission to the start of its response.",
			Buckets: []float64{.01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60, 120},
		}, []string{"provider"}),
	}
	m.all = []prometheus.Collector{m.running, m.masked, m.calls, m.refused, m.tokens, m.uncertain, m.unclear, m.overruns, m.overrunUSD, m.hangups, m.untold, m.lacked, m.toolCalls, m.first, m.scans, m.scanTime}
	return m
}

// Describe implements prometheus.Collector.
func (m *metrics) Describe(to chan<- *prometheus.Desc) {
	for _, c := range m.all {
		c.Describe(to)
	}
}

// Collect implements prometheus.Collector.
func (m *metrics) Collect(to chan<- prometheus.Metric) {
	for _, c := range m.all {
		c.Collect(to)
	}
}

// ownLabel stands for all providers of accounts' own. /metrics needs no token, and an account chooses their ids:
// they could tell of it, add series without bound, or count its failures as those of a provider of the cluster.
const ownLabel = "(own)"

// providerLabel names a provider in metrics.
func providerLabel(id string, own bool) string {
	if own {
		return ownLabel
	}
	return id
}

func (m *metrics) settled(e client.Event) {
	if e.Metadata[metadataProvider] == "" {
		return // the call was never made
	}
	provider := providerLabel(e.Metadata[metadataProvider], e.Metadata[metadataScope] == ownScope)
	total := export.TotalUsage(e.Usage, e.Parts)
	for _, capability := range []string{"input_tokens", "cached_tokens", "output_tokens"} {
		m.tokens.WithLabelValues(provider, capability).Add(float64(total[capability]))
	}
	if slices.ContainsFunc(e.Uncertain, func(reason string) bool { return reason != "usage.estimated" }) { // that has its own counter
		m.unclear.WithLabelValues(provider).Inc()
	}
	if o, found := client.OverrunOf(e.Metadata); found {
		m.overruns.WithLabelValues(o.Cause).Inc()
		m.overrunUSD.WithLabelValues(o.Cause).Add(float64(o.USD) / 1e9)
	}
	if e.Basis != client.BasisTold {
		m.uncertain.WithLabelValues(provider, e.Basis).Inc()
	}
}
