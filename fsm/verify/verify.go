package verify

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
	"github.com/bursar-dev/bursar/fsm/store"
)

// VerifyLedger recomputes everything that is derived from an account's ledger lines, and compares:
//
//	segments     each file has its hash; one that is missing or damaged is fetched again if it can be
//	chain        every number is there once, and each line has the hash of itself and the one before
//	prices       the terms and the usd of each event, by the version of the price book that it names
//	events       each event id leads to its line, and no id leads to a line that is not there; corrections too
//	             and no ID has counted twice (events.go)
//	index        each block of lines is under the values of its lines, and under no others (fsm/schema/line_index.go)
//	budgets      used is what the lines charged, what a backfill counted, and what was forfeited
//	credits      grants, months and balances add up (budgets.go)
//	sums         each rollup row of each bucket and dimension, except those of doubts and last calls
//	statements   lines, hashes, rows and totals of each finalized statement
//
// It reads one consistent point of the store while entries are applied. Memory is bounded, and
// lines are read once. Tables with many rows are compared by fingerprints (fingerprint.go). If
// these differ, the rows are compared one by one, in a pass over the lines for each part of at most
// verifyRows rows. Budgets take a pass for each verifyRows of them.
//
// Some things cannot be told from the lines that exist: sums and budgets of periods that begin
// before a line that retention has dropped, and statements with dropped lines. They are counted as
// unchecked, and are no fault. The same holds for lines that are written off.

// The kinds of faults.
const (
	FaultMissing    = "missing_line"    // a number without a line
	FaultUnreadable = "unreadable"      // a value that cannot be decoded, or a store that cannot be read
	FaultHash       = "line_hash"       // the line, or the one before it, is not what was written
	FaultDouble     = "double_event"    // two lines record one event
	FaultEvent      = "event_row"       // the row that makes an event count once
	FaultCorrection = "correction_row"  // the rows of a correction
	FaultPrice      = "price_terms"     // the cost of an event, by the price version that it names
	FaultIndex      = "index_row"       // a row of the ledger's index
	FaultBudget     = "budget_used"     // a budget's used
	FaultCredits    = "credits"         // the books of a budget's credit grants
	FaultSum        = "usage_row"       // a sum of usage
	FaultStatement  = "statement"       // a finalized statement
	FaultMark       = "ledger_mark"     // where chain or retention stand
	FaultSegment    = "segment"         // sealed lines that cannot be read
	FaultOther      = "foreign_account" // a line of another account
)

// Fault is one difference between the lines and what is stored.
type Fault struct {
	Kind    string
	Seq     uint64 // of the line; 0: the fault is not about a line
	EventID string // empty: the fault is not about an event
	Where   string // which row
	Want    string // according to the lines
	Found   string // in the store
}

// maxFaults is how many faults a verification describes. It counts all of them.
const maxFaults = 100

// Report is the result of a verification: what was compared, and what is wrong.
type Report struct {
	Account string
	Index   uint64 // log index it was read at
	First   uint64 // line; 0: there is none
	Last    uint64
	Lines   uint64
	Head    [32]byte // hash of the last line
	Dropped uint64   // lines up to this one were dropped by retention

	WrittenOff []schema.WriteOff

	Events, IndexRows, Budgets, Sums, Statements         uint64 // rows that were compared
	Credits                                              uint64 // budgets with credit grants
	UncheckedBudgets, UncheckedSums, UncheckedStatements uint64

	Faults     []Fault // the first maxFaults
	FaultCount uint64
}

// Sound reports whether nothing is wrong.
func (v *Report) Sound() bool { return v.FaultCount == 0 }

// Options are the caller's options.
type Options struct {
	// Step is called every few hundred lines or rows, with the units of work that are done and the
	// least number that there are. It may wait, to leave the processor to others. If it returns an
	// error, the verification ends. May be nil.
	Step func(done, total uint64) error
	// Recompute is set by report.Verify. Without it, statements count as unchecked.
	Recompute func(*schema.Statement) StatementCheck
	// MaxRows bounds the rows of one kind in memory. With fewer rows, the lines are read more often. 0 is the default.
	MaxRows int
}

// StatementCheck adds up a finalized statement again. It gets the lines in order, and then returns the differences.
type StatementCheck interface {
	Add(*schema.Line) error
	Check(stored *schema.Statement, previous *schema.StatementHead) []string
}

// Bounds of a verification.
const (
	verifyRows = 1 << 17 // of one kind in memory; about 60 MB for the largest kind
	verifyStep = 256     // lines or rows between two calls of Step
)

// Ledger recomputes an account's hashes, sums, budgets and statements from its ledger lines, and reports each
// stored value that differs. It reads only the snapshot and the segment files.
func Ledger(ctx context.Context, snapshot *ledger.Snapshot, account string, o Options) (*Report, error) {
	v := &verifier{
		ctx: ctx, r: snapshot, files: snapshot.Files(), o: &o, account: account,
		out: &Report{Account: account}, limit: cmp.Or(o.MaxRows, verifyRows),
	}
	err := v.run()
	if lost, ok := errors.AsType[*segment.UnavailableError](err); ok && ctx.Err() == nil {
		v.segmentFault(lost)
		err = nil
	} else if errors.Is(err, ledger.ErrUnreadable) {
		v.fault(Fault{Kind: FaultUnreadable, Where: "the store", Found: err.Error()})
		err = nil
	}
	return v.out, err
}

// verifier is a verification under way.
type verifier struct {
	ctx     context.Context
	r       *ledger.Snapshot
	files   *segment.Dir
	lines   *ledger.Reader // of r
	o       *Options
	account string
	out     *Report
	limit   int // rows of one kind in memory

	zone period.Zone
	mark schema.LedgerMark
	last uint64 // line
	// unsure is the latest time of a dropped or written-off line. A row that begins no later cannot be checked.
	unsure int64
	resets []uint64 // Settings.TimeResets

	budgets *budgetCheck
	sums    *sumCheck
	doubles *doubleCheck

	done, total uint64
}

// get and scan make it a reader. Their errors come from the store.

func (v *verifier) Get(key []byte, into any) (bool, error) {
	value, closer, err := v.r.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return v.rows().GetSealed(key, into)
	}
	if err != nil {
		return false, fmt.Errorf("%w: %w", ledger.ErrUnreadable, err)
	}
	defer closer.Close()
	return true, schema.DecodeValue(value, into)
}

func (v *verifier) Scan(lower, upper []byte, reverse bool, f func(key, value []byte) (bool, error)) error {
	var own error
	err := v.rows().Scan(lower, upper, reverse, func(key, value []byte) (bool, error) {
		var more bool
		more, own = f(key, value)
		return more, own
	})
	if err != nil && own == nil {
		return fmt.Errorf("%w: %w", ledger.ErrUnreadable, err)
	}
	return err
}

func (v *verifier) rows() *ledger.Rows { return v.r.Rows(v.ctx) }

// fault records a fault.
func (v *verifier) fault(f Fault) {
	v.out.FaultCount++
	if len(v.out.Faults) < maxFaults {
		v.out.Faults = append(v.out.Faults, f)
	}
}

// step counts one unit of work.
func (v *verifier) step() error {
	v.done++
	if v.done%verifyStep != 0 {
		return nil
	}
	if err := v.ctx.Err(); err != nil {
		return err
	}
	if v.o.Step == nil {
		return nil
	}
	return v.o.Step(v.done, max(v.done, v.total))
}

func (v *verifier) run() error {
	if err := v.open(); err != nil {
		return err
	}
	if whole, err := v.segments(); err != nil || !whole {
		return err
	}
	var settings schema.Settings
	if _, err := v.Get(schema.KeySettings, &settings); err != nil {
		return err
	}
	v.resets = settings.TimeResetIndexes()
	budgets, err := newBudgetCheck(v)
	if err != nil {
		return err
	}
	sums, err := newSumCheck(v)
	if err != nil {
		return err
	}
	v.budgets, v.sums, v.doubles = budgets, sums, newDoubleCheck(v)
	v.total = v.done + uint64(budgets.passes)*(v.last-v.mark.Dropped) + sums.stored
	differ, err := v.first()
	if err != nil {
		return err
	}
	for pass := 1; pass < budgets.passes || len(differ) > 0; pass++ {
		var part sumRange
		if len(differ) > 0 {
			part, differ = differ[0], differ[1:]
		}
		if err := v.again(pass, part); err != nil {
			return err
		}
	}
	if err := v.doubles.compare(); err != nil {
		return err
	}
	if err := v.credits(); err != nil {
		return err
	}
	return v.statements()
}

// first reads the lines and compares everything with them. It returns those parts of the sums that
// differ and have to be compared row by row.
func (v *verifier) first() ([]sumRange, error) {
	v.budgets.begin(0)
	v.sums.beginPrints()
	lines, rows, prices := newLineCheck(v), newRowCheck(v), newPriceCheck(v)
	blocks := newBlockCheck(v, rows)
	history := &historyCheck{v: v, rows: rows}
	err := v.eachLine(lines.unreadable, func(seq uint64, l *schema.Line) error {
		lines.line(seq, l)
		v.doubles.line(l)
		return errors.Join(prices.line(seq, l), blocks.add(seq, l), history.line(seq, l), v.budgets.line(l), v.sums.line(l))
	})
	if err == nil {
		v.out.Head = lines.prev
		err = errors.Join(blocks.flush(), rows.compare(), history.links(), v.budgets.compare(), v.sums.compare())
	}
	if err != nil || v.sums.prints == nil {
		return nil, err
	}
	return v.sums.comparePrints()
}

// again reads the lines once more, for other budgets and sums.
func (v *verifier) again(pass int, part sumRange) error {
	v.budgets.begin(pass)
	v.sums.begin(part)
	err := v.eachLine(nil, func(_ uint64, l *schema.Line) error {
		return errors.Join(v.budgets.line(l),
			v.sums.line(l))
	})
	return errors.Join(err, v.budgets.compare(), v.sums.compare())
}

// open reads what the verification starts from.
func (v *verifier) open() error {
	if _, err := v.Get(schema.LedgerMarkKey(v.account), &v.mark); err != nil {
		return err
	}
	lines, err := ledger.NewReader(v.ctx, v.r, v.account, new(atomic.Uint64))
	if err != nil {
		return err
	}
	if !lines.HasAccount() {
		return schema.NotFound("There is no account %q.", v.account)
	}
	v.lines = lines
	v.zone = lines.Zone()
	v.unsure = v.mark.LostUntil()
	applied, err := store.ReadApplied(v.r)
	if err != nil {
		return err
	}
	v.out.Index = applied.Index
	v.out.Dropped = v.mark.Dropped
	v.out.WrittenOff = v.mark.WriteOffs
	v.last = v.mark.Dropped
	lower, upper := schema.PrefixRange(schema.AccountPrefix(schema.TableLedger, v.account))
	return v.Scan(lower, upper, true, func(key, _ []byte) (bool, error) {
		v.last = max(v.last, binary.BigEndian.Uint64(key[len(key)-8:]))
		return false, nil
	})
}

// eachLine calls f with the account's lines in order. A line is valid during the call only. If
// unreadable is not nil, it is called for lines that cannot be decoded.
func (v *verifier) eachLine(unreadable func(seq uint64, err error), f func(seq uint64, l *schema.Line) error) error {
	err := v.lines.Each(&ledger.Filter{SkipWrittenOff: true}, 0, v.mark.Evicted, func(l *schema.Line) error {
		if err := v.step(); err != nil {
			return err
		}
		return f(l.Seq, l)
	})
	if err != nil {
		return err
	}
	var packed schema.PackedLine
	lower, upper := schema.PrefixRange(schema.AccountPrefix(schema.TableLedger, v.account))
	return v.Scan(lower, upper, false, func(key, value []byte) (bool, error) {
		if err := v.step(); err != nil {
			return false, err
		}
		seq := binary.BigEndian.Uint64(key[len(key)-8:])
		line, err := packed.Decode(value)
		if err != nil {
			if unreadable != nil {
				unreadable(seq, err)
			}
			return true, nil
		}
		return true, f(seq, line)
	})
}

// prunedBefore returns before which time an assignment may lack budgets, or have only a part of their usage.
func (v *verifier) prunedBefore(num uint64) (before int64, err error) {
	rows := 0
	if v.mark.PrunedBefore != 0 {
		lower, upper := schema.PrefixRange(schema.BudgetPrefix(num))
		err = v.Scan(lower, upper, false, func(_, _ []byte) (bool, error) {
			rows++
			return rows < schema.KeptPeriods, nil
		})
	}
	if rows < schema.KeptPeriods {
		return math.MinInt64, err
	}
	return v.mark.PrunedBefore, err
}
