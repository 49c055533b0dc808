package schema

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/internal/message"
)

// A statement says what an account used in one month, and what has been found out since about the
// months before. Once finalized, it never changes. The statements of an account form a chain. Each
// begins where the one before ended, and has read the ledger up to a line S, which is never before
// the S of the one before.
//
// A line belongs to the first statement that ends after the line's time and has read the ledger
// that far. So statement n, for a month [from, to) and read up to S, accounts for two kinds of
// lines. Those with from ≤ at < to are its usage, or adjustments to it if they are corrections.
// Those with at < from are adjustments of earlier months; they came after the S of the statement
// before. In a chain that is long enough, every line is in exactly one statement, whatever arrives
// when.

// The limits of a statement.
const (
	MaxStatementRows  = 10_000              // usage and adjustments together
	MaxStatementBytes = 4 << 20             // size of the encoded rows
	MaxExportRows     = 1_000_000           // the same, of a draft that becomes a CSV file
	MaxReasonRows     = 1_000               // with more adjustments, their reasons are left out
	DefaultCloseLag   = 24 * time.Hour      // see InvoiceSettings.CloseLagMS
	MaxCloseLag       = 31 * 24 * time.Hour // see InvoiceSettings.CloseLagMS
)

// AdjustmentLate is an adjustment for usage that arrived after its month was finalized. The other
// kinds are those of the correcting lines: KindVoid, KindAdjust and KindReprice.
const AdjustmentLate = "late"

// StatementLayout says which lines share a row.
type StatementLayout struct {
	// EntityType: a line belongs to the first entity of its chain that has this type, or to none.
	// Empty: Depth decides.
	EntityType string `msgpack:"t,omitempty"`
	// Depth: a line belongs to the ancestor of its first entity at this many levels below the root,
	// or to the entity itself if that is higher. 0 is the whole account.
	Depth int `msgpack:"d,omitempty"`
	// MergeModels: lines of all models share a row.
	MergeModels bool `msgpack:"m,omitempty"`
	// GroupBy puts each line into one group, or into none: metadata:KEY by its cost
	// center, subject:NAME by a tag. Rows are within groups.
	GroupBy Dimension `msgpack:"g,omitempty"`
}

// DefaultLayout is the layout of an account that has set none.
func DefaultLayout() StatementLayout { return StatementLayout{Depth: 1} }

// StatementHead is a statement without its rows.
type StatementHead struct {
	Account  string          `msgpack:"a"`
	ID       string          `msgpack:"i"` // the month, as in 2026-10; empty for a draft that is not a month
	From     int64           `msgpack:"f"` // of the lines' times, [From, To), Unix milliseconds
	To       int64           `msgpack:"t"`
	Timezone string          `msgpack:"z"`
	Layout   StatementLayout `msgpack:"y"`

	Previous string `msgpack:"p,omitempty"` // ID of the statement before; empty: this is the first
	After    uint64 `msgpack:"s"`           // Through of the statement before
	Through  uint64 `msgpack:"u"`           // the last line that was read; later lines are in a later statement
	Loose    bool   `msgpack:"o,omitempty"` // a draft outside the chain: only the lines of its range
	Entity   string `msgpack:"-"`           // of a part: only lines that are charged to it; empty: all

	EntityName string `msgpack:"-"` // of a part

	// WrittenOff has the lines that may belong to the statement, and that it lacks because they were lost.
	WrittenOff []WriteOff `msgpack:"wo,omitempty"`

	Lines  StatementLines   `msgpack:"l"`
	Totals []StatementTotal `msgpack:"n"` // ascending by capability

	Invoice     Invoice  `msgpack:"v"`
	Payable     *Payable `msgpack:"b,omitempty"` // nil in older records
	FinalizedAt int64    `msgpack:"w,omitempty"` // zero: this is a draft
	Index       uint64   `msgpack:"x,omitempty"` // log index that finalized it, or at which a draft was read

	ZoneRules period.Rules `msgpack:"zr,omitempty"` // by which its days were cut
}

// Zone returns the time zone of the statement's days and months.
func (h *StatementHead) Zone() period.Zone { return h.ZoneRules.Zone(h.Timezone) }

// StatementLines describes the lines that a statement accounts for.
type StatementLines struct {
	Count uint64 `msgpack:"c"`
	First uint64 `msgpack:"f"` // Seq of the first; 0: none
	Last  uint64 `msgpack:"l"`
	Late  uint64 `msgpack:"t"` // lines of its own month's usage that were settled after the end of the month
	// Hash is SHA-256 over the hashes of the lines, in the order of Seq.
	Hash [32]byte `msgpack:"h"`
}

// StatementTotal is one capability in a statement, in its smallest unit. Closing is Opening + Usage
// + Adjustments.
type StatementTotal struct {
	Capability string `msgpack:"c"`
	Unit       string `msgpack:"u,omitempty"`
	Decimals   uint8  `msgpack:"d,omitempty"`
	// Opening is the Closing of the statement before. In the first statement it is the sum of all
	// lines before the statement's time.
	Opening     int64 `msgpack:"o"`
	Usage       int64 `msgpack:"s"`
	Adjustments int64 `msgpack:"a"`
	Closing     int64 `msgpack:"e"`
}

// Total returns what the statement adds: usage and adjustments.
func (t *StatementTotal) Total() int64 { return t.Closing - t.Opening }

// StatementRow is the sum of some lines. A row of usage has Entity, Name and Model. A row of
// adjustments also has Kind, Period and Reason.
type StatementRow struct {
	Kind   string     `msgpack:"k,omitempty"`
	Period int64      `msgpack:"p,omitempty"` // start of the adjusted month, Unix milliseconds
	Entity string     `msgpack:"e,omitempty"` // empty: the lines have no entity of the layout's type
	Name   string     `msgpack:"n,omitempty"` // of the entity, when the statement was made
	Model  string     `msgpack:"m,omitempty"`
	Reason string     `msgpack:"r,omitempty"`
	Lines  int64      `msgpack:"l"`
	Events int64      `msgpack:"v"`           // a void counts as -1, an adjustment or a repricing as 0
	Usage  []Quantity `msgpack:"u"`           // ascending by capability
	Group  string     `msgpack:"g,omitempty"` // see StatementLayout.GroupBy
	Markup Rate       `msgpack:"x,omitempty"` // lines of different rates do not share a row
}

// StatementRows has the rows of a statement. Each list is sorted by kind, period, group, entity, model, reason and markup.
type StatementRows struct {
	Usage       []StatementRow `msgpack:"u,omitempty"`
	Adjustments []StatementRow `msgpack:"a,omitempty"`
	// Centers lets the groups be recomputed after the metadata has changed. Ascending by entity.
	Centers []CostCenter `msgpack:"c,omitempty"`

	// See statement_part.go.
	Parts  []StatementPart `msgpack:"p,omitempty"`
	Buyers Buyers          `msgpack:"b,omitempty"` // copied from the settings when the statement is finalized
}

// Statement is a whole statement.
type Statement struct {
	StatementHead
	StatementRows
}

// MonthOf returns the range of a calendar month, such as 2026-10, in a time zone.
func MonthOf(timezone period.Zone, month string) (from, to int64, err error) {
	t, bad := time.Parse(period.MonthOnly, month)
	if bad != nil {
		return 0, 0, Invalid("month", "%q is not a month. Write it as 2026-10.", month)
	}
	middle := t.AddDate(0, 0, 14).UnixMilli() // in that month in every time zone
	if middle < period.MinTime || middle > period.MaxTime {
		return 0, 0, Invalid("month", "The month %q is outside the years 2 to 9998. Check the year.", month)
	}
	from, to = timezone.Period(EveryMonth, middle)
	return from, to, nil
}

// CheckSize refuses rows that are too many or too large to be stored. Any other error comes from
// the encoding.
func (r *StatementRows) CheckSize() error {
	if n := len(r.Usage) + len(r.Adjustments); n > MaxStatementRows {
		err := StatementTooLarge("The statement has more than %d rows.", MaxStatementRows)
		err.Numbers["rows"] = int64(n)
		return err
	}
	data, err := EncodeValue(&StatementRows{Usage: r.Usage, Adjustments: r.Adjustments, Centers: r.Centers}) // FitParts bounds the parts
	if err != nil {
		return err
	}
	if len(data) > MaxStatementBytes {
		err := StatementTooLarge("The statement's rows have more than %d bytes.", MaxStatementBytes)
		err.Numbers["bytes"] = int64(len(data))
		return err
	}
	return nil
}

// Total returns the statement's total of a capability, or nil.
func (s *StatementHead) Total(capability string) *StatementTotal {
	i, found := slices.BinarySearchFunc(s.Totals, capability, func(t StatementTotal, c string) int { return cmp.Compare(t.Capability, c) })
	if !found {
		return nil
	}
	return &s.Totals[i]
}

// StatementTooLarge refuses a statement beyond a limit. The format names the limit.
func StatementTooLarge(format string, limit int) *Error {
	refusal := Refusal(CodeTooLarge, "%s Choose a layout with fewer rows, such as one that merges models. Or export the usage as CSV, which has no limit.", message.New(format, limit))
	return refusal.WithNumbers(map[string]int64{"limit": int64(limit)})
}

// SumTooLarge rejects a sum that does not fit into an amount.
func SumTooLarge(capability string) *Error {
	return Conflict("A total of %s is too large to show on a statement. Check the ledger for calls with wrong amounts, and correct them. If the amounts are right, split the statement into more rows, such as with a greater depth.", message.Metric(capability))
}

const byMetadataPrefix = "metadata:"

// maxGroupKeyBytes bounds the key in a dimension by metadata.
const maxGroupKeyBytes = 128

// Metadata returns the key of a dimension such as metadata:cost_center. ok is false for every other.
func (d Dimension) Metadata() (key string, ok bool) {
	return strings.CutPrefix(string(d), byMetadataPrefix)
}

// GroupFault says what is wrong with a dimension by metadata or by a subject, or returns nil.
func GroupFault(d Dimension) *message.Text {
	if key, ok := d.Metadata(); ok {
		if key == "" || len(key) > maxGroupKeyBytes {
			return message.New("To group by metadata, give a key of 1 to 128 bytes, as in metadata:cost_center.")
		}
		return TextFault("metadata key", key)
	}
	name, ok := d.Subject()
	switch {
	case !ok:
		return message.New("Group by metadata:KEY or by subject:NAME, as in metadata:cost_center.")
	case name == SubjectMember:
		return message.New("You cannot group by subject:member, because \"member\" is not a tag. Choose a tag, as in subject:end_user.")
	}
	if err := CheckSubjectName(name); err != nil {
		return message.New("Usage cannot be grouped by this tag. %s", err)
	}
	return nil
}

// CostCenter is the value that an entity had for a statement's metadata key.
type CostCenter struct {
	Entity string `msgpack:"e"`
	Value  string `msgpack:"v"`
}

// StatementPart is what a statement keeps of one entity's part.
type StatementPart struct {
	Entity      string         `msgpack:"e"`
	Name        string         `msgpack:"n,omitempty"` // of the entity, when the statement was made
	Lines       uint64         `msgpack:"l,omitempty"`
	Late        uint64         `msgpack:"t,omitempty"` // as in StatementLines
	Usage       []StatementRow `msgpack:"u,omitempty"`
	Adjustments []StatementRow `msgpack:"a,omitempty"`
}

// Buyer is whom an entity's part of a statement is addressed to.
type Buyer struct {
	Entity string `msgpack:"e"`
	Party  Party  `msgpack:"p"`
}

// Buyers are ascending by entity.
type Buyers []Buyer

func (all Buyers) Find(entity string) (at int, found bool) {
	return slices.BinarySearchFunc(all, entity, func(b Buyer, id string) int { return cmp.Compare(b.Entity, id) })
}

// Of returns the buyer of an entity. ok is false if it has none of its own.
func (all Buyers) Of(entity string) (p Party, ok bool) {
	at, ok := all.Find(entity)
	if ok {
		p = all[at].Party
	}
	return p, ok
}

// LatestStatement returns the head of an account's latest statement, or nil if it has none.
func LatestStatement(r RowReader, account string) (latest *StatementHead, err error) {
	lower, upper := PrefixRange(AccountPrefix(TableStatement, account))
	err = r.Scan(lower, upper, true, func(_, value []byte) (bool, error) {
		latest = new(StatementHead)
		return false, DecodeValue(value, latest)
	})
	return latest, err
}

// GroupFault says what is wrong with a dimension by metadata or by a subject, or returns nil.
func (d Dimension) GroupFault() *message.Text { return GroupFault(d) }

// The types below are the vocabulary of usage queries. Package report answers them.

// Dimension is what usage can be grouped by.
type Dimension string

// MetadataProvider is the name under which a gateway's event has the id of its provider.
const MetadataProvider = "provider"

const BySubjectPrefix = "subject:"

// Subject returns the name that was given to BySubject. ok is false for every other dimension.
func (d Dimension) Subject() (name string, ok bool) {
	return strings.CutPrefix(string(d), BySubjectPrefix)
}
