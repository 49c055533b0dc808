package admin

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm"
)

func TestAuthorizationHeaderIsReadStrictly(t *testing.T) {
	p := newPlane(t)
	for _, c := range []struct {
		header string
		want   int
	}{
		{"Bearer " + p.root, 200},
		{"bearer " + p.root, 200},
		{"", 401},
		{p.root, 401},
		{"Basic " + p.root, 401},
		{"Bearer", 401},
		{"Bearer ", 401},
		{"Bearer " + p.root + "x", 401},
		{"Bearer " + p.root[:len(p.root)-1], 401},
		{"Bearer " + strings.Repeat("x", 5000), 401},
	} {
		r := p.callWith("", "GET", "/v1/accounts", "", map[string]string{"Authorization": c.header})
		if r.status != c.want {
			t.Errorf("%q: %d, want %d", c.header, r.status, c.want)
		}
	}
}

func TestExpiredTokenIsRefused(t *testing.T) {
	p := newPlane(t)
	// If a busy machine answers only after the end, a token that lasts longer tries again.
	for lasts := 200 * time.Millisecond; ; lasts *= 2 {
		secret, digest := NewToken()
		soon := time.Now().Add(lasts).Truncate(time.Millisecond)
		token := fsm.Token{ID: fmt.Sprint("tok_", lasts.Milliseconds()), Name: "brief", Role: fsm.RoleAdmin, Digest: digest, ExpiresAt: soon.UnixMilli()}
		_, err := p.cluster.Propose(t.Context(), fsm.Actor{Type: "node", ID: "n1"}, fsm.PutToken{Token: token})
		r := p.call(secret, "GET", "/v1/accounts", "")
		if !time.Now().Before(soon) {
			continue
		}
		if err != nil || r.status != 200 {
			t.Fatalf("before it expires: %v, %d %s", err, r.status, r.body)
		}
		time.Sleep(time.Until(soon) + time.Millisecond)
		if r := p.call(secret, "GET", "/v1/accounts", ""); r.status != 401 {
			t.Errorf("after it expired: %d, want 401", r.status)
		}
		return
	}
}

func TestRevokedTokenIsRefusedAtOnce(t *testing.T) {
	p := newPlane(t)
	made := p.must("POST", "/v1/tokens", `{"name":"ci","role":"auditor"}`)
	secret, id := made.json["token"].(string), made.json["id"].(string)
	if r := p.call(secret, "GET", "/v1/accounts", ""); r.status != 200 {
		t.Fatalf("new token: %d %s", r.status, r.body)
	}
	if r := p.must("DELETE", "/v1/tokens/"+id, ""); r.status != 204 || len(r.body) != 0 {
		t.Errorf("DELETE: %d %q, want 204 and no body", r.status, r.body)
	}
	if r := p.call(secret, "GET", "/v1/accounts", ""); r.status != 401 {
		t.Errorf("revoked token: %d, want 401", r.status)
	}
	if r := p.call(p.root, "DELETE", "/v1/tokens/"+id, ""); r.status != 404 {
		t.Errorf("deleting it again: %d, want 404", r.status)
	}
}

// A node that was cut off still has the token; what it learns at the barrier counts.
func TestTokenRevokedDuringTheBarrierIsRefused(t *testing.T) {
	p := newPlane(t)
	for _, method := range []string{"GET", "PUT"} {
		secret, digest := NewToken()
		p.apply(fsm.PutToken{Token: fsm.Token{ID: "tok_" + method, Name: "cut off", Role: fsm.RoleAdmin, Digest: digest}})
		arrived, revoked := make(chan struct{}), make(chan struct{})
		p.cluster.setBarrier(func() { close(arrived); <-revoked })
		status := make(chan int)
		go func() { status <- p.call(secret, method, "/v1/accounts/acme", `{"name":"Evil"}`).status }()
		<-arrived
		p.apply(fsm.DeleteToken{ID: "tok_" + method})
		p.cluster.setBarrier(nil)
		close(revoked)
		if got := <-status; got != http.StatusUnauthorized {
			t.Errorf("%s: %d, want 401", method, got)
		}
	}
}

func TestSecretsLeaveNoTrace(t *testing.T) {
	p := newPlane(t)
	made := p.must("POST", "/v1/tokens", `{"name":"ci","role":"admin"}`)
	secret := made.json["token"].(string)
	p.call(secret, "GET", "/v1/accounts", "")
	p.call(secret, "GET", "/v1/nowhere", "")
	for name, r := range map[string]reply{"tokens": p.must("GET", "/v1/tokens", ""), "audit": p.must("GET", "/v1/audit", "")} {
		if strings.Contains(string(r.body), secret) || strings.Contains(string(r.body), fmt.Sprintf("%x", TokenDigest(secret))) {
			t.Errorf("the list of %s has the secret or its digest: %s", name, r.body)
		}
	}
	if logs := p.logs.String(); strings.Contains(logs, secret) || strings.Contains(logs, p.root) || !strings.Contains(logs, "/v1/nowhere") {
		t.Errorf("the log has a secret, or no access lines:\n%s", logs)
	}
}

func TestRefusedWritesAreOnTheTrailOfWhomTheyConcern(t *testing.T) {
	p, began := newPlane(t), time.Now()
	p.must("PUT", "/v1/accounts/globex", `{"name":"Globex"}`)
	auditor, other := p.token(fsm.RoleAuditor, "acme"), p.token(fsm.RoleAdmin, "globex")
	p.callWith(auditor, "PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"x","type":"team"}]}`, map[string]string{"User-Agent": "terraform/" + strings.Repeat("1", 300)})
	p.call(other, "POST", "/v1/accounts/acme/freeze", "")
	p.call(other, "DELETE", "/v1/accounts/globex/keys/key_none", "") // a slip
	p.call(auditor, "GET", "/v1/tokens", "")                         // a read
	p.call("bt_nobody", "POST", "/v1/accounts/acme/freeze", "")      // nobody knows who that was

	r := p.must("GET", "/v1/audit?outcome=refused", "")
	if got := strings.Join(r.items("action"), " "); got != "account.freeze entity.put" {
		t.Fatalf("refused: %s\n%s", got, r.body)
	}
	if got := strings.Join(r.items("account"), " "); got != "globex acme" {
		t.Errorf("on the trails of %s; the one of another account must not learn who tried", got)
	}
	if got := r.items("reason")[1]; got != "forbidden: role auditor may not change anything" {
		t.Errorf("reason %q", got)
	}
	if agent := r.items("agent")[1]; len(agent) != fsm.MaxAgentBytes || !strings.HasPrefix(agent, "terraform/") {
		t.Errorf("agent %q", agent)
	}
	for range 2 * maxRefusedAtOnce { // the trail cannot be filled
		if r := p.call(auditor, "POST", "/v1/accounts/acme/freeze", ""); r.status != http.StatusForbidden {
			t.Fatal(r.status)
		}
	}
	if n := len(p.must("GET", "/v1/audit?outcome=refused&limit=1000", "").items("seq")); n > maxRefusedAtOnce+1+int(time.Since(began)/refusedPause) {
		t.Errorf("%d entries for %d refused writes", n, 2*maxRefusedAtOnce)
	}
}

func TestAnObjectThatMayBeNullIsStillChecked(t *testing.T) {
	p := newPlane(t)
	p.must("PUT", "/v1/accounts/acme/invoice", `{"numbers":null}`)
	for body, field := range map[string]string{`{"numbers":{"colour":1}}`: "numbers.colour", `{"numbers":"7"}`: "numbers"} {
		if r := p.call(p.root, "PUT", "/v1/accounts/acme/invoice", body); r.status != 400 || r.field() != field {
			t.Errorf("%s: %d %s", body, r.status, r.body)
		}
	}
}
