package sorting

import (
	"iter"
	"slices"
	"sort"
)

// Strings sorts strings in place.
//
//go:noinline
func Strings(all []string) { slices.Sort(all) }

// Collect returns the strings of a sequence in order, or nil if there is none.
//
//go:noinline
func Collect(seq iter.Seq[string]) []string { return slices.Sorted(seq) }

// Keys returns the keys of a map in order, or nil if there is none.
//
//go:noinline
func Keys[V any](m map[string]V) []string {
	if len(m) == 0 {
		return nil
	}
	keys := make([]string, 0, len(m))
	for key := range m {
		keys = append(keys, key)
	}
	Strings(keys)
	return keys
}

// By sorts in place, as slices.SortFunc does.
func By[T any](all []T, compare func(a, b T) int) {
	sort.Slice(all, func(i, j int) bool { return compare(all[i], all[j]) < 0 })
}

// StablyBy is like By, but keeps equal elements in their order.
func StablyBy[T any](all []T, compare func(a, b T) int) {
	sort.SliceStable(all, func(i, j int) bool { return compare(all[i], all[j]) < 0 })
}

// CollectBy returns the values of a sequence in order, or nil if there is none.
func CollectBy[T any](seq iter.Seq[T], compare func(a, b T) int) []T {
	all := slices.Collect(seq)
	By(all, compare)
	return all
}
