package routetest

import (
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestAQuestionIsAnsweredAsACheck(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	var asked *enforcer.Call
	a := p.Assignment("team-a", "tokens")
	p.Ask = func(c *enforcer.Call) (*enforcer.Decision, error) {
		asked = c
		row := enforcer.Row{Assignment: &a, EntityType: "team", Parent: "acme", Limit: 5, Used: 4, Remaining: 1, End: schema.Forever}
		return &enforcer.Decision{Code: enforcer.CodeBudgetExhausted, Denied: row, Requested: 2, Chain: []enforcer.Row{row}}, nil
	}
	r := p.Call(p.Token(schema.RoleAuditor, "acme"), "POST", "/v1/accounts/acme/check",
		`{"entities":["alice"],"usage":{"tokens":2,"requests":1},"model":"m","ip":"203.0.113.7"}`)
	if r.Status != 200 || r.JSON["allowed"] != false || r.JSON["denied_by"].(map[string]any)["requested"] != 2.0 || r.JSON["chain"].([]any)[0].(map[string]any)["remaining"] != 1.0 {
		t.Errorf("%d %s", r.Status, r.Body)
	}
	if string(asked.Account) != "acme" || string(asked.Usage[0].Capability) != "requests" || asked.Usage[1].Amount != 2 || !asked.IP.IsValid() {
		t.Errorf("%+v", asked)
	}
	for body, field := range map[string]string{
		`{"entities":[]}`:                               "entities",
		`{"entities":["alice"],"ip":"here"}`:            "ip",
		`{"entities":["alice"],"usage":{"tokens":-1}}`:  "tokens",
		`{"entities":["alice"],"reserve_ttl_ms":60000}`: "reserve_ttl_ms",
	} {
		if r := p.Call(p.Root, "POST", "/v1/accounts/acme/check", body); r.Status != 400 || !strings.Contains(r.Field(), field) {
			t.Errorf("%s: %s", body, r.Body)
		}
	}
	p.Apply(fsm.PutAccount{ID: "other", Name: "Other"})
	if r := p.Call(p.Token(schema.RoleAuditor, "other"), "POST", "/v1/accounts/acme/check", `{"entities":["alice"]}`); r.Status != 404 {
		t.Errorf("another account's token: %d %s", r.Status, r.Body)
	}
}
