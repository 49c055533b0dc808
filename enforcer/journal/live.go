package journal

import (
	"slices"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/enforcer/rate"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/internal/unpack"
)

// Reservation is a reservation in the form in which the journal keeps it.
type Reservation struct {
	ID      hold.ID
	Account string
	Expires int64 // Unix milliseconds
	Holds   []hold.Placed
	Ties    []hold.Tie
	Step    uint32 // the last growth that its caller has numbered
	Caller  []byte // what the node keeps of the check that made it
	Logged  bool   // it is a row of the state, so the watermark need not cover it
}

// Over is the expiry of a reservation that was released and still holds its room. It is final: an
// extension or a growth that was under way may be written after it.
const Over = 0

// liveReservation is a reservation as read from a journal file. Most of them turn out to have ended
// further on in the file, so the rest of a record is decoded only on demand.
type liveReservation struct {
	expires int64
	rest    []byte // account, holds, ties, step and caller, checked but not decoded; it points into the file
}

// liveRecords is what is live after a sequence of records. It keeps the files' bytes in memory.
type liveRecords struct {
	reservations map[hold.ID]liveReservation
	draws        map[hold.ID][]hold.Placed
	clean        bool  // the last record was an orderly stop
	torn         int   // bytes dropped at the end of the last file
	doubt        int64 // the latest doubt of any header
}

func newLiveRecords() *liveRecords {
	return &liveRecords{reservations: map[hold.ID]liveReservation{}, draws: map[hold.ID][]hold.Placed{}}
}

// apply takes in one record. It reports whether the payload could be read.
func (l *liveRecords) apply(kind recordKind, payload []byte) bool {
	l.clean = kind == recordClean
	c := unpack.New(payload)
	switch kind {
	case recordReserve, recordGrow:
		id, expires := readID(&c), c.Int64()
		r := liveReservation{expires: expires, rest: c.Rest()}
		c.Take(int(c.Uint8()))
		n, _ := readHolds(&c)
		c.Take(n * reserveHoldBytes)
		if len(c.Rest()) > 0 { // the first release wrote no more
			c.Take(readCount(&c, tieBytes) * tieBytes)
			c.Uint32()
			c.Take(len(c.Rest())) // caller
		}
		if was, ok := l.reservations[id]; c.Done() && (ok && was.expires != Over || kind == recordReserve) {
			l.reservations[id] = r
		}
	case recordExtend:
		id, expires := readID(&c), c.Int64()
		if r, ok := l.reservations[id]; ok && r.expires != Over && c.Done() {
			r.expires = max(r.expires, expires) // an extension never brings the end nearer
			l.reservations[id] = r
		}
	case recordEnd:
		delete(l.reservations, readID(&c))
	case recordDraw:
		id := readID(&c)
		c.Take(2 + 8)                         // origin and boot
		if len(c.Rest())%drawHoldBytes != 2 { // the first release wrote only the count and the holds
			c.Int64()
		}
		holds := make([]hold.Placed, readCount(&c, drawHoldBytes))
		for i := range holds {
			holds[i] = hold.Placed{Budget: readBudget(&c), Amount: c.Int64()}
		}
		if c.Done() {
			l.draws[id] = holds
		}
	case recordEndDraw:
		delete(l.draws, readID(&c))
	}
	return c.Done()
}

func (r liveReservation) decode(id hold.ID) Reservation {
	c := unpack.New(r.rest)
	d := Reservation{ID: id, Expires: r.expires, Account: string(c.Take(int(c.Uint8())))}
	n, logged := readHolds(&c)
	d.Holds, d.Logged = make([]hold.Placed, n), logged
	for i := range d.Holds {
		d.Holds[i] = hold.Placed{Budget: readBudget(&c), Amount: c.Int64(), On: lease.NodeNum(c.Uint16())}
	}
	if n := readCount(&c, tieBytes); n > 0 {
		d.Ties = make([]hold.Tie, n)
	}
	for i := range d.Ties {
		d.Ties[i] = hold.Tie{Key: rate.Key(c.Take(len(rate.Key{}))), Amount: c.Int64(), Permit: c.Uint8() != 0}
	}
	if d.Step = c.Uint32(); len(c.Rest()) > 0 {
		d.Caller = c.Rest()
	}
	return d
}

// keepDraws turns draws into reservations without an account, which end at a time. On is 0 in their holds.
func (l *liveRecords) keepDraws(until int64) {
	for id, holds := range l.draws {
		record := appendReserve(nil, recordReserve, &Reservation{ID: id, Expires: until, Holds: holds})
		l.apply(recordReserve, record[recordHeaderBytes:])
	}
	clear(l.draws)
}

// sorted returns the live reservations, by id.
func (l *liveRecords) sorted() (reservations []Reservation) {
	for id, r := range l.reservations {
		reservations = append(reservations, r.decode(id))
	}
	slices.SortFunc(reservations, func(a, b Reservation) int { return a.ID.Compare(b.ID) })
	return reservations
}

// readID, readBudget and readCount read what records are made of.

func readID(c *unpack.Reader) hold.ID {
	return hold.ID{Node: lease.NodeNum(c.Uint16()), Boot: c.Uint32(), Seq: uint64(c.Int64()), Rnd: c.Uint32()}
}

func readBudget(c *unpack.Reader) lease.BudgetKey {
	return lease.BudgetKey{Assignment: uint64(c.Int64()), Start: c.Int64()}
}

// readCount reads the number of items that follow, each size bytes long.
func readCount(c *unpack.Reader, size int) int { return c.Fits(int(c.Uint16()), size) }

// readHolds reads the number of a reserve's holds, and its flag.
func readHolds(c *unpack.Reader) (n int, logged bool) {
	count := c.Uint16()
	return c.Fits(int(count&^loggedFlag), reserveHoldBytes), count&loggedFlag != 0
}
