package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/bursar-dev/bursar/cmd/bursar/node"
)

// These constants are the values of --output. JSON output is in the API's format, with amounts in the smallest unit.
const (
	OutputTable  = "table"
	OutputJSON   = "json"
	OutputCSV    = "csv"
	OutputNDJSON = "ndjson"
)

// Column describes one column of a table whose rows have the type T.
type Column[T any] struct {
	Title  string
	Cell   func(T) string
	Number bool // Number is true if the column is aligned to the right.

	Optional   bool           // Optional is true if the column is omitted when every cell is empty.
	AtTerminal func(T) string // AtTerminal, if not nil, replaces Cell at a terminal. Scripts still get Cell.
}

// The generic functions of this file are compiled anew for each type of row, so they leave the work to functions that
// are not generic. The directive go:noinline keeps the compiler from making more copies.

// WriteTable writes rows as an aligned table. It escapes control characters, so that data cannot control the terminal.
func WriteTable[T any](w io.Writer, columns []Column[T], rows []T) error {
	return writeColumns(w, fillColumns(w, columns, rows), len(rows))
}

// WriteTableInZone is like WriteTable, but shows times in the time zone of the command's account.
func WriteTableInZone[T any](s *Conn, columns []Column[T], rows []T) error {
	return writeColumns(s.Out, inZone(s, fillColumns(s.Out, columns, rows)), len(rows))
}

// filledColumn is a Column together with the text of its cells.
type filledColumn struct {
	title            string
	number, optional bool
	cells            []string
	terminalCells    []string // terminalCells is nil unless Column.AtTerminal applies.
}

// fillColumns computes the cells of a table that will be written to w.
//
//go:noinline
func fillColumns[T any](w io.Writer, columns []Column[T], rows []T) []filledColumn {
	atTerminal := node.IsTerminal(w)
	filled := make([]filledColumn, len(columns))
	for i, c := range columns {
		filled[i] = filledColumn{title: c.Title, number: c.Number, optional: c.Optional}
		filled[i].cells = Mapped(rows, c.Cell)
		if atTerminal && c.AtTerminal != nil {
			filled[i].terminalCells = Mapped(rows, c.AtTerminal)
		}
	}
	return filled
}

// writeColumns writes a table with the given number of rows.
func writeColumns(w io.Writer, columns []filledColumn, rows int) error {
	columns = slices.DeleteFunc(columns, func(c filledColumn) bool {
		return c.optional && !slices.ContainsFunc(c.cells, func(cell string) bool { return cell != "" })
	})
	if node.IsTerminal(w) { // Piped output keeps its columns and titles, because scripts parse it.
		columns = forPeople(columns)
	}
	cells := make([][]string, rows+1)
	for j, c := range columns {
		cells[0] = append(cells[0], c.title)
		for i, cell := range c.cells {
			cells[i+1] = append(cells[i+1], Visible(cell))
		}
		if c.number {
			alignRight(cells, j)
		}
	}
	tw := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, line := range cells {
		fmt.Fprintln(tw, strings.Join(line, "\t"))
	}
	return tw.Flush()
}

func alignRight(cells [][]string, column int) {
	width := 0
	for _, line := range cells {
		width = max(width, utf8.RuneCountInString(line[column]))
	}
	for _, line := range cells {
		line[column] = strings.Repeat(" ", width-utf8.RuneCountInString(line[column])) + line[column]
	}
}

// WriteJSON writes a value as indented JSON.
func WriteJSON(w io.Writer, v any) error {
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	e.SetEscapeHTML(false)
	return e.Encode(v)
}

// Printer prints API responses of type T in the format that --output selects: JSON, or a table. Its functions take an
// error too, so that the results of an API call can be passed directly. They return that error if it is not nil.
//
// The functions are fields, because the compiler makes four copies of each method for each type.
type Printer[T any] struct {
	// One prints a single API response.
	One func(answer T, err error) error
	// List prints a list of API responses.
	List func(answers []T, err error) error
	// Part is like List, but marks JSON output as truncated if the items are only the start of a longer list.
	Part func(answers []T, truncated bool, err error) error
	// All fetches every page of a list and prints the items.
	All func(pages iter.Seq2[T, error]) error
	// UpTo prints at most limit items, or all items if limit is 0. It tells the user if the list was truncated.
	UpTo func(pages iter.Seq2[T, error], limit int) error
}

// Table returns a Printer that uses each API response directly as a table row.
//
//go:noinline
func Table[T any](s *Conn, columns []Column[T]) Printer[T] {
	return newPrinter(s, func(answers []T) error { return WriteTableInZone(s, columns, answers) })
}

// TableOf returns a Printer that converts each API response to a table row with the row function.
//
//go:noinline
func TableOf[T, R any](s *Conn, columns []Column[R], row func(T) R) Printer[T] {
	return newPrinter(s, func(answers []T) error { return WriteTableInZone(s, columns, Mapped(answers, row)) })
}

//go:noinline
func newPrinter[T any](s *Conn, writeTable func([]T) error) Printer[T] {
	p := new(Printer[T])
	p.One = func(answer T, err error) error {
		if err == nil && s.Format == OutputJSON {
			return WriteJSON(s.Out, answer)
		}
		return p.List([]T{answer}, err)
	}
	p.Part = func(answers []T, truncated bool, err error) error {
		switch {
		case err != nil:
			return err
		case s.Format != OutputJSON:
			return writeTable(answers)
		case answers == nil:
			answers = []T{}
		}
		return WriteJSON(s.Out, printedList{Items: answers, Truncated: truncated})
	}
	p.List = func(answers []T, err error) error { return p.Part(answers, false, err) }
	p.UpTo = func(pages iter.Seq2[T, error], limit int) error { return p.Part(FirstOf(s, pages, limit)) }
	p.All = func(pages iter.Seq2[T, error]) error { return p.UpTo(pages, 0) }
	return *p
}

// printedList is the JSON output of a list. It has the fields of client.List, and Next is always null.
type printedList struct {
	Items     any     `json:"items"`
	Next      *string `json:"next"`
	Truncated bool    `json:"truncated,omitempty"`
}

// FirstOf collects up to limit items, or all if limit is 0. If more items exist, it prints a note and sets truncated.
//
//go:noinline
func FirstOf[T any](s *Conn, pages iter.Seq2[T, error], limit int) (items []T, truncated bool, err error) {
	for item, err := range pages {
		if err != nil {
			return nil, false, err
		}
		if limit > 0 && len(items) == limit {
			noteMoreRows(s, limit)
			return items, true, nil
		}
		items = append(items, item)
	}
	return items, false, nil
}

//go:noinline
func noteMoreRows(s *Conn, shown int) {
	fmt.Fprintf(s.Warnings, "note: there are more rows than the %d shown; --limit 0 shows all\n", shown)
}

// First collects up to limit items from a sequence, or all items if limit is 0.
func First[T any](seq iter.Seq2[T, error], limit int) ([]T, error) {
	var items []T
	for item, err := range seq {
		if err != nil {
			return nil, err
		}
		if items = append(items, item); len(items) == limit {
			break
		}
	}
	return items, nil
}

// These constants are the default and maximum row counts for lists of recent items, which the API does not paginate.
const (
	usualRecent = 100
	maxRecent   = 1_000
)

// RecentOf reads up to limit items of a list that nodes keep in memory, and prints a note if the list is truncated. A
// list of maxRecent items counts as truncated, because the API does not say whether more items exist.
func RecentOf[T any](s *Conn, limit int, read func(limit int) ([]T, error)) (items []T, truncated bool, err error) {
	if limit <= 0 {
		limit = usualRecent
	}
	items, err = read(max(limit, min(limit+1, maxRecent)))
	switch {
	case len(items) > limit:
		fmt.Fprintf(s.Warnings, "note: there are more rows than the %d shown; raise --limit to see more, up to %d\n",
			limit, maxRecent)
	case len(items) == maxRecent:
		fmt.Fprintf(s.Warnings,
			"note: there may be more rows than the %d shown; use --code to narrow the list\n", limit)
	default:
		return items, false, err
	}
	return items[:limit], true, nil
}

// Mapped returns the results of applying a function to each element of a slice.
//
//go:noinline
func Mapped[S, T any](from []S, f func(S) T) []T {
	out := make([]T, len(from))
	for i, v := range from {
		out[i] = f(v)
	}
	return out
}

// Visible escapes the unprintable characters of a string. It returns a dash for an empty string.
func Visible(s string) string {
	if s == "" {
		return "-"
	}
	if strings.IndexFunc(s, func(r rune) bool { return !unicode.IsPrint(r) }) < 0 {
		return s
	}
	quoted := strconv.Quote(s)
	return quoted[1 : len(quoted)-1]
}

// TextOf dereferences a string pointer, and returns "" for nil.
func TextOf(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// YesNo formats a boolean as "yes" or "no".
func YesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// FormatTime formats a time as RFC 3339 in UTC. It returns "" for a nil or zero time.
func FormatTime(t *time.Time) string {
	if t == nil || t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339)
}

// Count formats a number with a singular or plural noun, such as "1 entry" or "2 entries".
func Count[N int | int64 | uint64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	stem, endsInY := strings.CutSuffix(noun, "y")
	followsConsonant := strings.TrimRight(stem, "aeiou") == stem
	if endsInY && followsConsonant {
		noun = stem + "ie"
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
