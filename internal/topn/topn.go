package topn

import "sort"

// List holds at most twice its size. An item that cannot be among the first costs one comparison.
type List[T any] struct {
	size    int
	compare func(a, b *T) int
	items   []T
	trimmed bool // the first size items are sorted, and none that was left out is before them
	offered T    // here, so that Admits makes no item escape to the heap
}

// New returns an empty list of a size above zero.
func New[T any](size int, compare func(a, b *T) int) *List[T] {
	return &List[T]{size: size, compare: compare}
}

// Admits reports whether an item may still be among the first.
func (l *List[T]) Admits(item T) bool {
	l.offered = item
	return !l.trimmed || l.compare(&l.offered, &l.items[l.size-1]) < 0
}

// Offer considers an item.
func (l *List[T]) Offer(item T) {
	if !l.Admits(item) {
		return
	}
	l.items = append(l.items, item)
	if len(l.items)/2 >= l.size {
		l.Sorted()
	}
}

// Full reports whether it was offered at least its size.
func (l *List[T]) Full() bool { return len(l.items) >= l.size }

// Sorted returns the first items in order. They are valid until the next Offer.
func (l *List[T]) Sorted() []T {
	sort.Slice(l.items, func(i, j int) bool { return l.compare(&l.items[i], &l.items[j]) < 0 })
	if l.Full() {
		l.items, l.trimmed = l.items[:l.size], true
	}
	return l.items
}
