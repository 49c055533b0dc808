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
	date, total int   // the columns of each row's date and sum
	groups      []int // the columns of the other costs
}

var (
	pivotTotal = regexp.MustCompile(`(?i)^total[ _]?costs?[ _]?\(\$\)$`)
	// modelDimensions are the groupings whose names tell models from other services.
	modelDimensions = []string{"service", "usagetype"}
)

func isPivotCost(name string) bool { return strings.HasSuffix(name, "($)") }

// pivotOf returns the pivot table that a header begins, or nil. The column of dates is named after the grouping.
func pivotOf(h *header) *pivot {
	p := &pivot{header: h, total: slices.IndexFunc(h.names, pivotTotal.MatchString)}
	if p.date = slices.IndexFunc(h.folded, func(name string) bool { return slices.Contains(modelDimensions, name) }); p.date < 0 {
		p.date = slices.IndexFunc(h.names, func(name string) bool { return name != "" && !isPivotCost(name) })
	}
	for i, name := range h.names {
		if i != p.total && isPivotCost(name) {
			p.groups = append(p.groups, i)
		}
	}
	if p.total < 0 || p.date < 0 {
		return nil
	}
	return p
}

func (p *pivot) namesModels() bool {
	return len(p.groups) > 0 && slices.Contains(modelDimensions, p.folded[p.date])
}

// flat returns the header and the mapping of the records that cells returns.
func (p *pivot) flat() (*header, *Mapping) {
	m := &Mapping{Format: costExplorer.Format, Date: "Date", Amounts: cost("Cost")}
	grouping := p.names[p.date]
	h := newHeader([]string{m.Date, grouping, "Cost"}, p.line, p.comma)
	if p.namesModels() {
		m.Model, m.services = grouping, []string{grouping}
	}
	return h, m
}

// record returns one cell of a row as a record.
func (p *pivot) record(row []string, name string, column int) []string {
	cell := func(i int) string {
		if i >= len(row) {
			return ""
		}
		return row[i]
	}
	return []string{cell(p.date), name, cell(column)}
}

// cells returns a record for each cost of a row. It returns the row's total if the columns name no models, or are empty.
func (p *pivot) cells(row []string, a *allowance) (records [][]string, _ error) {
	for _, i := range p.groups {
		if p.namesModels() && i < len(row) && strings.TrimSpace(row[i]) != "" {
			record := p.record(row, strings.TrimSpace(strings.TrimSuffix(p.names[i], "($)")), i)
			date := record[0]
			if err := a.spend(len(date) + len(p.names[i])); err != nil {
				return nil, err
			}
			records = append(records, record)
		}
	}
	if records == nil {
		return [][]string{p.record(row, "", p.total)}, nil
	}
	return records, nil
}

// notPivotData is notData for a row of a pivot table. A further header names the columns of the rows below it.
func (r *reader) notPivotData() string {
	row := r.rec
	defer func() { r.rec = row }()
	if next := pivotOf(newHeader(row, r.line, r.h.comma)); next != nil && next.folded[next.date] == r.pivot.folded[r.pivot.date] {
		r.pivot = next
		return skipHeader
	}
	r.rec = r.pivot.record(row, "", r.pivot.total)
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
		return fmt.Sprintf("The file's only date, %s, is read as a day. If it stands for a month, %s.", p.firstLabel, fix), nil
	}
	return "", &FormatError{Why: "Each row of the file is a month, but the comparison needs days. Before you export, " + fix + "."}
}
