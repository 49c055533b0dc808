package schema

import (
	"encoding/binary"
	"fmt"

	"github.com/bursar-dev/bursar/fsm/lease"
)

// The tables of the store. Each constant is the first byte of the table's keys; the package comment shows their layout.
// A new table needs a rule in fsm/account_purge_rules.go that says what deleting an account does to the table.
const (
	TableMeta             = 0x01
	TableSettings         = 's'
	TableNode             = 'n'
	TableScrub            = 'X'
	TableReleases         = 'f'
	TableAccount          = 'a'
	TableDeletion         = 'T'
	TableEntity           = 'e'
	TableEntityType       = 'y'
	TableCapability       = 'c'
	TableAssignment       = 'i'
	TableAssignmentID     = 'j'
	TableRaiseReceipt     = 'P'
	TablePlanUsage        = 'L'
	TableBudget           = 'b'
	TableSuccession       = 'I'
	TableDefault          = 'D'
	TableSubject          = 'S'
	TableToken            = 't'
	TablePriceVersion     = '$'
	TablePriceMap         = '%'
	TableRevision         = '&'
	TableCatalog          = '#'
	TableAudit            = 'u'
	TableAccountAudit     = 'U'
	TableLedger           = 'l'
	TableLedgerMark       = 'h'
	TableSegment          = 'G'
	TableAging            = 'H'
	TableIndex            = 'd'
	TableFilter           = 'F'
	TableTimes            = 'z'
	TableEvent            = 'v'
	TableEndedReservation = 'r'
	TableLiveReservation  = 'R'
	TableCommandOutcome   = 'q'
	TableRollup           = 'w'
	TableSumBuffer        = 'B'
	TableCorrection       = 'x'
	TableCorrectionID     = 'k'
	TableStandIn          = 'W'
	TableUnpriced         = 'O'
	TableStatement        = 'm'
	TableStatementRows    = 'o'
	TableInvoice          = 'p'
	TableAlert            = 'A'
	TableModule           = 'M'

	TableCredits       = 'g'
	TableCreditHistory = 'C'

	TablePseudonym     = '~'
	TablePseudonymName = 'N'
	TableLastPseudonym = 'E'
)

// The fixed keys of the records that a store holds only once, such as its format number and the cluster's settings.
var (
	KeyFormat   = []byte("\x01format")
	KeyApplied  = []byte("\x01applied")
	KeyCounters = []byte("\x01counters")
	KeySettings = []byte{TableSettings}
)

// KeyScrubs is the key of the record that tracks scrubs. In a scrub, a node rewrites its files to remove deleted data.
var KeyScrubs = []byte{TableScrub}

// TableRange returns the bounds [lower, upper) of all keys in a table.
func TableRange(table byte) (lower, upper []byte) {
	return []byte{table}, []byte{table + 1}
}

// PrefixRange returns the bounds [lower, upper) of all keys that begin with prefix.
func PrefixRange(prefix []byte) (lower, upper []byte) {
	upper = append([]byte(nil), prefix...)
	for i := len(upper) - 1; i >= 0; i-- {
		if upper[i]++; upper[i] != 0 {
			return prefix, upper[:i+1]
		}
	}
	return prefix, nil
}

// KeyAfter returns the smallest key that is greater than key.
func KeyAfter(key []byte) []byte { return append(append([]byte(nil), key...), 0) }

// StringKey returns the key of a record in a table that is keyed by a single ID.
func StringKey(table byte, id string) []byte {
	return append(append(make([]byte, 0, 1+len(id)), table), id...)
}

// AccountPrefix returns the prefix of one account's keys in a table that is grouped by account.
func AccountPrefix(table byte, account string) []byte {
	return AppendAccount(make([]byte, 0, 2+len(account)+MaxIDBytes), table, account)
}

// AppendAccount appends an account's key prefix to b: the table's byte, the account's ID and a NUL.
func AppendAccount(b []byte, table byte, account string) []byte {
	return append(append(append(b, table), account...), 0)
}

// AccountKey returns the key of an account.
func AccountKey(id string) []byte { return StringKey(TableAccount, id) }

// LedgerMarkKey returns the key of the record that says how far an account's ledger is exported, archived and deleted.
func LedgerMarkKey(id string) []byte { return StringKey(TableLedgerMark, id) }

// EntityTypeKey returns the key of an entity type.
func EntityTypeKey(id string) []byte { return StringKey(TableEntityType, id) }

// CapabilityKey returns the key of a custom capability. Built-in capabilities are not stored.
func CapabilityKey(id string) []byte { return StringKey(TableCapability, id) }

// LiveReservationKey returns the key of a live reservation in the replicated state.
func LiveReservationKey(id string) []byte { return StringKey(TableLiveReservation, id) }

// TokenKey returns the key of an access token.
func TokenKey(id string) []byte { return StringKey(TableToken, id) }

// EntityKey returns the key of an entity.
func EntityKey(account, id string) []byte {
	return append(AccountPrefix(TableEntity, account), id...)
}

// AssignmentIDKey returns the key that maps an assignment's ID to the number under which the assignment is stored.
func AssignmentIDKey(account, id string) []byte {
	return append(AccountPrefix(TableAssignmentID, account), id...)
}

// EventKey returns the key that remembers an event's ID, so that a retried event counts only once.
func EventKey(account, id string) []byte { return AppendEventKey(nil, account, id) }

// AppendEventKey appends the key that remembers an event's ID to b.
func AppendEventKey(b []byte, account, id string) []byte {
	return append(AppendAccount(b, TableEvent, account), id...)
}

// LedgerKey returns the key of the ledger line with the sequence number seq.
func LedgerKey(account string, seq uint64) []byte { return AppendLedgerKey(nil, account, seq) }

// AppendLedgerKey appends the key of the ledger line with the sequence number seq to b.
func AppendLedgerKey(b []byte, account string, seq uint64) []byte {
	return binary.BigEndian.AppendUint64(AppendAccount(b, TableLedger, account), seq)
}

// CorrectionPrefix returns the prefix of the keys that list the corrections of ledger line seq.
func CorrectionPrefix(account string, seq uint64) []byte {
	return binary.BigEndian.AppendUint64(AccountPrefix(TableCorrection, account), seq)
}

// CorrectionKey returns the key that links a ledger line to a later line that corrects it.
func CorrectionKey(account string, seq, correctedBy uint64) []byte {
	return binary.BigEndian.AppendUint64(CorrectionPrefix(account, seq), correctedBy)
}

// CorrectionIDKey returns the key that remembers a correction's ID, so that a retried correction counts only once.
func CorrectionIDKey(account, id string) []byte {
	return append(AccountPrefix(TableCorrectionID, account), id...)
}

// StatementKey returns the key of a monthly statement without its rows. from is the month's start in Unix milliseconds.
func StatementKey(account string, from int64) []byte {
	return binary.BigEndian.AppendUint64(AccountPrefix(TableStatement, account), uint64(from)^(1<<63))
}

// StatementRowsKey returns the key of a monthly statement's rows. from is the month's start in Unix milliseconds.
func StatementRowsKey(account string, from int64) []byte {
	return binary.BigEndian.AppendUint64(AccountPrefix(TableStatementRows, account), uint64(from)^(1<<63))
}

// InvoiceKey returns the key of an account's invoice settings.
func InvoiceKey(account string) []byte { return StringKey(TableInvoice, account) }

// NodeKey returns the key of a cluster node.
func NodeKey(n lease.NodeNum) []byte {
	return binary.BigEndian.AppendUint16([]byte{TableNode}, uint16(n))
}

// ReleasesKey returns the key that records which Release messages of a node have been applied since the node booted, so
// that none applies twice. A Release returns part of a lease, or ends a reservation.
func ReleasesKey(n lease.NodeNum) []byte {
	return binary.BigEndian.AppendUint16([]byte{TableReleases}, uint16(n))
}

// AssignmentKey returns the key of the assignment with the number num.
func AssignmentKey(num uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{TableAssignment}, num)
}

// AlertKey returns the key of an account's alert with the sequence number seq.
func AlertKey(account string, seq uint64) []byte {
	return binary.BigEndian.AppendUint64(AccountPrefix(TableAlert, account), seq)
}

// AuditKey returns the key of an entry in the cluster's audit trail.
func AuditKey(seq uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{TableAudit}, seq)
}

// AccountAuditKey returns the key that maps an audit entry's number within an account to the entry's number in the
// cluster's audit trail.
func AccountAuditKey(account string, seq uint64) []byte {
	return binary.BigEndian.AppendUint64(AccountPrefix(TableAccountAudit, account), seq)
}

// PriceVersionKey returns the key of the description of an imported version of the price book.
func PriceVersionKey(version uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{TablePriceVersion}, version)
}

// PriceMapKey returns the key of the model prices in an imported version of the price book.
func PriceMapKey(version uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{TablePriceMap}, version)
}

// PriceRevisionKey returns the key of one change to the price overrides or to the built-in price catalog.
func PriceRevisionKey(revision uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{TableRevision}, revision)
}

// PriceCatalogKey returns the key of the text of the price catalog that a revision has introduced.
func PriceCatalogKey(revision uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{TableCatalog}, revision)
}

// BudgetPrefix returns the prefix of the keys of an assignment's budgets. An assignment has one budget per period.
func BudgetPrefix(num uint64) []byte {
	return binary.BigEndian.AppendUint64(append(make([]byte, 0, 17), TableBudget), num)
}

// BudgetKey returns the store's key for a budget, which is one period of one assignment.
func BudgetKey(k lease.BudgetKey) []byte { return AppendBudgetRow(make([]byte, 0, 17), k) }

// AppendBudgetRow appends the store's key for a budget to b. It flips the sign bit of the period's start, so that
// periods before 1970 sort first.
func AppendBudgetRow(b []byte, k lease.BudgetKey) []byte {
	b = binary.BigEndian.AppendUint64(append(b, TableBudget), k.Assignment)
	return binary.BigEndian.AppendUint64(b, uint64(k.Start)^(1<<63))
}

// SplitBudgetKey returns the assignment's number and the period's start that BudgetKey has encoded in a key.
func SplitBudgetKey(key []byte) (num uint64, start int64, err error) {
	if len(key) != 17 || key[0] != TableBudget {
		return 0, 0, fmt.Errorf("key %q is not that of a budget", key)
	}
	return binary.BigEndian.Uint64(key[1:]), int64(binary.BigEndian.Uint64(key[9:]) ^ (1 << 63)), nil
}

// EndedReservationKey returns the key of the marker that says that a reservation has ended. hour is the time of the
// end, in hours since 1970, so that old markers can be deleted as one range.
func EndedReservationKey(hour uint32, id string) []byte {
	return append(binary.BigEndian.AppendUint32(append(make([]byte, 0, 5+len(id)), TableEndedReservation), hour), id...)
}

// CommandOutcomeKey returns the key of one slot in the ring of recent command outcomes, by which a repeated command is
// detected.
func CommandOutcomeKey(slot uint16) []byte {
	return binary.BigEndian.AppendUint16([]byte{TableCommandOutcome}, slot)
}

// ExpiryKey returns a key that schedules the deletion of the record with the given key. at is the time of the deletion,
// in Unix milliseconds.
func ExpiryKey(at int64, key []byte) []byte {
	return append(binary.BigEndian.AppendUint64([]byte{TableAging, 'x'}, uint64(at)), key...)
}

// The limits of pruning, which deletes expired records and the budgets of long-past periods. The ledger and its sums
// still show the usage of a pruned budget. A late event for a pruned period creates a new budget, which is pruned
// again.
const (
	// KeptPeriods is how many of an assignment's latest budgets are never pruned, whatever the clock says. So a clock
	// that runs ahead cannot delete a budget that is in use, or that a carry-over still reads.
	KeptPeriods = 400
	// KeptPeriodsMS is the age in milliseconds below which the budget of a past period is never deleted.
	KeptPeriodsMS = 35 * DayMS
	// MaxPruned is the most assignments whose old budgets one log entry deletes, and also the most expired records that
	// the entry deletes.
	MaxPruned = 1024
	// PruneDelayMS is how many milliseconds the deletion of old budgets waits after it is due, so that it runs at most
	// once a day for each assignment.
	PruneDelayMS = DayMS
)
