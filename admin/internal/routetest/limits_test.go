package routetest

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/scim"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// numbered returns n items with commas between them. Each has its number, counted from first, in place of #.
func numbered(item string, first, n int) string {
	items := make([]string, n)
	for i := range items {
		items[i] = strings.ReplaceAll(item, "#", fmt.Sprint(first+i))
	}
	return strings.Join(items, ",")
}

func TestOneMoreThanALimitIsRefusedByThatLimit(t *testing.T) {
	t.Parallel()
	d := admintest.NewDirectory(t, "")
	values := func(n int) string { return `{"x":[0` + strings.Repeat(",0", n-3) + `]}` }
	const entities = "PUT /v1/accounts/acme/entities"
	for _, c := range []struct {
		token, route, body string
		status             int
		want               string
	}{
		{d.Root, entities, strings.Repeat(" ", 4<<20+1), 413, "at most 4194304 bytes"},
		{d.Root, entities, values(1<<20 + 1), 413, "the limit is 1048576"},
		{d.Root, entities, `{"x":` + strings.Repeat("[", 17), 400, "deeper than 16 levels"},
		{d.Root, entities, `{"entities":[` + numbered(`{"id":"e#","type":"team"}`, 0, 1001) + `]}`, 400, "at most 1000 items"},
		{d.Root, entities, `{"entities":[{"id":"e","type":"team","metadata":{` + numbered(`"#":""`, 0, 100_001) + `}}]}`, 400, "at most 100000 entries"},
		{d.Root, "POST /v1/preview", values(2<<20 + 1), 413, "the limit is 2097152"},
		{"", "POST /v1/session", strings.Repeat(" ", 60<<10+1), 413, "at most 61440 bytes"},
		{d.Token, "POST /scim/v2/Users", strings.Repeat(" ", scim.MaxBodyBytes+1), 413, fmt.Sprint("at most ", scim.MaxBodyBytes)},
		{d.Token, "POST /scim/v2/Groups", strings.Repeat(" ", 32<<20+1), 413, fmt.Sprint("at most ", 32<<20)},
		{d.Token, "POST /scim/v2/Groups", values(1_000_001), 413, "the limit is 1000000"},
		{d.Token, "POST /scim/v2/Users", values(scim.MaxBodyBytes/4 + 1), 413, fmt.Sprint("the limit is ", scim.MaxBodyBytes/4)},
	} {
		method, path, _ := strings.Cut(c.route, " ")
		if r := d.Call(c.token, method, path, c.body); r.Status != c.status || !strings.Contains(string(r.Body), c.want) {
			t.Errorf("%s %.30s: %d %.200s, want %d with %q", c.route, c.body, r.Status, r.Body, c.status, c.want)
		}
	}
}

func TestTheBudgetsThatAreWrittenForOneEntityAreBounded(t *testing.T) {
	t.Parallel()
	const path = "/v1/accounts/acme/assignments"
	budgets := func(first, n int, fields string) string {
		item := `{"entity":"acme","capability":"tokens","cadence":"month","models":["m#"],"backfill":false,` + fields + `}`
		return `{"assignments":[` + numbered(item, first, n) + `]}`
	}
	p := admintest.NewPlane(t)
	p.Must("PUT", path, budgets(0, schema.MaxWrittenBudgets, `"limit":1`))
	r := p.Call(p.Root, "PUT", path, budgets(999, 2, `"limit":1`))
	if r.Status != http.StatusConflict || !strings.Contains(string(r.Body), "would have 1001 budgets, and can have at most 1000") {
		t.Errorf("one more: %d %s", r.Status, r.Body)
	}
	p.Must("PUT", path, budgets(1000, 2, `"limit":1,"from_export":true`))
	p.Must("PUT", path, budgets(1000, 2, `"limit":2`))
	admintest.WantStatus(t, "a new one beside those of an export", p.Call(p.Root, "PUT", path, budgets(1002, 1, `"limit":1`)), http.StatusConflict)
}

func TestWhatOneWriteBindsOneWriteUnbinds(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("the largest write outlasts a request's deadline with the race detector")
	}
	const path = "/v1/accounts/acme/policies/seat"
	const users = access.MaxSpread/access.MaxBudgets + 2
	budgets := numbered(`{"capability":"tokens","cadence":"month","limit":5,"models":["m#"]}`, 0, access.MaxBudgets)
	p := admintest.NewPlane(t)
	ids := putUsers(p, users)
	p.Must("PUT", path, `{"budgets":[`+budgets+`]}`)
	for _, undo := range []struct {
		method, path, body string
		left               int
	}{
		{"PUT", path + "/bindings", `{"entities":["u7"]}`, access.MaxBudgets},
		{"DELETE", path, "", 0},
	} {
		p.Must("PUT", path+"/bindings", `{"entities":[`+numbered(`"u#"`, 0, users)+`]}`)
		if err := p.Machine.Tidy("acme", api.Now(), func(b fsm.Body) error { p.Apply(b); return nil }); err != nil {
			t.Fatal(err)
		}
		count := func() (n int) {
			p.Machine.View(func(v *fsm.View) {
				for _, id := range ids {
					n += len(v.Assignments("acme", id))
				}
			})
			return n
		}
		admintest.WantStatus(t, "a wrong write", p.Call(p.Root, "PUT", path+"/bindings", `{"entities":["nobody"]}`), http.StatusBadRequest)
		if n := count(); n != users*access.MaxBudgets {
			t.Fatalf("%d budgets before %s", n, undo.method)
		}
		p.Must(undo.method, undo.path, undo.body)
		if n := count(); n != undo.left {
			t.Errorf("%s leaves %d budgets, want %d", undo.method, n, undo.left)
		}
	}
}
