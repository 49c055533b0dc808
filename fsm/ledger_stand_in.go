package fsm

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/internal/modelname"
)

// A line that a stand-in has priced waits for its model's real price, and is then corrected without a command.
// So does a line with the maker's price at a cloud.
//
// Invariant: such a line has a record in tableStandIn from the entry that writes it until the first entry that
// corrects it, or that confirms its cost. ReplaceStandIns touches only lines that have a record. So a line gets at most
// one such correction, however many leaders propose one, and none after a person's. The exception is a line that goes from
// a stand-in's price to the maker's: its record moves to a second group, where it waits for the cloud's price.
//
// Records are grouped by the names that price their lines, so the first of a group tells whether all can be corrected.

// standInBatch bounds the lines of one ReplaceStandIns.
const standInBatch = 200

// StandInGroup names the waiting lines of one model at one provider. Groups are ordered by both fields.
type StandInGroup struct {
	Account string
	Names   uint64 // a hash

	// Unpriced is set for lines that have no price at all. They are listed apart; see ledger_unpriced.go.
	Unpriced bool
}

func (g StandInGroup) table() byte {
	if g.Unpriced {
		return tableUnpriced
	}
	return tableStandIn
}

func (g StandInGroup) prefix() []byte {
	return binary.BigEndian.AppendUint64(accountPrefix(g.table(), g.Account), g.Names)
}

func (g StandInGroup) key(seq uint64) []byte { return binary.BigEndian.AppendUint64(g.prefix(), seq) }

// atMakersPrice returns the group in which this one's lines wait once they have the maker's price.
func (g StandInGroup) atMakersPrice() StandInGroup {
	return StandInGroup{Account: g.Account, Names: ^g.Names}
}

func (p *CallPart) namesStandIn() bool {
	return slices.ContainsFunc(p.Conditions.PriceAs, modelname.IsStandIn)
}

func (p *CallPart) hasMakersEntry() bool {
	return p.Pricing != nil && price.IsMakersEntry(p.Pricing.Model, &price.Call[string]{Model: p.Model, PriceAs: p.Conditions.PriceAs})
}

// standInGroup returns the group in which a line begins to wait, and the mark for which it waits. The mark is empty for a
// line that has never waited.
func standInGroup(r reader, l *Line) (g StandInGroup, mark string, err error) {
	if g, waits := groupOf(l, price.MarkStandIn, (*CallPart).namesStandIn); waits {
		return g, price.MarkStandIn, nil
	}
	g, waits := groupOf(l, price.MarkApproximate, (*CallPart).hasMakersEntry)
	if !waits || l.Event.Pricing == nil {
		return g, "", nil
	}
	var revision PriceRevision
	_, err = r.get(priceRevisionKey(l.Event.Pricing.Revision), &revision)
	if !revision.VendorRules {
		return g, "", err
	}
	return g, price.MarkApproximate, nil
}

// groupOf returns the group of the lines with a mark whose waiting parts have the same names as those of l.
func groupOf(l *Line, mark string, waits func(*CallPart) bool) (_ StandInGroup, ok bool) {
	e := &l.Event
	hasMark := e.Billing != nil && slices.Contains(e.Billing.Uncertain, mark)
	cannotCarryMark := e.Pricing != nil && e.Pricing.Unpriced && !e.Extended() // see Pricer.Price
	mayHaveMark := mark == price.MarkApproximate && cannotCarryMark
	isMarked := hasMark || mayHaveMark
	if l.Kind != KindUsage || !isMarked {
		return StandInGroup{}, false
	}
	var names []byte
	for _, p := range append([]CallPart{e.whole()}, e.Parts()...) {
		if waits(&p) {
			names = appendTexts(names, append([]string{p.Model}, p.Conditions.PriceAs...))
		}
	}
	if names == nil { // any sender can add the mark
		return StandInGroup{}, false
	}
	sum := sha256.Sum256(names)
	return StandInGroup{Account: e.Account, Names: binary.BigEndian.Uint64(sum[:])}, true
}

// awaitRealPrice gives a new line its record, if it needs one.
func (t *txn) awaitRealPrice(l *Line) {
	g, mark, err := standInGroup(t, l)
	t.fail(err)
	if mark != "" && !t.old(replay.StandInsAwaitNoPrice) {
		t.put(g.key(l.Seq), l.Event.ID)
	}
	if mark == "" {
		t.awaitFirstPrice(l)
	}
}

// stopAwaitingPrice deletes the record of a line that is corrected.
func (t *txn) stopAwaitingPrice(l *Line) {
	g, mark, err := standInGroup(t, l)
	t.fail(err)
	if unpriced, lacksPrice := unpricedGroup(l); lacksPrice && !t.old(replay.UnpricedLinesAwaitNoPrice) {
		t.del(unpriced.key(l.Seq))
	}
	if mark == "" || t.old(replay.StandInsAwaitNoPrice) {
		return
	}
	t.del(g.key(l.Seq))
	second := g.atMakersPrice().key(l.Seq)
	waitsAgain, err := t.get(second, new(string))
	t.fail(err)
	if waitsAgain {
		t.del(second)
	}
}

// ReplaceStandIns ends the wait of some lines of a group.
type ReplaceStandIns struct {
	Account string       `msgpack:"a"`
	Group   uint64       `msgpack:"g"`
	Lines   []uint64     `msgpack:"l"`
	Items   []Correction `msgpack:"i,omitempty"` // for those whose cost changes
	History *SealedLines `msgpack:"h,omitempty"`

	// AtMakersPrice lists those of Lines that get the maker's price, and go on to wait for the cloud's.
	AtMakersPrice []uint64 `msgpack:"m,omitempty"`

	// Unpriced is the group's. Such corrections change only dollars.
	Unpriced bool `msgpack:"u,omitempty"`
}

func (ReplaceStandIns) kind() kind { return kindReplaceStandIns }

func (t *txn) applyReplaceStandIns(c ReplaceStandIns) *Error {
	if max(len(c.Lines), len(c.Items), len(c.AtMakersPrice)) > MaxBulk {
		return Invalid("lines", "The list has too many lines. Send at most %d at a time.", MaxBulk)
	}
	tn, refusal := t.account(c.Account)
	if refusal != nil {
		return refusal
	}
	lines, err := linesLeft(t.linesOf(tn, c.History), &tn.mark, c.Lines)
	if err != nil {
		return rejection(err)
	}
	group := StandInGroup{Account: c.Account, Names: c.Group, Unpriced: c.Unpriced}
	events := make([]string, len(c.AtMakersPrice)) // empty for a line that a person has corrected meanwhile
	for i, seq := range c.AtMakersPrice {
		if _, err := t.get(group.key(seq), &events[i]); err != nil {
			return nil // the whole Apply call fails
		}
	}
	waiting := Correct{Account: c.Account, History: c.History}
	for _, x := range c.Items {
		waits, err := t.get(group.key(x.Seq), new(string))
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
		t.del(group.key(seq))
	}
	for i, seq := range c.AtMakersPrice {
		if events[i] != "" {
			t.put(group.atMakersPrice().key(seq), events[i])
		}
	}
	for i := range lines {
		t.countOpenDoubts(tn, &lines[i], 1)
	}
	return nil
}

// linesLeft reads those of some lines that are neither dropped nor written off, each once.
func linesLeft(r lineSource, mark *ledgerMark, seqs []uint64) (lines []Line, err error) {
	for _, seq := range slices.Compact(slices.Sorted(slices.Values(seqs))) {
		if mark.isWrittenOff(seq) {
			continue
		}
		var l Line
		ok, err := r.line(seq, &l)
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
func (m *Machine) NextStandInGroup(after StandInGroup) (next StandInGroup, found bool, err error) {
	_, lower := prefixRange(after.prefix())
	_, upper := tableRange(after.table())
	err = m.scan(lower, upper, false, func(key, _ []byte) (bool, error) {
		hashAt := len(key) - 16
		next = StandInGroup{Account: string(key[1 : hashAt-1]), Names: binary.BigEndian.Uint64(key[hashAt:]), Unpriced: after.Unpriced}
		found = true
		return false, nil
	})
	return next, found, err
}

// PlanStandIns returns the command for a group's oldest lines. unpriced: it stops at one whose real price has not
// arrived. job makes the ids of its corrections unique.
func (m *Machine) PlanStandIns(g StandInGroup, job string) (plan ReplaceStandIns, unpriced bool, err error) {
	plan = ReplaceStandIns{Account: g.Account, Group: g.Names, Unpriced: g.Unpriced}
	var seqs []uint64
	var events []string
	lower, upper := prefixRange(g.prefix())
	err = m.scan(lower, upper, false, func(key, value []byte) (bool, error) {
		var event string
		err := DecodeValue(value, &event)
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
		case errors.Is(err, ErrNotFound), errors.Is(err, ErrConflict): // dropped, written off, or too costly for a line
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
