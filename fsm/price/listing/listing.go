package listing

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"

	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/price/catalog"
	"github.com/bursar-dev/bursar/internal/seller"
)

// Cache keeps the directory of the latest book. The zero value is ready, and safe for concurrent use.
type Cache struct {
	mu        sync.Mutex
	book      *price.Book
	directory *seller.Directory
}

// Of returns the directory of a book, which may be nil.
func (c *Cache) Of(book *price.Book) (*seller.Directory, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.directory != nil && c.book == book {
		return c.directory, nil
	}
	// The built-in facts have the names of models, so presets also work in a cluster that does without the catalog.
	known, err := catalog.Facts()
	if err != nil {
		return nil, err
	}
	models := modelsOf(book, known)
	rank(book.Discounted(nil), models)
	edition := sha256.Sum256(fmt.Append(nil, models))
	c.book = book
	c.directory = seller.NewDirectory(seller.Listing{Edition: fmt.Sprintf("%x", edition[:12]), Models: models})
	return c.directory, nil
}

// modelsOf returns what the presets' sellers have. Of the entries for one name, those without a region come first.
func modelsOf(book, known *price.Book) (models []seller.Model) {
	for m := range price.Stack(book, known).Models {
		e := m.Entry()
		if e.Glob() {
			continue
		}
		for _, name := range append([]string{price.WithoutSize(e.Name)}, e.Aliases...) {
			model, ok := seller.ModelOf(e.Provider, name)
			if book.Has(e.Name) {
				model.Entry = name
			}
			if ok {
				models = append(models, model)
			}
		}
	}
	length := func(m seller.Model) int { return cmp.Or(len(m.Entry), price.MaxNameBytes+1) }
	slices.SortFunc(models, func(a, b seller.Model) int {
		return cmp.Or(
			cmp.Compare(a.Seller, b.Seller),
			cmp.Compare(a.Name, b.Name),
			cmp.Compare(length(a), length(b)),
			cmp.Compare(a.Entry, b.Entry),
		)
	})
	return slices.Compact(models)
}

// rank orders the models by what a sample call costs. Gateways need only that order.
func rank(book *price.Book, models []seller.Model) {
	var chat, output, media price.Quantities
	chat.Set(price.InputTokens, 10_000, 0)
	chat.Set(price.OutputTokens, 1_000, 0)
	output.Set(price.OutputTokens, 1_000, 0)
	for _, u := range []price.Usage{price.OutputImages, price.InputSeconds, price.OutputSeconds, price.InputCharacters} {
		media.Set(u, 1, 0)
	}
	costs := make([]int64, len(models))
	for i := range models {
		if models[i].Entry == "" {
			continue
		}
		call := price.Call[string]{Model: models[i].Entry}
		ofChat, _ := price.Of(book, &call, chat, nil) // a price that is too large ranks as none
		ofOutput, _ := price.Of(book, &call, output, nil)
		ofMedia, _ := price.Of(book, &call, media, nil)
		costs[i] = cmp.Or(ofChat.Nano, ofMedia.Nano)
		models[i].Chat = ofChat.Complete && ofOutput.Nano > 0
	}
	ascending := slices.Compact(slices.Sorted(slices.Values(append([]int64{0}, costs...))))
	for i, cost := range costs {
		models[i].Rank, _ = slices.BinarySearch(ascending, cost)
	}
}
