package price

import (
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/modelname"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// folded has a book's names in lower case. It is made at the first use.
type folded struct {
	names  map[string][]string // all names of the model that a name stands for
	sorted []string            // the keys of names
	globs  []foldedGlob
}

type foldedGlob struct{ pattern, provider string }

// Known returns all names, in lower case, that the book has for the model with a name in lower
// case: the entry's own name, "provider/name", and aliases. If only an entry with a star covers the
// model, it returns the provider.
//
// Case does not matter here, because a policy is useless if "GPT-4O" gets around it. Find is exact,
// because a wrong price is worse than none. After its first call, Known allocates nothing.
func (b *Book) Known(name string) (names []string, provider string) {
	for _, l := range b.stack() {
		n, p := l.known(name)
		if len(n) > 1 || p != "" {
			return n, p
		}
		if names == nil { // a price without a provider must not hide the provider from a policy
			names = n
		}
	}
	return names, ""
}

func (b *layer) known(name string) (names []string, provider string) {
	b.once.Do(b.fold)
	if names := b.folded.names[name]; names != nil {
		return names, ""
	}
	for _, g := range b.folded.globs {
		if modelname.MatchCase(g.pattern, name) {
			return nil, g.provider
		}
	}
	return nil, ""
}

func (b *layer) fold() {
	of, sorted := map[*Model][]string{}, sorting.Keys(b.names)
	for _, name := range sorted {
		of[b.names[name]] = append(of[b.names[name]], strings.ToLower(name))
	}
	b.folded.names = make(map[string][]string, len(b.names))
	for _, name := range sorted {
		all, n := of[b.names[name]], strings.ToLower(name)
		if have := b.folded.names[n]; have != nil && &have[0] != &all[0] { // two entries differ only in case
			all = slices.Concat(have, all)
		}
		b.folded.names[n] = all
	}
	b.folded.sorted = sorting.Keys(b.folded.names)
	for _, g := range b.globs {
		b.folded.globs = append(b.folded.globs, foldedGlob{strings.ToLower(g.Name), strings.ToLower(g.entry.Provider)})
	}
}

// Beginning returns the names that begin with a prefix, in lower case and sorted.
func (b *Book) Beginning(prefix string) (names []string) {
	for _, l := range b.stack() {
		names = append(names, l.beginning(prefix)...)
	}
	sorting.Strings(names)
	return slices.Compact(names)
}

func (b *layer) beginning(prefix string) (names []string) {
	b.once.Do(b.fold)
	at, _ := slices.BinarySearch(b.folded.sorted, prefix)
	for _, name := range b.folded.sorted[at:] {
		if !strings.HasPrefix(name, prefix) {
			break
		}
		names = append(names, name)
	}
	return names
}
