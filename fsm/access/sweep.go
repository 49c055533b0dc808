package access

import (
	"cmp"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// A child key that has ended leaves memory, with its entity and its budgets. Two small rows stay on
// disk, so that usage that is reported later is still charged to the keys above it. They go once no
// event of the child's time is accepted any more.

const (
	// ChildGrace is how long a child key is kept after its end, so that its running calls settle and
	// its parent can read what it has spent.
	ChildGrace = time.Minute
	// maxSwept bounds the child keys that one entry removes.
	maxSwept = 100
)

// family is the child keys below one top key.
type family struct {
	ids []string // ascending
	due int64    // when the first of them ends
}

func (s *State) family(account, top string) family {
	return s.families[schema.EntityID{Account: account, ID: top}]
}

// end returns when a child key ends.
func (k *Key) end() int64 { return min(k.ExpiresAt, cmp.Or(k.RevokedAt, k.ExpiresAt)) }

// Ended reports whether k is a child key that is revoked or has expired. No list shows such a key.
func (k *Key) Ended(now int64) bool {
	return k.Parent != "" && (k.RevokedAt != 0 || k.ExpiresAt <= now)
}

// keepChild files a new or changed child key in its family. A change never makes it end later.
func (s *State) keepChild(k *Key) {
	f := s.family(k.Account, k.Top)
	if at, found := slices.BinarySearch(f.ids, k.ID); !found {
		f.ids = slices.Insert(f.ids, at, k.ID)
	}
	f.due = min(k.end(), cmp.Or(f.due, k.end()))
	s.families[schema.EntityID{Account: k.Account, ID: k.Top}] = f
}

// endedBy returns up to maxSwept keys of a family that had ended by a time. The deepest come first, so
// a key is never removed before one below it.
func (s *State) endedBy(account, top string, by int64) (ended []*Key) {
	f := s.family(account, top)
	if f.due > by {
		return nil
	}
	for _, id := range f.ids {
		if k := s.Key(account, id); k.end() <= by {
			ended = append(ended, k)
		}
	}
	slices.SortStableFunc(ended, func(a, b *Key) int { return cmp.Compare(b.Depth, a.Depth) })
	return ended[:min(len(ended), maxSwept)]
}

func idsOf(keys []*Key) (ids []string) {
	for _, k := range keys {
		ids = append(ids, k.ID)
	}
	return ids
}

// forget removes keys that endedBy has returned.
func (s *State) forget(t *fsm.Txn, ended []*Key) {
	if len(ended) == 0 {
		return
	}
	account, top := ended[0].Account, ended[0].Top
	for _, k := range ended {
		digest := k.Secrets[0].Digest
		t.PutFor(schema.MaxPast, goneRow(account, k.ID), idsOf(slices.Collect(s.Lineage(k)))[1:])
		t.PutFor(schema.MaxPast, rowGoneSecret+string(digest[:]), secretRow{account, k.ID})
		t.Delete(keyRow(account, k.ID))
		for _, secret := range k.Secrets { // only a login's key has several
			s.forgetSecret(t, secret.Digest)
		}
		for _, old := range k.Old {
			s.forgetSecret(t, old)
		}
		delete(s.keys, schema.EntityID{Account: account, ID: k.ID})
		s.count[account]--
	}
	before := s.family(account, top)
	delete(s.families, schema.EntityID{Account: account, ID: top})
	for _, id := range before.ids {
		if k := s.Key(account, id); k != nil {
			s.keepChild(k)
		}
	}
}

// SweepChildren removes child keys of one family whose grace is over.
type SweepChildren struct {
	Account string `msgpack:"a"`
	Top     string `msgpack:"k"`
}

func (SweepChildren) kind() kind { return kindSweepChildren }

func (c SweepChildren) plan(s *State, v fsm.ModuleView) (fsm.Plan, *schema.Error) {
	ended := s.endedBy(c.Account, c.Top, v.Now()-ChildGrace.Milliseconds())
	return fsm.Plan{Account: c.Account, Remove: idsOf(ended), Do: func(t *fsm.Txn) { s.forget(t, ended) }}, nil
}

// Sweeps returns up to limit commands that have something to remove at a time, in no order.
func (s *State) Sweeps(now int64, limit int) (due []SweepChildren) {
	if s == nil {
		return nil
	}
	for top, f := range s.families {
		if f.due <= now-ChildGrace.Milliseconds() {
			if due = append(due, SweepChildren{Account: top.Account, Top: top.ID}); len(due) == limit {
				break
			}
		}
	}
	return due
}

func goneRow(account, id string) string { return rowGone + account + "\x00" + id }

// GoneAbove returns the keys that were above a removed child key, nearest first, or nil if there was no
// such child. It reads the store.
func GoneAbove(m *fsm.Machine, account, id string) (above []string, err error) {
	_, err = fsm.ReadModule(m, ID, goneRow(account, id), &above)
	return above, err
}

// GoneByDigest is ByDigest for removed child keys. It reads the store.
func GoneByDigest(m *fsm.Machine, digest [32]byte) (id schema.EntityID, ok bool, err error) {
	var row secretRow
	ok, err = fsm.ReadModule(m, ID, rowGoneSecret+string(digest[:]), &row)
	return schema.EntityID{Account: row.Account, ID: row.Key}, ok, err
}
