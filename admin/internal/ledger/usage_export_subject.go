package ledger

import (
	"context"
	"errors"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/report"
)

// maxDividingValues bounds the values of a subject that divides an export's groups. The lines of each are read by themselves.
const maxDividingValues = 100

// dividingSubject returns the subject that divides the groups, such as a feature, or "". Models need none of this.
func (x *usageExport) dividingSubject() string {
	if len(x.levels) < 2 || x.levels[0].by == ledger.ByModel || x.levels[0].by == x.levels[1].by || x.in.Subject != "" {
		return ""
	}
	if name, ok := x.levels[1].by.Subject(); ok {
		return name
	}
	return ""
}

// partsBySubject returns what each group of the first level has used with each value of the dividing subject.
func (x *usageExport) partsBySubject(ctx context.Context, pass *report.Pass, spans []UsageSpan) (map[groupID][]candidate, error) {
	values, err := x.h.reports.Groups(ctx, x.in.Account, nil, spans, x.query(x.levels[1]))
	if errors.Is(err, report.ErrTooManyGroups) {
		return nil, x.tooManyValues()
	}
	if err != nil {
		return nil, err
	}
	if len(values[0]) > maxDividingValues {
		return nil, x.tooManyValues()
	}
	parts, q := map[groupID][]candidate{}, x.query(x.levels[0])
	for _, value := range values[0] {
		q.Subject = x.dividingSubject() + ":" + value.Subject
		tallies, err := pass.Tally(ctx, nil, spans, q)
		if err != nil {
			return nil, err
		}
		for _, g := range tallies[0].Groups() {
			part := candidateOf(g, x.levels[0].by, x.in.Capability)
			whole := part.groupID
			part.groupID = groupID{id: value.Subject}
			parts[whole] = append(parts[whole], part)
		}
	}
	return parts, nil
}

func (x *usageExport) tooManyValues() error {
	const format = "The export cannot be broken down by %s, which has more than %d values. Group by that tag first, or choose a smaller team or customer."
	return api.InvalidField("group_by", format, x.dividingSubject(), maxDividingValues)
}
