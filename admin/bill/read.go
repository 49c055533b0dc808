package bill

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/message"
)

// Bounds of a file.
const (
	maxRecord  = 1 << 20 // bytes of one record, quoted line ends included
	maxColumns = 1000
	maxTables  = 100 // in one file, that are compared with each other
	maxModel   = 256 // bytes of a model's name, as an event may have
	maxShown   = 60  // bytes of a value that an error repeats
)

// Options says how a file is read.
type Options struct {
	Map     *Mapping // nil: the known format that fits the columns
	Days    Calendar
	Comma   rune    // the delimiter to try first
	Decimal byte    // the decimal separator; 0: what the numbers show
	Layout  string  // of dates; empty: what the dates show
	Rates   []Rate  // of the currencies other than USD
	Shift   int     // costs in the file are in 10^-Shift USD: 2 for cents
	Where   []Equal // selects the rows to read
	// MaxBytes, unless 0, bounds what the file expands to, so that a small upload is not much work; see allowance.
	MaxBytes int
	// Units returns the decimals of a capability. It is called once for each column of amounts,
	// before the first row.
	Units func(capability string) (decimals int, err error)

	IfTooLarge string // the remedy for a file beyond MaxBytes that is not compared

	CreditPrice *Amount // in USD; nil: the costs are money
	// Expected has the times in which the file's dates probably are, the narrowest first. They settle dates such as 10/1/25.
	Expected []Span
}

// Options.Shift and Options.Comma, by the names that the command line and the API have for them.
var (
	Shifts = map[string]int{"usd": 0, "cent": 2, "micro": 6, "nano": 9}
	Commas = map[string]rune{"comma": ',', "semicolon": ';', "tab": '\t'}
)

// Equal selects the rows with a value in a column.
type Equal struct{ Column, Value string }

// ParseEqual reads "project_id=proj_1".
func ParseEqual(s string) (Equal, error) {
	column, value, ok := strings.Cut(s, "=")
	if !ok || column == "" {
		return Equal{}, message.New("%q is not a row filter. Write COLUMN=VALUE.", s)
	}
	return Equal{column, value}, nil
}

// Row is one row of a bill.
type Row struct {
	Line    int   // number in the file, from 1
	Day     int64 // its start, Unix milliseconds
	Model   string
	Member  string   // of a bill by person
	Series  string   // the word that Model leaves out, as gpt for Azure's meter "5.4 inp Gl 1M Tokens"
	Amounts []Amount // in the order of the columns
	Empty   bool     // it has no amounts, and only says that the day exists
}

// FormatError says what is wrong with a file, and where.
type FormatError struct {
	Line   int    // from 1; 0: the file as a whole
	Column string // the column's name; empty: the line as a whole
	Why    string // whole sentences
	// Header has the names in the likeliest header, if no header fits.
	Header []string

	cause error // may be nil
}

func (e *FormatError) Unwrap() error { return e.cause }

func (e *FormatError) Error() string {
	switch {
	case e.Line == 0:
		return e.Why
	case e.Column == "":
		return fmt.Sprintf("Line %d: %s", e.Line, e.Why)
	}
	return fmt.Sprintf("Line %d, column %s: %s", e.Line, e.Column, e.Why)
}

// Summary says how a bill was read.
type Summary struct {
	Format string
	Notes  []string // for a person: what was skipped, and what to check
	days   digest

	Dates  Span     // of all rows of a bill by person, also those that are skipped; zero: they have none
	Unused []string // says which options have had no effect
}

// reader reads the rows of one table.
type reader struct {
	allowance *allowance

	o     *Options
	epoch int        // of a workbook's dates; 0: the file is text
	sheet *sheetText // nil: the file is text
	csv   *csv.Reader
	bound *bounded
	h     *header
	pivot *pivot // nil: each row of the file is one record
	m     *Mapping
	at    place
	units []int // decimals, in the order of at.columns
	where []int

	matched   map[Equal]bool
	converted map[string]bool // currencies
	dates     Span
	short     shortDates

	numbers notation
	order   dateOrder
	usual   usualOrder
	periods pivotPeriods
	last    lastDate

	above   int // lines before those that csv reads
	rec     []string
	line    int
	sums    []Amount // of each column of amounts so far, in the bill's currency
	skipped []*skipped
	unnamed int // rows with amounts whose model is empty
}

// Read reads a bill: CSV in any form that input.Text reads, or an .xlsx workbook. It calls row for
// each row that Where selects, in order, with the columns of amounts that the file has. Errors:
// *FormatError, those of in, and those of Units and row, which end the reading.
func Read(in io.Reader, o *Options, row func(*Row, []Column) error) (*Summary, error) {
	r, notes, err := openFile(in, o, (*reader).open)
	if err != nil {
		return nil, err
	}
	s, err := r.rows(row)
	if err == nil {
		s.Notes = append(s.Notes, notes...)
	}
	return s, err
}

// openFile returns a reader of a text, or of the first sheet of a workbook in which open finds a header.
func openFile(in io.Reader, o *Options, open func(*reader, io.Reader) error) (r *reader, notes []string, err error) {
	a, in := newAllowance(in, o)
	file := bufio.NewReader(in)
	magic, err := file.Peek(len(zipMagic))
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		return nil, nil, err
	case string(magic) == zipMagic:
		return openSheet(file, o, a, open)
	}
	r = &reader{o: o, allowance: a}
	return r, nil, open(r, input.Text(file))
}

// open finds a bill's header in the start of a text, and learns there how it writes numbers and dates.
func (r *reader) open(text io.Reader) error {
	firstRows, err := r.openText(text, func(h *header) (err error) {
		r.m, err = r.o.mappingOf(h)
		return err
	})
	if err != nil {
		return err
	}
	if r.m == costExplorer {
		r.pivot = pivotOf(r.h)
		r.h, r.m = r.pivot.flat()
	}
	if err := r.bind(); err != nil {
		return err
	}
	r.learn(firstRows)
	r.short.choose(r.o.Expected, len(firstRows) < maxRecord/2)
	return nil
}

// openText finds the header that fits in the start of a text. It returns some rows after it, which next reads again.
func (r *reader) openText(text io.Reader, fits func(*header) error) (firstRows []byte, err error) {
	text = countingReader{text, r.allowance.spend}
	head, err := io.ReadAll(io.LimitReader(text, maxRecord))
	if err != nil {
		return nil, r.broken(err)
	}
	lines := head
	if len(head) == maxRecord {
		lines = head[:bytes.LastIndexByte(head, '\n')+1]
	}
	if len(lines) == 0 && len(head) > 0 {
		return nil, r.broken(errTooLong)
	}
	var offset int
	if r.h, offset, err = findHeader(lines, r.o.Comma, fits); err != nil {
		return nil, err
	}
	r.above, r.line = bytes.Count(head[:offset], []byte("\n")), r.h.line
	for i, title := range bytes.SplitN(head[:offset], []byte("\n"), r.h.line)[:r.h.line-1] {
		if len(title) > 0 {
			r.skip(skipTitle, i+1)
		}
	}
	r.bound = &bounded{r: io.MultiReader(bytes.NewReader(head[offset:]), text)}
	r.csv = newCSV(r.bound, r.h.comma)
	return lines[offset:], nil
}

// next reads a row of the file. Errors: io.EOF, *FormatError, and those of broken.
func (r *reader) next() (err error) {
	r.bound.left = maxRecord
	if r.rec, err = r.csv.Read(); err != nil {
		return r.broken(err)
	}
	line, _ := r.csv.FieldPos(0)
	r.line = r.above + line
	// Even the shortest row is work, so an upload has no more of them than a sheet.
	if r.o.MaxBytes > 0 && r.line > maxSheetRows {
		return &FormatError{Why: fmt.Sprintf("The file has more than %d lines. %s", maxSheetRows, r.o.remedy())}
	}
	return r.allowance.spendColumns(r.rec, r.at.reread)
}

// bind finds the columns.
func (r *reader) bind() (err error) {
	r.matched = map[Equal]bool{}
	r.converted = map[string]bool{}
	if r.at, err = r.m.bind(r.h); err != nil {
		return &FormatError{Line: r.h.line, Why: err.Error()}
	}
	for _, w := range r.o.Where {
		i := r.h.index(w.Column)
		if i < 0 {
			return &FormatError{Line: r.h.line, Why: fmt.Sprintf("There is no column %q to filter by. The file has %s.", w.Column, listed(r.h.names))}
		}
		r.where = append(r.where, i)
	}
	for _, c := range r.at.columns {
		decimals, err := r.o.Units(c.Capability)
		if err != nil {
			return err
		}
		r.units = append(r.units, decimals)
	}
	r.sums = make([]Amount, len(r.units))
	return nil
}

// learn looks ahead for a number and a date that can be read in only one way.
func (r *reader) learn(text []byte) {
	r.numbers = notation{mark: r.o.Decimal, usual: r.h.comma == ',' && r.epoch == 0}
	ahead := *r.allowance // a copy, because these rows are read again
	for rows := newCSV(bytes.NewReader(text), r.h.comma); ; {
		row, err := rows.Read()
		if err != nil || ahead.spendColumns(row, r.at.reread) != nil {
			return
		}
		records, err := r.records(row, &ahead)
		if err != nil {
			return
		}
		for _, r.rec = range records {
			r.order.learn(r.field(r.at.date))
			r.short.learn(r.field(r.at.date))
			r.usual.learn(r.field(r.at.date))
			for _, column := range r.at.amounts {
				if r.numbers.mark == 0 {
					r.numbers.learn(splitNumber(r.field(column)))
				}
			}
		}
	}
}

// records returns the records in a row of the file, and counts the text that they repeat.
func (r *reader) records(row []string, a *allowance) ([][]string, error) {
	if r.pivot == nil {
		return [][]string{row}, nil
	}
	return r.pivot.cells(row, a)
}

// rows reads what follows the header.
func (r *reader) rows(row func(*Row, []Column) error) (*Summary, error) {
	s := &Summary{Format: r.m.Format, days: digest{}}
	var tables []digest // that a repeated header ends
	table := digest{}
	for {
		err := r.next()
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, err
		}
		why := skipHeader
		if err == nil {
			if r.pivot != nil {
				why = r.notPivotData()
			} else {
				why = r.notData()
			}
		}
		switch why {
		case "":
			if err := r.take(table, row); err != nil {
				return nil, err
			}
			continue
		case skipHeader:
			if slices.ContainsFunc(tables, table.equal) {
				return nil, &FormatError{Line: r.line, Why: "The table that ends here is in the file twice. Remove one copy."}
			}
			for day, hash := range table {
				s.days[day] += hash
			}
			tables, table = append(tables[max(0, len(tables)-maxTables):], table), digest{}
		}
		if err != nil {
			return r.finish(s)
		}
		r.skip(why, r.line)
	}
}

// finish adds the notes to the summary of a file that has been read.
func (r *reader) finish(s *Summary) (*Summary, error) {
	note, err := r.periods.check()
	if err != nil {
		return nil, err
	}
	s.Dates = r.dates
	s.Unused = r.unusedOptions()
	if s.Notes = r.notes(); note != "" {
		s.Notes = append(s.Notes, note)
	}
	return s, nil
}

// take passes on the records of the row that has been read.
func (r *reader) take(table digest, row func(*Row, []Column) error) error {
	h := r.h
	if r.pivot != nil {
		h = r.pivot.header
	}
	n := len(h.names)
	isRagged := len(r.rec) < n || h.isExceededBy(r.rec)
	if r.epoch == 0 && isRagged {
		return &FormatError{Line: r.line, Why: fmt.Sprintf("The row does not have the same number of cells as the header, which has %d. Check its separators and quotes.", n)}
	}
	records, err := r.records(r.rec, r.allowance)
	if err != nil {
		return err
	}
	for _, r.rec = range records {
		if err := r.takeRecord(table, row); err != nil {
			return err
		}
	}
	return nil
}

// takeRecord passes on the record, if it is wanted.
func (r *reader) takeRecord(table digest, row func(*Row, []Column) error) error {
	if r.at.member >= 0 && r.at.date >= 0 {
		if at, err := r.when(r.field(r.at.date)); err == nil { // a row that is read reports the error
			r.dates.add(at)
		}
	}
	if !r.isSelected() {
		return nil
	}
	read := r.row
	if r.at.member >= 0 {
		read = r.personRow
	}
	x, err := read()
	if x == nil || err != nil {
		return err
	}
	if r.pivot != nil {
		r.periods.add(x.Day, &r.o.Days)
	}
	table.add(x, r.at.columns)
	return row(x, r.at.columns)
}

// isSelected reports whether the record has, in each column of Where, one of its values.
func (r *reader) isSelected() bool {
	var fitting []int
	for i, w := range r.o.Where {
		column, value := r.where[i], strings.TrimSpace(w.Value)
		isLiteral := column < len(r.rec) && r.rec[column] == value // such as NULL
		if isLiteral || r.field(column) == value {
			r.matched[w] = true
			fitting = append(fitting, column)
		}
	}
	return !slices.ContainsFunc(r.where, func(column int) bool { return !slices.Contains(fitting, column) })
}

func (r *reader) unusedOptions() (all []string) {
	for _, w := range r.o.Where {
		if !r.matched[w] {
			all = append(all, fmt.Sprintf("No row has %s in the column %s. The filter is case-sensitive.", shown(w.Value), shown(w.Column)))
		}
	}
	for _, rate := range r.o.Rates {
		if !r.converted[rate.Currency] {
			const format = "The exchange rate for %[1]s is not used, because no amount in the file is marked as %[1]s. If its costs are in %[1]s, add (%[1]s) to the cost column's heading."
			all = append(all, fmt.Sprintf(format, rate.Currency))
		}
	}
	if r.o.Layout != "" && r.at.date < 0 {
		all = append(all, "The date format has no effect, because no column is mapped to date.")
	}
	return all
}

func (r *reader) notes() (notes []string) {
	for _, s := range r.skipped {
		notes = append(notes, s.String())
	}
	if r.usual.applied != "" {
		notes = append(notes, fmt.Sprintf("Dates such as %s are read month first, as this provider writes them. If a spreadsheet has changed them, set the date format to DD/MM/YYYY.", r.usual.applied))
	}
	if r.unnamed > 0 {
		notes = append(notes, fmt.Sprintf("Some rows name no model (%d). To compare each day's total for all models, add the model alias *=all.", r.unnamed))
	}
	if zone := r.m.zone; zone != "" && zone != r.o.Days.Zone.String() {
		notes = append(notes, fmt.Sprintf("This provider's days follow the time zone %s. Set that as the bill's time zone.", zone))
	}
	return notes
}

// broken converts an error of the text or of the CSV reader.
func (r *reader) broken(err error) error {
	var bad *csv.ParseError
	var refused *input.Error
	switch {
	case errors.Is(err, errTooLong):
		return &FormatError{Line: r.line + 1, Why: fmt.Sprintf("The row has more than %d bytes. Check for a quote that is not closed.", maxRecord)}
	case errors.As(err, &refused):
		return &FormatError{Line: refused.Line, Why: refused.Sentences()}
	case errors.As(err, &bad):
		return &FormatError{Line: r.above + bad.Line, Why: fmt.Sprintf("The row is not valid CSV at character %d: %v. Correct its quotes.", bad.Column, bad.Err)}
	}
	return err
}

// shown quotes a value for an error, and cuts off a long one.
func shown(s string) string {
	if len(s) > maxShown {
		s = s[:maxShown] + "…"
	}
	return strconv.Quote(s)
}

var errTooLong = errors.New("too long")

// bounded reads at most left bytes.
type bounded struct {
	r    io.Reader
	left int
	past error // returned after them; nil: errTooLong
}

func (b *bounded) Read(p []byte) (int, error) {
	if b.left <= 0 {
		return 0, cmp.Or(b.past, errTooLong)
	}
	n, err := b.r.Read(p[:min(len(p), b.left)])
	b.left -= n
	return n, err
}
