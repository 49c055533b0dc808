package routetest

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// waysToSend returns the routes and bodies that carry a write.
func waysToSend(write string) []struct{ route, body string } {
	return []struct{ route, body string }{
		{"/v1/edit", write},
		{"/v1/preview", write},
		{"/v1/preview", strings.TrimSuffix(write, "}") + `,"after":[` + write + `]}`},
	}
}

func TestAFieldNameIsBounded(t *testing.T) {
	p := newPlane(t)
	for name, want := range map[string]string{
		"entities" + strings.Repeat(".a", 100_000): "200008 bytes, and the maximum is 512",
		"entities." + strings.Repeat("a", 504):     "513 bytes, and the maximum is 512",
		"entities" + strings.Repeat(".a", 16):      "17 parts, and the maximum is 16",
	} {
		for _, way := range waysToSend(writeRequest(t, "PUT", "accounts/acme/policies/careful/bindings", `{}`, name)) {
			r := p.Call(p.Root, "POST", way.route, way.body)
			if r.Status != http.StatusBadRequest || !strings.Contains(string(r.Body), want) {
				t.Errorf("%s: %d %.300s, want 400 with %q", way.route, r.Status, r.Body, want)
			}
		}
	}
}

// The first work on a write finds the unknown field, so a 400 shows that work has begun.
func TestPermissionIsJudgedBeforeAnyWork(t *testing.T) {
	w := admintest.NewWalk(t)
	for who, c := range map[string]struct {
		token string
		want  int
	}{
		"root":               {w.Root, http.StatusBadRequest},
		"an auditor's token": {w.Token(schema.RoleAuditor, "acme"), http.StatusForbidden},
		"an auditor":         {w.Holding("auditor", "acme"), http.StatusForbidden},
		"a project's admin":  {w.Holding("project_admin", "search"), http.StatusForbidden},
	} {
		for _, way := range waysToSend(writeRequest(t, "PUT", "accounts/acme", `{}`, "colour")) {
			admintest.WantStatus(t, who+" at "+way.route, w.Call(c.token, "POST", way.route, way.body), c.want)
		}
	}
}

func TestAPreviewDoesNoWorkOnABodyThatItsRouteWouldNotRead(t *testing.T) {
	p := newPlane(t)
	write := writeRequest(t, "PUT", "accounts/acme", `{"name":"`+strings.Repeat("a", 5<<20)+`"}`, "colour")
	admintest.WantStatus(t, "5 MiB", p.Call(p.Root, "POST", "/v1/preview", write), http.StatusRequestEntityTooLarge)
}

func TestARefusedEditIsAuditedAndARefusedPreviewIsNot(t *testing.T) {
	p := admintest.NewWalk(t)
	auditor := p.Holding("auditor", "acme")
	p.Call(auditor, "POST", "/v1/preview", writeRequest(t, "PUT", "accounts/acme/policies/previewed", `{}`, "strict"))
	p.Call(auditor, "POST", "/v1/edit", writeRequest(t, "PUT", "accounts/acme/policies/edited", `{}`, "strict"))
	trail := string(p.Must("GET", "/v1/accounts/acme/audit?limit=1000", "").Body)
	if !strings.Contains(trail, `"edited"`) || strings.Contains(trail, `"previewed"`) {
		t.Errorf("the trail is %s", trail)
	}
}

// It is not parallel, because it counts what the whole process allocates.
func TestACustomersWritesAndPreviewsCostTheSameAmongMany(t *testing.T) {
	const daily = `{"capability":"credits","limit":0,"cadence":"day"}`
	writes := map[string]string{
		"entities":           `{"entities":[{"id":"c7-bo","type":"customer","parent":"c7"}]}`,
		"defaults/c7-guests": `{"under":"c7","subject":"end_user","budgets":[` + daily + `]}`,
		"entities/c7/plan":   `{"plan":"pro","quantity":2}`,
		"assignments":        `{"assignments":[{"entity":"c7-ada","capability":"credits","limit":2,"cadence":"month","mode":"allocated"}]}`,
	}
	costs := func(customers int) map[string]float64 {
		p := newPlane(t)
		p.Must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"customer"},{"id":"seat"}]}`)
		p.Must("PUT", "/v1/capabilities", `{"capabilities":[{"id":"credits","unit":"credit"}]}`)
		p.Must("PUT", "/v1/accounts/acme/policies/pro", `{"allowance":{"capability":"credits","amount":100,"cadence":"month"}}`)
		for i := range customers {
			c := fmt.Sprint("c", i)
			p.Apply(fsm.PutEntities{Account: "acme", Items: []schema.Entity{{ID: c, Type: "customer"}, {ID: c + "-ada", Type: "seat", Parent: c}}})
			p.Must("PUT", "/v1/accounts/acme/defaults/"+c, `{"under":"`+c+`","type":"seat","budgets":[`+daily+`]}`)
			p.Must("PUT", "/v1/accounts/acme/entities/"+c+"/plan", `{"plan":"pro"}`)
			p.Must("PUT", "/v1/accounts/acme/assignments", strings.NewReplacer("c7", c, ":2,", ":1,").Replace(writes["assignments"]))
		}
		all := map[string]float64{}
		for _, path := range slices.Sorted(maps.Keys(writes)) {
			all["the preview of "+path] = fewestAllocations(func() { p.preview(t, "PUT", "accounts/acme/"+path, writes[path]) })
			all[path] = fewestAllocations(func() { p.Must("PUT", "/v1/accounts/acme/"+path, writes[path]) })
		}
		return all
	}
	few, many := costs(10), costs(150)
	for name := range few {
		if many[name] > 1.3*few[name] {
			t.Errorf("%s allocates %.0f times among 10 customers, and %.0f times among 150", name, few[name], many[name])
		}
	}
}

func TestAPreviewKnowsTheOtherAllocationsOfAPool(t *testing.T) {
	t.Parallel()
	p := newPlane(t)
	p.Apply(fsm.PutEntities{Account: "acme", Items: []schema.Entity{
		{ID: "pool", Type: "team"}, {ID: "x", Type: "team", Parent: "pool"}, {ID: "y", Type: "team", Parent: "pool"},
		{ID: "other", Type: "team"}, {ID: "z", Type: "team", Parent: "other"},
	}})
	limit := func(entity string, n int, mode string) string {
		return fmt.Sprintf(`{"assignments":[{"entity":%q,"capability":"requests","limit":%d,"cadence":"week"%s}]}`, entity, n, mode)
	}
	const allocated = `,"mode":"allocated"`
	for _, body := range []string{limit("pool", 10, ""), limit("other", 10, ""), limit("x", 6, allocated), limit("z", 5, allocated)} {
		p.Must("PUT", "/v1/accounts/acme/assignments", body)
	}
	for _, w := range [][3]string{
		{"PUT", "assignments", limit("y", 5, allocated)},
		{"PUT", "assignments", limit("pool", 5, "")},
		{"POST", "entities/z/move", `{"parent":"y"}`},
	} {
		previewed := p.Call(p.Root, "POST", "/v1/preview", writeRequest(t, w[0], "accounts/acme/"+w[1], w[2]))
		written := p.Call(p.Root, w[0], "/v1/accounts/acme/"+w[1], w[2])
		if written.Status != http.StatusConflict || previewed.JSON["detail"] != written.JSON["detail"] {
			t.Errorf("%v: the preview says %s, and the write %s", w, previewed.Body, written.Body)
		}
	}
}

// fewestAllocations takes the least of three counts, since each also has what goroutines in the background allocate.
func fewestAllocations(f func()) float64 {
	return min(testing.AllocsPerRun(1, f), testing.AllocsPerRun(1, f), testing.AllocsPerRun(1, f))
}
