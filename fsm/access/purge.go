package access

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// PurgeRules implements fsm.AccountPurger.
func (s *State) PurgeRules() []fsm.PurgeRule {
	return []fsm.PurgeRule{
		fsm.SiftRows(rowLoginRequest, func(p *fsm.Purge, _ string, r *LoginRequest) bool {
			ours := r.Within == p.Account || r.Approval != nil && r.Approval.Account == p.Account
			if ours {
				s.dropRequest(p.Txn, r)
			}
			return ours
		}),
		fsm.PurgeRows(rowLogin, func(_ *fsm.Purge, _ string, l *Login) {
			logins := s.logins[schema.EntityID{Account: l.Account, ID: l.Member}]
			s.forgetLogin(logins[slices.IndexFunc(logins, func(kept *Login) bool { return kept.ID == l.ID })])
		}),
		fsm.SiftRows(rowSecret, func(p *fsm.Purge, digest string, row *secretRow) bool {
			if row.Account == p.Account {
				delete(s.secrets, [32]byte([]byte(digest)))
			}
			return row.Account == p.Account
		}),
		fsm.PurgeRows(rowBinding, func(p *fsm.Purge, _ string, b *Binding) { s.dropBinding(p.Account, *b) }),
		fsm.PurgeRows(rowKey, s.purgeKey),
		fsm.PurgeRows(rowPolicy, s.purgePolicy),
		fsm.DropRows(rowGone),
		fsm.SiftRows(rowGoneSecret, func(p *fsm.Purge, _ string, row *secretRow) bool { return row.Account == p.Account }),
	}
}

func (s *State) purgeKey(_ *fsm.Purge, _ string, k *Key) {
	s.namesakes.add(s.Key(k.Account, k.ID), -1)
	delete(s.keys, schema.EntityID{Account: k.Account, ID: k.ID})
	if s.count[k.Account]--; s.count[k.Account] == 0 {
		delete(s.count, k.Account)
	}
	isKey := func(id string) bool { return id == k.ID }
	owner := schema.EntityID{Account: k.Account, ID: k.Member}
	if s.owned[owner] = slices.DeleteFunc(s.owned[owner], isKey); len(s.owned[owner]) == 0 {
		delete(s.owned, owner)
	}
	top := schema.EntityID{Account: k.Account, ID: k.Top}
	f := s.families[top]
	if f.ids = slices.DeleteFunc(f.ids, isKey); len(f.ids) == 0 {
		delete(s.families, top)
	} else {
		s.families[top] = f
	}
}

func (s *State) purgePolicy(_ *fsm.Purge, _ string, p *Policy) {
	delete(s.policies, schema.EntityID{Account: p.Account, ID: p.ID})
	if s.policyCount[p.Account]--; s.policyCount[p.Account] == 0 {
		delete(s.policyCount, p.Account)
	}
	if s.defaults[p.Account] == p.ID {
		delete(s.defaults, p.Account)
	}
}
