package report

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

const (
	maxReaders     = 2  // queries that add up lines at once; others wait
	maxMinuteHours = 25 // the longest day
	// DefaultEngineLines is from how many archived lines on the Engine reads them.
	DefaultEngineLines = 250_000
	// DefaultMaxLines is how many sealed lines a node reads one by one for a query.
	DefaultMaxLines = 5_000_000
)

// Reader answers the usage queries of one node. It is safe for concurrent use, once its fields are set.
type Reader struct {
	EngineLines uint64
	MaxLines    int
	MaxGroups   int // that a query holds in memory

	m       *fsm.Machine
	engine  Engine
	readers chan struct{}
	ledger  *ledger.Reader // whose stored sums it reads, in a Pass; nil: the present ones

	moves     *fsm.MoveIndex
	placement *Placement // nil: nobody asks
}

// NewReader returns a reader of a machine's ledgers. engine may be nil.
func NewReader(m *fsm.Machine, engine Engine) *Reader {
	return &Reader{
		EngineLines: DefaultEngineLines, MaxLines: DefaultMaxLines, MaxGroups: maxGroups, m: m,
		engine: engine, readers: make(chan struct{}, maxReaders), moves: fsm.NewMoveIndex(m),
	}
}

// Source returns a page of an account's sums, sorted by bucket, group and model. next is empty at the end.
//
// Errors: a *schema.Error with CodeInvalid for a wrong query or one beyond a bound, or with CodeConflict for a sum beyond
// int64 or lines that retention has dropped; a *segment.UnavailableError; an *EngineError.
type Source func(ledger.UsageQuery) (rows []ledger.UsageRow, next string, err error)

// Stored returns the source of the stored sums, which refuses a query that they cannot answer. The sums of one page are of
// one moment, so a later page may include lines that an earlier one does not.
func Stored(ctx context.Context, m *fsm.Machine, account string) Source {
	return func(q ledger.UsageQuery) (rows []ledger.UsageRow, next string, err error) {
		p := &page{m: m}
		if p.plan, err = newPlan(account, &q); err != nil {
			return nil, "", err
		}
		if !isStored(p.dimension) {
			return nil, "", invalid("group_by", "This report cannot be grouped by metadata, provider, feature or spender. Choose another grouping, such as entity or model.")
		}
		from, err := start(&q)
		if err != nil {
			return nil, "", err
		}
		names := m.Names(account)
		p.translate(names)
		err = m.ReadLedger(ctx, account, func(l *ledger.Reader) error {
			p.selectFewEntities(m)
			it, err := l.Sums(q.Bucket, p.dimension, from.Start, q.To)
			if err != nil {
				return err
			}
			next, err = p.readStored(l, it, names, from)
			return cmp.Or(err, it.Close())
		})
		p.name(names)
		if err = cmp.Or(err, names.Err()); err != nil {
			return nil, "", err
		}
		return p.rows, next, nil
	}
}

// Source returns the source for q, for other queries with the same filters, and for narrower ones, each with any bucket
// and time. Where it adds up lines, an entity counts under the type that it has now. It is for one goroutine.
func (r *Reader) Source(ctx context.Context, account string, q ledger.UsageQuery, others ...ledger.UsageQuery) Source {
	fromLines := r.linesSource(ctx, account, q, others)
	if storedPlan(account, q) == nil || q.Bucket == schema.BucketMinute {
		return fromLines
	}
	var gathered *table // of the latest query
	return func(asked ledger.UsageQuery) (rows []ledger.UsageRow, next string, err error) {
		isDivided, err := FenceOf(ctx).divides(ctx, q.Entity, asked.From)
		if err != nil {
			return nil, "", err
		}
		if isDivided || asked.Bucket == edge {
			return fromLines(asked)
		}
		if p := storedPlan(account, asked); p != nil && p.place == "" {
			return r.placedPage(ctx, account, asked)
		}
		from, err := start(&asked)
		if err = cmp.Or(err, check(&asked)); err != nil {
			return nil, "", err
		}
		if asked.After == "" || gathered == nil {
			gathered, err = r.storedTable(ctx, account, asked, from.Start)
		}
		if errors.Is(err, errNotStored) || asked.From >= asked.To {
			return fromLines(asked)
		}
		if err != nil {
			return nil, "", err
		}
		p := &page{m: r.m, plan: gathered.plans[0]}
		p.q.After, p.q.Limit, p.q.To = asked.After, asked.Limit, asked.To
		next, err = p.read(gathered.sums(p.dimension), from)
		return p.rows, next, err
	}
}

// storedTable gathers the stored sums of a query from a time on. Errors: errNotStored, too.
func (r *Reader) storedTable(ctx context.Context, account string, q ledger.UsageQuery, from int64) (*table, error) {
	p := storedPlan(account, q)
	if p == nil {
		return nil, errNotStored
	}
	sums := sumsByKey{}
	if err := r.gatherStored(ctx, account, []Span{{q.Bucket, from, q.To}}, want{q: q, perBucket: true, into: sums.of}); err != nil {
		return nil, err
	}
	p.q.Bucket = q.Bucket
	return &table{
		plans: []*plan{p}, rows: map[ledger.SumDimension]map[ledger.SumKey]*ledger.Sum{p.dimension: sums},
		order: map[ledger.SumDimension][]ledger.SumKey{},
	}, nil
}

// linesSource is Source for queries that are added up from lines.
func (r *Reader) linesSource(
	ctx context.Context, account string, q ledger.UsageQuery, others []ledger.UsageQuery,
) Source {
	tables := map[Span]*table{}
	return func(asked ledger.UsageQuery) (rows []ledger.UsageRow, next string, err error) {
		p := &page{m: r.m}
		if p.plan, err = newPlan(account, withoutFilters(asked, &q)); err != nil {
			return nil, "", err
		}
		from, err := start(&asked)
		if err = cmp.Or(err, check(&asked)); err != nil {
			return nil, "", err
		}
		key := Span{asked.Bucket, asked.From, asked.To}
		if t := tables[key]; t == nil || t.q.From > from.Start {
			whole := q
			whole.Bucket, whole.From, whole.To = asked.Bucket, from.Start, asked.To
			if tables[key], err = r.addUp(ctx, account, whole, others); err != nil {
				return nil, "", err
			}
		}
		p.tree = tables[key].tree
		if next, err = p.read(tables[key].sums(p.dimension), from); err != nil {
			return nil, "", err
		}
		return p.rows, next, nil
	}
}

// check refuses what a plan does not look at.
func check(q *ledger.UsageQuery) error {
	switch q.Bucket {
	case schema.BucketHour, schema.BucketDay, schema.BucketMonth, edge:
	case schema.BucketMinute:
		if q.From <= 0 || q.To > q.From+(maxMinuteHours*time.Hour).Milliseconds() {
			return invalid("from", "Usage by minute needs a start time, and covers at most %d hours. Choose a shorter time range.", maxMinuteHours)
		}
	default:
		return invalid("bucket", "Usage cannot be summed by %q. Choose minute, hour, day or month.", q.Bucket)
	}
	return schema.CheckSubjectFilter(q.Subject)
}

func (r *Reader) addUp(
	ctx context.Context, account string, q ledger.UsageQuery, others []ledger.UsageQuery,
) (*table, error) {
	t, err := newTable(r.m, account, q, others)
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(t.plans, (*plan).hasRoot) {
		if t.tree, err = r.treeSince(ctx, account, q.From); err != nil {
			return nil, err
		}
	}
	if err := r.fill(ctx, t); err != nil {
		return nil, err
	}
	return t, nil
}

// fill gives a table the lines that pass its filters.
func (r *Reader) fill(ctx context.Context, t *table) error {
	select {
	case r.readers <- struct{}{}:
		defer func() { <-r.readers }()
	case <-ctx.Done():
		return ctx.Err()
	}
	fence := FenceOf(ctx)
	isDivided, err := fence.divides(ctx, t.q.Entity, t.q.From)
	if err != nil {
		return err
	}
	if isDivided {
		t.visit, t.isFenced = fence.within(t.visit), true
	}
	var archived []schema.Segment
	err = r.m.ReadLedger(ctx, t.account, func(l *ledger.Reader) (err error) {
		t.begin(l.Zone())
		for i := 0; i < len(t.filters) && err == nil; i++ { // each leaves the same segments to the engine
			archived, err = r.read(l, t, &t.filters[i])
		}
		return err
	})
	if errors.Is(err, ledger.ErrTooManyLines) {
		advice := "Choose a shorter time range, or ask an operator to set up ClickHouse (--clickhouse-url)."
		if t.needsMetadata() {
			advice = "Choose a shorter time range, such as a month or a week. After an upgrade, wait until Bursar has totaled the older ledger lines."
		} else if r.engine != nil {
			advice = "Choose a shorter time range, or wait until the ledger lines have been archived."
		}
		return invalid("from", "This report covers too much older usage (more than %d records). %s", r.MaxLines, advice)
	}
	for i := 0; i < len(t.filters) && err == nil && len(archived) > 0; i++ {
		err = r.engine.Subtotals(ctx, t.request(t.filters[i], archived), t.visit)
		if _, refused := errors.AsType[*schema.Error](err); err != nil && !refused && ctx.Err() == nil {
			err = &EngineError{err}
		}
	}
	return cmp.Or(err, t.names.Err())
}

// read adds up the lines of one of a table's filters, except for the segments that it returns for the engine.
func (r *Reader) read(l *ledger.Reader, t *table, f *ledger.Filter) (archived []schema.Segment, err error) {
	if until, dropped := l.DroppedUntil(); dropped && f.From <= until {
		return nil, conflict("This report cannot include calls up to %s, because they were deleted when their retention period ended. Choose a later start. For earlier dates, you can still get hourly, daily or monthly totals by team, member or tag.", message.Time(until))
	}
	if t.fitsSubtotals() {
		return nil, l.Totals(f, t.visit)
	}
	l.LimitSealedLines(r.MaxLines)
	lines := uint64(0)
	err = l.Lines(f, func(s *schema.Segment) bool {
		suitsEngine := !t.needsMetadata() && t.q.Bucket != edge // an engine keeps no metadata apart, and cuts no bucket
		if r.engine == nil || !suitsEngine || !s.IsAt(r.engine.Archive()) {
			return false
		}
		archived, lines = append(archived, *s), lines+s.File.Lines()
		return true
	}, t.visit)
	if lines >= r.EngineLines {
		return archived, err
	}
	for i := 0; err == nil && i < len(archived); i++ {
		err = l.LinesOf(&archived[i], f, t.visit)
	}
	return nil, err
}
