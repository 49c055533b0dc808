package ctl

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
func forPeople[T any](columns []column[T], rows []T) (shown []column[T]) {
	for _, c := range columns {
		if c.atTerminal != nil {
			c.cell = c.atTerminal
		}
		isFilled := func(row T) bool { return visible(c.cell(row)) != visible("") }
		if len(rows) > 0 && !slices.ContainsFunc(rows, isFilled) {
			continue
		}
		if c.title == "EVERY" { // an anchor sets the day of the reset, and does not delay the limit
			cadence := c.cell
			c.cell = func(row T) string { return strings.Replace(cadence(row), " from ", ", aligned to ", 1) }
		}
		word := manualsWords[c.title]
		isTaken := slices.ContainsFunc(columns, func(other column[T]) bool { return other.title == word })
		if !isTaken {
			c.title = cmp.Or(word, c.title)
		}
		shown = append(shown, c)
	}
	return shown
}
