package schema

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/bursar-dev/bursar/fsm/price"
)

// PriceBooks caches the most recently used price books. Layers holds books of one source: a price import or a built-in
// catalog. Editions holds complete books, each of which combines an import, a catalog and the price overrides.
type PriceBooks struct {
	Layers, Editions bookCache
}

// Edition returns the complete price book that results from one import and the revisions in force at the given time.
func (c *PriceBooks) Edition(get GetFunc, version PriceVersion, revisions RevisionList, at int64) (*price.Book, error) {
	key := bookKey{version: version}
	if len(revisions) > 0 {
		key.digest = revisions[len(revisions)-1].Digest
		key.from, _ = revisions.Span(at)
	}
	return c.Editions.get(key, func() (*price.Book, error) {
		catalog, overrides := revisions.At(at)
		top, err1 := price.NewLayer(price.Override, overrideEntries(overrides))
		imported, err2 := c.Imported(get, version)
		builtin, err3 := c.catalog(get, catalog)
		newest, err4 := c.catalog(get, revisions.LatestCatalog())
		book := price.Stack(top, imported, builtin).Announced(newest).Discounted(revisions.Discounts(at))
		if n := len(revisions); n > 0 && revisions[n-1].ExactNames {
			book = book.ExactNamesFirst()
		}
		switch {
		case builtin == nil:
		case revisions[len(revisions)-1].CompletedEntries:
			book = book.WithVendorRules().WithCompletedEntries()
		case revisions[len(revisions)-1].AllVendorRules:
			book = book.WithVendorRules()
		case revisions[len(revisions)-1].VendorRules:
			book = book.WithFewerVendorRules()
		}
		return book, errors.Join(err1, err2, err3, err4)
	})
}

// Imported returns the prices of one import, and reads the prices through get unless they are cached. It returns nil
// for version 0, which stands for no import.
func (c *PriceBooks) Imported(get GetFunc, version PriceVersion) (*price.Book, error) {
	if version.Version == 0 {
		return nil, nil
	}
	return c.Layers.get(bookKey{version: version}, func() (*price.Book, error) {
		var entries []price.Entry
		if ok, err := get(PriceMapKey(version.Version), &entries); err != nil {
			return nil, err
		} else if !ok {
			return nil, NotFound("There is no version %d of the prices.", version.Version)
		}
		return price.NewImports(entries)
	})
}

// catalog returns the built-in prices that a revision installed, or nil if the revision is nil or has no models.
func (c *PriceBooks) catalog(get GetFunc, r *PriceRevision) (*price.Book, error) {
	if r == nil || r.Catalog.Models == 0 {
		return nil, nil
	}
	return c.Layers.get(bookKey{digest: r.Catalog.Digest}, func() (*price.Book, error) {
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

func overrideEntries(overrides map[string]*PriceRevision) (entries []price.Entry) {
	for _, r := range overrides {
		entries = append(entries, *r.Override)
	}
	slices.SortFunc(entries, func(a, b price.Entry) int { return strings.Compare(a.Name, b.Name) })
	return entries
}

// StoredBooks reads price books from the store alone. The ledger's verifier uses StoredBooks so as not to rely on the
// state that a node holds in memory.
type StoredBooks struct {
	Get       GetFunc
	books     PriceBooks
	revisions RevisionList
}

// Book returns the price book that priced an event, given the event's price version, price revision and time.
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

// BooksKept is the number of price books that one cache holds. A book of all known models takes several megabytes.
const BooksKept = 4

// bookCache holds the most recently used price books.
type bookCache struct {
	mu sync.Mutex
	// List holds the cached price books, with the most recently used book last.
	List []keptBook
}

// get returns a cached price book, or loads and caches the book. Other callers wait while the book is loaded.
func (c *bookCache) get(key bookKey, load func() (*price.Book, error)) (*price.Book, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := slices.IndexFunc(c.List, func(b keptBook) bool { return b.key == key })
	if i >= 0 {
		b := c.List[i]
		c.List = append(slices.Delete(c.List, i, i+1), b)
		return b.book, nil
	}
	book, err := load()
	if err != nil {
		return nil, err
	}
	if len(c.List) == BooksKept {
		c.List = slices.Delete(c.List, 0, 1)
	}
	c.List = append(c.List, keptBook{key, book})
	return book, nil
}

// Kept returns a copy of the list of cached price books.
func (c *bookCache) Kept() []keptBook {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.List)
}

type keptBook struct {
	key  bookKey
	book *price.Book
}

// bookKey identifies a price book by its content, so that the cache stays correct when a snapshot replaces the state.
type bookKey struct {
	version PriceVersion
	digest  [32]byte
	from    int64
}
