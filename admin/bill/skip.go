package bill

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// maxSkipsListed is how many rows are named for each reason.
const maxSkipsListed = 10

// Why rows are skipped.
const (
	skipTitle    = "title rows"
	skipEmpty    = "empty rows"
	skipTotal    = "totals"
	skipNote     = "notes"
	skipHeader   = "repeated headers"
	skipService  = "services other than AI"
	skipUnbilled = "rows that are not billed for AI"
	skipMissing  = "missing amounts"
	skipCharge   = "taxes and fees that cover more than a day"
)

// skipped is the rows of a file that are not read for one reason.
type skipped struct {
	why   string
	rows  int
	lines []string // the first ones
	last  int      // a line of a pivot table has several records
	cost  Amount
}

func (r *reader) skip(why string, line int) *skipped {
	i := slices.IndexFunc(r.skipped, func(s *skipped) bool { return s.why == why })
	if i < 0 {
		i, r.skipped = len(r.skipped), append(r.skipped, &skipped{why: why})
	}
	s := r.skipped[i]
	if line == s.last {
		return s
	}
	s.last = line
	if s.rows++; s.rows <= maxSkipsListed {
		s.lines = append(s.lines, fmt.Sprint(line))
	}
	return s
}

func (s *skipped) String() string {
	noun := "line"
	if s.rows > 1 {
		noun = "lines"
	}
	text := fmt.Sprintf("Skipped %s on %s %s", s.why, noun, strings.Join(s.lines, ", "))
	if more := s.rows - len(s.lines); more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	if s.cost.Sign() != 0 {
		text += fmt.Sprintf(" (%s USD)", s.cost.Text(2))
	}
	return text + "."
}

var (
	// totalLabel matches a cell that says that its row is a sum, or belongs to the sums below a table.
	totalLabel = regexp.MustCompile(`(?i)^(.+ )?((sub-?)?totals?|totale|totaal|sum|(zwischen|gesamt)?summe|gesamt(ergebnis|betrag)?)([ :].*)?$|^(tax|rounding[ _]error|合計|合计)$`)
	// totalModels stand in place of the model in the sum of a day.
	totalModels = []string{"total", "totals", "subtotal", "sub-total", "grand total", "daily total", "sum", "summe", "gesamt"}
	hasDigit    = regexp.MustCompile(`\d`)
)

// notData says why the record is no row of the table, or returns "". A row with amounts is skipped
// only if it says that it is a sum, or is one.
func (r *reader) notData() string {
	if r.at.date < 0 {
		return r.notUndatedData()
	}
	date, model := r.field(r.at.date), r.field(r.at.model)
	if _, err := r.when(date); err == nil {
		if slices.ContainsFunc(totalModels, func(label string) bool { return strings.EqualFold(model, label) }) {
			return skipTotal
		}
		return ""
	}
	switch {
	case r.isEmpty():
		return skipEmpty
	case r.repeatsHeader():
		return skipHeader
	case totalLabel.MatchString(date),
		!hasDigit.MatchString(date) && slices.ContainsFunc(r.rec, func(s string) bool { return totalLabel.MatchString(strings.TrimSpace(s)) }),
		date == "" && model == "" && !r.isNote() && r.isSum():
		return skipTotal
	case date != "" && hasDigit.MatchString(date[:1]):
		return "" // a date that is wrong, or a row that was cut off
	case r.isNote():
		return skipNote
	}
	return ""
}

func (r *reader) isEmpty() bool { return strings.TrimSpace(strings.Join(r.rec, "")) == "" }

func (r *reader) repeatsHeader() bool { return slices.Equal(newHeader(r.rec, 0, 0).folded, r.h.folded) }

// isNote reports whether the record has no amounts, as a footer.
func (r *reader) isNote() bool {
	return !slices.ContainsFunc(r.at.amounts, func(column int) bool {
		_, err := (&notation{mark: '.'}).plain(splitNumber(r.field(column)), false)
		return err == nil || splitNumber(r.field(column)).shows() != 0
	})
}

// isSum reports whether each amount of the record is the sum of its column so far.
func (r *reader) isSum() bool {
	for i, column := range r.at.amounts {
		if text := r.field(column); text != "" {
			if a, err := r.amount(i, text); err != nil || a.n.Cmp(&r.sums[i].n) != 0 {
				return false
			}
		}
	}
	return true
}
