package admin

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The audit trail takes so many refused writes at once, and then one after each pause.
const (
	maxRefusedAtOnce = 20
	refusedPause     = time.Second
)

func TestAuthorizationHeaderIsReadStrictly(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	for _, c := range []struct {
		header string
		want   int
	}{
		{"Bearer " + p.Root, 200},
		{"bearer " + p.Root, 200},
		{"", 401},
		{p.Root, 401},
		{"Basic " + p.Root, 401},
		{"Bearer", 401},
		{"Bearer ", 401},
		{"Bearer " + p.Root + "x", 401},
		{"Bearer " + p.Root[:len(p.Root)-1], 401},
		{"Bearer " + strings.Repeat("x", 5000), 401},
	} {
		r := p.CallWith("", "GET", "/v1/accounts", "", map[string]string{"Authorization": c.header})
		if r.Status != c.want {
			t.Errorf("%q: %d, want %d", c.header, r.Status, c.want)
		}
	}
}

func TestExpiredTokenIsRefused(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	// If a busy machine answers only after the end, a token that lasts longer tries again.
	for lasts := 200 * time.Millisecond; ; lasts *= 2 {
		secret, digest := api.NewToken()
		soon := time.Now().Add(lasts).Truncate(time.Millisecond)
		token := schema.Token{ID: fmt.Sprint("tok_", lasts.Milliseconds()), Name: "brief", Role: schema.RoleAdmin, Digest: digest, ExpiresAt: soon.UnixMilli()}
		_, err := p.Cluster.Propose(t.Context(), schema.Actor{Type: "node", ID: "n1"}, fsm.PutToken{Token: token})
		r := p.Call(secret, "GET", "/v1/accounts", "")
		if !time.Now().Before(soon) {
			continue
		}
		if err != nil || r.Status != 200 {
			t.Fatalf("before it expires: %v, %d %s", err, r.Status, r.Body)
		}
		time.Sleep(time.Until(soon) + time.Millisecond)
		if r := p.Call(secret, "GET", "/v1/accounts", ""); r.Status != 401 {
			t.Errorf("after it expired: %d, want 401", r.Status)
		}
		return
	}
}

func TestRevokedTokenIsRefusedAtOnce(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	made := p.Must("POST", "/v1/tokens", `{"name":"ci","role":"auditor"}`)
	secret, id := made.JSON["token"].(string), made.JSON["id"].(string)
	if r := p.Call(secret, "GET", "/v1/accounts", ""); r.Status != 200 {
		t.Fatalf("new token: %d %s", r.Status, r.Body)
	}
	if r := p.Must("DELETE", "/v1/tokens/"+id, ""); r.Status != 204 || len(r.Body) != 0 {
		t.Errorf("DELETE: %d %q, want 204 and no body", r.Status, r.Body)
	}
	if r := p.Call(secret, "GET", "/v1/accounts", ""); r.Status != 401 {
		t.Errorf("revoked token: %d, want 401", r.Status)
	}
	if r := p.Call(p.Root, "DELETE", "/v1/tokens/"+id, ""); r.Status != 404 {
		t.Errorf("deleting it again: %d, want 404", r.Status)
	}
}

// A node that was cut off still has the token; what it learns at the barrier counts.
func TestTokenRevokedDuringTheBarrierIsRefused(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	for _, method := range []string{"GET", "PUT"} {
		secret, digest := api.NewToken()
		p.Apply(fsm.PutToken{Token: schema.Token{ID: "tok_" + method, Name: "cut off", Role: schema.RoleAdmin, Digest: digest}})
		arrived, revoked := make(chan struct{}), make(chan struct{})
		p.Cluster.SetBarrier(func() { close(arrived); <-revoked })
		status := make(chan int)
		go func() { status <- p.Call(secret, method, "/v1/accounts/acme", `{"name":"Evil"}`).Status }()
		<-arrived
		p.Apply(fsm.DeleteToken{ID: "tok_" + method})
		p.Cluster.SetBarrier(nil)
		close(revoked)
		if got := <-status; got != http.StatusUnauthorized {
			t.Errorf("%s: %d, want 401", method, got)
		}
	}
}

func TestSecretsLeaveNoTrace(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	made := p.Must("POST", "/v1/tokens", `{"name":"ci","role":"admin"}`)
	secret := made.JSON["token"].(string)
	p.Call(secret, "GET", "/v1/accounts", "")
	p.Call(secret, "GET", "/v1/nowhere", "")
	for name, r := range map[string]admintest.Reply{"tokens": p.Must("GET", "/v1/tokens", ""), "audit": p.Must("GET", "/v1/audit", "")} {
		if strings.Contains(string(r.Body), secret) || strings.Contains(string(r.Body), fmt.Sprintf("%x", api.TokenDigest(secret))) {
			t.Errorf("the list of %s has the secret or its digest: %s", name, r.Body)
		}
	}
	if logs := p.Logs.String(); strings.Contains(logs, secret) || strings.Contains(logs, p.Root) || !strings.Contains(logs, "/v1/nowhere") {
		t.Errorf("the log has a secret, or no access lines:\n%s", logs)
	}
}

func TestRefusedWritesAreOnTheTrailOfWhomTheyConcern(t *testing.T) {
	t.Parallel()
	p, began := admintest.NewPlane(t), time.Now()
	p.Must("PUT", "/v1/accounts/globex", `{"name":"Globex"}`)
	auditor, other := p.Token(schema.RoleAuditor, "acme"), p.Token(schema.RoleAdmin, "globex")
	p.CallWith(auditor, "PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"x","type":"team"}]}`, map[string]string{"User-Agent": "terraform/" + strings.Repeat("1", 300)})
	p.Call(other, "POST", "/v1/accounts/acme/freeze", "")
	p.Call(other, "DELETE", "/v1/accounts/globex/keys/key_none", "") // a slip
	p.Call(auditor, "GET", "/v1/tokens", "")                         // a read
	p.Call("bt_nobody", "POST", "/v1/accounts/acme/freeze", "")      // nobody knows who that was

	r := p.Must("GET", "/v1/audit?outcome=refused", "")
	if got := strings.Join(r.Items("action"), " "); got != "account.freeze entity.put" {
		t.Fatalf("refused: %s\n%s", got, r.Body)
	}
	if got := strings.Join(r.Items("account"), " "); got != "globex acme" {
		t.Errorf("on the trails of %s; the one of another account must not learn who tried", got)
	}
	if got := r.Items("reason")[1]; got != "forbidden: An access token with the role auditor cannot change anything. Use a token with the role admin." {
		t.Errorf("reason %q", got)
	}
	if agent := r.Items("agent")[1]; len(agent) != schema.MaxAgentBytes || !strings.HasPrefix(agent, "terraform/") {
		t.Errorf("agent %q", agent)
	}
	for range 2 * maxRefusedAtOnce { // the trail cannot be filled
		if r := p.Call(auditor, "POST", "/v1/accounts/acme/freeze", ""); r.Status != http.StatusForbidden {
			t.Fatal(r.Status)
		}
	}
	if n := len(p.Must("GET", "/v1/audit?outcome=refused&limit=1000", "").Items("seq")); n > maxRefusedAtOnce+1+int(time.Since(began)/refusedPause) {
		t.Errorf("%d entries for %d refused writes", n, 2*maxRefusedAtOnce)
	}
}

func TestAnObjectThatMayBeNullIsStillChecked(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Must("PUT", "/v1/accounts/acme/invoice", `{"numbers":null}`)
	for body, field := range map[string]string{`{"numbers":{"colour":1}}`: "numbers.colour", `{"numbers":"7"}`: "numbers"} {
		if r := p.Call(p.Root, "PUT", "/v1/accounts/acme/invoice", body); r.Status != 400 || r.Field() != field {
			t.Errorf("%s: %d %s", body, r.Status, r.Body)
		}
	}
}
