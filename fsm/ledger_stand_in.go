package fsm

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// A line that a stand-in has priced waits for its model's real price, and is then corrected without a command.
// So does a line with the maker's price at a cloud.
//
// Invariant: such a line has a record in TableStandIn from the entry that writes it until the first entry that
// corrects it, or that confirms its cost. ReplaceStandIns touches only lines that have a record. So a line gets at most
// one such correction, however many leaders propose one, and none after a person's. The exception is a line that goes from
// a stand-in's price to the maker's: its record moves to a second group, where it waits for the cloud's price.
//
// Records are grouped by the names that price their lines, so the first of a group tells whether all can be corrected.

// standInBatch bounds the lines of one ReplaceStandIns.
const standInBatch = 200

// awaitRealPrice gives a new line its record, if it needs one.
func (t *txn) awaitRealPrice(l *schema.Line) {
	g, mark, err := ledger.StandInGroupOf(t, l)
	t.fail(err)
	if mark != "" && !t.old(replay.StandInsAwaitNoPrice) {
		t.put(g.Key(l.Seq), l.Event.ID)
	}
	if mark == "" {
		t.awaitFirstPrice(l)
	}
}

// stopAwaitingPrice deletes the record of a line that is corrected.
func (t *txn) stopAwaitingPrice(l *schema.Line) {
	g, mark, err := ledger.StandInGroupOf(t, l)
	t.fail(err)
	if unpriced, lacksPrice := unpricedGroup(l); lacksPrice && !t.old(replay.UnpricedLinesAwaitNoPrice) {
		t.del(unpriced.Key(l.Seq))
	}
	if mark == "" || t.old(replay.StandInsAwaitNoPrice) {
		return
	}
	t.del(g.Key(l.Seq))
	second := g.AtMakersPrice().Key(l.Seq)
	waitsAgain, err := t.Get(second, new(string))
	t.fail(err)
	if waitsAgain {
		t.del(second)
	}
}

// ReplaceStandIns ends the wait of some lines of a group.
type ReplaceStandIns struct {
	Account string              `msgpack:"a"`
	Group   uint64              `msgpack:"g"`
	Lines   []uint64            `msgpack:"l"`
	Items   []Correction        `msgpack:"i,omitempty"` // for those whose cost changes
	History *schema.SealedLines `msgpack:"h,omitempty"`

	// AtMakersPrice lists those of Lines that get the maker's price, and go on to wait for the cloud's.
	AtMakersPrice []uint64 `msgpack:"m,omitempty"`

	// Unpriced is the group's. Such corrections change only dollars.
	Unpriced bool `msgpack:"u,omitempty"`
}

func (ReplaceStandIns) kind() kind { return kindReplaceStandIns }

func (t *txn) applyReplaceStandIns(c ReplaceStandIns) *schema.Error {
	if max(len(c.Lines), len(c.Items), len(c.AtMakersPrice)) > schema.MaxBulk {
		return schema.Invalid("lines", "The list has too many lines. Send at most %d at a time.", schema.MaxBulk)
	}
	tn, refusal := t.account(c.Account)
	if refusal != nil {
		return refusal
	}
	lines, err := linesLeft(t.linesOf(tn, c.History), &tn.mark, c.Lines)
	if err != nil {
		return rejection(err)
	}
	group := ledger.StandInGroup{Account: c.Account, Names: c.Group, Unpriced: c.Unpriced}
	events := make([]string, len(c.AtMakersPrice)) // empty for a line that a person has corrected meanwhile
	for i, seq := range c.AtMakersPrice {
		if _, err := t.Get(group.Key(seq), &events[i]); err != nil {
			return nil // the whole Apply call fails
		}
	}
	waiting := Correct{Account: c.Account, History: c.History}
	for _, x := range c.Items {
		waits, err := t.Get(group.Key(x.Seq), new(string))
		if err != nil {
			return nil // the whole Apply call fails
		}
		if waits {
			waiting.Items = append(waiting.Items, x)
		}
	}
	correct := t.applyCorrect
	if c.Unpriced {
		correct = t.correctDollars
	}
	if len(waiting.Items) > 0 {
		if err := correct(waiting); err != nil {
			return err
		}
	}
	for i := range lines {
		t.countOpenDoubts(tn, &lines[i], -1)
	}
	for _, seq := range c.Lines {
		t.del(group.Key(seq))
	}
	for i, seq := range c.AtMakersPrice {
		if events[i] != "" {
			t.put(group.AtMakersPrice().Key(seq), events[i])
		}
	}
	for i := range lines {
		t.countOpenDoubts(tn, &lines[i], 1)
	}
	return nil
}

// linesLeft reads those of some lines that are neither dropped nor written off, each once.
func linesLeft(r lineSource, mark *schema.LedgerMark, seqs []uint64) (lines []schema.Line, err error) {
	for _, seq := range slices.Compact(slices.Sorted(slices.Values(seqs))) {
		if mark.IsWrittenOff(seq) {
			continue
		}
		var l schema.Line
		ok, err := r.Line(seq, &l)
		if err != nil {
			return nil, err
		}
		if ok {
			lines = append(lines, l)
		}
	}
	return lines, nil
}

// NextStandInGroup returns the first group after another that has waiting lines. The zero value is before all
// that have a stand-in, and with Unpriced it is before the others.
func (m *Machine) NextStandInGroup(after ledger.StandInGroup) (next ledger.StandInGroup, found bool, err error) {
	_, lower := schema.PrefixRange(after.Prefix())
	_, upper := schema.TableRange(after.Table())
	err = m.scan(lower, upper, false, func(key, _ []byte) (bool, error) {
		hashAt := len(key) - 16
		next = ledger.StandInGroup{
			Account: string(key[1 : hashAt-1]), Names: binary.BigEndian.Uint64(key[hashAt:]), Unpriced: after.Unpriced,
		}
		found = true
		return false, nil
	})
	return next, found, err
}

// PlanStandIns returns the command for a group's oldest lines. unpriced: it stops at one whose real price has not
// arrived. job makes the ids of its corrections unique.
func (m *Machine) PlanStandIns(g ledger.StandInGroup, job string) (plan ReplaceStandIns, unpriced bool, err error) {
	plan = ReplaceStandIns{Account: g.Account, Group: g.Names, Unpriced: g.Unpriced}
	var seqs []uint64
	var events []string
	lower, upper := schema.PrefixRange(g.Prefix())
	err = m.scan(lower, upper, false, func(key, value []byte) (bool, error) {
		var event string
		err := schema.DecodeValue(value, &event)
		seqs = append(seqs, binary.BigEndian.Uint64(key[len(key)-8:]))
		events = append(events, event)
		return len(seqs) < standInBatch, err
	})
	if err != nil {
		return plan, false, err
	}
	if g.Unpriced {
		unpriced, err = m.planUnpriced(&plan, seqs, events, job)
		return plan, unpriced, err
	}
	repricer := m.Repricer()
	for i, seq := range seqs {
		r, err := repricer.Line(g.Account, events[i], seq, 0)
		switch {
		case errors.Is(err, schema.ErrNotFound), errors.Is(err, schema.ErrConflict): // dropped, written off, or too costly for a line
		case err != nil:
			return plan, false, err
		case r.StandsIn, r.atMakersPrice && r.group != g: // the latter has had the maker's price already
			return plan, true, nil
		case r.Changes:
			id := fmt.Sprintf("rpr_%s_%d", job, seq)
			plan.Items = append(plan.Items, r.Correction(id, "the model's real price replaces a stand-in"))
		}
		plan.Lines = append(plan.Lines, seq)
		if err == nil && r.atMakersPrice {
			plan.AtMakersPrice = append(plan.AtMakersPrice, seq)
		}
	}
	return plan, false, nil
}
