package duty

import (
	"context"
	"log/slog"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/pause"
)

// Tokens raises the alert token.expiring: the gateway, backend or backup job that has such a token stops with it.
// It also raises key.expiring.
type Tokens struct {
	Machine *fsm.Machine
	Log     *slog.Logger
}

// Run implements cluster.Config.Duties.
func (t Tokens) Run(ctx context.Context, propose func(context.Context, fsm.Body) error) {
	for again := true; again; again = pause.ForTick(ctx, time.Hour) {
		if err := t.announceKeys(ctx, propose); err != nil && ctx.Err() == nil {
			t.Log.Warn("keys that expire soon are not announced yet", "error", err)
		}
		if err := t.announce(ctx, propose); err != nil && ctx.Err() == nil {
			t.Log.Warn("tokens that expire soon are not announced yet", "error", err)
		}
	}
}

func (t Tokens) announce(ctx context.Context, propose func(context.Context, fsm.Body) error) error {
	for after, more := "", true; more; more = after != "" {
		tokens, next, err := t.Machine.ListTokens("", after, 0)
		if err != nil {
			return err
		}
		for i := range tokens {
			if alert := t.alertOf(&tokens[i], time.Now()); alert != nil {
				if err := propose(ctx, alert); err != nil {
					return err
				}
			}
		}
		after = next
	}
	return nil
}

// alertOf returns nil if none is due.
func (t Tokens) alertOf(k *schema.Token, now time.Time) (alert fsm.Body) {
	if !notice.IsTokenExpiring(time.UnixMilli(k.CreatedAt), time.UnixMilli(k.ExpiresAt), now) {
		return nil
	}
	expiry := notice.Expiry{Name: k.Name, ExpiresAt: time.UnixMilli(k.ExpiresAt)}
	t.Machine.View(func(v *fsm.View) {
		alert = expiry.Announce(v, schema.Alert{Event: schema.EventTokenExpiring, Account: k.Account, Target: k.ID}, now)
	})
	return alert
}

// maxKeysAnnounced bounds the alerts after one look.
const maxKeysAnnounced = 2_000

func (t Tokens) announceKeys(ctx context.Context, propose func(context.Context, fsm.Body) error) error {
	var due []access.AnnounceExpiry
	t.Machine.View(func(v *fsm.View) { due = access.Of(v).ExpiriesDue(v, time.Now().UnixMilli(), maxKeysAnnounced) })
	for _, c := range due {
		if err := propose(ctx, access.Body(c)); err != nil {
			return err
		}
	}
	return nil
}
