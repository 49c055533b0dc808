package providers

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/internal/message"
)

// Bounds of a test call.
const (
	trialTimeout   = 25 * time.Second // less than clients wait for a write
	trialTokens    = 64
	maxTrialAnswer = 1 << 20 // bytes
	maxTrialValues = 10_000  // in its JSON
)

// The console may call no other origin than its own, so the control plane makes its test call. The route
// needs account:write because the call may come from a node's address, which a policy might not expect.
func (h *Handlers) gatewayTestRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/accounts/{account}/gateway/test", ID: "test-gateway", Tag: "providers",
		Summary: "Send one short prompt through the gateway with an API key; the call is checked, billed and recorded like any other", Reach: api.OfAccount, Needs: "account:write"}, h.testGateway)
}

type testGatewayInput struct {
	Account string `path:"account"`
	Body    client.GatewayTrial
}

func (h *Handlers) testGateway(ctx context.Context, in *testGatewayInput) (*api.Response[client.GatewayTest], error) {
	index, err := h.View(func(v *fsm.View) error {
		if who, ok := api.KeyCaller(v, in.Body.Key); !ok || who.In(in.Account) == nil {
			return api.InvalidField("key", "This is not an active API key of %s. Use another key.", message.Account(in.Account))
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	end, err := h.trials.begin(in.Account)
	if err != nil {
		return nil, err
	}
	defer end()
	ctx, cancel := context.WithTimeout(ctx, trialTimeout)
	defer cancel()
	resp, err := h.callGateway(ctx, &in.Body)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(resp.Body, maxTrialAnswer)) // the status says enough without it
	return &api.Response[client.GatewayTest]{Index: index, Body: client.GatewayTest{
		OK: resp.StatusCode == http.StatusOK, Status: resp.StatusCode, Code: resp.Header.Get(client.HeaderCode), Text: api.Shown(textOfReply(body)),
		Event: resp.Header.Get(client.HeaderEvent), CostUSD: resp.Header.Get(client.HeaderCost),
	}}, nil
}

// callGateway calls the gateway that --gateway-url names, unless this node has one of its own.
func (h *Handlers) callGateway(ctx context.Context, t *client.GatewayTrial) (*http.Response, error) {
	path, limit := "/v1/chat/completions", "max_completion_tokens"
	if t.API == "anthropic" {
		path, limit = "/v1/messages", "max_tokens"
	}
	body, err := json.Marshal(map[string]any{"model": t.Model, limit: trialTokens, "messages": []map[string]string{{"role": "user", "content": "Say hello in one short sentence."}}})
	if err != nil {
		return nil, err
	}
	transport, base := h.Outside().Gateway, "http://gateway"
	if transport == nil {
		transport, base = http.DefaultTransport, h.Outside().GatewayURL // the operator's choice, so it may be private
	}
	if base == "" {
		return nil, api.Conflict("No gateway is running. Ask your operator to start the nodes with --gateway-addr, or to name a separate gateway with --gateway-url.")
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, base+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.RemoteAddr = api.BrowserOf(ctx).Request().RemoteAddr
	r.Header.Set("Content-Type", api.TypeJSON)
	r.Header.Set("Authorization", "Bearer "+t.Key)
	if t.API == "anthropic" {
		r.Header.Set("Anthropic-Version", "2023-06-01")
	}
	resp, err := transport.RoundTrip(r)
	if err == nil {
		return resp, nil
	}
	p := api.Conflict("This node cannot reach the gateway at %s. Ask your operator to check that it is running, and that --gateway-url is right.", h.Outside().GatewayURL)
	if ctx.Err() != nil {
		p = api.Conflict("The test call timed out after %v. It may still finish, so check the ledger for it before you retry.", trialTimeout)
	}
	return nil, p.WithCause(err)
}

// textOfReply returns the reply or the error's message in a response of either API, or "".
func textOfReply(body []byte) string {
	var r struct {
		Error   struct{ Message string }
		Choices []struct{ Message struct{ Content string } }
		Content []struct{ Text string }
	}
	if bytes.Count(body, []byte(",")) <= maxTrialValues {
		_ = json.Unmarshal(body, &r) // whatever could be read is used
	}
	text := r.Error.Message
	for _, c := range r.Choices {
		text = cmp.Or(text, c.Message.Content)
	}
	for _, c := range r.Content {
		text = cmp.Or(text, c.Text)
	}
	return text
}
