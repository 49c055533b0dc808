package cli

import (
	"cmp"
	"slices"
	"strings"
)

// manualsWords maps older column titles, which scripts still see, to the terms that the user documentation uses.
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
		// Reword a period such as "month from DATE": the date only aligns the resets, and does not delay the limit.
		if c.title == "EVERY" {
			c.cells = Mapped(c.cells, func(cell string) string { return strings.Replace(cell, " from ", ", aligned to ", 1) })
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
