package people

import (
	"container/heap"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Ceremony is a sign-in that begins on one request and ends on another, as with a passkey. Its browser
// carries it. The state only knows that it is over, until it would have ended by itself.
type Ceremony struct {
	Digest [32]byte `msgpack:"d"`
	EndsAt int64    `msgpack:"e"` // Unix milliseconds
}

// maxSwept is how many rows that have ended an entry deletes.
const maxSwept = 8

// ending is a session or a spent ceremony, by when its row is good for nothing.
type ending struct {
	at     int64
	digest [32]byte
}

// endings is a heap, the first to end on top. It may have some that are gone already.
type endings []ending

func (e endings) Len() int { return len(e) }
func (e endings) Less(i, j int) bool {
	return e[i].at < e[j].at || e[i].at == e[j].at && slices.Compare(e[i].digest[:], e[j].digest[:]) < 0
}
func (e endings) Swap(i, j int) { e[i], e[j] = e[j], e[i] }
func (e *endings) Push(x any)   { *e = append(*e, x.(ending)) }
func (e *endings) Pop() any {
	old := *e
	last := old[len(old)-1]
	*e = old[:len(old)-1]
	return last
}

// sweep deletes some of the rows that have ended. Which ones depends on the rows alone, so it is the same
// on a replica that was restored a moment ago.
func (s *State) sweep(t *fsm.Txn, now int64) {
	for swept := 0; swept < maxSwept && len(s.endings) > 0 && s.endings[0].at <= now; {
		x := heap.Pop(&s.endings).(ending)
		switch session := s.sessions[x.digest]; {
		case session != nil && session.ExpiresAt <= now:
			s.end(t, session.owner(), x.digest)
			swept++
		case s.spent[x.digest] != 0:
			delete(s.spent, x.digest)
			t.Delete(rowSpent + string(x.digest[:]))
			swept++
		}
	}
}

func (s *State) keepSpent(c *Ceremony) {
	s.spent[c.Digest] = c.EndsAt
	heap.Push(&s.endings, ending{c.EndsAt, c.Digest})
}

// checkCeremony refuses one that has ended, or that has been used on any node.
func (s *State) checkCeremony(v fsm.ModuleView, c *Ceremony) *schema.Error {
	if c.EndsAt <= v.Now() || s.spent[c.Digest] != 0 {
		return forbidden("This sign-in was already used, or took too long. Start again.")
	}
	return nil
}

func (s *State) spend(t *fsm.Txn, c *Ceremony) {
	s.keepSpent(c)
	t.Put(rowSpent+string(c.Digest[:]), c)
}
