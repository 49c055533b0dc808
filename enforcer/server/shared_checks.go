package server

import (
	"slices"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/enforcer/hold"
)

// reservedItem is a decision in the response that names a reservation.
type reservedItem struct {
	id         hold.ID
	start, end int // of its bytes
}

// independentChecks answers a list whose checks come from unrelated callers. A check that would wait or fail gets null,
// and its caller sends it again alone. A proxy may repeat a 503 elsewhere, so no error follows the first decision.
func (s *server) independentChecks(r *request, calls []enforcer.Call) *problem {
	if err := s.e.Ready(); err != nil {
		for range calls {
			s.metrics.checked(codeUnavailable, time.Since(r.at))
		}
		return s.problem(err, "")
	}
	reserved := make([]reservedItem, 0, maxChecks) // on the stack
	w, d := &r.answer, &r.decision
	w.begin(true)
	w.key("items")
	w.begin(false)
	for i := range calls {
		calls[i].Share(&r.list)
		w.item()
		if s.decideCheck(r, &calls[i], r.parser.checkID(i), time.Now()) != nil {
			w.null()
			continue
		}
		start := len(w.b)
		w.decision(d, calls[i].Explain)
		if id, ok := hold.ParseID(d.Reservation[:d.ReservationN]); ok {
			reserved = append(reserved, reservedItem{id: id, start: start, end: len(w.b)})
		}
	}
	if s.e.EndList(&r.list) != nil { // the journal lacks the reservations, so no caller may use one
		for _, item := range slices.Backward(reserved) {
			s.e.Undo(item.id)
			w.replaceWithNull(item.start, item.end)
		}
	}
	w.end(false)
	w.end(true)
	r.send(fasthttp.StatusOK)
	return nil
}

// replaceWithNull replaces a whole item of the open list, which was written between two offsets.
func (w *encoder) replaceWithNull(start, end int) {
	rest := slices.Clone(w.b[end:])
	w.b = w.b[:start]
	w.null()
	w.b = append(w.b, rest...)
}
