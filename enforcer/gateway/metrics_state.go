package gateway

import (
	"cmp"
	"net/http"
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/guardrail"
)

// stateMetrics returns the gauges that are read at each scrape.
func (g *Gateway) stateMetrics() []prometheus.Collector {
	gauge := func(name, help string, f func() float64) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "bursar_gateway_" + name, Help: help}, f)
	}
	all := []prometheus.Collector{
		gauge("ready", "1 if /readyz returns 200.", func() float64 {
			if g.ready() != nil {
				return 0
			}
			return 1
		}),
		gauge("body_memory_bytes", "Memory that large requests and responses take, of 512 MiB, or less under a memory limit.", func() float64 { return float64(g.bodies.Used()) }),
		gauge("clock_offset_seconds", "How far the gateway's clock is at least ahead of the nodes'.", func() float64 { return g.nodes.health().ClockAhead.Seconds() }),
	}
	if g.standby != nil {
		all = append(all, g.standby.calls, gauge("fail_open_remaining_usd", "What calls without a decision may still cost, in dollars.", g.standby.remaining))
	}
	return all
}

// refusalCodes are the series of refusals that exist from the start, so that the first one shows as an increase.
var refusalCodes = []client.Code{
	client.CodeBudgetExhausted, client.CodeExceedsLimit, client.CodeRateLimited, client.CodeUnavailable, client.CodeKeyUnknown,
	client.CodeKeyRevoked, client.CodeKeyExpired, client.CodeKeyDisabled, client.CodeAccountFrozen, client.CodeEntityArchived,
	client.CodeTierBlocked, client.CodeEntityUnknown,
	client.CodeModelBlocked, client.CodeModelUnpriced, client.CodeToolBlocked, client.CodeIPBlocked, client.CodeMemberBlocked, client.CodeEntityBlocked, client.CodeProviderBlocked,
	client.CodeGuardrailBlocked, client.CodeGuardrailUnavailable, client.CodeGuardrailUnsupported,
}

// ownCodes name the refusals that no node has made, by their status.
var ownCodes = map[int]string{
	http.StatusBadRequest: "invalid_request", http.StatusNotFound: "not_found",
	http.StatusRequestEntityTooLarge: "request_too_large", http.StatusBadGateway: "provider_unavailable",
}

func (m *metrics) expectRefusals() {
	for _, code := range refusalCodes {
		m.refused.WithLabelValues(string(code))
	}
	for _, own := range []*gatewayError{errMemory, errJournal, errSockets, errTooManySockets} {
		m.lacked.WithLabelValues(own.lacks)
	}
	for _, d := range []guardrail.Direction{guardrail.Request, guardrail.Response} {
		for _, result := range []guardrail.Result{guardrail.Blocked, guardrail.Failed, guardrail.FailedOpen} {
			m.scans.WithLabelValues(string(d), string(result))
		}
	}
	for _, code := range ownCodes {
		m.refused.WithLabelValues(code)
	}
}

func (m *metrics) refusal(resp *http.Response) {
	m.refused.WithLabelValues(cmp.Or(resp.Header.Get(client.HeaderCode), ownCodes[resp.StatusCode], "http_"+strconv.Itoa(resp.StatusCode))).Inc()
}
