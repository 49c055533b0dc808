package api

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// trail is a cluster that only remembers what was to be noted.
type trail struct {
	mu    sync.Mutex
	notes []fsm.Note
	at    []time.Duration
	began time.Time
}

func (c *trail) propose(_ context.Context, _ schema.Actor, body fsm.Body) (uint64, error) {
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
			s.add(schema.Actor{Type: fsm.ActorToken, ID: fmt.Sprint("tok_", i%kinds)}, fsm.Note{Action: "key.create", Reason: "forbidden"})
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

// Somebody who finds a key may try to revoke it by its secret. Nothing is ever taken off the trail.
func TestARefusedWritePutsNoSecretOnTheTrail(t *testing.T) {
	key, _ := NewKeySecret()
	token, _ := NewToken()
	for _, secret := range []string{key, token} {
		s := denials{writing: true} // so that the refusal waits
		s.add(schema.Actor{}, fsm.Note{Target: secret, Reason: MayNot("key:write", secret).Error()})
		if n := s.waiting[0].note; strings.Contains(n.Target+n.Reason, secret[3:]) {
			t.Errorf("target %q, reason %q", n.Target, n.Reason)
		}
	}
}
