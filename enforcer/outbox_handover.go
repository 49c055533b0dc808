package enforcer

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/pause"
)

// The hazard: a node that was only cut off is replaced, and comes back with events that it has acknowledged. The log takes
// nothing from it any more.
//
// So it hands them to a member, which ships them as its own. They keep their ids, so they count once, and their charges,
// so they draw on what is left of the removed node's leases. The invariant: an event leaves the one outbox only after it is
// in the other, or in the log.

// OutboxRequest has events of a removed node's outbox.
type OutboxRequest struct {
	Drawn   []schema.Event `msgpack:"d,omitempty"`
	Undrawn []schema.Event `msgpack:"u,omitempty"` // see ingest_early.go
}

// AnyMember has some member of the cluster answer a request. A removed node's replica may not know any.
type AnyMember func(ctx context.Context, method Method, req, reply any) error

// HandOverOutbox gives the events of a node that has been removed to the cluster, and returns how many. Call it after Run and
// every ingest have returned. After an error, the rest is still in the outbox.
func (e *Enforcer) HandOverOutbox(ctx context.Context, call AnyMember) (events int, err error) {
	e.closed.Store(true)
	for batch := range slices.Chunk(e.ship.unsettled(), maxPartEvents) {
		var req OutboxRequest
		for _, sh := range batch {
			if sh.undrawn {
				req.Undrawn = append(req.Undrawn, *sh.ev)
			} else {
				req.Drawn = append(req.Drawn, *sh.ev)
			}
		}
		if err := sendOutbox(ctx, call, &req); err != nil {
			return events, err
		}
		events += len(batch)
		if err := e.ship.forget(batch); err != nil {
			return events, err
		}
	}
	return events, nil
}

// sendOutbox repeats a request until a member has taken it, or ctx ends.
func sendOutbox(ctx context.Context, call AnyMember, req *OutboxRequest) error {
	for {
		err := call(ctx, MethodOutbox, req, new(Empty))
		if err == nil || !pause.For(ctx, proposeAgain) {
			return err
		}
	}
}

// takeOverOutbox accepts the events of a removed node.
func (e *Enforcer) takeOverOutbox(ctx context.Context, req *OutboxRequest) error {
	if err := errors.Join(e.Ready(), e.mayIngest()); err != nil {
		return err
	}
	var items []*IngestItem
	for i := range req.Drawn {
		items = append(items, &IngestItem{Event: &req.Drawn[i], handedOver: true})
	}
	for i := range req.Undrawn {
		items = append(items, &IngestItem{Event: &req.Undrawn[i], early: true})
	}
	if len(items) > MaxIngestEvents {
		return fmt.Errorf("%d events are more than %d", len(items), MaxIngestEvents)
	}
	admitted, err := e.ship.admit(len(items), shareForwarded)
	if err != nil {
		return err
	}
	defer e.ship.leave(admitted)
	if err := e.record(ctx, items, admitted, true); err != nil {
		return err
	}
	return e.concludeRefused(ctx, items)
}

// concludeRefused does for refused events of a removed node what that node would have done: they replace the event on expiry
// that has taken their id, or are listed as rejected.
func (e *Enforcer) concludeRefused(ctx context.Context, items []*IngestItem) error {
	for _, it := range items {
		if it.Code == "" {
			continue
		}
		corrected := false
		if mayReplaceLapse(it.Event, it.Outcome) {
			var err error
			if corrected, err = e.correctLapse(ctx, *it.Event); err != nil {
				return err
			}
		}
		if !corrected {
			e.refusedUnheard([]*shipment{{ev: it.Event, outcome: it.Outcome}})
		}
	}
	return nil
}

// unsettled returns the events that the outbox keeps: the backlog, oldest first, and then those that are parked.
func (s *shipper) unsettled() []*shipment {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := slices.Clone(s.late)
	for sh := s.oldest; sh != nil; sh = sh.newer {
		if sh.stored {
			all = append(all, sh)
		}
	}
	for _, sh := range s.events {
		if sh.stored && sh.parked {
			all = append(all, sh)
		}
	}
	return all
}

// forget removes events that another node has taken over.
func (s *shipper) forget(shipments []*shipment) error {
	s.mu.Lock()
	for _, sh := range shipments {
		if sh.late {
			s.garbage = append(s.garbage, sh.outboxEntry)
		} else if !sh.done {
			s.finish(sh, schema.Duplicate)
		}
	}
	s.mu.Unlock()
	return s.sweep()
}
