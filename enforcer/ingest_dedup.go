package enforcer

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// CanonicalHash identifies the content of an event as its sender sent it. Two events with the same
// id are duplicates if their hashes are equal, and a conflict if they are not. The hash does not
// depend on the encoding, on the order of fields, or on how a time is written. It does not cover
// what this node adds: derived amounts, prices, the time of receipt. given says whether the sender
// gave a time; if not, the time is left out, because each retry would have another.
//
// The hash is SHA-256 over a version byte and the fields in fixed order. Each field has its length,
// each list and map its count, and maps are sorted by key. The ledger keeps the hash as long as the
// line, so its form never changes. An event with parts must have been joined.
func CanonicalHash(ev *schema.Event, given bool) [32]byte {
	b := make([]byte, 0, 512)
	b = append(b, canonicalVersion)
	b = appendSized(b, ev.Account)
	b = appendSized(b, ev.ID)
	b = appendList(b, ev.Entities)
	b = appendQuantities(b, ev.Usage)
	b = appendSized(b, ev.Key)
	b = appendSized(b, ev.Member)
	b = appendSized(b, ev.Model)
	b = appendSized(b, ev.Reservation)
	if given {
		b = binary.AppendVarint(append(b, 1), ev.At)
	} else {
		b = append(b, 0)
	}
	b = binary.AppendUvarint(b, uint64(len(ev.Metadata)))
	names := make([]string, 0, 8) // on the stack
	for name := range ev.Metadata {
		names = append(names, name)
	}
	sorting.Strings(names)
	for _, k := range names {
		b = appendSized(b, k)
		b = appendSized(b, ev.Metadata[k])
	}
	if ev.Tier != price.Standard {
		b = append(b, byte(ev.Tier)) // the standard tier, which callers do not name, adds nothing
	}
	if ev.Basis != schema.Told {
		b = append(b, 0, byte(ev.Basis)) // a tier is never 0
	}
	if ev.Billing != nil {
		b = appendBilling(append(b, 0, 0), ev.Billing) // nor is a basis here
	}
	if len(ev.Subjects) > 0 {
		b = appendSized(append(b, 0, canonicalSubjects), string(ev.Subjects))
	}
	return sha256.Sum256(b)
}

const (
	canonicalVersion  = 1
	canonicalSubjects = 0xff // no basis has this number
)

func appendSized(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

func appendList(b []byte, list []string) []byte {
	b = binary.AppendUvarint(b, uint64(len(list)))
	for _, s := range list {
		b = appendSized(b, s)
	}
	return b
}

func appendQuantities(b []byte, usage []schema.Quantity) []byte {
	b = binary.AppendUvarint(b, uint64(len(usage)))
	for _, q := range usage {
		b = binary.AppendVarint(appendSized(b, q.Capability), q.Amount)
	}
	return b
}

func appendBilling(b []byte, x *schema.Billing) []byte {
	conditions := func(c *schema.Conditions) {
		b = appendList(appendList(b, c.PriceAs), []string{c.Served, c.Speed, c.Region, c.Size, c.Quality, c.FactorText()})
	}
	conditions(&x.Conditions)
	b = binary.AppendUvarint(b, uint64(len(x.Parts)))
	for i := range x.Parts {
		p := &x.Parts[i]
		b = appendQuantities(append(appendSized(b, p.Model), byte(p.Tier)), p.Usage)
		conditions(&p.Conditions)
	}
	b = binary.AppendUvarint(appendList(b, x.Uncertain), uint64(len(x.Reported)))
	for _, n := range x.Reported {
		b = appendSized(appendSized(b, n.Name), n.Value)
	}
	if x.Stated {
		b = append(b, 1)
	}
	return b
}

// splitHash gives an event that names somebody, in an account with pseudonyms, a hash of which its line can keep a part
// that confirms no guess at the name. The event must still be as it was sent.
func (e *Enforcer) splitHash(it *IngestItem) {
	ev := it.Event
	if ev.Member == "" && len(ev.Subjects) == 0 || schema.IsSplitBodyHash(ev.Hash) {
		return
	}
	if ap := e.account(e.catalog.Load(), []byte(ev.Account)); ap == nil || !ap.pseudonyms {
		return
	}
	member, subjects := ev.Member, ev.Subjects
	ev.Member, ev.Subjects = "", nil
	ev.Hash = schema.SplitBodyHash(ev.Hash, it.Hash())
	ev.Member, ev.Subjects = member, subjects
}

// mayBeKnown reports whether the ledger has an event's id, or may have it in a segment.
func (e *Enforcer) mayBeKnown(ev *schema.Event) bool {
	outcome, _ := e.knownAs(ev) // claim reports a failure of the store
	return outcome != 0 || e.mayBeSealed(ev)
}

// mayBeSealed reports whether the replica lacks an event's id, and a segment may have it.
func (e *Enforcer) mayBeSealed(ev *schema.Event) (isOld bool) {
	if outcome, _ := e.knownAs(ev); outcome == 0 { // claim reports a failure of the store
		e.m.View(func(v *fsm.View) { isOld = v.MayHaveForgotten(ev) })
	}
	return isOld
}

func isResent(ev *schema.Event) bool { return ev.Metadata[fsm.MetadataResent] == "ledger" }

// forgiveResent counts events from a ledger's export as duplicates if their ids are taken. Otherwise a restore would
// end with an alert about a whole history of rejected events.
func forgiveResent(items []IngestItem) {
	for i := range items {
		if it := &items[i]; it.Code == RejectConflict && isResent(it.Event) {
			it.Code = ""
			it.Detail = ""
			it.Outcome = schema.Duplicate
		}
	}
}

// sealedWait bounds the search for old events, which may have to fetch segments.
const sealedWait = 10 * time.Second

// unclaimSealed looks up the claimed events that are so old that their ids may have left the replica. The log would find
// them too (fsm/event_ids.go), but only after this node has called them new and charged them.
//
// An event that cannot be looked up holds up no other. It is accepted and parked (outbox_ship_run.go), because its segment may
// come back. If it cannot be parked it is given back, and the error, an ErrUnavailable, has the caller send it again.
func (e *Enforcer) unclaimSealed(recs []recording) (outage error) {
	var old map[string][]*shipment // by account
	var closed []*shipment
	e.m.View(func(v *fsm.View) {
		for _, r := range recs {
			switch ev := r.sh.ev; {
			case !r.mine || r.sh.done || !v.MayHaveForgotten(ev):
			case v.Closed(ev.Account, ev.At):
				closed = append(closed, r.sh)
			default:
				if old == nil {
					old = map[string][]*shipment{}
				}
				old[ev.Account] = append(old[ev.Account], r.sh)
			}
		}
	})
	for _, sh := range closed {
		e.ship.unclaim(sh, schema.TooOld)
	}
	if old == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), sealedWait)
	defer cancel()
	for account, shipments := range old {
		events := make([]schema.Event, len(shipments))
		for i, sh := range shipments {
			events[i] = *sh.ev
		}
		found, unknown := e.m.Recall(ctx, account, events)
		if err := cmp.Or(unknown...); err != nil {
			e.log.Warn("old events cannot be looked up", "account", account, "err", err)
		}
		for i, x := range found.Items {
			switch {
			case unknown[i] != nil:
				if !e.ship.tryPark(shipments[i]) {
					e.ship.unclaim(shipments[i], 0)
					outage = fmt.Errorf("%w: the ledger lines from this old event's time cannot be read, so the event cannot be checked for duplicates", ErrUnavailable)
				}
			case x.Seq == 0:
			case schema.SameBody(x.Hash, events[i].Hash):
				e.ship.unclaim(shipments[i], schema.Duplicate)
			default:
				e.ship.unclaim(shipments[i], schema.IDConflict)
			}
		}
	}
	return outage
}
