package producttest

import (
	"fmt"
	"net/http"
	"net/http/httptest"

	"github.com/bursar-dev/bursar/internal/test/producttest/oracle"
)

// batch is a Message Batch through a gateway.
type batch struct {
	*oracle.Call
	t        *tenant
	step     step
	prompt   string
	response *httptest.ResponseRecorder
	running  bool
}

func (b *batch) request(method, path string, body any) *httptest.ResponseRecorder {
	request := b.t.gatewayRequest(b.step, method, "/v1/messages/batches"+path, body)
	request.Header.Set("Anthropic-Version", "2023-06-01")
	return b.t.serve(b.t.gateways[b.step.text("gateway", "g1")], request, nil)
}

func (t *tenant) submitBatch(s step) {
	if !t.exists(s.args[1]) {
		return
	}
	if t.guarded {
		t.submitGuardedBatch(s)
		return
	}
	b := &batch{Call: newCall(s.args[0], s), t: t, step: s, prompt: t.provider.expect(&order{})}
	named(b.Call, s.args[2])
	b.Batch, t.batches = true, append(t.batches, b)
	t.addCall(b.Call)
	var requests []object
	for i := range s.number("times", 1) {
		params := object{"model": s.args[2], "max_tokens": answerTokens, "messages": messages(b.prompt)}
		requests = append(requests, object{"custom_id": fmt.Sprintf("%s-%d", b.Name, i+1), "params": params})
	}
	b.Admitted = t.timed(func() { b.response = b.request(http.MethodPost, "", object{"requests": requests}) })
	b.running = t.provider.books(b.prompt, nil).arrived != 0
}

// finishBatch has the provider end a batch, and its owner ask for it.
func (t *tenant) finishBatch(s step) {
	for _, b := range t.batches {
		if b.Name != s.args[0] || !b.running {
			continue
		}
		b.running, b.Settled.From = false, t.now()
		each := oracle.Usage{Requests: 1, Input: promptTokens, Output: answerTokens}
		for _, id := range t.provider.books(b.prompt, func(o *order) { o.ended = true }).results {
			b.Bills[id] = oracle.Bill{Least: each, Most: each}
		}
		b.request(http.MethodGet, "/msgbatch_"+b.prompt, nil)
	}
}

func (t *tenant) finishBatches() {
	for _, b := range t.batches {
		t.finishBatch(newStep("finish", b.Name))
	}
}

// complete tells the oracle what became of the batch. Only the ledger says when the gateway has collected it.
func (b *batch) complete(lines map[string][]ledgerLine) {
	t, n := b.t, b.step.number("times", 1)
	most := oracle.Usage{Requests: n, Input: n * mostPromptTokens, Output: n * answerTokens}
	b.Settled.To = max(b.Settled.From, b.Admitted.To)
	for id := range b.Bills {
		for _, l := range lines[id] {
			b.Settled.To = max(b.Settled.To, l.SettledAt.Sub(t.midnight)+decisionTime)
		}
	}
	b.Holds = []oracle.Hold{{From: b.Admitted.From, To: t.faults.DoneBy(b.Settled.To), Total: most}}
	if t.faults.During(b.Admitted) {
		b.Orphan = &oracle.Hold{From: b.Admitted.From, To: oracle.Never, Total: most}
	}
	if len(b.Bills) == 0 {
		t.refusedByGateway(b.Call, b.Admitted, most, b.response)
		return
	}
	b.Grants = []oracle.Grant{{Span: b.Admitted, Total: most}}
	b.Unbound = !t.Governs(b.Call)
}
