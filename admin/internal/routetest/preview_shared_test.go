package routetest

import (
	"net/http"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestAChangeOfARateOrAPriceNamesTheAccounts(t *testing.T) {
	t.Parallel()
	p := newPlane(t)
	metric := func(more string) string { return `{"capabilities":[{"id":"points","unit":"point",` + more + `}]}` }
	const named = "for all 2 accounts of this cluster: acme, staging."
	p.Must("PUT", "/v1/prices", `{"m":{"input_cost_per_token":1e-6,"litellm_provider":"house"}}`)
	if got := p.Must("PUT", "/v1/prices", `{"m":{"input_cost_per_token":2e-6,"litellm_provider":"house"}}`); strings.Contains(string(got.Body), "accounts") {
		t.Errorf("a cluster of one account is warned: %s", got.Body)
	}
	p.Apply(fsm.PutAccount{ID: "staging"})
	tenant := p.Token(schema.RoleAdmin, "acme")
	for _, c := range []struct {
		name, method, path, body string
		warns                    bool
	}{
		{"a new metric", "PUT", "capabilities", metric(`"from_cost":{"rate":"100"}`), false},
		{"the same rate", "PUT", "capabilities", metric(`"from_cost":{"rate":"100"}`), false},
		{"another rate", "PUT", "capabilities", metric(`"from_cost":{"rate":"150"}`), true},
		{"a model's rate", "PUT", "capabilities", metric(`"from_cost":{"rate":"150","exceptions":[{"models":["m"],"rate":"9"}]}`), true},
		{"the end of a rate", "PUT", "capabilities", metric(`"from_cost":{}`), true},
		{"a discount", "PUT", "prices/discounts/house", `{"percent":"10"}`, true},
		{"the end of a discount", "DELETE", "prices/discounts/house", "", true},
		{"a merge", "PATCH", "prices", `{"m":{"input_cost_per_token":3e-6}}`, true},
		{"an import", "PUT", "prices", `{"m":{"input_cost_per_token":4e-6}}`, true},
		{"a first price", "PUT", "prices/overrides/house-7b", `{"input_cost_per_token":1e-6}`, false},
		{"an override", "PUT", "prices/overrides/m", `{"input_cost_per_token":5e-6}`, true},
		{"the end of an override", "DELETE", "prices/overrides/m", "", true},
	} {
		write := `{"method":"` + c.method + `","path":"/v1/` + c.path + `"`
		if c.body != "" {
			write += `,"body":` + c.body
		}
		write += "}"
		if got := p.Call(tenant, "POST", "/v1/preview", write); got.Status < http.StatusBadRequest || strings.Contains(string(got.Body), "staging") {
			t.Errorf("%s: an account's token gets %d %s", c.name, got.Status, got.Body)
		}
		if got := p.Must("POST", "/v1/preview", write); strings.Contains(string(got.Body), named) != c.warns {
			t.Errorf("%s: the preview is %s, want a warning: %t", c.name, got.Body, c.warns)
		}
		got := p.Must(c.method, "/v1/"+c.path, c.body)
		if c.method != "DELETE" && strings.Contains(string(got.Body), named) != c.warns {
			t.Errorf("%s: the response is %s, want a warning: %t", c.name, got.Body, c.warns)
		}
	}
}
