package routetest

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/ops"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// troubled is the account acme, with a key "k" in the project search.
type troubled struct {
	*admintest.Walk
	t   *testing.T
	key string
}

func newTroubled(t *testing.T) *troubled {
	w := &troubled{Walk: admintest.NewWalk(t), t: t}
	w.key = w.newKey()
	return w
}

func (w *troubled) newKey() string {
	return w.write("POST", "/keys", `{"name":"k","entity":"search"}`).JSON["id"].(string)
}

func (w *troubled) write(method, path, body string) admintest.Reply {
	w.t.Helper()
	return w.Must(method, "/v1/accounts/acme"+path, body)
}

// moment returns a time that is later than all writes so far, and earlier than all that follow.
func (w *troubled) moment() int64 {
	w.Cluster.Mu.Lock()
	defer w.Cluster.Mu.Unlock()
	at := max(api.Now(), w.Cluster.NotBefore) + 1
	w.Cluster.NotBefore = at + 1
	return at
}

// wantUnsolved checks the length of a list. Its path ends with ? or &.
func (w *troubled) wantUnsolved(when, list string, want int) {
	w.t.Helper()
	r := w.write("GET", list+"unsolved=true", "")
	if got := len(r.JSON["items"].([]any)); got != want {
		w.t.Errorf("%s, %s has %d unsolved items, want %d: %s", when, list, got, want, r.Body)
	}
}

// leavesAfter checks that a list has one unsolved item, and none after a write.
func (w *troubled) leavesAfter(list, method, path, body string) {
	w.t.Helper()
	w.wantUnsolved("before "+method+" "+path, list, 1)
	w.write(method, path, body)
	w.wantUnsolved("after "+method+" "+path, list, 0)
}

func (w *troubled) refuse(x enforcer.Refusal) {
	if x.At == 0 {
		x.At = w.moment()
	}
	w.Refusals = []enforcer.NodeRefusal{{Node: 1, Refusal: x}}
}

func TestARefusalLeavesWhenItsCauseIsGone(t *testing.T) {
	t.Parallel()
	w := newTroubled(t)
	const list, blocks = "/refusals?", `{"models":{"block":["m"]}}`
	refuseByPolicy := func(id string) {
		w.write("PUT", "/policies/"+id, blocks)
		w.write("PUT", "/policies/"+id+"/bindings", `{"entities":["search"]}`)
		w.refuse(enforcer.Refusal{Code: enforcer.CodeModelBlocked, Key: w.key, Model: "m", Policy: id, BoundTo: "search"})
	}
	refuseByPolicy("edited")
	w.leavesAfter(list, "PUT", "/policies/edited", `{"models":{"block":["other"]}}`)
	refuseByPolicy("unbound")
	w.leavesAfter(list, "PUT", "/policies/unbound/bindings", `{"entities":[]}`)
	w.write("DELETE", "/policies/unbound", "")
	w.wantUnsolved("with a deleted policy", list, 0)
	if history := w.write("GET", "/refusals", "").Items("code"); len(history) != 1 {
		t.Errorf("the whole list has %v", history)
	}

	w.write("POST", "/freeze", "")
	w.refuse(enforcer.Refusal{Code: enforcer.CodeAccountFrozen, Entities: []string{"alice"}})
	w.leavesAfter(list, "POST", "/unfreeze", "")

	w.write("POST", "/entities/alice/archive", "")
	w.refuse(enforcer.Refusal{Code: enforcer.CodeEntityArchived, Entities: []string{"alice"}})
	w.leavesAfter(list, "POST", "/entities/alice/unarchive", "")

	w.refuse(enforcer.Refusal{Code: enforcer.CodeEntityUnknown, Entities: []string{"ghost"}})
	w.leavesAfter(list, "PUT", "/entities", `{"entities":[{"id":"ghost","type":"user","parent":"search"}]}`)

	w.refuse(enforcer.Refusal{Code: enforcer.Code(client.CodeNoProvider), Key: w.key, Model: "m"})
	w.leavesAfter(list, "PUT", "/providers/new", `{"kind":"demo"}`)

	w.refuse(enforcer.Refusal{Code: enforcer.CodeRateLimited, Key: w.key, At: api.Now() - 2*time.Hour.Milliseconds()})
	w.wantUnsolved("two hours later", list, 0)
	w.refuse(enforcer.Refusal{Code: enforcer.CodeRateLimited, Key: w.key, Observed: true})
	w.wantUnsolved("if the limit only observes", list, 0)
	w.refuse(enforcer.Refusal{Code: enforcer.CodeRateLimited, Key: w.key})
	w.leavesAfter(list, "DELETE", "/keys/"+w.key, "")
}

func TestABudgetsRefusalStaysOnlyWhileTheCallWouldBeRefusedAgain(t *testing.T) {
	t.Parallel()
	w := newTroubled(t)
	budget, other := w.Assignment("zebra-user", "tokens"), w.Assignment("zebra", "tokens")
	refusedBy := func(a *schema.Assignment, limit int64) *enforcer.Decision {
		return &enforcer.Decision{Code: enforcer.CodeBudgetExhausted, Denied: enforcer.Row{Assignment: a, Limit: limit}}
	}
	for name, c := range map[string]struct {
		resetsAt int64
		now      *enforcer.Decision
		err      error
		unsolved int
	}{
		"refused again":         {schema.Forever, refusedBy(&budget, 5), nil, 1},
		"without a leader":      {schema.Forever, nil, enforcer.ErrNoLeader, 1},
		"allowed":               {schema.Forever, &enforcer.Decision{Allowed: true}, nil, 0},
		"at another limit":      {schema.Forever, refusedBy(&budget, 6), nil, 0},
		"refused by its parent": {schema.Forever, refusedBy(&other, 5), nil, 0},
		"in a later period":     {api.Now() - 1, refusedBy(&budget, 5), nil, 0},
	} {
		w.Ask = func(*enforcer.Call) (*enforcer.Decision, error) { return c.now, c.err }
		w.refuse(enforcer.Refusal{
			Code: enforcer.CodeBudgetExhausted, Entities: []string{"zebra-user"}, At: api.Now() - api.DayMS,
			DeniedBy: &enforcer.Denied{Assignment: budget, EntityType: "user", Limit: 5, Used: 4, Requested: 2, ResetsAt: c.resetsAt},
		})
		w.wantUnsolved(name, "/refusals?", c.unsolved)
	}
}

func TestAFailingServiceLeavesWhenItWorksOrIsEditedOrDeleted(t *testing.T) {
	t.Parallel()
	w := newTroubled(t)
	for _, c := range []struct{ service, path, list, settings string }{
		{"", "/providers/s", "/provider-health?", `{"kind":"demo","models":["m%d"]}`},
		{client.ServiceMCPServer, "/mcp-servers/s", "/mcp-server-health?", `{"url":"https://mcp%d.example/mcp"}`},
		{client.ServiceGuardrail, "/guardrails/s", "/guardrail-health?", `{"type":"http","url":"https://scan%d.example/"}`},
		{client.ServiceSink, "/sinks/s", "/sink-health?", `{"type":"http","url":"https://logs%d.example/calls"}`},
	} {
		report := func(isFailing bool) {
			at := w.moment()
			w.Providers = func(context.Context, string) []enforcer.ProviderStats {
				return []enforcer.ProviderStats{{Service: c.service, Provider: "s", Own: true, Requests: 2, Errors: 1, At: at, CauseAt: at, Failing: isFailing}}
			}
		}
		w.refuse(enforcer.Refusal{Code: enforcer.Code(client.CodeProviderFailed), Provider: "s"})
		w.write("PUT", c.path, fmt.Sprintf(c.settings, 1))
		report(false)
		w.wantUnsolved("after a success", c.list, 0)
		report(true)
		if c.service == "" {
			w.wantUnsolved("while the provider fails", "/refusals?", 1)
		}
		w.leavesAfter(c.list, "PUT", c.path, fmt.Sprintf(c.settings, 2))
		report(true)
		w.leavesAfter(c.list, "DELETE", c.path, "")
		w.wantUnsolved("after "+c.path+" was deleted", "/refusals?", 0)
		if listed := w.write("GET", c.list, "").JSON["items"].([]any); len(listed) != 0 {
			t.Errorf("the whole list still has the deleted %s: %v", c.path, listed)
		}
	}
}

func TestRequestsNamesRejectionsAndSpikesLeaveWhenTheyAreSolved(t *testing.T) {
	t.Parallel()
	w := newTroubled(t)
	budget := w.Victims["assignments"]
	w.write("POST", "/requests", `{"assignment":"`+budget+`","amount":5}`)
	w.leavesAfter("/requests?", "DELETE", "/assignments/"+budget, "")

	unattributed(w.Plane, "old", 1, time.Now().AddDate(0, 0, -8), "typo")
	unattributed(w.Plane, "new", 2, time.Now(), "ghost")
	w.leavesAfter("/unattributed?", "PUT", "/entities", `{"entities":[{"id":"ghost","type":"user","parent":"search"}]}`)
	if events := w.write("GET", "/unattributed?unsolved=true", "").JSON["events"]; events != 0.0 {
		t.Errorf("%v events are still unattributed", events)
	}

	rejected := []enforcer.Rejected{{ID: "again", Code: "invalid", At: api.Now() - 1000}, {ID: "old", Code: "invalid", At: api.Now() - 2*api.DayMS}}
	w.Rejected = func(context.Context, string) []enforcer.NodeRejected {
		return []enforcer.NodeRejected{{Node: 1, Codes: map[string]int64{"invalid": 2}, Events: rejected}}
	}
	w.wantUnsolved("before the event is sent again", "/rejected?", 1)
	w.Event("again", "m", "alice", "search", "eng", "acme")
	w.wantUnsolved("once the event is accepted", "/rejected?", 0)

	spike := schema.Alert{Event: schema.EventSpike, Account: "acme", Entity: "search", Target: w.key, Details: []byte("{}")}
	w.Apply(notice.Body(notice.Command{Report: &notice.Report{Alert: spike}}))
	w.leavesAfter("/alerts?event=spend.spike&", "DELETE", "/keys/"+w.key, "")
}

func TestARetirementLeavesWhenItsKeysHaveSwitchedOrAreRevoked(t *testing.T) {
	t.Parallel()
	w := newTroubled(t)
	day := time.Now().UTC().AddDate(0, 0, 20).Format(time.DateOnly)
	w.Must("PUT", "/v1/prices", `{"soon":{"input_cost_per_token":1e-6,"deprecation_date":"`+day+`"}}`)
	call := func(key, model string, daysAgo int64) {
		id, at := fmt.Sprint(key, model, daysAgo), api.Now()-daysAgo*api.DayMS
		w.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Boot: 1, Events: []schema.Event{{
			Account: "acme", ID: id, Hash: api.TokenDigest(id), Key: key, Model: model, Chain: []string{key, "search", "eng", "acme"},
			Usage: []schema.Quantity{{Capability: "usd", Amount: 1}}, At: at, ReceivedAt: at, Node: 1,
		}}}}})
	}
	switches, idle, goesOn := w.key, w.newKey(), w.newKey()
	for _, key := range []string{switches, idle, goesOn} {
		call(key, "soon", 3)
	}
	err := ops.Retirements{Machine: w.Machine}.CheckAccounts(t.Context(), api.Now(), func(_ context.Context, b fsm.Body) error {
		w.Apply(b)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	call(switches, "newer", 0)
	call(goesOn, "newer", 0)
	call(goesOn, "soon", 0)

	const list = "/alerts?event=model.retiring&"
	var users []string
	for _, alert := range admintest.Decoded[client.List[client.Alert]](t, w.write("GET", list+"unsolved=true", "").Body).Items {
		for _, key := range admintest.Decoded[client.Retirement](t, alert.Details).Keys {
			users = append(users, key.ID)
		}
	}
	if len(users) != 2 || slices.Contains(users, switches) {
		t.Errorf("the model is still used by %v, want %s and %s", users, idle, goesOn)
	}
	w.write("DELETE", "/keys/"+idle, "")
	w.leavesAfter(list, "DELETE", "/keys/"+goesOn, "")
}
