package ledger

import (
	"crypto/sha256"
	"encoding"
	"hash"
	"slices"

	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// A monthly statement contains the SHA-256 of its lines' hashes. Computing it from segments would read a column of
// every file. But when a line is written to a segment, the line's statement is nearly always known. So the segment
// records a precomputed digest: a hash of SHA-256's internal state before the segment's lines, and the state after
// them. If a draft statement's running SHA-256 matches the first, the draft jumps to the second. Any other draft reads
// the column, so a wrong guess costs only time.

// maxDigests bounds the months for which one segment records a precomputed state of the monthly statement's hash. For a
// month beyond the bound, computing the statement's hash has to read the segment's file.
const maxDigests = 16

// HashSegment adds the hashes of all lines in a segment to sum, the running SHA-256 of a statement. It avoids reading
// the segment's file if the segment records the state that sum reaches after these lines.
func (r *Reader) HashSegment(sum hash.Hash, seg *schema.Segment) error {
	before := sha256.Sum256(stateOf(sum))
	for _, d := range seg.Digests {
		if d.Before == before && d.Lines == seg.File.Lines() {
			return setState(sum, d.After)
		}
	}
	hashes, err := r.files.Hashes(r.ctx, &seg.File)
	sum.Write(hashes)
	return err
}

// digester computes, for each month in a new segment, the state of the statement's hash before and after the segment's
// lines.
type digester struct {
	reader *Reader
	zone   period.Zone
	// latest is the account's latest finalized statement, or nil.
	latest  *schema.StatementHead
	month   schema.Interval
	digests []schema.StatementDigest
	// hashes[i] is the running SHA-256 of the statement for the month of digests[i].
	hashes []hash.Hash
}

func (d *digester) open(r *Reader, zone period.Zone) (err error) {
	d.reader, d.zone = r, zone
	d.latest, err = schema.LatestStatement(r, r.account)
	return err
}

func (d *digester) add(l *schema.Line) error {
	at := l.Event.At
	if d.latest != nil && at < d.latest.To {
		// A line that a finalized statement already includes belongs to no future statement.
		if l.Seq <= d.latest.Through {
			return nil
		}
		at = d.latest.To
	}
	if at < d.month.Start || at >= d.month.End {
		_, d.month.Start, d.month.End = period.MonthAt(d.zone, at)
	}
	i := slices.IndexFunc(d.digests, func(x schema.StatementDigest) bool { return x.From == d.month.Start })
	if i < 0 {
		if i = len(d.digests); i == maxDigests {
			return nil
		}
		if err := d.resume(d.month.Start); err != nil {
			return err
		}
	}
	d.digests[i].Lines++
	d.hashes[i].Write(l.Hash[:])
	return nil
}

// resume starts computing the hash of one month's statement; from is the month's start. If earlier segments recorded a
// state of that hash, resume continues from the latest state.
func (d *digester) resume(from int64) error {
	sum := sha256.New()
	lower, upper := schema.PrefixRange(schema.AccountPrefix(schema.TableSegment, d.reader.account))
	err := d.reader.Scan(lower, upper, true, func(_, value []byte) (bool, error) {
		var s schema.Segment
		if err := schema.DecodeValue(value, &s); err != nil {
			return false, err
		}
		if i := slices.IndexFunc(s.Digests, func(x schema.StatementDigest) bool { return x.From == from }); i >= 0 {
			return false, setState(sum, s.Digests[i].After)
		}
		// Stop at a segment whose lines were all written over a day before the month began. Earlier segments cannot
		// have a line of the month.
		return s.LastSettled >= from-schema.DayMS, nil
	})
	d.digests, d.hashes = append(d.digests,
		schema.StatementDigest{From: from, Before: sha256.Sum256(stateOf(sum))}), append(d.hashes, sum)
	return err
}

func (d *digester) finish() []schema.StatementDigest {
	for i := range d.digests {
		d.digests[i].After = stateOf(d.hashes[i])
	}
	return d.digests
}

// stateOf returns the internal state of a SHA-256 hash. Marshaling that state cannot fail.
func stateOf(h hash.Hash) []byte {
	state, _ := h.(encoding.BinaryMarshaler).MarshalBinary()
	return state
}

func setState(h hash.Hash, state []byte) error {
	return h.(encoding.BinaryUnmarshaler).UnmarshalBinary(state)
}
