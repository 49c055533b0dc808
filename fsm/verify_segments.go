package fsm

import (
	"errors"
	"fmt"

	"github.com/bursar-dev/bursar/fsm/segment"
)

// segments checks the file of each segment. If one cannot be had, nothing that follows from the lines can be
// checked, so whole is false.
func (v *verifier) segments() (whole bool, err error) {
	whole = true
	err = eachSegment(v, v.account, 0, func(s *Segment) (bool, error) {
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
	v.fault(LedgerFault{Kind: FaultSegment, Seq: f.From, Where: "segment " + f.Name(), Want: fmt.Sprintf("%s, in a file with SHA-256 %x", f.Content(), f.Hash), Found: lost.Err.Error()})
}

// line reads one line, like get.
func (v *verifier) line(seq uint64, into *Line) (bool, error) {
	if seq > v.mark.Evicted {
		return v.get(ledgerKey(v.account, seq), into)
	}
	return v.lines.line(seq, into)
}
