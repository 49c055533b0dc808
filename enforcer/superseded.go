package enforcer

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/internal/pause"
)

// The hazard: a node acknowledges an event and goes down before it is shipped. The reservation expires without that
// node, and its event on expiry takes the id. The real event would be refused when the node is back, and lost.
//
// So such an event stays in the outbox until the ledger's line has been adjusted to its amounts. The adjustment
// has an id, so it counts once whatever crashes.
//
// An event may also arrive after the expiry: its gateway was down, or a check whose response was lost has left a second
// reservation. Programs rely on id_conflict then, so such an event adjusts the line only if it asks for that.

const (
	metadataSupersedes = "bursar.supersedes" // with the value held
	maxSuperseding     = 32                  // adjustments of one request that are under way at once
)

// supersede adjusts the events on expiry whose ids have refused items that ask for it. Errors: ErrUnavailable.
func (e *Enforcer) supersede(ctx context.Context, items []IngestItem) error {
	var late []*IngestItem
	for i := range items {
		if it := &items[i]; it.Code == RejectConflict && it.Event.Metadata[metadataSupersedes] == "held" {
			late = append(late, it)
		}
	}
	if len(late) == 0 {
		return nil
	}
	if slices.ContainsFunc(late, func(it *IngestItem) bool { return e.ship.has(it.Event) }) || !e.catchUpTo(ctx, time.Now()) {
		return fmt.Errorf("%w: this node does not have the ledger line to adjust yet; retry", ErrUnavailable)
	}
	var adjustments errgroup.Group
	adjustments.SetLimit(maxSuperseding)
	for _, it := range late {
		adjustments.Go(func() error {
			corrected, err := e.correctLapse(ctx, it.Event)
			if corrected {
				it.Code, it.Detail, it.Outcome, it.Quorum = "", "", fsm.Duplicate, true
			}
			return err
		})
	}
	if err := adjustments.Wait(); err != nil {
		return fmt.Errorf("%w: adjust the line of an expired reservation: %w", ErrUnavailable, err)
	}
	return nil
}

// retire has the outbox drop an event that is done, unless it may have to correct an event on expiry. s.mu is held.
func (s *shipper) retire(sh *shipment) {
	sh.late = sh.outcome == fsm.IDConflict && (sh.acknowledged || sh.restored) && sh.ev.Reservation != "" && sh.ev.Basis != fsm.Held
	if sh.late {
		s.late = append(s.late, sh)
		kickOn(s.wakeLate)
	} else {
		s.garbage = append(s.garbage, sh.outboxEntry)
	}
}

// correctLapses works off the events that retire has kept, until ctx ends.
func (e *Enforcer) correctLapses(ctx context.Context) {
	s := e.ship
	for ctx.Err() == nil {
		s.mu.Lock()
		late := s.late
		s.late = nil
		s.mu.Unlock()
		for _, sh := range late {
			corrected, err := e.correctLapse(ctx, sh.ev)
			for ; err != nil; corrected, err = e.correctLapse(ctx, sh.ev) {
				if !pause.For(ctx, lapseAgain) {
					return
				}
			}
			if !corrected {
				e.refusedUnheard([]*shipment{sh})
			}
			s.mu.Lock()
			s.garbage = append(s.garbage, sh.outboxEntry)
			s.mu.Unlock()
			s.kick()
		}
		select {
		case <-ctx.Done():
		case <-s.wakeLate:
		}
	}
}

// correctLapse adjusts the event on expiry that has an event's id to what the event says. corrected is false if the
// id is another event's, or the ledger refuses. After an error it has to be tried again.
func (e *Enforcer) correctLapse(ctx context.Context, ev *fsm.Event) (corrected bool, err error) {
	lines, _, err := e.m.ListLedger(ev.Account, fsm.LedgerFilter{EventID: ev.ID, OldestFirst: true}, 0, 1)
	if err != nil || len(lines) == 0 || lines[0].Event.Basis != fsm.Held || lines[0].Event.Reservation == "" {
		return false, nil // if the store cannot be read, the list of rejected events is all that is left
	}
	usage := slices.Clone(ev.Usage)
	priced := slices.ContainsFunc(usage, func(q fsm.Quantity) bool { return q.Capability == fsm.CapUSD })
	for _, q := range lines[0].Event.Usage {
		isCost := q.Capability == fsm.CapUSD || slices.ContainsFunc(e.derivations(), func(d derivation) bool { return d.ID == q.Capability })
		if priced || !isCost { // an event without a cost does not say that the call was free
			usage = addQuantity(usage, q.Capability, 0)
		}
	}
	err = e.Propose(ctx, fsm.Correct{Account: ev.Account, Items: []fsm.Correction{{
		ID: "reported-" + hex.EncodeToString(ev.Hash[:16]), Event: ev.ID, Kind: fsm.KindAdjust, Usage: usage,
		Reason: "usage that reached the ledger after the reservation had expired",
	}}})
	if _, refused := errors.AsType[*fsm.Error](err); refused {
		return false, nil
	}
	if id, ok := hold.ParseID([]byte(ev.Reservation)); ok && err == nil && ev.Reservation != lines[0].Event.Reservation {
		_, _ = e.Release(ctx, id, ev.Account) // otherwise it expires
	}
	return err == nil, err
}
