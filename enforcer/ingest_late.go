package enforcer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/pause"
)

// The hazard: a node acknowledges an event and goes down before it is shipped. The reservation expires without that
// node, and its event on expiry takes the id. The real event would be refused when the node is back, and lost.
//
// So such an event stays in the outbox until it has replaced that line (fsm.Replace).
//
// An event may also arrive after the expiry: its gateway was down, or a check whose response was lost has left a second
// reservation. Programs rely on id_conflict then, so such an event replaces the line only if it asks for that.

const (
	maxReplacements = 16 // of one id, one after another
	maxSuperseding  = 32 // replacements of one request that are under way at once
)

// supersede replaces the events on expiry whose ids have refused items that ask for it. Errors: ErrUnavailable.
func (e *Enforcer) supersede(ctx context.Context, items []IngestItem) error {
	var late []*IngestItem
	for i := range items {
		if it := &items[i]; it.Code == RejectConflict && e.maySupersede(it.Event) {
			late = append(late, it)
		}
	}
	if len(late) == 0 {
		return nil
	}
	if slices.ContainsFunc(late, func(it *IngestItem) bool { return e.ship.has(it.Event) }) || !e.catchUpTo(ctx, time.Now()) {
		return fmt.Errorf("%w: this node does not have the ledger line to replace yet; retry", ErrUnavailable)
	}
	var replacements errgroup.Group
	replacements.SetLimit(maxSuperseding)
	for _, it := range late {
		replacements.Go(func() error {
			corrected, err := e.correctLapse(ctx, *it.Event)
			if corrected {
				it.Code, it.Detail, it.Outcome, it.Quorum = "", "", schema.Duplicate, true
			}
			return err
		})
	}
	if err := replacements.Wait(); err != nil {
		return fmt.Errorf("%w: replace the line of an expired reservation: %w", ErrUnavailable, err)
	}
	return nil
}

// maySupersede reports whether an event asks to replace a line. A ledger's export has the whole history, and its sealed
// lines are not worth a search each.
func (e *Enforcer) maySupersede(ev *schema.Event) bool {
	if ev.Metadata[fsm.MetadataSupersedes] != "held" {
		return false
	}
	return !isResent(ev) || !e.mayBeSealed(ev)
}

// retire has the outbox drop an event that is done, unless it may have to correct an event on expiry. s.mu is held.
func (s *shipper) retire(sh *shipment) {
	sh.late = (sh.acknowledged || sh.restored) && mayReplaceLapse(sh.ev, sh.outcome)
	if sh.late {
		s.late = append(s.late, sh)
		kickOn(s.wakeLate)
	} else {
		s.garbage = append(s.garbage, sh.outboxEntry)
	}
}

// mayReplaceLapse reports whether an event on expiry may be what has taken the id of a refused event.
func mayReplaceLapse(ev *schema.Event, outcome schema.EventOutcome) bool {
	return outcome == schema.IDConflict && ev.Reservation != "" && ev.Basis != schema.Held
}

// correctLapses works off the events that retire has kept, until ctx ends.
func (e *Enforcer) correctLapses(ctx context.Context) {
	for ctx.Err() == nil {
		failed := e.ship.correctLate(func(sh *shipment) error {
			if err := ctx.Err(); err != nil {
				return err
			}
			corrected, err := e.correctLapse(ctx, *sh.ev)
			if err == nil && !corrected {
				e.refusedUnheard([]*shipment{sh})
			}
			return err
		})
		if failed {
			pause.For(ctx, lapseAgain)
			continue
		}
		select {
		case <-ctx.Done():
		case <-e.ship.wakeLate:
		}
	}
}

// correctLate tries each kept event once. One that fails is kept for the next round, and so delays no other.
func (s *shipper) correctLate(correct func(*shipment) error) (failed bool) {
	s.mu.Lock()
	late := s.late
	s.late = nil
	s.mu.Unlock()
	for _, sh := range late {
		err := correct(sh)
		s.mu.Lock()
		if err != nil {
			s.late, failed = append(s.late, sh), true
		} else {
			s.garbage = append(s.garbage, sh.outboxEntry)
		}
		s.mu.Unlock()
		s.kick()
	}
	return failed
}

// correctLapse has an event replace the event on expiry that has its id.
// corrected is false if the id is another event's, or the ledger refuses. After an error it has to be tried again.
func (e *Enforcer) correctLapse(ctx context.Context, ev schema.Event) (corrected bool, err error) {
	held, err := e.standingEvent(&ev)
	if held == nil {
		return false, err
	}
	if ev.Key == held.Key && e.isMembersKey(ev.Account, ev.Key) {
		ev.Entities = held.Entities // they are not charged, so a gateway names them in its check and not in its event
	}
	_, own := e.ownReservation(&ev) // another node's may be live unknown to this one
	_, live := e.reservedCall(&ev, new(Call))
	if ev.Replaces(held) && (ev.Reservation == held.Reservation || !live && (own || ev.Model == "")) {
		if err := e.resolveAs(&ev, held); errors.Is(err, ErrUnavailable) {
			return false, err
		} else if err != nil {
			return false, nil
		}
	}
	return e.replaceLine(ctx, held, ev)
}

// replaceLine has a resolved event replace held, if it may. Its results are those of correctLapse.
func (e *Enforcer) replaceLine(ctx context.Context, held *schema.Event, ev schema.Event) (replaced bool, err error) {
	if same := schema.SameBody(held.Hash, ev.Hash); same || !ev.Replaces(held) {
		return same, nil
	}
	err = e.Propose(ctx, fsm.Replace(held.ID, ev))
	if _, refused := errors.AsType[*schema.Error](err); refused {
		if !e.catchUpTo(ctx, time.Now()) {
			return false, ErrUnavailable
		}
		now, err := e.standingEvent(&ev)
		if now != nil && now.ID != held.ID {
			return false, errOutdated // another has replaced it first
		}
		return false, err
	}
	if id, ok := hold.ParseID([]byte(ev.Reservation)); ok && err == nil && ev.Reservation != held.Reservation {
		_, _ = e.Release(ctx, id, ev.Account) // otherwise it expires
	}
	return err == nil, err
}

// standingEvent returns the event that counts in the place of ev: the one with its id, or what has replaced that. It
// returns ev's own line if it meets that, and nil if there is none. Errors: ErrUnavailable.
func (e *Enforcer) standingEvent(ev *schema.Event) (*schema.Event, error) {
	id := ev.ID
	for range maxReplacements {
		line, _, void, err := e.m.CorrectedEvent(ev.Account, id)
		if errors.Is(err, schema.ErrNotFound) {
			break
		} else if err != nil {
			e.log.Warn("a ledger line cannot be read", "account", ev.Account, "event", id, "err", err)
			return nil, fmt.Errorf("%w: the ledger line with the event's id cannot be read", ErrUnavailable)
		}
		if !void || schema.SameBody(line.Event.Hash, ev.Hash) {
			names := e.m.Names(ev.Account)
			if names.Reveal(&line.Event); names.Err() != nil { // what replaces it inherits its member and subjects
				return nil, fmt.Errorf("%w: the names of the event's ledger line cannot be read", ErrUnavailable)
			}
			return &line.Event, nil
		}
		id = fsm.LateID(id)
	}
	return nil, nil
}

// resolveAs resolves an event whose reservation is gone by what the event on expiry has kept of it.
func (e *Enforcer) resolveAs(ev, held *schema.Event) error {
	call := Call{key: []byte(held.Key), Member: []byte(held.Member), Subjects: held.Subjects, Model: []byte(held.Model), Tier: held.Tier}
	if held.Billing != nil {
		c := &held.Billing.Conditions
		call.Conditions = Conditions{Speed: []byte(c.Speed), Region: []byte(c.Region), Size: []byte(c.Size), Quality: []byte(c.Quality), Factor: c.Factor}
		for _, name := range c.PriceAs {
			call.Conditions.PriceAs = append(call.Conditions.PriceAs, []byte(name))
		}
	}
	var err error
	if call.chain, err = e.chainOfLine(held); err != nil {
		return err
	}
	sc := getScratch()
	defer putScratch(sc)
	if err := e.resolveCall(sc, ev, &call, held.At, true); err != nil || !slices.Equal(ev.Subjects, held.Subjects) {
		return err // a subject that it adds may have got its budget just now
	}
	e.m.View(func(v *fsm.View) { // a budget that was made after the call began begins empty
		ev.Charges = slices.DeleteFunc(ev.Charges, func(c lease.Charge) bool {
			a := v.AssignmentByNum(c.Budget.Assignment)
			return a != nil && a.CreatedAt > held.At && !a.Backfill && chargeOf(held, c.Budget) < 0
		})
	})
	return nil
}
