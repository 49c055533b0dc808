package access

import (
	"cmp"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/replay"
)

// TimeWasReset implements fsm.TimeListener. A login, a child key or an overlap that began ahead of now would last too long.
func (s *State) TimeWasReset(t *fsm.Txn, now int64) {
	if t.Old(replay.KeysIgnoreTimeResets) {
		return
	}
	s.endLoginsAhead(t, now)
	var ahead []*Key
	for _, k := range s.keys {
		if k.RevokedAt == 0 && max(k.CreatedAt, k.RotatedAt, k.TokensRevokedAt) > now {
			ahead = append(ahead, k)
		}
	}
	slices.SortFunc(ahead, func(a, b *Key) int { return cmp.Or(cmp.Compare(a.Account, b.Account), cmp.Compare(a.ID, b.ID)) })
	for _, old := range ahead {
		k := *old
		switch {
		case k.Parent != "":
			k.RevokedAt = now
		case k.RotatedAt > now:
			k.restartOverlap(now)
		case k.TokensRevokedAt > now:
			k.TokensRevokedAt = now
		default:
			continue
		}
		k.UpdatedAt = now
		s.write(t, &k)
	}
}

// endLoginsAhead ends the logins that got their latest tokens after now.
func (s *State) endLoginsAhead(t *fsm.Txn, now int64) {
	var ahead []*Login
	for _, logins := range s.logins {
		for _, l := range logins {
			if max(l.CreatedAt, l.RefreshedAt) > now {
				ahead = append(ahead, l)
			}
		}
	}
	slices.SortFunc(ahead, func(a, b *Login) int { return cmp.Compare(loginRow(a), loginRow(b)) })
	for _, l := range ahead {
		s.endLogin(t, l, now)
	}
}

// restartOverlap moves the key's last rotation back to now. Ending the overlap would stop callers that still have an old secret.
func (k *Key) restartOverlap(now int64) {
	lead := k.RotatedAt - now
	k.RotatedAt = now
	k.Secrets = slices.Clone(k.Secrets)
	for i := range k.Secrets {
		if k.Secrets[i].Until != 0 {
			k.Secrets[i].Until -= lead
		}
	}
}
