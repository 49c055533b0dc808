package gateway

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
)

// approver answers for a rig's node whether calls wait: for nine minutes, or until approve.
type approver struct {
	node        *node
	tokensUntil time.Time // when trusted tokens expire

	mu       sync.Mutex
	approved bool
	asked    []nodeapi.ApprovalQuery

	cancelled []string // the calls that any gateway has reported
}

// waitForApproval starts the rig's gateway again, at a node with an approver.
func (r *rig) waitForApproval(providers Providers) *approver {
	a := &approver{node: r.node, tokensUntil: time.Now().Add(time.Minute)}
	r.stop()
	r.node.url = r.on.serve(r.T, a)
	r.open(r.TempDir(), providers)
	return a
}

func (a *approver) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	if q.URL.Path == "/v1/gateway/token" {
		id := nodeapi.TokenIdentity{Code: client.CodeOK, Account: "acme", Key: "key_acme", ExpiresAt: a.tokensUntil}
		if !time.Now().Before(a.tokensUntil) {
			id = nodeapi.TokenIdentity{Code: client.CodeKeyExpired}
		}
		w.Header().Set("Content-Type", "application/json")
		json.NewEncoder(w).Encode(id)
		return
	}
	if q.URL.Path == "/v1/gateway/cancellation" {
		a.cancellation(w, q)
		return
	}
	if q.URL.Path != "/v1/gateway/approval" {
		a.node.serve(w, q)
		return
	}
	var query nodeapi.ApprovalQuery
	json.NewDecoder(q.Body).Decode(&query)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.asked = append(a.asked, query)
	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(nodeapi.ApprovalState{WaitMS: 540_000, CheckAgain: a.approved, Request: "req_1", State: "pending"})
}

func (a *approver) cancellation(w http.ResponseWriter, q *http.Request) {
	var query nodeapi.CancellationQuery
	json.NewDecoder(q.Body).Decode(&query)
	a.mu.Lock()
	defer a.mu.Unlock()
	if query.Cancel {
		a.cancelled = append(a.cancelled, query.Key+query.Call)
	}
	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(map[string]bool{"cancelled": slices.Contains(a.cancelled, query.Key+query.Call)})
}

func (a *approver) queries() []nodeapi.ApprovalQuery {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.asked)
}

// approve changes the settings, and lifts the budget.
func (a *approver) approve(change func()) { a.approveUpTo(100*cent, change) }

func (a *approver) approveUpTo(limit int64, change func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.node.mu.Lock()
	defer a.node.mu.Unlock()
	change()
	a.approved, a.node.limit = true, limit
}

// changing has settings that Refresh takes in, as a gateway beside the nodes does.
type changing struct {
	withMCPServer
	next chan func(*withMCPServer)
}

func (c *changing) Refresh(context.Context, string) error {
	select {
	case change := <-c.next:
		change(&c.withMCPServer)
	default:
	}
	return nil
}

func waitingTools(t *testing.T, test func(r *mcpRig, a *approver, settings *changing)) {
	withMCP(t, replying(200, toolAnswer), func(r *mcpRig) {
		r.node.used = r.node.limit
		settings := &changing{*r.withMCPServer, make(chan func(*withMCPServer), 1)}
		test(r, r.waitForApproval(settings), settings)
	})
}

// toolCalls returns the headers of the tool calls that the server has got.
func (r *mcpRig) toolCalls() (calls []http.Header) {
	heard, bodies := r.requests()
	for i, body := range bodies {
		if strings.Contains(body, "tools/call") {
			calls = append(calls, heard[i].Header)
		}
	}
	return calls
}

func TestAToolCallThatHasWaitedGoesByThePresentSettings(t *testing.T) {
	t.Parallel()
	waitingTools(t, func(r *mcpRig, a *approver, settings *changing) {
		time.AfterFunc(5500*time.Millisecond, func() {
			a.approve(func() {
				settings.next <- func(w *withMCPServer) {
					w.server.Credential, w.server.Prices = "rotated", map[string]int64{"*": 3 * cent}
				}
			})
		})
		status, _, body := r.send(toolCall)
		calls, lines := r.toolCalls(), r.ledger()
		if status != 200 || len(calls) != 1 || calls[0].Get("Authorization") != "Bearer rotated" || len(lines) != 1 || lines[0].Usage["usd"] != 3*cent {
			r.Errorf("%d %s; the server got %v, and the ledger has %+v", status, body, calls, lines)
		}
	})
	waitingTools(t, func(r *mcpRig, a *approver, settings *changing) {
		time.AfterFunc(5500*time.Millisecond, func() {
			a.approve(func() { settings.next <- func(w *withMCPServer) { w.server.ID = "other" } })
		})
		if status, _, body := r.send(toolCall); status != 404 || !strings.Contains(body, `"id":7`) || r.toolCalls() != nil {
			r.Errorf("a deleted server: %d %s, after %d calls", status, body, len(r.toolCalls()))
		}
	})
}

func TestAServerThatIsDeletedBeforeTheCheckGetsNoMessage(t *testing.T) {
	t.Parallel()
	for name, deletion := range map[string]func(*withMCPServer){
		"deleted":  func(w *withMCPServer) { w.server.ID = "other" },
		"replaced": func(w *withMCPServer) { w.server.SessionKey = []byte("another") },
	} {
		withMCP(t, replying(200, toolAnswer), func(r *mcpRig) {
			settings := &changing{*r.withMCPServer, make(chan func(*withMCPServer), 2)}
			r.waitForApproval(settings)
			settings.next <- func(*withMCPServer) {} // the gateway still finds the server when the request arrives
			settings.next <- deletion
			status, _, body := r.send(toolCall)
			if lines := r.ledger(); status != 404 || !strings.Contains(body, "has just been") || r.toolCalls() != nil || len(lines) > 0 {
				r.Errorf("%s: %d %s, after %d calls; the ledger has %+v", name, status, body, len(r.toolCalls()), lines)
			}
		})
	}
}

func TestAModelCallThatHasWaitedGoesByThePresentSettings(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r, service := newRigOn(t, on, 1, demo.Options{}, nil), &scanner{blocks: "out=5"}
		settings := &changing{withMCPServer{Fixed: r.gateway.opts.Providers.Providers("")}, make(chan func(*withMCPServer), 1)}
		a, url := r.waitForApproval(settings), on.serve(t, service)
		time.AfterFunc(5*time.Minute+time.Millisecond, func() {
			a.approve(func() {
				r.node.policy.Guardrails = []string{"new"}
				settings.next <- func(w *withMCPServer) { w.guardrails = []client.Guardrail{{ID: "new", URL: url}} }
			})
		})
		if _, h, body := r.post("/v1/chat/completions", chat("out=5")); h.Get(client.HeaderCode) != string(client.CodeGuardrailBlocked) || r.gateway.bodies.Used() != 0 {
			t.Errorf("%s; %d bytes are still counted", body, r.gateway.bodies.Used())
		}
	})
}

func TestOnlyItsOwnCancellationEndsAWaitingToolCall(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		key, requestID string
		runs           int
	}{{"acme", `7`, 0}, {"acme", `"7"`, 0}, {"acme", `8`, 1}, {"globex", `7`, 1}} {
		waitingTools(t, func(r *mcpRig, a *approver, _ *changing) {
			time.AfterFunc(2500*time.Millisecond, func() {
				r.send(`{"jsonrpc":"2.0","method":"notifications/cancelled","params":{"requestId":`+c.requestID+`}}`, "Authorization", "Bearer "+c.key)
				a.approve(func() {})
			})
			began := time.Now()
			_, _, body := r.send(toolCall)
			if endsAtOnce := time.Since(began) < 3*time.Second; endsAtOnce != (c.runs == 0) {
				r.Errorf("%+v: the call ends after %v", c, time.Since(began))
			}
			lines := r.ledger()
			if len(r.toolCalls()) != c.runs || len(lines) != c.runs || strings.Contains(body, "was cancelled") != (c.runs == 0) || len(r.gateway.unsent.byID) > 0 {
				r.Errorf("%+v: %d calls, %d lines: %s", c, len(r.toolCalls()), len(lines), body)
			}
		})
	}
}

func TestAWaitingToolCallThatIsCancelledAtAnotherGatewayDoesNotRun(t *testing.T) {
	t.Parallel()
	for requestID, runs := range map[string]int{"7": 0, "8": 1} {
		waitingTools(t, func(r *mcpRig, a *approver, _ *changing) {
			time.AfterFunc(2500*time.Millisecond, func() {
				r.gateway.unsent.mu.Lock()
				clear(r.gateway.unsent.byID) // another gateway does not know the call
				r.gateway.unsent.mu.Unlock()
				r.send(`{"jsonrpc":"2.0","method":"notifications/cancelled","params":{"requestId":` + requestID + `}}`)
				a.approve(func() {})
			})
			_, _, body := r.send(toolCall)
			if lines := r.ledger(); len(r.toolCalls()) != runs || len(lines) != runs || strings.Contains(body, "was cancelled") != (runs == 0) {
				r.Errorf("request %s is cancelled: %d calls, %d lines: %s", requestID, len(r.toolCalls()), len(lines), body)
			}
		})
	}
}

func TestAToolCallThatIsCancelledWhileItIsScannedIsReleased(t *testing.T) {
	t.Parallel()
	withMCP(t, replying(200, toolAnswer), func(r *mcpRig) {
		slow := http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			time.Sleep(2 * time.Second)
			new(scanner).ServeHTTP(w, q)
		})
		r.guardrails, r.node.policy.Guardrails = []client.Guardrail{{ID: "pii", URL: r.on.serve(r.T, slow), FailOpen: true}}, []string{"pii"}
		time.AfterFunc(time.Second, func() { r.send(`{"jsonrpc":"2.0","method":"notifications/cancelled","params":{"requestId":7}}`) })
		if _, _, body := r.send(toolCall); len(r.ledger()) > 0 || r.toolCalls() != nil {
			r.Errorf("it has run: %s", body)
		}
	})
}

func TestAToolCallStopsWaitingBeforeItsClientGivesUp(t *testing.T) {
	t.Parallel()
	waitingTools(t, func(r *mcpRig, _ *approver, _ *changing) {
		began := time.Now()
		if _, _, body := r.send(toolCall); time.Since(began) > 35*time.Second || !strings.Contains(body, "Retry this call to keep waiting") {
			r.Errorf("after %v: %s", time.Since(began), body)
		}
	})
}

func TestAStreamThatIsCutOffRequestsMore(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newRigOn(t, on, 2000, demo.Options{}, nil)
		a := r.waitForApproval(r.gateway.opts.Providers)
		_, _, body := r.post("/v1/chat/completions", chat("out=9000"))
		time.Sleep(time.Second)
		if asked := a.queries(); len(asked) != 1 || asked[0].Key != "key_acme" || asked[0].Refusal.Requested <= 2000 {
			t.Errorf("the node was asked %+v; the stream ends with %s", asked, body[max(0, len(body)-300):])
		}
	})
}

func TestOneApprovalOfWhatACallLacksLetsItGo(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{"usual", "full", "strict"} {
		for _, left := range []int64{1, 10 * perToken, 6000 * perToken} { // the last covers the usual output
			inVirtualTime(t, func(t *testing.T, on network) {
				r := newScripted(t, on, left, reasons(time.Second))
				r.node.with(func() { r.node.full, r.node.strict = policy == "full", policy == "strict" })
				a := r.waitForApproval(r.gateway.opts.Providers)
				time.AfterFunc(time.Minute, func() {
					if asked := a.queries(); len(asked) > 0 {
						a.approveUpTo(asked[0].Refusal.Requested, func() {})
					}
				})
				status, _, body := r.post(chatPath, `{"model":"m","stream":true,"max_tokens":30000,`+hello+`}`)
				if status != http.StatusOK || !strings.Contains(body, "[DONE]") {
					t.Errorf("%s, with %d left: %d %s", policy, left, status, body)
				}
				time.Sleep(2 * time.Minute)
			})
		}
	}
}

func TestAWaitEndsWhenItsTokenExpires(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newRigOn(t, on, 1, demo.Options{}, nil)
		a := r.waitForApproval(r.gateway.opts.Providers)
		status, _, body := r.post("/v1/chat/completions", chat("out=5"), "Authorization", "Bearer eyJ9.e30.c2ln")
		if late := time.Since(a.tokensUntil); status != http.StatusUnauthorized || late.Abs() > 2*approvalPoll {
			t.Errorf("%v after the expiry: %d %s", late, status, body)
		}
	})
}
