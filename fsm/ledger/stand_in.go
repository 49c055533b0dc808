package ledger

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// StandInGroup identifies the lines of one model and provider that were charged a fallback ("stand-in") price and wait
// for the real price; see fsm/ledger_stand_in.go. Groups are ordered by Account, and then by Names.
type StandInGroup struct {
	Account string
	// Names is a hash of the model names under which the group's ledger lines are looked up in the price book.
	Names uint64

	// Unpriced is set for lines that had no price at all. A separate table lists these lines; see
	// fsm/ledger_unpriced.go.
	Unpriced bool
}

// Table returns the store's table in which this group of ledger lines is listed while the lines wait for a real price.
func (g StandInGroup) Table() byte {
	if g.Unpriced {
		return schema.TableUnpriced
	}
	return schema.TableStandIn
}

// Prefix returns the key prefix of the group's records. Each record lists one ledger line that waits for a real price.
func (g StandInGroup) Prefix() []byte {
	return binary.BigEndian.AppendUint64(schema.AccountPrefix(g.Table(), g.Account), g.Names)
}

// Key returns the key of the record which says that line seq still waits for its real price.
func (g StandInGroup) Key(seq uint64) []byte { return binary.BigEndian.AppendUint64(g.Prefix(), seq) }

// AtMakersPrice returns the group to which lines move when the model maker's price replaces their fallback price. In
// that group, the lines wait for the cloud provider's own price.
func (g StandInGroup) AtMakersPrice() StandInGroup {
	return StandInGroup{Account: g.Account, Names: ^g.Names}
}

// StandInGroupOf returns the group in which a ledger line first waited for its real price. mark says why: the line had
// a fallback price (price.MarkStandIn), or the model maker's price instead of the cloud provider's
// (price.MarkApproximate). mark is "" if the line has never waited.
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

// MarkedGroupOf returns the group of ledger lines with which a usage line waits for a real price. mark is the reason
// for an uncertain cost to look for, such as price.MarkStandIn. The callback waits reports whether a part of the call
// lacks its real price; the model names of those parts identify the group. ok is false unless some part waits and the
// line states mark. For price.MarkApproximate, the Unpriced flag of an event that cannot state reasons counts as mark.
func MarkedGroupOf(l *schema.Line, mark string, waits func(*schema.CallPart) bool) (_ StandInGroup, ok bool) {
	e := &l.Event
	hasMark := e.Billing != nil && slices.Contains(e.Billing.Uncertain, mark)
	// An event without extended fields (see Event.Extended) cannot list reasons for an uncertain cost, because its hash
	// must match older programs'. Its Unpriced flag may therefore stand for an approximate price.
	cannotCarryMark := e.Pricing != nil && e.Pricing.Unpriced && !e.Extended()
	mayHaveMark := mark == price.MarkApproximate && cannotCarryMark
	isMarked := hasMark || mayHaveMark
	if l.Kind != schema.KindUsage || !isMarked {
		return StandInGroup{}, false
	}
	var names []byte
	for _, p := range append([]schema.CallPart{e.AsPart()}, e.Parts()...) {
		if waits(&p) {
			names = schema.AppendTexts(names, append([]string{p.Model}, p.Conditions.PriceAs...))
		}
	}
	// A client can put any reason for uncertainty on an event, so the reason alone proves nothing. The line waits for a
	// real price only if some part of the call lacks one.
	if names == nil {
		return StandInGroup{}, false
	}
	sum := sha256.Sum256(names)
	return StandInGroup{Account: e.Account, Names: binary.BigEndian.Uint64(sum[:])}, true
}
