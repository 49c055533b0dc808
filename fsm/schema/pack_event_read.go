package schema

import (
	"bytes"
	"fmt"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/price"
)

// eventUnpacker reads what EventPacker writes.
type eventUnpacker struct {
	*Unpacker
	mem *UnpackMemory

	tabled   bool
	near     *near // for an event by itself
	start    int64
	received int64

	passMetadata bool // skip the metadata

	// The block's latest metadata, and its bytes. Most events have the same rates there, and nothing else.
	metadataBefore map[string]string
	packedBefore   []byte
}

// UnpackMemory is memory for unpacked events. It is reused for the next entry, which spares the
// garbage collector; nothing of the entry before may be in use then. Texts are not part of it.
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

	// The tables of the present block, and which of their elements have been referred to.
	text       []string
	textUsed   []bool
	budget     []lease.BudgetKey
	budgetUsed []bool
}

// Reset makes all memory available again.
func (m *UnpackMemory) Reset() {
	m.Parts.reset()
	m.events.reset()
	m.texts.reset()
	m.quantities.reset()
	m.lines.reset()
	m.pricings.reset()
	m.terms.reset()
	m.billings.reset()
	m.callParts.reset()
	m.reported.reset()
	m.releases.reset()
	m.asks.reset()
	m.exits.reset()
	clear(m.text)
}

// Slab hands out parts of one array. They are not zeroed.
type Slab[T any] struct{ free, all []T }

// maxSlab is the most elements that a slab keeps for reuse.
const maxSlab = 1 << 15

// Take returns n elements, nil if n is 0.
func (s *Slab[T]) Take(n int) []T {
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

func (s *Slab[T]) reset() {
	if len(s.all) > maxSlab {
		s.all = nil
	}
	clear(s.all[:len(s.all)-len(s.free)]) // do not keep texts in memory
	s.free = s.all
}

// sized returns n zero elements, in the memory of s if that is large enough.
func sized[T any](s []T, n int) []T {
	if cap(s) < n {
		return make([]T, n, max(n, 2*cap(s)))
	}
	s = s[:n]
	clear(s)
	return s
}

// DecodeEvents decodes a block of events. The error is an *Error with CodeCorrupt.
func DecodeEvents(b []byte) ([]Event, error) {
	u := &Unpacker{B: b, Text: string(b)}
	events := unpackBlock(u, &UnpackMemory{})
	if !u.Done() {
		return nil, &Error{Code: CodeCorrupt, Message: fmt.Sprintf("%d bytes are no block of events", len(b))}
	}
	return events, nil
}

// unpackBlock reads a block that ends where u ends.
func unpackBlock(u *Unpacker, m *UnpackMemory) []Event {
	x := eventUnpacker{Unpacker: u, mem: m, tabled: true}
	x.readTables()
	n := u.Count(minEventBytes)
	u.Must(n > 0)
	events := m.events.Take(n)
	for i := range events {
		x.event(&events[i])
	}
	for _, used := range m.textUsed {
		u.Must(used)
	}
	for _, used := range m.budgetUsed {
		u.Must(used)
	}
	return events
}

func (x *eventUnpacker) readTables() {
	m := x.mem
	n := x.Count(1)
	m.text, m.textUsed = sized(m.text, n), sized(m.textUsed, n)
	for i := range m.text {
		m.text[i] = x.String()
		x.Must(i == 0 || m.text[i-1] < m.text[i])
	}
	n = x.Count(2)
	m.budget, m.budgetUsed = sized(m.budget, n), sized(m.budgetUsed, n)
	var last lease.BudgetKey
	for i := range m.budget {
		k := lease.BudgetKey{Assignment: last.Assignment + x.uvarint(), Start: last.Start + x.Varint()}
		x.Must(i == 0 || last.Compare(k) < 0)
		m.budget[i], last = k, k
	}
}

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

// present reads a text if a flag has announced it.
func (x *eventUnpacker) present(announced bool) string {
	if !announced {
		return ""
	}
	s := x.repeated()
	x.Must(s != "")
	return s
}

func (x *eventUnpacker) list() []string {
	list := x.mem.texts.Take(x.Count(1))
	for i := range list {
		list[i] = x.repeated()
	}
	return list
}

// event reads an event and sets every field of e.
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
		x.Must(tier != 0)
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
		x.Must(e.Subjects.Valid())
	}
	e.Usage = x.usage()
	e.Reservation = ""
	if flags&eventReservation != 0 {
		e.Reservation = x.String()
		x.Must(e.Reservation != "")
	}
	e.Unattributed = flags&eventUnattributed != 0
	e.Metadata = nil
	if flags&eventMetadata != 0 {
		e.Metadata = x.metadata()
	}
	x.lines(e)
}

func (x *eventUnpacker) usage() []Quantity {
	usage := x.mem.quantities.Take(x.Count(minQuantityBytes))
	for i := range usage {
		usage[i] = Quantity{Capability: x.repeated(), Amount: x.Varint()}
	}
	return usage
}

func (x *eventUnpacker) pricing() *Pricing {
	p := &x.mem.pricings.Take(1)[0]
	flags := x.byte()
	*p = Pricing{Unpriced: flags&pricingUnpriced != 0, Served: flags&pricingServed != 0, Layer: price.Layer(flags >> layerShift), Version: x.uvarint()}
	if flags&pricingRevision != 0 {
		p.Revision = x.uvarint()
	}
	x.Must(p.Revision != 0 || flags <= pricingUnpriced)
	p.Model = x.repeated()
	if flags&pricingNames != 0 {
		p.Names = x.list()
		x.Must(len(p.Names) > 0)
	}
	if flags&pricingDoubts != 0 {
		p.Doubts = x.list()
		x.Must(len(p.Doubts) > 0)
	}
	p.Terms = x.mem.terms.Take(x.Count(minTermBytes))
	for i := range p.Terms {
		p.Terms[i] = price.Term{
			Usage: price.Usage(x.byte()), Field: price.Field(x.Number(32)), Quantity: x.Varint(), Decimals: x.byte(),
			Price: price.Decimal{Coef: x.uvarint(), Scale: x.byte()},
		}
	}
	return p
}

func (x *eventUnpacker) metadata() map[string]string {
	if x.metadataBefore != nil && bytes.HasPrefix(x.B[x.Pos:], x.packedBefore) {
		x.take(len(x.packedBefore))
		return x.metadataBefore
	}
	from := x.Pos
	n := x.Count(minMetadataBytes)
	x.Must(n > 0)
	var m map[string]string
	if !x.passMetadata {
		m = make(map[string]string, n)
	}
	var last string
	for i := range n {
		name, value := x.repeated(), x.String()
		x.Must(i == 0 || name > last)
		if last = name; m != nil {
			m[name] = value
		}
	}
	if x.tabled { // only in a block do the same bytes mean the same names
		x.metadataBefore = m
		x.packedBefore = x.B[from:x.Pos]
	}
	return m
}

func (x *eventUnpacker) lines(e *Event) {
	head := x.uvarint()
	draws := int(head & 3)
	if head>>2 > uint64(x.left()/minLineBytes) {
		x.fail()
		return
	}
	e.Charges = x.mem.lines.Take(int(head >> 2))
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
	x.Must(draws == drawsOf(e))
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
