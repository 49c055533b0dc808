package fsm

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"

	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/replay"
)

// The price book has three layers: overrides, imported prices and the built-in catalog. Imports are
// numbered as versions (price.go). Changes of the other two layers are numbered as revisions
// (price_revision.go), so that they neither copy the imported map nor shift its numbers. A ledger
// line names one of each; with its time they say exactly which prices it was priced by.

// PriceEdition says what the price book has during a time.
type PriceEdition struct {
	Version  uint64 // of the imported layer; 0: there is none
	Revision uint64 // the latest one; 0 under replay.NoPriceRevisions
	// Unix milliseconds, [From, Until). A revision counts if it is effective at From.
	From, Until int64
}

// firstRevision is the revision in which there is no override and no catalog.
const firstRevision = 1

// PriceRevision is one change of the overrides, of the catalog or of a setting. It never changes.
type PriceRevision struct {
	Revision    uint64 `msgpack:"r"` // 2, 3, 4 …
	EffectiveAt int64  `msgpack:"e"` // zero: from the beginning of time
	CreatedAt   int64  `msgpack:"c"`
	// Digest covers this revision and all before it.
	Digest [32]byte `msgpack:"d"`

	Catalog  *PriceCatalog `msgpack:"k,omitempty"` // a new catalog, or else:
	Model    string        `msgpack:"m,omitempty"`
	Override *price.Entry  `msgpack:"o,omitempty"` // nil: the model's override ends

	Setting *PriceSetting `msgpack:"s,omitempty"` // in place of the others

	// ExactNames: the editions that end with this revision follow price.Book.ExactNamesFirst. Only older ones do not.
	ExactNames bool `msgpack:"x,omitempty"`
	// VendorRules is the same for price.Book.WithVendorRules. The rules count as part of the catalog.
	VendorRules bool `msgpack:"v,omitempty"`
	// AllVendorRules is false in the revisions of cluster version 12, which follow price.Book.WithFewerVendorRules.
	AllVendorRules bool `msgpack:"w,omitempty"`
}

// PriceCatalog describes a built-in catalog. Its text stays on disk.
type PriceCatalog struct {
	Serial uint64   `msgpack:"s"` // a newer catalog has a higher one
	Source string   `msgpack:"o"`
	Digest [32]byte `msgpack:"d"` // SHA-256 of the text
	Models int      `msgpack:"m"` // 0: the cluster does without the catalog
}

// revisionList has the revisions after the first, ascending. It only grows, so a copy of the slice
// may be read without a lock.
type revisionList []PriceRevision

// span returns the time around at in which the same revisions are effective.
func (l revisionList) span(at int64) (from, until int64) {
	from, until = math.MinInt64, Forever
	for i := range l {
		switch e := l[i].EffectiveAt; {
		case e == 0:
		case e <= at:
			from = max(from, e)
		default:
			until = min(until, e)
		}
	}
	return from, until
}

// at returns the revisions that count at a time: that of the catalog or nil, and those of the
// overrides by model. Of two for the same thing the later revision counts.
func (l revisionList) at(at int64) (catalog *PriceRevision, overrides map[string]*PriceRevision) {
	overrides = map[string]*PriceRevision{}
	for i := range l {
		switch r := &l[i]; {
		case r.EffectiveAt != 0 && r.EffectiveAt > at, r.Setting != nil:
		case r.Catalog != nil:
			catalog = r
		case r.Override != nil:
			overrides[r.Model] = r
		default:
			delete(overrides, r.Model)
		}
	}
	return catalog, overrides
}

// PriceEditionAt returns what prices an event of a time.
func (v *View) PriceEditionAt(at int64) PriceEdition {
	var e PriceEdition
	e.From, e.Until = v.s.revisions.span(at)
	version, until, ok := v.PricesAt(at)
	if e.Version, e.Until = version.Version, min(e.Until, until); ok {
		e.From = max(e.From, version.EffectiveAt)
	}
	if !v.Old(replay.NoPriceRevisions) {
		e.Revision = firstRevision + uint64(len(v.s.revisions))
	}
	return e
}

// Book returns all layers of an edition, ready to compute with, or ErrNotFound. The latest ones used
// are kept in memory. It must not be called within View.
func (m *Machine) Book(e PriceEdition) (*price.Book, error) {
	var version PriceVersion
	var revisions revisionList
	m.View(func(v *View) {
		if i := slices.IndexFunc(v.s.prices, func(p PriceVersion) bool { return p.Version == e.Version }); i >= 0 {
			version = v.s.prices[i]
		}
		revisions = v.s.revisions
	})
	n := max(e.Revision, firstRevision) - firstRevision
	switch {
	case version.Version != e.Version:
		return nil, notFound("There is no version %d of the prices.", e.Version)
	case n > uint64(len(revisions)):
		return nil, notFound("There is no revision %d of the prices.", e.Revision)
	}
	return m.books.edition(m.getFixed, version, revisions[:n], e.From)
}

// getter reads one stored value.
type getter func(key []byte, into any) (bool, error)

// books keeps the books that were used last: single layers, which editions share, and editions.
type books struct {
	layers, editions bookCache
}

// edition returns the book of a version and the revisions that are effective at a time.
func (k *books) edition(get getter, version PriceVersion, revisions revisionList, at int64) (*price.Book, error) {
	key := bookKey{version: version}
	if len(revisions) > 0 {
		key.digest = revisions[len(revisions)-1].Digest
		key.from, _ = revisions.span(at)
	}
	return k.editions.get(key, func() (*price.Book, error) {
		catalog, overrides := revisions.at(at)
		top, err1 := price.NewLayer(price.Override, overrideEntries(overrides))
		imported, err2 := k.imported(get, version)
		builtin, err3 := k.catalog(get, catalog)
		newest, err4 := k.catalog(get, revisions.latestCatalog())
		book := price.Stack(top, imported, builtin).Announced(newest).Discounted(revisions.discounts(at))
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

func overrideEntries(overrides map[string]*PriceRevision) (entries []price.Entry) {
	for _, r := range overrides {
		entries = append(entries, *r.Override)
	}
	slices.SortFunc(entries, func(a, b price.Entry) int { return strings.Compare(a.Name, b.Name) })
	return entries
}

func (k *books) imported(get getter, version PriceVersion) (*price.Book, error) {
	if version.Version == 0 {
		return nil, nil
	}
	return k.layers.get(bookKey{version: version}, func() (*price.Book, error) {
		var entries []price.Entry
		if ok, err := get(priceMapKey(version.Version), &entries); err != nil {
			return nil, err
		} else if !ok {
			return nil, notFound("There is no version %d of the prices.", version.Version)
		}
		return price.NewImports(entries)
	})
}

func (k *books) catalog(get getter, r *PriceRevision) (*price.Book, error) {
	if r == nil || r.Catalog.Models == 0 {
		return nil, nil
	}
	return k.layers.get(bookKey{digest: r.Catalog.Digest}, func() (*price.Book, error) {
		var text string
		if ok, err := get(priceCatalogKey(r.Revision), &text); err != nil {
			return nil, err
		} else if !ok {
			return nil, notFound("Revision %d of the price book does not have a list of built-in prices. Choose another revision.", r.Revision)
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
	list []keptBook // the latest one at the end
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

// booksKept is how many books a cache keeps. One of all known models takes some megabytes.
const booksKept = 4

// get returns a book and loads it if necessary. Other callers wait meanwhile.
func (k *bookCache) get(key bookKey, load func() (*price.Book, error)) (*price.Book, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	i := slices.IndexFunc(k.list, func(b keptBook) bool { return b.key == key })
	if i >= 0 {
		b := k.list[i]
		k.list = append(slices.Delete(k.list, i, i+1), b)
		return b.book, nil
	}
	book, err := load()
	if err != nil {
		return nil, err
	}
	if len(k.list) == booksKept {
		k.list = slices.Delete(k.list, 0, 1)
	}
	k.list = append(k.list, keptBook{key, book})
	return book, nil
}

// storedBooks reads books from a store alone, for a verifier.
type storedBooks struct {
	get       getter
	books     books
	revisions revisionList
}

// book returns the book that priced an event of a time.
func (s *storedBooks) book(version, revision uint64, at int64) (*price.Book, error) {
	n := max(revision, firstRevision) - firstRevision
	for uint64(len(s.revisions)) < n {
		var r PriceRevision
		next := firstRevision + uint64(len(s.revisions)) + 1
		if ok, err := s.get(priceRevisionKey(next), &r); err != nil {
			return nil, err
		} else if !ok {
			return nil, fmt.Errorf("there is no revision %d", next)
		}
		s.revisions = append(s.revisions, r)
	}
	return s.books.edition(s.get, PriceVersion{Version: version}, s.revisions[:n], at)
}
