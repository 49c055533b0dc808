package routetest

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// stopIn returns the reason of a response's stop, or "".
func stopIn(t *testing.T, r admintest.Reply) string {
	t.Helper()
	if r.Status != 200 {
		t.Fatalf("%d %s", r.Status, r.Body)
	}
	return admintest.Decoded[struct{ Stop client.Stop }](t, r.Body).Stop.Reason
}

func TestOnlyABudgetThatEveryCallNeedsStopsAKey(t *testing.T) {
	t.Parallel()
	const usedUp = "The budget of search is used up."
	for terms, want := range map[string]string{
		`"capability":"usd","limit":0`:                      usedUp,
		`"capability":"requests","limit":0`:                 usedUp,
		`"capability":"usd","limit":1`:                      "",
		`"capability":"usd","limit":0,"enforcement":"soft"`: "",
		`"capability":"usd","limit":0,"models":["gpt-4o"]`:  "",
		`"capability":"exports","limit":0`:                  "",
	} {
		w := admintest.NewWalk(t)
		w.Must("PUT", "/v1/capabilities", `{"capabilities":[{"id":"exports","unit":"exports"}]}`)
		w.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"search","cadence":"month",`+terms+`}]}`)
		if got := stopIn(t, w.Must("POST", "/v1/accounts/acme/keys", `{"name":"ci","entity":"search"}`)); got != want {
			t.Errorf("with %s the key is stopped by %q, want %q", terms, got, want)
		}
	}
}

func TestAMemberIsStoppedOnlyIfAllTheirPlacesAre(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	member := w.NewMember("acme", people.Grant{Role: people.Ordinary, Entity: "search"}, people.Grant{Role: people.Ordinary, Entity: "zebra"})
	activity := "/v1/accounts/acme/members/" + member + "/activity"
	for _, step := range []struct{ method, path, body, want string }{
		{"POST", "/entities/search/archive", "", ""},
		{"POST", "/entities/zebra/archive", "", "search is archived."},
		{"POST", "/entities/search/unarchive", "", ""},
		{"PUT", "/members/" + member + "/roles", `{"roles":[{"role":"finance","entity":"acme"}]}`, ""},
		{"PUT", "/members/" + member + "/roles", `{"roles":[]}`, "tester1@acme.test has no role."},
	} {
		w.Must(step.method, "/v1/accounts/acme"+step.path, step.body)
		if got := stopIn(t, w.Must("GET", activity, "")); got != step.want {
			t.Errorf("after %s %s the member is stopped by %q, want %q", step.path, step.body, got, step.want)
		}
	}
}

func TestAViewLearnsOfAStopAndNotOfWhatIsAboveIt(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	key := "/v1/accounts/acme/keys/" + w.Must("POST", "/v1/accounts/acme/keys", `{"name":"ci","entity":"search"}`).JSON["id"].(string)
	view := w.Must("POST", "/v1/accounts/acme/embeds", `{"entity":"search","permissions":["key:read"]}`).JSON["token"].(string)
	w.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"eng","capability":"usd","limit":0,"cadence":"month"}]}`)
	for _, want := range []string{"A spending limit of this service has been reached.", "search is archived."} {
		r := w.Call(view, "GET", key, "")
		if got := stopIn(t, r); got != want || strings.Contains(string(r.Body), `"eng"`) || strings.Contains(string(r.Body), `"until"`) {
			t.Errorf("the view reads %s, want only %q", r.Body, want)
		}
		w.Must("POST", "/v1/accounts/acme/entities/eng/archive", "")
	}
}

const (
	ownProvider    = "/v1/accounts/acme/providers/eu"
	sharedProvider = "/v1/providers/eu"
)

// capProvider sets acme's budget at the provider eu.
func capProvider(p *admintest.Plane, token string, limit int) {
	p.T.Helper()
	const budget = `{"assignments":[{"entity":"acme","subject":"bursar_provider:eu","capability":"usd","limit":%d,"cadence":"month"}]}`
	if r := p.Call(token, "PUT", "/v1/accounts/acme/assignments", fmt.Sprintf(budget, limit)); r.Status != 200 {
		p.T.Fatalf("%d %s", r.Status, r.Body)
	}
}

func TestAProviderIsDeletedWithTheBudgetsThatLimitNothingElse(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		stored     []string
		byOperator bool // the budget is set, before any provider is stored
		deleted    string
		remains    bool
	}{
		"an account's own":                      {stored: []string{ownProvider}, deleted: ownProvider},
		"the cluster's, with an operator's cap": {stored: []string{sharedProvider}, byOperator: true, deleted: sharedProvider},
		"beside the cluster's namesake":         {stored: []string{ownProvider, sharedProvider}, deleted: ownProvider, remains: true},
		"beside an account's namesake":          {stored: []string{ownProvider, sharedProvider}, deleted: sharedProvider, remains: true},
		"with a cap on a gateway's namesake":    {stored: []string{ownProvider}, byOperator: true, deleted: ownProvider, remains: true},
		"pruned from a file":                    {stored: []string{ownProvider}, deleted: ownProvider + "?keep_budgets=true", remains: true},
	} {
		t.Run(name, func(t *testing.T) {
			p := admintest.NewPlane(t)
			author := p.Token(schema.RoleAdmin, "acme")
			if c.byOperator {
				author = p.Root
			}
			capProvider(p, author, 5)
			for _, path := range c.stored {
				p.Must("PUT", path, `{"kind":"demo"}`)
			}
			p.Must("DELETE", c.deleted, "")
			budgets := p.Must("GET", "/v1/accounts/acme/assignments?entity=acme&subject=bursar_provider:eu", "").Items("id")
			if remains := len(budgets) > 0; remains != c.remains {
				t.Errorf("the budget remains: %v, want %v", remains, c.remains)
			}
		})
	}
}

func TestAProvidersHealthSaysThatItIsSkippedAndEndsWithIt(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	var called []string
	p.Providers = func(context.Context, string) (all []enforcer.ProviderStats) {
		for _, id := range called {
			all = append(all, enforcer.ProviderStats{Provider: id, Requests: 1, At: time.Now().UnixMilli()})
		}
		return all
	}
	expect := func(when, want string) {
		t.Helper()
		r := p.Must("GET", "/v1/accounts/acme/provider-health", "")
		if got := fmt.Sprint(r.Items("provider"), r.Items("status")); got != want {
			t.Errorf("%s: %s, want %s", when, got, want)
		}
	}
	p.Must("PUT", sharedProvider, `{"kind":"demo"}`)
	capProvider(p, p.Root, 0)
	expect("without a request in the last hour", "[eu] [stopped]")
	called = []string{"eu", "of-a-file"}
	expect("with requests", "[eu of-a-file] [stopped ok]")
	capProvider(p, p.Root, 5)
	expect("with a higher limit", "[eu of-a-file] [ok ok]")
	p.Must("DELETE", sharedProvider, "")
	expect("deleted", "[of-a-file] [ok]")
}
