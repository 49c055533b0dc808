package ledger

import (
	"cmp"
	"context"
	"errors"
	"hash/maphash"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
)

// Callers choose the values of a subject, so there may be millions. A ranking holds two numbers for at
// most maxSubjectsHeld of them. If there are more, it splits them by hash and reads the sums once for
// each part.
const (
	maxSubjectsHeld  = 1 << 18
	subjectSplit     = 4
	maxSubjectsParts = 16
)

var errPartFull = errors.New("too many values for one pass")

// subjectScore is what a value of a subject is ranked by.
type subjectScore struct{ amount, events int64 }

type scoredSubject struct {
	value string
	subjectScore
}

func (a scoredSubject) compare(b scoredSubject) int {
	return cmp.Or(cmp.Compare(b.amount, a.amount), cmp.Compare(b.events, a.events), cmp.Compare(a.value, b.value))
}

// rankManySubjects is rank for more values than can be held with all their sums. It compares none.
func (r *ranking) rankManySubjects(ctx context.Context) (err error) {
	limit := min(r.in.Limit, maxCharted)
	if r.top.Groups, err = r.sumLeadingSubjects(ctx, limit, maxSubjectsHeld); err != nil {
		return err
	}
	r.top.Total = *newItem(groupID{})
	err = r.source.Each(ctx, r.spans, r.whole(), func(row *fsm.UsageRow) error { return addUsage(&r.top.Total, row) })
	r.keepFirst(limit)
	return err
}

// sumLeadingSubjects adds up the groups of the values that rank first, holding at most held values at a
// time. It returns how many values there are.
func (r *ranking) sumLeadingSubjects(ctx context.Context, limit, held int) (values int, err error) {
	var leaders []scoredSubject
	for parts := uint64(1); ; parts *= subjectSplit {
		if leaders, values, err = r.leadingSubjects(ctx, limit, held, parts); !errors.Is(err, errPartFull) {
			break
		}
		if parts == maxSubjectsParts {
			return 0, api.Conflict("%s has more than about %d values in this time: ask for a shorter time or one model", r.by, held*maxSubjectsParts)
		}
	}
	for i := 0; err == nil && i < len(leaders); i++ {
		id := groupID{id: leaders[i].value}
		g := newItem(id)
		r.groups[id] = g
		err = r.source.Each(ctx, r.spans, r.only(id), func(row *fsm.UsageRow) error { return addUsage(g, row) })
	}
	return values, err
}

// leadingSubjects ranks all values in a number of passes. Errors: errPartFull.
func (r *ranking) leadingSubjects(ctx context.Context, limit, held int, parts uint64) (leaders []scoredSubject, values int, err error) {
	seed, scores := maphash.MakeSeed(), map[string]subjectScore{}
	for part := range parts {
		clear(scores)
		err := r.source.Each(ctx, r.spans, r.grouped(), func(row *fsm.UsageRow) error {
			if maphash.String(seed, row.Subject)%parts != part {
				return nil
			}
			score, known := scores[row.Subject]
			if !known && len(scores) == held {
				return errPartFull
			}
			score.events += row.Events
			for _, u := range row.Usage {
				if u.Capability == r.in.Capability {
					if !AddExactly(&score.amount, u.Amount) {
						return ErrSumTooLarge(u.Capability)
					}
				}
			}
			scores[row.Subject] = score
			return nil
		})
		if err != nil {
			return nil, 0, err
		}
		values += len(scores)
		for value, score := range scores {
			s := scoredSubject{value, score}
			if at, _ := slices.BinarySearchFunc(leaders, s, scoredSubject.compare); at < limit {
				leaders = slices.Insert(leaders[:min(len(leaders), limit-1)], at, s)
			}
		}
	}
	return leaders, values, nil
}
