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
func forPeople[T any](columns []Column[T], rows []T) (shown []Column[T]) {
	for _, c := range columns {
		if c.AtTerminal != nil {
			c.Cell = c.AtTerminal
		}
		isFilled := func(row T) bool { return Visible(c.Cell(row)) != Visible("") }
		if len(rows) > 0 && !slices.ContainsFunc(rows, isFilled) {
			continue
		}
		// Reword a period such as "month from DATE": the date only aligns the resets, and does not delay the limit.
		if c.Title == "EVERY" {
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
