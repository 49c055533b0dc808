package routing

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"math"
	"math/rand/v2"
	"slices"
)

// Rank is a provider's place among those of a call.
type Rank struct {
	Provider string
	Own      bool
	Priority int
	Weight   int // 0: none is set
}

// Spread orders each run of providers of equal priority by weight, in place. A run in which none has a weight
// keeps its order; otherwise one without a weight counts as 1.
//
// It is weighted rendezvous hashing: each provider draws a waiting time whose rate is its weight, and the
// shortest is first. A session draws by a hash, so it gets the same order on every gateway, and moves only if
// its own provider goes or a new one wins it. A call without a session draws at random.
func Spread[T any](routes []T, rankOf func(T) Rank, account, session string) {
	for rest := routes; len(rest) > 1; {
		first, n := rankOf(rest[0]), 1
		for n < len(rest) && rankOf(rest[n]).Own == first.Own && rankOf(rest[n]).Priority == first.Priority {
			n++
		}
		run := rest[:n]
		if rest = rest[n:]; n == 1 || !slices.ContainsFunc(run, func(t T) bool { return rankOf(t).Weight > 0 }) {
			continue
		}
		waits := make(map[Rank]float64, n)
		for _, t := range run {
			r := rankOf(t)
			waits[r] = -math.Log(draw(account, session, r.Provider)) / float64(max(r.Weight, 1))
		}
		slices.SortStableFunc(run, func(a, b T) int { return cmp.Compare(waits[rankOf(a)], waits[rankOf(b)]) })
	}
}

// draw returns a number above 0 and up to 1.
func draw(account, session, provider string) float64 {
	n := rand.Uint64()
	if session != "" {
		sum := sha256.Sum256([]byte(account + "\x00" + provider + "\x00" + session))
		n = binary.BigEndian.Uint64(sum[:])
	}
	return float64(n>>11+1) / (1 << 53)
}
