package enforcer

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestABackendTokenReadsNoBudgetOutsideCustomersInADecision(t *testing.T) {
	t.Parallel()
	n := newSoloNode(t)
	const backend = "bt_backend"
	n.commit(fsm.PutToken{Token: schema.Token{
		ID: "tok_backend", Name: "backend", Role: schema.RoleBackend, Account: "acme", Digest: sha256.Sum256([]byte(backend)),
	}})
	n.commit(fsm.PutEntityTypes{Items: []schema.EntityType{{ID: fsm.TypeCustomer}}})
	n.commit(fsm.PutEntities{Account: "acme", Items: []schema.Entity{
		{ID: "inside", Name: "Inside", Type: "team"},
		{ID: "shop", Type: fsm.TypeCustomer, Parent: "inside"}, {ID: "shop-ada", Type: "user", Parent: "shop"},
	}})
	n.assign("inside", schema.CapTokens, 7_777_000, schema.EveryMonth, schema.Hard)
	n.assign("inside", schema.CapRequests, 7_777, schema.EveryMonth, schema.Soft)
	n.assign("shop", schema.CapTokens, 9_000_000, schema.EveryMonth, schema.Hard)
	secret := regexp.MustCompile(`(?i)inside|[ :$]7,?77\d`)

	held := func(token, entity string) string {
		a := n.do("POST", "/v1/check", token, fmt.Sprintf(`{"entities":[%q],"usage":{"tokens":10},"reserve_ttl_ms":60000}`, entity))
		return fmt.Sprint("/v1/reservations/", a.json["reservation"], "/extend")
	}
	for _, entity := range []string{"inside", "shop", "shop-ada"} {
		check := func(fields string) string { return fmt.Sprintf(`{"entities":[%q],%s}`, entity, fields) }
		for _, request := range []struct{ path, body string }{
			{"/v1/check", check(`"usage":{"tokens":1}`)},
			{"/v1/check", check(`"usage":{"tokens":1},"explain":true`)},
			{"/v1/check", check(`"usage":{"tokens":8000000}`)},
			{"/v1/check", check(`"usage":{"requests":8000}`)},
			{"/v1/checks", `{"checks":[` + check(`"usage":{"tokens":8000000},"explain":true`) + `]}`},
			{"/v1/checks", `{"independent":true,"checks":[` + check(`"usage":{"tokens":1}`) + `]}`},
			{"", `{"ttl_ms":60000,"add":{"tokens":1}}`},
			{"", `{"ttl_ms":60000,"add":{"tokens":8000000}}`},
		} {
			answer := func(token string) string {
				path := request.path
				if path == "" {
					path = held(token, entity)
				}
				a := n.do("POST", path, token, request.body)
				if a.status != 200 {
					t.Fatalf("%s %s: %d %s", path, request.body, a.status, a.text)
				}
				return strings.ReplaceAll(a.text, `"parent":"inside"`, "") // which is a field of the customer
			}
			whole, shown := answer(tokenAcme), answer(backend)
			if !secret.MatchString(whole) {
				t.Errorf("%s at %s shows a service token nothing of the team: %s", request.body, entity, whole)
			}
			if secret.MatchString(shown) {
				t.Errorf("%s at %s shows a backend token the team's budget: %s", request.body, entity, shown)
			}
			if refusal := `"allowed":false`; strings.Contains(whole, refusal) != strings.Contains(shown, refusal) {
				t.Errorf("%s at %s is decided differently: %s and %s", request.body, entity, whole, shown)
			}
		}
	}

	explained := n.do("POST", "/v1/check", backend, `{"entities":["shop-ada"],"usage":{"tokens":1},"explain":true}`).text
	if !strings.Contains(explained, `"remaining":{"tokens":8999`) || strings.Count(explained, `"enforcement":"hard"`) != 2 {
		t.Errorf("the customer's own budget, or the row of the team's hard limit, is missing: %s", explained)
	}
}
