package guarantees

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/test/testissuer"
)

const configuration = `
entity_types: [{id: team, parents: [account]}]
capabilities: [{id: audio, unit: second, decimals: 3}, {id: credits, unit: credit, from_cost: {rate: "100"}}]
providers: [{id: groq, kind: openai, base_url: "https://api.groq.test/openai/v1/", credential: invented, price_factor: "0.90", models: [llama-*]}]
accounts:
  - id: initech
    name: Initech
    invoice: {due_days: 30}
    entities: [{id: a, type: team, metadata: {owner: ann}}, {id: b, type: team, name: B}]
    assignments:
      - {entity: a, capability: usd, limit: 250.00, cadence: month, alert_thresholds: [50, 90], backfill: true}
      - {entity: a, capability: audio, limit: 1.5, cadence: {every: day, timezone: Europe/Berlin}, enforcement: soft}
      - {entity: b, capability: usd, limit: unlimited, cadence: week, models: [gpt-*, Claude-*]}
    defaults: [{id: everybody, subject: member, budgets: [usd=20/day]}, {id: teams, type: team, budgets: [usd=900/year]}]
    policies: [{id: careful, models: {allow: [gpt-*]}, ips: {block: [192.0.2.0/24]}, rates: [requests=60/minute], budgets: [usd=5.00/month], bind: [b]}]
    keys: [{name: ci, entity: a, policies: [careful], budgets: [usd=1/day]}]
    trusts: [{id: ci, issuer: "ISSUER", audience: initech, claims: {sub: "repo:*"}, key: a/ci, jwks: JWKS}]
`

func dryRunShowsWhatApplyChanges(r *rig) {
	t, issuer := r.T, testissuer.New(r.T)
	text, file := strings.NewReplacer("ISSUER", issuer.URL, "JWKS", string(issuer.JWKS())).Replace(configuration), filepath.Join(t.TempDir(), "bursar.yaml")
	apply := func(flags ...string) string {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return r.MustBursar(0, append([]string{"apply", "-f", file}, flags...)...)
	}
	shows := func(want ...string) {
		t.Helper()
		audited := func() int {
			// A minute after an earlier case has ended a child key in acme, the leader deletes that key's budget.
			isSweep := func(e client.AuditEntry) bool { return e.Actor.Type == "node" && e.Action == "assignment.delete" }
			return len(slices.DeleteFunc(must(client.Collect(r.root.Audit(t.Context(), client.AuditFilter{})))(t), isSweep))
		}
		before, got := audited(), apply("--dry-run")
		for _, part := range want {
			if !strings.Contains(got, part) || strings.Contains(got, "invented") || audited() != before {
				t.Errorf("want %q, no secret and no write:\n%s", part, got)
			}
		}
	}
	shows("+ account initech\n", "+ budget usd/month of a in initech\n", "    limit: 250.00\n", "    limit: 1.5", "+ trust ci in initech\n", "17 to create, 0 to change, 0 unchanged")
	apply()
	shows("0 to create, 0 to change, 17 unchanged", "The secrets in the file (1 in total) were not checked for changes, because stored secrets cannot be read back")
	text = strings.NewReplacer("250.00", "300", ", enforcement: soft", "", "usd=1/day", "usd=2/day", "bind: [b]", "bind: []", ", name: B", "").Replace(text)
	shows("limit: 250.00 -> 300.00", "enforcement: soft -> (default)", "budgets[usd/day].limit: 1.00 -> 2.00", "entities: [b] -> (default)", "name: B -> (default)", "0 to create, 5 to change")
	apply()
	shows("0 to create, 0 to change")

	// The warning is of a write that needs an entity which the file creates.
	text = strings.NewReplacer("{id: b, type: team}", "{id: b, type: team}, {id: c, type: team}", "entity: b, capability", "entity: c, capability", "Claude-*", "opus*", "requests=60", "requests=70").Replace(text)
	shows("+ entity c in initech\n", "rate_limits[0].limit: 60 -> 70", "2 to create, 1 to change")
	if _, warnings, _ := r.Bursar(0, "apply", "-f", file, "--dry-run"); !strings.Contains(warnings, "opus*") {
		t.Errorf("no warning of a pattern that matches nothing:\n%s", warnings)
	}
	reader := must(r.root.CreateToken(t.Context(), client.Token{Name: "reader", Role: "auditor"}))(t)
	text = strings.NewReplacer("limit: 300", "limit: 7", "[50, 90]", "[80]", "owner: ann", "owner: bo", "usd=20/day", "usd=21/day").Replace(text)
	if previewed, compared := apply("--dry-run"), apply("--dry-run", "--token", reader.Token); previewed != compared {
		t.Errorf("with previews:\n%s\nwith a token that may only read:\n%s", previewed, compared)
	}
}
