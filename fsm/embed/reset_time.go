package embed

import (
	"container/heap"

	"github.com/bursar-dev/bursar/fsm"
)

// TimeWasReset implements fsm.TimeListener. A token that was made ahead of now would live too long.
func (s *State) TimeWasReset(t *fsm.Txn, now int64) {
	var kept expiry // in order, which is a heap
	for len(s.expiry) > 0 {
		if k := heap.Pop(&s.expiry).(*Token); k.CreatedAt > now {
			s.remove(t, k)
		} else {
			kept = append(kept, k)
		}
	}
	s.expiry = kept
}

// remove deletes a token that has left the heap.
func (s *State) remove(t *fsm.Txn, k *Token) {
	delete(s.tokens, k.Digest)
	delete(s.ids, k.ID)
	if s.count[k.Account]--; s.count[k.Account] == 0 {
		delete(s.count, k.Account)
	}
	t.Delete(rowToken + string(k.Digest[:]))
}
