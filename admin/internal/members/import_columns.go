package members

import (
	"cmp"
	"encoding/base64"
	"io"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"github.com/bursar-dev/bursar/admin/bill"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm/people"
)

// The hazard: a directory's export has many columns that look right. A manager's address would invite the wrong person, and
// the role Owner of another product would make an owner here.

// The columns of a spreadsheet.
const (
	columnEmail = iota
	columnName
	columnFirstName
	columnLastName
	columnTeam
	columnDepartment
	columnRole
	columnCostCenter
)

// columnKinds has the headings of each column. If a sheet has several of them, the first here counts.
var columnKinds = [...]struct {
	name     string
	usual    []string
	exported []string // count only without a usual one
}{
	columnEmail: {"email", []string{"work email", "work email address", "email", "email address", "mail"}, []string{
		"primary email", "primary email address", "email primary work", "primary work email", "email work", "business email",
		"company email", "user email", "e-mail-adresse", "adresse e-mail", "correo electrónico", "primary smtp address",
		"user principal name", "saml name id", "login", "username",
	}},
	columnName: {"name", []string{"full name", "name", "display name", "employee name"},
		[]string{"legal name", "anzeigename", "nom complet", "nombre completo", "worker", "user"}},
	columnFirstName: {"first name", []string{"first name", "given name"},
		[]string{"legal first name", "user first name", "vorname", "prénom", "nombre"}},
	columnLastName: {"last name", []string{"last name", "surname", "family name"},
		[]string{"legal last name", "user last name", "nachname", "nom", "apellidos"}},
	columnTeam:       {"team", []string{"team", "team name"}, nil},
	columnDepartment: {"department", []string{"department", "department name"}, []string{"abteilung", "département", "departamento"}},
	columnRole:       {"role", []string{"role"}, nil},
	columnCostCenter: {"cost center", nil, []string{
		"cost center", "cost centre", "cost center code", "cost centre code", "cost center id", "cost centre id",
		"kostenstelle", "centre de coût", "centro de coste", "centro de costo",
	}},
}

// notTheirOwn matches the heading of a column that is about somebody else, or is not for work.
var notTheirOwn = regexp.MustCompile(`(?i)manag|supervis|report|approv|assistant|sponsor|mentor|buddy|boss|lead|partner|emergency|` +
	`ed.?by|vorgesetzt|responsable|priv[aé]|personal|personnel|persönlich|home|recovery|second|altern|other|backup|proxy|alias|` +
	`forward|previous|former|\bnew\b|\bold\b`)

var bracketedNote = regexp.MustCompile(`\([^)]*\)|\[[^]]*\]`)

// lettersOf leaves the letters and digits of a text, in lower case.
func lettersOf(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return unicode.ToLower(r)
		}
		return -1
	}, norm.NFC.String(text))
}

// rankAmong returns the place of a text in a list, in any case and punctuation, or -1.
func rankAmong(list []string, text string) int {
	text = lettersOf(text)
	return slices.IndexFunc(list, func(item string) bool { return lettersOf(item) == text })
}

func withoutNotes(heading string) string { return bracketedNote.ReplaceAllString(heading, "") }

// rankAs returns the place of a heading among all those of a kind of column, or -1.
func rankAs(kind int, heading string) int {
	return rankAmong(slices.Concat(columnKinds[kind].usual, columnKinds[kind].exported), withoutNotes(heading))
}

func hasAddress(cell string) bool {
	return len(cell) <= maxCellBytes && strings.Contains(cell, "@") && people.IsAddress(addressIn(cell))
}

// readTable finds the people in a file in base64: under a usual heading, else under a directory's, else by their addresses.
func readTable(file string) (*bill.Table, error) {
	open := func() io.Reader { return base64.NewDecoder(base64.StdEncoding, strings.NewReader(file)) }
	isOneAddress := func(cell string) bool { return hasAddress(cell) && !strings.ContainsAny(cell, ";\t|") }
	aboveAddress := sync.OnceValue(func() string { return bill.HeadingAbove(open(), maxSheetBytes, isOneAddress) })
	var first error
	for _, rule := range []func(string) bool{
		func(heading string) bool { return rankAmong(columnKinds[columnEmail].usual, heading) >= 0 },
		func(heading string) bool { return rankAs(columnEmail, heading) >= 0 },
		func(heading string) bool { return heading == aboveAddress() },
	} {
		hasHeader := false
		isKey := func(heading string) bool {
			hasHeader = heading != "" && rule(heading)
			return hasHeader
		}
		options := bill.TableOptions{Key: []string{"email"}, IsKey: isKey, MaxBytes: maxSheetBytes, MaxRows: maxSheetRows}
		table, err := bill.ReadTable(open(), options)
		if err == nil {
			headBareList(table)
		}
		if hasHeader {
			return table, err
		}
		first = cmp.Or(first, err)
	}
	return nil, first
}

// headBareList gives a header to a list of addresses, whose first was taken for one.
func headBareList(t *bill.Table) {
	if hasAddress(cmp.Or(t.Headings...)) {
		t.Rows = slices.Insert(t.Rows, 0, bill.TableRow{Line: t.Line, Cells: t.Headings})
		t.Headings = append(make([]string, len(t.Headings)-1), "(no heading)")
	}
}

// columns has the index of each kind of column in a table, or -1.
type columns [len(columnKinds)]int

func chooseColumns(t *bill.Table) (at columns, err error) {
	for kind := range at {
		at[kind], err = t.Column(columnKinds[kind].usual...)
		if isSpare := kind == columnDepartment && at[columnTeam] >= 0; err != nil && !isSpare {
			return at, err
		}
	}
	if at[columnEmail] < 0 { // another product has written the file, and means its own roles
		at[columnRole] = -1
		if at[columnEmail], err = addressColumn(t); err != nil {
			return at, err
		}
	}
	findExported := func(kind int) {
		free := slices.DeleteFunc(ownColumns(t), func(i int) bool { return slices.Contains(at[:], i) })
		if best := bestHeaded(t, kind, free); at[kind] < 0 && len(best) > 0 {
			at[kind] = best[0]
		}
	}
	findExported(columnFirstName)
	findExported(columnLastName)
	if at[columnFirstName] < 0 {
		findExported(columnName)
	}
	if at[columnDepartment] < 0 {
		findExported(columnTeam)
	}
	findExported(columnDepartment)
	findExported(columnCostCenter)
	return at, nil
}

// ownColumns returns the columns that may be about a row's person at work.
func ownColumns(t *bill.Table) (own []int) {
	for i, heading := range t.Headings {
		if heading != "" && !notTheirOwn.MatchString(heading) {
			own = append(own, i)
		}
	}
	return own
}

// bestHeaded returns those of some columns whose heading comes first among those of a kind.
func bestHeaded(t *bill.Table, kind int, among []int) (best []int) {
	least := math.MaxInt
	for _, i := range among {
		switch rank := rankAs(kind, t.Headings[i]); {
		case rank < 0:
		case rank < least:
			best, least = []int{i}, rank
		case rank == least:
			best = append(best, i)
		}
	}
	return best
}

// addressColumn returns the column whose cells are people's own addresses.
func addressColumn(t *bill.Table) (int, error) {
	found := slices.DeleteFunc(ownColumns(t), func(i int) bool { return !hasAddresses(t, i) })
	if best := bestHeaded(t, columnEmail, found); len(best) > 0 {
		found = best
	}
	found = slices.CompactFunc(found, func(a, b int) bool {
		return !slices.ContainsFunc(t.Rows, func(r bill.TableRow) bool { return !strings.EqualFold(r.Cell(a), r.Cell(b)) })
	})
	if len(found) == 1 {
		return found[0], nil
	}
	if len(t.Rows) == 0 {
		return -1, api.InvalidField("file", "The file has column headings in line %d, but no rows below them. Add a row for each person.", t.Line)
	}
	if len(found) == 0 {
		return -1, api.InvalidField("file", `No work email addresses were found in the file. Put them in a column with the heading "email".`)
	}
	var names []string
	for _, i := range found {
		names = append(names, strconv.Quote(t.Headings[i]))
	}
	const format = `Several columns have email addresses: %s. Give the right one the heading "email".`
	return -1, api.InvalidField("file", format, api.Shown(strings.Join(names, " and ")))
}

// sampledCells is how many filled cells say what a column has.
const sampledCells = 100

// hasAddresses reports whether at least half of a column's filled cells are addresses.
func hasAddresses(t *bill.Table, column int) bool {
	filled, addresses := 0, 0
	for _, row := range t.Rows {
		if cell := row.Cell(column); cell != "" && filled < sampledCells {
			filled++
			if hasAddress(cell) {
				addresses++
			}
		}
	}
	return addresses > 0 && 2*addresses >= filled
}
