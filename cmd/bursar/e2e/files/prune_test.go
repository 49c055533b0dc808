package files

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

const before = `
entity_types: [{id: project}, {id: team}]
metrics: [{id: credits, unit: credit}]
accounts:
- id: acme
  name: Acme
  timezone: Asia/Tokyo
  entities: [{id: data, type: project}, {id: etl, type: team, parent: data}, {id: web, type: team}]
  budgets:
  - {entity: acme, metric: usd, limit: 9000, cadence: month}
  - {entity: data, metric: usd, limit: 10, cadence: day}
  - {entity: etl, metric: usd, limit: 4, cadence: day, mode: allocated}
  - {entity: data, metric: tokens, limit: 70, cadence: {every: week, timezone: Europe/Berlin}}
  - {entity: etl, metric: tokens, limit: 0, cadence: never}
  - {entity: web, metric: usd, limit: 10, cadence: day}
  defaults:
  - {id: everybody, subject: member, budgets: [usd=20/day]}
  - {id: teams, type: team, budgets: [requests=20/day]}
  - {id: old, type: key, under: data, budgets: [requests=5/day]}
  - {id: theirs, subject: end_user, under: etl, budgets: [usd=5/day], customer_managed: true}
  - {id: packs, subject: session, under: data, budgets: [usd=0/never]}
  policies:
  - {id: strict-acme, named_entities: own, bind: [acme, data]}
  - {id: old, budgets: [requests=9/hour], bind: [data, web]}
  - {id: first, rates: [requests=1/minute], bind: [data]}
  - {id: pro, allowance: credits=100/month}
  keys: [{name: nightly, entity: data}, {name: ci, entity: data, budgets: [usd=1/day]}, {name: site, entity: web}]
  members: [{email: ada@example.com, team: etl}]
  retention: {days: 90}
  channels: [{id: members, type: email, to_concerned: true}, {id: old, type: email, to: [a@example.com]}]
`

const after = `
accounts:
- id: acme
  entities: [{id: data, type: project}, {id: etl, type: team, parent: data}]
  budgets: [{entity: data, metric: usd, limit: 3000, cadence: month}, {entity: data, metric: tokens, limit: 70, cadence: week}]
  defaults: []
  policies: [{id: first, rates: [requests=1/minute], bind: []}, {id: second, rates: [requests=2/minute], bind: [data]}]
  keys: [{name: ci, entity: data, budgets: [usd=30/month]}]
  members: []
  channels: []
`

// startShared returns an account to which a file, a vendor's backend and a customer have written.
func startShared(t *testing.T, changes ...func(*e2e.Node)) site {
	t.Parallel()
	s := start(t, changes...)
	s.apply(0, before)
	made := s.must(`PUT /entities/data/plan {"plan":"pro"}`,
		`PUT /assignments {"assignments":[{"entity":"data","capability":"usd","limit":5,"cadence":{"every":"never"}}]}`)
	s.MustBursar(0, "credit", "grant", "acme", change.Text(change.Objects(made["assignments"])[0]["id"]), "50", "--id", "paid")
	root := s.Token
	s.Token = change.Text(s.must(`POST /embeds {"entity":"data","permissions":["entity:read","assignment:read","assignment:write","key:read","key:write"]}`)["token"])
	s.must(`PUT /assignments {"assignments":[{"entity":"etl","capability":"tokens","limit":7,"cadence":{"every":"hour"}}]}`)
	s.must(`POST /keys {"name":"theirs","entity":"etl"}`)
	s.Token = root
	s.must(`POST /keys {"name":"ci","entity":"data"}`)
	return s
}

// prunes applies a file, which must remove just these.
func (s site) prunes(file, flag string, want ...string) {
	s.T.Helper()
	stdout, stderr, _ := s.run("apply", "-f", saved(s.T, file), flag, "--yes", "-o", "json")
	var result struct{ Removed []struct{ Kind, Name string } }
	if err := json.Unmarshal([]byte(stdout), &result); err != nil {
		s.T.Fatal(err, stderr)
	}
	var got []string
	for _, x := range result.Removed {
		got = append(got, x.Kind+" "+x.Name)
	}
	slices.Sort(got)
	if diff := cmp.Diff(want, got); diff != "" {
		s.T.Fatalf("%s removes (-want +got):\n%s", flag, diff)
	}
}

func TestPruneRemovesOnlyWhatIsTheFiles(t *testing.T) {
	s := startShared(t)
	s.prunes(`accounts: [{id: acme, name: Acme, entities: [{id: data, type: project}], keys: ~}]`, "--prune=channels,policies")
	contains(t, s.apply(0, after), "of data (10.00)", "nightly of data", "ada@example.com", "only --prune=channels",
		"the file lists an item with the same name): ci of data")
	s.apply(0, after, "--dry-run")
	s.apply(4, after, "--dry-run", "--exit-code")
	s.prunes(after, "--prune",
		"bindings old to data",
		"budgets usd/day (Asia/Tokyo) of data (10.00)",
		"budgets usd/day (Asia/Tokyo) of etl (4.00)",
		"budgets usd/day (Asia/Tokyo) of key ci of data (1.00)",
		"defaults old",
		"keys nightly of data")
	s.apply(0, after, "--dry-run", "--exit-code")
	contains(t, fmt.Sprint(s.must("GET /policies/old/bindings")), "entities:[web]")
	s.prunes(after, "--prune=channels,policies", "channels old")
	s.must(`PUT /policies/old/bindings {"keys":[],"entities":[]}`, `PUT /policies/strict-acme/bindings {"keys":[],"entities":[]}`)
	s.prunes(after, "--prune=policies", "policies old")
	for _, kind := range []string{"accounts", "entities", "members", "retention", "identity_providers", "scim"} {
		contains(t, s.apply(2, after, "--prune="+kind, "--yes"), "cannot be pruned")
	}
	s.prunes(`accounts: [{id: acme, entities: [{id: etl, type: team, parent: data}], keys: [{name: a, entity: etl}]}, {id: acme, keys: [{name: b, entity: etl}]}]`, "--prune")
	s.apply(0, s.export()["account.yaml"], "--dry-run", "--exit-code")
}

func TestPruneAsksAndAddsBeforeItRemoves(t *testing.T) {
	s := startShared(t)
	was := s.export()
	contains(t, s.apply(2, after, "--prune"), "- key nightly of data in acme", "--yes")
	contains(t, s.apply(0, after, "--prune", "--dry-run", "--yes"), "6 to remove")
	if diff := cmp.Diff(was, s.export()); diff != "" {
		t.Errorf("without a confirmation (-before +after):\n%s", diff)
	}
	failsLast := strings.Replace(after, "channels: []", "channels: [{id: new, type: email, to: [nobody]}]", 1)
	contains(t, s.apply(1, failsLast, "--prune", "--yes"), "Nothing was pruned")
	contains(t, s.apply(0, after, "--prune", "--dry-run"), "6 to remove")
	contains(t, fmt.Sprint(s.must("GET /policies/first/bindings")), "entities:[data]")
	s.apply(0, after, "--prune", "--yes")
	contains(t, fmt.Sprint(s.must("GET /policies/first/bindings")), "entities:[]")
}

func TestPruneLeavesNoMomentWithoutADefaultPolicy(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.apply(0, `accounts: [{id: acme, name: Acme, policies: [{id: old, default: true}]}]`)
	const file = `accounts: [{id: acme, policies: [{id: old}, {id: new, default: true, max_key_days: %d}]}]`
	contains(t, s.apply(1, fmt.Sprintf(file, 99999999), "--prune"), "Nothing was pruned")
	contains(t, fmt.Sprint(s.must("GET /policies/old")), "default:true")
	s.apply(0, fmt.Sprintf(file, 90), "--prune")
	s.apply(0, fmt.Sprintf(file, 90), "--dry-run", "--exit-code")
}

func TestPruneKeepsWhatOthersDependOn(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.apply(0, `
entity_types: [{id: team}]
accounts:
- id: acme
  name: Acme
  entities: [{id: data, type: team}, {id: web, type: team}]
  guardrails: [{id: used, type: http, url: "http://127.0.0.1:1/a"}, {id: old, type: http, url: "http://127.0.0.1:1/b"}]
  policies: [{id: all, default: true, guardrails: [used]}, {id: of-key}, {id: old, guardrails: [old]}]
  keys: [{name: site, entity: web, policies: [of-key]}]
  roles:
  - {id: mapped, name: Mapped, tier: account, permissions: ["key:read"]}
  - {id: old, name: Old, tier: account, permissions: ["key:read"]}
`)
	const file = `
accounts:
- {id: acme, entities: [{id: data, type: team}], guardrails: [], policies: [], roles: [], scim: {roles: [{group: g, role: %s, entity: acme}]}}
`
	s.prunes(fmt.Sprintf(file, "mapped"), "--prune=policies,guardrails,roles", "guardrails old", "policies old", "roles old")
	contains(t, s.apply(2, fmt.Sprintf(file, "old")), `The role "old" is neither`)
}

func TestPruningALimitLeavesAnExemptionOnlyIfTheFileListsIt(t *testing.T) {
	t.Parallel()
	s := start(t)
	const (
		file = `
entity_types: [{id: team}]
accounts:
- id: acme
  name: Acme
  entities: [{id: web, type: team}]
  defaults: [{id: teams, type: team, budgets: [requests=20/day]}]
  budgets: [%s]
`
		exemption = `{entity: web, metric: requests, limit: unlimited, cadence: day}`
		limit     = `{entity: web, metric: requests, limit: 500, cadence: month}`
	)
	for _, kept := range []string{exemption, ""} {
		s.apply(0, fmt.Sprintf(file, limit+", "+exemption))
		s.apply(0, fmt.Sprintf(file, kept), "--prune", "--yes")
		s.apply(0, fmt.Sprintf(file, kept), "--dry-run", "--exit-code")
	}
}
