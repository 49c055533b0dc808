package server

import (
	"context"
	"slices"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// A proxy sends no event, so a check alone would never use a budget up. With X-Bursar-Charge the node
// reserves the stated usage and records it, before it lets the request pass.
const (
	headerCharge = "X-Bursar-Charge"

	chargeTTL        = 10_000 // milliseconds, of the reservation that the event settles
	minChargeIDBytes = 16     // so that no constant passes for an id: every request but the first would be free
	maxChargeIDBytes = 64
)

// chargeHeader returns the id of the event that charges the call, or "" if the proxy wants none. A proxy that
// may ask twice about one request gives that request's id.
func (p *requestParser) chargeHeader(text []byte) string {
	switch {
	case len(text) == 0, string(text) == "false":
		return ""
	case string(text) == "true":
		return "authorize_" + ulid.Make().String()
	case len(text) < minChargeIDBytes || textProblem(text, maxChargeIDBytes) != "":
		p.problem(headerCharge, "The header %s must be true, false or a unique request ID of %d to %d bytes.", minChargeIDBytes, maxChargeIDBytes)
	}
	return "authorize_" + string(text)
}

// chargedEvent returns the event of an allowed call. It outlives the request, so it shares no memory with c or d.
func chargedEvent(c *enforcer.Call, d *enforcer.Decision, id string, now int64) *schema.Event {
	e := &schema.Event{
		ID: id, Account: string(d.Account), Key: string(d.Key), Member: string(c.Member), Model: string(c.Model), Subjects: slices.Clone(c.Subjects),
		Reservation: string(d.Reservation[:d.ReservationN]), At: now, ReceivedAt: now,
	}
	for _, u := range c.Usage {
		e.Usage = append(e.Usage, schema.Quantity{Capability: string(u.Capability), Amount: u.Amount})
	}
	e.Hash = enforcer.CanonicalHash(e, false)
	return e
}

// charge records the usage of a call that d has allowed. After a problem the request must not pass.
func (s *server) charge(r *request, c *enforcer.Call, id string) *problem {
	d := &r.decision
	e := chargedEvent(c, d, id, s.e.Wall(r.at))
	items := []enforcer.IngestItem{{Event: e, SentID: id}}
	err := s.e.Ingest(context.Background(), items, false)
	it := &items[0]
	if reservation, ok := hold.ParseID(d.Reservation[:d.ReservationN]); ok && (err != nil || it.Code != "" || it.Outcome == schema.Duplicate) {
		s.e.Undo(reservation)
	}
	d.ReservationN, d.ExpiresAt = 0, 0 // it is not the caller's
	switch {
	case err != nil:
		return s.problem(err, "")
	case it.Code != "" && it.Code != enforcer.RejectConflict: // a conflict: the first time of asking has charged it
		return invalidFields([]schema.FieldError{{
			Field: headerUsage, Message: "The amounts in the header " + headerUsage + " cannot be charged. " + it.Detail,
		}})
	}
	s.metrics.ingested(items)
	return nil
}
