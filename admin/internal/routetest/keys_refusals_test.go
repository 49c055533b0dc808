package routetest

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestPagesOfRefusalsHaveEachOnce(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	var want []string
	for i, at := range []int64{9000, 9000, 9000, 9000, 9000, 8999, 7000, 7000, 5000} {
		want = append(want, strconv.Itoa(i))
		p.Refusals = append(p.Refusals, enforcer.NodeRefusal{At: at, Request: want[i]})
	}
	for limit := 1; limit <= len(want); limit++ {
		if got := everyPage(p, p.Root, fmt.Sprint("/v1/accounts/acme/refusals?limit=", limit), "request_id"); !slices.Equal(got, want) {
			t.Errorf("pages of %d have %v", limit, got)
		}
	}
	if got := everyPage(p, p.Root, "/v1/accounts/acme/refusals?limit=1&to=1970-01-01T00:00:08Z", "request_id"); !slices.Equal(got, want[6:]) {
		t.Errorf("the earlier ones are %v", got)
	}
}

func TestANameThatACallDoesNotChargeShowsNobodyItsRefusal(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	lead := w.Holding(people.ProjectAdmin, "search")
	w.Refusals = nil
	for _, payer := range []string{"zebra", "search"} {
		x := enforcer.Refusal{At: time.Now().UnixMilli(), Request: payer, Entities: []string{"zebra", "search"}, Path: []string{payer, "acme"}}
		w.Refusals = append(w.Refusals, enforcer.NodeRefusal{Refusal: x})
	}
	if got := w.Call(lead, "GET", "/v1/accounts/acme/refusals", "").Items("request_id"); !slices.Equal(got, []string{"search"}) {
		t.Errorf("the project's admin reads %v", got)
	}
}

func TestAnErasureCountsRefusals(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	w.Refusals = append(w.Refusals, enforcer.NodeRefusal{Subjects: schema.Subjects("end_user:ghost\n")})
	r := w.Must("POST", "/v1/accounts/acme/erasures", `{"subject":"end_user:ghost","dry_run":true}`)
	if got := admintest.Decoded[client.Erasure](t, r.Body).Removed; got["refusals"] != 1 {
		t.Errorf("it would remove %v", got)
	}
}
