package ledger

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
)

// Filter selects ledger lines. A line must match every field that is set, so the zero Filter matches all lines.
type Filter struct {
	// Entity matches the events that were charged to this entity or to a descendant.
	Entity string
	// Model matches the model of the event, or of any part of the call.
	Model  string
	Key    string
	Member string
	// Subject is a tag of the event, written as "name:value".
	Subject    string
	Capability string
	EventID    string
	// From and To select the events whose time is in [From, To), in Unix milliseconds. 0 means no bound.
	From, To     int64
	Unattributed bool
	Unpriced     bool
	Uncertain    bool
	// Basis matches how an event's amounts were obtained: reported, estimated or reserved. See schema.Basis.String.
	Basis string
	// MetadataKey matches the events that have a value for this metadata key. Reader.Page and Reader.List do not
	// support the field.
	MetadataKey string
	OldestFirst bool

	// SkipWrittenOff skips lines that were written off as lost, which otherwise fail the read with a conflict. Set the
	// field only if the result reports the skipped lines, or is not a total.
	SkipWrittenOff bool
}

// Match reports whether an event passes the filter.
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

// OverlapsTime reports whether the filter's time range overlaps [first, last], in Unix milliseconds.
func (f *Filter) OverlapsTime(first, last int64) bool {
	return (f.From == 0 || last >= f.From) && (f.To == 0 || first < f.To)
}

// matchStored reports whether a line passes the filter, without decoding the whole line. It ignores EventID and
// MetadataKey.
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

// texts returns the strings that must occur in the stored bytes of a matching line, usually the rarest first. A stored
// line contains each of its strings in full. Searching the bytes costs far less than decoding, and rules out most
// lines.
func (f *Filter) texts(account string) (all [][]byte) {
	for _, text := range []string{f.Subject, f.MetadataKey, f.Model, f.Key, f.Member, f.Entity, f.Capability} {
		if text != "" && text != account {
			all = append(all, []byte(text))
		}
	}
	return all
}

// prefixes returns a key prefix in the ledger's index for each indexed value that the filter requires, such as the
// model. A block of 64 lines can contain a match only if the index lists the block under every prefix.
func (f *Filter) prefixes(account string) (all [][]byte) {
	add := func(dimension byte, value string) { all = append(all, schema.IndexPrefix(account, dimension, value)) }
	if f.Entity != "" && f.Entity != account {
		add(schema.IndexEntity, f.Entity)
	}
	for dimension, value := range map[byte]string{
		schema.IndexModel: f.Model, schema.IndexKey: f.Key, schema.IndexMember: f.Member,
		schema.IndexSubject: f.Subject, schema.IndexCapability: f.Capability,
	} {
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

// terms returns the hashes of the indexed values, such as the model, that every matching line must have.
func (f *Filter) terms(account string) (all []uint64) {
	for _, prefix := range f.prefixes(account) {
		all = append(all, segment.Key(prefix[len(schema.AccountPrefix(schema.TableIndex, account)):len(prefix)-1]))
	}
	return all
}
