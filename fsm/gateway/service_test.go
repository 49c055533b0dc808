package gateway

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestAnMCPServerKeepsItsSecretsAndSessionsOnlyAtItsURL(t *testing.T) {
	r := newRig(t)
	put := func(url, sealed, sessionKey string) *schema.Error {
		m := &MCPServer{Account: "acme", ID: "exa", URL: url, Prices: []ToolPrice{{"search", 5}}, SessionKey: []byte(sessionKey)}
		if sealed != "" {
			m.Sealed = []byte(sealed)
		}
		return r.apply(Body(Command{PutMCPServer: m}))
	}
	stored := func() (m *MCPServer) {
		r.m.View(func(v *fsm.View) { m = Of(v).MCPServer("acme", "exa") })
		return m
	}
	if a, b := put("https://h/a", "sealed", "first"), put("https://h/a", "", "second"); a != nil || b != nil {
		t.Fatal(a, b)
	}
	before := stored()
	if string(before.Sealed) != "sealed" || string(before.SessionKey) != "first" || before.TimeoutMS != 120_000 {
		t.Errorf("after a change: %+v", before)
	}
	if err := put("https://h/b", "", "third"); err == nil || err.Fields[0].Field != "credential" {
		t.Errorf("another path with the stored credential: %v", err)
	}
	if err := r.m.Close(); err != nil {
		t.Fatal(err)
	}
	if r.open(); !cmp.Equal(before, stored()) {
		t.Errorf("the store differs from memory: %s", cmp.Diff(before, stored()))
	}
	if err := put("https://h/b", "other", "fourth"); err != nil || string(stored().SessionKey) != "fourth" {
		t.Errorf("at another URL: %v, %+v", err, stored())
	}
}

func TestAPolicyNamesOnlyGuardrailsThatExist(t *testing.T) {
	r := newRig(t)
	naming := func(ids ...string) fsm.Body {
		return access.Body(access.PutPolicy{Policy: access.Policy{Account: "acme", ID: "p", Guardrails: ids}})
	}
	remove := Body(Command{DeleteGuardrail: &Name{"acme", "pii"}})
	for i, step := range []struct {
		command fsm.Body
		refusal string
	}{
		{naming("pii"), `There is no guardrail with the ID "pii"`},
		{Body(Command{PutGuardrail: &Guardrail{Account: "acme", ID: "pii", URL: "https://h", Type: "http"}}), ""},
		{naming("pii", "pii"), "is in the list twice"},
		{naming("pii"), ""},
		{remove, `The guardrail "pii" cannot be deleted, because the policy "p" uses it`},
		{naming(), ""},
		{remove, ""},
	} {
		if err := r.apply(step.command); (err == nil) != (step.refusal == "") || err != nil && !strings.Contains(err.Error(), step.refusal) {
			t.Errorf("step %d: %v, want %q", i, err, step.refusal)
		}
	}
}

func TestWrongServicesAreRefusedByField(t *testing.T) {
	r := newRig(t)
	at := func(url string) Service { return Service{Account: "acme", ID: "s", URL: url} }
	for _, c := range []struct {
		field   string
		command Command
	}{
		{"url", Command{PutMCPServer: &MCPServer{Service: at("mcp.example.com")}}},
		{"url", Command{PutMCPServer: &MCPServer{Service: at("https://me:secret@h/mcp")}}},
		{"prices.a", Command{PutMCPServer: &MCPServer{Service: at("https://h"), Prices: []ToolPrice{{"a", -1}}}}},
		{"prices.a", Command{PutMCPServer: &MCPServer{Service: at("https://h"), Prices: []ToolPrice{{"A", 1}, {"a", 2}}}}},
		{"url", Command{PutGuardrail: &Guardrail{Service: at(""), Type: "http"}}},
		{"region", Command{PutGuardrail: &Guardrail{Service: at("https://h"), Type: "http", Region: "us-east-1"}}},
		{"credential", Command{PutGuardrail: &Guardrail{Service: at(""), Type: "bedrock", Region: "us-east-1", GuardrailID: "a1", GuardrailVersion: "1"}}},
	} {
		err := r.apply(Body(c.command))
		if err == nil || len(err.Fields) != 1 || err.Fields[0].Field != c.field || strings.Contains(err.Error(), "secret") {
			t.Errorf("%v, want a fault of %s", err, c.field)
		}
	}
}

func TestAGuardrailsProvidersAreCheckedAndNeedVersion6(t *testing.T) {
	for want, providers := range map[string][]string{"providers[1]": {"vendor", ""}, "at most 100": make([]string, MaxProviders+1)} {
		g := &Guardrail{Account: "acme", ID: "pii", URL: "https://h", Type: "http", Providers: providers}
		var f schema.Faults
		g.Check(&f)
		if err := f.Err(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v; want a fault with %q", err, want)
		}
	}
}
