package ledger

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/report"
)

// Sums reads sums of usage, for routes and for the leader's duties. It judges no caller.
type Sums struct{ reports *report.Reader }

// NewSums returns the sums of a machine's ledgers. engine may be nil.
func NewSums(m *fsm.Machine, engine report.Engine) *Sums { return &Sums{report.NewReader(m, engine)} }

// UsageSource is a report.Source.
type UsageSource report.Source

// SourceWithin returns the source of report.Reader.Source for the events of some entities, of which none is below
// another; nil: of the whole account. It has the rows of one place after another, so its reader must add them up.
func (s *Sums) SourceWithin(ctx context.Context, account string, places []string, q ledger.UsageQuery, others ...ledger.UsageQuery) UsageSource {
	if places == nil {
		return UsageSource(s.reports.Source(ctx, account, q, others...))
	}
	sources := make([]report.Source, len(places))
	for i, place := range places {
		narrowed := slices.Clone(others)
		for j := range narrowed {
			narrowed[j].Entity = place
		}
		q.Entity = place
		sources[i] = s.reports.Source(ctx, account, q, narrowed...)
	}
	return func(asked ledger.UsageQuery) (rows []ledger.UsageRow, next string, err error) {
		number, after, _ := strings.Cut(asked.After, " ")
		i, _ := strconv.Atoi(number) // no cursor: the first place
		if i >= len(places) {
			return nil, "", nil
		}
		asked.Entity, asked.After = places[i], after
		if rows, next, err = sources[i](asked); next == "" {
			i++
		}
		return rows, strconv.Itoa(i) + " " + next, err
	}
}

// GroupsWithin is report.Reader.Groups for the events of some places; see SourceWithin.
func (s *Sums) GroupsWithin(
	ctx context.Context, account string, places []string, spans []UsageSpan, queries ...ledger.UsageQuery,
) ([][]ledger.UsageRow, error) {
	return s.reports.Groups(ctx, account, places, spans, queries...)
}
