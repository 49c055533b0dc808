package ledger

import (
	"crypto/sha256"
	"encoding"
	"hash"
	"slices"

	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// A statement has the SHA-256 of its lines' hashes. To compute that from segments would read a column of each. But when a line
// is sealed, its statement is nearly always known. So sealing carries the hash on, and a segment records SHA-256's
// internal state before and after its lines. A draft whose own state is the one before can take the one after. Any other
// draft reads the column, so a wrong guess costs only time.

// maxDigests is more than the months in which events can lie.
const maxDigests = 16

func stateOf(h hash.Hash) []byte {
	state, _ := h.(encoding.BinaryMarshaler).MarshalBinary() // SHA-256 returns no error
	return state
}

func setState(h hash.Hash, state []byte) error {
	return h.(encoding.BinaryUnmarshaler).UnmarshalBinary(state)
}

// HashSegment adds the hashes of all lines of a segment to a statement's.
func (h *Reader) HashSegment(sum hash.Hash, x *schema.Segment) error {
	before := sha256.Sum256(stateOf(sum))
	for _, d := range x.Digests {
		if d.Before == before && d.Lines == x.File.Lines() {
			return setState(sum, d.After)
		}
	}
	hashes, err := h.files.Hashes(h.ctx, &x.File)
	sum.Write(hashes)
	return err
}

// digester makes the digests of one segment.
type digester struct {
	h       *Reader
	zone    period.Zone
	latest  *schema.StatementHead // finalized; nil: none
	month   schema.Interval
	digests []schema.StatementDigest
	hashes  []hash.Hash // of digests
}

func (d *digester) open(h *Reader, zone period.Zone) (err error) {
	d.h, d.zone = h, zone
	d.latest, err = schema.LatestStatement(h, h.account)
	return err
}

func (d *digester) add(l *schema.Line) error {
	at := l.Event.At
	if d.latest != nil && at < d.latest.To {
		if l.Seq <= d.latest.Through {
			return nil // its statement is finalized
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

// resume goes on with the hash of a month from the latest segment that has it.
func (d *digester) resume(from int64) error {
	sum := sha256.New()
	lower, upper := schema.PrefixRange(schema.AccountPrefix(schema.TableSegment, d.h.account))
	err := d.h.Scan(lower, upper, true, func(_, value []byte) (bool, error) {
		var s schema.Segment
		if err := schema.DecodeValue(value, &s); err != nil {
			return false, err
		}
		if i := slices.IndexFunc(s.Digests, func(x schema.StatementDigest) bool { return x.From == from }); i >= 0 {
			return false, setState(sum, s.Digests[i].After)
		}
		return s.LastSettled >= from-schema.DayMS, nil // earlier segments have no line of the month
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
