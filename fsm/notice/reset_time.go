package notice

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// TimeWasReset implements fsm.TimeListener. Alerts from ahead would wait for their time, and hold later ones back.
func (s *State) TimeWasReset(t *fsm.Txn, now int64) {
	for _, account := range sorting.Keys(s.accounts) {
		for _, l := range s.accounts[account] {
			for _, was := range slices.Clone(l.due) {
				if d := *was; d.NextAt > now {
					d.Since, d.NextAt = min(d.Since, now), now
					l.storeDelivery(t, &d)
				}
			}
		}
	}
	forgetAhead(t, s.mailed, rowMailed, now)
	forgetAhead(t, s.reported, rowReported, now)
}

func forgetAhead(t *fsm.Txn, table map[string]int64, row string, now int64) {
	for _, key := range sorting.Keys(table) {
		if table[key] > now {
			delete(table, key)
			t.Delete(row + key)
		}
	}
}
