package cli

import (
	"cmp"
	"slices"
	"strings"
)

// manualsWords maps column titles in piped output, which scripts rely on, to the titles shown at a terminal.
var manualsWords = map[string]string{
	"CAPABILITY": "METRIC", "EVERY": "PERIOD", "AVAILABLE": "REMAINING", "ANSWER": "RESPONSE", "ENTITY_TYPE": "TYPE",
}

// forPeople adapts a table for a terminal: it drops empty columns, and gives older titles the documentation's terms.
func forPeople(columns []filledColumn) (shown []filledColumn) {
	for _, c := range columns {
		if c.terminalCells != nil {
			c.cells = c.terminalCells
		}
		isFilled := func(cell string) bool { return Visible(cell) != Visible("") }
		if len(c.cells) > 0 && !slices.ContainsFunc(c.cells, isFilled) {
			continue
		}
		// Show "month from DATE" as "month, aligned to DATE", because the budget applies even before that date.
		if c.title == "EVERY" {
			c.cells = Mapped(c.cells, func(cell string) string {
				return strings.Replace(cell, " from ", ", aligned to ", 1)
			})
		}
		word := manualsWords[c.title]
		isTaken := slices.ContainsFunc(columns, func(other filledColumn) bool { return other.title == word })
		if !isTaken {
			c.title = cmp.Or(word, c.title)
		}
		shown = append(shown, c)
	}
	return shown
}
