package bill

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/bursar-dev/bursar/internal/message"
)

// maxTableCells bounds the cells up to the last value of each row, because even an empty cell takes memory.
const maxTableCells = 3_000_000

// Table is a spreadsheet that is no bill, such as a list of people.
type Table struct {
	Headings []string
	Line     int // of the headings
	Rows     []TableRow
	Notes    []string // for a person: what was skipped

	cells int // of all rows
}

// TableRow has the cells of one row up to its last value, without spaces around them.
type TableRow struct {
	Line  int
	Cells []string
}

// TableOptions say which table of a file is read.
type TableOptions struct {
	// Key has the headings that one required column may have. The first row with one of them is the header.
	Key      []string
	MaxBytes int // that the file expands to; a merged cell counts in each of its rows
	MaxRows  int

	// IsKey, if set, says which headings that column may have. Key then only names it in errors.
	IsKey func(heading string) bool
}

// Column returns the index of the column with the first of some headings that the table has, in any case and
// punctuation, or -1. Errors: *FormatError, if two columns have that heading.
func (t *Table) Column(headings ...string) (int, error) {
	folded := newHeader(t.Headings, t.Line, 0).folded
	for _, name := range headings {
		i := slices.Index(folded, fold(name))
		if i >= 0 && slices.Contains(folded[i+1:], folded[i]) {
			return -1, &FormatError{Line: t.Line, Why: fmt.Sprintf("Two columns are called %s. Rename one.", shown(t.Headings[i]))}
		}
		if i >= 0 {
			return i, nil
		}
	}
	return -1, nil
}

// IsTotal reports whether a cell says that its row is a sum below the table.
func IsTotal(cell string) bool { return totalLabel.MatchString(cell) }

// formulaError matches what Excel, LibreOffice and Google Sheets show for a formula that has failed.
var formulaError = regexp.MustCompile(`^(#[A-Z][A-Z/0_]*[!?]|#N/A|Err:\d+)$`)

// LacksValue reports whether a cell is a formula that has failed, or that was saved without its value.
func LacksValue(cell string) bool { return cell == uncalculated || formulaError.MatchString(cell) }

// ReadTable reads a file in any form that Read takes. It skips titles, empty rows and repeated headers. Errors:
// *FormatError, and those of in.
func ReadTable(in io.Reader, o TableOptions) (*Table, error) {
	r, notes, err := openFile(in, &Options{MaxBytes: o.MaxBytes, IfTooLarge: "Split it into smaller files."}, func(r *reader, text io.Reader) error {
		_, err := r.openText(text, o.hasKey)
		return err
	})
	if err != nil {
		return nil, err
	}
	t := &Table{Headings: r.h.names, Line: r.h.line, Notes: notes}
	for {
		switch err := r.next(); {
		case errors.Is(err, io.EOF):
			if err := t.fillMerged(r.sheet, r.allowance); err != nil {
				return nil, err
			}
			return t, nil
		case err != nil:
			return nil, err
		case r.isEmpty(), r.repeatsHeader():
			continue
		case r.epoch == 0 && r.h.isExceededBy(r.rec):
			return nil, &FormatError{Line: r.line, Why: fmt.Sprintf("The row has more cells than the header, which has %d. Put quotes around any cell that contains %q.", len(t.Headings), r.h.comma)}
		case len(t.Rows) == o.MaxRows:
			return nil, &FormatError{Line: r.line, Why: fmt.Sprintf("The table has more than %d rows. Split it into smaller files.", o.MaxRows)}
		}
		row := TableRow{Line: r.line}
		// From the right, so that the row grows only once.
		for column, cell := range slices.Backward(r.rec[:min(len(r.rec), len(t.Headings))]) {
			if err := t.put(&row, column, r.shownText(cell)); err != nil {
				return nil, err
			}
		}
		t.Rows = append(t.Rows, row)
	}
}

// put gives a cell its text, if there is any. Errors: *FormatError.
func (t *Table) put(row *TableRow, column int, text string) error {
	if text == "" {
		return nil
	}
	missing := max(0, column+1-len(row.Cells))
	t.cells += missing
	if t.cells > maxTableCells {
		return &FormatError{Line: row.Line, Why: fmt.Sprintf("The table has more than %d cells. Delete the columns that are not needed.", maxTableCells)}
	}
	row.Cells = append(row.Cells, make([]string, missing)...)
	row.Cells[column] = text
	return nil
}

// fillMerged gives each row of a workbook's merged cells the text that a spreadsheet shows beside it.
func (t *Table) fillMerged(sheet *sheetText, a *allowance) error {
	if sheet == nil {
		return nil
	}
	for _, cells := range sheet.merged {
		if err := t.fillDown(cells, a); err != nil {
			return err
		}
	}
	return nil
}

// fillDown gives the cells of a range such as B2:B9 the text of the first. Errors: *FormatError.
func (t *Table) fillDown(cells string, a *allowance) error {
	lineOf := func(place string) int {
		line, _ := strconv.Atoi(strings.TrimLeft(place, "ABCDEFGHIJKLMNOPQRSTUVWXYZ")) // no row has the line 0
		return line
	}
	first, last, _ := strings.Cut(cells, ":")
	column := columnOf(first)
	top, found := slices.BinarySearchFunc(t.Rows, lineOf(first), func(r TableRow, line int) int { return r.Line - line })
	if !found || t.Rows[top].Cell(column) == "" {
		return nil
	}
	text, lastLine := t.Rows[top].Cells[column], lineOf(last)
	for i := top + 1; i < len(t.Rows) && t.Rows[i].Line <= lastLine; i++ {
		if err := a.spend(len(text)); err != nil {
			return &FormatError{Why: fmt.Sprintf("The merged cells %s make the file too large, because their value is copied to each of their rows. Unmerge them. %v", shown(cells), err)}
		}
		if err := t.put(&t.Rows[i], column, text); err != nil {
			return err
		}
	}
	return nil
}

// Cell returns the cell in a column. It is empty for the column -1, and beyond the end of a short row.
func (r TableRow) Cell(column int) string {
	if column < 0 || column >= len(r.Cells) {
		return ""
	}
	return r.Cells[column]
}

// shownText returns a cell as a spreadsheet shows it. An amount keeps its currency, so that it is not taken for dollars.
func (r *reader) shownText(cell string) string {
	value, currency := r.unmarked(cell)
	return strings.TrimSpace(value + " " + currency)
}

// unmarked returns a cell without the markers that a workbook's numbers get, and the currency of its format.
func (r *reader) unmarked(cell string) (value, currency string) {
	if r.epoch == 0 { // not a workbook
		return cell, ""
	}
	if number, code, ok := strings.Cut(cell, cellCurrency); ok && isoCode.MatchString(code) {
		cell, currency = number, code
	}
	number, isMarked := strings.CutSuffix(cell, cellExponent)
	isFraction := strings.Trim(number, "-0123456789") == "."
	if isMarked && isFraction {
		return number, currency
	}
	return cell, currency
}

// hasKey refuses a row that is not the header.
func (o *TableOptions) hasKey(h *header) error {
	isKey := o.IsKey
	if isKey == nil {
		isKey = func(name string) bool {
			return slices.ContainsFunc(o.Key, func(key string) bool { return fold(key) == fold(name) })
		}
	}
	for _, name := range h.names {
		if hasOtherDelimiter := strings.ContainsAny(name, ",;\t|"); !hasOtherDelimiter && isKey(name) {
			return nil
		}
	}
	return message.New("There is no column %q. The file has %s.", o.Key[0], listed(h.names))
}

// HeadingAbove returns the heading over the first cell near the top of a file that isValue accepts, or "". The header is
// the first of the fullest rows above that cell. A single column without a header gives the cell itself.
func HeadingAbove(in io.Reader, maxBytes int, isValue func(cell string) bool) (heading string) {
	var above, previous header
	filled := func(h *header) int {
		return len(slices.DeleteFunc(slices.Clone(h.names), func(name string) bool { return name == "" }))
	}
	hasValue := func(row *header) error {
		if beginsAnew := row.comma != previous.comma || row.line <= previous.line; beginsAnew {
			above = header{}
		}
		previous = *row
		switch column := slices.IndexFunc(row.names, isValue); {
		case column < 0:
			if filled(row) > filled(&above) {
				above = *row
			}
		case column < len(above.names):
			heading = above.names[column]
		case filled(row) == 1:
			heading = row.names[column]
		}
		if heading == "" {
			return errors.New("has no such cell")
		}
		return nil
	}
	_, _, _ = openFile(in, &Options{MaxBytes: maxBytes}, func(r *reader, text io.Reader) error { // ReadTable says what is wrong
		_, err := r.openText(text, hasValue)
		return err
	})
	return heading
}
