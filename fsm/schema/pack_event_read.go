package schema

import (
	"bytes"
	"fmt"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/price"
)

// DecodeEvents decodes a packed block of events. If the block is damaged, it returns an *Error with CodeCorrupt.
func DecodeEvents(b []byte) ([]Event, error) {
	u := &Unpacker{Input: b, Text: string(b)}
	events := unpackBlock(u, &UnpackMemory{})
	if !u.Done() {
		return nil, &Error{Code: CodeCorrupt, Message: fmt.Sprintf("%d bytes are no block of events", len(b))}
	}
	return events, nil
}

// unpackBlock reads a block of events, which must extend to the end of the unpacker's input.
func unpackBlock(u *Unpacker, m *UnpackMemory) []Event {
	x := eventUnpacker{Unpacker: u, mem: m, tabled: true}
	x.readTables()
	n := u.Count(minEventBytes)
	u.Require(n > 0)
	events := Take(&m.events, n)
	for i := range events {
		x.event(&events[i])
	}
	for _, used := range m.textUsed {
		u.Require(used)
	}
	for _, used := range m.budgetUsed {
		u.Require(used)
	}
	return events
}

// eventUnpacker reads the packed events that EventPacker writes.
type eventUnpacker struct {
	*Unpacker
	mem *UnpackMemory

	// tabled is true when reading a block, whose events refer to shared tables of strings and budgets.
	tabled bool
	// near lists the strings read so far, to resolve back-references. It serves only an event that is outside a block.
	near     *near
	start    int64
	received int64

	// passMetadata makes the reader check each event's metadata without building a map for it.
	passMetadata bool

	// metadataBefore is the latest metadata map in the block, and packedBefore is its encoding. Most events of a block
	// have identical metadata, so they can share one map.
	metadataBefore map[string]string
	packedBefore   []byte
}

func (x *eventUnpacker) readTables() {
	m := x.mem
	n := x.Count(1)
	m.text, m.textUsed = sized(m.text, n), sized(m.textUsed, n)
	for i := range m.text {
		m.text[i] = x.String()
		x.Require(i == 0 || m.text[i-1] < m.text[i])
	}
	n = x.Count(2)
	m.budget, m.budgetUsed = sized(m.budget, n), sized(m.budgetUsed, n)
	var last lease.BudgetKey
	for i := range m.budget {
		k := lease.BudgetKey{Assignment: last.Assignment + x.uvarint(), Start: last.Start + x.Varint()}
		x.Require(i == 0 || last.Compare(k) < 0)
		m.budget[i], last = k, k
	}
}

// repeated reads a string that was written as an index into the block's table or, in a single event, in full or as a
// back-reference.
func (x *eventUnpacker) repeated() string {
	if !x.tabled {
		return x.near.take(x.Unpacker)
	}
	i := x.uvarint()
	if i >= uint64(len(x.mem.text)) {
		x.fail()
		return ""
	}
	x.mem.textUsed[i] = true
	return x.mem.text[i]
}

// present reads an optional string if a flag has announced it, and returns "" otherwise. An announced string must not
// be empty.
func (x *eventUnpacker) present(announced bool) string {
	if !announced {
		return ""
	}
	s := x.repeated()
	x.Require(s != "")
	return s
}

func (x *eventUnpacker) list() []string {
	list := Take(&x.mem.texts, x.Count(1))
	for i := range list {
		list[i] = x.repeated()
	}
	return list
}

// event reads one packed event. It overwrites every field of the target, whose memory may be reused.
func (x *eventUnpacker) event(e *Event) {
	flags := x.byte()
	e.Account = x.repeated()
	e.ID = x.String()
	e.Hash = x.hash()
	e.Node = lease.NodeNum(x.Number(16))
	e.ReceivedAt = x.received + x.Varint()
	e.At = e.ReceivedAt + x.Varint()
	x.received = e.ReceivedAt
	e.Entities = x.list()
	e.Chain = x.list()
	e.Key = x.present(flags&eventAPIKey != 0)
	e.Member = x.present(flags&eventMember != 0)
	e.Model = x.present(flags&eventModel != 0)
	var tier byte
	if flags&eventTier != 0 {
		tier = x.byte()
		x.Require(tier != 0)
	}
	e.Tier, e.Basis = price.Tier(tier&(TierTime-1)), Basis(tier&^(tierBilling|tierSubjects)>>basisShift)
	e.TimeFlag = tier&TierTime != 0
	e.Pricing, e.Billing = nil, nil
	if flags&eventPricing != 0 {
		e.Pricing = x.pricing()
	}
	if tier&tierBilling != 0 {
		e.Billing = x.billing()
	}
	if e.Subjects = nil; tier&tierSubjects != 0 {
		e.Subjects = subjectsIn(x.present(true))
		x.Require(e.Subjects.Valid())
	}
	e.Usage = x.usage()
	e.Reservation = ""
	if flags&eventReservation != 0 {
		e.Reservation = x.String()
		x.Require(e.Reservation != "")
	}
	e.Unattributed = flags&eventUnattributed != 0
	e.Metadata = nil
	if flags&eventMetadata != 0 {
		e.Metadata = x.metadata()
	}
	x.lines(e)
}

func (x *eventUnpacker) usage() []Quantity {
	usage := Take(&x.mem.quantities, x.Count(minQuantityBytes))
	for i := range usage {
		usage[i] = Quantity{Capability: x.repeated(), Amount: x.Varint()}
	}
	return usage
}

func (x *eventUnpacker) pricing() *Pricing {
	p := &Take(&x.mem.pricings, 1)[0]
	flags := x.byte()
	*p = Pricing{Unpriced: flags&pricingUnpriced != 0, Served: flags&pricingServed != 0, Layer: price.Layer(flags >> layerShift), Version: x.uvarint()}
	if flags&pricingRevision != 0 {
		p.Revision = x.uvarint()
	}
	x.Require(p.Revision != 0 || flags <= pricingUnpriced)
	p.Model = x.repeated()
	if flags&pricingNames != 0 {
		p.Names = x.list()
		x.Require(len(p.Names) > 0)
	}
	if flags&pricingDoubts != 0 {
		p.Doubts = x.list()
		x.Require(len(p.Doubts) > 0)
	}
	p.Terms = Take(&x.mem.terms, x.Count(minTermBytes))
	for i := range p.Terms {
		p.Terms[i] = price.Term{
			Usage: price.Usage(x.byte()), Field: price.Field(x.Number(32)), Quantity: x.Varint(), Decimals: x.byte(),
			Price: price.Decimal{Coef: x.uvarint(), Scale: x.byte()},
		}
	}
	return p
}

func (x *eventUnpacker) metadata() map[string]string {
	if x.metadataBefore != nil && bytes.HasPrefix(x.Input[x.Pos:], x.packedBefore) {
		x.take(len(x.packedBefore))
		return x.metadataBefore
	}
	from := x.Pos
	n := x.Count(minMetadataBytes)
	x.Require(n > 0)
	var m map[string]string
	if !x.passMetadata {
		m = make(map[string]string, n)
	}
	var last string
	for i := range n {
		name, value := x.repeated(), x.String()
		x.Require(i == 0 || name > last)
		if last = name; m != nil {
			m[name] = value
		}
	}
	// Remember the map, so that the block's next event can share it if its metadata has equal bytes. Outside a block,
	// equal bytes may stand for different metadata, because back-references differ from event to event.
	if x.tabled {
		x.metadataBefore = m
		x.packedBefore = x.Input[from:x.Pos]
	}
	return m
}

// lines reads the list of amounts that an event charges to budgets.
func (x *eventUnpacker) lines(e *Event) {
	head := x.uvarint()
	draws := int(head & 3)
	if head>>2 > uint64(x.left()/minLineBytes) {
		x.fail()
		return
	}
	e.Charges = Take(&x.mem.lines, int(head>>2))
	for i := range e.Charges {
		l := &e.Charges[i]
		l.Budget = x.budget()
		l.Amount, l.Admitted = x.Varint(), 0
		switch draws {
		case drewAdmitted:
			l.Drawn, l.On, l.Admitted = x.Varint(), lease.NodeNum(x.Number(16)), x.Varint()
		case drewEach:
			l.Drawn, l.On = x.Varint(), lease.NodeNum(x.Number(16))
		case drewAllHere:
			l.Drawn, l.On = l.Amount, e.Node
		default:
			l.Drawn, l.On = 0, 0
		}
	}
	x.Require(draws == drawsOf(e))
}

func (x *eventUnpacker) budget() lease.BudgetKey {
	if !x.tabled {
		k := lease.BudgetKey{Assignment: x.uvarint(), Start: x.start + x.Varint()}
		x.start = k.Start
		return k
	}
	i := x.uvarint()
	if i >= uint64(len(x.mem.budget)) {
		x.fail()
		return lease.BudgetKey{}
	}
	x.mem.budgetUsed[i] = true
	return x.mem.budget[i]
}

// UnpackMemory holds the structs and slices of unpacked events, but not their strings. Reusing this memory for each log
// entry saves garbage collection. Nothing that was unpacked from the previous entry may be in use after Reset.
type UnpackMemory struct {
	Parts      Slab[Part]
	events     Slab[Event]
	texts      Slab[string]
	quantities Slab[Quantity]
	lines      Slab[lease.Charge]
	pricings   Slab[Pricing]
	terms      Slab[price.Term]
	billings   Slab[Billing]
	callParts  Slab[CallPart]
	reported   Slab[ReportedNumber]
	releases   Slab[Release]
	asks       Slab[Ask]
	exits      Slab[Exit]

	// text and budget are the tables of the current block. textUsed and budgetUsed mark the elements that an event has
	// referred to, because an unused element means that the block is damaged.
	text       []string
	textUsed   []bool
	budget     []lease.BudgetKey
	budgetUsed []bool
}

// Reset makes all the memory available again, which invalidates every value that was unpacked into it.
func (m *UnpackMemory) Reset() {
	resetSlab(&m.Parts)
	resetSlab(&m.events)
	resetSlab(&m.texts)
	resetSlab(&m.quantities)
	resetSlab(&m.lines)
	resetSlab(&m.pricings)
	resetSlab(&m.terms)
	resetSlab(&m.billings)
	resetSlab(&m.callParts)
	resetSlab(&m.reported)
	resetSlab(&m.releases)
	resetSlab(&m.asks)
	resetSlab(&m.exits)
	clear(m.text)
}

// Slab is an allocator that hands out slices of one reusable array. Callers must not rely on zeroed elements.
//
// Slab has functions in place of methods, because every importer would compile the methods again.
type Slab[T any] struct{ free, all []T }

// maxSlab is the most elements that a slab keeps for reuse.
const maxSlab = 1 << 15

// Take returns a slice of n elements from the slab, or nil if n is 0.
func Take[T any](s *Slab[T], n int) []T {
	if n == 0 {
		return nil
	}
	if n > len(s.free) {
		s.all = make([]T, max(n, min(2*len(s.all), maxSlab)))
		s.free = s.all
	}
	t := s.free[:n:n]
	s.free = s.free[n:]
	return t
}

// resetSlab makes the slab's whole array available again.
func resetSlab[T any](s *Slab[T]) {
	if len(s.all) > maxSlab {
		s.all = nil
	}
	// Clear the used elements, so that the slab does not keep their strings alive.
	clear(s.all[:len(s.all)-len(s.free)])
	s.free = s.all
}

// sized returns a slice of n zeroed elements. It reuses the given slice's memory if the capacity is large enough.
func sized[T any](s []T, n int) []T {
	if cap(s) < n {
		return make([]T, n, max(n, 2*cap(s)))
	}
	s = s[:n]
	clear(s)
	return s
}
