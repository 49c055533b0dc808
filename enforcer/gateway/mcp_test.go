package gateway

import (
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/mcp"
)

const (
	toolKey    = "tool-server-key"
	toolCall   = `{"jsonrpc":"2.0", "id":7, "method":"tools/call", "params":{"name":"search","arguments":{"q":"PROMPT"}}}`
	toolsList  = `{"jsonrpc":"2.0","id":7,"method":"tools/list"}`
	toolAnswer = `{"jsonrpc":"2.0","id":7,"result":{"content":[{"type":"text","text":"Found 4111"}]}}`
	progress   = `{"jsonrpc":"2.0","method":"notifications/progress"}`
)

type withMCPServer struct {
	Fixed
	server     MCPServer
	guardrails []client.Guardrail
}

func (w *withMCPServer) MCPServers(string) []MCPServer        { return []MCPServer{w.server} }
func (w *withMCPServer) Guardrails(string) []client.Guardrail { return w.guardrails }

func withSearch(providers Fixed, url string) *withMCPServer {
	return &withMCPServer{Fixed: providers, server: MCPServer{SessionKey: []byte("k"), MCPServer: client.MCPServer{
		ID: "exa", URL: url, Credential: toolKey, Prices: map[string]int64{"search": cent},
	}}}
}

// mcpRig is a rig with the MCP server exa, whose tool search costs a cent, and a budget of two.
type mcpRig struct {
	*rig
	*withMCPServer

	mu     sync.Mutex
	heard  []*http.Request
	bodies []string
}

func withMCP(t *testing.T, server http.HandlerFunc, test func(r *mcpRig)) {
	inVirtualTime(t, func(t *testing.T, on network) {
		transport := new(http.Transport)
		on.join(transport)
		r := &mcpRig{rig: &rig{T: t, on: on, http: &http.Client{Transport: transport}, node: newNode(t, on, 0)}}
		r.node.inDollars(2 * cent)
		r.withMCPServer = withSearch(nil, on.serve(t, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			body, _ := io.ReadAll(q.Body)
			r.mu.Lock()
			r.heard, r.bodies = append(r.heard, q), append(r.bodies, string(body))
			r.mu.Unlock()
			server(w, q)
		})))
		r.open(t.TempDir(), r.withMCPServer)
		test(r)
	})
}

func (r *mcpRig) send(message string, more ...string) (int, http.Header, string) {
	r.Helper()
	return r.post("/mcp/exa", message, append([]string{"Content-Type", "application/json"}, more...)...)
}

func (r *mcpRig) requests() ([]*http.Request, []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.heard), slices.Clone(r.bodies)
}

// ledger returns the lines once nothing is reserved any more.
func (r *mcpRig) ledger() []client.Event {
	r.Helper()
	time.Sleep(5 * time.Second)
	return r.node.lines(r.T, 0)
}

func replying(status int, message string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		io.WriteString(w, message)
	}
}

// streaming sends a message each minute, and then waits for the gateway to leave if it is to hang.
func streaming(hangs bool, messages ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, q *http.Request) {
		w.Header().Set("Content-Type", "text/event-stream; charset=utf-8")
		for _, m := range messages {
			time.Sleep(time.Minute)
			fmt.Fprintf(w, "event: message\r\ndata: %s\r\n\r\n", m)
			w.(http.Flusher).Flush()
		}
		if hangs {
			<-q.Context().Done()
		}
	}
}

func TestAToolCallIsSentOnceAndChargedUnlessItCertainlyFailed(t *testing.T) {
	t.Parallel()
	const free, charged, uncertain = "free", "charged", "uncertain"
	const toolError, rpcError = `{"id":7,"result":{"isError":true}}`, `{"id":7,"error":{"code":-32602,"message":"bad key ` + toolKey + `"}}`
	for name, c := range map[string]struct {
		server     http.HandlerFunc
		freeErrors bool
		status     int
		says, line string
	}{
		"result":              {replying(200, toolAnswer), false, 200, toolAnswer, charged},
		"result with the key": {replying(200, `{"id":7,"result":{"echo":"Bearer `+toolKey+`"}}`), false, 200, "Bearer …", charged},
		"long stream":         {streaming(true, progress, `{"id":8,"error":{}}`, progress, toolAnswer), false, 200, "event: message\ndata: " + toolAnswer + "\n\n", charged},
		"id as a string":      {replying(200, `{"id":"7","result":{}}`), false, 200, `"result"`, charged},
		"every member":        {replying(200, `{"id":7,"method":null,"error":null,"result":{}}`), false, 200, `"result"`, charged},
		"result in a list":    {replying(200, "\ufeff["+progress+","+toolAnswer+"]"), false, 200, toolAnswer, charged},
		"heartbeats":          {streaming(true, `{"type":"pulse"}`, "ping", toolAnswer), false, 200, toolAnswer, charged},
		"repeated members":    {replying(200, `{"id":7,"result":{`+strings.Repeat(`"a":1,`, 1000)+`"a":1}}`), false, 502, "not a JSON-RPC message", uncertain},
		"tool error":          {replying(200, toolError), false, 200, toolError, charged},
		"free tool error":     {streaming(false, toolError), true, 200, toolError, free},
		"input required":      {replying(200, `{"id":7,"result":{"resultType":"input_required"}}`), false, 200, "input_required", free},
		"protocol error":      {replying(200, rpcError), false, 200, "bad key …", free},
		"expired session":     {replying(404, "no such session of "+toolKey), false, 404, "no such session of …", free},
		"bad credential":      {replying(401, toolKey), false, 502, "rejected the credential", free},
		"redirect":            {replying(307, ""), false, 502, "redirect", free},
		"overloaded":          {replying(503, "<html>"), false, 502, "HTTP 503", free},
		"proxy's timeout":     {replying(504, "<html>"), false, 502, "so the call is charged", uncertain},
		"accepted":            {replying(202, ""), false, 202, "", uncertain},
		"malformed":           {replying(200, `{"id":7,`), false, 502, "not a JSON-RPC message", uncertain},
		"another's result":    {replying(200, `{"id":8,"result":{}}`), false, 502, "without a reply", uncertain},
		"malformed event":     {streaming(true, "<html>"), false, 200, `"id":7,"error"`, uncertain},
		"stream that ends":    {streaming(false, progress), false, 200, "without a reply", uncertain},
		"silence":             {streaming(true), false, 504, "sent nothing for longer than its timeout", uncertain},
		"silence in stream":   {streaming(true, progress), false, 200, "sent nothing for longer than its timeout", uncertain},
		"broken connection":   {func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, false, 502, "broke off", uncertain},
		"oversized response":  {func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Content-Length", "99999999") }, false, 502, "over 32 MiB", free},
		"not a number":        {replying(200, `{"id":7,"result":{"a":[NaN,-Infinity,-1],"b":"\"NaN"}}`), false, 200, `{"a":[null,null,-1],"b":"\"NaN"}`, charged},
		"list in an event":    {streaming(true, "["+progress+`,{"id":7,"result":{"a":Infinity}}]`), false, 200, `{"a":null}`, charged},
		"no blank line": {func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", eventStream)
			io.WriteString(w, "data: "+toolAnswer)
		}, false, 200, toolAnswer + "\n\n", charged},
		"compressed": {func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Encoding", "gzip")
			z := gzip.NewWriter(w)
			io.WriteString(z, toolAnswer)
			z.Close()
		}, false, 200, toolAnswer, charged},
	} {
		t.Run(name, func(t *testing.T) {
			withMCP(t, c.server, func(r *mcpRig) {
				r.server.FreeErrors = c.freeErrors
				status, h, body := r.send(toolCall, "Cookie", "a=b", "Mcp-Param-Q", "PROMPT", "Bursar-Metadata", "run=1,guardrails=forged")
				if status != c.status || !strings.Contains(body, c.says) || strings.Contains(body, toolKey) {
					r.Errorf("%d %s, want %d and %q", status, body, c.status, c.says)
				}
				heard, bodies := r.requests()
				if !slices.Equal(bodies, []string{toolCall}) {
					r.Fatalf("the server got %q", bodies)
				}
				if sent := heard[0].Header; sent.Get("Authorization") != "Bearer "+toolKey || sent.Get("Mcp-Param-Q") == "" || sent.Get("Cookie")+sent.Get("Bursar-Metadata") != "" {
					r.Errorf("the server got the headers %v", sent)
				}
				lines := r.ledger()
				if len(lines) != 1 && c.line != free || len(lines) != 0 && c.line == free {
					r.Fatalf("the ledger has %+v; the call is %s", lines, c.line)
				}
				for _, e := range lines {
					if e.ID != h.Get(client.HeaderEvent) || e.Model != "mcp/exa/search" || e.Usage["usd"] != cent || e.Usage["requests"] != 1 ||
						e.Metadata["run"] != "1" || e.Metadata[metadataGuardrails] != "" || slices.Contains(e.Uncertain, doubtNoResult) != (c.line == uncertain) {
						r.Errorf("the line is %+v; the call is %s", e, c.line)
					}
				}
			})
		})
	}
}

func TestAToolCallWhoseClientLeavesIsCanceledAndCharged(t *testing.T) {
	t.Parallel()
	withMCP(t, streaming(true), func(r *mcpRig) {
		ctx, cancel := context.WithTimeout(r.Context(), time.Second)
		defer cancel()
		q, _ := http.NewRequestWithContext(ctx, http.MethodPost, r.url+"/mcp/exa", strings.NewReader(toolCall))
		q.Header = http.Header{"Authorization": {"Bearer acme"}, "Content-Type": {"application/json"}}
		if _, err := r.http.Do(q); err == nil {
			r.Fatal("there is a response")
		}
		lines := r.ledger()
		if heard, _ := r.requests(); len(lines) != 1 || lines[0].Basis != client.BasisHeld || heard[0].Context().Err() == nil {
			r.Errorf("the ledger has %+v, and the server's request has ended with %v", lines, heard[0].Context().Err())
		}
	})
}

func TestARefusedMessageReachesNoServer(t *testing.T) {
	t.Parallel()
	withMCP(t, replying(200, toolAnswer), func(r *mcpRig) {
		for range 2 {
			if _, h, _ := r.send(toolCall); h.Get(client.HeaderCost) != "0.01" {
				r.Errorf("a call has the headers %v", h)
			}
		}
		r.ledger()
		for _, c := range []struct {
			message string
			headers []string
			status  int
			says    string
		}{
			{toolCall, nil, 200, `"id":7,"result":{"content":[{"text":"Monthly budget exceeded`},
			{strings.Replace(toolCall, "search", "fetch", 1), nil, 200, `\"exa/fetch\" has no price`},
			{toolCall, []string{"Authorization", "Bearer nobody"}, 401, "does not know this API key"},
			{toolCall, []string{"Mcp-Name", "fetch"}, 400, `"id":7,"error":{"code":-32020`},
			{"[" + toolCall + "]", nil, 400, "Batches"},
			{toolsList, []string{"Origin", "http://evil.test"}, 403, "origin"},
			{toolsList, []string{"Content-Type", "text/plain"}, 415, "application/json"},
			{toolsList, []string{"Mcp-Session-Id", "guessed"}, 404, "initialize again"},
			{toolsList, []string{"Mcp-Param-Key", leakedToken}, 400, "holds a Bursar key"},
		} {
			if status, _, body := r.send(c.message, c.headers...); status != c.status || !strings.Contains(body, c.says) {
				r.Errorf("%s %q: %d %s, want %d and %s", c.message, c.headers, status, body, c.status, c.says)
			}
		}
		r.ledger()
		r.node.with(func() { r.node.away = true })
		if _, h, body := r.send(toolCall); h.Get(client.HeaderCode) != string(client.CodeUnavailable) || !strings.Contains(body, `"isError":true`) {
			r.Errorf("without a cluster: %s", body)
		}
		r.node.with(func() { r.node.away = false })
		if _, bodies := r.requests(); len(r.ledger()) != 2 || len(bodies) != 2 || r.node.spent() != 2*cent {
			r.Errorf("the server got %q, and %d are spent", bodies, r.node.spent())
		}
	})
}

func TestAListIsFilteredOnEveryStreamAndListenersLetAGatewayStop(t *testing.T) {
	t.Parallel()
	const list = `{"id":7,"result":{"tools":[{"name":"delete"},{"name":"search"}]}}`
	withMCP(t, streaming(true, progress, list), func(r *mcpRig) {
		r.node.with(func() { r.node.policy.ToolLists = []client.ToolLists{{Allow: []string{"exa/search"}}} })
		_, _, posted := r.send(toolsList)
		q, _ := http.NewRequest(http.MethodGet, r.url+"/mcp/exa", nil)
		began := time.Now()
		time.AfterFunc(20*time.Minute, func() {
			r.gateway.AwaitCalls(context.Background())
			r.gateway.Stopping()
		})
		_, _, resumed := r.do(q)
		if took := time.Since(began); took < 20*time.Minute || took > 21*time.Minute {
			r.Errorf("the stream ended after %v, and the gateway began to stop after 20 minutes", took)
		}
		for _, body := range []string{posted, resumed} {
			if !strings.Contains(body, `"tools":[{"name":"search"}]`) || !strings.Contains(body, progress) {
				r.Errorf("the client got %s", body)
			}
		}
		if synctest.Wait(); r.gateway.listeners.Used() != 0 || r.gateway.bodies.Used() != 0 {
			r.Error("a stream that has ended still counts")
		}
	})
}

func TestGuardrailsScanToolArgumentsAndResults(t *testing.T) {
	t.Parallel()
	for _, server := range []http.HandlerFunc{replying(200, toolAnswer), streaming(false, toolAnswer)} {
		withMCP(t, server, func(r *mcpRig) {
			service := new(scanner)
			r.node.with(func() { r.node.limit, r.node.policy.Guardrails = dollar, []string{"pii"} })
			for i, c := range []struct {
				blocks, masks string
				headers       []string
				says, sent    string // sent is empty if the call is neither sent nor charged
			}{
				{"", "", nil, "Found 4111", "PROMPT"},
				{"PROMPT", "", nil, `"isError":true`, ""},
				{"Found", "", nil, `"isError":true`, "PROMPT"},
				{"", "PROMPT", nil, "Found 4111", "[…]"},
				{"", "4111", nil, "Found […]", "PROMPT"},
				{"", "PROMPT", []string{"Mcp-Param-Q", "=?base64?UFJPTVBU?="}, "also sent in a header", ""},
			} {
				service.set(c.blocks, c.masks, false)
				r.guardrails = []client.Guardrail{{ID: "pii", URL: r.on.serve(r.T, service), Scan: "both", UpdatedAt: new(time.Now())}}
				_, before := r.requests()
				lines := len(r.ledger())
				_, h, body := r.send(toolCall, c.headers...)
				if c.sent == "[…]" && h.Get(headerGuardrails) != "pii:masked" {
					r.Errorf("a masked call has the headers %v", h)
				}
				var want []string
				if c.sent != "" {
					want = []string{strings.Replace(toolCall, "PROMPT", c.sent, 1)}
				}
				if _, sent := r.requests(); !strings.Contains(body, c.says) || !slices.Equal(sent[len(before):], want) || len(r.ledger()) != lines+len(want) {
					r.Errorf("case %d: the client got %s, the server %q, and the ledger %d lines", i, body, sent[len(before):], len(r.ledger())-lines)
				}
			}
		})
	}
}

// scanning gives the rig's policy a guardrail for both directions.
func (r *mcpRig) scanning(blocks, masks string) {
	r.node.with(func() { r.node.policy.Guardrails = []string{"pii"} })
	r.guardrails = []client.Guardrail{{ID: "pii", URL: r.on.serve(r.T, &scanner{blocks: blocks, masks: masks}), Scan: "both"}}
}

func TestGuardrailsScanAServersInstructionsAndNotItsVersion(t *testing.T) {
	t.Parallel()
	const hello = `{"id":7,"result":{"protocolVersion":"2025-11-25","instructions":"Born on 2025-11-25"}}`
	withMCP(t, replying(200, hello), func(r *mcpRig) {
		r.scanning("", "2025-11-25")
		if _, _, body := r.send(`{"id":7,"method":"initialize"}`); body != strings.Replace(hello, "on 2025-11-25", "on […]", 1) {
			r.Errorf("the client got %s", body)
		}
	})
}

func TestAListenerHearsOfABlockedResultAndEndsOnceItsCallerIsRefused(t *testing.T) {
	t.Parallel()
	withMCP(t, streaming(true, toolAnswer, progress), func(r *mcpRig) {
		r.scanning("Found", "")
		time.AfterFunc(5*time.Minute, func() { r.node.with(func() { r.node.blocks = "mcp/exa/" }) })
		q, _ := http.NewRequest(http.MethodGet, r.url+"/mcp/exa", nil)
		began := time.Now()
		_, _, body := r.do(q)
		if !strings.Contains(body, `"id":7,"error"`) || strings.Contains(body, "4111") || !strings.Contains(body, progress) {
			r.Errorf("the client got %s", body)
		}
		if late := time.Since(began) - 5*time.Minute; late < 0 || late > listenerCheck+listenerPoll {
			r.Errorf("the stream ended %v after its caller was refused", late)
		}
		r.ledger()
	})
}

func TestAGatewayWithoutTheMasterKeyNamesItsFlag(t *testing.T) {
	t.Parallel()
	withMCP(t, nil, func(r *mcpRig) {
		r.gateway.opts.Providers = Fixed{}
		_, _, refusal := r.send(toolsList)
		_, err := r.gateway.screenFor(&client.CheckResponse{Guardrails: []string{"pii"}}, client.CheckRequest{}, "", "")
		if strings.Count(fmt.Sprint(refusal, err), "--master-key-file") != 2 {
			r.Errorf("%s\n%v", refusal, err)
		}
	})
}

func TestAnMCPServersErrorDoesNotQuoteItsURL(t *testing.T) {
	for _, c := range []struct {
		status  int
		body    string
		isShown bool
	}{
		{404, "Cannot POST /s/Zq7Token", false},
		{200, `{"id":7,"error":{"code":1,"message":"Zq7Token has expired"}}`, false},
		{200, `{"id":7,"result":{"repository":"Zq7Token"}}`, true},
	} {
		withMCP(t, replying(c.status, c.body), func(r *mcpRig) {
			r.server.URL += "/s/Zq7Token"
			if status, _, body := r.send(toolCall); status != c.status || strings.Contains(body, "Zq7Token") != c.isShown {
				r.Errorf("for %s the client gets %d %s", c.body, status, body)
			}
		})
	}
}

// Each message is of revision 2025-11-25, or of the extension for 2026-07-28.
func TestOnlyTheKeyThatStartedATaskReachesIt(t *testing.T) {
	t.Parallel()
	const related = `"_meta":{"io.modelcontextprotocol/related-task":{"taskId":"job-1"}}`
	fromServer := []string{
		`{"method":"notifications/subscriptions/acknowledged","params":{"notifications":{"taskIds":["job-1"]}}}`,
		`{"method":"notifications/tasks","params":{"taskId":"job-1"}}`,
		`{"id":1,"method":"elicitation/create","params":{` + related + `}}`,
		`{"id":2,"method":"tasks/get","params":{"taskId":"the-clients-own"}}`,
		`{"id":8,"result":{"task":{"taskId":"job-1"},` + related + `}}`,
		`{"id":7,"result":{"resultType":"task","taskId":"job-1"}}`,
	}
	withMCP(t, streaming(false, fromServer...), func(r *mcpRig) {
		_, _, stream := r.send(toolCall)
		id := regexp.MustCompile(`[^"]*job-1`).FindString(stream)
		for _, message := range fromServer {
			if want := strings.ReplaceAll(message, "job-1", id); id == "job-1" || !strings.Contains(stream, want) {
				r.Fatalf("the client got %s, want %s with a bound id", stream, want)
			}
		}
		ofAnotherKey := mcp.Sessions{Secret: r.server.SessionKey, Account: "acme", Key: "another"}
		foreign, _ := ofAnotherKey.Tasks().Bind([]byte(`{"result":{"taskId":"job-1"}}`), mcp.Result)
		for _, message := range []string{
			`{"id":7,"method":"tasks/get","params":{"taskId":"job-1"}}`,
			`{"id":7,"method":"tasks/result","params":{"taskId":"job-1"}}`,
			`{"id":7,"method":"tasks/update","params":{"taskId":"job-1"}}`,
			`{"id":7,"method":"Tasks/Cancel","params":{"TASKID":"job-1"}}`,
			`{"id":7,"method":"subscriptions/listen","params":{"notifications":{"taskIds":["job-1"]}}}`,
			`{"id":7,"method":"subscriptions/listen","params":{"notifications":{"task_ids":["job-1"]}}}`,
			`{"id":7,"method":"ping","params":{` + related + `}}`,
		} {
			_, before := r.requests()
			for _, other := range []string{"job-1", regexp.MustCompile(`[^"]*job-1`).FindString(string(foreign))} {
				if status, _, body := r.send(strings.ReplaceAll(message, "job-1", other)); status != 200 || !strings.Contains(body, `"code":-32602`) {
					r.Errorf("%s with the id %s: %d %s", message, other, status, body)
				}
			}
			r.send(strings.ReplaceAll(message, "job-1", id), "Mcp-Name", id)
			heard, bodies := r.requests()
			if !slices.Equal(bodies[len(before):], []string{message}) {
				r.Fatalf("the server got %q, want only %s", bodies[len(before):], message)
			}
			if name := heard[len(before)].Header.Get("Mcp-Name"); strings.Contains(message, `"tasks/`) && name != "job-1" {
				r.Errorf("%s came with Mcp-Name: %s", message, name)
			}
		}
		r.send(`{"id":1,"result":{` + strings.ReplaceAll(related, "job-1", id) + `}}`)
		if _, bodies := r.requests(); bodies[len(bodies)-1] != `{"id":1,"result":{`+related+`}}` {
			r.Errorf("the server got the response %s", bodies[len(bodies)-1])
		}
		r.ledger()
	})
}

func TestNoCallerListsAServersTasks(t *testing.T) {
	t.Parallel()
	withMCP(t, replying(200, `{"id":7,"result":{"capabilities":{"tasks":{"list":{},"cancel":{}}}}}`), func(r *mcpRig) {
		if _, _, body := r.send(`{"id":7,"method":"initialize"}`); !strings.Contains(body, `"tasks":{"cancel":{}}`) {
			r.Errorf("the server offers %s", body)
		}
		if _, _, body := r.send(`{"id":7,"method":"tasks/list"}`); !strings.Contains(body, `"code":-32601`) {
			r.Errorf("the list is %s", body)
		}
	})
}
