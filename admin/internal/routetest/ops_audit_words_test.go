package routetest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/client"
)

func TestAPreviewAndTheAuditTrailWordAChangeAlike(t *testing.T) {
	t.Parallel()
	p := newPlane(t)
	p.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"web","type":"team","name":"Web"}]}`)
	const daily = `{"capability":"usd","limit":%d000000000,"cadence":"day"`
	for _, c := range []struct{ path, body, title, want string }{
		{"assignments", `{"assignments":[` + daily + `,"entity":"web","subject":"member:ada@acme.test"}]}`, "daily budget of ada@acme.test in Web", "limit: $20.00 → $1,500.00"},
		{"defaults/all", `{"subject":"member","budgets":[` + daily + `}]}`, "", "limit of the daily budget: $20.00 → $1,500.00"},
		{"policies/careful", `{"budgets":[` + daily + `}]}`, "", "limit of the daily budget: $20.00 → $1,500.00"},
		{"policies/other", `{"members":{"deny":["u%d@acme.test"]}}`, "", "blocked members: u20@acme.test → u1500@acme.test"},
		{"policies/rates", `{"rate_limits":[{"capability":"usd","limit":%d000000000,"every":"hour"}]}`, "", "limit of the rate limit on usd/hour: $20.00 → $1,500.00"},
		{"mcp-servers/exa", `{"url":"https://mcp.example/mcp","prices":{"search":%d000000}}`, "", "price search: $0.02 → $1.50"},
	} {
		p.Must("PUT", "/v1/accounts/acme/"+c.path, fmt.Sprintf(c.body, 20))
		var previewed []client.ChangeWords
		for _, x := range p.preview(t, "PUT", "accounts/acme/"+c.path, fmt.Sprintf(c.body, 1500)).Changes {
			if x.Words != nil {
				previewed = append(previewed, *x.Words)
			}
		}
		p.Must("PUT", "/v1/accounts/acme/"+c.path, fmt.Sprintf(c.body, 1500))
		entry := p.latestEntry(t)
		if said(previewed) != c.want || said(entry.Changes) != c.want || entry.Title != c.title {
			t.Errorf("%s: the preview says %q, and the entry %q of %q; want %q of %q", c.path, said(previewed), said(entry.Changes), entry.Title, c.want, c.title)
		}
	}
	stored := admintest.Decoded[client.Assignments](t, p.Must("PUT", "/v1/accounts/acme/assignments", fmt.Sprintf(`{"assignments":[`+daily+`,"entity":"web"}]}`, 1000)).Body)
	p.Must("POST", "/v1/accounts/acme/assignments/"+stored.Assignments[0].ID+"/raises", `{"amount":5000000000}`)
	if entry := p.latestEntry(t); entry.Title != "daily budget of Web" || !strings.Contains(said(entry.Changes), "amount:  → $5.00") {
		t.Errorf("a raise: %q of %q", said(entry.Changes), entry.Title)
	}
	p.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"dora","type":"user","parent":"web"}]}`)
	refused := p.Call(p.Root, "PUT", "/v1/accounts/acme/assignments", fmt.Sprintf(`{"assignments":[`+daily+`,"entity":"dora","mode":"allocated"}]}`, 1400))
	if want := `has only $1,005.00 of its $1,005.00 left to set aside`; !strings.Contains(string(refused.Body), want) {
		t.Errorf("got %s, want %s", refused.Body, want)
	}
}

func (p plane) latestEntry(t *testing.T) client.AuditEntry {
	return admintest.Decoded[client.List[client.AuditEntry]](t, p.Must("GET", "/v1/accounts/acme/audit?limit=1", "").Body).Items[0]
}

func said(changes []client.ChangeWords) string {
	var all []string
	for _, c := range changes {
		all = append(all, c.Setting+": "+c.From+" → "+c.To)
	}
	return strings.Join(all, "; ")
}
