package files

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

func TestPruneSaysWhatTheWholeFileLifts(t *testing.T) {
	s := startShared(t)
	for _, flag := range []string{"--dry-run", "--yes"} {
		contains(t, s.apply(0, after, "--prune", flag),
			"warning: The daily budget ($10.00) no longer limits data.",
			"no longer limits each key in data, including key ci",
			"warning: Policy old no longer applies to data.")
	}
	const file = `accounts: [{id: acme, policies: [{id: a, models: {block: [o1]}, bind: [%s]}, {id: b, models: {block: [o1]}, bind: [%s]}]}]`
	s.apply(0, fmt.Sprintf(file, "web", ""))
	if said := s.apply(0, fmt.Sprintf(file, "", "web")); strings.Contains(said, "no longer blocked") {
		t.Errorf("a rule that passes to another policy counts as lost:\n%s", said)
	}
	const lists = `accounts: [{id: acme, policies: [{id: a, models: {block: [%s]}, bind: [web]}, {id: b, models: {block: [%s]}, bind: [web]}]}]`
	s.apply(0, fmt.Sprintf(lists, "o1", ""))
	if said := s.apply(0, fmt.Sprintf(lists, "", "o1")); strings.Contains(said, "no longer blocked") {
		t.Errorf("a model that passes to another list counts as unblocked:\n%s", said)
	}
	s.apply(0, fmt.Sprintf(file, "web", "web"))
	contains(t, s.apply(0, fmt.Sprintf(file, "", ""), "--dry-run"), "warning: o1 is no longer blocked for web.")

	s.Token = change.Text(s.must(`POST /v1/tokens {"name":"review","role":"auditor"}`)["token"])
	contains(t, s.apply(0, `accounts: [{id: acme, name: Acme, defaults: []}]`, "--prune", "--dry-run"), "Bursar could not preview", "they may lift a limit")
}

func TestPruneEndsNothingUnmeant(t *testing.T) {
	s := startShared(t)
	s.must(`PUT /assignments {"assignments":[{"entity":"acme","subject":"member:ada@example.com","capability":"usd","limit":0,"cadence":"day"}]}`)
	for _, place := range []string{"", "under: acme,"} {
		s.prunes(`accounts: [{id: acme, defaults: [{id: keys, type: key, `+place+` budgets: [tokens=5000/day]}]}]`, "--prune")
	}
	const unlisted = `accounts: [{id: acme, budgets: [{entity: acme, metric: usd, limit: 9, cadence: week}], keys: [{name: new, entity: data}]}]`
	s.prunes(unlisted, "--prune")
	contains(t, s.apply(0, unlisted, "--prune", "--dry-run", "--exit-code"),
		"the file does not list their entity", "of acme (9000.00)", "nightly of data")

	busy := change.Text(s.must(`POST /keys {"name":"busy","entity":"web"}`)["id"])
	s.MustBursar(0, "ingest", "acme", busy, "--usage", "tokens=1", "--endpoint", "http://"+s.Nodes[0].HTTP)
	contains(t, s.apply(0, `accounts: [{id: acme, entities: [{id: web, type: team}], keys: [{name: site, entity: web}]}]`, "--prune", "--yes"), "bursar key revoke acme "+busy)
	contains(t, s.apply(0, `accounts: [{id: acme, keys: [{name: busy, entity: web}]}]`), "New key busy")
	contains(t, fmt.Sprint(s.must("GET /keys/"+busy)), "status:disabled")
	contains(t, fmt.Sprint(s.must("POST /keys/"+busy+"/enable")), "status:active")
}

func TestAnOwnExportUndoesNothingOfCustomers(t *testing.T) {
	s := startShared(t)
	root, view := s.Token, s.must(`POST /embeds {"entity":"data","permissions":["assignment:read","assignment:write","key:read","key:write"]}`)
	vendorsKey := change.Text(s.must(`POST /keys {"name":"vendors","entity":"etl"}`)["id"])
	asCustomer := func(limit int) string {
		s.Token = change.Text(view["token"])
		defer func() { s.Token = root }()
		terms := fmt.Sprintf(`"capability":"tokens","limit":%d,"cadence":"hour"`, limit)
		s.must(`PUT /assignments {"assignments":[{"entity":"etl",`+terms+`},{"entity":"`+vendorsKey+`",`+terms+`}]}`,
			`PUT /defaults/sessions {"subject":"session","under":"etl","budgets":[{`+terms+`}]}`)
		return change.Text(s.must(fmt.Sprintf(`POST /keys {"name":"k%d","entity":"etl"}`, limit))["id"])
	}
	key := asCustomer(400)
	const guardrail = `PUT /guardrails/pii {"type":"http","url":"http://127.0.0.1:%d","credential":"hush"}`
	s.must(fmt.Sprintf(guardrail, 1))
	file := s.export()["account.yaml"]
	asCustomer(10)
	s.must("DELETE /keys/" + key)
	was := s.export()["account.yaml"]
	s.hasNoDrift(file)
	s.apply(0, file, "--prune", "--yes")
	if is := s.export()["account.yaml"]; is != was {
		t.Errorf("the account was\n%s\nand is\n%s", was, is)
	}
	asCustomer(11)
	s.must(fmt.Sprintf(guardrail, 2))
	contains(t, s.apply(0, file), "guardrail pii was not changed, because a new address requires the secrets again")

	fresh := start(t)
	fresh.must(`PUT / {"name":"Acme"}`, fmt.Sprintf(guardrail, 1))
	fresh.apply(0, file)
	fresh.hasNoDrift(strings.ReplaceAll(file, "create_only: true", "create_only: false"))
}

func TestACommandSaysWhatItLiftsAndWhatGoesOn(t *testing.T) {
	s := startShared(t, e2e.WithPrices)
	s.must(`PUT /guardrails/pii {"type":"http","url":"http://127.0.0.1:1"}`,
		`PUT /policies/all {"default":true,"max_key_days":90,"guardrails":["pii"]}`,
		`PUT /policies/weekly {"allowance":{"capability":"credits","amount":90,"cadence":"week"}}`,
		`PUT /v1/providers/openai {"kind":"openai","base_url":"http://127.0.0.1:1/v1","models":["gpt-4o"],"price_factor":"0.85"}`)
	for _, c := range [][2]string{
		{"guardrail set acme pii --mode observe", "The guardrail pii on requests no longer applies to the whole account."},
		{"policy set acme second --default", "The expiry of new keys after 90 days no longer applies to the whole account."},
		{"policy delete acme first --yes", "per minute no longer applies to data."},
		{"default delete acme everybody --yes", "($20.00) no longer limits each member"},
		{"entity plan acme data pro --anchor 2020-01-17T01:02:03Z", "grants the whole allowance of the plan \"pro\" again"},
		{"entity plan acme data weekly", "The credits of the plan \"weekly\" begin only on"},
		{"entity archive acme data", "bursar entity plan acme data --cancel"},
		{"prices discount openai 15", "and by the price factor 0.85 of provider openai"},
		{"provider set openai --price-factor 0.8", "and by the price factor 0.8 of provider openai"},
		{"provider delete openai", "no provider serves gpt-4o"},
	} {
		_, said, status := s.run(strings.Fields(c[0])...)
		if status != 0 || !strings.Contains(said, c[1]) {
			t.Errorf("%s exits with %d, and lacks %q:\n%s", c[0], status, c[1], said)
		}
		if strings.Count(said, "each renewal is recorded as a sale") > 1 {
			t.Errorf("%s warns twice:\n%s", c[0], said)
		}
	}
}

func TestALimitInAFileCountsItsPeriodAsOneByTheAPIDoes(t *testing.T) {
	s := startShared(t)
	s.MustBursar(0, "ingest", "acme", "web", "--usage", "requests=7", "--endpoint", "http://"+s.Nodes[0].HTTP)
	e2e.Eventually(t, 10*time.Second, func() error {
		if len(change.Objects(s.must("GET /ledger?entity=web&capability=requests")["items"])) == 0 {
			return errors.New("the event is not in the ledger yet")
		}
		return nil
	})
	for _, c := range []struct {
		entry string
		used  int
	}{
		{"budgets: [{entity: web, metric: requests, limit: 5, cadence: year}]", 7},
		{"defaults: [{id: counts, type: team, budgets: [requests=5/quarter]}]", 7},
		{"defaults: [{id: fresh, type: team, backfill: false, budgets: [requests=5/week]}]", 0},
	} {
		file := "accounts: [{id: acme, " + c.entry + "}]"
		if isStopped := strings.Contains(s.apply(0, file, "--dry-run"), "are refused at once"); isStopped != (c.used > 0) {
			t.Errorf("%s: the dry run says that calls are stopped: %v", c.entry, isStopped)
		}
		s.apply(0, file, "--yes")
		all := change.Objects(s.must("GET /balances?entity=web&capability=requests")["items"])
		if got := fmt.Sprint(all[len(all)-1]["used"]); got != fmt.Sprint(c.used) {
			t.Errorf("%s: it has used %s, want %d", c.entry, got, c.used)
		}
	}
}
