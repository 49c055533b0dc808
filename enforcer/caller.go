package enforcer

import (
	"encoding/binary"
	"fmt"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/internal/unpack"
)

// caller is what a reservation keeps of the check that made it. Its hold may have to grow later, and
// its usage may have to be recorded when it expires.
//
//	at         i64, Unix milliseconds; the reservation holds budgets in the periods of this time
//	tier       u8, with callerExtended if there is an extension, and callerSubjects if there are subjects
//	model      u16+bytes
//	member     u16+bytes
//	key        u8+bytes: its id; empty: the call showed none
//	event      u8+bytes: the id of the event to record on expiry; empty: none
//	usage      u8 × (u8+bytes, i64): what is held, if there is an event, a model or an extension
//	subjects   u16+bytes
//	extension  surplus i64 | conditions | alternatives: u8 × part | parts: u8 × part
//	entities   u8+bytes each, up to the end
//
//	part        model u16+bytes | tier u8 | conditions | usage
//	conditions  price as: u8 × (u16+bytes) | speed, region, size, quality: u8+bytes each | factor u64, u8
//
// All integers are little endian. surplus is the usd that is held beyond what the call costs, after it
// has turned to a cheaper model. The journal has an extension only from Version2 on, and subjects from
// Version3 on; see journalled.
type caller []byte

const (
	callerTierAt        = 8
	callerSubjects byte = 1 << 6
	callerExtended byte = 1 << 7

	// maxExtensionBytes, which includes the subjects, keeps a reservation within one record of the journal.
	maxExtensionBytes = 10 << 10
)

func errExtension(field string, n int) error {
	return &RequestError{Field: field, Message: fmt.Sprintf("with alternatives, price_as and subjects take %d bytes, and a reservation keeps at most %d: name fewer models", n, maxExtensionBytes)}
}

func (c *Conditions) empty() bool {
	return len(c.PriceAs)+len(c.Speed)+len(c.Region)+len(c.Size)+len(c.Quality) == 0 && c.Factor == price.Decimal{}
}

// extended reports whether the price of a call depends on more than its model, tier and usage.
func (c *Call) extended() bool { return c.others() > 0 || !c.Conditions.empty() }

func (b caller) short(s []byte) caller { return append(append(b, byte(len(s))), s...) }

func (b caller) long(s []byte) caller {
	return append(binary.LittleEndian.AppendUint16(b, uint16(len(s))), s...)
}

func (b caller) usage(usage []Usage) caller {
	b = append(b, byte(len(usage)))
	for i := range usage {
		b = binary.LittleEndian.AppendUint64(b.short(usage[i].Capability), uint64(usage[i].Amount))
	}
	return b
}

func (b caller) conditions(c *Conditions) caller {
	b = append(b, byte(len(c.PriceAs)))
	for _, name := range c.PriceAs {
		b = b.long(name)
	}
	b = b.short(c.Speed).short(c.Region).short(c.Size).short(c.Quality)
	return append(binary.LittleEndian.AppendUint64(b, c.Factor.Coef), c.Factor.Scale)
}

func (b caller) parts(parts []CallPart) caller {
	b = append(b, byte(len(parts)))
	for i := range parts {
		p := &parts[i]
		b = append(b.long(p.Model), byte(p.Tier)).conditions(&p.Conditions).usage(p.Usage)
	}
	return b
}

// appendCaller appends what is kept of a call that is admitted at a time.
func appendCaller(b caller, c *Call, at, surplus int64) caller {
	extended, tier, held := c.extended() || surplus > 0, byte(c.Tier), c.Usage
	if extended {
		tier |= callerExtended
	} else if len(c.OnExpiry) == 0 && len(c.Model) == 0 {
		held = nil
	}
	if len(c.Subjects) > 0 {
		tier |= callerSubjects
	}
	b = append(binary.LittleEndian.AppendUint64(b, uint64(at)), tier)
	b = b.long(c.Model).long(c.Member).short(c.key).short(c.OnExpiry).usage(held)
	if len(c.Subjects) > 0 {
		b = b.long(c.Subjects)
	}
	if extended {
		b = appendExtension(b, c, surplus)
	}
	for _, id := range c.Entities {
		b = b.short(id)
	}
	return b
}

func appendExtension(b caller, c *Call, surplus int64) caller {
	b = binary.LittleEndian.AppendUint64(b, uint64(surplus))
	return b.conditions(&c.Conditions).parts(c.Alternatives).parts(c.Parts)
}

// callerReader reads a caller from front to back.
type callerReader struct{ unpack.Reader }

func (r *callerReader) short() []byte { return r.Take(int(r.Uint8())) }
func (r *callerReader) long() []byte  { return r.Take(int(r.Uint16())) }

func (r *callerReader) usage() (usage []Usage) {
	for range r.Uint8() {
		usage = append(usage, Usage{Capability: r.short(), Amount: r.Int64()})
	}
	return usage
}

func (r *callerReader) conditions() (c Conditions) {
	for range r.Uint8() {
		c.PriceAs = append(c.PriceAs, r.long())
	}
	c.Speed, c.Region, c.Size, c.Quality = r.short(), r.short(), r.short(), r.short()
	c.Factor = price.Decimal{Coef: uint64(r.Int64()), Scale: r.Uint8()}
	return c
}

func (r *callerReader) parts() (parts []CallPart) {
	for range r.Uint8() {
		parts = append(parts, CallPart{Model: r.long(), Tier: price.Tier(r.Uint8()), Conditions: r.conditions(), Usage: r.usage()})
	}
	return parts
}

// read fills c with what was kept of the call. c points into b.
func (b caller) read(c *Call) (at, surplus int64) {
	r := callerReader{unpack.New(b)}
	at = r.Int64()
	tier := r.Uint8()
	c.Tier = price.Tier(tier &^ (callerExtended | callerSubjects))
	c.Model, c.Member, c.key, c.OnExpiry, c.Usage = r.long(), r.long(), r.short(), r.short(), r.usage()
	if tier&callerSubjects != 0 {
		c.Subjects = r.long()
	}
	if tier&callerExtended != 0 {
		surplus, c.Conditions, c.Alternatives, c.Parts = r.Int64(), r.conditions(), r.parts(), r.parts()
	}
	for len(r.Rest()) > 0 {
		c.Entities = append(c.Entities, r.short())
	}
	return at, surplus
}

// at returns when the call was admitted.
func (b caller) at() int64 { return int64(binary.LittleEndian.Uint64(b)) }

// event returns the id of the event to record on expiry; empty: none.
func (b caller) event() []byte {
	r := callerReader{unpack.New(b)}
	r.Take(callerTierAt + 1)
	r.long()
	r.long()
	r.short()
	return r.short()
}

// spenders returns the member and the subjects of the call. They point into b.
func (b caller) spenders() (member []byte, subjects fsm.Subjects) {
	r := callerReader{unpack.New(b)}
	r.Take(callerTierAt + 1)
	r.long()
	if member = r.long(); !b.hasSubjects() {
		return member, nil
	}
	r.short()
	r.short()
	for range r.Uint8() {
		r.short()
		r.Int64()
	}
	return member, r.long()
}

// withoutSubjects returns a copy of b that lacks its subjects.
func (b caller) withoutSubjects() caller {
	var c Call
	at, surplus := b.read(&c)
	c.Subjects = nil
	return appendCaller(nil, &c, at, surplus)
}

func (b caller) hasSubjects() bool {
	return len(b) > callerTierAt && b[callerTierAt]&callerSubjects != 0
}

// extended reports whether b has anything that Version1 does not know. It allocates nothing.
func (b caller) extended() bool {
	r := callerReader{unpack.New(b)}
	r.Take(callerTierAt)
	if tier := r.Uint8(); tier&callerExtended != 0 || price.Tier(tier&^callerSubjects).Extended() {
		return true
	}
	r.long()
	r.long()
	r.short()
	r.short()
	for range r.Uint8() {
		if price.UsageOf(r.short()).Extended() {
			return true
		}
		r.Int64()
	}
	return false
}
