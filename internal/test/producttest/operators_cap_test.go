package producttest

import (
	"encoding/json"
	"maps"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// cappedTenant is the account acme, with an admin token of its own. The provider "shared" is the cluster's.
type cappedTenant struct {
	*install
	admin string
}

func newCappedTenant(t *testing.T, version schema.Version) *cappedTenant {
	x := &cappedTenant{install: newInstall(t, time.Date(2027, 2, 15, 12, 0, 0, 0, time.UTC), version)}
	x.do("PUT "+markedPath, object{"name": "Acme"})
	x.do("PUT /v1/entity-types", object{"entity_types": []object{{"id": "customer"}}})
	x.do("PUT "+markedPath+"/entities", object{"entities": []object{{"id": "hooli", "type": "customer"}}})
	x.do("PUT /v1/providers/shared", object{"kind": "openai", "base_url": "https://bursar.invalid/v1"})
	x.do("PUT "+markedPath+"/providers/own", object{"kind": "openai", "base_url": "https://bursar.invalid/v1"})
	x.admin = decoded[client.Token](x.do("POST /v1/tokens", object{"name": "tenant", "role": "admin", "account": "acme"})).Token
	return x
}

func capAt(provider, entity string, limit any, more object) object {
	budget := object{"entity": entity, "subject": client.SubjectProvider + ":" + provider, "capability": "usd", "limit": limit, "cadence": "never"}
	maps.Copy(budget, more)
	return object{"assignments": []object{budget}}
}

func (x *cappedTenant) as(token, request string, body any) httpReply {
	method, below, _ := strings.Cut(request, " ")
	return x.send(httpCall{method: method, target: markedPath + below, body: body, token: token})
}

func (x *cappedTenant) setCap(token, provider string) client.Assignment {
	call := httpCall{method: "PUT", target: markedPath + "/assignments", body: capAt(provider, "acme", 500, nil), token: token}
	return decoded[client.Assignments](x.expect(call)).Assignments[0]
}

func (x *cappedTenant) upgrade() {
	x.version = 0
	x.restartAt(time.Now().Add(time.Minute), true)
}

func TestATenantLiftsNoCapOfTheOperator(t *testing.T) {
	for _, version := range []schema.Version{0, schema.Version12} {
		eachSeed(t, 1, func(t *testing.T, _ *rand.Rand) {
			x := newCappedTenant(t, version)
			budget := "/assignments/" + x.setCap(rootToken, "shared").ID
			ofTenant := []client.Assignment{x.setCap(x.admin, "other"), x.setCap(rootToken, "own")}
			if version != 0 {
				x.upgrade()
			}
			tagged := object{client.SubjectProvider: "shared"}
			x.ingest(object{"id": "call", "account": "acme", "entities": []string{"hooli"}, "subjects": tagged, "usage": object{"usd": 500}})
			until := time.Now().Add(oneDay)
			cut := decoded[apiKey](x.do("POST "+markedPath+budget+"/raises", object{"amount": -1, "until": until})).ID
			for request, body := range map[string]object{
				"PUT /defaults/each":    {"subject": client.SubjectProvider, "budgets": []object{{"capability": "usd", "limit": 9000, "cadence": "never"}}},
				"PUT /providers/shared": {"kind": "openai", "base_url": "https://bursar.invalid/v1"},
				"PUT /policies/free":    {"default": true, "allow_unpriced": true},
			} {
				if r := x.as(x.admin, request, body); !r.ok() {
					t.Fatalf("%s: %d %s", request, r.status, r.body)
				}
			}
			asked := decoded[apiKey](x.as(rootToken, "POST /requests", object{"assignment": budget[len("/assignments/"):], "amount": 900, "until": until})).ID
			for _, try := range []struct {
				request string
				body    any
			}{
				{"PUT /assignments", capAt("shared", "acme", 9000, nil)},
				{"PUT /assignments", capAt("shared", "acme", nil, nil)},
				{"PUT /assignments", capAt("shared", "acme", 500, object{"enforcement": "soft"})},
				{"DELETE " + budget, nil},
				{"POST " + budget + "/raises", object{"amount": 900, "until": until}},
				{"DELETE " + budget + "/raises/" + cut, nil},
				{"POST /requests/" + asked + "/approve", object{}},
				{"PUT " + budget + "/credit-grants/more", object{"amount": 900}},
				{"DELETE /defaults/each/subjects?value=shared", nil},
				{"POST /erasures", object{"subject": client.SubjectProvider + ":shared"}},
				{"POST /adjustments", object{"event_id": "call", "kind": "void", "reason": "x"}},
				{"POST /adjustments", object{"event_id": "call", "kind": "adjust", "usage": object{"usd": 1}, "reason": "x"}},
			} {
				if r := x.as(x.admin, try.request, try.body); r.status != http.StatusForbidden {
					t.Errorf("%s %s: %d %s", try.request, must(json.Marshal(try.body)), r.status, r.body)
				}
			}
			if same := x.setCap(x.admin, "shared"); !same.OperatorManaged {
				t.Error("a write that changes nothing has made the cap the tenant's")
			}
			if d := x.check(object{"account": "acme", "entities": []string{"hooli"}, "provider": "shared", "usage": object{"usd": 1}}); d.Allowed {
				t.Error("a check that names the provider passes its spent cap")
			}
			for provider, want := range map[string]bool{"shared": false, "own": true} {
				d := x.check(object{"account": "acme", "entities": []string{"hooli"}, "provider": provider, "model": "unheard-of", "usage": object{"input_tokens": 1}})
				if d.AllowUnpriced != want {
					t.Errorf("at %s, the tenant's policy allows calls without a price: %t", provider, d.AllowUnpriced)
				}
			}
			for _, b := range ofTenant {
				if r := x.as(x.admin, "DELETE /assignments/"+b.ID, nil); !r.ok() {
					t.Errorf("the tenant cannot delete the cap of %s: %s", b.Subject, r.body)
				}
			}
			x.do("DELETE "+markedPath+budget, nil)
			x.verify("acme")
			x.snapshot()
		})
	}
}

func TestOnlyTheRootHasBudgetsAtProviders(t *testing.T) {
	eachSeed(t, 1, func(t *testing.T, _ *rand.Rand) {
		x := newCappedTenant(t, schema.Version12)
		writes := map[string]object{
			"PUT /assignments":   capAt("shared", "hooli", 0, nil),
			"PUT /defaults/each": {"under": "hooli", "subject": client.SubjectProvider, "budgets": []object{{"capability": "usd", "limit": 0, "cadence": "day"}}},
		}
		want := func(status int) {
			for request, body := range writes {
				if r := x.as(rootToken, request, body); r.status != status {
					t.Errorf("%s: %d %s, want %d", request, r.status, r.body, status)
				}
			}
		}
		want(http.StatusOK)
		x.upgrade()
		want(http.StatusBadRequest)
		d := x.check(object{"account": "acme", "entities": []string{"hooli"}, "subjects": object{client.SubjectProvider: "shared"}, "usage": object{"usd": 1}})
		settings := x.expect(httpCall{plane: dataPlane, method: "POST", target: "/v1/gateway/settings", body: object{"account": "acme"}})
		if !d.Allowed || d.LimitsProviders || strings.Contains(string(settings.body), `"limits_providers":true`) {
			t.Errorf("stored budgets below the root still count: %+v; gateways are told %s", d, settings.body)
		}
	})
}

func TestACustomersTrialsDoNotFindTheVendorsAmountByHalving(t *testing.T) {
	eachSeed(t, 1, func(t *testing.T, dice *rand.Rand) {
		x := newCappedTenant(t, 0)
		limit := 100_002 + dice.IntN(800_000)
		x.do("PUT "+markedPath+"/assignments", object{"assignments": []object{{"entity": "acme", "capability": "usd", "limit": limit, "cadence": "month"}}})
		embed := object{"entity": "hooli", "permissions": []string{"ledger:read", "assignment:read"}, "capabilities": []string{"usd"}}
		view := decoded[client.Embed](x.do("POST "+markedPath+"/embeds", embed)).Token
		answer := func(usd int) string {
			d := decoded[client.CheckResponse](x.as(view, "POST /check", object{"entities": []string{"hooli"}, "usage": object{"usd": usd}}))
			d.Index = 0
			return string(must(json.Marshal(d)))
		}
		if within, beyond := answer(limit), answer(limit+1); within != beyond || !strings.Contains(within, `"allowed":true`) {
			t.Errorf("at the vendor's limit the answer is %s, and beyond it %s", within, beyond)
		}
		if far := answer(10 * limit); !strings.Contains(far, "A limit above applies.") {
			t.Errorf("far beyond the vendor's limit the answer is %s", far)
		}
	})
}
