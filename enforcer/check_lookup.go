package enforcer

import (
	"hash/maphash"
	"iter"
	"sync"
	"sync/atomic"
)

// lookup is a map from byte strings to values that never move, so a pointer to a value stays valid
// for ever. Readers need no lock and allocate nothing. Writers take a mutex. The map grows and never
// shrinks. The zero value is not usable; see newLookup.
//
// It has functions in place of methods, because every user of an Enforcer would compile the methods again.
type lookup[V any] struct {
	seed  maphash.Seed
	table atomic.Pointer[[]lookupPlace[V]]
	mu    sync.Mutex
	count int
}

// lookupPlace is one place of the hash table. A search begins at the place that the key's hash
// names and ends at the next empty one. The hash stands beside the entry, so a search in a large
// table misses the cache only once before it reaches the entry itself.
type lookupPlace[V any] struct {
	entry atomic.Pointer[lookupEntry[V]]
	hash  uint64 // written before entry, and never again
}

// lookupEntry contains most keys itself. With a value of a pointer's size, that is one cache line
// instead of two.
type lookupEntry[V any] struct {
	value V
	long  string // the key, if it does not fit into short
	bytes uint8  // length of the key in short
	short [lookupShort]byte
}

const lookupShort = 39

func newLookupEntry[V any](key string) *lookupEntry[V] {
	en := new(lookupEntry[V])
	if len(key) > lookupShort {
		en.long = key
		return en
	}
	en.bytes = uint8(copy(en.short[:], key))
	return en
}

// hasKey reports whether the entry is for the key.
func hasKey[V any](en *lookupEntry[V], key []byte) bool {
	if en.long != "" {
		return en.long == string(key)
	}
	return string(en.short[:en.bytes]) == string(key)
}

const lookupMinPlaces = 8 // a power of two

func newLookup[V any]() *lookup[V] {
	l := &lookup[V]{seed: maphash.MakeSeed()}
	places := make([]lookupPlace[V], lookupMinPlaces)
	l.table.Store(&places)
	return l
}

// lookUp returns the place of a key's value, or nil.
func lookUp[V any](l *lookup[V], key []byte) *V {
	places := *l.table.Load()
	hash := maphash.Bytes(l.seed, key)
	for i := hash; ; i++ {
		p := &places[i&uint64(len(places)-1)]
		en := p.entry.Load()
		if en == nil {
			return nil
		}
		if p.hash == hash && hasKey(en, key) {
			return &en.value
		}
	}
}

// lookUpOrAdd returns the place of a key's value. If there was none, it makes the place, and calls set
// first unless set is nil.
func lookUpOrAdd[V any](l *lookup[V], key string, set func(*V)) *V {
	l.mu.Lock()
	defer l.mu.Unlock()
	if at := lookUp(l, []byte(key)); at != nil {
		return at
	}
	places := *l.table.Load()
	if l.count++; l.count > len(places)/4*3 {
		places = growLookup(l, places)
	}
	en := newLookupEntry[V](key)
	if set != nil {
		set(&en.value)
	}
	fillPlace(places, maphash.String(l.seed, key), en)
	return &en.value
}

// valuesOf yields the values that are there now, in no order.
func valuesOf[V any](l *lookup[V]) iter.Seq[*V] {
	return func(yield func(*V) bool) {
		places := *l.table.Load()
		for i := range places {
			if en := places[i].entry.Load(); en != nil && !yield(&en.value) {
				return
			}
		}
	}
}

// growLookup doubles the table. Readers of the old table still find everything that was in it.
func growLookup[V any](l *lookup[V], old []lookupPlace[V]) []lookupPlace[V] {
	places := make([]lookupPlace[V], 2*len(old))
	for i := range old {
		if en := old[i].entry.Load(); en != nil {
			fillPlace(places, old[i].hash, en)
		}
	}
	l.table.Store(&places)
	return places
}

// fillPlace puts an entry into the first empty place for its hash. There always is one.
func fillPlace[V any](places []lookupPlace[V], hash uint64, en *lookupEntry[V]) {
	for i := hash; ; i++ {
		if p := &places[i&uint64(len(places)-1)]; p.entry.Load() == nil {
			p.hash = hash
			p.entry.Store(en)
			return
		}
	}
}
