package bill

import (
	"bytes"
	"encoding/csv"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/bursar-dev/bursar/internal/message"
)

// maxTitleRows is how many rows may stand above the header.
const maxTitleRows = 50

// header is the row that names the columns.
type header struct {
	names, folded []string
	fields        int // with the nameless ones at the end
	line          int
	comma         rune
	// currency is what a title row says that the bill is in.
	currency string
}

func newHeader(record []string, line int, comma rune) *header {
	h := &header{fields: len(record), line: line, comma: comma}
	named := len(record)
	for named > 0 && strings.TrimSpace(record[named-1]) == "" {
		named--
	}
	h.names, h.folded = make([]string, named), make([]string, named)
	for i, name := range record[:named] {
		h.names[i], h.folded[i] = strings.TrimSpace(name), fold(name)
	}
	return h
}

// fold leaves the letters and digits of a name, in lower case.
func fold(name string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return unicode.ToLower(r)
		}
		return -1
	}, name)
}

// find returns the column with exactly this name, or else with this name in any case and
// punctuation, or -1. twice says that there is another.
func (h *header) find(name string) (i int, twice bool) {
	among := h.names
	if name = strings.TrimSpace(name); !slices.Contains(among, name) {
		if strings.Contains(name, "+") { // a sum that lacks a term
			return -1, false
		}
		among, name = h.folded, fold(name)
	}
	if i = slices.Index(among, name); i < 0 || name == "" {
		return -1, false
	}
	return i, slices.Contains(among[i+1:], name)
}

// isExceededBy reports whether a record has values beyond the header's last field.
func (h *header) isExceededBy(record []string) bool {
	return len(record) > h.fields && strings.TrimSpace(strings.Join(record[h.fields:], "")) != ""
}

func (h *header) index(name string) int {
	i, _ := h.find(name)
	return i
}

func newCSV(in io.Reader, comma rune) *csv.Reader {
	r := csv.NewReader(in)
	r.Comma, r.FieldsPerRecord, r.ReuseRecord, r.TrimLeadingSpace = comma, -1, true, comma != '\t'
	return r
}

// findHeader looks in the start of a file for the first row that fits does not refuse. It tries each
// delimiter, the preferred one first, and returns the offset of what follows the row.
func findHeader(head []byte, preferred rune, fits func(*header) error) (h *header, offset int, err error) {
	var widest *header // the likeliest header, for the error
	err = &FormatError{Why: "The file is empty. Its first line must name the columns."}
	for _, comma := range []rune{preferred, ',', ';', '\t', '|'} {
		if comma == 0 {
			continue
		}
		rows, currency := newCSV(bytes.NewReader(head), comma), ""
		rows.LazyQuotes = true // in titles
		for range maxTitleRows + 1 {
			record, broken := rows.Read()
			if broken != nil {
				break
			}
			line, _ := rows.FieldPos(0)
			h = newHeader(record, line, comma)
			h.currency = currency
			var wrong error
			if len(h.names) > maxColumns {
				wrong = message.New("The header has %d columns, and the limit is %d. Delete the columns that are not needed.", len(h.names), maxColumns)
			} else if wrong = fits(h); wrong == nil {
				return h, int(rows.InputOffset()), nil
			}
			if len(h.names) > 0 && (widest == nil || len(h.names) > len(widest.names)) {
				widest, err = h, &FormatError{Line: line, Why: wrong.Error(), Header: h.names, cause: wrong}
			}
			if named := titleCurrency.FindStringSubmatch(strings.Join(h.names, " ")); named != nil {
				currency = named[1]
			}
		}
	}
	return nil, 0, err
}

var titleCurrency = regexp.MustCompile(`^(?i:(?:billing )?currency):? +([A-Z]{3})$`)

// mappingOf returns the mapping for a header, if the header has its columns.
func (o *Options) mappingOf(h *header) (*Mapping, error) {
	if o.Map == nil {
		return detect(h)
	}
	m := o.Map
	if m.Member != "" {
		m = m.in(h)
	}
	if name := m.missing(h); name != "" {
		if err := checkNotPersonal(h); err != nil && m.Format == "cursor" {
			return nil, err
		}
		return nil, message.New("There is no column %q. The file has %s.", name, listed(h.names))
	}
	return m, nil
}
