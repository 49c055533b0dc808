package trust

import (
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// PurgeRules implements fsm.AccountPurger.
func (s *State) PurgeRules() []fsm.PurgeRule {
	return []fsm.PurgeRule{
		fsm.PurgeRows(rowTrust, func(p *fsm.Purge, _ string, x *Trust) {
			s.drop(s.Trust(x.Account, x.ID))
			p.TouchTokens()
		}),
		fsm.PurgeRows(rowPublished, func(_ *fsm.Purge, _ string, k *PublishedKeys) {
			delete(s.published, schema.EntityID{Account: k.Account, ID: k.Issuer})
		}),
	}
}
