package catalog

import (
	_ "embed"
	"sync"

	"github.com/bursar-dev/bursar/fsm/price"
)

//go:embed facts.txt
var factsText string

//go:embed retirements.txt
var retirementsText string

// Facts returns a book without prices that has the built-in facts about models.
var Facts = sync.OnceValues(func() (*price.Book, error) { return bookOf(factsText) })

// Retirements returns a book without prices that has the built-in days on which models are retired.
var Retirements = sync.OnceValues(func() (*price.Book, error) { return bookOf(retirementsText) })

func bookOf(text string) (*price.Book, error) {
	entries, err := price.ParseCompact(text)
	if err != nil {
		return nil, err
	}
	return price.NewLayer(price.Builtin, entries)
}
