package cli

import (
	"cmp"
	"slices"
	"strings"
)

// manualsWords has the manual's word for each title that is an older one.
var manualsWords = map[string]string{
	"CAPABILITY": "METRIC", "EVERY": "PERIOD", "AVAILABLE": "REMAINING", "ANSWER": "RESPONSE", "ENTITY_TYPE": "TYPE",
}

// forPeople returns a table's columns as a terminal shows them: without the empty ones, and in the manual's words.
func forPeople[T any](columns []Column[T], rows []T) (shown []Column[T]) {
	for _, c := range columns {
		if c.AtTerminal != nil {
			c.Cell = c.AtTerminal
		}
		isFilled := func(row T) bool { return Visible(c.Cell(row)) != Visible("") }
		if len(rows) > 0 && !slices.ContainsFunc(rows, isFilled) {
			continue
		}
		if c.Title == "EVERY" { // an anchor sets the day of the reset, and does not delay the limit
			cadence := c.Cell
			c.Cell = func(row T) string { return strings.Replace(cadence(row), " from ", ", aligned to ", 1) }
		}
		word := manualsWords[c.Title]
		isTaken := slices.ContainsFunc(columns, func(other Column[T]) bool { return other.Title == word })
		if !isTaken {
			c.Title = cmp.Or(word, c.Title)
		}
		shown = append(shown, c)
	}
	return shown
}
