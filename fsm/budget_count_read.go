package fsm

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// A count reads stored sums where they can tell, and lines for the rest:
//
//	stored sums   an entity; a member or a provider, in any entity but a key; a tag in the whole account
//	lines         a tag below the root; a scope; the odd minutes of a period; the time before an entity joined its customer

// backfillSlack is how much earlier than its own time a line can have been settled, by the log's
// clock. An event's time may be up to MaxFuture ahead of the clock of the node that accepted it,
// and that clock may be off by as much again.
const backfillSlack = 2 * int64(MaxFuture/time.Millisecond)

// maxIndexedValues is for how many values the index finds the lines of each sooner than one pass reads those of all.
const maxIndexedValues = 16

// errLongCount says that a count has read as many lines as it may.
var errLongCount = errors.New("the count needs too many lines")

// usageCounter adds up BackfillSums at one index of an account's ledger.
type usageCounter struct {
	*Reader
	names    *Names
	placedAt map[EntityID]int64 // by customer and entity; see withinSince
	maxLines int                // 0: any number
	lines    int
}

// sumGroup names the sums that one reading serves. They differ in their subject's value, capability and models.
type sumGroup struct {
	stretch
	entity, subjectName, within, scope string
}

// countUsage fills in the amounts of some sums. After an error, those that it has not completed are Unfinished.
// A Subject without a value stands for all values: found then gets a sum for each value that has lines.
func (m *Machine) countUsage(
	ctx context.Context, account string, sums []BackfillSum, maxLines int,
) (h *SealedLines, found []*BackfillSum, err error) {
	h = &SealedLines{Used: sums}
	var count *UsageCount
	m.View(func(v *View) { count = NewUsageCount(sums, maxLines, v.s.accounts[account].withinSince) })
	if m.origin != nil { // a sandbox has no ledger
		m = m.origin
	}
	err = m.ReadLedger(ctx, account, func(l *Reader) (err error) {
		names := m.Names(account)
		if h.Through, err = l.last(); err != nil {
			return err
		}
		found, err = count.Run(l, names)
		return err
	})
	return h, found, err
}

// UsageCount fills in the amounts of some BackfillSums from an account's ledger.
type UsageCount struct {
	counter usageCounter
	groups  map[sumGroup]spenderSums
}

// NewUsageCount marks some sums as Unfinished, and prepares their count. maxLines bounds the lines that the count
// reads; 0 is no bound. withinSince returns a time from which all of an entity's lines have a customer in their chains.
func NewUsageCount(sums []BackfillSum, maxLines int, withinSince func(entity, customer string) int64) *UsageCount {
	c := &UsageCount{usageCounter{placedAt: map[EntityID]int64{}, maxLines: maxLines}, map[sumGroup]spenderSums{}}
	for i := range sums {
		s := &sums[i]
		s.Unfinished = true
		g := sumGroup{stretch{start: s.Start, end: s.End}, s.Entity, s.spender().SubjectName(), s.Within, s.key().scope}
		if c.groups[g] == nil {
			c.groups[g] = spenderSums{}
			c.counter.placedAt[EntityID{s.Within, s.Entity}] = withinSince(s.Entity, s.Within)
		}
		sp := s.spender().folded()
		c.groups[g][sp] = append(c.groups[g][sp], s)
	}
	return c
}

// Run fills in the amounts. After an error, the sums that it has not completed stay Unfinished. A sum's Subject without
// a value stands for all values: found then gets a sum for each value that has lines.
func (c *UsageCount) Run(l *Reader, names *Names) (found []*BackfillSum, err error) {
	c.counter.Reader = l
	c.counter.names = names
	for g, members := range c.groups {
		r := &groupReading{usageCounter: &c.counter, sumGroup: g, sums: members}
		r.template = members[Spender{g.entity, g.subjectName + ":"}]
		err = errors.Join(r.read(), names.Err())
		found = append(found, r.found...)
		if err != nil {
			return found, err
		}
		r.finish()
	}
	return found, nil
}

// withinSince returns a time from which all of an entity's lines have a customer in their chains. The customer may be "".
func (tn *accountState) withinSince(entity, customer string) int64 {
	if tn == nil || customer == "" {
		return period.MinTime
	}
	since := int64(period.MinTime)
	for m := tn.entities[entity]; m != nil; m = tn.entities[m.Parent] {
		if m.ID == customer {
			return since
		}
		since = max(since, m.UpdatedAt+backfillSlack) // a move sets it, and so does the entity's creation
	}
	return period.MaxTime
}

// groupReading adds up the sums of one group.
type groupReading struct {
	*usageCounter
	sumGroup
	sums      spenderSums
	template  []*BackfillSum // of all values, or nil
	found     []*BackfillSum // the copies of template
	lostUntil int64          // the latest time of lines that were needed and are gone, or 0
}

func (r *groupReading) finish() {
	for _, sums := range r.sums {
		for _, sum := range sums {
			sum.Unfinished = false
			if r.lostUntil != 0 {
				sum.From = r.lostUntil + 1
			}
		}
	}
}

// sumsOf returns the sums of a Spender.Subject.
func (r *groupReading) sumsOf(subject string) []*BackfillSum {
	sp := Spender{r.entity, subject}.folded()
	if r.sums[sp] == nil && sp.SubjectName() == r.subjectName {
		for _, each := range r.template {
			sum := new(*each)
			sum.Subject = sp.Subject
			r.sums[sp] = append(r.sums[sp], sum)
			r.found = append(r.found, sum)
		}
	}
	return r.sums[sp]
}

func (r *groupReading) read() error {
	whole := stretch{start: r.start, end: min(r.end, period.MaxTime)}
	stored, isExact, err := r.storedRange()
	if err != nil {
		return err
	}
	_, firstHour := BucketHour.Period(r.zone, min(whole.end, max(r.start, r.placedAt[EntityID{r.within, r.entity}]))-1)
	lastHour, _ := BucketHour.Period(r.zone, whole.end)
	if !isExact || firstHour >= lastHour {
		return r.readLines(stored, whole)
	}
	err = r.eachSum(stored, stretch{start: firstHour, end: lastHour}, func(subject, model string) SumTarget {
		return &sumsOfModel{r.sumsOf(subject), model}
	})
	if err != nil {
		return err
	}
	if err := r.readLines(stored, stretch{start: whole.start, end: firstHour}); err != nil {
		return err
	}
	return r.readLines(stored, stretch{start: lastHour, end: whole.end})
}

// storedRange returns stored sums that include all lines of the group. isExact says that they include no others.
func (r *groupReading) storedRange() (stored SumRange, isExact bool, err error) {
	isRoot := r.entity == r.account
	isBrokenDown := false
	if r.subjectName == SubjectMember || r.subjectName == SubjectProvider {
		isBrokenDown, err = r.HasBrokenDown(r.start)
		isBrokenDown = isBrokenDown && HasBreakdowns(r.entity)
	}
	switch {
	case r.subjectName == SubjectProvider && isBrokenDown:
		stored, isExact = SumRange{Dimension: SumByProvider, Place: r.entity}, true
	case r.subjectName == "" || r.subjectName == SubjectProvider:
		return SumRange{Dimension: SumByEntity, Values: []string{r.entity}}, r.subjectName == "" && r.scope == "", err
	case r.subjectName == SubjectMember && isBrokenDown && !isRoot:
		stored, isExact = SumRange{Dimension: SumByMemberWithin, Place: r.entity}, true
	case r.subjectName == SubjectMember:
		stored, isExact = SumRange{Dimension: SumByMember}, isRoot
	default:
		stored, isExact = SumRange{Dimension: SumBySubject, Prefix: r.subjectName + ":"}, isRoot
	}
	if r.template != nil {
		return stored, isExact, err
	}
	for sp := range r.sums {
		_, value, _ := strings.Cut(sp.Subject, ":")
		for _, form := range r.names.Stored(r.subjectName, value) {
			stored.Values = append(stored.Values, stored.Prefix+form)
		}
	}
	slices.Sort(stored.Values)
	stored.Values = slices.Compact(stored.Values)
	return stored, isExact, err
}

// eachSum adds the stored sums of some whole hours to what into returns for their Spender.Subject and model.
func (r *groupReading) eachSum(stored SumRange, hours stretch, into func(subject, model string) SumTarget) (err error) {
	EachSpan(hours.start, hours.end, r.zone, func(bucket Bucket, from, to int64) {
		if err != nil {
			return
		}
		stored.Bucket = bucket
		stored.From = from
		stored.To = to
		err = r.AddSums(stored, func(k SumKey) (SumTarget, error) {
			if stored.Dimension == SumByEntity {
				return into("", k.Model), nil
			}
			value := r.names.Name(r.subjectName, strings.TrimPrefix(k.Value, stored.Prefix))
			return into(FoldedSubject(r.subjectName+":"+value), k.Model), nil
		})
	})
	return err
}

// readLines adds the lines of a time, as far as the stored sums of its hours show that there are any.
func (r *groupReading) readLines(stored SumRange, of stretch) error {
	if of.start >= of.end {
		return nil
	}
	var hours stretch
	hours.start, _ = BucketHour.Period(r.zone, of.start)
	_, hours.end = BucketHour.Period(r.zone, of.end-1)
	hasLines := map[string]bool{}
	err := r.eachSum(stored, hours, func(subject, _ string) SumTarget {
		hasLines[subject] = true
		return nil
	})
	if err != nil || len(hasLines) == 0 {
		return err
	}
	if lost := r.mark.lostUntil(); lost >= of.start {
		r.lostUntil = max(r.lostUntil, min(lost, of.end-1))
	}
	for _, f := range r.filtersFor(slices.Collect(maps.Keys(hasLines)), of) {
		if err := r.each(&f, 0, allLines, func(l *Line) error { return r.addLine(l.Event) }); err != nil {
			return err
		}
	}
	return nil
}

// filtersFor returns filters that together find each line of some subjects once.
func (r *groupReading) filtersFor(subjects []string, of stretch) (all []LedgerFilter) {
	whole := LedgerFilter{Entity: r.entity, From: of.start, To: of.end, SkipWrittenOff: true}
	if subjects[0] == "" || r.subjectName == SubjectProvider || len(subjects) > maxIndexedValues {
		return []LedgerFilter{whole}
	}
	for _, subject := range subjects {
		f := whole
		if member, isMember := strings.CutPrefix(subject, SubjectMember+":"); isMember {
			f.Member = member
		} else {
			f.Subject = subject
		}
		all = append(all, r.names.Filters(f)...)
	}
	return all
}

func (r *groupReading) addLine(e Event) error {
	r.lines++
	if r.maxLines > 0 && r.lines > r.maxLines {
		return errLongCount
	}
	subjects := []string{""}
	if r.subjectName != "" {
		r.names.Reveal(&e)
		subjects = e.countedSubjects()
	}
	for _, subject := range subjects {
		for _, sum := range r.sumsOf(subject) {
			sum.Amount = saturate.Add(sum.Amount, sum.amountOf(&e))
		}
	}
	return nil
}

// sumsOfModel is a SumTarget for the stored sums of one spender and model.
type sumsOfModel struct {
	sums  []*BackfillSum
	model string
}

// Merge implements SumTarget.
func (t *sumsOfModel) Merge(stored *Sum) {
	usage := make([]Quantity, stored.Capabilities())
	for i := range usage {
		amount := stored.Amount(i)
		usage[i] = amount.Quantity
		if amount.TooLarge {
			usage[i].Amount = MaxAmount
		}
	}
	for _, sum := range t.sums {
		if len(sum.Models) == 0 || sum.Models.Has(t.model) {
			sum.Amount = saturate.Add(sum.Amount, sum.amountIn(usage))
		}
	}
}
