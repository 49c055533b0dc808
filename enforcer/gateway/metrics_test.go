package gateway

import (
	"maps"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

func TestMetricsNameOnlyTheClustersProviders(t *testing.T) {
	t.Parallel()
	for own, want := range map[bool]string{false: "open", true: "(own)"} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, dollar, says(chatReply, "m", ""), func(p *Provider) { p.Own = own })
			r.post("/v1/chat/completions", `{"model":"m",`+hello+`}`)
			r.node.lines(t, 1)

			registry := prometheus.NewRegistry()
			registry.MustRegister(r.gateway.metrics)
			families, err := registry.Gather()
			if err != nil {
				t.Fatal(err)
			}
			named := map[string]string{}
			for _, family := range families {
				for _, m := range family.GetMetric() {
					for _, label := range m.GetLabel() {
						if label.GetName() == "provider" {
							named[family.GetName()] = label.GetValue()
						}
					}
				}
			}
			if all := map[string]string{"bursar_gateway_calls_total": want, "bursar_gateway_tokens_total": want, "bursar_gateway_first_byte_seconds": want}; !maps.Equal(named, all) {
				t.Errorf("own %v: %v, want %v", own, named, all)
			}
		})
	}
}
