package routetest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/client"
)

// sydney returns a plane whose account is in Sydney, and in which team-a has used 400 tokens.
func sydney(t *testing.T) plane {
	p := newPlane(t)
	p.Must("PUT", "/v1/accounts/acme", `{"name":"Acme","timezone":"Australia/Sydney"}`)
	p.Settle("e", p.Assignment("team-a", "tokens"), 400)
	return p
}

func TestANewBudgetTakesTheAccountsZoneAndItsPeriodSoFar(t *testing.T) {
	t.Parallel()
	const zone = " (Australia/Sydney)"
	for _, c := range []struct {
		more, name  string
		used        int64
		wantWarning string
	}{
		{`"cadence":"year"`, "tokens/year" + zone, 400, "stops_callers: Calls of team-a are refused at once"},
		{`"cadence":{"every":"year","timezone":"UTC"}`, "tokens/year", 400, "stops_callers"},
		{`"cadence":"year","backfill":false`, "tokens/year" + zone, 0, ""},
		{`"cadence":"year","scope":["carol"]`, "tokens/year" + zone, 0, ""},
		{`"cadence":"never"`, "tokens/never", 0, ""},
	} {
		p := sydney(t)
		body := budget("team-a", 300, c.more)
		said := warnings(p.preview(t, "PUT", "accounts/acme/assignments", body))
		if !strings.Contains(said, c.wantWarning) || c.wantWarning == "" && said != "" {
			t.Errorf("%+v: the warnings are %q", c, said)
		}
		made := change.Objects(change.Decode(p.Must("PUT", "/v1/accounts/acme/assignments", body).Body)["assignments"])[0]
		again := change.Objects(change.Decode(p.Must("PUT", "/v1/accounts/acme/assignments", body).Body)["assignments"])[0]
		if name := change.BudgetOf(made).Name(); !strings.HasPrefix(name, c.name+" of") || again["id"] != made["id"] {
			t.Errorf("%+v: made %s, and then %v", c, name, again)
		}
		for _, b := range admintest.Decoded[client.List[client.Balance]](t, p.Must("GET", "/v1/accounts/acme/balances", "").Body).Items {
			if b.Assignment == made["id"] && b.Used != c.used {
				t.Errorf("%+v: it has used %d", c, b.Used)
			}
		}
	}
}

func TestAWriteWithoutAZoneFindsItsStoredBudgetInUTC(t *testing.T) {
	t.Parallel()
	p := sydney(t)
	const day, week = `{"capability":"tokens","limit":900,"cadence":"day"%s}`, `{"capability":"tokens","limit":900,"cadence":"week"%s}`
	writes := [][3]string{
		{"assignments", `{"assignments":[%s]}`, `,"entity":"team-b"`},
		{"defaults/all", `{"subject":"member","budgets":[%s]}`},
		{"policies/careful", `{"budgets":[%s]}`},
		{"keys/$key", `{"budgets":[%s]}`},
	}
	zones := func(w [3]string, budgets ...string) (all []string) {
		for i := range budgets {
			budgets[i] = fmt.Sprintf(budgets[i], w[2])
		}
		o := change.Decode(p.Must("PUT", p.ids.Replace("/v1/accounts/acme/"+w[0]), fmt.Sprintf(w[1], strings.Join(budgets, ","))).Body)
		for _, b := range append(change.Objects(o["budgets"]), change.Objects(o["assignments"])...) {
			all = append(all, change.BudgetOf(b).Cadence.Timezone)
		}
		return all
	}
	for _, w := range writes {
		zones(w, strings.Replace(day, `"day"`, `{"every":"day","timezone":"UTC"}`, 1))
	}
	// An exception is of its default's periods, and an allocation of its pool's.
	writes = append(writes, [3]string{"assignments", `{"assignments":[%s]}`, `,"entity":"acme","subject":"member:ada@acme.test"`})
	for _, w := range writes {
		if got := fmt.Sprint(zones(w, day, week)); got != "[UTC Australia/Sydney]" {
			t.Errorf("%s: the old and the new budget are in %s", w[0], got)
		}
	}
	if got := zones([3]string{"assignments", `{"assignments":[%s]}`, `,"entity":"bob","mode":"allocated"`}, strings.Replace(day, "day", "month", 1)); got[0] != "UTC" {
		t.Errorf("the allocation is in %s", got)
	}
}

func TestAPreviewSaysWhomANewLimitStops(t *testing.T) {
	t.Parallel()
	p := sydney(t)
	const budgets = `"budgets":[{"capability":"tokens","limit":300,"cadence":"year"}]`
	p.Must("PUT", "/v1/accounts/acme/policies/careful/bindings", `{"entities":["team-a","team-b"]}`)
	p.Must("PUT", "/v1/accounts/acme/defaults/fresh", `{"subject":"task","backfill":false,"budgets":[{"capability":"requests","limit":9,"cadence":"day"}]}`)
	for path, c := range map[string][2]string{
		"policies/careful": {`{` + budgets + `}`, "stops_callers: Calls of team-a are refused at once"},
		"defaults/unused":  {`{"subject":"member","under":"team-b",` + budgets + `}`, ""},
		"defaults/chosen":  {`{"subject":"member","backfill":false,` + budgets + `}`, ""},
		"defaults/fresh":   {`{"subject":"task",` + budgets + `}`, "The new yearly tokens budget of each task starts with zero usage"},
	} {
		if got := warnings(p.preview(t, "PUT", "accounts/acme/"+path, c[0])); !strings.Contains(got, c[1]) || c[1] == "" && got != "" {
			t.Errorf("%s: got %q, want %q", path, got, c[1])
		}
	}
}

func TestARepeatedWriteMeansItsOwnBudgetBesideATwinInUTC(t *testing.T) {
	t.Parallel()
	p := sydney(t)
	put := func(cadence string) any {
		body := p.Must("PUT", "/v1/accounts/acme/assignments", budget("team-b", 90, `"cadence":`+cadence)).Body
		return change.Objects(change.Decode(body)["assignments"])[0]["id"]
	}
	own, twin, again := put(`"week"`), put(`{"every":"week","timezone":"UTC"}`), put(`"week"`)
	if own == twin || again != own {
		t.Errorf("made %v and its twin %v, and then changed %v", own, twin, again)
	}
}
