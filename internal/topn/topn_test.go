package topn

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestTheFirstAreThoseOfASort(t *testing.T) {
	dice := rand.New(rand.NewPCG(1, 2))
	for range 500 {
		size, all := 1+dice.IntN(10), make([]int, dice.IntN(100))
		first := New(size, func(a, b *int) int { return *a - *b })
		for i := range all {
			all[i] = dice.IntN(50)
			first.Offer(all[i])
		}
		slices.Sort(all)
		if got, want := first.Sorted(), all[:min(size, len(all))]; !slices.Equal(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
	}
}
