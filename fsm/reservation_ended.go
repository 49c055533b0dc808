package fsm

import (
	"time"

	"github.com/bursar-dev/bursar/fsm/schema"
)

// A reservation that has ended leaves a marker for some hours. It voids a Hold that arrives late, and tells
// a node what has ended while it was away.

// endedHours is how many hours of markers are kept, with the present one. They are filed by the hour, so
// that one deletion an hour forgets them.
const endedHours = 4

// MarkerLife is how long a marker is kept at least.
const MarkerLife = (endedHours - 1) * time.Hour

func hourOf(ms int64) uint32 { return uint32(ms / schema.HourMS) } // MaxCommandTime keeps ms in range

// marker identifies a reservation that has ended. An event ends only holds of its own account, so the
// account is part of it. No account's id has a slash.
func marker(account, reservation string) string { return account + "/" + reservation }

// markEnded leaves a marker, and forgets those of the hour that is no longer needed.
func (t *txn) markEnded(account, reservation string) {
	hour := hourOf(t.s.now)
	scratch := &t.s.scratch
	scratch.key = schema.AppendMarkerKey(scratch.key[:0], hour, account, reservation)
	if t.sharesRecords() && schema.IsGroupedMarker(account, reservation) {
		t.addToGroup(scratch.key)
	} else {
		t.put(scratch.key, t.s.now)
		t.writeBuffer.ended[hourMarker{hour, marker(account, reservation)}] = struct{}{}
	}
	if hour >= t.s.settledFrom+endedHours {
		from := hour - endedHours + 1
		firstKept := schema.EndedReservationKey(from, "")
		t.delRange([]byte{schema.TableEndedReservation}, firstKept)
		t.writeBuffer.groups.deleteBelow(firstKept)
		t.s.settledFrom = from
		t.putCounters()
	}
}

// hourMarker is a marker with the hour that it is filed under.
type hourMarker struct {
	hour uint32
	name string
}

// markerHours returns the hours in which to look for a marker. It may be from before the time was reset.
func (s *state) markerHours() (hours []uint32) {
	for _, at := range []int64{s.now, s.timeWas()} {
		for i := uint32(0); i < endedHours && i <= hourOf(at) && at >= s.now; i++ {
			hours = append(hours, hourOf(at)-i)
		}
	}
	return hours
}

// hasEnded reports whether a reservation has a marker. If the store fails, so does the whole Apply call.
func (t *txn) hasEnded(account, reservation string) bool {
	name := marker(account, reservation)
	for _, hour := range t.s.markerHours() {
		if _, ok := t.writeBuffer.ended[hourMarker{hour, name}]; ok {
			return true
		}
		isGrouped := schema.IsGroupedMarker(account, reservation)
		if isGrouped && t.writeBuffer.groups.has(schema.EndedReservationKey(hour, name)) {
			return true
		}
		if ok, err := hasStoredMarker(t, hour, account, reservation); ok || err != nil {
			return true
		}
	}
	return false
}

// ReservationEnded reports whether a reservation of an account has a marker. It reads the store.
func (m *Machine) ReservationEnded(account, id string) (bool, error) {
	m.mu.RLock()
	hours := m.s.markerHours()
	m.mu.RUnlock()
	for _, hour := range hours {
		if ok, err := hasStoredMarker(machineRows{m}, hour, account, id); ok || err != nil {
			return ok, err
		}
	}
	return false, nil
}
