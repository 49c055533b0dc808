// Package sorting sorts with code that is compiled once.
//
// Each package that calls slices.Sort or slices.SortFunc compiles the whole algorithm again, for each type of element.
// The functions here give the same order.
//
// It is not for: comparisons by a function in a check, or while an entry is applied. [By], [StablyBy] and [CollectBy]
// allocate, and slices.SortFunc does not.
package sorting
