package enforcer

import (
	"encoding/binary"
	"fmt"

	"github.com/bursar-dev/bursar/enforcer/journal"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/internal/unpack"
)

// caller is what a reservation keeps of the check that made it. Its growths and its event are resolved from
// it, so they concern the same budgets as the check. The journal has it, and so has a row.
//
//	at         i64, Unix milliseconds; the reservation holds budgets in the periods of this time. The state machine reads it, too
//	tier       u8, with a flag for each of subjects, chain and extension that is there, one if the reservation stands,
//	           and one if its settlement may wait
//	model      u16+bytes
//	member     u16+bytes
//	key        u8+bytes: its id; empty: the call showed none
//	event      u8+bytes: the id of the event to record on expiry; empty: none
//	usage      u8 × (u8+bytes, i64): what is held; older records lack it if there was no event or model
//	subjects   u16+bytes
//	chain      u16+bytes; see chain
//	extension  i64 | conditions | alternatives: u8 × part | parts: u8 × part | if the i64 is withEstimate: u16+bytes;
//	           if it is withPadding: the same, and i64
//	entities   u8+bytes each, up to the end
//
//	part        model u16+bytes | tier u8 | conditions | usage
//	conditions  price as: u8 × (u16+bytes) | speed, region, size, quality: u8+bytes each | factor u64, u8
//
// All integers are little endian. A caller that an older release has written lacks the newer flags and what they announce.
type caller []byte

const (
	callerTierAt        = 8
	callerGathers  byte = 1 << 3
	callerStanding byte = 1 << 4
	callerChain    byte = 1 << 5
	callerSubjects byte = 1 << 6
	callerExtended byte = 1 << 7
	callerFlags         = callerGathers | callerStanding | callerChain | callerSubjects | callerExtended

	// These are negative, so that no amount in that place is taken for them.
	withEstimate int64 = -1
	withPadding  int64 = -2

	// maxExtensionBytes, which includes the subjects, keeps a reservation within one record of the journal.
	maxExtensionBytes = 10 << 10
)

func errExtension(field string, n int) error {
	return &RequestError{Field: field, Message: fmt.Sprintf("The call's models, alternatives, price_as and subjects take %d bytes together, and the limit for a reservation is %d. Name fewer models.", n, maxExtensionBytes)}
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
func appendCaller(b caller, c *Call, at int64) caller {
	start, tier := len(b), byte(c.Tier)
	hasExtension := c.extended() || len(c.Estimate) > 0 || c.limited
	if hasExtension {
		tier |= callerExtended
	}
	if len(c.Subjects) > 0 {
		tier |= callerSubjects
	}
	if len(c.chain) > 0 {
		tier |= callerChain
	}
	if c.gathers {
		tier |= callerGathers
	}
	if c.stands {
		tier |= callerStanding
	}
	b = append(binary.LittleEndian.AppendUint64(b, uint64(at)), tier)
	b = b.long(c.Model).long(c.Member).short(c.key).short(c.OnExpiry).usage(c.Usage)
	if len(c.Subjects) > 0 {
		b = b.long(c.Subjects)
	}
	if len(c.chain) > 0 {
		b = b.long(c.chain)
	}
	if hasExtension {
		b = appendExtension(b, c)
	}
	for _, id := range c.Entities {
		b = b.short(id)
	}
	if len(b)-start > journal.MaxCallerBytes && len(c.chain) > 0 { // hundreds of long ids; all else is bounded
		unchained := *c
		unchained.chain = nil
		return appendCaller(b[:start], &unchained, at)
	}
	return b
}

func appendExtension(b caller, c *Call) caller {
	var form int64
	switch {
	case c.limited:
		form = withPadding
	case len(c.Estimate) > 0:
		form = withEstimate
	}
	b = caller(binary.LittleEndian.AppendUint64(b, uint64(form))).conditions(&c.Conditions).parts(c.Alternatives).parts(c.Parts)
	if form != 0 {
		b = b.long(c.Estimate)
	}
	if form == withPadding {
		b = binary.LittleEndian.AppendUint64(b, uint64(c.padding))
	}
	return b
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
func (b caller) read(c *Call) (at int64) {
	r := callerReader{unpack.New(b)}
	at = r.Int64()
	tier := r.Uint8()
	c.Tier, c.stands = price.Tier(tier&^callerFlags), tier&callerStanding != 0
	c.gathers = tier&callerGathers != 0
	c.Model, c.Member, c.key, c.OnExpiry, c.Usage = r.long(), r.long(), r.short(), r.short(), r.usage()
	if tier&callerSubjects != 0 {
		c.Subjects = r.long()
	}
	if tier&callerChain != 0 {
		c.chain = r.long()
	}
	c.Estimate = nil
	c.padding = 0
	c.limited = false
	if tier&callerExtended != 0 {
		form := r.Int64()
		c.Conditions, c.Alternatives, c.Parts = r.conditions(), r.parts(), r.parts()
		if form == withEstimate || form == withPadding {
			c.Estimate = r.long()
		}
		if form == withPadding {
			c.padding, c.limited = r.Int64(), true
		}
	}
	for len(r.Rest()) > 0 {
		c.Entities = append(c.Entities, r.short())
	}
	return at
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

// hasFlag reports whether a caller has any of the flags. A row keeps its caller as a string.
func hasFlag[C caller | string](b C, flags byte) bool {
	return len(b) > callerTierAt && b[callerTierAt]&flags != 0
}
