package ledger

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/saturate"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// BackfillSlack is how far an event's time can lie after the time at which its ledger line was written, in
// milliseconds. An event's time may be up to schema.MaxFuture ahead of the clock of the node that accepted the event,
// and that clock may differ from the log's clock by as much again.
const BackfillSlack = 2 * int64(schema.MaxFuture/time.Millisecond)

// maxIndexedValues is the most members, tag values or entities of one customer whose lines are looked up separately in
// the index. For more of them, one pass over all of the entity's or the customer's lines is faster.
const maxIndexedValues = 16

// errLongCount means that a BackfillCount would have to read more lines than its bound allows.
var errLongCount = errors.New("the count needs too many lines")

// BackfillCount computes from an account's ledger the usage with which new budgets start, and writes each amount into a
// schema.BackfillSum. It reads the stored usage sums where they are detailed enough, as for an entity's total. It reads
// ledger lines for the rest, such as a tag within one entity, or the partial hours at the ends of a budget's period.
type BackfillCount struct {
	counter usageCounter
	groups  map[sumGroup]SpenderSums
}

// NewBackfillCount prepares to compute the past usage with which new budgets start, and marks the given sums as
// Unfinished. maxLines bounds the ledger lines to read, and 0 means no bound. withinSince returns a time from which all
// of an entity's lines are also charged to the given customer.
func NewBackfillCount(
	sums []schema.BackfillSum, maxLines int, withinSince func(entity, customer string) int64,
) *BackfillCount {
	c := &BackfillCount{
		usageCounter{placedAt: map[schema.EntityID]int64{}, maxLines: maxLines}, map[sumGroup]SpenderSums{},
	}
	for i := range sums {
		s := &sums[i]
		s.Unfinished = true
		g := sumGroup{
			schema.Interval{Start: s.Start, End: s.End}, s.Entity, s.Spender().SubjectName(), s.Within, s.Key().Scope,
			s.Calls,
		}
		if c.groups[g] == nil {
			c.groups[g] = SpenderSums{}
			c.counter.placedAt[schema.EntityID{Account: s.Within, ID: s.Entity}] = withinSince(s.Entity, s.Within)
		}
		sp := s.Spender().Folded()
		c.groups[g][sp] = append(c.groups[g][sp], s)
	}
	return c
}

// Run computes the past usage of each new budget into the sums given to NewBackfillCount. After an error, the
// incomplete sums stay Unfinished. A sum whose Subject has no value, such as "end_user:", stands for every value of
// that tag. For such a sum, the result found has a separate sum for each value that has usage.
func (c *BackfillCount) Run(reader *Reader, names *Names, isAmong CallTest) (found []*schema.BackfillSum, err error) {
	c.counter.isAmong = isAmong
	c.counter.Reader = reader
	c.counter.names = names
	passes := map[string]customerPass{}
	for g, members := range c.groups {
		r := &groupReading{usageCounter: &c.counter, sumGroup: g, sums: members}
		r.template = members[schema.Spender{Entity: g.entity, Subject: g.subjectName + ":"}]
		err = errors.Join(r.read(), names.Err())
		found = append(found, r.found...)
		if err != nil {
			return found, err
		}
		if len(r.unread) == 0 {
			r.finish()
			continue
		}
		if passes[g.within] == nil {
			passes[g.within] = customerPass{}
		}
		passes[g.within][g.entity] = append(passes[g.within][g.entity], r)
	}
	for customer, pass := range passes {
		if err := pass.run(reader, customer); err != nil {
			return found, err
		}
	}
	return found, nil
}

// CallTest reports whether an event is among the schema.BackfillSum.Calls of a sum. Only the entity tree can tell.
type CallTest func(e *schema.Event, sum *schema.BackfillSum) bool

// add adds an event to a sum of the past usage of one of its spenders.
func (isAmong CallTest) add(sum *schema.BackfillSum, e *schema.Event) {
	if sum.Calls == schema.AllCalls || isAmong(e, sum) {
		sum.Amount = saturate.Add(sum.Amount, sum.AmountOf(e))
	}
}

// usageCounter holds what all passes of a BackfillCount share: the ledger reader, and the bound on the lines read.
type usageCounter struct {
	*Reader
	names   *Names
	isAmong CallTest
	// placedAt gives the time from which all of an entity's ledger lines are also charged to a customer entity. In the
	// key, ID is the entity, and Account holds the customer's ID rather than an account.
	placedAt map[schema.EntityID]int64
	// maxLines bounds the ledger lines that are read to compute new budgets' past usage. 0 means no bound.
	maxLines int
	lines    int
}

// sumGroup identifies the new budgets whose past usage one pass over the ledger can compute together. These budgets
// differ only in their member or tag value, their capability and their models.
type sumGroup struct {
	schema.Interval
	entity, subjectName, within, scope string
	calls                              schema.TagCalls
}

// groupReading is one pass over the ledger. It computes the past usage of new budgets that differ only in their member
// or tag value, their capability and their models.
type groupReading struct {
	*usageCounter
	sumGroup
	sums SpenderSums
	// template holds the blank results of the budgets that apply to each member, or to each value of a tag. They are
	// copied for every member or value that has usage. template is nil if there is no such budget.
	template []*schema.BackfillSum
	// found collects the past usage of each member or tag value that was discovered while reading the ledger.
	found []*schema.BackfillSum
	// lostUntil is the latest time of a needed line that was dropped or written off, or 0 if no such line is missing.
	lostUntil int64
	// unread lists the time ranges whose lines are left for a customerPass.
	unread []schema.Interval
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

// sumsOf returns the sums of past usage for a member or tag, given as "name:value", or for the entity itself, given as
// "". If a value of the tag being counted has no sums yet, sumsOf first copies the blank sums in r.template for it.
func (r *groupReading) sumsOf(subject string) []*schema.BackfillSum {
	sp := schema.Spender{Entity: r.entity, Subject: subject}.Folded()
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
	whole := schema.Interval{Start: r.Start, End: min(r.End, period.MaxTime)}
	stored, isExact, err := r.storedRange()
	if err != nil {
		return err
	}
	_, firstHour := schema.BucketHour.Period(r.zone,
		min(whole.End, max(r.Start, r.placedAt[schema.EntityID{Account: r.within, ID: r.entity}]))-1)
	lastHour, _ := schema.BucketHour.Period(r.zone, whole.End)
	if !isExact || r.calls != schema.AllCalls || firstHour >= lastHour {
		return r.readLines(stored, whole)
	}
	err = r.eachSum(stored, schema.Interval{Start: firstHour, End: lastHour}, func(subject, model string) SumTarget {
		return &sumsOfModel{r.sumsOf(subject), model}
	})
	if err != nil {
		return err
	}
	if err := r.readLines(stored, schema.Interval{Start: whole.Start, End: firstHour}); err != nil {
		return err
	}
	return r.readLines(stored, schema.Interval{Start: lastHour, End: whole.End})
}

// storedRange selects stored usage sums that include every ledger line which the new budgets must count. isExact
// reports that the selected sums include no other lines.
func (r *groupReading) storedRange() (stored SumRange, isExact bool, err error) {
	isRoot := r.entity == r.account
	isBrokenDown := false
	if r.subjectName == schema.SubjectMember || r.subjectName == schema.SubjectProvider {
		isBrokenDown, err = r.HasBreakdownsFrom(r.Start)
		isBrokenDown = isBrokenDown && schema.HasBreakdowns(r.entity)
	}
	switch {
	case r.subjectName == schema.SubjectProvider && isBrokenDown:
		stored, isExact = SumRange{Dimension: SumByProvider, Place: r.entity}, true
	case r.subjectName == "" || r.subjectName == schema.SubjectProvider:
		return SumRange{Dimension: SumByEntity, Values: []string{r.entity}}, r.subjectName == "" && r.scope == "", err
	case r.subjectName == schema.SubjectMember && isBrokenDown && !isRoot:
		stored, isExact = SumRange{Dimension: SumByMemberWithin, Place: r.entity}, true
	case r.subjectName == schema.SubjectMember:
		stored, isExact = SumRange{Dimension: SumByMember}, isRoot
	default:
		stored, isExact = SumRange{Dimension: SumBySubject, Prefix: r.subjectName + ":"}, isRoot
	}
	if r.template != nil {
		return stored, isExact, err
	}
	for sp := range r.sums {
		_, value, _ := strings.Cut(sp.Subject, ":")
		for _, form := range r.names.StoredForms(r.subjectName, value) {
			stored.Values = append(stored.Values, stored.Prefix+form)
		}
	}
	sorting.Strings(stored.Values)
	stored.Values = slices.Compact(stored.Values)
	return stored, isExact, err
}

// eachSum reads the stored sums for a range of whole hours, and adds each to a target that the callback into chooses.
// into receives the sum's member or tag as "name:value" ("" for the entity's own sum), and the sum's model.
func (r *groupReading) eachSum(
	stored SumRange, hours schema.Interval, into func(subject, model string) SumTarget,
) (err error) {
	EachBucketRange(hours.Start, hours.End, r.zone, func(bucket schema.Bucket, from, to int64) {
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
			return into(schema.FoldedSubject(r.subjectName+":"+value), k.Model), nil
		})
	})
	return err
}

// readLines adds the ledger lines of a time range to the new budgets' past usage. It first checks the stored sums of
// the surrounding hours, and looks only for the members or tag values that have usage there. It leaves the lines of an
// entity within a customer for a customerPass.
func (r *groupReading) readLines(stored SumRange, of schema.Interval) error {
	if of.Start >= of.End {
		return nil
	}
	var hours schema.Interval
	hours.Start, _ = schema.BucketHour.Period(r.zone, of.Start)
	_, hours.End = schema.BucketHour.Period(r.zone, of.End-1)
	hasLines := map[string]bool{}
	err := r.eachSum(stored, hours, func(subject, _ string) SumTarget {
		hasLines[subject] = true
		return nil
	})
	if err != nil || len(hasLines) == 0 {
		return err
	}
	if lost := r.mark.LostUntil(); lost >= of.Start {
		r.lostUntil = max(r.lostUntil, min(lost, of.End-1))
	}
	if r.within != "" && r.subjectName == "" {
		r.unread = append(r.unread, of)
		return nil
	}
	return r.lookUpLines(slices.Collect(maps.Keys(hasLines)), of)
}

// lookUpLines adds the lines that some members or tags have in a time range. The subject "" is the entity itself.
func (r *groupReading) lookUpLines(subjects []string, of schema.Interval) error {
	for _, f := range r.filtersFor(subjects, of) {
		if err := r.Each(&f, 0, AllLines, func(l *schema.Line) error { return r.addLine(l.Event) }); err != nil {
			return err
		}
	}
	return nil
}

// filtersFor returns filters that together find each line of the given members or tags in a time range exactly once.
func (r *groupReading) filtersFor(subjects []string, of schema.Interval) (all []Filter) {
	whole := Filter{Entity: r.entity, From: of.Start, To: of.End, SkipWrittenOff: true}
	if subjects[0] == "" || r.subjectName == schema.SubjectProvider || len(subjects) > maxIndexedValues {
		return []Filter{whole}
	}
	for _, subject := range subjects {
		f := whole
		if member, isMember := strings.CutPrefix(subject, schema.SubjectMember+":"); isMember {
			f.Member = member
		} else {
			f.Subject = subject
		}
		all = append(all, r.names.Filters(f)...)
	}
	return all
}

func (r *groupReading) addLine(e schema.Event) error {
	r.lines++
	if r.maxLines > 0 && r.lines > r.maxLines {
		return errLongCount
	}
	subjects := []string{""}
	if r.subjectName != "" {
		r.names.Reveal(&e)
		subjects = e.CountedSubjects()
	}
	for _, subject := range subjects {
		for _, sum := range r.sumsOf(subject) {
			r.isAmong.add(sum, &e)
		}
	}
	return nil
}

// sumsOfModel is a SumTarget that adds one model's stored usage to the past usage with which some new budgets start.
type sumsOfModel struct {
	sums  []*schema.BackfillSum
	model string
}

// Merge adds stored usage to the past usage of each new budget that covers the model.
func (t *sumsOfModel) Merge(stored *Sum) {
	usage := make([]schema.Quantity, stored.Capabilities())
	for i := range usage {
		amount := stored.Amount(i)
		usage[i] = amount.Quantity
		if amount.TooLarge {
			usage[i].Amount = schema.MaxAmount
		}
	}
	for _, sum := range t.sums {
		if len(sum.Models) == 0 || sum.Models.Has(t.model) {
			sum.Amount = saturate.Add(sum.Amount, sum.AmountIn(usage))
		}
	}
}

// SpenderSums holds the past usage that is being computed for new budgets, by spender: an entity, or a member or tag
// value at an entity. In the keys, members' names and end users' email addresses are normalized by Spender.Folded.
type SpenderSums map[schema.Spender][]*schema.BackfillSum

// Add adds a ledger line's event to the sums of every entity, member and tag value that the event is charged to. Add
// first replaces the event's pseudonyms with names.
func (all SpenderSums) Add(names *Names, e schema.Event, isAmong CallTest) {
	names.Reveal(&e)
	e.EachSpender(true, func(sp schema.Spender) {
		for _, sum := range all[sp.Folded()] {
			isAmong.add(sum, &e)
		}
	})
}

// AddToEachInChain adds an event to the sums of each entity that the event is charged to (Event.Chain), and not to the
// sums of members or tags. An entity that occurs twice in Event.Chain counts the event twice.
func (all SpenderSums) AddToEachInChain(e *schema.Event) {
	for _, id := range e.Chain {
		for _, sum := range all[schema.Spender{Entity: id}] {
			sum.Amount = saturate.Add(sum.Amount, sum.AmountOf(e))
		}
	}
}
