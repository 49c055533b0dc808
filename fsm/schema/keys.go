package schema

import (
	"encoding/binary"
	"fmt"

	"github.com/bursar-dev/bursar/fsm/lease"
)

// The store's key layout. The first byte is the table. Numbers are big-endian, so keys sort as the
// numbers do. Ids never contain a NUL; validation refuses it. An id with something after it ends
// with a NUL. So "a" sorts before "ab", and the range of one account is exact. An event id and a
// reservation id may have any byte, so they come last.
//
//	0x01 name                       meta: "format" (bare number), "applied" (see appliedMark), "counters", "version" (see replay_first_release.go)
//	's'                             settings
//	'n' node u16                    node
//	'X'                             the latest request for a scrub, and each node's progress (see store_scrub.go)
//	'f' node u16                    releases seen of the node's present boot
//	'a' account                     account
//	'T' account                     its deletion, and in the end its tombstone (see account_delete.go)
//	'e' account NUL entity          entity
//	'y' type                        entity type
//	'c' capability                  capability (built-in ones are not stored)
//	'i' num u64                     assignment
//	'j' account NUL assignment-id   assignment number, so that an account's list is a range
//	'P' account NUL assignment-id NUL raise-id   receipt of a raise whose id the caller has chosen (see budget_raise.go)
//	'L' account NUL 'e' entity      usage of the plans that it has left; 'a' num: what an assignment resumed (see budget_policy_usage.go)
//	'L' account NUL 't' entity      the latest as_of of its plan
//	'C' account NUL '/' entity NUL position   ClosedPeriod
//	'C' account NUL NUL time u64, index u64, position   its entity, in the order of closing (see plan_list.go)
//	'b' num u64, start i64          budget: one period of assignment num
//	'I' num u64                     the periods that this assignment has replaced (see budget_successor.go)
//	'g' account NUL assignment-id   credits of a budget, with its live grants (see credit_read.go)
//	'C' account NUL assignment-id NUL 'g' seq u64   credit grant; 'i' grant-id: its seq; 'm' seq u64: movements of a past month;
//	    'd' seq u64: debit; 'e' debit-id: its seq; 'p': who has paid which lines (see credit_payment.go);
//	    'r' line u64: refund (see credit_position.go); 't' seq u64: what was paid for a closed period (see plan_total.go)
//	'D' account NUL default-id      default
//	'S' account NUL entity NUL subject   value of a subject: the day after it was last seen
//	't' token-id                    token
//	'$' version u64                 version of the price book
//	'%' version u64                 its map: the bare list of entries
//	'&' revision u64                revision of the price book: an override or a catalog
//	'#' revision u64                the text of that catalog
//	'u' seq u64                     audit entry
//	'U' account NUL seq u64         number of the audit entry that is this one of the account's own
//	'l' account NUL seq u64         ledger line
//	'h' account                     ledger mark: where the chain of its lines begins (see line_hash.go), how long they are kept and how far they are gone (see ledger_retention.go)
//	'G' account NUL seq u64         segment that ends with this line (see ledger_seal.go); without an account: file of rows
//	'H' 'f' last key, number u64    file of rows, by the last key that it has (see ledger_seal_rows.go)
//	'H' 't' account                 the latest sealed entry of the account's audit trail
//	'H' 'x' time u64, key           row that is deleted at this time: nothing (see store_prune.go)
//	'd' account NUL dimension u8, value, NUL, block u64   block of the ledger that has a line with the value: nothing (see line_index.go)
//	'F' account NUL block u64       filter of a block of the ledger: hashes u32 (see line_index.go)
//	'z' account NUL level u8, stride u64   times of the lines of a stride of the ledger
//	'v' account NUL event-id        event dedup: body hash and ledger sequence
//	'r' hour u32, account/reservation  reservation that ended in that hour: the time
//	'R' reservation                 row of a live reservation
//	'q' slot u16                    command memory: a ring of the latest outcomes
//	'x' account NUL seq u64, seq u64   the second of these ledger lines corrects the first
//	'k' account NUL correction-id   correction: its hash and ledger sequence
//	'W' account NUL group u64, seq u64   line that waits for its model's real price: its event's id (see ledger_stand_in.go)
//	'O' account NUL group u64, seq u64   the same for a line without any price (see ledger_unpriced.go)
//	'w' account NUL bucket u8, dimension u8, start i64, value, NUL 0x01, model   rollup (see rollup.go)
//	'B' number u64, kind u8, position u32   usage that the rollups still lack; in no snapshot (see fsm/ledger/sum_buffer.go)
//	'm' account NUL from i64         head of the statement of the month that begins then
//	'o' account NUL from i64         rows of that statement
//	'p' account                     invoice settings
//	'A' account NUL seq u64         alert
//	'~' account NUL subject:value   number of the pseudonym of a name (see privacy_pseudonym.go)
//	'N' account NUL number u64      the name of that pseudonym, as subject:value
//	'E' account                     the highest number of a pseudonym
//	'M' module u8, key              row of a module
//
// Values are a version byte and msgpack, except where noted. Each table has a rule in account_purge_rules.go.
const (
	TableMeta         = 0x01
	TableSettings     = 's'
	TableNode         = 'n'
	TableScrub        = 'X'
	TableReleases     = 'f'
	TableAccount      = 'a'
	TableDeletion     = 'T'
	TableEntity       = 'e'
	TableEntityType   = 'y'
	TableCapability   = 'c'
	TableAssignment   = 'i'
	TableAssignmentID = 'j'
	TableRaiseReceipt = 'P'
	TablePlanUsage    = 'L'
	TableBudget       = 'b'
	TableSuccession   = 'I'
	TableDefault      = 'D'
	TableSubject      = 'S'
	TableToken        = 't'
	TablePriceVersion = '$'
	TablePriceMap     = '%'
	TableRevision     = '&'
	TableCatalog      = '#'
	TableAudit        = 'u'
	TableAccountAudit = 'U'
	TableLedger       = 'l'
	TableLedgerMark   = 'h'
	TableSegment      = 'G'
	TableAging        = 'H'
	TableIndex        = 'd'
	TableFilter       = 'F'
	TableTimes        = 'z'
	TableEvent        = 'v'
	TableReservation  = 'r'
	TableHeld         = 'R'
	TableMemory       = 'q'
	TableRollup       = 'w'
	TableSumBuffer    = 'B'
	TableCorrection   = 'x'
	TableCorrectionID = 'k'
	TableStandIn      = 'W'
	TableUnpriced     = 'O'
	TableStatement    = 'm'
	TableRows         = 'o'
	TableInvoice      = 'p'
	TableAlert        = 'A'
	TableModule       = 'M'

	TableCredits       = 'g'
	TableCreditHistory = 'C'

	TablePseudonym     = '~'
	TableName          = 'N'
	TableLastPseudonym = 'E'
)

var (
	KeyFormat   = []byte("\x01format")
	KeyApplied  = []byte("\x01applied")
	KeyCounters = []byte("\x01counters")
	KeySettings = []byte{TableSettings}
)

// TableRange returns the bounds of a whole table, [lower, upper).
func TableRange(table byte) (lower, upper []byte) {
	return []byte{table}, []byte{table + 1}
}

// PrefixRange returns the bounds of all keys that begin with prefix, [lower, upper).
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

func StringKey(table byte, id string) []byte {
	return append(append(make([]byte, 0, 1+len(id)), table), id...)
}

// AccountPrefix returns the start of the keys of one account, in a table that is grouped by
// account.
func AccountPrefix(table byte, account string) []byte {
	return AppendAccount(make([]byte, 0, 2+len(account)+MaxIDBytes), table, account)
}

func AppendAccount(b []byte, table byte, account string) []byte {
	return append(append(append(b, table), account...), 0)
}

func AccountKey(id string) []byte    { return StringKey(TableAccount, id) }
func LedgerMarkKey(id string) []byte { return StringKey(TableLedgerMark, id) }
func EntityTypeKey(id string) []byte { return StringKey(TableEntityType, id) }
func CapabilityKey(id string) []byte { return StringKey(TableCapability, id) }
func HeldKey(id string) []byte       { return StringKey(TableHeld, id) }
func TokenKey(id string) []byte      { return StringKey(TableToken, id) }

func EntityKey(account, id string) []byte {
	return append(AccountPrefix(TableEntity, account), id...)
}

func AssignmentIDKey(account, id string) []byte {
	return append(AccountPrefix(TableAssignmentID, account), id...)
}

func EventKey(account, id string) []byte { return AppendEventKey(nil, account, id) }

func AppendEventKey(b []byte, account, id string) []byte {
	return append(AppendAccount(b, TableEvent, account), id...)
}

func LedgerKey(account string, seq uint64) []byte { return AppendLedgerKey(nil, account, seq) }

func AppendLedgerKey(b []byte, account string, seq uint64) []byte {
	return binary.BigEndian.AppendUint64(AppendAccount(b, TableLedger, account), seq)
}

func CorrectionPrefix(account string, seq uint64) []byte {
	return binary.BigEndian.AppendUint64(AccountPrefix(TableCorrection, account), seq)
}

func CorrectionKey(account string, seq, by uint64) []byte {
	return binary.BigEndian.AppendUint64(CorrectionPrefix(account, seq), by)
}

func CorrectionIDKey(account, id string) []byte {
	return append(AccountPrefix(TableCorrectionID, account), id...)
}

func StatementKey(account string, from int64) []byte {
	return binary.BigEndian.AppendUint64(AccountPrefix(TableStatement, account), uint64(from)^(1<<63))
}

func StatementRowsKey(account string, from int64) []byte {
	return binary.BigEndian.AppendUint64(AccountPrefix(TableRows, account), uint64(from)^(1<<63))
}

func InvoiceKey(account string) []byte { return StringKey(TableInvoice, account) }

func NodeKey(n lease.NodeNum) []byte {
	return binary.BigEndian.AppendUint16([]byte{TableNode}, uint16(n))
}

func ReleasesKey(n lease.NodeNum) []byte {
	return binary.BigEndian.AppendUint16([]byte{TableReleases}, uint16(n))
}

func AssignmentKey(num uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{TableAssignment}, num)
}

func AlertKey(account string, seq uint64) []byte {
	return binary.BigEndian.AppendUint64(AccountPrefix(TableAlert, account), seq)
}

func AuditKey(seq uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{TableAudit}, seq)
}

func AccountAuditKey(account string, seq uint64) []byte {
	return binary.BigEndian.AppendUint64(AccountPrefix(TableAccountAudit, account), seq)
}

func PriceVersionKey(version uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{TablePriceVersion}, version)
}

func PriceRevisionKey(n uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{TableRevision}, n)
}
func PriceCatalogKey(n uint64) []byte { return binary.BigEndian.AppendUint64([]byte{TableCatalog}, n) }

func PriceMapKey(version uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{TablePriceMap}, version)
}

func BudgetPrefix(num uint64) []byte {
	return binary.BigEndian.AppendUint64(append(make([]byte, 0, 17), TableBudget), num)
}

// BudgetKey flips the sign bit of the start, so that times before 1970 sort first.
func BudgetKey(k lease.BudgetKey) []byte { return AppendBudgetRow(make([]byte, 0, 17), k) }

func AppendBudgetRow(b []byte, k lease.BudgetKey) []byte {
	b = binary.BigEndian.AppendUint64(append(b, TableBudget), k.Assignment)
	return binary.BigEndian.AppendUint64(b, uint64(k.Start)^(1<<63))
}

// SplitBudgetKey reverses budgetKey.
func SplitBudgetKey(key []byte) (num uint64, start int64, err error) {
	if len(key) != 17 || key[0] != TableBudget {
		return 0, 0, fmt.Errorf("key %q is not that of a budget", key)
	}
	return binary.BigEndian.Uint64(key[1:]), int64(binary.BigEndian.Uint64(key[9:]) ^ (1 << 63)), nil
}

func ReservationKey(hour uint32, id string) []byte {
	return append(binary.BigEndian.AppendUint32(append(make([]byte, 0, 5+len(id)), TableReservation), hour), id...)
}

func MemoryKey(slot uint16) []byte {
	return binary.BigEndian.AppendUint16([]byte{TableMemory}, slot)
}

var KeyScrubs = []byte{TableScrub}

func ExpiryKey(at int64, key []byte) []byte {
	return append(binary.BigEndian.AppendUint64([]byte{TableAging, 'x'}, uint64(at)), key...)
}

// Two kinds of rows are deleted when they are old, because nothing reads them any more: the budgets of past
// periods, and rows that a module or a search has written for a limited time. The ledger and its sums keep what was used.
//
// An assignment keeps its latest KeptPeriods budgets, whatever the clock says. So a clock that runs ahead takes no
// budget that is still in use, nor one that a carry-over looks back at. An event for a period whose budget is gone begins
// a new one, which is pruned in its turn.
const (
	KeptPeriods    = 400
	KeptPeriodsMS  = 35 * DayMS // all budgets of this time are kept, too
	MaxPruned      = 1024       // assignments, and expired rows, in one entry
	PruneAllowance = DayMS      // of further budgets, so that an assignment is pruned once a day at most
)
