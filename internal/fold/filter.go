package fold

import (
	"hash/maphash"
	"strings"
)

// A Rank says how well a text matches a name. A lower one is better.
type Rank int

// The ranks of a match.
const (
	Same Rank = iota
	Prefix
	Within
	None
)

// RankOf returns the best rank of a lower-case text among names.
func RankOf(lower string, names ...string) Rank {
	best := None
	for _, n := range names {
		switch at := Index(n, lower); {
		case at == 0 && len(n) == len(lower) && len(strings.ToLower(n)) == len(lower):
			return Same
		case at == 0:
			best = min(best, Prefix)
		case at > 0:
			best = min(best, Within)
		}
	}
	return best
}

const (
	filterBits = 15 // of a position; 4 KiB serve about 1,000 names
	gramBytes  = 3
	wholeBits  = 4 // set for a whole name
)

// Filter is a Bloom filter of the trigrams of some names. It lets a search skip them unread.
type Filter struct{ bits [1 << filterBits / 64]uint64 }

// Add adds names.
func (f *Filter) Add(names ...string) {
	for _, name := range names {
		f.add(strings.ToLower(name))
	}
}

func (f *Filter) add(lower string) {
	for n := 1; n <= min(gramBytes, len(lower)); n++ {
		f.set(position(lower[:n], true))
		for i := range len(lower) - n + 1 {
			f.set(position(lower[i:i+n], false))
		}
	}
	for _, at := range wholePositions(lower) {
		f.set(at)
	}
}

// Best returns a rank that is at least as good as that of a lower-case text among the names.
func (f *Filter) Best(lower string) Rank {
	n := min(gramBytes, len(lower))
	if n == 0 {
		return Same
	}
	for i := range len(lower) - n + 1 {
		if !f.has(position(lower[i:i+n], false)) {
			return None
		}
	}
	if !f.has(position(lower[:n], true)) {
		return Within
	}
	for _, at := range wholePositions(lower) {
		if !f.has(at) {
			return Prefix
		}
	}
	return Same
}

func (f *Filter) set(at uint32)      { f.bits[at/64] |= 1 << (at % 64) }
func (f *Filter) has(at uint32) bool { return f.bits[at/64]&(1<<(at%64)) != 0 }

// position returns the bit of at most three bytes. first: a name begins with them.
func position(gram string, first bool) uint32 {
	x := uint32(1)
	if first {
		x = 3
	}
	for i := range len(gram) {
		x = x<<8 | uint32(gram[i])
	}
	return x * 2654435761 >> (32 - filterBits) // Fibonacci hashing
}

var seed = maphash.MakeSeed()

func wholePositions(lower string) (positions [wholeBits]uint32) {
	h := maphash.String(seed, lower)
	for i := range positions {
		positions[i] = uint32(h>>(i*filterBits)) % (1 << filterBits)
	}
	return positions
}
