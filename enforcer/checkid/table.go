package checkid

import (
	"bytes"
	"crypto/sha256"
	"maps"
	"sync"

	"github.com/bursar-dev/bursar/enforcer/hold"
)

// The form of an id: Prefix, and then letters, digits, - and _.
const (
	Prefix   = "chk_"
	MinBytes = len(Prefix) + 16
	MaxBytes = 64
)

const (
	shards           = 64
	releasedPerShard = 1 << 10
	minSweep         = 256 // entries of a shard
	// maxPerKey bounds the reservations of one key. A request has up to 100 checks, and a proxy may repeat it.
	maxPerKey = 255
)

// Key is an id together with the token of its caller, so no caller reaches another's checks.
type Key [16]byte

// KeyOf returns the key of an id, or false if the id is malformed.
func KeyOf(token, id []byte) (Key, bool) {
	if !IsValid(id) {
		return Key{}, false
	}
	var buffer [192]byte
	sum := sha256.Sum256(append(append(append(buffer[:0], id...), ' '), token...))
	return Key(sum[:len(Key{})]), true
}

// IsValid reports whether id has the form of a check's id.
func IsValid(id []byte) bool {
	if len(id) < MinBytes || len(id) > MaxBytes || !bytes.HasPrefix(id, []byte(Prefix)) {
		return false
	}
	for _, c := range id {
		if letter := c|0x20 >= 'a' && c|0x20 <= 'z'; !letter && (c < '0' || c > '9') && c != '-' && c != '_' {
			return false
		}
	}
	return true
}

// Table maps keys to reservations. The zero value is empty. It is safe for concurrent use.
type Table struct{ shards [shards]shard }

type entry struct {
	key Key
	n   uint8 // tells the reservations of one key apart
}

type shard struct {
	mu           sync.Mutex
	reservations map[entry]hold.ID
	sweepAt      int
	released     map[Key]struct{}
	order        []Key // of released, a ring
	oldest       int
}

func (t *Table) lock(k Key) *shard {
	s := &t.shards[k[0]%shards]
	s.mu.Lock()
	if s.reservations == nil {
		s.reservations, s.released, s.sweepAt = map[entry]hold.ID{}, map[Key]struct{}{}, minSweep
	}
	return s
}

// Released reports whether Release has been called with k.
func (t *Table) Released(k Key) bool {
	s := t.lock(k)
	defer s.mu.Unlock()
	_, released := s.released[k]
	return released
}

// Add remembers a reservation, or returns false if k has been released. Now and then it forgets the reservations for
// which live, which runs under a lock of the table, is false.
func (t *Table) Add(k Key, id hold.ID, live func(hold.ID) bool) bool {
	s := t.lock(k)
	defer s.mu.Unlock()
	if _, released := s.released[k]; released {
		return false
	}
	if len(s.reservations) >= s.sweepAt {
		maps.DeleteFunc(s.reservations, func(_ entry, id hold.ID) bool { return !live(id) })
		s.sweepAt = max(minSweep, 2*len(s.reservations))
	}
	for n := range uint8(maxPerKey) {
		if _, taken := s.reservations[entry{k, n}]; !taken {
			s.reservations[entry{k, n}] = id
			break
		}
	}
	return true
}

// Release returns the reservations of k, and makes Add refuse further ones.
func (t *Table) Release(k Key) (ids []hold.ID) {
	s := t.lock(k)
	defer s.mu.Unlock()
	if _, again := s.released[k]; !again {
		if len(s.order) < releasedPerShard {
			s.order = append(s.order, k)
		} else {
			delete(s.released, s.order[s.oldest])
			s.order[s.oldest], s.oldest = k, (s.oldest+1)%releasedPerShard
		}
		s.released[k] = struct{}{}
	}
	for n := range uint8(maxPerKey) {
		if id, ok := s.reservations[entry{k, n}]; ok {
			ids = append(ids, id)
		}
	}
	return ids
}
