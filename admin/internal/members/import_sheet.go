package members

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"github.com/bursar-dev/bursar/admin/bill"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
)

// Bounds of a spreadsheet.
const (
	maxSheetRows  = 10_000
	maxSheetBytes = 32 << 20 // unpacked
	maxCellBytes  = 1 << 10  // of a cell that is used; no address, name, team or role is that long
)

// The columns of a spreadsheet.
const (
	columnEmail = iota
	columnName
	columnFirstName
	columnLastName
	columnTeam
	columnRole
)

// headings has the usual headings of each column. If a sheet has several of them, the first here counts.
var headings = [...][]string{
	columnEmail:     {"work email", "work email address", "email", "email address", "mail"},
	columnName:      {"full name", "name", "display name", "employee name"},
	columnFirstName: {"first name", "given name"},
	columnLastName:  {"last name", "surname", "family name"},
	columnTeam:      {"team", "team name", "department", "department name"},
	columnRole:      {"role"},
}

// sheet is the people whom an import lists.
type sheet struct {
	rows    []sheetRow
	isFile  bool
	ignored []string // headings
	notes   []string
}

type sheetRow struct {
	client.MemberRow
	line int
}

// field names a row in an error.
func (s *sheet) field(line int) string {
	if s.isFile {
		return fmt.Sprint("line ", line)
	}
	return fmt.Sprintf("members[%d]", line-1)
}

// sheetOf reads the file or the list of a request.
func sheetOf(x *client.MemberImport) (*sheet, error) {
	s := &sheet{isFile: x.File != ""}
	if s.isFile && len(x.Members) > 0 {
		return nil, api.InvalidField("file", "cannot be given together with members")
	}
	for i, row := range x.Members {
		s.add(i+1, row)
	}
	if s.isFile {
		if err := s.read(x.File); err != nil {
			return nil, api.InvalidField("file", "cannot be read: %v", err)
		}
	}
	if len(s.rows) == 0 { // or remove_missing would remove everybody
		return nil, api.InvalidField("file", "lists nobody; give a spreadsheet with a column email and a row for each person")
	}
	return s, nil
}

func (s *sheet) read(file string) error {
	in := base64.NewDecoder(base64.StdEncoding, strings.NewReader(file))
	table, err := bill.ReadTable(in, bill.TableOptions{Key: append([]string{"email"}, headings[columnEmail]...), MaxBytes: maxSheetBytes, MaxRows: maxSheetRows})
	if err != nil {
		return err
	}
	var at [len(headings)]int
	for column := range at {
		if at[column], err = table.Column(headings[column]...); err != nil {
			return err
		}
	}
	for i, heading := range table.Headings {
		if heading != "" && !slices.Contains(at[:], i) {
			s.ignored = append(s.ignored, api.Shown(heading))
		}
	}
	s.notes = table.Notes
	for i, row := range table.Rows {
		if i == len(table.Rows)-1 && isTotalRow(row) {
			s.notes = append(s.notes, fmt.Sprintf("skipped the total in line %d", row.Line))
			break
		}
		if err := checkCellLengths(table, row, at[:]); err != nil {
			return err
		}
		cell := func(column int) string { return row.Cell(at[column]) }
		name := fullName(cell(columnName), cell(columnFirstName), cell(columnLastName))
		s.add(row.Line, client.MemberRow{Email: cell(columnEmail), Name: name, Team: cell(columnTeam), Role: cell(columnRole)})
	}
	return nil
}

// checkCellLengths refuses a long cell in one of the columns, before it is copied, normalized or quoted in an error.
func checkCellLengths(table *bill.Table, row bill.TableRow, columns []int) error {
	for _, column := range columns {
		if len(row.Cell(column)) > maxCellBytes {
			why := fmt.Sprintf("has more than %d bytes: shorten it", maxCellBytes)
			return &bill.FormatError{Line: row.Line, Column: strconv.Quote(api.Shown(table.Headings[column])), Why: why}
		}
	}
	return nil
}

// fullName joins the columns of a name. Beside a first name, "Name" may be the surname.
func fullName(name, first, last string) string {
	if name != "" && strings.Contains(name, first) {
		return name
	}
	return first + " " + cmp.Or(last, name)
}

// isTotalRow reports whether a row begins with a word such as Total, and has no address.
func isTotalRow(row bill.TableRow) bool {
	return bill.IsTotal(cmp.Or(row.Cells...)) && !strings.Contains(strings.Join(row.Cells, ""), "@")
}

func (s *sheet) add(line int, x client.MemberRow) {
	x = client.MemberRow{Email: addressIn(x.Email), Name: tidy(x.Name), Team: tidy(x.Team), Role: tidy(x.Role)}
	s.rows = append(s.rows, sheetRow{x, line})
}

// tidy removes what nobody sees in a cell, so that cells which look alike are equal.
func tidy(cell string) string {
	isInvisible := func(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) }
	return norm.NFC.String(strings.Join(strings.Fields(strings.TrimFunc(cell, isInvisible)), " "))
}

// addressIn returns the address in a cell, which may be a link, or have a name before it as mail programs write it.
func addressIn(cell string) string {
	cell = strings.ToLower(tidy(cell))
	if _, rest, found := strings.Cut(cell, "<"); found && strings.Count(cell, "@") == 1 {
		cell = strings.TrimSuffix(rest, ">")
	}
	return strings.TrimPrefix(cell, "mailto:")
}
