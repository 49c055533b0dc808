package apply

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
)

const everyOption = `metrics: [{id: audio, unit: second, decimals: 3}]
accounts:
- id: acme
  detect_subjects: true
  budgets: [{entity: web, metric: audio, limit: 1.5, cadence: 5h, backfill: false}, {entity: web, capability: usd, limit: unlimited, cadence: day}]
  defaults: [{id: all, subject: member, approval_limits: {usd: 50}, budgets: &budgets [usd=20/day@opus-*,
    {capability: usd, limit: 300, cadence: {every: month, timezone: Asia/Tokyo, anchor: 2027-01-15T00:00:00Z}, enforcement: soft, alert_thresholds: [80], carry_over: {max: 0.5, debt: true}}]}]
  policies: [{id: careful, budgets: *budgets, rates: ["requests=60/minute,10", {capability: usd, limit: 2, every: hour, per: member}], tools: {block: [a/b]}}]
  keys: [{name: ci, entity: web, budgets: *budgets, policies: []}]
  mcp_servers: [{id: exa, url: "https://mcp.example/mcp", prices: {search: 0.005, "*": 0}}]
`

func offline() *cli.Conn { return &cli.Conn{Warnings: io.Discard} }

func TestABudgetHasTheSameOptionsEverywhereInAFile(t *testing.T) {
	file, err := decodeText(t, offline(), everyOption)
	if err != nil {
		t.Fatal(err)
	}
	a := file.Accounts[0]
	anchor, _ := cli.ParseTime("2027-01-15T00:00:00Z")
	want := []client.Budget{
		{Capability: "usd", Limit: new(int64(20e9)), Cadence: client.Cadence{Every: "day"}, Models: []string{"opus-*"}},
		{Capability: "usd", Limit: new(int64(300e9)), Cadence: client.Cadence{Every: "month", Timezone: "Asia/Tokyo", Anchor: &anchor},
			Enforcement: "soft", AlertThresholds: []int{80}, CarryOver: &client.CarryOver{Max: 5e8, Debt: true}},
	}
	for _, got := range [][]client.Budget{a.Defaults[0].Budgets, a.Policies[0].Budgets, a.Keys[0].Budgets} {
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	}
	first, second := a.Assignments[0], a.Assignments[1]
	got := fmt.Sprint(*first.Limit, first.NoBackfill, second.Limit, second.NoBackfill, a.Defaults[0].ApprovalLimits, a.Policies[0].RateLimits, a.MCPServers[0].Prices, a.Keys[0].Policies == nil)
	if want := "1500 true <nil> false map[usd:50000000000] [{requests 60 minute 10 } {usd 2000000000 hour 0 member}] map[*:0 search:5000000] false"; got != want {
		t.Errorf(" got %s\nwant %s", got, want)
	}
}

func TestAFileIsRefusedWithTheLineOfEachMistake(t *testing.T) {
	for _, c := range [][3]string{
		{"limit: 1.5, ", "", "account acme: audio budget of web: limit: line 5: The amount is missing"},
		{"limit: 300", "limit: ~", "default all: limit: line 7: The amount is missing"},
		{"max: 0.5", "max: unlimited", `max: line 7: "unlimited" is not an amount`},
		{"detect_subjects", "frozen", `line 4: There is no field "frozen" here`},
		{"detect_subjects", "align_budgets", `line 4: There is no field "align_budgets" here`},
		{"name: ci", "id: key_1", `line 9: There is no field "id" here`},
		{"metric: audio", "metric: audio, capability: usd", `There is no field "metric" here`},
		{"policies: []", "policies: {a: b}", "line 9: expected a list"},
		{"tools: {block: [a/b]}", "tools: a/b", "policy careful: line 8: This must be an object"},
		{"&budgets [", "&budgets [*budgets, ", "contains itself"},
	} {
		if _, err := decodeText(t, offline(), strings.Replace(everyOption, c[0], c[1], 1)); !strings.Contains(fmt.Sprint(err), c[2]) {
			t.Errorf("with %q: %v\nwant %s", c[1], err, c[2])
		}
	}
}

// FuzzFile reads any text as a file, and exports what it accepts.
func FuzzFile(f *testing.F) {
	f.Add(everyOption)
	f.Add("prices: [{model: m, prices: {a: 2e-7, b: [{c: true}, ~, x]}}, {prices: !!map x}]")
	f.Add(`{"accounts":[{"id":"a","buyers":{"x":{"name":"N"}},"invoice":{"numbers":{"next":5}},"guardrails":[{"id":"g","params":{"a":[1]}}]}]}`)
	f.Add("base: &b {id: x}\naccounts: [{<<: *b, entities: [~, 7]}]")
	f.Fuzz(func(t *testing.T, text string) {
		s := offline()
		file, err := decodeText(t, s, text)
		if err != nil {
			return
		}
		form := fileForm{decimals: func(id string) int { return s.KnownCapabilities()[id].Decimals }, omittedZone: "none"}
		exported := func(file *configuration) string {
			var out bytes.Buffer
			if err := writeYAML(&out, objectIn(form, *file)); err != nil {
				t.Fatal(err)
			}
			return out.String()
		}
		again, err := decodeText(t, offline(), exported(file))
		if text != everyOption { // any other may have what a cluster refuses, such as a period with a slash in it
			return
		}
		if diff := cmp.Diff(file, again, cmpopts.EquateEmpty(), cmp.AllowUnexported(configuration{}, accountEntry{}), cmpopts.IgnoreFields(client.Assignment{}, "NoBackfill")); err != nil || diff != "" {
			t.Errorf("%v (-read +exported and read):\n%s", err, diff)
		}
	})
}

func BenchmarkALineOfAFile(b *testing.B) {
	line := []byte(`{"assignment": {"entity": "u1", "capability": "tokens", "limit": 5000, "cadence": "month"}}`)
	r, declared := &lineReader{s: offline(), line: 1}, change.Of[configurationLine]()
	for b.Loop() {
		if _, err := r.decode(b.Context(), line, declared); err != nil {
			b.Fatal(err)
		}
	}
}
