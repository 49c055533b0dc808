package people

import (
	"bytes"
	"maps"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// TimeWasReset implements fsm.TimeListener. Signing a member out ends what is older than that moment.
// So a sign-out that lies ahead would lock the member out, and a session or token from ahead would
// outlive every sign-out.
func (s *State) TimeWasReset(t *fsm.Txn, now int64) {
	owners := map[[32]byte]string{}
	for digest, x := range s.sessions {
		if x.CreatedAt > now {
			owners[digest] = x.owner()
		}
	}
	for digest, x := range s.tokens {
		if x.CreatedAt > now {
			owners[digest] = x.Person
		}
	}
	for _, digest := range slices.SortedFunc(maps.Keys(owners), func(a, b [32]byte) int { return bytes.Compare(a[:], b[:]) }) {
		s.end(t, owners[digest], digest)
	}
	for _, id := range sorting.Keys(s.ids) {
		if m := *s.ids[id]; m.SignedOutAt > now {
			m.SignedOutAt = now
			m.KeysRevokedAt = min(m.KeysRevokedAt, now)
			s.keepMember(&m)
			t.Put(memberRow(m.Account, m.ID), &m)
		}
	}
}
