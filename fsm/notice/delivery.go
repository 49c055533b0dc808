package notice

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/fsm/schema"
)

// Limits of deliveries.
const (
	MaxDeliveries = 10_000 // that have ended, and that a channel keeps; see also MaxBacklog
	maxAttempts   = 32     // that a delivery keeps; the oldest go first
	MaxAnswer     = 1_024  // bytes of a receiver's answer that an attempt keeps
)

// IDPrefix begins the id of every delivery.
const IDPrefix = "dlv_"

// The states of a delivery.
const (
	Pending   = "pending"
	Delivered = "delivered"
	Dead      = "dead" // given up; it can be replayed
)

// EventTest is the event of a delivery that somebody has asked for to try a channel.
const EventTest = "channel.test"

// Delivery is one alert on its way to one channel. It is never changed in place.
type Delivery struct {
	ID       ulid.ULID    `msgpack:"i"`
	Account  string       `msgpack:"a"`
	Channel  string       `msgpack:"c"`
	Alert    schema.Alert `msgpack:"m"`
	State    string       `msgpack:"s"`
	Attempts []Attempt    `msgpack:"t,omitempty"`
	Since    int64        `msgpack:"b"`           // when the delivery was made, or replayed
	Failed   int          `msgpack:"f,omitempty"` // attempts since then
	NextAt   int64        `msgpack:"n,omitempty"` // when it is tried, if it is pending
	Left     []string     `msgpack:"l,omitempty"` // with Email: addresses that have not got it yet
}

// Attempt is how one attempt ended.
type Attempt struct {
	At     int64  `msgpack:"a"`
	Status int    `msgpack:"s,omitempty"` // HTTP; 0: there was no answer
	TookMS int64  `msgpack:"t"`
	Answer string `msgpack:"r,omitempty"` // the receiver's answer, or what went wrong
}

// Name is the delivery's id as people see it.
func (d *Delivery) Name() string { return IDPrefix + d.ID.String() }

// ParseID reads the id of a delivery.
func ParseID(name string) (id ulid.ULID, ok bool) {
	if len(name) != len(IDPrefix)+ulid.EncodedSize || name[:len(IDPrefix)] != IDPrefix {
		return id, false
	}
	id, err := ulid.ParseStrict(name[len(IDPrefix):])
	return id, err == nil
}

// deliveryID is the id of an alert's delivery to a channel: the alert's time, its number, and a hash of
// everything, so that no other cluster, account or channel has it. It is the same on every replica.
func deliveryID(cluster string, c *Channel, a *schema.Alert) (id ulid.ULID) {
	number := binary.BigEndian.AppendUint32(nil, uint32(a.Seq))
	hash := sha256.Sum256([]byte(cluster + "\x00" + c.Account + "\x00" + c.ID + "\x00" + string(number)))
	_ = id.SetTime(uint64(a.At)) // the log's times fit
	copy(id[copy(id[6:], number)+6:], hash[:])
	return id
}

// line is a channel with its deliveries.
type line struct {
	channel *Channel
	ids     []ulid.ULID // of all deliveries, ascending
	ended   []ulid.ULID // of those that are not pending, ascending
	health  Health
	open    map[ulid.ULID]*Delivery
	due     []*Delivery // the same, by NextAt and then by id
}

func newLine(c *Channel) *line { return &line{channel: c, open: map[ulid.ULID]*Delivery{}} }

func byDue(a, b *Delivery) int { return cmp.Or(cmp.Compare(a.NextAt, b.NextAt), a.ID.Compare(b.ID)) }

// keep files a new or changed delivery.
func (l *line) keep(d *Delivery) {
	if d.State == Pending {
		l.file(d.ID, d)
	} else {
		l.file(d.ID, nil)
	}
}

// file is keep for a delivery that is pending, or with nil for one that has ended.
func (l *line) file(id ulid.ULID, pending *Delivery) {
	l.ids = withID(l.ids, id)
	l.close(id)
	if pending == nil {
		l.ended = withID(l.ended, id)
		return
	}
	at, _ := slices.BinarySearchFunc(l.due, pending, byDue)
	l.due = slices.Insert(l.due, at, pending)
	l.open[id] = pending
	l.ended = without(l.ended, id, ulid.ULID.Compare)
}

// close takes a delivery out of those that are pending.
func (l *line) close(id ulid.ULID) {
	if d := l.open[id]; d != nil {
		l.due = without(l.due, d, byDue)
		delete(l.open, id)
	}
}

// known reports whether the channel still has a delivery.
func (l *line) known(id ulid.ULID) bool {
	_, known := slices.BinarySearchFunc(l.ids, id, ulid.ULID.Compare)
	return known
}
