package enforcer

import (
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestAProxyIsToldByStatusAndHeaders(t *testing.T) {
	t.Parallel()
	n := newSoloNode(t)
	n.commit(makeKey("acme", "alice", "key_1", 1))
	n.commit(makeKey("acme", "alice", "key_2", 2))
	n.commit(makeKey("other", "other", "key_3", 3))
	n.commit(access.Body(access.RevokeKey{Account: "acme", ID: "key_2"}))
	n.policies(map[string][]string{"p": {"alice"}}, access.Policy{
		ID: "p", Models: access.Lists{Block: []string{"bad"}}, RateLimits: []access.RateLimit{{
			Capability: schema.CapTokens, Limit: 0, Burst: 1, Every: "day", Per: access.PerMember,
		}},
	})
	good, _ := testSecret(1)
	revoked, _ := testSecret(2)
	foreign, _ := testSecret(3)
	for _, tc := range []struct {
		name, method, path string
		headers            []string
		status             int
		code, remaining    string
	}{
		{"bearer", "GET", "/v1/authorize", []string{"Authorization", "Bearer " + good}, 200, "ok", "requests=100"},
		{"api key", "DELETE", "/v1/authorize/chat/../../etc%2Fpasswd?deny=no&x", []string{"X-Api-Key", good, "X-Bursar-Usage", "tokens=10, requests=1"}, 200, "ok", "tokens=1000,requests=100"},
		{"no key", "GET", "/v1/authorize", nil, 401, "key_unknown", ""},
		{"a revoked key", "GET", "/v1/authorize", []string{"X-Api-Key", revoked}, 401, "key_revoked", ""},
		{"of an account that the proxy's token does not cover", "GET", "/v1/authorize", []string{"X-Api-Key", foreign}, 401, "key_unknown", ""},
		{"a blocked model", "GET", "/v1/authorize", []string{"X-Api-Key", good, "X-Bursar-Model", "BAD"}, 403, "model_blocked", ""},
		{"too much", "GET", "/v1/authorize", []string{"X-Api-Key", good, "X-Bursar-Usage", "tokens=1001"}, 402, "exceeds_limit", ""},
		{"wrong usage", "GET", "/v1/authorize", []string{"X-Api-Key", good, "X-Bursar-Usage", "tokens"}, 400, "invalid_request", ""},
		{"subjects", "GET", "/v1/authorize", []string{"X-Api-Key", good, "X-Bursar-Subjects", "end_user=u%2C17"}, 200, "ok", "requests=100"},
		{"wrong subjects", "GET", "/v1/authorize", []string{"X-Api-Key", good, "X-Bursar-Subjects", "u-17"}, 400, "invalid_request", ""},
		{"wrong address", "GET", "/v1/authorize", []string{"X-Api-Key", good, "X-Bursar-IP", "here"}, 400, "invalid_request", ""},
		{"another path", "GET", "/v1/authorizes", []string{"X-Api-Key", good}, 401, "", ""},
	} {
		t.Run(tc.name, func(t *testing.T) {
			a := n.do(tc.method, tc.path, "", "", append([]string{"X-Bursar-Token", tokenAcme}, tc.headers...)...)
			if a.status != tc.status || a.header("X-Bursar-Code") != tc.code || a.header("X-Bursar-Remaining") != tc.remaining || strings.Contains(a.text, `"index":0`) {
				t.Errorf("%d %s, remaining %q, %s", a.status, a.header("X-Bursar-Code"), a.header("X-Bursar-Remaining"), a.text)
			}
			if tc.status == 200 && a.header("X-Bursar-Account")+a.header("X-Bursar-Entity")+a.header("X-Bursar-Key") != "acmealicekey_1" {
				t.Errorf("who: %s", a.text)
			}
			if tc.code == "" {
				return
			}
			deny := n.do(tc.method, "/v1/authorize?deny=403", "", "", append([]string{"X-Bursar-Token", tokenAcme}, tc.headers...)...)
			if want := map[bool]int{true: 200, false: 403}[tc.status == 200]; deny.status != want || deny.header("X-Bursar-Status") != a.header("X-Bursar-Status") {
				t.Errorf("with deny=403: %d, X-Bursar-Status %q", deny.status, deny.header("X-Bursar-Status"))
			}
		})
	}
	if a := n.do("GET", "/v1/authorize", tokenAcme, "", "X-Api-Key", good); a.status != 401 || a.header("X-Bursar-Code") != "unauthorized" {
		t.Errorf("without the proxy's token: %d %s", a.status, a.text)
	}
	n.policies(map[string][]string{"fast": {"key_1"}}, access.Policy{
		ID: "fast", RateLimits: []access.RateLimit{{Capability: schema.CapRequests, Limit: 1, Every: "minute"}},
	})
	for _, want := range []int{200, 429} {
		a := n.do("GET", "/v1/authorize", "", "", "X-Bursar-Token", tokenAll, "X-Api-Key", good)
		if a.status != want || want == 429 && (a.header("Retry-After") != "60" && a.header("Retry-After") != "59") {
			t.Errorf("%d, Retry-After %q, want %d: %s", a.status, a.header("Retry-After"), want, a.text)
		}
	}
}

func TestAProxyIsChargedWhatItStatesOncePerRequest(t *testing.T) {
	t.Parallel()
	n := newSoloNode(t)
	n.commit(makeKey("acme", "alice", "key_1", 1))
	key, _ := testSecret(1)
	for i, c := range []struct {
		charge, usage string
		status        int
	}{
		{"yes", "requests=1", 400},
		{"false", "requests=100", 200},
		{"true", "requests=30", 200},
		{"request-000000001", "requests=30", 200},
		{"request-000000001", "requests=30", 200}, // asked again
		{"true", "requests=41", 402},
		{"true", "requests=40", 200},
		{"true", "requests=1", 402},
	} {
		a := n.do("GET", "/v1/authorize", "", "", "X-Bursar-Token", tokenAcme, "X-Api-Key", key, "X-Bursar-Usage", c.usage, "X-Bursar-Charge", c.charge)
		if a.status != c.status || strings.Contains(a.text, `"reservation"`) {
			t.Fatalf("request %d, %+v: %d %s", i, c, a.status, a.text)
		}
	}
}
