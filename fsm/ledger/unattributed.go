package ledger

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// UnattributedPage adds up one page of an account's unattributed events, with their corrections. An event is
// unattributed if none of the entities that it names existed when it was accepted. Such an event is charged to the
// account's root.
type UnattributedPage struct {
	// Entities has a sum for each entity ID that the events named. The sum with the most events comes first.
	Entities []UnattributedSum
	// Total counts each event once, even if the event named several entities. Total.Entity is empty.
	Total UnattributedSum
	// Next is the sequence number of the line after which the next page begins, or 0 on the last page.
	Next uint64
}

// UnattributedSum is the usage of the events that named one unknown entity.
type UnattributedSum struct {
	// Entity is the entity ID as the events gave it. Entity is empty for events that named no entity.
	Entity string
	Events int64
	// Usage is sorted by capability.
	Usage []schema.Quantity
}

// A page of unattributed events ends once it covers this many lines or entity IDs.
const (
	maxUnattributedLines    = 10 * MaxPage
	maxUnattributedEntities = 1000
)

// Unattributed adds up one page of the unattributed events with times in [from, to), oldest first. after is 0 for the
// first page, and otherwise the previous page's Next. omits, which may be nil, selects entity IDs to leave out. An
// event is left out if all of its IDs are.
func (r *Reader) Unattributed(from, to int64, after uint64, omits func(entity string) bool) (*UnattributedPage, error) {
	total, entities := &schema.Rollup{}, map[string]*schema.Rollup{}
	f := Filter{Unattributed: true, From: from, To: to, OldestFirst: true}
	for read := 0; read < maxUnattributedLines && len(entities) < maxUnattributedEntities; {
		lines, next, err := r.Page(&f, after, MaxPage)
		if err = cmp.Or(r.ctx.Err(), err); err != nil {
			return nil, err
		}
		for i := range lines {
			e, events := &lines[i].Event, lines[i].EventDelta()
			named := slices.Clone(e.Entities)
			if len(named) == 0 {
				named = append(named, "")
			}
			if omits != nil {
				named = slices.DeleteFunc(named, omits)
			}
			if len(named) == 0 {
				continue
			}
			total.AddEvent(e, events)
			sorting.Strings(named)
			for _, id := range slices.Compact(named) {
				if entities[id] == nil {
					entities[id] = &schema.Rollup{}
				}
				entities[id].AddEvent(e, events)
			}
		}
		read += len(lines)
		if after = next; next == 0 {
			break
		}
	}
	page := &UnattributedPage{Next: after}
	var err error
	if page.Total, err = unattributedSum("", total); err != nil {
		return nil, err
	}
	for id := range maps.Keys(entities) {
		s, err := unattributedSum(id, entities[id])
		if err != nil {
			return nil, err
		}
		page.Entities = append(page.Entities, s)
	}
	slices.SortFunc(page.Entities, byMostEvents)
	return page, nil
}

func unattributedSum(id string, r *schema.Rollup) (UnattributedSum, error) {
	s := UnattributedSum{Entity: id, Events: r.Events}
	for _, c := range r.Sums {
		amount, fits := c.Amount()
		if !fits {
			return s, schema.Conflict("The total of %s is too large to report. Choose a shorter time range.",
				message.Metric(c.Capability))
		}
		s.Usage = append(s.Usage, schema.Quantity{Capability: c.Capability, Amount: amount})
	}
	return s, nil
}

// UnknownNames reads at most this many days and this many stored sums.
const (
	unknownNamesDays    = 7
	maxUnknownNamesRows = 100_000
)

// UnknownNames adds up the events that named entity IDs for which exists returns false. It returns one sum for each ID,
// most events first. It reads the daily sums that overlap [from, to), latest day first, and stops after 7 days or when
// it has read too many sums or IDs.
func (r *Reader) UnknownNames(from, to int64, exists func(entity string) bool) (all []UnattributedSum, err error) {
	names, rows := map[string]*Sum{}, 0
	into := func(k SumKey) (SumTarget, error) {
		rows++
		if rows > maxUnknownNamesRows || len(names) == maxUnattributedEntities {
			return nil, ErrStopScan
		}
		// This report is for misspelled names. Leave out API keys, because an unknown key is probably a deleted key.
		isKey := strings.HasPrefix(k.Value, schema.KeyIDPrefix)
		if isKey || exists(k.Value) {
			return nil, nil
		}
		if names[k.Value] == nil {
			names[k.Value] = new(Sum)
		}
		return names[k.Value], nil
	}
	for days := 0; days < unknownNamesDays && to > from && err == nil; days++ {
		day, _ := schema.BucketDay.Period(r.zone, to-1)
		err = r.AddSums(SumRange{
			Bucket: schema.BucketDay, From: day, To: to, Dimension: SumByEntity, PerBucket: true,
		}, into)
		to = day
	}
	if err != nil && !errors.Is(err, ErrStopScan) {
		return nil, err
	}
	for name, sum := range names {
		s, err := unattributedSum(name, &sum.rollup)
		if err != nil {
			return nil, err
		}
		if s.Events > 0 {
			all = append(all, s)
		}
	}
	slices.SortFunc(all, byMostEvents)
	return all, nil
}

func byMostEvents(a, b UnattributedSum) int {
	return cmp.Or(cmp.Compare(b.Events, a.Events), cmp.Compare(a.Entity, b.Entity))
}
