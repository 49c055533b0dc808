package verify

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
	"github.com/bursar-dev/bursar/fsm/store"
)

// The values of Fault.Kind.
const (
	// FaultMissing means that no ledger line exists for a sequence number.
	FaultMissing = "missing_line"
	// FaultUnreadable means that a stored value cannot be decoded, or that the store cannot be read.
	FaultUnreadable = "unreadable"
	// FaultHash means that a ledger line, or the line before it, was changed after being written.
	FaultHash = "line_hash"
	// FaultDuplicateEvent means that two ledger lines record the same event.
	FaultDuplicateEvent = "double_event"
	// FaultEvent means that the row that maps an event ID to its ledger line is missing or wrong.
	FaultEvent = "event_row"
	// FaultCorrection means that a row that maps a correction's ID, or a corrected line, to the correction's ledger
	// line is missing or wrong.
	FaultCorrection = "correction_row"
	// FaultPrice means that an event's cost does not follow from the price book version that the event names.
	FaultPrice = "price_terms"
	// FaultIndex means that a row of the ledger's index is missing, wrong or superfluous.
	FaultIndex = "index_row"
	// FaultBudget means that a budget's used amount differs from the sum of the budget's charges.
	FaultBudget = "budget_used"
	// FaultCredits means that a budget's credit grants, monthly totals and balance do not add up.
	FaultCredits = "credits"
	// FaultSum means that a stored usage sum differs from the sum of the ledger lines.
	FaultSum = "usage_row"
	// FaultStatement means that a finalized statement differs from its ledger lines or from its audit entry.
	FaultStatement = "statement"
	// FaultMark means that a ledger line exists although retention has recorded the line as dropped.
	FaultMark = "ledger_mark"
	// FaultSegment means that a segment, which is a file of old ledger lines, is missing or damaged.
	FaultSegment = "segment"
	// FaultForeignAccount means that the account's ledger contains a line of another account.
	FaultForeignAccount = "foreign_account"
)

// Fault describes one problem that a verification has found, such as a stored sum that the ledger lines contradict.
type Fault struct {
	Kind string
	// Seq is the sequence number of the affected ledger line, or 0 if the fault concerns no line.
	Seq uint64
	// EventID is the ID of the affected event, or empty if the fault concerns no event.
	EventID string
	// Where names the faulty row for a human reader.
	Where string
	// Want describes the value that follows from the ledger lines.
	Want string
	// Found describes the value that the store holds.
	Found string
}

// maxFaults is the largest number of faults that a Report lists. Further faults are only counted.
const maxFaults = 100

// Report is the result of a verification. It counts the compared rows and lists the faults.
type Report struct {
	Account string
	// Index is the last Raft log index that the verified snapshot includes.
	Index uint64
	// First and Last are the sequence numbers of the first and the last line read, or 0 if the ledger has no lines.
	First uint64
	Last  uint64
	Lines uint64
	// Head is the hash of the ledger's last line.
	Head [32]byte
	// Dropped is the sequence number of the last line that retention has dropped, or 0 if no line was dropped.
	Dropped uint64

	// WrittenOff lists the ranges of ledger lines that an operator has declared lost for good.
	WrittenOff []schema.WriteOff

	// These fields count the stored rows of each kind that were compared with the ledger lines.
	Events, IndexRows, Budgets, Sums, Statements uint64
	// Credits is the number of budgets whose credit grants were checked.
	Credits uint64
	// These fields count the rows that could not be recomputed, for example because retention has dropped their lines.
	UncheckedBudgets, UncheckedSums, UncheckedStatements uint64

	// Faults lists the first maxFaults faults, and FaultCount counts all faults.
	Faults     []Fault
	FaultCount uint64
}

// Sound reports whether the verification found no fault.
func (r *Report) Sound() bool { return r.FaultCount == 0 }

// Options configure a verification. The zero value is valid.
type Options struct {
	// Progress, if not nil, is called every few hundred lines or rows, with the work done and a lower bound of the total.
	// Progress may sleep to leave the processor to other work. An error from Progress ends the verification.
	Progress func(done, total uint64) error
	// Recompute returns a checker for one finalized statement; package report supplies the function. If Recompute is
	// nil, all statements count as unchecked.
	Recompute func(*schema.Statement) StatementCheck
	// MaxRows limits how many rows of one kind are held in memory. A lower limit causes more passes over the ledger
	// lines. Zero selects the default limit.
	MaxRows int
}

// StatementCheck recomputes one finalized statement. Add receives the statement's ledger lines in order. Check then
// describes each difference between those lines and the stored statement.
type StatementCheck interface {
	Add(*schema.Line) error
	Check(stored *schema.Statement, previous *schema.StatementHead) []string
}

const (
	// verifyRows is the default of Options.MaxRows. So many rows of the largest kind take about 60 MB of memory.
	verifyRows = 1 << 17
	// verifyStep is the number of lines or rows that are read between two calls of Options.Progress.
	verifyStep = 256
)

// Ledger recomputes an account's hashes, sums, budgets and statements from its ledger lines, and reports each
// stored value that differs. It reads only the snapshot and the segment files.
func Ledger(ctx context.Context, snapshot *ledger.Snapshot, account string, o Options) (*Report, error) {
	v := &verifier{
		ctx: ctx, snapshot: snapshot, files: snapshot.Files(), options: &o, account: account,
		report: &Report{Account: account}, maxRows: cmp.Or(o.MaxRows, verifyRows),
	}
	err := v.run()
	if lost, ok := errors.AsType[*segment.UnavailableError](err); ok && ctx.Err() == nil {
		v.segmentFault(lost)
		err = nil
	} else if errors.Is(err, ledger.ErrUnreadable) {
		v.fault(Fault{Kind: FaultUnreadable, Where: "the store", Found: err.Error()})
		err = nil
	}
	return v.report, err
}

// verifier holds the state of one running verification of one account.
type verifier struct {
	ctx      context.Context
	snapshot *ledger.Snapshot
	files    *segment.Dir
	lines    *ledger.Reader
	options  *Options
	account  string
	report   *Report
	// maxRows is the largest number of rows of one kind to hold in memory.
	maxRows int

	zone period.Zone
	mark schema.LedgerMark
	// lastSeq is the sequence number of the account's last ledger line.
	lastSeq uint64
	// lostUntil is the latest event time of any dropped or written-off line, in Unix milliseconds. A sum or a budget
	// whose period begins at or before this time cannot be recomputed.
	lostUntil int64
	// resets lists the numbers of the audit entries at which the log's clock was set back.
	resets []uint64

	budgets *budgetCheck
	sums    *sumCheck
	doubles *doubleCheck

	done, total uint64
}

// Get decodes the value under key from the snapshot, or from a file of sealed rows if the snapshot lacks the key. It
// reports whether the key exists. A failure of the store wraps ledger.ErrUnreadable.
func (v *verifier) Get(key []byte, into any) (bool, error) {
	value, closer, err := v.snapshot.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return v.rows().GetSealed(key, into)
	}
	if err != nil {
		return false, fmt.Errorf("%w: %w", ledger.ErrUnreadable, err)
	}
	defer closer.Close()
	return true, schema.DecodeValue(value, into)
}

// Scan calls visit with each stored or sealed row in [lower, upper). A failure to read wraps ledger.ErrUnreadable, and
// an error from visit is returned unchanged.
func (v *verifier) Scan(lower, upper []byte, reverse bool, visit func(key, value []byte) (bool, error)) error {
	var visitErr error
	err := v.rows().Scan(lower, upper, reverse, func(key, value []byte) (bool, error) {
		var more bool
		more, visitErr = visit(key, value)
		return more, visitErr
	})
	if err != nil && visitErr == nil {
		return fmt.Errorf("%w: %w", ledger.ErrUnreadable, err)
	}
	return err
}

func (v *verifier) rows() *ledger.Rows { return v.snapshot.Rows(v.ctx) }

// fault counts a fault, and adds the fault to the report unless the report already lists maxFaults.
func (v *verifier) fault(f Fault) {
	v.report.FaultCount++
	if len(v.report.Faults) < maxFaults {
		v.report.Faults = append(v.report.Faults, f)
	}
}

// step counts one line or row as read. At intervals it checks for cancellation and reports progress to Options.Progress.
func (v *verifier) step() error {
	v.done++
	if v.done%verifyStep != 0 {
		return nil
	}
	if err := v.ctx.Err(); err != nil {
		return err
	}
	if v.options.Progress == nil {
		return nil
	}
	return v.options.Progress(v.done, max(v.done, v.total))
}

// run performs all checks, in the order that the package comment gives.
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
	v.resets = settings.TimeResetAuditSeqs()
	budgets, err := newBudgetCheck(v)
	if err != nil {
		return err
	}
	sums, err := newSumCheck(v)
	if err != nil {
		return err
	}
	v.budgets, v.sums, v.doubles = budgets, sums, newDoubleCheck(v)
	v.total = v.done + uint64(budgets.passes)*(v.lastSeq-v.mark.Dropped) + sums.stored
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

// first makes the first pass over the ledger lines, and feeds each line to every check. It returns the key ranges of
// usage sums whose fingerprints differ, which later passes compare row by row.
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
		v.report.Head = lines.prev
		err = errors.Join(blocks.flush(), rows.compare(), history.links(), v.budgets.compare(), v.sums.compare())
	}
	if err != nil || v.sums.prints == nil {
		return nil, err
	}
	return v.sums.comparePrints()
}

// again makes a further pass over the ledger lines, to check another group of budgets and one key range of usage sums.
func (v *verifier) again(pass int, part sumRange) error {
	v.budgets.begin(pass)
	v.sums.begin(part)
	err := v.eachLine(nil, func(_ uint64, l *schema.Line) error {
		return errors.Join(v.budgets.line(l),
			v.sums.line(l))
	})
	return errors.Join(err, v.budgets.compare(), v.sums.compare())
}

// open reads the account, the snapshot's applied log index, and the range of ledger lines that still exist.
func (v *verifier) open() error {
	if _, err := v.Get(schema.LedgerMarkKey(v.account), &v.mark); err != nil {
		return err
	}
	lines, err := ledger.NewReader(v.ctx, v.snapshot, v.account, new(atomic.Uint64))
	if err != nil {
		return err
	}
	if !lines.HasAccount() {
		return schema.NotFound("There is no account %q.", v.account)
	}
	v.lines = lines
	v.zone = lines.Zone()
	v.lostUntil = v.mark.LostUntil()
	applied, err := store.ReadApplied(v.snapshot)
	if err != nil {
		return err
	}
	v.report.Index = applied.Index
	v.report.Dropped = v.mark.Dropped
	v.report.WrittenOff = v.mark.WriteOffs
	v.lastSeq = v.mark.Dropped
	lower, upper := schema.PrefixRange(schema.AccountPrefix(schema.TableLedger, v.account))
	return v.Scan(lower, upper, true, func(key, _ []byte) (bool, error) {
		v.lastSeq = max(v.lastSeq, binary.BigEndian.Uint64(key[len(key)-8:]))
		return false, nil
	})
}

// eachLine calls visit with each of the account's ledger lines in order, from the segment files and then from the
// store. A line is valid only during the call. A stored line that cannot be decoded is skipped, and is reported to the
// unreadable callback if that callback is not nil.
func (v *verifier) eachLine(
	unreadable func(seq uint64, err error), visit func(seq uint64, l *schema.Line) error,
) error {
	err := v.lines.Each(&ledger.Filter{SkipWrittenOff: true}, 0, v.mark.Evicted, func(l *schema.Line) error {
		if err := v.step(); err != nil {
			return err
		}
		return visit(l.Seq, l)
	})
	if err != nil {
		return err
	}
	var packed schema.LineDecoder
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
		return true, visit(seq, line)
	})
}

// line reads one ledger line from the store or from a segment file, and reports whether the line exists.
func (v *verifier) line(seq uint64, into *schema.Line) (bool, error) {
	if seq > v.mark.Evicted {
		return v.Get(schema.LedgerKey(v.account, seq), into)
	}
	return v.lines.Line(seq, into)
}
