package access

import (
	"cmp"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// A policy bounds how long a secret lives. The bound becomes the key's expiry when the secret is made, so a new policy
// stops no key that exists, and a check has nothing more to look at.

const (
	maxKeyDays       = 3_650
	dayMS      int64 = 86_400_000
)

// expiryNotices say how many milliseconds before its expiry a key is announced.
var expiryNotices = [...]int64{14 * dayMS, 3 * dayMS, dayMS / 2}

// maxLife returns how many milliseconds a secret of a key may live, or 0 if there is no limit. The policies of its
// owner's team count too. toBind names the policies of a key that is being made.
func (s *State) maxLife(v fsm.ModuleView, k *Key, toBind []string) (life int64) {
	if k.SignIn || k.Parent != "" { // the first has no secret, and the second ends with its parent
		return 0
	}
	from := k.ID
	if s.Key(k.Account, k.ID) == nil {
		from = k.Entity
	}
	policies := slices.Collect(s.Enforced(v, k.Account, from))
	if owner := people.Of(v).Member(k.Account, k.Member); owner != nil {
		policies = slices.AppendSeq(policies, s.Enforced(v, k.Account, owner.Team()))
	}
	for _, id := range toBind {
		policies = append(policies, s.Policy(k.Account, id))
	}
	for _, p := range policies {
		if p != nil && !p.Observe && p.MaxKeyDays > 0 {
			life = min(orForever(life), int64(p.MaxKeyDays)*dayMS)
		}
	}
	return life
}

// MaxDaysOfNew returns how many days the secret of a key that is still to be made may live, or 0 if there is no limit.
func (s *State) MaxDaysOfNew(v fsm.ModuleView, k *Key, toBind []string) int {
	return int(s.maxLife(v, k, toBind) / dayMS)
}

// orForever makes a time comparable of which 0 means never.
func orForever(at int64) int64 { return cmp.Or(at, schema.Forever) }

// secretSince returns when the present secret was made.
func (k *Key) secretSince() int64 { return cmp.Or(k.RotatedAt, k.CreatedAt) }

// outlives reports whether the present secret is good for longer than a maxLife.
func (k *Key) outlives(life int64) bool {
	return life != 0 && orForever(k.ExpiresAt) > k.secretSince()+life
}

// OutlivesPolicy reports whether a key that has not ended is good for longer than its policies would allow a new one.
func (s *State) OutlivesPolicy(v fsm.ModuleView, k *Key, now int64) bool {
	hasEnded := k.RevokedAt != 0 || orForever(k.ExpiresAt) <= now || k.OwnerStatus == OwnerRemoved
	return !hasEnded && k.outlives(s.maxLife(v, k, nil))
}

// lastExpiry returns the expiry that somebody has chosen, or 0.
func (k *Key) lastExpiry() int64 {
	if k.Renews {
		return k.ChosenExpiry
	}
	return k.ExpiresAt
}

// beginLife sets the expiry of a key that has just got a secret: the chosen one, or the policies' if that is earlier.
func (k *Key) beginLife(life int64) {
	k.ExpiresAt, k.Renews, k.ChosenExpiry = k.lastExpiry(), false, 0
	if k.outlives(life) {
		k.Renews, k.ChosenExpiry = true, k.ExpiresAt
		k.ExpiresAt = k.secretSince() + life
	}
}

// changeExpiry sets another expiry. A key from before the policy may keep more than it allows, but gains nothing.
func (k *Key) changeExpiry(f *schema.Faults, at, life int64) {
	if life != 0 && at != 0 && at == k.ChosenExpiry { // as when a file is applied again
		return
	}
	if at == 0 && life != 0 && k.lastExpiry() != 0 { // from now on only the policy ends it
		k.ExpiresAt, k.Renews, k.ChosenExpiry = max(k.ExpiresAt, k.secretSince()+life), true, 0
		return
	}
	isLater := orForever(at) > orForever(k.ExpiresAt)
	k.ExpiresAt, k.Renews, k.ChosenExpiry = at, false, 0
	if isLater && k.outlives(life) {
		const format = "A policy allows a key's secret to be used for at most %d days, so this key must expire by %s. Choose an earlier expiry date, or first rotate the key to give it a new secret."
		f.Add("expires_at", format, life/dayMS, message.Time(k.secretSince()+life))
	}
}

// needsAnnouncing reports whether one of the expiryNotices has come since the key's secret was made or last announced.
func (k *Key) needsAnnouncing(now int64) bool {
	if k.ExpiresAt == 0 || k.Parent != "" || k.Status(now) != Active {
		return false
	}
	since := max(k.secretSince(), k.AnnouncedAt)
	return slices.ContainsFunc(expiryNotices[:], func(ahead int64) bool {
		return since < k.ExpiresAt-ahead && k.ExpiresAt-ahead <= now
	})
}

// AnnounceExpiry raises the alert key.expiring, if that is due.
type AnnounceExpiry struct {
	Account string `msgpack:"a"`
	ID      string `msgpack:"i"`
}

func (AnnounceExpiry) kind() kind { return kindAnnounceExpiry }

func (c AnnounceExpiry) plan(s *State, v fsm.ModuleView) (p fsm.Plan, _ *schema.Error) {
	old := s.Key(c.Account, c.ID)
	if old == nil || !old.needsAnnouncing(v.Now()) {
		return p, nil
	}
	k := *old
	k.AnnouncedAt = v.Now()
	p.Do = func(t *fsm.Txn) {
		s.writeQuietly(t, &k)
		t.Alert(k.alert(schema.EventKeyExpiring), k.document(s))
	}
	return p, nil
}

// ExpiriesDue returns up to limit commands that have something to announce at a time, in no order.
func (s *State) ExpiriesDue(v fsm.ModuleView, now int64, limit int) (due []AnnounceExpiry) {
	if s == nil {
		return nil
	}
	for _, k := range s.keys {
		if len(due) < limit && k.needsAnnouncing(now) && v.Account(k.Account) != nil {
			due = append(due, AnnounceExpiry{Account: k.Account, ID: k.ID})
		}
	}
	return due
}
