package schema

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/internal/message"
)

const (
	// MaxStatementRows limits the number of a statement's usage rows and adjustment rows together.
	MaxStatementRows = 10_000
	// MaxStatementBytes limits the encoded size of a statement's rows.
	MaxStatementBytes = 4 << 20
	// MaxExportRows limits the number of rows in a draft statement that is exported as CSV and not stored.
	MaxExportRows = 1_000_000
	// MaxReasonRows is the number of adjustment rows beyond which a statement omits the reasons for adjustments.
	MaxReasonRows = 1_000
	// DefaultCloseLag and MaxCloseLag are the default and the longest wait before an ended month can be finalized.
	DefaultCloseLag = 24 * time.Hour
	MaxCloseLag     = 31 * 24 * time.Hour
)

// Statement reports what an account used in one month, together with the adjustments of earlier months that have become
// known since the previous statement. A finalized statement never changes.
//
// An account's statements form a chain. Each statement begins where the previous statement ended, and reads the ledger
// up to the line Through, which is never before the previous statement's Through. A ledger line belongs to the first
// statement that ends after the line's time and has read that far. So every line ends up in exactly one statement,
// however late the line arrives.
//
// A line whose time is in [From, To) is the month's usage, or an adjustment of that usage if the line is a correction.
// A line whose time is before From arrived after the previous statement's Through, and is an adjustment of an earlier
// month.
type Statement struct {
	StatementHead
	StatementRows
}

// StatementHead is a statement without its rows.
type StatementHead struct {
	Account string `msgpack:"a"`
	// ID is the statement's month, such as 2026-10. It is empty for a draft whose time range is not a month.
	ID string `msgpack:"i"`
	// From and To bound the statement's time range [From, To), in Unix milliseconds.
	From     int64           `msgpack:"f"`
	To       int64           `msgpack:"t"`
	Timezone string          `msgpack:"z"`
	Layout   StatementLayout `msgpack:"y"`

	// Previous is the ID of the previous statement. It is empty in an account's first statement.
	Previous string `msgpack:"p,omitempty"`
	// After is the sequence number of the last ledger line that the previous statement read.
	After uint64 `msgpack:"s"`
	// Through is the sequence number of the last ledger line that was read. Later lines belong to a later statement.
	Through uint64 `msgpack:"u"`
	// Loose marks a draft that does not continue the previous statement, and has only the lines of its own time range.
	Loose bool `msgpack:"o,omitempty"`
	// Entity and EntityName are set if the statement is restricted to the ledger lines charged to one entity.
	Entity     string `msgpack:"-"`
	EntityName string `msgpack:"-"`

	// WrittenOff lists the lost ledger lines that may belong to the statement, but are missing from the sums.
	WrittenOff []WriteOff `msgpack:"wo,omitempty"`
	// Unpriced counts the calls whose cost is missing from the sums. It is nil if there are none, and in statements
	// from before cluster version 14.
	Unpriced *UnpricedCalls `msgpack:"up,omitempty"`

	Lines StatementLines `msgpack:"l"`
	// Totals holds the statement's total for each capability, sorted by capability.
	Totals []StatementTotal `msgpack:"n"`

	Invoice Invoice `msgpack:"v"`
	// Payable is the amount to pay, with markups and tax. It is nil in statements from older releases.
	Payable *Payable `msgpack:"b,omitempty"`
	// FinalizedAt is the time at which the statement was finalized. It is zero in a draft.
	FinalizedAt int64 `msgpack:"w,omitempty"`
	// Index is the log index at which the statement was finalized, or at which a draft read the ledger.
	Index uint64 `msgpack:"x,omitempty"`

	// ZoneRules identifies the time zone rules by which the statement's day boundaries were computed.
	ZoneRules period.Rules `msgpack:"zr,omitempty"`
}

// Zone returns the time zone of the statement's days and months.
func (h *StatementHead) Zone() period.Zone { return h.ZoneRules.Zone(h.Timezone) }

// Total returns the statement's total for a capability, or nil if the statement has no such total.
func (h *StatementHead) Total(capability string) *StatementTotal {
	i, found := slices.BinarySearchFunc(h.Totals, capability, func(t StatementTotal, c string) int { return cmp.Compare(t.Capability, c) })
	if !found {
		return nil
	}
	return &h.Totals[i]
}

// LatestStatement returns the head of an account's latest statement, or nil if the account has no statement.
func LatestStatement(r RowReader, account string) (latest *StatementHead, err error) {
	lower, upper := PrefixRange(AccountPrefix(TableStatement, account))
	err = r.Scan(lower, upper, true, func(_, value []byte) (bool, error) {
		latest = new(StatementHead)
		return false, DecodeValue(value, latest)
	})
	return latest, err
}

// MonthOf returns the start and end of a calendar month, such as 2026-10, in a time zone, in Unix milliseconds.
func MonthOf(timezone period.Zone, month string) (from, to int64, err error) {
	t, bad := time.Parse(period.MonthOnly, month)
	if bad != nil {
		return 0, 0, Invalid("month", "%q is not a month. Write it as 2026-10.", month)
	}
	// Look the month up by its 15th day in UTC, which falls within the same month in every time zone.
	middle := t.AddDate(0, 0, 14).UnixMilli()
	if middle < period.MinTime || middle > period.MaxTime {
		return 0, 0, Invalid("month", "The month %q is outside the years 2 to 9998. Check the year.", month)
	}
	from, to = timezone.Period(EveryMonth, middle)
	return from, to, nil
}

// MaxUnpricedModels limits the models that a statement names as having no price.
const MaxUnpricedModels = 10

// UnpricedCalls counts a statement's calls that were charged nothing, in whole or for one model, for lack of a price.
type UnpricedCalls struct {
	Calls int64 `msgpack:"c"`
	// Allowed counts those of Calls that are under a policy with allow_unpriced.
	Allowed int64 `msgpack:"a,omitempty"`
	// Models lists up to MaxUnpricedModels models of the calls that are not allowed, sorted by name.
	Models []string `msgpack:"m,omitempty"`
}

// Add counts one call, and the models of the call that had no price.
func (u *UnpricedCalls) Add(models []string, isAllowed bool) {
	u.Calls++
	if isAllowed {
		u.Allowed++
		return
	}
	for _, model := range models {
		if at, found := slices.BinarySearch(u.Models, model); !found && len(u.Models) < MaxUnpricedModels {
			u.Models = slices.Insert(u.Models, at, model)
		}
	}
}

// StatementLines summarizes the ledger lines that a statement accounts for.
type StatementLines struct {
	Count uint64 `msgpack:"c"`
	// First and Last are the sequence numbers of the statement's first and last ledger line. Zero means no lines.
	First uint64 `msgpack:"f"`
	Last  uint64 `msgpack:"l"`
	// Late counts the ledger lines for usage in the statement's month that were written after the month had ended.
	Late uint64 `msgpack:"t"`
	// Hash is the SHA-256 of the hashes of the statement's ledger lines, in the order of their sequence numbers.
	Hash [32]byte `msgpack:"h"`
}

// StatementTotal holds a statement's sums for one capability, in the capability's smallest unit. Closing equals Opening
// + Usage + Adjustments.
type StatementTotal struct {
	Capability string `msgpack:"c"`
	Unit       string `msgpack:"u,omitempty"`
	Decimals   uint8  `msgpack:"d,omitempty"`
	// Opening is the previous statement's closing balance. In an account's first statement, Opening is the sum of all
	// ledger lines from before the statement's month.
	Opening     int64 `msgpack:"o"`
	Usage       int64 `msgpack:"s"`
	Adjustments int64 `msgpack:"a"`
	Closing     int64 `msgpack:"e"`
}

// Total returns the amount that the statement adds to the opening balance: the usage plus the adjustments.
func (t *StatementTotal) Total() int64 { return t.Closing - t.Opening }

// IsBalanced reports whether the closing balance equals the opening balance plus usage and adjustments, without
// overflow.
func (t *StatementTotal) IsBalanced() bool {
	var sum RollupSum
	for _, n := range []int64{t.Opening, t.Usage, t.Adjustments} {
		sum.Add(n>>63, uint64(n))
	}
	n, fits := sum.Amount()
	return fits && n == t.Closing
}

// AdjustmentLate is the kind of a statement's adjustment for usage that arrived after its month was finalized. Other
// adjustments take the kind of the correcting ledger line: KindVoid, KindAdjust or KindReprice.
const AdjustmentLate = "late"

// StatementRow is one row of a monthly statement. A usage row sums the ledger lines with the same Group, Entity, Model
// and Markup. The lines of an adjustment row also have the same Kind, Period and Reason.
type StatementRow struct {
	Kind string `msgpack:"k,omitempty"`
	// Period is the start of the month that an adjustment corrects, in Unix milliseconds.
	Period int64 `msgpack:"p,omitempty"`
	// Entity is empty if the row's ledger lines have no entity of the type by which the statement is broken down.
	Entity string `msgpack:"e,omitempty"`
	// Name is the name that the entity had when the statement was made.
	Name   string `msgpack:"n,omitempty"`
	Model  string `msgpack:"m,omitempty"`
	Reason string `msgpack:"r,omitempty"`
	Lines  int64  `msgpack:"l"`
	// Events is the net number of events in the row. A void counts as -1, and an adjustment or a repricing as 0.
	Events int64 `msgpack:"v"`
	// Usage holds the row's amount of each capability, sorted by capability.
	Usage []Quantity `msgpack:"u"`
	// Group is the cost center or tag value under which the row is listed; see StatementLayout.GroupBy.
	Group string `msgpack:"g,omitempty"`
	// Markup is the markup rate of the row's ledger lines. Lines with different rates never share a row.
	Markup Rate `msgpack:"x,omitempty"`
}

// StatementRows holds the rows of a statement. Usage and Adjustments are each sorted by kind, period, group, entity,
// model, reason and markup.
type StatementRows struct {
	Usage       []StatementRow `msgpack:"u,omitempty"`
	Adjustments []StatementRow `msgpack:"a,omitempty"`
	// Centers records each entity's cost center, sorted by entity, so that the statement's groups can be recomputed
	// after the entities' metadata has changed.
	Centers []CostCenter `msgpack:"c,omitempty"`

	// Parts holds, for each entity that is billed separately, the sums of its ledger lines; see fsm/statement_part.go.
	Parts []StatementPart `msgpack:"p,omitempty"`
	// Buyers holds the entities' billing addresses, copied from the invoice settings when the statement is finalized.
	Buyers Buyers `msgpack:"b,omitempty"`
}

// CheckSize returns an *Error if a statement's rows are too many or too large to be stored. Any other error means that
// the rows could not be encoded.
func (r *StatementRows) CheckSize() error {
	if n := len(r.Usage) + len(r.Adjustments); n > MaxStatementRows {
		err := StatementTooLarge("The statement has more than %d rows.", MaxStatementRows)
		err.Numbers["rows"] = int64(n)
		return err
	}
	// The per-entity sums in Parts are left out of this size, because fsm.FitParts limits them separately.
	data, err := EncodeValue(&StatementRows{Usage: r.Usage, Adjustments: r.Adjustments, Centers: r.Centers})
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

// StatementTooLarge returns the error for a statement that exceeds a size limit. The format string describes the limit,
// and must contain one verb for the limit's value.
func StatementTooLarge(format string, limit int) *Error {
	refusal := Refusal(CodeTooLarge, "%s Choose a layout with fewer rows, such as one that merges models. Or export the usage as CSV, which has no limit.", message.New(format, limit))
	return refusal.WithNumbers(map[string]int64{"limit": int64(limit)})
}

// SumTooLarge returns the error for a statement in which a capability's total overflows an int64.
func SumTooLarge(capability string) *Error {
	return Conflict("A total of %s is too large to show on a statement. Check the ledger for calls with wrong amounts, and correct them. If the amounts are right, split the statement into more rows, such as with a greater depth.", message.Metric(capability))
}

// CostCenter records the value that an entity had for the metadata key by which a statement is grouped.
type CostCenter struct {
	Entity string `msgpack:"e"`
	Value  string `msgpack:"v"`
}

// StatementPart is one entity's share of a finalized statement: the sums of the ledger lines charged to that entity.
type StatementPart struct {
	Entity string `msgpack:"e"`
	// Name is the name that the entity had when the statement was made.
	Name  string `msgpack:"n,omitempty"`
	Lines uint64 `msgpack:"l,omitempty"`
	// Late counts the entity's ledger lines for usage in the statement's month that were written after the month ended.
	Late        uint64         `msgpack:"t,omitempty"`
	Usage       []StatementRow `msgpack:"u,omitempty"`
	Adjustments []StatementRow `msgpack:"a,omitempty"`
	// Unpriced counts the entity's calls whose cost is missing; see StatementHead.Unpriced.
	Unpriced *UnpricedCalls `msgpack:"up,omitempty"`
}

// StatementLayout says which ledger lines are summed into the same row of a statement.
type StatementLayout struct {
	// EntityType puts each ledger line in the row of the first entity of this type that the line is charged to, or in a
	// row without an entity. If EntityType is empty, Depth chooses the row.
	EntityType string `msgpack:"t,omitempty"`
	// Depth groups ledger lines by a level of the entity tree, where the root is level 0. A line counts under its first
	// entity's ancestor at that level, or under the entity itself if that is nearer to the root.
	Depth int `msgpack:"d,omitempty"`
	// MergeModels sums the ledger lines of all models into one row, in place of one row for each model.
	MergeModels bool `msgpack:"m,omitempty"`
	// GroupBy groups a statement's rows by cost center (metadata:KEY) or by tag (subject:NAME). Each ledger line
	// belongs to at most one group.
	GroupBy Dimension `msgpack:"g,omitempty"`
}

// DefaultLayout returns the statement layout of an account that has not chosen a layout.
func DefaultLayout() StatementLayout { return StatementLayout{Depth: 1} }

// SubtotalOf returns the key of the subtotal in which a statement row counts: the row's group, or the row's entity if
// the statement is not grouped.
func (l StatementLayout) SubtotalOf(row *StatementRow) string {
	if l.GroupBy == "" {
		return row.Entity
	}
	return row.Group
}

// Dimension names an attribute by which statements and usage queries group usage. Package fsm/report runs the queries.
type Dimension string

const byMetadataPrefix = "metadata:"

// BySubjectPrefix begins a dimension that groups usage by a tag, as in subject:end_user.
const BySubjectPrefix = "subject:"

// maxGroupKeyBytes limits the length of the metadata key by which usage is grouped.
const maxGroupKeyBytes = 128

// MetadataProvider is the metadata key under which a gateway's event stores the ID of the provider that served the
// call.
const MetadataProvider = "provider"

// Metadata returns the key in a dimension such as metadata:cost_center. For other kinds of dimension, ok is false.
func (d Dimension) Metadata() (key string, ok bool) {
	return strings.CutPrefix(string(d), byMetadataPrefix)
}

// Subject returns the tag name in a dimension such as subject:end_user. For other kinds of dimension, ok is false.
func (d Dimension) Subject() (name string, ok bool) {
	return strings.CutPrefix(string(d), BySubjectPrefix)
}

// GroupFault explains why a dimension is not a valid metadata:KEY or subject:NAME. It returns nil for a valid
// dimension.
func (d Dimension) GroupFault() *message.Text {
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
