package ledger

import (
	"encoding/binary"
	"slices"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
)

// Filter narrows ListLedger; zero fields match all.
type Filter struct {
	Entity       string // is in the event's chain
	Model        string // of the line, or of one of its parts
	Key          string
	Member       string
	Subject      string // name:value
	Capability   string
	EventID      string
	From, To     int64 // of the event's time, [From, To)
	Unattributed bool
	Unpriced     bool
	Uncertain    bool
	Basis        string // the name of one
	MetadataKey  string // that has a value; only for Ledger.Walk
	OldestFirst  bool

	// SkipWrittenOff passes over written-off lines, which are otherwise a conflict. Set it only to state them, or where
	// the result is no total.
	SkipWrittenOff bool
}

func (f *Filter) Match(e *schema.Event) bool {
	return (f.Entity == "" || slices.Contains(e.Chain, f.Entity)) &&
		(f.Model == "" || schema.UsesModel(f.Model, e.Model, e.Parts())) &&
		(f.Key == "" || f.Key == e.Key) &&
		(f.Member == "" || f.Member == e.Member) &&
		(f.Subject == "" || e.Subjects.Has(f.Subject)) &&
		(f.MetadataKey == "" || e.Metadata[f.MetadataKey] != "") &&
		(f.EventID == "" || f.EventID == e.ID) &&
		(f.Capability == "" ||
			slices.ContainsFunc(e.Usage, func(q schema.Quantity) bool { return q.Capability == f.Capability })) &&
		(f.From == 0 || e.At >= f.From) && (f.To == 0 || e.At < f.To) &&
		(!f.Unattributed || e.Unattributed) &&
		(!f.Unpriced || e.Pricing != nil && e.Pricing.Unpriced) && (!f.Uncertain || e.Uncertain()) &&
		(f.Basis == "" || f.Basis == e.Basis.String())
}

// matchStored is match for a line that is not decoded. It ignores EventID and MetadataKey.
func (f *Filter) matchStored(l *schema.LineReader) bool {
	is := func(want, have string) bool { return want == "" || want == have }
	return (f.Entity == "" || slices.Contains(l.Chain, f.Entity)) &&
		(f.Model == "" || schema.UsesModel(f.Model, l.Model, l.Parts)) && is(f.Key, l.Key) && is(f.Member, l.Member) &&
		(f.Subject == "" || l.Subjects.Has(f.Subject)) &&
		(f.Capability == "" ||
			slices.ContainsFunc(l.Usage, func(q schema.Quantity) bool { return q.Capability == f.Capability })) &&
		(f.From == 0 || l.At >= f.From) && (f.To == 0 || l.At < f.To) &&
		(!f.Unattributed || l.Unattributed) && (!f.Unpriced || l.Unpriced) && (!f.Uncertain || l.Uncertain) &&
		is(f.Basis, l.Basis.String())
}

// texts returns the texts that a wanted line has among its stored bytes. A stored line has each of
// its texts in full, once. Most lines of a block lack one of them, and to look for it costs a
// fraction of reading the line.
func (f *Filter) texts(account string) (all [][]byte) {
	for _, text := range []string{f.Subject, f.MetadataKey, f.Model, f.Key, f.Member, f.Entity, f.Capability} { // usually the rarest first
		if text != "" && text != account {
			all = append(all, []byte(text))
		}
	}
	return all
}

// prefixes returns the parts of the index in which every wanted line is.
func (f *Filter) prefixes(account string) (all [][]byte) {
	add := func(dimension byte, value string) { all = append(all, schema.IndexPrefix(account, dimension, value)) }
	if f.Entity != "" && f.Entity != account {
		add(schema.IndexEntity, f.Entity)
	}
	for dimension, value := range map[byte]string{schema.IndexModel: f.Model, schema.IndexKey: f.Key, schema.IndexMember: f.Member, schema.IndexSubject: f.Subject, schema.IndexCapability: f.Capability} {
		if value != "" {
			add(dimension, value)
		}
	}
	if f.Unattributed {
		add(schema.IndexUnattributed, "")
	}
	if f.Unpriced {
		add(schema.IndexUnpriced, "")
	}
	if f.Uncertain {
		add(schema.IndexUncertain, "")
	}
	if f.Basis != "" && f.Basis != schema.Told.String() {
		add(schema.IndexBasis, f.Basis)
	}
	return all
}

// terms returns the hashes of the values that every wanted line has.
func (f *Filter) terms(account string) (all []uint64) {
	for _, prefix := range f.prefixes(account) {
		all = append(all, segment.Key(prefix[len(schema.AccountPrefix(schema.TableIndex, account)):len(prefix)-1]))
	}
	return all
}

// seekFilter returns the first block, from block on, that the next FiltersPerStep filters do not rule out.
func (q *ledgerQuery) seekFilter(block uint64) (found uint64, ok bool, err error) {
	complete := q.last >> schema.BlockShift
	if q.filters == nil || block >= complete {
		return block, true, nil
	}
	it, key := q.filters, schema.FilterKey(q.account, block)
	step := it.Next
	if q.f.OldestFirst {
		ok = it.SeekGE(key)
	} else {
		ok, step = it.SeekLT(schema.KeyAfter(key)), it.Prev
	}
	for read := 0; ok; read, ok = read+1, step() {
		filter, err := it.ValueAndErr()
		if err != nil || read == schema.FiltersPerStep || schema.FilterHas(filter, q.terms) {
			return binary.BigEndian.Uint64(it.Key()[len(key)-8:]), err == nil, err
		}
	}
	if q.f.OldestFirst {
		return complete, true, it.Error()
	}
	return schema.BlockOf(q.mark.Filtered) - 1, q.mark.Filtered > 1, it.Error()
}
