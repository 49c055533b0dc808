package verify

import (
	"errors"
	"fmt"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
)

// lineCheck checks each ledger line's sequence number, account and hash. A line's hash covers the previous line's hash,
// so the hashes form a chain.
type lineCheck struct {
	v    *verifier
	next uint64
	prev [32]byte
	// linked is true if prev holds the hash of the directly preceding line. It is false after a gap in the ledger.
	linked  bool
	scratch schema.ChainScratch
}

func newLineCheck(v *verifier) *lineCheck {
	return &lineCheck{v: v, next: v.mark.Dropped + 1, prev: v.mark.DroppedHash, linked: true}
}

func (c *lineCheck) unreadable(seq uint64, err error) {
	c.v.fault(Fault{Kind: FaultUnreadable, Seq: seq, Where: fmt.Sprintf("line %d", seq), Found: err.Error()})
	c.next, c.linked = seq+1, false
}

// line checks the ledger's next line, and counts the line in the report.
func (c *lineCheck) line(seq uint64, l *schema.Line) {
	v := c.v
	if v.report.First == 0 {
		v.report.First = seq
	}
	v.report.Lines++
	v.report.Last = seq
	c.number(seq, l)
	if l.Event.Account != v.account {
		v.fault(Fault{
			Kind: FaultForeignAccount, Seq: seq, EventID: l.Event.ID, Where: fmt.Sprintf("line %d", seq),
			Want:  v.account,
			Found: l.Event.Account,
		})
	}
	c.chain(seq, l)
}

// number checks that a ledger line has the next sequence number. Lines that were written off as lost may be absent.
func (c *lineCheck) number(seq uint64, l *schema.Line) {
	v := c.v
	for _, w := range v.mark.WriteOffs {
		if c.next >= w.From && c.next <= min(w.Through, v.mark.Evicted) {
			c.next, c.linked = min(w.Through, v.mark.Evicted)+1, false
		}
	}
	if seq > c.next {
		where := fmt.Sprintf("line %d", c.next)
		if seq > c.next+1 {
			where = fmt.Sprintf("lines %d to %d", c.next, seq-1)
		}
		v.fault(Fault{
			Kind: FaultMissing, Seq: c.next, Where: where, Want: "a line for each number",
			Found: fmt.Sprintf("line %d follows line %d", seq, c.next-1),
		})
		c.linked = false
	}
	// The store must not hold a line that retention has dropped.
	if seq < c.next {
		v.fault(Fault{
			Kind: FaultMark, Seq: seq, EventID: l.Event.ID, Where: fmt.Sprintf("line %d", seq),
			Want: fmt.Sprintf("no line up to %d", v.mark.Dropped), Found: "a line",
		})
		c.linked = false
	}
	if l.Seq != seq {
		v.fault(Fault{
			Kind: FaultHash, Seq: seq, EventID: l.Event.ID, Where: fmt.Sprintf("line %d", seq),
			Want: fmt.Sprintf("seq %d", seq), Found: fmt.Sprintf("seq %d", l.Seq),
		})
	}
	c.next = seq + 1
}

// chain checks a ledger line's hash, in today's form or in the first release's form. The line after a gap cannot be
// checked, because the previous line's hash is unknown.
func (c *lineCheck) chain(seq uint64, l *schema.Line) {
	if want := c.scratch.Hash(&c.prev, l, false); c.linked && want != l.Hash &&
		c.scratch.Hash(&c.prev, l, true) != l.Hash {
		c.v.fault(Fault{Kind: FaultHash, Seq: seq, EventID: l.Event.ID,
			Where: fmt.Sprintf("line %d, or line %d before it, was changed", seq, seq-1),
			Want:  fmt.Sprintf("hash %x", want), Found: fmt.Sprintf("hash %x", l.Hash)})
	}
	c.prev, c.linked = l.Hash, true
}

// segments checks the hash of each of the account's segment files, and fetches a missing or damaged file again. It
// returns false if a file is unavailable, because nothing can be recomputed without the file's ledger lines.
func (v *verifier) segments() (whole bool, err error) {
	whole = true
	err = ledger.EachSegment(v, v.account, 0, func(s *schema.Segment) (bool, error) {
		if s.WrittenOff {
			return true, nil
		}
		err := v.files.Check(v.ctx, &s.File)
		if lost, ok := errors.AsType[*segment.UnavailableError](err); ok {
			v.segmentFault(lost)
			whole, err = false, nil
		}
		return true, errors.Join(err, v.ctx.Err())
	})
	return whole, err
}

func (v *verifier) segmentFault(lost *segment.UnavailableError) {
	f := &lost.File
	v.fault(Fault{
		Kind: FaultSegment, Seq: f.From, Where: "segment " + f.Name(),
		Want: fmt.Sprintf("%s, in a file with SHA-256 %x", f.Content(), f.Hash), Found: lost.Err.Error(),
	})
}
