package client

import (
	"strings"
	"sync"
)

// originOf returns the four hex digits of a reservation's id that name the node that made it. For any other id it is empty.
func originOf(reservation string) string {
	const digits = 4
	rest, isReservation := strings.CutPrefix(reservation, "rsv_")
	if !isReservation || len(rest) < digits {
		return ""
	}
	return rest[:digits]
}

// homes remembers the home of each node's reservations: the endpoint that has last led to that node. Any other node would
// have to forward a reservation's later requests there. A home is only a preference, so one that is mistaken costs that hop
// and nothing else. The zero value is ready, and safe for concurrent use.
type homes struct {
	mu       sync.RWMutex
	byOrigin map[string]*endpoint
}

// add notes that e has made a reservation. An empty id is ignored.
func (h *homes) add(reservation string, e *endpoint) {
	origin := originOf(reservation)
	if origin == "" || h.of(reservation) == e {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.byOrigin == nil {
		h.byOrigin = map[string]*endpoint{}
	}
	h.byOrigin[strings.Clone(origin)] = e
}

// of returns the home of a reservation, or nil if it is not known.
func (h *homes) of(reservation string) *endpoint {
	h.mu.RLock()
	defer h.mu.RUnlock()
	return h.byOrigin[originOf(reservation)]
}
