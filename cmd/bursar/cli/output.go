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

// The values of --output. JSON is the API's own: amounts in the smallest unit.
const (
	OutputTable  = "table"
	OutputJSON   = "json"
	OutputCSV    = "csv"
	OutputNDJSON = "ndjson"
)

// Column is one column of a table of T.
type Column[T any] struct {
	Title  string
	Cell   func(T) string
	Number bool // aligned right

	Optional   bool           // left out if all its cells are empty
	AtTerminal func(T) string // replaces cell, which scripts may read; may be nil
}

// WriteTable writes rows under their titles, aligned with spaces. It escapes control characters, so
// data cannot control the terminal.
func WriteTable[T any](w io.Writer, columns []Column[T], rows []T) error {
	columns = slices.DeleteFunc(slices.Clone(columns), func(c Column[T]) bool {
		return c.Optional && !slices.ContainsFunc(rows, func(row T) bool { return c.Cell(row) != "" })
	})
	if node.IsTerminal(w) { // scripts read the others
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

func alignRight(cells [][]string, j int) {
	width := 0
	for _, line := range cells {
		width = max(width, utf8.RuneCountInString(line[j]))
	}
	for _, line := range cells {
		line[j] = strings.Repeat(" ", width-utf8.RuneCountInString(line[j])) + line[j]
	}
}

// Visible escapes characters that are not printable. It returns a dash for an empty text.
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

// WriteJSON writes v indented.
func WriteJSON(w io.Writer, v any) error {
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	e.SetEscapeHTML(false)
	return e.Encode(v)
}

// Printer prints an answer in the chosen format: the API's JSON, or rows of a table. Its methods
// take a call's results directly.
type Printer[T, R any] struct {
	s       *Conn
	columns []Column[R]
	row     func(T) R
}

// Table prints answers that are rows themselves.
func Table[T any](s *Conn, columns []Column[T]) Printer[T, T] {
	return TableOf(s, columns, func(t T) T { return t })
}

// TableOf prints answers that row turns into rows.
func TableOf[T, R any](s *Conn, columns []Column[R], row func(T) R) Printer[T, R] {
	return Printer[T, R]{s, columns, row}
}

// One prints one object.
func (p Printer[T, R]) One(answer T, err error) error {
	if err != nil {
		return err
	}
	if p.s.Format == OutputJSON {
		return WriteJSON(p.s.Out, answer)
	}
	return WriteTable(p.s.Out, InZone(p.s, p.columns), []R{p.row(answer)})
}

// List prints several.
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

// UpTo prints at most limit items, or all if limit is 0. A list that is cut says so.
func (p Printer[T, R]) UpTo(pages iter.Seq2[T, error], limit int) error {
	answers, cut, err := FirstOf(p.s, pages, limit)
	return p.Part(answers, cut, err)
}

// Part is list for answers that may be only the first.
func (p Printer[T, R]) Part(answers []T, cut bool, err error) error {
	if !cut || p.s.Format != OutputJSON {
		return p.List(answers, err)
	}
	return WriteJSON(p.s.Out, struct {
		client.List[T]
		Truncated bool `json:"truncated"`
	}{client.List[T]{Items: answers}, true})
}

// FirstOf is first, but also reports whether there are more, and tells the user so.
func FirstOf[T any](s *Conn, pages iter.Seq2[T, error], limit int) (items []T, cut bool, err error) {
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

// The rows of a list that has no pages, because nodes keep it in memory.
const (
	usualRecent = 100
	maxRecent   = 1_000
)

// RecentOf is FirstOf for such a list. The API does not say whether there are more than maxRecent.
func RecentOf[T any](s *Conn, limit int, read func(limit int) ([]T, error)) (items []T, cut bool, err error) {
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

// All prints a list to its last page.
func (p Printer[T, R]) All(pages iter.Seq2[T, error]) error { return p.List(client.Collect(pages)) }

func Mapped[S, T any](from []S, f func(S) T) []T {
	out := make([]T, len(from))
	for i, v := range from {
		out[i] = f(v)
	}
	return out
}

func TextOf(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

func YesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

func FormatTime(t *time.Time) string {
	if t == nil || t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339)
}

// Count writes a number with its noun, such as "1 entry" or "2 entries".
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
