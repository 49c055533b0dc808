package bill

import (
	"archive/zip"
	"bufio"
	"bytes"
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
)

// Bounds of an .xlsx file (ECMA-376). The file and its strings are in memory; a sheet is streamed.
const (
	maxWorkbookBytes = 64 << 20
	maxPartBytes     = 128 << 20 // unpacked, of a part that is kept
	maxSheetBytes    = 2 << 30   // unpacked
	maxStyleBytes    = 32 << 20  // unpacked
	maxStrings       = 4 << 20
	maxStyles        = 1 << 17 // twice what Excel allows
	maxSheets        = 50      // that are searched for a bill
	maxSheetRows     = 1 << 20
)

const (
	zipMagic = "PK\x03\x04"
	// cellExponent ends a fraction that is a cell's value. Its point is a decimal point in any locale.
	cellExponent = "e0"
	widestRange  = "XFD1048576:XFD1048576"
	// uncalculated is the text of a formula that was saved without its value.
	uncalculated = "a formula that was never calculated"
)

type workbook struct {
	zip     *zip.Reader
	folder  string // of the main part, from which links lead to the others
	sheets  []worksheet
	strings []string
	left    uint64 // bytes that may still be unpacked
	epoch   int    // year from which it counts days

	currencies map[string]string // other than USD, by the index of a cell's style
}

type worksheet struct{ name, part string }

func unreadable(err error) error {
	return &FormatError{Why: fmt.Sprintf("The file is not a readable .xlsx workbook (%v). Unpack it if it is a ZIP file, or save it as CSV.", err)}
}

// openSheet returns a reader of the first visible sheet in which open finds a header.
func openSheet(in io.Reader, o *Options, a *allowance, open func(*reader, io.Reader) error) (_ *reader, notes []string, _ error) {
	w, err := openWorkbook(in, cmp.Or(uint64(o.MaxBytes), 2*maxSheetBytes))
	if err != nil {
		return nil, nil, unreadable(err)
	}
	var first error
	for _, sheet := range w.sheets[:min(len(w.sheets), maxSheets)] {
		cells, err := w.open(sheet.part, maxSheetBytes)
		if err != nil {
			return nil, nil, unreadable(err)
		}
		text := &sheetText{w: w, xml: cells}
		r := &reader{o: o, allowance: a, epoch: w.epoch, sheet: text}
		switch err := open(r, text); {
		case err == nil:
		case r.h != nil, errors.Is(err, a.exceeded), text.err != nil && !errors.Is(text.err, io.EOF):
			return nil, nil, err
		default: // no header
			first = cmp.Or(first, err)
			continue
		}
		if len(w.sheets) > 1 {
			notes = append(notes, fmt.Sprintf("Only the sheet %s was read, of %d sheets in the file.", shown(sheet.name), len(w.sheets)))
		}
		return r, notes, nil
	}
	return nil, nil, first
}

func openWorkbook(in io.Reader, unpacked uint64) (*workbook, error) {
	data, err := io.ReadAll(io.LimitReader(in, maxWorkbookBytes+1))
	if err != nil {
		return nil, err
	}
	if len(data) > maxWorkbookBytes {
		return nil, fmt.Errorf("it is larger than %d MiB", maxWorkbookBytes>>20)
	}
	w := &workbook{epoch: 1900, left: unpacked}
	if w.zip, err = zip.NewReader(bytes.NewReader(data), int64(len(data))); err != nil {
		return nil, err
	}
	var book struct {
		Properties struct {
			Date1904 bool `xml:"date1904,attr"`
		} `xml:"workbookPr"`
		Sheets []struct {
			Name  string `xml:"name,attr"`
			State string `xml:"state,attr"`
			ID    string `xml:"id,attr"`
		} `xml:"sheets>sheet"`
	}
	var links relationships
	main := w.mainPart()
	w.folder = path.Dir(main)
	if err := w.decode(main, &book); err != nil {
		return nil, err
	}
	if err := w.decode("_rels/"+path.Base(main)+".rels", &links); err != nil {
		return nil, err
	}
	parts := map[string]string{}
	for _, l := range links.All {
		parts[l.ID] = l.Target
		if strings.HasSuffix(l.Type, "/styles") && w.currencies == nil {
			if err := w.readStyles(l.Target); err != nil {
				return nil, err
			}
		}
		if strings.HasSuffix(l.Type, "/sharedStrings") && w.strings == nil {
			if err := w.readStrings(l.Target); err != nil {
				return nil, err
			}
		}
	}
	for _, s := range book.Sheets {
		if s.State == "" || s.State == "visible" {
			w.sheets = append(w.sheets, worksheet{s.Name, parts[s.ID]})
		}
	}
	if book.Properties.Date1904 {
		w.epoch = 1904
	}
	if len(w.sheets) == 0 {
		return nil, errors.New("it has no sheet")
	}
	return w, nil
}

// relationships are the links of a part to others.
type relationships struct {
	All []struct {
		ID     string `xml:"Id,attr"`
		Type   string `xml:"Type,attr"`
		Target string `xml:"Target,attr"`
	} `xml:"Relationship"`
}

// mainPart returns the path of the part that lists the sheets.
func (w *workbook) mainPart() string {
	var links relationships
	_ = w.decode("/_rels/.rels", &links) // without them, it is where Excel puts it
	for _, l := range links.All {
		if strings.HasSuffix(l.Type, "/officeDocument") {
			return partPath("/", l.Target)
		}
	}
	return "/xl/workbook.xml"
}

// partPath returns the absolute path of a part. Some programs on Windows write backslashes.
func partPath(folder, name string) string {
	name = strings.ReplaceAll(name, `\`, "/")
	if path.IsAbs(name) {
		return name
	}
	return path.Join(folder, name)
}

// open opens a part. Package zip refuses one that has more bytes than it declares.
func (w *workbook) open(name string, limit uint64) (*elements, error) {
	name = partPath(w.folder, name)
	i := slices.IndexFunc(w.zip.File, func(f *zip.File) bool { return strings.EqualFold(partPath("/", f.Name), name) })
	switch limit = min(limit, w.left); {
	case i < 0:
		return nil, fmt.Errorf("it has no %s", shown(name[1:]))
	case w.zip.File[i].UncompressedSize64 > limit:
		return nil, fmt.Errorf("%s is larger than %d MiB", shown(name[1:]), limit>>20)
	}
	w.left -= w.zip.File[i].UncompressedSize64
	part, err := w.zip.File[i].Open()
	if err != nil {
		return nil, err
	}
	return newElements(part), nil
}

func (w *workbook) decode(name string, v any) error {
	part, err := w.open(name, maxRecord)
	if err != nil {
		return err
	}
	return part.Decode(v)
}

// richText is a string, whole or in runs of one font each.
type richText struct {
	Text string   `xml:"t"`
	Runs []string `xml:"r>t"`
}

func (t *richText) String() string { return unescaped(t.Text + strings.Join(t.Runs, "")) }

// escapes matches UTF-16 code units as a workbook writes those that XML cannot carry (ECMA-376, ST_Xstring).
var escapes = regexp.MustCompile(`(_x[0-9A-Fa-f]{4}_)+`)

// unescaped returns a text as its cell shows it. Control characters become spaces, as line breaks do.
func unescaped(text string) string {
	if !strings.Contains(text, "_x") {
		return text
	}
	return escapes.ReplaceAllStringFunc(text, func(run string) string {
		var units []uint16
		for escape := range slices.Chunk([]byte(run), len("_x000D_")) {
			unit, _ := strconv.ParseUint(string(escape[2:6]), 16, 16) // the pattern has matched
			units = append(units, max(uint16(unit), ' '))
		}
		return string(utf16.Decode(units))
	})
}

func (w *workbook) readStrings(name string) error {
	w.strings = []string{} // an empty part, too, is read only once
	part, err := w.open(name, maxPartBytes)
	for err == nil && len(w.strings) <= maxStrings {
		var t richText
		if err = part.next(&t, "si"); err == nil {
			w.strings = append(w.strings, t.String())
		}
	}
	switch {
	case errors.Is(err, io.EOF):
		return nil
	case err == nil:
		return fmt.Errorf("it has more than %d texts", maxStrings)
	}
	return err
}

type sheetCell struct {
	Place   string    `xml:"r,attr"`
	Type    string    `xml:"t,attr"`
	Style   string    `xml:"s,attr"`
	Value   string    `xml:"v"`
	Formula *struct{} `xml:"f"`
	Inline  richText  `xml:"is"`
}

func (w *workbook) text(c *sheetCell) (string, error) {
	switch {
	case c.Type == "inlineStr":
		return c.Inline.String(), nil
	case c.Type == "str":
		return unescaped(c.Value), nil
	case c.Type == "s" && c.Value != "":
		i, err := strconv.Atoi(c.Value)
		if err != nil || i < 0 || i >= len(w.strings) {
			return "", fmt.Errorf("the text of cell %s is missing", shown(c.Place))
		}
		return w.strings[i], nil
	case c.Formula != nil && c.Value == "":
		return uncalculated, nil
	case (c.Type == "" || c.Type == "n") && strings.ContainsAny(c.Value, ".eE"):
		// The cell holds a double, and Excel writes 0.1 as 0.10000000000000001.
		if f, err := strconv.ParseFloat(c.Value, 64); err == nil {
			text := strconv.FormatFloat(f, 'f', -1, 64)
			if strings.Contains(text, ".") {
				text += cellExponent
			}
			return text, nil
		}
	}
	return c.Value, nil
}

// sheetText reads as the CSV of a sheet, with a line for each row.
type sheetText struct {
	w     *workbook
	xml   *elements
	line  int
	ready bytes.Buffer
	out   *bufio.Writer
	err   error

	merged []string // ranges of cells, such as B2:B9
}

func (s *sheetText) Read(p []byte) (int, error) {
	for s.ready.Len() == 0 && s.err == nil {
		if s.err = s.row(); s.err != nil && !errors.Is(s.err, io.EOF) {
			s.err = unreadable(fmt.Errorf("after row %d: %w", s.line, s.err))
		}
	}
	if s.ready.Len() == 0 {
		return 0, s.err
	}
	return s.ready.Read(p)
}

func (s *sheetText) row() error {
	var row struct {
		Number int         `xml:"r,attr"`
		Cells  []sheetCell `xml:"c"`
		Merged string      `xml:"ref,attr"` // of a mergeCell, which come after the rows
	}
	if err := s.xml.next(&row, "row", "mergeCell"); err != nil {
		return err
	}
	if row.Merged != "" {
		if len(s.merged) < maxSheetRows && len(row.Merged) <= len(widestRange) {
			s.merged = append(s.merged, row.Merged)
		}
		return nil
	}
	number := max(row.Number, s.line+1)
	if number > maxSheetRows {
		return fmt.Errorf("it has more than %d rows", maxSheetRows)
	}
	var record []string
	size := 0
	for i := range row.Cells {
		text, err := s.w.text(&row.Cells[i])
		if err != nil {
			return err
		}
		if c := &row.Cells[i]; c.Value != "" && (c.Type == "" || c.Type == "n") && s.w.currencies[c.Style] != "" {
			text += cellCurrency + s.w.currencies[c.Style]
		}
		column := max(columnOf(row.Cells[i].Place), len(record))
		if column >= maxColumns && text == "" {
			break
		}
		if size += len(text); column >= maxColumns || size > maxRecord {
			return fmt.Errorf("a row has more than %d columns or %d bytes", maxColumns, maxRecord)
		}
		record = append(append(record, make([]string, column-len(record))...), strings.ReplaceAll(text, "\n", " "))
	}
	if s.out == nil {
		s.out = bufio.NewWriter(&s.ready)
	}
	s.out.WriteString(strings.Repeat("\n", number-s.line-1))
	s.line = number
	return csv.NewWriter(s.out).WriteAll([][]string{record})
}

// columnOf returns 27 for AB12, and -1 for a cell that does not say where it is.
func columnOf(place string) int {
	n := 0
	for i := 0; i < len(place) && i < 3 && place[i] >= 'A' && place[i] <= 'Z'; i++ {
		n = n*26 + int(place[i]-'A') + 1
	}
	return n - 1
}
