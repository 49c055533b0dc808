package ctl

import (
	"slices"
	"strings"
	"testing"
)

func TestOnlyATerminalsTableIsTrimmed(t *testing.T) {
	columns := []column[string]{
		{title: "CAPABILITY", cell: func(row string) string { return row }},
		{title: "SCOPE", cell: func(string) string { return "" }},
	}
	rows := []string{"", "usd"}
	titles := mapped(forPeople(columns, rows), func(c column[string]) string { return c.title })
	if !slices.Equal(titles, []string{"METRIC"}) {
		t.Errorf("a terminal shows %v", titles)
	}
	var piped strings.Builder
	if err := writeTable(&piped, columns, rows); err != nil || !strings.HasPrefix(piped.String(), "CAPABILITY  SCOPE\n") {
		t.Errorf("a pipe gets %q, %v", &piped, err)
	}
}
