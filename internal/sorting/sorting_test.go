package sorting

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
)

func TestTheOrderIsThatOfPackageSlicesEvenAmongEqualElements(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	byLastDigit := func(a, b int) int { return cmp.Compare(a%10, b%10) }
	for _, size := range []int{0, 1, 12, 13, 1000} {
		numbers := random.Perm(size)
		want := slices.SortedFunc(slices.Values(numbers), byLastDigit)
		if got := CollectBy(slices.Values(numbers), byLastDigit); !slices.Equal(got, want) {
			t.Errorf("CollectBy gives %v, want %v", got, want)
		}
		want = slices.SortedStableFunc(slices.Values(numbers), byLastDigit)
		if StablyBy(numbers, byLastDigit); !slices.Equal(numbers, want) {
			t.Errorf("StablyBy gives %v, want %v", numbers, want)
		}

		names := map[string]bool{}
		for _, n := range numbers {
			names[strconv.Itoa(n)] = true
		}
		got, wantNames := Keys(names), slices.Sorted(maps.Keys(names))
		if !slices.Equal(got, wantNames) || (got == nil) != (wantNames == nil) {
			t.Errorf("Keys gives %#v, want %#v", got, wantNames)
		}
	}
}
