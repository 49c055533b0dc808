package routetest

import (
	"net/http/httptest"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm/schema"
)

const (
	keysOfAcme    = "/v1/accounts/acme/keys"
	nightlyOfTeam = `{"name":"nightly","entity":"team-a"}`
)

func withIdempotencyKey(key string) map[string]string {
	return map[string]string{api.HeaderIdempotencyKey: key, api.HeaderIfNoneMatch: "*"}
}

func TestARepeatedCreationTakesEffectOnce(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	server := httptest.NewServer(admintest.NewHandler(p.Config()))
	t.Cleanup(server.Close)
	otherNode := p.Through(t, server)
	for _, c := range []struct{ method, path, body string }{
		{"POST", keysOfAcme, nightlyOfTeam},
		{"POST", "/v1/tokens", `{"name":"ci","role":"service","account":"acme"}`},
		{"POST", "/v1/accounts/acme/members", `{"email":"ada@acme.test","roles":[{"role":"owner","entity":"acme"}]}`},
		{"PUT", "/v1/accounts/acme/policies/strict", `{"name":"Strict"}`},
	} {
		first := p.CallWith(p.Root, c.method, c.path, c.body, withIdempotencyKey("1"))
		admintest.WantStatus(t, c.path, first, 200)
		applied := p.Machine.AppliedSoFar()
		again := p.CallWith(p.Root, c.method, c.path, c.body, withIdempotencyKey("1"))
		if string(again.Body) != string(first.Body) {
			t.Errorf("%s: the repeat got %s, want %s", c.path, again.Body, first.Body)
		}
		elsewhere := otherNode.CallWith(p.Root, c.method, c.path, c.body, withIdempotencyKey("1"))
		admintest.WantStatus(t, c.path+" at another node", elsewhere, 409)
		if now := p.Machine.AppliedSoFar(); now != applied {
			t.Errorf("%s: the repeats made %d Raft writes", c.path, now-applied)
		}
	}
}

func TestAnIdempotencyKeyCoversOneCallersRequest(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	secrets := map[any]bool{}
	for _, c := range []struct{ token, key, body string }{
		{p.Root, "1", nightlyOfTeam},
		{p.Root, "2", nightlyOfTeam},
		{p.Root, "1", `{"name":"weekly","entity":"team-a"}`},
		{p.Token(schema.RoleAdmin, "acme"), "1", nightlyOfTeam},
	} {
		made := p.CallWith(c.token, "POST", keysOfAcme, c.body, withIdempotencyKey(c.key))
		admintest.WantStatus(t, c.body, made, 200)
		secrets[made.JSON["secret"]] = true
	}
	if len(secrets) != 4 {
		t.Errorf("four requests got %d secrets", len(secrets))
	}
}

func TestARefusedRequestIsJudgedAnewUnderItsIdempotencyKey(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	if early := p.CallWith(p.Root, "POST", keysOfAcme, nightlyOfTeam, withIdempotencyKey("1")); early.Status == 200 {
		t.Fatalf("a team that does not exist got a key: %s", early.Body)
	}
	p.Company()
	admintest.WantStatus(t, "the repeat", p.CallWith(p.Root, "POST", keysOfAcme, nightlyOfTeam, withIdempotencyKey("1")), 200)
}
