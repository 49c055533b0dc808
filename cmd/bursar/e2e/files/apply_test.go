package files

import (
	"fmt"
	"maps"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/change"
)

func TestAFileAsPeopleSpellItHasNoDrift(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.apply(0, before)
	s.hasNoDrift(before)
	const file = `
accounts:
- id: acme
  entities: [{id: web, type: team, name: Web Shop}]
  policies:
  - {id: a, allowance: {metric: credits, amount: 10, cadence: {every: month, timezone: UTC}, price: 20.00, overage_price: 0.030}}
  - {id: b, allowance: {metric: credits, amount: 10, cadence: year, price: 100}}
  invoice: {seller: {name: S}, buyer: {name: B}, markups: [{entity: web, percent: "12.50"}]}
  members: [{email: Bo@Example.com, team: web}, {email: cy@example.com, team: Web Shop, role: Member}]
`
	s.apply(0, file, "--prune", "--yes")
	s.hasNoDrift(file)
}

func TestAFileOutlivesItsEndDates(t *testing.T) {
	t.Parallel()
	s := start(t)
	invitation := regexp.MustCompile(`inv_[\w-]+`).FindString(s.apply(0, before))
	s.must(`POST /v1/invitations/accept {"token":"` + invitation + `","password":"seven quiet herons wade"}`)
	file := strings.ReplaceAll(`
accounts:
- id: acme
  members:
  - {email: ada@example.com, team: etl, ends_at: 2020-01-01}
  - {email: gone@example.com, team: etl, ends_at: 2020-01-01}
  - {email: bo@example.com, team: etl, roles: [{role: project_admin, entity: data, ends_at: LATER}]}
`, "LATER", time.Now().AddDate(0, 1, 0).Format(time.DateOnly))
	contains(t, s.apply(4, file, "--dry-run", "--exit-code"), "active -> suspended")
	if said := s.apply(0, file); strings.Count(said, "Invitation of") != 1 {
		t.Errorf("only Bo needs a link:\n%s", said)
	}
	s.apply(0, file)
	s.hasNoDrift(file)
	got := map[any]string{}
	for _, m := range change.Objects(s.must("GET /members")["items"]) {
		got[m["email"]] = fmt.Sprintf("%v, %d roles, until %v", m["status"], len(change.Objects(m["roles"])), m["ends_at"])
	}
	want := map[any]string{"ada@example.com": "suspended, 1 roles, until <nil>", "bo@example.com": "invited, 2 roles, until <nil>"}
	if !maps.Equal(got, want) {
		t.Errorf("the members are %v, want %v", got, want)
	}
}

func TestADryRunSaysWhomASignInRuleStops(t *testing.T) {
	t.Parallel()
	s := start(t)
	invitation := regexp.MustCompile(`inv_[\w-]+`).FindString(s.apply(0, before))
	s.must(`POST /v1/invitations/accept {"token":"` + invitation + `","password":"seven quiet herons wade"}`)
	const file = "accounts: [{id: acme, sign_in: {require: second_factor}}]"
	contains(t, s.apply(4, file, "--dry-run", "--exit-code"), "must turn on 2FA to keep using this account: 1 (ada@example.com)")
	s.apply(0, file)
	s.hasNoDrift(file)
}

func TestAMistakeShowsInTheDryRunAndPutsNoSecretIntoAJobsLog(t *testing.T) {
	t.Parallel()
	s := start(t)
	const file = `
accounts:
- id: acme
  name: Acme
  keys: [{name: ci, entity: acme}]
  channels: [{id: c, type: email, to: [a@example.com], events: [budgt.x]}]
  sinks: [{id: s, type: http, url: "http://127.0.0.1:1/s", headers: {Authorization: Bearer $TOKEN}}]
`
	contains(t, s.apply(0, file, "--dry-run"), "apply may fail at accounts/acme/channels/c", "sink s: the $ in headers is sent literally")
	stdout, stderr, status := s.run("apply", "-f", saved(t, file), "-o", "json")
	if status != 1 || !strings.Contains(stdout, `"bk_`) || strings.Contains(stderr, "bk_") {
		t.Errorf("status %d; the key belongs in the output alone:\n%s\n%s", status, stdout, stderr)
	}
}

func TestAListedEntityThatIsArchivedIsADifference(t *testing.T) {
	t.Parallel()
	s := start(t)
	const file = `
entity_types: [{id: project}, {id: team}]
accounts:
- id: acme
  name: Acme
  entities: [{id: shop, type: project}, {id: web, type: team, parent: shop}]
  keys: [{name: site, entity: web}]
`
	const lines = `{"account": {"id": "acme", "name": "Acme"}}
{"entity": {"id": "web", "type": "team", "parent": "shop"}}
`
	status := func() string { return change.Text(change.Objects(s.must("GET /keys")["items"])[0]["status"]) }
	s.apply(0, file)
	s.must("POST /entities/shop/archive")
	contains(t, s.apply(4, file, "--dry-run", "--exit-code"), "~ entity shop in acme", "~ entity web in acme", "archived: true -> false")
	contains(t, s.apply(4, lines, "--lines", "--dry-run", "--exit-code"), "~ entity web in acme")
	contains(t, s.apply(0, file), "The entity shop is archived", "entity unarchive acme shop")
	if got := status(); got != "archived" {
		t.Errorf("the key of an archived team is %s", got)
	}
	s.must("POST /entities/shop/unarchive")
	s.hasNoDrift(file)
	if got := status(); got != "active" {
		t.Errorf("the key of a restored team is %s", got)
	}
}
