package admin

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/fsm"
)

// trail is a cluster that only remembers what was to be noted.
type trail struct {
	mu    sync.Mutex
	notes []fsm.Note
	at    []time.Duration
	began time.Time
}

func (c *trail) propose(_ context.Context, _ fsm.Actor, body fsm.Body) (uint64, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.notes, c.at = append(c.notes, body.(fsm.Note)), append(c.at, time.Since(c.began))
	return 1, nil
}

func TestRefusedWritesAreCountedAndWrittenSlowly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &trail{began: time.Now()}
		s := denials{node: "n1", propose: c.propose, log: slog.Default()}
		const tries, kinds = 100_000, 200
		for i := range tries {
			s.add(fsm.Actor{Type: fsm.ActorToken, ID: fmt.Sprint("tok_", i%kinds)}, fsm.Note{Action: "key.create", Reason: "forbidden"})
			time.Sleep(time.Millisecond)
		}
		time.Sleep(2 * maxRefused * refusedPause)
		c.mu.Lock()
		defer c.mu.Unlock()
		counted := uint64(0)
		for _, n := range c.notes {
			counted += n.Count
		}
		if counted != tries {
			t.Errorf("the entries stand for %d refused writes of %d", counted, tries)
		}
		for i := range c.at {
			if later := i + maxRefusedAtOnce; later < len(c.at) && c.at[later]-c.at[i] < refusedPause {
				t.Errorf("%d entries from %v on within a second", maxRefusedAtOnce+1, c.at[i])
			}
		}
		if most := int(c.at[len(c.at)-1]/refusedPause) + maxRefusedAtOnce; len(c.notes) > most {
			t.Errorf("%d entries, want %d at most", len(c.notes), most)
		}
	})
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
