package schema

import (
	"encoding/binary"
	"maps"
	"slices"
	"sync"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/price"
)

// Events are packed in blocks of one or more. The events of a block share their texts and budgets,
// which are in tables before them:
//
//	block   list of texts, ascending | list of budgets, ascending | list of events
//	budget  assignment, less that of the budget before | period's start, less that of the budget before
//	event   flags | account | id | hash, 32 bytes | node | received at, less that of the event before | at, less received at
//	        | entities | chain | [key] | [member] | [model] | [tier and basis] | [pricing] | [billing] | [subjects] | usage | [reservation] | [metadata] | charges
//	pricing flags | version | [revision] | model | [names] | [doubts] | terms: usage u8, field, quantity, decimals u8, coefficient, scale u8
//	billing see pack_billing.go
//	charges 4 · number + draws | each: budget, amount, [drawn, on], [admitted]
//
// Texts that tend to repeat, and budgets, are indexes into the tables. Ids and metadata values are
// written in place. draws says for all charges at once that none drew anything (0), that each drew
// its whole amount on the node that accepted the event (1), or that each says so itself (3).
// Each may also say when it was admitted (2).
//
// An event by itself, as in a ledger line, has no tables. Its texts are near ones (see
// pack.go). Of a budget it has the assignment, and the start less that of the charge before.

// The flags of an event. A flag that is not set means an empty field.
const (
	eventAPIKey byte = 1 << iota // of an API key
	eventMember
	eventModel
	eventTier // or the basis, a billing, subjects or TimeFlag
	eventPricing
	eventReservation
	eventUnattributed
	eventMetadata
)

// One byte has the tier in its lowest three bits, then TimeFlag, two bits of the basis, then the flags of subjects and of a billing.
const (
	TierTime     byte = 1 << 3
	basisShift        = 4
	tierSubjects byte = 1 << 6
	tierBilling  byte = 1 << 7
)

// The flags of a pricing. The layer stands in the highest three bits.
const (
	pricingUnpriced byte = 1 << iota
	pricingRevision
	pricingNames
	pricingServed
	pricingDoubts

	layerShift = iota
)

// How an event says what its charges drew.
const (
	drewNothing  = 0
	drewAllHere  = 1
	drewAdmitted = 2
	drewEach     = 3
)

// The fewest bytes that elements of lists take.
const (
	minEventBytes    = 42
	minQuantityBytes = 2
	minTermBytes     = 6
	minLineBytes     = 2
	minMetadataBytes = 2
)

// EventPacker writes events: those of a block if it has tables, otherwise an event by itself.
type EventPacker struct {
	tables   *blockTables
	near     near
	start    int64 // of the charge before, for an event by itself
	received int64 // of the event before
	names    []string

	collecting bool // the tables are not numbered yet: texts are noted, and what is written is thrown away
}

// text writes a text that tends to repeat.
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

// sortedNames returns the names of metadata, ascending, in the memory of names.
func sortedNames(names []string, m map[string]string) []string {
	names = slices.AppendSeq(names[:0], maps.Keys(m))
	slices.Sort(names)
	return names
}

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

// drawsOf returns how an event says what its charges drew.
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

// blockTables are the tables of a block that is being written. First it collects what the events
// refer to, in the order in which they will be written. Then it numbers that in the order of the
// tables.
type blockTables struct {
	texts    []string
	textOf   map[string]uint32 // index in texts
	textRefs []uint32          // references of the events, as indexes into texts
	textRank []uint32          // position in the table, by index in texts
	textNext int               // next reference in textRefs
	budgets  []lease.BudgetKey
	budgetOf map[lease.BudgetKey]uint32
	budgeted []uint32 // like textRefs, for budgets
	rank     []uint32 // like textRank, for budgets
	next     int      // next reference in budgeted
	order    []uint32
	names    []string
	packer   EventPacker
	scratch  []byte
	block    []byte
}

var blockPackers = sync.Pool{New: func() any {
	return &blockTables{textOf: map[string]uint32{}, budgetOf: map[lease.BudgetKey]uint32{}}
}}

// AppendEvents appends events as one block. There must be at least one.
func AppendEvents(b []byte, events []*Event) []byte {
	packBlock(events, func(block []byte) { b = append(b, block...) })
	return b
}

// BlockBytes returns how many bytes AppendEvents would append.
func BlockBytes(events []*Event) (n int) {
	packBlock(events, func(block []byte) { n = len(block) })
	return n
}

// packBlock calls use with the events' block, which is valid only during that call. Its memory is reused, because a slice
// that grows by appending leaves several times its size as garbage.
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

// Bounds of the memory that an idle packer keeps.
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
	clear(t.texts) // do not keep events in memory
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

// collect notes what an event refers to, in the order in which eventPacker.event writes it.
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

// appendTables sorts and appends the tables.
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

// number sets order to the indexes below n, sorted by what they refer to. It returns the position
// of each index in that order, in the memory of rank.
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
