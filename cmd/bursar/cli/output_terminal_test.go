package cli

import (
	"io"
	"slices"
	"strings"
	"testing"
)

func TestOnlyATerminalsTableIsTrimmed(t *testing.T) {
	columns := []Column[string]{
		{Title: "CAPABILITY", Cell: func(row string) string { return row }},
		{Title: "SCOPE", Cell: func(string) string { return "" }},
	}
	rows := []string{"", "usd"}
	titles := Mapped(forPeople(fillColumns(io.Discard, columns, rows)), func(c filledColumn) string { return c.title })
	if !slices.Equal(titles, []string{"METRIC"}) {
		t.Errorf("a terminal shows %v", titles)
	}
	var piped strings.Builder
	if err := WriteTable(&piped, columns, rows); err != nil || !strings.HasPrefix(piped.String(), "CAPABILITY  SCOPE\n") {
		t.Errorf("a pipe gets %q, %v", &piped, err)
	}
}
