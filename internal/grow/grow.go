package grow

import "slices"

// Append doubles a full slice. The built-in append adds a quarter to a long one, and so leaves four times its size as garbage.
func Append[T any](s []T, item T) []T {
	if len(s) == cap(s) {
		s = slices.Grow(s, len(s)+1)
	}
	return append(s, item)
}
