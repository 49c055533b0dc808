package schema

import (
	"encoding/binary"
	"maps"
	"slices"
	"sync"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// This file writes packed events, alone or in blocks. The package comment draws both layouts.

// The flags in the first byte of a packed event. An unset flag means that the field is empty and is not written.
const (
	eventAPIKey byte = 1 << iota
	eventMember
	eventModel
	eventTier
	eventPricing
	eventReservation
	eventUnattributed
	eventMetadata
)

// The layout of a packed event's tier byte, which is written if eventTier is set. Bits 0 to 2 hold the provider's
// service tier, and bit 3 holds Event.TimeFlag. Bits 4 and 5 say whether the usage was reported, estimated or only
// reserved. Bit 6 says that the event's tags (Subjects) follow, and bit 7 that its Billing follows.
const (
	TierTime     byte = 1 << 3
	basisShift        = 4
	tierSubjects byte = 1 << 6
	tierBilling  byte = 1 << 7
)

// The flags in the first byte of a packed Pricing. The highest three bits of that byte hold the price's source
// (price.Layer), such as an override, an import or the built-in catalog.
const (
	pricingUnpriced byte = 1 << iota
	pricingRevision
	pricingNames
	pricingServed
	pricingDoubts

	layerShift = iota
)

// The draw modes of a packed event. A charge is what the event adds to one budget, and its drawn amount is the portion
// that a lease or a reservation had set aside. One mode says how the drawn amounts of all an event's charges are
// written, so in the common cases those amounts take no bytes.
const (
	// drewNothing means that no charge of the event was covered by a lease or a reservation.
	drewNothing = 0
	// drewAllHere means that every charge was fully covered by the lease of the node that accepted the event.
	drewAllHere = 1
	// drewAdmitted means that each charge states how much of it had been set aside, on which node's lease, and when its
	// call was admitted.
	drewAdmitted = 2
	// drewEach means that each charge states how much of it had been set aside, and on which node's lease.
	drewEach = 3
)

// The smallest packed sizes of an event and of its lists' elements. A reader uses them to reject impossible list
// lengths.
const (
	minEventBytes    = 42
	minQuantityBytes = 2
	minTermBytes     = 6
	minLineBytes     = 2
	minMetadataBytes = 2
)

// AppendEvents packs events as one block and appends the block to b. There must be at least one event.
func AppendEvents(b []byte, events []*Event) []byte {
	packBlock(events, func(block []byte) { b = append(b, block...) })
	return b
}

// EstimatedBytes returns roughly how many bytes the event takes in a block, without packing the event. The estimate
// counts each text that a sender chooses in full, so it is never far too low.
func (e *Event) EstimatedBytes() int {
	const fixedBytes, numberBytes, partBytes = 64, 5, 96
	n := fixedBytes + len(e.ID) + len(e.Reservation) + len(e.Member) + len(e.Model) + len(e.Subjects)
	n += numberBytes*(len(e.Chain)+len(e.Usage)+len(e.Charges)) + partBytes*len(e.Parts())
	for _, entity := range e.Entities {
		n += len(entity)
	}
	for name, value := range e.Metadata {
		n += len(name) + len(value)
	}
	return n
}

// packBlock packs events as one block and passes the block to use. The block is valid only during that call. Its buffer
// is reused, because a slice that grows by appending leaves several times its size as garbage.
func packBlock(events []*Event, use func(block []byte)) {
	t := blockPackers.Get().(*blockTables)
	defer t.release()
	p := &t.packer
	p.tables, p.collecting = t, true
	for _, e := range events {
		t.collect(e)
	}
	b := t.appendTables(t.block[:0])
	b = binary.AppendUvarint(b, uint64(len(events)))
	p.collecting, p.received = false, 0
	for _, e := range events {
		b = p.event(b, e)
	}
	t.block = b
	use(b)
}

// EventPacker writes packed events. It writes either the events of a block, which share tables of strings and budgets,
// or the single event of a ledger line. The zero value is ready to use.
type EventPacker struct {
	// tables belongs to the block that is being written, and is nil for a single event.
	tables *blockTables
	near   near
	// start is the period start of the budget that was last written. Outside a block, the next budget's period start is
	// written as a difference from it.
	start int64
	// received is the ReceivedAt of the last event written. The next ReceivedAt is written as a difference from it.
	received int64
	names    []string

	// collecting is true during the first pass over a block, which only gathers the strings for the block's table. The
	// bytes that this pass writes are discarded.
	collecting bool
}

// text appends a string that is likely to repeat. In a block it writes the string's index in the block's table, and in
// a single event it writes the string or a back-reference.
func (p *EventPacker) text(b []byte, s string) []byte {
	if p.tables == nil {
		return p.near.append(b, s)
	}
	if p.collecting {
		p.tables.text(s)
		return b
	}
	return binary.AppendUvarint(b, p.tables.nextText())
}

func (p *EventPacker) texts(b []byte, list []string) []byte {
	b = binary.AppendUvarint(b, uint64(len(list)))
	for _, s := range list {
		b = p.text(b, s)
	}
	return b
}

func (p *EventPacker) event(b []byte, e *Event) []byte {
	flags := eventFlags(e)
	b = append(b, flags)
	b = p.text(b, e.Account)
	b = AppendString(b, e.ID)
	b = append(b, e.Hash[:]...)
	b = binary.AppendUvarint(b, uint64(e.Node))
	b = binary.AppendVarint(b, e.ReceivedAt-p.received)
	b = binary.AppendVarint(b, e.At-e.ReceivedAt)
	p.received = e.ReceivedAt
	b = p.texts(b, e.Entities)
	b = p.texts(b, e.Chain)
	if flags&eventAPIKey != 0 {
		b = p.text(b, e.Key)
	}
	if flags&eventMember != 0 {
		b = p.text(b, e.Member)
	}
	if flags&eventModel != 0 {
		b = p.text(b, e.Model)
	}
	if flags&eventTier != 0 {
		b = append(b, flagIf(tierBilling, e.Billing != nil)|flagIf(tierSubjects,
			len(e.Subjects) > 0)|byte(e.Basis)<<basisShift|flagIf(TierTime, e.TimeFlag)|byte(e.Tier))
	}
	if flags&eventPricing != 0 {
		b = p.pricing(b, e.Pricing)
	}
	if e.Billing != nil {
		b = p.billing(b, e.Billing)
	}
	if len(e.Subjects) > 0 {
		b = p.text(b, StringView(e.Subjects))
	}
	b = p.usage(b, e.Usage)
	if flags&eventReservation != 0 {
		b = AppendString(b, e.Reservation)
	}
	if flags&eventMetadata != 0 {
		b = p.metadata(b, e.Metadata)
	}
	return p.lines(b, e)
}

func (p *EventPacker) usage(b []byte, usage []Quantity) []byte {
	b = binary.AppendUvarint(b, uint64(len(usage)))
	for i := range usage {
		b = binary.AppendVarint(p.text(b, usage[i].Capability), usage[i].Amount)
	}
	return b
}

func eventFlags(e *Event) (f byte) {
	set := func(flag byte, is bool) {
		if is {
			f |= flag
		}
	}
	set(eventAPIKey, e.Key != "")
	set(eventMember, e.Member != "")
	set(eventModel, e.Model != "")
	set(eventTier, e.Tier != price.Standard || e.Basis != Told || e.Billing != nil || len(e.Subjects) > 0 || e.TimeFlag)
	set(eventPricing, e.Pricing != nil)
	set(eventReservation, e.Reservation != "")
	set(eventUnattributed, e.Unattributed)
	set(eventMetadata, len(e.Metadata) > 0)
	return f
}

func (p *EventPacker) pricing(b []byte, pr *Pricing) []byte {
	flags := flagIf(pricingUnpriced, pr.Unpriced) | flagIf(pricingRevision, pr.Revision != 0) | flagIf(pricingNames, len(pr.Names) > 0) |
		flagIf(pricingServed, pr.Served) | flagIf(pricingDoubts, len(pr.Doubts) > 0) | byte(pr.Layer)<<layerShift
	b = binary.AppendUvarint(append(b, flags), pr.Version)
	if flags&pricingRevision != 0 {
		b = binary.AppendUvarint(b, pr.Revision)
	}
	b = p.text(b, pr.Model)
	if flags&pricingNames != 0 {
		b = p.texts(b, pr.Names)
	}
	if flags&pricingDoubts != 0 {
		b = p.texts(b, pr.Doubts)
	}
	b = binary.AppendUvarint(b, uint64(len(pr.Terms)))
	for i := range pr.Terms {
		t := &pr.Terms[i]
		b = binary.AppendUvarint(append(b, byte(t.Usage)), uint64(t.Field))
		b = append(binary.AppendVarint(b, t.Quantity), t.Decimals)
		b = append(binary.AppendUvarint(b, t.Price.Coef), t.Price.Scale)
	}
	return b
}

func (p *EventPacker) metadata(b []byte, m map[string]string) []byte {
	b = binary.AppendUvarint(b, uint64(len(m)))
	p.names = sortedNames(p.names, m)
	for _, name := range p.names {
		b = AppendString(p.text(b, name), m[name])
	}
	return b
}

// sortedNames returns the keys of a metadata map in ascending order. It reuses the memory of names.
func sortedNames(names []string, m map[string]string) []string {
	names = slices.AppendSeq(names[:0], maps.Keys(m))
	sorting.Strings(names)
	return names
}

// lines appends an event's charges to budgets. A leading number holds the count of the charges and, in its lowest two
// bits, a mode such as drewNothing that says which optional fields each charge has.
func (p *EventPacker) lines(b []byte, e *Event) []byte {
	draws := drawsOf(e)
	b = binary.AppendUvarint(b, uint64(len(e.Charges))<<2|uint64(draws))
	for i := range e.Charges {
		l := &e.Charges[i]
		if p.tables != nil {
			b = binary.AppendUvarint(b, p.tables.nextBudget())
		} else {
			b = binary.AppendUvarint(b, l.Budget.Assignment)
			b = binary.AppendVarint(b, l.Budget.Start-p.start)
			p.start = l.Budget.Start
		}
		b = binary.AppendVarint(b, l.Amount)
		if draws == drewEach || draws == drewAdmitted {
			b = binary.AppendUvarint(binary.AppendVarint(b, l.Drawn), uint64(l.On))
		}
		if draws == drewAdmitted {
			b = binary.AppendVarint(b, l.Admitted)
		}
	}
	return b
}

// drawsOf chooses the shortest encoding, such as drewNothing, that can state how much of each of an event's charges was
// covered by a lease or a reservation.
func drawsOf(e *Event) int {
	nothing, all := true, true
	for i := range e.Charges {
		l := &e.Charges[i]
		none := l.Drawn == 0 && l.On == 0
		nothing = nothing && none
		all = all && !none && l.Drawn == l.Amount && l.On == e.Node
	}
	switch {
	case e.saysAdmission():
		return drewAdmitted
	case nothing:
		return drewNothing
	case all:
		return drewAllHere
	}
	return drewEach
}

// blockTables builds the tables of strings and budgets for a block of events. A first pass collects each reference that
// the events make, in the order of writing. The tables are then sorted, and a second pass writes each reference as an
// index into its sorted table.
type blockTables struct {
	// texts lists the block's distinct strings in order of appearance, and textOf maps each string to its index there.
	texts  []string
	textOf map[string]uint32
	// textRefs lists every use of a string by the events, as an index into texts.
	textRefs []uint32
	// textRank maps an index into texts to the string's position in the sorted table.
	textRank []uint32
	// textNext is the index in textRefs of the next string reference to write.
	textNext int
	// budgets lists the block's distinct budgets, and budgetOf maps each budget to its index in budgets. budgeted holds
	// that index for each charge, in the order of writing. rank maps the index to the budget's position in the sorted
	// table. next is the position in budgeted of the next charge to write.
	budgets  []lease.BudgetKey
	budgetOf map[lease.BudgetKey]uint32
	budgeted []uint32
	rank     []uint32
	next     int

	order   []uint32
	names   []string
	packer  EventPacker
	scratch []byte
	block   []byte
}

var blockPackers = sync.Pool{New: func() any {
	return &blockTables{textOf: map[string]uint32{}, budgetOf: map[lease.BudgetKey]uint32{}}
}}

// The largest tables and buffer that are returned to the pool of block packers. Larger ones are left to the garbage
// collector.
const (
	maxPooledTexts = 1 << 14
	maxPooledBytes = 1 << 20
)

func (t *blockTables) release() {
	if len(t.texts) > maxPooledTexts || len(t.budgets) > maxPooledTexts || cap(t.block) > maxPooledBytes {
		return
	}
	clear(t.textOf)
	clear(t.budgetOf)
	// Clear the strings, so that the pool does not keep the events' memory alive.
	clear(t.texts)
	clear(t.names)
	clear(t.packer.names)
	t.texts, t.textRefs, t.textNext = t.texts[:0], t.textRefs[:0], 0
	t.budgets, t.budgeted, t.next = t.budgets[:0], t.budgeted[:0], 0
	blockPackers.Put(t)
}

func (t *blockTables) nextText() uint64 {
	t.textNext++
	return uint64(t.textRank[t.textRefs[t.textNext-1]])
}

func (t *blockTables) nextBudget() uint64 {
	t.next++
	return uint64(t.rank[t.budgeted[t.next-1]])
}

// collect records the strings and budgets that an event refers to. It must visit them in the same order in which
// EventPacker.event writes them.
func (t *blockTables) collect(e *Event) {
	t.text(e.Account)
	for _, id := range e.Entities {
		t.text(id)
	}
	for _, id := range e.Chain {
		t.text(id)
	}
	for _, s := range [...]string{e.Key, e.Member, e.Model} {
		if s != "" {
			t.text(s)
		}
	}
	if e.Pricing != nil {
		t.scratch = t.packer.pricing(t.scratch[:0], e.Pricing)
	}
	if e.Billing != nil {
		t.scratch = t.packer.billing(t.scratch[:0], e.Billing)
	}
	if len(e.Subjects) > 0 {
		t.text(StringView(e.Subjects))
	}
	for i := range e.Usage {
		t.text(e.Usage[i].Capability)
	}
	if len(e.Metadata) > 0 {
		t.names = sortedNames(t.names, e.Metadata)
		for _, name := range t.names {
			t.text(name)
		}
	}
	for i := range e.Charges {
		key := e.Charges[i].Budget
		n, known := t.budgetOf[key]
		if !known {
			n = uint32(len(t.budgets))
			t.budgets = append(t.budgets, key)
			t.budgetOf[key] = n
		}
		t.budgeted = append(t.budgeted, n)
	}
}

func (t *blockTables) text(s string) {
	n, known := t.textOf[s]
	if !known {
		n = uint32(len(t.texts))
		t.texts = append(t.texts, s)
		t.textOf[s] = n
	}
	t.textRefs = append(t.textRefs, n)
}

// appendTables sorts the block's tables of strings and budgets, and appends both tables to b.
func (t *blockTables) appendTables(b []byte) []byte {
	t.textRank = t.number(t.textRank, len(t.texts), func(x, y uint32) int {
		if t.texts[x] < t.texts[y] {
			return -1
		}
		return 1
	})
	b = binary.AppendUvarint(b, uint64(len(t.texts)))
	for _, i := range t.order {
		b = AppendString(b, t.texts[i])
	}
	t.rank = t.number(t.rank, len(t.budgets), func(x, y uint32) int { return t.budgets[x].Compare(t.budgets[y]) })
	b = binary.AppendUvarint(b, uint64(len(t.budgets)))
	var last lease.BudgetKey
	for _, i := range t.order {
		k := t.budgets[i]
		b = binary.AppendUvarint(b, k.Assignment-last.Assignment)
		b = binary.AppendVarint(b, k.Start-last.Start)
		last = k
	}
	return b
}

// number computes the sorted order of a table of n items, whose indexes compare compares. It stores the indexes in
// sorted order in t.order, and returns each item's position in that order. The result reuses the memory of rank.
func (t *blockTables) number(rank []uint32, n int, compare func(x, y uint32) int) []uint32 {
	t.order, rank = t.order[:0], slices.Grow(rank[:0], n)[:n]
	for i := range n {
		t.order = append(t.order, uint32(i))
	}
	slices.SortFunc(t.order, compare)
	for place, i := range t.order {
		rank[i] = uint32(place)
	}
	return rank
}
