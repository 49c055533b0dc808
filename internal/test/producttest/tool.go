package producttest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/internal/test/producttest/oracle"
)

// toolPrices are what the MCP server bills for a call. Its tools have the names of models, whose budgets must not count them.
var toolPrices = map[string]int64{"large": 325_000, "small": 32_000, "free": 0}

// toolReplies are the values of the option reply. The server bills the first two.
var toolReplies = map[string]string{
	"result":         `"result":{"content":[]}`,
	"tool_error":     `"result":{"content":[],"isError":true}`,
	"input_required": `"result":{"resultType":"input_required","requestState":"1"}`,
	"error":          `"error":{"code":-32602,"message":"Invalid arguments"}`,
}

// MCPServers implements gateway.MCPServers.
func (services) MCPServers(string) []gateway.MCPServer {
	return []gateway.MCPServer{{ID: "tools", URL: "http://provider/mcp", Credential: providerKey, Prices: toolPrices}}
}

// serveTool answers a call of a tool with the reply that its arguments name.
func (p *provider) serveTool(w http.ResponseWriter, r *http.Request) {
	var call struct {
		Params struct {
			Name      string
			Arguments struct {
				Prompt, Reply string
				Stream        bool
			}
		}
	}
	if json.NewDecoder(r.Body).Decode(&call) != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	arguments, format := call.Params.Arguments, "%s"
	_, o := p.accept(providerRequest{Model: call.Params.Name, Messages: []struct{ Content string }{{arguments.Prompt}}})
	if arguments.Stream {
		format = "data: %s\n\n"
		w.Header().Set("Content-Type", "text/event-stream")
		fmt.Fprintf(w, format, `{"jsonrpc":"2.0","method":"notifications/progress","params":{"progress":1}}`)
		w.(http.Flusher).Flush()
	}
	time.Sleep(o.takes)
	fmt.Fprintf(w, format, `{"jsonrpc":"2.0","id":1,`+toolReplies[arguments.Reply]+`}`)
}

// toolCall is a call of an MCP tool through a gateway.
type toolCall struct{ *chat }

// callTool starts calls, and does not wait for them.
func (t *tenant) callTool(s step) {
	if !t.exists(s.args[1]) {
		return
	}
	for i := range s.number("times", 1) {
		c := toolCall{&chat{Call: newCall(fmt.Sprintf("%s.%d", s.args[0], i+1), s), t: t, gateway: t.gateways[s.text("gateway", "g1")], step: s, response: httptest.NewRecorder()}}
		c.prompt = t.provider.expect(&order{takes: s.duration("takes", 0)})
		t.toolCalls = append(t.toolCalls, c)
		t.addCall(c.Call)
		request := t.gatewayRequest(s, http.MethodPost, "/mcp/tools", object{"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": object{
			"name": s.args[2], "arguments": object{"prompt": c.prompt, "reply": s.text("reply", "result"), "stream": s.has("events")},
		}})
		request.Header.Set("Bursar-Metadata", "call="+c.Name)
		t.calls.Go(func() { c.send(request) })
	}
}

func (c toolCall) price() oracle.Usage {
	return oracle.Usage{Requests: 1, USD: toolPrices[c.step.args[2]]}
}

// bill copies the server's books. A call whose reply the gateway has not seen is charged, whatever that was.
func (c toolCall) bill() {
	books := c.t.provider.books(c.prompt, nil)
	if books.requests > 1 {
		c.t.fail(oracle.WrongLedger, "the MCP server got %s %d times", c.Name, books.requests)
	}
	billed := strings.Contains(toolReplies[c.step.text("reply", "result")], "content")
	if books.arrived != 0 && (billed || c.hungUp() || c.gateway.crashedIn(c.span)) {
		c.Bills[c.Name] = oracle.Bill{Least: c.price(), Most: c.price(), Optional: !billed}
	}
}

// complete tells the oracle what became of the call.
func (c toolCall) complete(lines []ledgerLine) {
	t, books := c.t, c.t.provider.books(c.prompt, nil)
	c.Admitted = t.lastCheck(c.span.From, cmp.Or(books.arrived, c.span.To))
	c.settles()
	if t.faults.During(c.Admitted) || c.mayHaveLeftItsCheck(books) {
		c.Orphan = &oracle.Hold{From: c.span.From, To: t.faults.DoneBy(c.Admitted.To + time.Minute), Total: c.price()}
	}
	life := oracle.Span{From: c.Admitted.From, To: c.Settled.To}
	switch {
	case books.arrived != 0:
		c.Holds = []oracle.Hold{{Span: life, Total: c.price()}}
		c.Unbound = len(lines) == 0 || lines[0].Reservation == "" || t.faults.During(c.Settled) || t.lostIn(life)
		if !t.lostIn(life) || t.lost.charged { // otherwise the operator has freed what it held
			c.Grants = []oracle.Grant{{Span: c.Admitted, Total: c.price()}}
		}
	case c.hungUp(), c.gateway.crashedIn(c.span):
	case c.response.Code == http.StatusServiceUnavailable && strings.Contains(c.response.Body.String(), `"id":null`):
		t.unavailable(c.Name, c.span, c.response.Body) // its key could not be checked, so its message was not read
	case c.response.Code != http.StatusUnauthorized && !strings.Contains(c.response.Body.String(), `"isError":true`):
		t.fail(oracle.WrongAnswer, "%s got %d %s, which its model cannot read", c.Name, c.response.Code, c.response.Body)
	case c.response.Header().Get(client.HeaderCode) == string(client.CodeUnavailable):
		t.unavailable(c.Name, c.span, c.response.Body)
	default:
		t.refusedByGateway(c.Call, c.span, c.price(), c.response)
	}
}
