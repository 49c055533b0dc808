package bill

import (
	"fmt"
	"strings"
	"testing"
)

var peopleTable = TableOptions{Key: []string{"email"}, MaxBytes: 1 << 20, MaxRows: 2}

func cellsOf(file string) string {
	table, err := ReadTable(strings.NewReader(file), peopleTable)
	if err != nil {
		return err.Error()
	}
	email, err := table.Column("email")
	if err != nil {
		return err.Error()
	}
	team, _ := table.Column("team")
	var rows []string
	for _, row := range table.Rows {
		rows = append(rows, fmt.Sprintf("%d %s %s", row.Line, row.Cell(email), row.Cell(team)))
	}
	return strings.Join(rows, "|")
}

func TestATableIsReadAsPeopleSaveIt(t *testing.T) {
	text := func(s string) string { return `<c t="inlineStr"><is><t>` + s + `</t></is></c>` }
	workbook := workbookOf(`<row r="2">` + text("Team") + text("Email") + `</row><row r="4"><c><v>4.0999999999999996</v></c>` + text("a@x") + `</row>` +
		`<row r="5"><c/>` + text("b@x") + `</row><mergeCells><mergeCell ref="A4:A5"/></mergeCells>`)
	for file, want := range map[string]string{
		"email,team\na@x,Büro\nb@x\n":                           "2 a@x Büro|3 b@x ",
		"\ufeffStaff, May\r\n;\r\nTeam;E-Mail\r\n;\r\nA, B;a@x": "5 a@x A, B",
		"email;;\na@x;;\n":                                      "2 a@x ",
		"email\tteam\na@x\tBüro\nemail\tteam\n":                 "2 a@x Büro",
		workbook:                                                "4 a@x 4.1|5 b@x 4.1",
		"email,team\na@x,Sales, East\n":                         `Line 2: The row has more cells than the header, which has 2. Put quotes around any cell that contains ','.`,
		"email,E-mail\na@x,b@x\n":                               `Line 1: Two columns are called "email". Rename one.`,
		"email\na\nb\nc\n":                                      "Line 4: The table has more than 2 rows. Split it into smaller files.",
		"email,team\na@x,B\xfcro\n":                             "Line 2: The line is not UTF-8. Save the file as UTF-8 text (in Excel, as CSV UTF-8).",
		"name,team\n":                                           `Line 1: There is no column "email". The file has "name", "team".`,
		"%PDF-1.7\n":                                            "The file is a PDF. Save it as UTF-8 text.",
	} {
		if got := cellsOf(file); got != want {
			t.Errorf("%.60q gives %q, want %q", file, got, want)
		}
	}
}

func FuzzTable(f *testing.F) {
	f.Add("title\nemail;team\na@x;\"b\nc\"\n")
	f.Fuzz(func(t *testing.T, file string) {
		table, err := ReadTable(strings.NewReader(file), peopleTable)
		if err != nil {
			return
		}
		last := table.Line
		for i, row := range table.Rows {
			if row.Line <= last || len(row.Cells) > len(table.Headings) || i >= peopleTable.MaxRows {
				t.Fatalf("row %d of %+v", i, table)
			}
			last = row.Line
		}
	})
}
