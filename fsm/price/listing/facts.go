package listing

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/price/catalog"
	"github.com/bursar-dev/bursar/internal/seller"
)

// Facts returns what a book, which may be nil, and the built-in facts say about a model that has several names. A new
// model has the facts of its latest predecessor, until the book says which features it has. A price alone does not.
func Facts(book *price.Book, names []string) (price.Facts, error) {
	builtin, err := catalog.Facts()
	if err != nil {
		return 0, err
	}
	all := price.Stack(book, builtin)
	own := price.FactsOf(all, names)
	if hasFeatures(own) || price.FactsOf(builtin, names) != 0 {
		return own, nil
	}
	var described []string
	for m := range all.Models {
		if e := m.Entry(); hasFeatures(e.Facts) && !e.Glob() {
			described = append(described, e.Name)
		}
	}
	return price.FactsOf(all, slices.Concat(names, seller.PredecessorEntries(names, slices.Values(described)))), nil
}

func hasFeatures(f price.Facts) bool {
	for range f.Features() {
		return true
	}
	return false
}
