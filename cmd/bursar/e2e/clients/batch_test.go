package clients

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

const year10000 = "10000-01-01T00:00:00Z"

// batch stands for Size events of a kilobyte and one token each.
type batch struct {
	Size int
	Bad  map[int]string // by index, the field that is wrong
}

func (b *batch) badIndexes() []int { return slices.Sorted(maps.Keys(b.Bad)) }

func (b *batch) events(team string) []map[string]any {
	wrong := map[string]any{
		"account":  "another",
		"at":       year10000,
		"metadata": map[string]string{"prompt": strings.Repeat("x", 2<<20)},
		"usage":    map[string]int{"typo": 1},
	}
	text := strings.Repeat("x", 240)
	metadata := map[string]string{"a": text, "b": text, "c": text, "d": text}
	events := make([]map[string]any, b.Size)
	for i := range events {
		events[i] = map[string]any{
			"id": fmt.Sprint(team, "-", i), "account": e2e.Account, "entities": []string{team},
			"usage": map[string]int{"tokens": 1}, "metadata": metadata,
		}
		if field, isBad := b.Bad[i]; isBad {
			events[i][field] = wrong[field]
		}
	}
	return events
}
