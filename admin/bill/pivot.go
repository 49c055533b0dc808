package bill

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

// AWS Cost Explorer's download has a row for each day, and a column for each service or usage type:
//
//	"Service","S3($)","Bedrock($)","Total costs($)"
//	"Service total","3","0.25","3.25"
//	"2026-11-02","1","","1"
//
// The reader takes each cell for a record of its own: the date, the column's name and the cost.

// pivot is the header of such a table.
type pivot struct {
	*header
	total int // the column of each row's sum
}

var (
	pivotTotal = regexp.MustCompile(`(?i)^total[ _]?costs?[ _]?\(\$\)$`)
	// modelDimensions are the groupings whose names tell models from other services.
	modelDimensions = []string{"service", "usagetype"}
)

// pivotOf returns the pivot table that a header begins, or nil.
func pivotOf(h *header) *pivot {
	total := slices.IndexFunc(h.names, pivotTotal.MatchString)
	if total < 1 || slices.ContainsFunc(h.names[1:], func(name string) bool { return !strings.HasSuffix(name, "($)") }) {
		return nil
	}
	return &pivot{h, total}
}

func (p *pivot) namesModels() bool {
	return len(p.names) > 2 && slices.Contains(modelDimensions, p.folded[0])
}

// flat returns the header and the mapping of the records that cells returns.
func (p *pivot) flat() (*header, *Mapping) {
	m := &Mapping{Format: costExplorer.Format, Date: "Date", Amounts: cost("Cost")}
	h := newHeader([]string{m.Date, p.names[0], "Cost"}, p.line, p.comma)
	if p.namesModels() {
		m.Model, m.services = p.names[0], []string{p.names[0]}
	}
	return h, m
}

// sum returns a row's total as a record.
func (p *pivot) sum(row []string) []string {
	if p.total >= len(row) {
		return []string{row[0], "", ""}
	}
	return []string{row[0], "", row[p.total]}
}

// cells returns a record for each cost of a row. It returns the row's total if the columns name no models, or are empty.
func (p *pivot) cells(row []string) (records [][]string) {
	for i := 1; p.namesModels() && i < min(len(row), len(p.names)); i++ {
		if i != p.total && strings.TrimSpace(row[i]) != "" {
			records = append(records, []string{row[0], strings.TrimSpace(strings.TrimSuffix(p.names[i], "($)")), row[i]})
		}
	}
	if records == nil {
		return [][]string{p.sum(row)}
	}
	return records
}

// notPivotData is notData for a row of a pivot table. A further header names the columns of the rows below it.
func (r *reader) notPivotData() string {
	row := r.rec
	defer func() { r.rec = row }()
	if next := pivotOf(newHeader(row, r.line, r.h.comma)); next != nil && next.folded[0] == r.pivot.folded[0] {
		r.pivot = next
		return skipHeader
	}
	r.rec = r.pivot.sum(row)
	return r.notData()
}

// pivotPeriods tells months from days. Cost Explorer groups by month unless told otherwise, and writes a month as its first day.
type pivotPeriods struct {
	firsts     map[int64]bool
	hasOthers  bool
	firstLabel string
}

func (p *pivotPeriods) add(day int64, days *Calendar) {
	label := days.Label(day)
	if date, _ := time.Parse(time.DateOnly, label); date.Day() != 1 {
		p.hasOthers = true
		return
	}
	if p.firsts == nil {
		p.firsts, p.firstLabel = map[int64]bool{}, label
	}
	p.firsts[day] = true
}

// check returns an error for a table of months, and a note for a single row that may be a month.
func (p *pivotPeriods) check() (note string, err error) {
	const fix = "set Cost Explorer's granularity to Daily"
	switch {
	case p.hasOthers || len(p.firsts) == 0:
		return "", nil
	case len(p.firsts) == 1:
		return fmt.Sprintf("its only date, %s, is read as a day; if it stands for a month, %s", p.firstLabel, fix), nil
	}
	return "", &FormatError{Why: "each of its rows is a month: " + fix}
}
