package admin

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Following next to the end gives every item once, whatever the page size.
func TestPagingNeitherSkipsNorRepeats(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	var entities, assignments []string
	for i := range 23 {
		p.Apply(fsm.PutAccount{ID: fmt.Sprintf("acc%02d", i)})
		p.Token(schema.RoleService, "acme")
		entities = append(entities, fmt.Sprintf(`{"id":"u%02d","type":"user","parent":"team-a"}`, i))
		assignments = append(assignments, fmt.Sprintf(`{"entity":"u%02d","capability":"tokens","limit":%d,"cadence":"day"}`, i, i%3))
	}
	p.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[`+strings.Join(entities, ",")+`]}`)
	p.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[`+strings.Join(assignments, ",")+`]}`)
	budget := p.Assignment("team-a", "tokens")
	for i := range 23 {
		p.Settle(fmt.Sprintf("evt-%d", i), budget, 1)
	}
	for _, c := range []struct{ path, key string }{
		{"/v1/accounts", "id"},
		{"/v1/capabilities", "id"},
		{"/v1/tokens", "id"},
		{"/v1/audit", "seq"},
		{"/v1/accounts/acme/entities", "id"},
		{"/v1/accounts/acme/assignments", "id"},
		{"/v1/accounts/acme/balances", "assignment"},
		{"/v1/accounts/acme/tree?sort_by=limit&order=desc", "assignment"},
		{"/v1/accounts/acme/ledger", "seq"},
		{"/v1/accounts/acme/ledger?order=asc", "seq"},
	} {
		sep := "?"
		if strings.Contains(c.path, "?") {
			sep = "&"
		}
		whole := p.Must("GET", c.path+sep+"limit=1000", "")
		want := whole.Items(c.key)
		if whole.JSON["next"] != nil || len(want) < 6 {
			t.Errorf("%s: %d items and next %v", c.path, len(want), whole.JSON["next"])
		}
		for _, size := range []int{1, 3, len(want), len(want) + 1} {
			var got []string
			after := ""
			for pages := 0; pages <= len(want)+2; pages++ {
				r := p.Must("GET", fmt.Sprintf("%s%slimit=%d%s", c.path, sep, size, after), "")
				got = append(got, r.Items(c.key)...)
				next, more := r.JSON["next"].(string)
				if !more {
					break
				}
				after = "&after=" + next
			}
			if !slices.Equal(got, want) {
				t.Errorf("%s in pages of %d:\n got %v\nwant %v", c.path, size, got, want)
			}
		}
	}
}

func TestIndexOfAnAnswerCoversTheWriteBeforeIt(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	w := p.Must("PUT", "/v1/accounts/acme", `{"name":"A"}`)
	index, _ := p.Machine.Applied()
	if got := w.Header.Get("Bursar-Index"); got != fmt.Sprint(index) {
		t.Errorf("Bursar-Index of a write = %s, want %d", got, index)
	}
	r := p.Call(p.Root, http.MethodGet, "/v1/accounts/acme/balances", "")
	if got := r.Header.Get("Bursar-Index"); got != fmt.Sprint(index) {
		t.Errorf("Bursar-Index of a read = %s, want %d", got, index)
	}
}
