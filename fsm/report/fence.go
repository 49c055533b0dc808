package report

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The hazard: an entity's sums and lines go with it when it moves. If Ada spends 444 at one customer and moves to another,
// the second customer may read Ada, and would learn what the first has spent.
//
// So the context of a customer's request carries a Fence. Whatever this package reads with that context about an entity
// that has arrived from outside is added up from the lines whose chains have the customer. If those cannot be read, the
// query fails: stored sums never stand in. An entity arrives by a move, or by its creation; see fence_early.go.

// Fence keeps the reads of one request to what was charged within a customer. The nil Fence hides nothing. It is safe for
// concurrent use.
type Fence struct {
	m                 *fsm.Machine
	moves             *fsm.MoveIndex
	early             *EarlyIndex
	serial            uint64 // among the fences of early, from 1
	account, customer string

	once     sync.Once
	arrivals Arrivals
	err      error

	subjectsMu sync.Mutex
	subjects   map[EntityRange]map[string]*ledger.Sum // see fence_subjects.go
}

type fenceKey struct{}

// WithFence returns a context whose reads keep to a customer.
func WithFence(ctx context.Context, m *fsm.Machine, moves *fsm.MoveIndex, early *EarlyIndex, account, customer string) context.Context {
	f := &Fence{m: m, moves: moves, early: early, serial: early.fences.Add(1), account: account, customer: customer}
	f.subjects = map[EntityRange]map[string]*ledger.Sum{}
	return context.WithValue(ctx, fenceKey{}, f)
}

// FenceOf returns the fence of a context, or nil.
func FenceOf(ctx context.Context) *Fence {
	f, _ := ctx.Value(fenceKey{}).(*Fence)
	return f
}

// Arrivals has the entities of a customer that have been outside it, each with the time at which it last came in.
type Arrivals map[string]int64

// mayBeForeign reports whether an entity's lines from a time on may have been charged outside the customer.
func (a Arrivals) mayBeForeign(entity string, from int64) bool {
	at, hasArrived := a[entity]
	return hasArrived && at+maxChainAge > from
}

// Predates reports whether a record of an entity, such as an alert or a request, is from before the entity came in.
func (a Arrivals) Predates(entity string, at int64) bool {
	arrivedAt, hasArrived := a[entity]
	return hasArrived && at < arrivedAt
}

// Arrivals returns the entities that a move has brought to the fence's customer. Call it outside any view.
// Errors: as of fsm.MoveIndex.Since.
func (f *Fence) Arrivals(ctx context.Context) (Arrivals, error) {
	if f == nil {
		return nil, nil
	}
	f.once.Do(func() { f.arrivals, f.err = f.readArrivals(ctx) })
	return f.arrivals, f.err
}

func (f *Fence) readArrivals(ctx context.Context) (Arrivals, error) {
	var since int64
	f.m.View(func(v *fsm.View) {
		if customer := v.Entity(f.account, f.customer); customer != nil {
			since = customer.CreatedAt
		}
	})
	moves, err := f.moves.Since(ctx, f.account, since)
	if err != nil {
		return nil, err
	}
	tree, arrivals := newPastTree(f.m, f.account, moves), Arrivals{}
	var moved []string
	f.m.View(func(v *fsm.View) {
		for id := range tree.movesOf {
			if v.Within(f.account, id, f.customer) {
				moved = append(moved, id)
			}
		}
	})
	for _, id := range moved {
		at, hasArrived := tree.arrival(id, f.customer)
		if !hasArrived {
			continue
		}
		// An entity that has never moved has been wherever the nearest one above it that has moved has been.
		f.m.EachEntity(fsm.EntityQuery{Account: f.account, Part: fsm.PartAt(id)},
			func(v *fsm.View, e *schema.Entity) bool {
				carrier := e
				for carrier != nil && tree.movesOf[carrier.ID] == nil {
					carrier = v.Entity(f.account, carrier.Parent)
				}
				if carrier != nil && carrier.ID == id && e.CreatedAt <= at {
					arrivals[e.ID] = at
				}
				return true
			})
	}
	return arrivals, nil
}

// ArrivalsFor is Arrivals for a reader of some ranges of usage. It adds those of their entities whose names were used
// outside the customer before they existed. Call it outside any view. Errors: also those of reading the ledger.
func (f *Fence) ArrivalsFor(ctx context.Context, ranges ...EntityRange) (Arrivals, error) {
	moved, err := f.Arrivals(ctx)
	if f == nil || err != nil {
		return nil, err
	}
	foreign, err := f.foreignNewcomers(ctx, ranges)
	if len(foreign) == 0 {
		return moved, err
	}
	arrivals := maps.Clone(moved)
	for _, n := range foreign {
		arrivals[n.id] = max(arrivals[n.id], n.createdAt)
	}
	return arrivals, err
}

// arrivalsInGroups is ArrivalsFor for the entities that are a plan's groups, from a time on.
func (f *Fence) arrivalsInGroups(ctx context.Context, p *plan, from int64) (Arrivals, error) {
	if f == nil {
		return nil, nil
	}
	var ranges []EntityRange
	if root, kind, ok := p.entityFilter(); ok {
		f.m.EachEntity(fsm.EntityQuery{Account: f.account, Part: fsm.PartAt(root), Type: kind},
			func(_ *fsm.View, e *schema.Entity) bool {
				ranges = append(ranges, EntityRange{Entity: e.ID, From: from})
				return true
			})
	}
	return f.ArrivalsFor(ctx, ranges...)
}

// divides reports whether only lines can tell what an entity has used within the customer from a time on.
func (f *Fence) divides(ctx context.Context, entity string, from int64) (bool, error) {
	if f == nil || entity == f.customer {
		return false, nil
	}
	arrivals, err := f.ArrivalsFor(ctx, EntityRange{Entity: entity, From: from})
	return arrivals.mayBeForeign(entity, from), err
}

// within passes on the lines that were charged within the customer.
func (f *Fence) within(visit ledger.ShareFunc) ledger.ShareFunc {
	return func(e *schema.Event, events int64) error {
		if !slices.Contains(e.Chain, f.customer) {
			return nil
		}
		return visit(e, events)
	}
}

// Hides reports whether a line was charged outside the customer.
func (f *Fence) Hides(e *schema.Event) bool {
	return f != nil && !slices.Contains(e.Chain, f.customer)
}

// maxOwnReadings is for how many entities reading the lines of each is cheaper than reading all of the customer's.
const maxOwnReadings = 16

// Sums returns, by index, the usage within the customer of those ranges whose stored sums may have more. Several may be of
// one entity.
func (f *Fence) Sums(ctx context.Context, ranges []EntityRange) (map[int]*ledger.Sum, error) {
	arrivals, err := f.ArrivalsFor(ctx, ranges...)
	if len(arrivals) == 0 || err != nil {
		return nil, err
	}
	sums, readings := map[int]*ledger.Sum{}, lineReadings{}
	for i, r := range ranges {
		if arrivals.mayBeForeign(r.Entity, r.From) {
			sums[i] = readings.sumOf(f.customer, r)
		}
	}
	if len(sums) == 0 {
		return nil, nil
	}
	return sums, f.m.ReadLedger(ctx, f.account, func(l *ledger.Reader) error {
		for filter, byEntity := range readings {
			if err := f.addLines(l, filter, byEntity); err != nil {
				return err
			}
		}
		return nil
	})
}

// lineReadings has the sums that are wanted of a customer's lines, by time and entity.
type lineReadings map[ledger.Filter]map[string]*ledger.Sum

// sumOf returns the sum to which addLines will add the customer's lines of a range.
func (readings lineReadings) sumOf(customer string, r EntityRange) *ledger.Sum {
	filter := ledger.Filter{Entity: customer, From: max(0, r.From), To: r.To}
	if readings[filter] == nil {
		readings[filter] = map[string]*ledger.Sum{}
	}
	if readings[filter][r.Entity] == nil {
		readings[filter][r.Entity] = new(ledger.Sum)
	}
	return readings[filter][r.Entity]
}

// addLines adds the customer's lines in the time of a filter to the sums of some entities.
func (f *Fence) addLines(l *ledger.Reader, filter ledger.Filter, byEntity map[string]*ledger.Sum) error {
	if len(byEntity) > maxOwnReadings {
		return l.Totals(&filter, func(e *schema.Event, events int64) error {
			for _, id := range e.Chain {
				if sum := byEntity[id]; sum != nil {
					sum.Add(e, events)
				}
			}
			return nil
		})
	}
	for id, sum := range byEntity {
		filter.Entity = id
		add := func(e *schema.Event, events int64) error {
			sum.Add(e, events)
			return nil
		}
		if err := l.Totals(&filter, f.within(add)); err != nil {
			return err
		}
	}
	return nil
}
