package schema

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/bursar-dev/bursar/fsm/price"
)

// The price book has three layers: overrides, imported prices and the built-in catalog. Imports are
// numbered as versions (price.go). Changes of the other two layers are numbered as revisions
// (price_revision.go), so that they neither copy the imported map nor shift its numbers. A ledger
// line names one of each; with its time they say exactly which prices it was priced by.

// PriceBooks keeps the books that were used last: single layers, which editions share, and editions.
type PriceBooks struct {
	Layers, Editions bookCache
}

// Edition returns the book of a version and the revisions that are effective at a time.
func (k *PriceBooks) Edition(get GetFunc, version PriceVersion, revisions RevisionList, at int64) (*price.Book, error) {
	key := bookKey{version: version}
	if len(revisions) > 0 {
		key.digest = revisions[len(revisions)-1].Digest
		key.from, _ = revisions.Span(at)
	}
	return k.Editions.get(key, func() (*price.Book, error) {
		catalog, overrides := revisions.At(at)
		top, err1 := price.NewLayer(price.Override, overrideEntries(overrides))
		imported, err2 := k.Imported(get, version)
		builtin, err3 := k.catalog(get, catalog)
		newest, err4 := k.catalog(get, revisions.LatestCatalog())
		book := price.Stack(top, imported, builtin).Announced(newest).Discounted(revisions.Discounts(at))
		if n := len(revisions); n > 0 && revisions[n-1].ExactNames {
			book = book.ExactNamesFirst()
		}
		switch {
		case builtin == nil:
		case revisions[len(revisions)-1].AllVendorRules:
			book = book.WithVendorRules()
		case revisions[len(revisions)-1].VendorRules:
			book = book.WithFewerVendorRules()
		}
		return book, errors.Join(err1, err2, err3, err4)
	})
}

func (k *PriceBooks) Imported(get GetFunc, version PriceVersion) (*price.Book, error) {
	if version.Version == 0 {
		return nil, nil
	}
	return k.Layers.get(bookKey{version: version}, func() (*price.Book, error) {
		var entries []price.Entry
		if ok, err := get(PriceMapKey(version.Version), &entries); err != nil {
			return nil, err
		} else if !ok {
			return nil, NotFound("There is no version %d of the prices.", version.Version)
		}
		return price.NewImports(entries)
	})
}

func (k *PriceBooks) catalog(get GetFunc, r *PriceRevision) (*price.Book, error) {
	if r == nil || r.Catalog.Models == 0 {
		return nil, nil
	}
	return k.Layers.get(bookKey{digest: r.Catalog.Digest}, func() (*price.Book, error) {
		var text string
		if ok, err := get(PriceCatalogKey(r.Revision), &text); err != nil {
			return nil, err
		} else if !ok {
			return nil, NotFound("Revision %d of the price book does not have a list of built-in prices. Choose another revision.", r.Revision)
		}
		entries, err := price.ParseCompact(text)
		if err != nil {
			return nil, err
		}
		return price.NewLayer(price.Builtin, entries)
	})
}

// bookCache keeps the books that were used last.
type bookCache struct {
	mu   sync.Mutex
	List []keptBook // the latest one at the end
}

// get returns a book and loads it if necessary. Other callers wait meanwhile.
func (k *bookCache) get(key bookKey, load func() (*price.Book, error)) (*price.Book, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	i := slices.IndexFunc(k.List, func(b keptBook) bool { return b.key == key })
	if i >= 0 {
		b := k.List[i]
		k.List = append(slices.Delete(k.List, i, i+1), b)
		return b.book, nil
	}
	book, err := load()
	if err != nil {
		return nil, err
	}
	if len(k.List) == BooksKept {
		k.List = slices.Delete(k.List, 0, 1)
	}
	k.List = append(k.List, keptBook{key, book})
	return book, nil
}

type keptBook struct {
	key  bookKey
	book *price.Book
}

// bookKey names a book by its content, so that it stays right when the state is replaced.
type bookKey struct {
	version PriceVersion
	digest  [32]byte
	from    int64
}

// BooksKept is how many books a cache keeps. One of all known models takes some megabytes.
const BooksKept = 4

func overrideEntries(overrides map[string]*PriceRevision) (entries []price.Entry) {
	for _, r := range overrides {
		entries = append(entries, *r.Override)
	}
	slices.SortFunc(entries, func(a, b price.Entry) int { return strings.Compare(a.Name, b.Name) })
	return entries
}

// StoredBooks reads books from a store alone, for a verifier.
type StoredBooks struct {
	Get       GetFunc
	books     PriceBooks
	revisions RevisionList
}

// Book returns the book that priced an event of a time.
func (s *StoredBooks) Book(version, revision uint64, at int64) (*price.Book, error) {
	n := max(revision, FirstRevision) - FirstRevision
	for uint64(len(s.revisions)) < n {
		var r PriceRevision
		next := FirstRevision + uint64(len(s.revisions)) + 1
		if ok, err := s.Get(PriceRevisionKey(next), &r); err != nil {
			return nil, err
		} else if !ok {
			return nil, fmt.Errorf("there is no revision %d", next)
		}
		s.revisions = append(s.revisions, r)
	}
	return s.books.Edition(s.Get, PriceVersion{Version: version}, s.revisions[:n], at)
}

// Kept returns a copy of the cache's list.
func (k *bookCache) Kept() []keptBook {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Clone(k.List)
}
