package enforcer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// forwardSlack is how much longer than AckWait this node waits for the origin of a reservation to
// answer for an event. After that, this node accepts the event itself.
const forwardSlack = 500 * time.Millisecond

// timeClosedDetail rejects an event that cannot be told from a duplicate.
const timeClosedDetail = "The event cannot be recorded, because it may already have been charged. " +
	"Bursar cannot tell, because the ledger lines of that time were dropped by retention, or are lost."

// errOriginBusy keeps an event from being accepted by a node that cannot know what its reservation holds.
var errOriginBusy = fmt.Errorf("%w: the node that made the reservation has too many events waiting; retry", ErrUnavailable)

// Ingest records the events that are not rejected yet, or notes on each item why not. With quorum
// it waits up to AckWait until they are settled.
//
// An event that settles another node's reservation goes to that node, which knows what is held. If
// that node does not answer, this one accepts the event as if it had no reservation. If both have
// accepted it, the first one to be settled counts.
//
// An error means that no item is acknowledged. Some events may have been recorded. The caller sends
// all of them again, and they count once. After ErrOverloaded, nothing has been kept.
func (e *Enforcer) Ingest(ctx context.Context, items []IngestItem, quorum bool) error {
	if err := e.acceptItems(ctx, items, quorum); err != nil {
		return err
	}
	if err := e.supersede(ctx, items); err != nil {
		return err
	}
	forgiveResent(items)
	return nil
}

// acceptItems takes a place in the backlog, finds what each event charges, and has each event recorded: by the node
// that made its reservation if that answers, and otherwise here.
func (e *Enforcer) acceptItems(ctx context.Context, items []IngestItem, quorum bool) error {
	if err := e.mayIngest(); err != nil {
		return err
	}
	admitted, err := e.ship.admit(shareOf(items))
	if err != nil {
		return err
	}
	defer e.ship.leave(admitted)
	if err := e.resolveItems(ctx, items); err != nil {
		return err
	}
	events, _ := shareOf(items)
	// Rejected events give up their places in the backlog at once, however long the others wait.
	e.ship.keep(admitted, events)
	local, away := e.byOrigin(items)
	var sends sync.WaitGroup
	for node, group := range away {
		sends.Go(func() { e.forward(ctx, node, group, quorum) })
	}
	err = e.record(ctx, local, admitted, quorum)
	sends.Wait()
	if err != nil {
		return err
	}
	// back collects the events for which their origins gave no answer.
	var back []*IngestItem
	for _, group := range away {
		for _, it := range group {
			if it.busy {
				return errOriginBusy
			}
			if it.Outcome == 0 {
				back = append(back, it)
			}
		}
	}
	if len(back) == 0 {
		return nil
	}
	// While it waited for the origins, this node may have given up its leases.
	if err := e.mayIngest(); err != nil {
		return err
	}
	return e.record(ctx, back, admitted, quorum)
}

// shareOf counts the items that are not rejected yet. share is the part of the backlog's bound that
// they may use.
func shareOf(items []IngestItem) (events int, share float64) {
	share = sharePlain
	for i := range items {
		if items[i].Code != "" {
			continue
		}
		events++
		if items[i].Event.Reservation != "" {
			share = shareSettling
		}
	}
	return events, share
}

// openShipper opens this node's outbox. It sends nothing before its run.
func (e *Enforcer) openShipper() (*shipper, error) {
	return openShipper(shipConfig{
		log:           e.log,
		fs:            e.c.FS,
		dir:           e.c.FS.PathJoin(e.c.DataDir, outboxDir),
		node:          e.c.Node,
		peers:         e.peers,
		boot:          e.part,
		begun:         e.begun.Load,
		catchUpTo:     e.catchUpTo,
		draw:          e.chargeEarly,
		applyDefaults: e.awaitDefaultsOf,
		knownAs:       e.knownAs,
		refused:       e.refusedUnheard,
		index:         func() uint64 { index, _ := e.m.Applied(); return index },
	})
}

// knownAs looks an event up in the replica's ledger: Duplicate, IDConflict, or 0 if its id is new.
func (e *Enforcer) knownAs(ev *schema.Event) (schema.EventOutcome, error) {
	hash, _, known, err := e.m.Event(ev.Account, ev.ID)
	switch {
	case err != nil || !known:
		return 0, err
	case !schema.SameBody(hash, ev.Hash):
		return schema.IDConflict, nil
	}
	return schema.Duplicate, nil
}

// mayIngest returns why this node can take no event, or nil. A node without a leader takes events,
// even before its boot has begun: see ingest_early.go.
func (e *Enforcer) mayIngest() error {
	if e.removed.Load() {
		return errRemoved
	}
	if e.closed.Load() {
		return errDraining
	}
	if e.isTooOld() {
		return errClusterTooOld
	}
	return e.ship.health()
}

// resolveItems finds what each event charges, and rejects events that name something unknown. A
// node that is not fresh rejects none for that, because its replica may lack the thing so far.
// The origin of a reservation may be ahead even of a fresh node, which therefore catches up first.
func (e *Enforcer) resolveItems(ctx context.Context, items []IngestItem) error {
	upToDate := e.upToDate()
	caughtUp := false
	var lacking lackingDefaults
	for i := range items {
		it := &items[i]
		if it.Code != "" {
			continue
		}
		e.splitHash(it)
		if it.Timed {
			it.Event.SetTime(it.Event.At, false)
		}
		it.early = !upToDate && !e.knowsCall(it.Event)
		// behind lists the entities and values of the event whose default budgets are still to be applied.
		behind, err := e.resolve(it.Event)
		if err != nil && !caughtUp && e.decidedElsewhere(it.Event) {
			caughtUp = e.catchUpTo(ctx, time.Now())
			if !caughtUp {
				return fmt.Errorf("%w: this node cannot catch up with the one that made the reservation", ErrUnavailable)
			}
			it.Event.Unprice()
			behind, err = e.resolve(it.Event)
		}
		if name := it.Event.Metadata[MetadataForeign]; name != "" && !e.decidedElsewhere(it.Event) {
			it.Foreign = name
		}
		if err != nil {
			if errors.Is(err, ErrUnavailable) {
				return err
			}
			if stale := e.Ready(); stale != nil {
				return stale
			}
			if d := e.tombstone(it.Event.Account); d != nil {
				it.Reject(RejectNoAccount, "%s", d.DeletedMessage())
			}
			it.rejectResolve(err)
		} else if len(behind) > 0 && e.mayBeKnown(it.Event) {
			// The event may be a duplicate. It must not make a default budget before that is known, because the
			// budget could bring back a name that was erased.
			it.early = true
		} else if !it.early {
			lacking.add(it, behind)
		}
	}
	e.resolveAgain(ctx, &lacking)
	return nil
}

// rejectResolve rejects an item with the code that fits an error of resolve.
func (it *IngestItem) rejectResolve(err error) {
	bad, isBad := errors.AsType[*RequestError](err)
	switch {
	case errors.Is(err, ErrAccountNotFound):
		it.Reject(RejectNoAccount, "There is no account %q.", it.Event.Account)
	case isBad && bad.Field == "entities":
		it.Reject(RejectEntities, "%s", bad.Message)
	case isBad && bad.Field == fieldAt:
		it.Reject(RejectTime, "%s", bad.Message)
	case isBad && bad.Field == fieldTokens, isBad && bad.Field == fieldUSD:
		it.Reject(RejectAmount, "%s", bad.Message)
	case isBad:
		it.Reject(RejectCapability, "%s", bad.Message)
	default:
		it.Reject(RejectEntities, "%v", err)
	}
}

// byOrigin separates the events that this node records from those that it forwards. The origin of a reservation is
// the node that made it. Rejected items are in neither result.
func (e *Enforcer) byOrigin(items []IngestItem) (local []*IngestItem, away map[lease.NodeNum][]*IngestItem) {
	for i := range items {
		it := &items[i]
		if it.Code != "" {
			continue
		}
		id, ok := namedReservation(it.Event)
		node, self := e.originOf(id)
		if ok && !self && e.needsOrigin(id, it.Event) && !e.ship.has(it.Event) {
			if away == nil {
				away = make(map[lease.NodeNum][]*IngestItem)
			}
			away[node] = append(away[node], it)
			continue
		}
		local = append(local, it)
	}
	return local, away
}

// needsOrigin reports whether an event is to be offered to the node that made its reservation. A node that is declared
// dead may be back already, and only it knows a reservation on its leases.
func (e *Enforcer) needsOrigin(id hold.ID, ev *schema.Event) bool {
	r := e.roster.Load()
	if slices.Contains(r.Live, id.Node) && !strings.HasSuffix(ev.Reservation, partSuffix) {
		return true
	}
	isMember := slices.Contains(r.Live, id.Node) || slices.Contains(r.Dead, id.Node)
	return isMember && e.onlyOriginKnows(id)
}

// forward hands events to the node that made their reservations. Items that the node could not
// answer for keep outcome 0.
func (e *Enforcer) forward(ctx context.Context, node lease.NodeNum, group []*IngestItem, quorum bool) {
	ctx, cancel := context.WithTimeout(ctx, afar(e.peers, e.c.AckWait+forwardSlack))
	defer cancel()
	req := IngestRequest{Events: make([]schema.Event, len(group)), Quorum: quorum}
	for i, it := range group {
		req.Events[i] = *it.Event
		req.Events[i].Charges = nil
		// The origin may know a price that this node does not.
		unpriced := it.Event.Pricing != nil && it.Event.Pricing.Unpriced
		if it.early || unpriced {
			req.Events[i].Unprice()
		}
	}
	var reply IngestReply
	err := e.peers.Call(ctx, node, MethodIngest, &req, &reply)
	if err == nil && len(reply.Results) != len(group) {
		err = fmt.Errorf("%d results for %d events", len(reply.Results), len(group))
	}
	if err != nil {
		e.log.Info("events are accepted without the origin of their reservations",
			"origin", node, "events", len(group), "err", err)
		return
	}
	for i, r := range reply.Results {
		group[i].settle(r.Outcome, r.Quorum)
		group[i].busy = r.Busy
	}
}

// settle notes the outcome of an accepted event.
func (it *IngestItem) settle(outcome schema.EventOutcome, quorum bool) {
	it.Outcome = outcome
	it.Quorum = quorum
	if code, detail := refusal(it.Event, outcome); code != "" {
		it.Reject(code, "%s", detail)
	}
}

// refusal returns why an event is not in the ledger. code is empty if it is.
func refusal(ev *schema.Event, outcome schema.EventOutcome) (code, detail string) {
	switch outcome {
	case schema.IDConflict:
		return RejectConflict, fmt.Sprintf("The ID %q was already used for a different event. Give each event its own ID.", ev.ID)
	case schema.TooOld:
		return RejectTime, timeClosedDetail
	case schema.Dropped:
		return RejectNoAccount, fmt.Sprintf("There is no account %q. It may have been deleted.", ev.Account)
	}
	return "", ""
}

// recording is one item on its way through record.
type recording struct {
	it *IngestItem
	// sh is the shipment that has claimed the event's id on this node.
	sh *shipment
	// mine is set if this item has claimed the id. Otherwise another request has, or an earlier item of this request.
	mine bool

	// conflict is set if the event that has claimed the id has a different body.
	conflict bool
	// repeated is set if the event that has claimed the id came in the same request.
	repeated bool
}

// record accepts events on this node. Each id is claimed and looked up in the ledger, the event is
// charged against this node's room, and all are written to the outbox together, unless the log has them
// before the answer (outbox_bypass.go). Errors: ErrUnavailable.
func (e *Enforcer) record(ctx context.Context, items []*IngestItem, admitted *admission, quorum bool) error {
	if len(items) == 0 {
		return nil
	}
	batch := &shipBatch{stored: make(chan struct{}), admission: admitted}
	began := time.Now()
	limited := e.limitedSettlements(items)
	stopping := e.stoppingOrigins(items)

	// Claim the ids and store the new events. If that fails, give the ids up, so that a retry can claim them.
	recs, err := e.claim(items, batch)
	// outage is set if an event has to be sent again, because the sealed ledger could not be searched for its id.
	var outage error
	if err == nil {
		outage = e.unclaimSealed(recs)
		skipsOutbox := quorum && outage == nil && e.maySkipOutbox()
		err = e.storeClaimed(recs, skipsOutbox)
	}
	if err != nil {
		for _, r := range recs {
			if r.mine && !r.sh.done {
				e.ship.unclaim(r.sh, 0)
			}
		}
	}
	batch.err = cmp.Or(err, outage)
	close(batch.stored)
	if batch.err != nil {
		return batch.err
	}

	// An event that another request has claimed is acknowledged only once that request has stored it.
	for _, r := range recs {
		if !r.mine && r.sh.batch != nil && r.sh.batch != batch {
			select {
			case <-r.sh.batch.stored:
				if r.sh.batch.err != nil {
					return r.sh.batch.err
				}
			case <-ctx.Done():
				return fmt.Errorf("%w: %w", ErrUnavailable, ctx.Err())
			}
		}
	}

	// Free the calls' permits of concurrency limits. Only the log frees a permit of a node that has stopped.
	e.returnPermits(limited)
	freesByLog := len(stopping) > 0 && e.mayReachLeader()
	if quorum || freesByLog {
		e.awaitQuorum(ctx, recs)
	}
	e.awaitStopped(ctx, stopping...)

	// An event that has skipped the outbox, and is not in the log by now, is written before it is acknowledged.
	if err := e.ship.secure(recs); err != nil {
		return err
	}
	e.awaitHandBack(ctx, limited, quorum)
	for _, r := range recs {
		if err := e.conclude(ctx, r, began); err != nil {
			return err
		}
	}
	return nil
}

// claim takes the ids of items. It comes before the look-up in the ledger. An event leaves the
// claims only after the ledger has it, so a copy is always found in one of the two.
func (e *Enforcer) claim(items []*IngestItem, batch *shipBatch) (recs []recording, err error) {
	recs = make([]recording, 0, len(items))
	for _, it := range items {
		if !it.handedOver {
			it.Event.Node = e.c.Node
		}
		mine, other := e.ship.claim(it.Event, batch)
		if other != nil {
			recs = append(recs, recording{
				it:       it,
				sh:       other,
				conflict: !schema.SameBody(other.ev.Hash, it.Event.Hash),
				repeated: other.batch == batch,
			})
			continue
		}
		recs = append(recs, recording{it: it, sh: mine, mine: true})
		outcome, err := e.knownAs(it.Event)
		if err != nil {
			return recs, fmt.Errorf("%w: read the ledger: %w", ErrUnavailable, err)
		}
		if outcome != 0 {
			e.ship.unclaim(mine, outcome)
		}
	}
	return recs, nil
}

// isOnlyEstimated reports whether an event is uncertain only because its usage was estimated. That is true of every
// abandoned stream, and no price or setting would fix it, so such events are counted apart.
func isOnlyEstimated(ev *schema.Event) bool {
	if ev.Billing == nil || len(ev.Billing.Uncertain) != 1 || ev.Billing.Uncertain[0] != "usage.estimated" {
		return false
	}
	return ev.Pricing == nil || len(ev.Pricing.Doubts) == 0
}

// storeClaimed counts the claimed events against this node's room, and writes them to the outbox. With unwritten, it
// only queues them for the log, unless one of them is undrawn (see ingest_early.go).
func (e *Enforcer) storeClaimed(recs []recording, unwritten bool) error {
	var fresh []*shipment
	var unpriced, uncertain, estimated, unattributed uint64
	for i := range recs {
		r := &recs[i]
		if !r.mine || r.sh.done {
			continue
		}
		if !r.it.handedOver {
			r.sh.undrawn = r.it.early || e.decidedElsewhere(r.sh.ev)
		}
		postponed := !e.begun.Load() && e.ship.postpone(r.sh)
		switch {
		case postponed:
			// The node has no slots yet. The event is counted when the boot begins.
		case r.sh.undrawn, r.it.handedOver:
			// The event takes nothing from this node's leases now.
			r.sh.pending = e.pend(r.sh.ev, false)
		default:
			r.sh.pending = e.accept(r.sh.ev)
		}
		// The counters are read now. Once the event is stored, the shipper may resolve it again.
		if p := r.sh.ev.Pricing; p != nil && p.Unpriced {
			unpriced++
		}
		if isOnlyEstimated(r.sh.ev) {
			estimated++
		} else if r.sh.ev.Uncertain() {
			uncertain++
		}
		if r.sh.ev.Unattributed {
			unattributed++
		}
		fresh = append(fresh, r.sh)
		if r.sh.undrawn {
			unwritten = false
		}
	}
	if len(fresh) == 0 {
		return nil
	}
	if unwritten {
		e.ship.queueUnwritten(fresh)
	} else if err := e.ship.store(fresh); err != nil {
		for _, sh := range fresh {
			e.unaccept(sh.ev, e.ship.takePending(sh))
		}
		return err
	}
	e.counters.Unpriced.Add(unpriced)
	e.counters.Uncertain.Add(uncertain)
	e.counters.Estimated.Add(estimated)
	e.counters.Unattributed.Add(unattributed)
	return nil
}

// awaitQuorum waits up to AckWait until all events are seen applied.
func (e *Enforcer) awaitQuorum(ctx context.Context, recs []recording) {
	shipments := make([]*shipment, len(recs))
	for i, r := range recs {
		shipments[i] = r.sh
	}
	timeout := time.NewTimer(e.c.AckWait)
	defer timeout.Stop()
	select {
	case <-e.ship.watch(shipments):
	case <-timeout.C:
	case <-ctx.Done():
	}
}

// conclude gives an item its outcome, from what is known of its shipment. began is when the request began to record.
func (e *Enforcer) conclude(ctx context.Context, r recording, began time.Time) error {
	// The outcome is 0 until this node has seen the event applied.
	outcome := e.ship.result(r.sh)
	counts := outcome == 0 || outcome == schema.Settled
	switch {
	case r.conflict:
		// Two different events have one id, and only the ledger knows which came first. The event that has claimed
		// the id here may be the one that the ledger refuses, and this item a retry of the one that it has.
		if e.hasLeaderContact() && !e.fresh.moment().After(began) {
			e.catchUpTo(ctx, began)
		}
		known, err := e.knownAs(r.it.Event)
		if known == 0 && err == nil && !r.repeated && e.fresh.moment().Before(began) {
			return fmt.Errorf("%w: this node has another event with the id %s, and cannot ask the ledger which came first",
				ErrUnavailable, r.it.Event.ID)
		}
		if err != nil {
			return fmt.Errorf("%w: read the ledger: %w", ErrUnavailable, err)
		}
		r.it.settle(cmp.Or(known, schema.IDConflict), true)
	case !r.mine && counts:
		r.it.settle(schema.Duplicate, outcome != 0)
	case outcome == 0:
		r.it.settle(schema.Settled, false)
	default:
		r.it.settle(outcome, true)
	}
	return nil
}

// handleIngest accepts events that another node forwards because this node made their reservations.
// Outcome 0 leaves an event to the other node.
func (e *Enforcer) handleIngest(ctx context.Context, req *IngestRequest) (*IngestReply, error) {
	reply := &IngestReply{Results: make([]EventResult, len(req.Events))}
	if err := e.mayIngest(); err != nil || len(req.Events) > MaxIngestEvents {
		return reply, err
	}
	all := make([]IngestItem, len(req.Events))
	var items []*IngestItem
	for i := range req.Events {
		all[i].Event = &req.Events[i]
		all[i].early = !e.knowsCall(all[i].Event)
		behind, err := e.resolve(all[i].Event)
		if err == nil {
			all[i].early = all[i].early || len(behind) > 0
			items = append(items, &all[i])
		}
	}
	admitted, err := e.ship.admit(len(items), shareForwarded)
	if err != nil {
		// This node's backlog is full. The other node may record an event whose reservation is a row, because it
		// knows the row too. The caller has to retry an event whose reservation only this node knows.
		for i := range all {
			reply.Results[i].Busy = e.onLease(all[i].Event)
		}
		return reply, nil
	}
	defer e.ship.leave(admitted)
	if err := e.record(ctx, items, admitted, req.Quorum); err != nil {
		return nil, err
	}
	// An event that comes after its event on expiry is handled here, because only this node may know its reservation.
	if err := e.supersede(ctx, all); err != nil {
		return nil, err
	}
	for i := range all {
		reply.Results[i] = EventResult{Outcome: all[i].Outcome, Quorum: all[i].Quorum}
	}
	return reply, nil
}

// onLease reports whether an event settles a reservation that only this node knows.
func (e *Enforcer) onLease(ev *schema.Event) (only bool) {
	if id, ok := namedReservation(ev); ok {
		e.table.with(id, func(_ *tableShard, r *reservation, _ *ending) {
			only = r != nil && !r.logged && r.account == ev.Account
		})
	}
	return only
}
