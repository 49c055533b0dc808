package gateway

import (
	"net/http"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
	"github.com/bursar-dev/bursar/internal/seller"
)

func TestAGuardrailForSomeProvidersScansEveryCallThatMayReachThem(t *testing.T) {
	t.Parallel()
	r := newRig(t, 0, demo.Options{}, nil)
	inhouse := r.gateway.opts.Providers.Providers("")[0]
	vendor := inhouse
	inhouse.ID, inhouse.Models = "inhouse", []string{"private", "shared", "large"}
	vendor.ID, vendor.Models, vendor.Aliases, vendor.Priority = "vendor", []string{"public", "shared"}, map[string]string{"smart": "public"}, 1
	r.gateway.opts.Providers = Fixed{inhouse, vendor}
	r.guard(client.Guardrail{Providers: []string{"vendor"}}, &scanner{blocks: "merger"})
	r.node.set(func(n *node) { n.fallbacks = map[string]string{"large": "public"} })
	expect := func(model string, blocked bool) {
		status, h, body := r.post("/v1/chat/completions", `{"model":"`+model+`","max_tokens":5,"messages":[{"role":"user","content":"the merger"}]}`)
		if got := h.Get(client.HeaderCode) == string(client.CodeGuardrailBlocked); got != blocked || !blocked && status != http.StatusOK {
			t.Errorf("%s: %d %s; blocked should be %v", model, status, body, blocked)
		}
	}
	for model, blocked := range map[string]bool{"private": false, "public": true, "smart": true, "shared": true, "large": true} {
		expect(model, blocked)
	}
	r.guard(client.Guardrail{Providers: []string{"misspelled"}}, &scanner{blocks: "merger"})
	expect("private", true)
}

// Three hosts may have an unlisted model, and a policy blocks the first. The call goes to the second, with the third as its spare.
func TestGuardrailsSeeTheRoutesThatABlockedProviderLeaves(t *testing.T) {
	t.Parallel()
	r := newRig(t, 0, demo.Options{}, nil)
	var hosts Fixed
	var listing seller.Listing
	for i, id := range []string{"groq", "cerebras", "together"} {
		p := r.gateway.opts.Providers.Providers("")[0]
		p.ID, p.Preset, p.Models, p.Priority = id, id, nil, i
		hosts = append(hosts, p)
		listing.Models = append(listing.Models, seller.Model{Seller: id, Name: "llama-3.3-70b"})
	}
	r.gateway.opts.Providers = hosts
	r.gateway.sellers.directory.Store(seller.NewDirectory(listing))
	r.gateway.sellers.answered = true
	r.node.set(func(n *node) { n.shuns = "groq" })
	const request = `{"model":"birch-2-8b","max_tokens":5,"messages":[{"role":"user","content":"the merger"}]}`

	r.guard(client.Guardrail{Providers: []string{"together"}}, &scanner{blocks: "merger"})
	if status, h, body := r.post("/v1/chat/completions", request); h.Get(client.HeaderCode) != string(client.CodeGuardrailBlocked) {
		t.Errorf("the spare's guardrail did not block the call: %d %s", status, body)
	}
	r.guard(client.Guardrail{}, &scanner{masks: "merger"})
	if status, _, body := r.post("/v1/chat/completions", request); status != http.StatusOK {
		t.Errorf("a masked call lost its provider: %d %s", status, body)
	}
}
