package files

import "testing"

func TestAFileClearsTheFieldsThatAPutKeeps(t *testing.T) {
	t.Parallel()
	s := start(t)
	const bare = `accounts:
  - id: acme
    name: Acme
    invoice: {currency: AUD}
    policies: [{id: p, budgets: [usd=1/day]}]
    defaults: [{id: d, type: key, budgets: [usd=1/day]}]
    providers: [{id: x, kind: openai, base_url: "https://proxy.example/v1"}]
`
	s.apply(0, bare)
	want := s.export()
	const budgets = `"budgets":[{"capability":"usd","limit":1000000000,"cadence":"day","carry_over":{"max":5}}]`
	s.must(`PUT /invoice {"currency":"AUD","exchange_rate":"1.52"}`,
		`PUT /policies/p {"named_entities":"own","share_objects":true,"max_key_days":9,"providers":{"block":["x"]},`+budgets+`}`,
		`PUT /defaults/d {"type":"key","customer_managed":true,`+budgets+`}`,
		`PUT /providers/x {"kind":"openai","base_url":"https://proxy.example/v1","preset":"groq"}`)
	s.apply(0, bare)
	for name, is := range s.export() {
		if isSettings := name == "account.yaml" || name == "services.yaml"; isSettings && is != want[name] {
			t.Errorf("%s was\n%s\nand is\n%s", name, want[name], is)
		}
	}
}

func TestAFileWithoutACurrencyKeepsTheStoredOne(t *testing.T) {
	t.Parallel()
	s := start(t)
	file := func(invoice string) string { return "accounts: [{id: acme, name: Acme, invoice: " + invoice + "}]\n" }
	s.apply(0, file("{currency: EUR}"))
	s.apply(0, file("{due_days: 7}"))
	contains(t, s.export()["account.yaml"], "EUR")
	s.hasNoDrift(file("{due_days: 7}"))
}

func TestCreateOnlyMakesAnObjectAndThenLeavesItAlone(t *testing.T) {
	t.Parallel()
	s := start(t)
	file := func(name string) string {
		return `entity_types: [{id: team}, {id: user}]
accounts:
  - id: acme
    name: Acme
    entities:
      - {id: dept, type: team, name: ` + name + `, create_only: true}
      - {id: dora, type: user, parent: dept}
    policies: [{id: p, name: ` + name + `, bind: [dept], create_only: true}]
    roles: [{id: r, name: ` + name + `, tier: account, permissions: ["key:read"], create_only: true}]
    sinks: [{id: s, type: http, url: "https://logs.example/` + name + `", create_only: true}]
`
	}
	s.apply(0, file("First"))
	want := s.export()["account.yaml"]
	contains(t, want, "First")
	s.hasNoDrift(file("Second"))
	s.apply(0, file("Second"))
	if is := s.export()["account.yaml"]; is != want {
		t.Errorf("the account was\n%s\nand is\n%s", want, is)
	}
}
