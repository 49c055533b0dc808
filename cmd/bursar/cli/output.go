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

	"github.com/bursar-dev/bursar/client"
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

// WriteTable writes rows as an aligned table. It escapes control characters, so that data cannot control the terminal.
func WriteTable[T any](w io.Writer, columns []Column[T], rows []T) error {
	columns = slices.DeleteFunc(slices.Clone(columns), func(c Column[T]) bool {
		return c.Optional && !slices.ContainsFunc(rows, func(row T) bool { return c.Cell(row) != "" })
	})
	if node.IsTerminal(w) { // Piped output keeps its columns and titles, because scripts parse it.
		columns = forPeople(columns, rows)
	}
	cells := make([][]string, len(rows)+1)
	for _, c := range columns {
		cells[0] = append(cells[0], c.Title)
	}
	for i, row := range rows {
		for _, c := range columns {
			cells[i+1] = append(cells[i+1], Visible(c.Cell(row)))
		}
	}
	for j, c := range columns {
		if c.Number {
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

// Printer prints API responses of type T in the format that --output selects: JSON, or a table with rows of type R. The
// methods take an error too, so that the results of an API call can be passed directly.
type Printer[T, R any] struct {
	s       *Conn
	columns []Column[R]
	row     func(T) R
}

// Table returns a Printer that uses each API response directly as a table row.
func Table[T any](s *Conn, columns []Column[T]) Printer[T, T] {
	return TableOf(s, columns, func(t T) T { return t })
}

// TableOf returns a Printer that converts each API response to a table row with the row function.
func TableOf[T, R any](s *Conn, columns []Column[R], row func(T) R) Printer[T, R] {
	return Printer[T, R]{s, columns, row}
}

// One prints a single API response, or returns err if the call failed.
func (p Printer[T, R]) One(answer T, err error) error {
	if err != nil {
		return err
	}
	if p.s.Format == OutputJSON {
		return WriteJSON(p.s.Out, answer)
	}
	return WriteTable(p.s.Out, InZone(p.s, p.columns), []R{p.row(answer)})
}

// List prints a list of API responses, or returns err if the call failed.
func (p Printer[T, R]) List(answers []T, err error) error {
	if err != nil {
		return err
	}
	if p.s.Format == OutputJSON {
		if answers == nil {
			answers = []T{}
		}
		return WriteJSON(p.s.Out, client.List[T]{Items: answers})
	}
	return WriteTable(p.s.Out, InZone(p.s, p.columns), Mapped(answers, p.row))
}

// All fetches every page of a list and prints the items.
func (p Printer[T, R]) All(pages iter.Seq2[T, error]) error { return p.List(client.Collect(pages)) }

// UpTo prints at most limit items, or all items if limit is 0. It tells the user if the list was truncated.
func (p Printer[T, R]) UpTo(pages iter.Seq2[T, error], limit int) error {
	answers, cut, err := FirstOf(p.s, pages, limit)
	return p.Part(answers, cut, err)
}

// Part is like List, but marks JSON output as truncated if the items are only the start of a longer list.
func (p Printer[T, R]) Part(answers []T, truncated bool, err error) error {
	if !truncated || p.s.Format != OutputJSON {
		return p.List(answers, err)
	}
	return WriteJSON(p.s.Out, struct {
		client.List[T]
		Truncated bool `json:"truncated"`
	}{client.List[T]{Items: answers}, true})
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

// FirstOf collects up to limit items, or all if limit is 0. If more items exist, it prints a note and sets truncated.
func FirstOf[T any](s *Conn, pages iter.Seq2[T, error], limit int) (items []T, truncated bool, err error) {
	if limit <= 0 {
		items, err = client.Collect(pages)
		return items, false, err
	}
	if items, err = First(pages, limit+1); len(items) <= limit {
		return items, false, err
	}
	fmt.Fprintf(s.Warnings, "note: there are more rows than the %d shown; --limit 0 shows all\n", limit)
	return items[:limit], true, nil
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
