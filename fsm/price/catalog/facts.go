package catalog

import (
	_ "embed"
	"sync"

	"github.com/bursar-dev/bursar/fsm/price"
)

//go:embed facts.txt
var factsText string

// Facts returns a book without prices that has the built-in facts about models.
var Facts = sync.OnceValues(func() (*price.Book, error) {
	entries, err := price.ParseCompact(factsText)
	if err != nil {
		return nil, err
	}
	return price.NewLayer(price.Builtin, entries)
})
