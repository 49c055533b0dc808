package routetest

import (
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/fsm/people"
)

func TestARefusalHasTheNamesThatItsCallerMaySee(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	p.Must("PUT", "/v1/accounts/acme", `{"name":"Acme Ltd","timezone":"Asia/Tokyo"}`)
	p.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"team-b","type":"team","name":"Secret team"}]}`)
	admin := p.Holding(people.ProjectAdmin, "team-a")
	const backfill = `{"assignments":[{"entity":"team-a","capability":"tokens","limit":10000,"cadence":{"every":"month","timezone":"UTC"},"backfill":true}]}`
	for _, c := range []struct{ token, method, path, body, want string }{
		{p.Root, "POST", "/entities/team-a/move", `{"parent":"alice"}`, `"Ärzte" cannot be moved`},
		{p.Root, "PUT", "/assignments", backfill, ` JST`},
		{p.Root, "POST", "/statements", "", `"Acme Ltd"`}, // its response is a stream
		{admin, "POST", "/entities/alice/move", `{"parent":"team-b"}`, `"team-b"`},
	} {
		r := p.Call(c.token, c.method, "/v1/accounts/acme"+c.path, c.body)
		if detail, _ := r.JSON["detail"].(string); !strings.Contains(detail, c.want) || strings.Contains(detail, "Secret") {
			t.Errorf("%s %s: %d %s, want %s", c.method, c.path, r.Status, r.Body, c.want)
		}
	}
	for _, reason := range p.Must("GET", "/v1/accounts/acme/audit", "").Items("reason") {
		if strings.Contains(reason, "Ärzte") {
			t.Errorf("the audit trail stores a name: %s", reason)
		}
	}
}
