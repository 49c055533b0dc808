package admin

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm"
)

// Following next to the end gives every item once, whatever the page size.
func TestPagingNeitherSkipsNorRepeats(t *testing.T) {
	p := newPlane(t)
	p.company()
	var entities, assignments []string
	for i := range 23 {
		p.apply(fsm.PutAccount{ID: fmt.Sprintf("acc%02d", i)})
		p.token(fsm.RoleService, "acme")
		entities = append(entities, fmt.Sprintf(`{"id":"u%02d","type":"user","parent":"team-a"}`, i))
		assignments = append(assignments, fmt.Sprintf(`{"entity":"u%02d","capability":"tokens","limit":%d,"cadence":"day"}`, i, i%3))
	}
	p.must("PUT", "/v1/accounts/acme/entities", `{"entities":[`+strings.Join(entities, ",")+`]}`)
	p.must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[`+strings.Join(assignments, ",")+`]}`)
	budget := p.assignment("team-a", "tokens")
	for i := range 23 {
		p.settle(fmt.Sprintf("evt-%d", i), budget, 1)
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
		whole := p.must("GET", c.path+sep+"limit=1000", "")
		want := whole.items(c.key)
		if whole.json["next"] != nil || len(want) < 6 {
			t.Errorf("%s: %d items and next %v", c.path, len(want), whole.json["next"])
		}
		for _, size := range []int{1, 3, len(want), len(want) + 1} {
			var got []string
			after := ""
			for pages := 0; pages <= len(want)+2; pages++ {
				r := p.must("GET", fmt.Sprintf("%s%slimit=%d%s", c.path, sep, size, after), "")
				got = append(got, r.items(c.key)...)
				next, more := r.json["next"].(string)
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
	p := newPlane(t)
	w := p.must("PUT", "/v1/accounts/acme", `{"name":"A"}`)
	index, _ := p.machine.Applied()
	if got := w.header.Get("Bursar-Index"); got != fmt.Sprint(index) {
		t.Errorf("Bursar-Index of a write = %s, want %d", got, index)
	}
	r := p.call(p.root, http.MethodGet, "/v1/accounts/acme/balances", "")
	if got := r.header.Get("Bursar-Index"); got != fmt.Sprint(index) {
		t.Errorf("Bursar-Index of a read = %s, want %d", got, index)
	}
}
