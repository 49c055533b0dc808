package producttest

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// chatWith sends a small call of a key through the gateway, with further fields, and lets it settle.
func (t *tenant) chatWith(key string, fields object) *httptest.ResponseRecorder {
	body := object{"model": "large", "max_tokens": 1, "messages": messages(t.provider.expect(&order{}))}
	maps.Copy(body, fields)
	w := httptest.NewRecorder()
	t.gateways[ownGateway].ServeHTTP(w, t.gatewayRequest(newStep("chat", "c", key), http.MethodPost, "/v1/chat/completions", body))
	time.Sleep(2 * time.Second)
	return w
}

func TestAnAddressHasOneAllowance(t *testing.T) {
	within(t, "key k kim\nbudget root requests 1 subject=end_user:Old@x.test", func(a *tenant) {
		a.insist(http.MethodPut, a.path("/defaults/users"), object{"subject": "end_user", "budgets": []object{{"capability": "requests", "limit": 1, "cadence": "never"}}}, nil)
		for _, call := range []struct {
			user   string
			status int
		}{{"Ann@x.test", 200}, {"ann@x.test", 429}, {"ANN@X.TEST", 429}, {"old@x.test", 200}, {"Old@x.test", 429}, {"aB", 200}, {"ab", 200}} {
			if w := a.chatWith("k", object{"user": call.user}); w.Code != call.status {
				t.Errorf("%s gets %d, want %d: %s", call.user, w.Code, call.status, w.Body)
			}
		}
	})
}

func TestNeitherACorrectionNorAPolicysEndChargesSparedCredits(t *testing.T) {
	const script = `own_key k
own_names
budget root requests 50
budget root requests 0 subject=end_user:u1
credit root requests g1 20 subject=end_user:u1
budget root tokens 0 subject=end_user:u1
credit root tokens g2 9000 subject=end_user:u1`
	within(t, script, func(a *tenant) {
		event := object{"id": "e1", "key": a.keys["k"].Secret, "subjects": object{"end_user": "u1"}, "usage": object{"requests": 1}}
		resp, err := a.nodes[adminNode].Load().RoundTrip(newRequest(http.MethodPost, "/v1/ingest", rootToken, object{"events": []object{event}}))
		if err != nil || resp.StatusCode/100 != 2 {
			t.Fatal(resp, err)
		}
		time.Sleep(2 * time.Second)
		a.insist(http.MethodPost, a.path("/adjustments"), object{"event_id": "e1", "kind": "adjust", "usage": object{"tokens": 7}}, nil)

		a.play("reserve r1 k end_user=u1")
		time.Sleep(time.Second)
		a.insist(http.MethodPut, a.path("/policies/own/bindings"), object{"entities": []string{}}, nil)
		a.play("settle r1")
		time.Sleep(2 * time.Second)
		for budget, balance := range a.balances() {
			if want := map[string]int64{"": 2}[budget.Subject]; balance.Used != want {
				t.Errorf("%v has used %d, want %d", budget, balance.Used, want)
			}
		}
	})
}

func TestARefusedCallIsFoundByItsRequestIDAndListedOnce(t *testing.T) {
	within(t, "key spent kim\nkey fine max\nkey gone max\nbudget kim requests 0", func(a *tenant) {
		a.insist(http.MethodPut, a.path("/policies/careful"), object{"default": true, "models": object{"block": []string{"small"}}}, nil)
		a.insist(http.MethodDelete, a.path("/keys/"+a.id("gone")), nil, nil)
		for _, call := range []struct {
			key    string
			fields object
			code   client.Code
			listed int
		}{
			{"spent", nil, client.CodeExceedsLimit, 1},
			{"fine", object{"model": "small"}, client.CodeModelBlocked, 1},
			{"gone", nil, client.CodeKeyRevoked, 1},
			{"fine", object{"model": nil}, "invalid_request", 0},
		} {
			id := a.chatWith(call.key, call.fields).Header().Get(client.HeaderRequestID)
			var found, listed client.List[client.RefusedCheck]
			a.insist(http.MethodGet, a.path("/refusals?request_id="+id), nil, &found)
			a.insist(http.MethodGet, a.path("/refusals?code="+string(call.code)), nil, &listed)
			if len(found.Items) != 1 || len(listed.Items) != call.listed {
				t.Fatalf("%s: its id finds %+v, and the list has %+v", call.code, found.Items, listed.Items)
			}
			got := found.Items[0]
			namesBudgetAndModel := got.DeniedBy != nil && got.Model != nil
			if got.Code != string(call.code) || namesBudgetAndModel != (call.key == "spent") {
				t.Errorf("%s: its id finds %+v", call.code, got)
			}
		}
	})
}
