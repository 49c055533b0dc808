package bill

import (
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// rowXML returns a row of texts. The text "shared" stands for the workbook's first shared string.
func rowXML(texts ...string) string {
	row := "<row>"
	for _, text := range texts {
		if text == "shared" {
			row += `<c t="s"><v>0</v></c>`
		} else {
			row += `<c t="inlineStr"><is><t>` + text + `</t></is></c>`
		}
	}
	return row + "</row>"
}

var billColumns = []string{"start_time", "end_time", "amount_value", "amount_currency", "line_item"}

func sharing(text string) map[string]string {
	return map[string]string{"s.xml": "<sst><si><t>" + text + "</t></si></sst>"}
}

// repeaters each read a file that has a text once, and means it in every row. They return how many rows had it.
var repeaters = map[string]func(text string, rows, maxBytes int) (int, error){
	"merged cell": func(text string, rows, maxBytes int) (int, error) {
		sheet := rowXML("email", "note") + rowXML("a", text) + strings.Repeat(rowXML("a"), rows-1)
		return tableRowsWith(text, workbookOf(sheet+fmt.Sprintf(`<mergeCell ref="B2:B%d"/>`, rows+1)), maxBytes)
	},
	"shared string of a table": func(text string, rows, maxBytes int) (int, error) {
		sheet := rowXML("email", "note") + strings.Repeat(rowXML("a", "shared"), rows)
		return tableRowsWith(text, workbookWith(sheet, sharing(text)), maxBytes)
	},
	"shared string of a bill": func(text string, rows, maxBytes int) (int, error) {
		sheet := rowXML(append(billColumns, "note")...) + strings.Repeat(rowXML("2026-03-02", "", "1", "usd", "m", "shared"), rows)
		return billRows(workbookWith(sheet, sharing(text)), maxBytes)
	},
	"heading of a pivot table": func(text string, rows, maxBytes int) (int, error) {
		return billRows("Service,"+text+"($),Total costs($)\n"+strings.Repeat("2026-03-02,1,1\n", rows), maxBytes)
	},
	"column of a sum": func(text string, terms, maxBytes int) (int, error) {
		o := options()
		o.MaxBytes, o.Map = maxBytes, must(ParseMapping([]string{"date=d", "cost=c" + strings.Repeat("+c", terms-1)}))
		rows, _, err := readAll("d,c\n2026-03-02,1"+strings.Repeat(" ", len(text)), o)
		return strings.Count(fmt.Sprint(rows), "usd=1"), err
	},
	"date of a pivot table": func(text string, rows, maxBytes int) (int, error) {
		date := "2026-03-02" + strings.Repeat(" ", len(text))
		return billRows("Service,"+strings.Repeat("Claude($),", rows)+"Total costs($)\n"+date+strings.Repeat(",1", rows+1), maxBytes)
	},
}

func tableRowsWith(text, file string, maxBytes int) (rows int, _ error) {
	table, err := ReadTable(strings.NewReader(file), TableOptions{Key: []string{"email"}, MaxBytes: maxBytes, MaxRows: 10_000})
	if err != nil {
		return 0, err
	}
	for _, row := range table.Rows {
		if row.Cell(1) == text {
			rows++
		}
	}
	return rows, nil
}

func billRows(file string, maxBytes int) (int, error) {
	o := options()
	o.MaxBytes = maxBytes
	rows, _, err := readAll(file, o)
	return len(rows), err
}

func TestARepeatedTextCountsEachTime(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		read := repeaters[rapid.SampledFrom(slices.Sorted(maps.Keys(repeaters))).Draw(t, "kind")]
		text := "Claude" + strings.Repeat("x", rapid.IntRange(2_000, 3_000).Draw(t, "length"))
		rows := rapid.IntRange(10, 30).Draw(t, "rows")
		expanded := rows * len(text)
		if _, err := read(text, rows, expanded-1); err == nil || !strings.Contains(err.Error(), fmt.Sprint("unpacks to more than ", expanded-1)) {
			t.Fatalf("%d bytes with an allowance of one less: %v", expanded, err)
		}
		if got, err := read(text, rows, expanded*3/2); got != rows || err != nil {
			t.Fatalf("with a half to spare, %d of %d rows are read: %v", got, rows, err)
		}
	})
}

func TestWithoutMaxBytesTheAllowanceFollowsTheFilesSize(t *testing.T) {
	text := strings.Repeat("x", 100_000)
	if _, err := repeaters["shared string of a bill"](text, 1_000, 0); err == nil || !strings.Contains(err.Error(), "times its size") {
		t.Errorf("a small workbook of 100 MB: %v", err)
	}
	if rows, err := billRows(strings.Join(billColumns, ",")+",note\n"+strings.Repeat("2026-03-02,,1,usd,m,"+text+"\n", 400), 0); rows != 400 || err != nil {
		t.Errorf("%d of 400 rows of a text of 40 MB are read: %v", rows, err)
	}
}

func TestTheStructureOfAWorkbookIsBounded(t *testing.T) {
	table := rowXML("email", "team") + rowXML("a", "b")
	styled := func(styles string) string { return workbookWith(table, map[string]string{"f.xml": styles}) }
	third := "<" + strings.Repeat("a", maxRecord/3) + ">"
	wide := append([]string{"email"}, strings.Fields(strings.Repeat("x ", maxColumns-1))...)
	sparse := rowXML(wide...) + rowXML(append([]string{"a", "b"}, wide[2:]...)...) + strings.Repeat(rowXML("a"), maxTableCells/maxColumns)
	format := `<numFmt formatCode="` + strings.Repeat("[_a", 100_000) + `"/>`
	for name, c := range map[string]struct{ file, want string }{
		"tags that stay open between rows": {workbookOf(table + strings.Repeat(third+"<row/>", 4)), "too long"},
		"nested styles":                    {styled(strings.Repeat(third, 4)), "too long"},
		"a long number format":             {styled(`<numFmts><numFmt formatCode="` + strings.Repeat("0", 2*maxRecord) + `"/></numFmts>`), "too long"},
		"many styles":                      {styled("<cellXfs>" + strings.Repeat("<xf/>", maxStyles+1) + "</cellXfs>"), "styles"},
		"empty cells":                      {workbookOf(sparse + `<mergeCell ref="ALL2:ALL9999"/>`), "cells. Delete"},
		"brackets that are not closed":     {styled("<numFmts>" + strings.Repeat(format, 4) + "</numFmts>"), "number formats"},
		"many lines":                       {"email" + strings.Repeat(strings.Repeat("\n", maxSheetRows/4)+"a", 4), "The file has more than 1048576 lines. Split it"},
		"ranges that overlap":              {workbookOf(table + strings.Repeat(rowXML("a"), 3_000) + strings.Repeat(`<mergeCell ref="B2:B9999"/>`, 2_000)), "Unmerge"},
	} {
		if _, err := tableRowsWith("b", c.file, 4<<20); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
	if rows, err := tableRowsWith("b", workbookOf(sparse), 4<<20); rows != 1 || err != nil {
		t.Errorf("short rows below many headings: %d rows, %v", rows, err)
	}
	// Elements that have ended take no memory, such as a link for each address, or fonts.
	ended := strings.Repeat(`<a b="`+strings.Repeat("c", 1_000)+`"/>`, 1_500)
	if rows, err := tableRowsWith("b", workbookWith(table+ended, map[string]string{"f.xml": "<fonts>" + ended + "</fonts>"}), 4<<20); rows != 1 || err != nil {
		t.Errorf("many small elements: %d rows, %v", rows, err)
	}
}

func TestOnlyACellsOwnStyleGivesItACurrency(t *testing.T) {
	const styles = `<styleSheet><numFmts><numFmt numFmtId="164" formatCode="0 [$€-407]"/></numFmts><cellStyleXfs><xf numFmtId="164"/></cellStyleXfs>` +
		`<cellXfs><xf numFmtId="0"><alignment/></xf><xf numFmtId="164"/></cellXfs><dxfs><dxf><numFmt numFmtId="164" formatCode="0"/></dxf></dxfs></styleSheet>`
	w := must(openWorkbook(strings.NewReader(workbookWith("", map[string]string{"f.xml": styles})), 1<<20))
	if got := fmt.Sprint(w.currencies); got != "map[1:EUR]" {
		t.Errorf("the currencies by style are %s", got)
	}
}

func TestASumHasFewColumns(t *testing.T) {
	for terms, isValid := range map[int]bool{maxTerms: true, maxTerms + 1: false} {
		if _, err := ParseMapping([]string{"date=d", "cost=a" + strings.Repeat("+a", terms-1)}); (err == nil) != isValid {
			t.Errorf("%d columns: %v", terms, err)
		}
	}
}

func TestAComparisonKeepsNoRecordInMemory(t *testing.T) {
	live := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	rows := rowXML(append(billColumns, "note")...)
	for i := range 100 {
		rows += rowXML("2026-03-02", "", "1", "usd", fmt.Sprint("m", i), "shared")
	}
	file, s := workbookWith(rows, sharing(strings.Repeat("x", 100_000))), Sheet{Days: utcDays}
	before := live()
	must(Read(strings.NewReader(file), options(), s.Bill))
	if kept := live() - before; kept > 1<<20 || len(s.cells) != 100 {
		t.Errorf("%d models keep %d bytes", len(s.cells), kept)
	}
}

func FuzzWorkbookTable(f *testing.F) {
	f.Add(rowXML("email", "team")+rowXML("a", "shared")+rowXML("b")+`<mergeCells><mergeCell ref="B2:B3"/></mergeCells>`, `<cellXfs><xf/></cellXfs>`)
	f.Fuzz(func(t *testing.T, rows, styles string) {
		const maxBytes = 4_000
		parts := sharing(strings.Repeat("x", 1_500))
		parts["f.xml"] = styles
		table, err := ReadTable(strings.NewReader(workbookWith(rows, parts)), TableOptions{Key: []string{"email"}, MaxBytes: maxBytes, MaxRows: 100})
		if err != nil {
			return
		}
		size := 0
		for _, row := range table.Rows {
			size += len(strings.Join(row.Cells, ""))
		}
		if size > maxBytes {
			t.Fatalf("the table has %d bytes", size)
		}
	})
}
