package fsm

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/internal/message"
)

// ErrTooManyLines is the error of a read beyond Ledger.Limit.
var ErrTooManyLines = errors.New("too many sealed lines would be read")

// ReadLedger calls f with an account's ledger as it is now. Entries are applied meanwhile.
func (m *Machine) ReadLedger(ctx context.Context, account string, f func(*Reader) error) error {
	defer m.segments.Hold()()
	return m.readHistory(ctx, account, f)
}

// LedgerPosition says how far a Ledger has come.
type LedgerPosition struct {
	Index uint64 // of the log
	Now   int64  // the log's clock at that index
	Last  uint64 // line
}

// Position fails with ErrNotFound if the account does not exist.
func (l *Reader) Position() (p LedgerPosition, err error) {
	if !l.known {
		return p, notFound("There is no account %q.", l.account)
	}
	applied, err := readApplied(l.r)
	if err != nil {
		return p, err
	}
	p.Index = applied.Index
	p.Now = applied.Now
	p.Last, err = l.last()
	return p, err
}

// Billing returns the account's invoice settings, and its latest finalized statement or nil.
func (l *Reader) Billing() (settings InvoiceSettings, latest *StatementHead, err error) {
	if settings, err = invoiceSettingsOf(l, l.account); err == nil {
		latest, err = latestStatement(l, l.account)
	}
	return settings, latest, err
}

// HasAccount reports whether the account exists.
func (l *Reader) HasAccount() bool { return l.known }

// Zone returns the account's time zone.
func (l *Reader) Zone() period.Zone { return l.zone }

// DroppedUntil returns the latest time of an event that retention has dropped. ok is false if it has dropped none.
func (l *Reader) DroppedUntil() (at int64, ok bool) {
	return l.mark.DroppedLast, l.mark.Dropped > 0
}

// Limit bounds the sealed lines that are read one by one from now on.
func (l *Reader) Limit(lines int) { l.read, l.maxRead = 0, lines }

// ShareFunc gets what lines add under one model, as an event without parts, and their effect on the number of events.
// The event is valid during the call only; its texts stay valid.
type ShareFunc func(e *Event, events int64) error

func (f ShareFunc) lines(l *Line, n int64) (err error) {
	l.Event.EachShare(n*l.Counts(), func(e *Event, events int64) { err = cmp.Or(err, f(e, events)) })
	return err
}

func (f ShareFunc) line(l *Line) error { return f.lines(l, 1) }

// Totals visits what the lines that pass a filter add up to. A segment's subtotals stand for its lines where they can.
// Those have chain, member, model and usage, and their time is exact to the hour.
func (l *Reader) Totals(f *LedgerFilter, visit ShareFunc) error {
	return l.eachTotal(f, allLines, visit.lines)
}

// Lines visits each line that passes a filter, except those of whole segments for which skip returns true.
func (l *Reader) Lines(f *LedgerFilter, skip func(*Segment) bool, visit ShareFunc) error {
	return l.Walk(f, 0, allLines, func(s *Segment) (bool, error) { return skip(s), nil }, visit.line)
}

// LinesOf visits each line of one segment that passes a filter.
func (l *Reader) LinesOf(s *Segment, f *LedgerFilter, visit ShareFunc) error {
	return l.each(f, s.File.From-1, s.File.Through, visit.line)
}

// SumDimension is what the stored sums are kept by.
type SumDimension byte

// The dimensions; see ledger_rollup.go.
const (
	SumByEntity  SumDimension = dimEntity
	SumByType    SumDimension = dimType
	SumByMember  SumDimension = dimMember
	SumBySubject SumDimension = dimSubject

	SumByProvider     SumDimension = dimProvider // these four are within a place; see ledger_rollup_breakdown.go
	SumByMemberWithin SumDimension = dimMemberIn
	SumBySharedKey    SumDimension = dimSharedKey
	SumBySessionOf    SumDimension = dimSessionOf
)

// SumKey identifies a sum among those of one bucket length and dimension.
type SumKey struct {
	Start        int64 // of the bucket
	Value, Model string
}

// Compare orders keys as the store does.
func (k SumKey) Compare(o SumKey) int {
	return cmp.Or(cmp.Compare(k.Start, o.Start), cmp.Compare(k.Value, o.Value), cmp.Compare(k.Model, o.Model))
}

// Cursor returns the key as a text for a URL.
func (k SumKey) Cursor() string {
	return base64.RawURLEncoding.EncodeToString(appendRollupRow(nil, k.Start, k.Value, k.Model))
}

// ParseSumCursor reverses SumKey.Cursor.
func ParseSumCursor(cursor string) (k SumKey, ok bool) {
	row, err := base64.RawURLEncoding.DecodeString(cursor)
	k.Start, k.Value, k.Model, ok = splitRollupRow(row)
	return k, ok && err == nil
}

// Sum adds up usage without overflow. The zero value is empty.
type Sum struct{ r rollup }

// Add adds what a ShareFunc gets.
func (s *Sum) Add(e *Event, events int64) { s.r.addEvent(e, events) }

// Merge adds another sum.
func (s *Sum) Merge(o *Sum) { s.r.merge(&o.r) }

// Subtract takes a part off the sum, and forgets each capability of which nothing is left.
func (s *Sum) Subtract(part *Sum) {
	s.r.events -= part.r.events
	for _, x := range part.r.sums {
		left := &s.r.sums[s.r.place(x.capability)]
		left.events -= x.events
		left.add(^x.hi, ^x.lo) // two's complement
		left.add(0, 1)
	}
	s.r.sums = slices.DeleteFunc(s.r.sums, func(x rollupSum) bool { return x == rollupSum{capability: x.capability} })
}

// IsEmpty reports whether the sum has neither events nor amounts.
func (s *Sum) IsEmpty() bool { return s.r.events == 0 && len(s.r.sums) == 0 }

// Events returns the number of events.
func (s *Sum) Events() int64 { return s.r.events }

// Capabilities returns how many amounts the sum has.
func (s *Sum) Capabilities() int { return len(s.r.sums) }

// Amount is a sum's total of one capability.
type Amount struct {
	Quantity
	Events   int64 // that have the capability
	TooLarge bool  // for Quantity
}

// Amounts returns the totals, ascending by capability.
func (s *Sum) Amounts() []Amount {
	all := make([]Amount, len(s.r.sums))
	for i := range all {
		all[i] = s.Amount(i)
	}
	return all
}

// Amount returns one of Amounts.
func (s *Sum) Amount(i int) Amount {
	x := &s.r.sums[i]
	amount, fits := x.amount()
	return Amount{Quantity{x.capability, amount}, x.events, !fits}
}

// SumIterator goes forward through stored sums. Begin with Seek, and end with Close.
type SumIterator struct {
	rows   *rowIterator
	prefix []byte
	key    SumKey
}

// Sums returns an iterator over the sums of hours, days or months that begin in [from, to).
func (l *Reader) Sums(bucket Bucket, dimension SumDimension, from, to int64) (*SumIterator, error) {
	code, err := codeOf(bucket)
	if err != nil {
		return nil, err
	}
	it := &SumIterator{prefix: rollupPrefix(nil, l.account, code, byte(dimension))}
	it.rows, err = l.r.rows(l.ctx).iterate(it.row(SumKey{Start: min(from, to)}), it.row(SumKey{Start: to}))
	return it, err
}

func (it *SumIterator) row(k SumKey) []byte {
	return appendRollupRow(slices.Clone(it.prefix), k.Start, k.Value, k.Model)
}

// Seek moves to the first sum at or after a key, and reports whether there is one.
func (it *SumIterator) Seek(k SumKey) bool { return it.rows.seek(it.row(k)) && it.parse() }

// Next moves to the next sum, and reports whether there is one.
func (it *SumIterator) Next() bool { return it.rows.next() && it.parse() }

func (it *SumIterator) parse() (ok bool) {
	if it.key.Start, it.key.Value, it.key.Model, ok = splitRollupRow(it.rows.key[len(it.prefix):]); !ok {
		it.rows.err = fmt.Errorf("key %q: %w", it.rows.key, errRollup)
	}
	return ok
}

// Key returns the present sum's key.
func (it *SumIterator) Key() SumKey { return it.key }

// AddTo adds the present sum to another.
func (it *SumIterator) AddTo(s *Sum) error {
	if err := s.r.mergeStored(it.rows.value); err != nil {
		return fmt.Errorf("key %q: %w", it.rows.key, err)
	}
	return nil
}

// Close returns the error that has ended the iteration early, if any.
func (it *SumIterator) Close() error { return it.rows.close() }

// GroupFault says what is wrong with a dimension by metadata or by a subject, or returns nil.
func (d Dimension) GroupFault() *message.Text { return groupFault(d) }

// The types below are the vocabulary of usage queries. Package report answers them.

// Dimension is what usage can be grouped by.
type Dimension string

// The dimensions of a usage query. Only one of ByEntity, ByEntityType, ByMember and BySubject can be used
// at a time. ByModel and ByCapability go with each of them.
const (
	ByEntity     Dimension = "entity"
	ByEntityType Dimension = "entity_type"
	ByKey        Dimension = "key" // an entity whose type is TypeKey
	ByMember     Dimension = "member"
	ByModel      Dimension = "model"
	ByCapability Dimension = "capability"
)

// The dimensions that have no place in statements.
const (
	ByProvider Dimension = "provider"       // MetadataProvider
	BySpender  Dimension = "spender"        // the member, or else the key
	ByFeature  Dimension = "priced_feature" // see Event.FeatureGroup
)

// MetadataProvider is the name under which a gateway's event has the id of its provider.
const MetadataProvider = "provider"

const bySubjectPrefix = "subject:"

// BySubject is the dimension of the values of one subject.
func BySubject(name string) Dimension { return Dimension(bySubjectPrefix + name) }

// Subject returns the name that was given to BySubject. ok is false for every other dimension.
func (d Dimension) Subject() (name string, ok bool) {
	return strings.CutPrefix(string(d), bySubjectPrefix)
}

// UsageQuery asks for sums of an account's ledger lines. Zero fields match all.
type UsageQuery struct {
	Bucket     Bucket
	From, To   int64 // buckets that begin in [From, To), Unix milliseconds
	GroupBy    []Dimension
	Provider   string     // only with ByProvider
	Spender    OneSpender // only with BySpender
	Feature    string     // only with ByFeature
	Entity     string     // only events with this entity in their chain; grouped by entity: only the entity and what was below it
	Only       []string   // grouped by entity or key: only these, ascending; nil: all
	EntityType string     // grouped by entity: only entities of this type
	Member     string
	Subject    string // name:value
	Model      string
	Capability string
	After      string // next of the page before
	Limit      int    // at most MaxPage; the page ends after the group that reaches it
}

// OneSpender names a group of BySpender: a member, or a key.
type OneSpender struct {
	ID    string
	IsKey bool
}

// UsageRow is one group in one bucket. The fields that the query did not group by are empty.
type UsageRow struct {
	Bucket     int64 // its start, Unix milliseconds
	Entity     string
	EntityType string
	Key        string
	Member     string
	Subject    string // its value
	Metadata   string // the value of the key, or the group of ByFeature
	Provider   string
	Model      string
	Capability string
	Usage      []Quantity // ascending by capability
	Events     int64
}
