package access

import (
	"cmp"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
)

// A trusted token can make child keys, which have secrets of their own. They end with the trust.

// TrustsModule is the number of the module that implements Trusts. Its package imports this one.
const TrustsModule = 9

// Trusts is what keys need to know of an account's trusts.
type Trusts interface {
	// Has reports whether a trust exists.
	Has(account, id string) bool
	// Places reports whether a trust makes members spend at an entity, whatever their roles are.
	Places(account, entity string) bool
}

func trustsOf(v fsm.ModuleView) Trusts { return v.Module(TrustsModule).(Trusts) }

var _ fsm.TrustListener = (*State)(nil)

// TrustEnded implements fsm.TrustListener.
func (s *State) TrustEnded(t *fsm.Txn, account, trust, key string) {
	for _, child := range s.MadeByTrust(account, trust, key, t.Now()) {
		s.revoke(t, *child)
	}
}

// MadeByTrust returns the live child keys that a trust's tokens have made, ascending by id. key is the key that the
// tokens act as, or "" if they act as members. A child that records no trust counts if this trust may have made it.
func (s *State) MadeByTrust(account, trust, key string, now int64) (children []*Key) {
	for top, family := range s.families {
		if top.Account != account {
			continue
		}
		isTarget := top.ID == key
		if key == "" {
			isTarget = s.keys[top].SignIn
		}
		for _, id := range family.ids {
			child := s.Key(account, id)
			if child.ByToken == "" || child.Ended(now) {
				continue
			}
			mayBeTrusts := child.Trust == "" && isTarget
			if child.Trust == trust || mayBeTrusts {
				children = append(children, child)
			}
		}
	}
	slices.SortFunc(children, func(a, b *Key) int { return cmp.Compare(a.ID, b.ID) })
	return children
}
