package ledger

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// StandInGroup names the waiting lines of one model at one provider. Groups are ordered by both fields.
type StandInGroup struct {
	Account string
	Names   uint64 // a hash

	// Unpriced is set for lines that have no price at all. They are listed apart; see ledger_unpriced.go.
	Unpriced bool
}

func (g StandInGroup) Table() byte {
	if g.Unpriced {
		return schema.TableUnpriced
	}
	return schema.TableStandIn
}

func (g StandInGroup) Prefix() []byte {
	return binary.BigEndian.AppendUint64(schema.AccountPrefix(g.Table(), g.Account), g.Names)
}

func (g StandInGroup) Key(seq uint64) []byte { return binary.BigEndian.AppendUint64(g.Prefix(), seq) }

// AtMakersPrice returns the group in which this one's lines wait once they have the maker's price.
func (g StandInGroup) AtMakersPrice() StandInGroup {
	return StandInGroup{Account: g.Account, Names: ^g.Names}
}

// StandInGroupOf returns the group in which a line begins to wait, and the mark for which it waits. The mark is empty for a
// line that has never waited.
func StandInGroupOf(r schema.RowReader, l *schema.Line) (g StandInGroup, mark string, err error) {
	if g, waits := MarkedGroupOf(l, price.MarkStandIn, (*schema.CallPart).NamesStandIn); waits {
		return g, price.MarkStandIn, nil
	}
	g, waits := MarkedGroupOf(l, price.MarkApproximate, (*schema.CallPart).HasMakersEntry)
	if !waits || l.Event.Pricing == nil {
		return g, "", nil
	}
	var revision schema.PriceRevision
	_, err = r.Get(schema.PriceRevisionKey(l.Event.Pricing.Revision), &revision)
	if !revision.VendorRules {
		return g, "", err
	}
	return g, price.MarkApproximate, nil
}

// MarkedGroupOf returns the group of the lines with a mark whose waiting parts have the same names as those of l.
func MarkedGroupOf(l *schema.Line, mark string, waits func(*schema.CallPart) bool) (_ StandInGroup, ok bool) {
	e := &l.Event
	hasMark := e.Billing != nil && slices.Contains(e.Billing.Uncertain, mark)
	cannotCarryMark := e.Pricing != nil && e.Pricing.Unpriced && !e.Extended() // see Pricer.Price
	mayHaveMark := mark == price.MarkApproximate && cannotCarryMark
	isMarked := hasMark || mayHaveMark
	if l.Kind != schema.KindUsage || !isMarked {
		return StandInGroup{}, false
	}
	var names []byte
	for _, p := range append([]schema.CallPart{e.Whole()}, e.Parts()...) {
		if waits(&p) {
			names = schema.AppendTexts(names, append([]string{p.Model}, p.Conditions.PriceAs...))
		}
	}
	if names == nil { // any sender can add the mark
		return StandInGroup{}, false
	}
	sum := sha256.Sum256(names)
	return StandInGroup{Account: e.Account, Names: binary.BigEndian.Uint64(sum[:])}, true
}
