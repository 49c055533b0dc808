package notice

import (
	"encoding/json"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// What expires is announced ExpiryNotice ahead, and again every expiryReminder.
const (
	ExpiryNotice   = 30 * 24 * time.Hour
	expiryReminder = 7 * 24 * time.Hour
)

// Expiry is the details of the alerts certificate.expiring and token.expiring.
type Expiry struct {
	Name      string    `json:"name"` // of the token; of a certificate, peer, peer_ca or https
	Node      string    `json:"node,omitempty"`
	ExpiresAt time.Time `json:"expires_at"`
}

// Announce is the function Announce for an expiry. It returns nil until ExpiryNotice before that.
func (x Expiry) Announce(v fsm.ModuleView, a schema.Alert, now time.Time) fsm.Body {
	if x.ExpiresAt.Sub(now) > ExpiryNotice {
		return nil
	}
	x.ExpiresAt = x.ExpiresAt.UTC()
	a.Details, _ = json.Marshal(x) // so near a time can be written
	return Announce(v, a, now)
}

// Announce returns the command for an alert, or nil if that would do nothing. An alert without an account goes to the one
// that operates the cluster.
func Announce(v fsm.ModuleView, a schema.Alert, now time.Time) fsm.Body {
	if a.Account == "" {
		a.Account = people.Of(v).Operators()
	}
	if v.Account(a.Account) == nil || Of(v).WasReported(&a, now.UnixMilli()) {
		return nil
	}
	return Body(Command{Report: &Report{Alert: a}})
}

// IsTokenExpiring reports whether an access token is to be announced. One that was made for less than the notice was meant to end soon.
func IsTokenExpiring(created, expires, now time.Time) bool {
	left := expires.Sub(now)
	return expires.Sub(created) > ExpiryNotice && left > 0 && left <= ExpiryNotice
}
