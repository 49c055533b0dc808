package notice

import (
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
)

// PurgeRules implements fsm.AccountPurger.
func (s *State) PurgeRules() []fsm.PurgeRule {
	return []fsm.PurgeRule{
		fsm.PurgeInOrder(rowChannel, s.purgeChannels),
		fsm.RowsGoWithOthers(rowDelivery),
		fsm.RowsGoWithOthers(rowPending),
		fsm.RowsGoWithOthers(rowHealth),
		fsm.PurgeRows(rowReported, func(_ *fsm.Purge, key string, _ *int64) { delete(s.reported, key) }),
		// An address belongs to no account. It stays only if it is a person's; the owner of another may get one mail early.
		fsm.SiftRows(rowMailed, func(p *fsm.Purge, address string, _ *int64) bool {
			unknown := people.Of(p.View).PersonByEmail(address) == nil
			if unknown {
				delete(s.mailed, address)
			}
			return unknown
		}),
	}
}

// purgeChannels deletes each channel after its deliveries, which cannot be loaded without it.
func (s *State) purgeChannels(p *fsm.Purge) (finished bool) {
	lines := s.accounts[p.Account]
	for len(lines) > 0 && p.Next() {
		if l := lines[0]; len(l.ids) > 0 {
			l.forget(p.Txn, l.ids[0])
		} else {
			l.setHealth(p.Txn, Health{})
			p.Delete(channelRow(p.Account, l.channel.ID))
			lines = lines[1:]
		}
	}
	if s.accounts[p.Account] = lines; len(lines) == 0 {
		delete(s.accounts, p.Account)
	}
	return len(lines) == 0
}
