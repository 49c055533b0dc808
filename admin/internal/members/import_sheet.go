package members

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"github.com/bursar-dev/bursar/admin/bill"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelcall/bidi"
)

// Bounds of a spreadsheet.
const (
	maxSheetRows  = 10_000
	maxSheetBytes = 32 << 20 // unpacked
	maxCellBytes  = 1 << 10  // of a cell that is used; no address, name, team or role is that long
)

// sheet is the people whom an import lists.
type sheet struct {
	rows    []sheetRow
	isFile  bool
	gone    map[string]string // by address: the heading and the cell that mark a row as gone
	chosen  []string          // what each column is read as
	ignored []string          // headings
	notes   []string
}

type sheetRow struct {
	client.MemberRow
	line       int
	costCenter string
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
	s := &sheet{isFile: x.File != "", gone: map[string]string{}}
	if s.isFile && len(x.Members) > 0 {
		return nil, api.InvalidField("file", "The import has both a file and a list of members. Send only one of them.")
	}
	for i, row := range x.Members {
		s.add(i+1, row)
	}
	if s.isFile {
		if err := s.read(x.File); err != nil {
			return nil, unreadable(err)
		}
	}
	if s.isFile && !x.RemoveMissing { // otherwise such a row is refused, since it may be a member's
		s.skipRowsWithoutAddress()
	}
	if len(s.rows) == 0 && len(s.gone) > 0 {
		return nil, api.InvalidField("file", "Everybody in the file is marked as a former employee, so there is nobody to import. Export a file that also includes your current staff.")
	}
	if len(s.rows) == 0 { // or remove_missing would remove everybody
		return nil, api.InvalidField("file", "The file lists nobody. Use a spreadsheet with a column \"email\" and a row for each person.")
	}
	return s, nil
}

// unreadable returns the problem of a file that read has refused.
func unreadable(err error) error {
	if p, ok := errors.AsType[*api.Problem](err); ok {
		return p
	}
	_, isCorrupt := errors.AsType[base64.CorruptInputError](err)
	isCutOff := errors.Is(err, io.ErrUnexpectedEOF)
	if isCorrupt || isCutOff {
		return api.InvalidField("file", "The file is not valid base64. Send it in standard base64, with padding.")
	}
	return api.InvalidField("file", "%v", err)
}

func (s *sheet) read(file string) error {
	table, err := readTable(file)
	if err != nil {
		return err
	}
	at, err := chooseColumns(table)
	if err != nil {
		return err
	}
	statuses := statusColumns(table)
	s.nameColumns(table, at, statuses)
	var goneLines []int
	s.notes = table.Notes
	for i, row := range table.Rows {
		if i == len(table.Rows)-1 && isTotalRow(row) {
			s.notes = append(s.notes, fmt.Sprintf("Skipped the total in line %d.", row.Line))
			break
		}
		if err := checkCellLengths(table, row, at[:columnCostCenter]); err != nil {
			return err
		}
		cell := func(column int) string { return row.Cell(at[column]) }
		if n := slices.IndexFunc(statuses, func(c statusColumn) bool { return c.marksGone(row) }); n >= 0 {
			status := statuses[n].at
			s.gone[addressIn(cell(columnEmail))] = api.Shown(table.Headings[status]) + " is " + api.Shown(row.Cell(status))
			goneLines = append(goneLines, row.Line)
			continue
		}
		s.add(row.Line, client.MemberRow{
			Email: cell(columnEmail),
			Name:  fullName(cell(columnName), cell(columnFirstName), cell(columnLastName)),
			Team:  teamOrDepartment(tidy(cell(columnTeam)), cell(columnDepartment), at[columnTeam] >= 0),
			Role:  cell(columnRole),
		})
		s.rows[len(s.rows)-1].costCenter = costCenterIn(cell(columnCostCenter))
	}
	s.noteLines("People who are marked as having left count as missing from the file", goneLines)
	s.noteOtherStatuses(table, statuses)
	return nil
}

// teamOrDepartment returns a row's team. A department that only stands in for an empty team never makes the row wrong.
func teamOrDepartment(team, department string, hasTeams bool) string {
	isNoName := bill.LacksValue(department) || slices.Contains(placeholders, teamKey(department))
	if hasTeams && isNoName {
		return team
	}
	return cmp.Or(team, department)
}

// nameColumns notes what each column is read as, or that it is ignored.
func (s *sheet) nameColumns(table *bill.Table, at columns, statuses []statusColumn) {
	for i, heading := range table.Headings {
		switch kind := slices.Index(at[:], i); {
		case kind >= 0:
			s.chosen = append(s.chosen, api.Shown(heading)+" as "+columnKinds[kind].name)
		case slices.ContainsFunc(statuses, func(c statusColumn) bool { return c.at == i }):
			s.chosen = append(s.chosen, api.Shown(heading)+" as status")
		case heading != "":
			s.ignored = append(s.ignored, api.Shown(heading))
		}
	}
}

// skipRowsWithoutAddress drops a directory's accounts that have no mailbox.
func (s *sheet) skipRowsWithoutAddress() {
	var skipped []int
	s.rows = slices.DeleteFunc(s.rows, func(row sheetRow) bool {
		if row.Email == "" {
			skipped = append(skipped, row.line)
		}
		return row.Email == ""
	})
	s.noteLines("Rows without an email address are skipped", skipped)
}

func (s *sheet) noteLines(what string, lines []int) {
	if len(lines) > 0 {
		s.notes = append(s.notes, fmt.Sprintf("%s (%d in all, the first in line %d).", what, len(lines), lines[0]))
	}
}

// checkCellLengths refuses a long cell in one of the columns, before it is copied, normalized or quoted in an error.
func checkCellLengths(table *bill.Table, row bill.TableRow, columns []int) error {
	for _, column := range columns {
		if len(row.Cell(column)) > maxCellBytes {
			const format = "The cell in line %d, column %q, has more than %d bytes. Shorten it."
			return api.InvalidField("file", format, row.Line, api.Shown(table.Headings[column]), maxCellBytes)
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
	s.rows = append(s.rows, sheetRow{MemberRow: x, line: line})
}

// tidy removes what nobody sees in a cell, so that cells which look alike are equal.
func tidy(cell string) string {
	isInvisible := func(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) }
	return norm.NFC.String(strings.Join(strings.Fields(strings.TrimFunc(bidi.Strip(cell), isInvisible)), " "))
}

// addressIn returns the address in a cell, which may be a link, or have a name before it as mail programs write it.
func addressIn(cell string) string {
	cell = strings.ToLower(tidy(cell))
	if _, rest, found := strings.Cut(cell, "<"); found && strings.Count(cell, "@") == 1 {
		cell = strings.TrimSuffix(rest, ">")
	}
	return strings.TrimPrefix(cell, "mailto:")
}
