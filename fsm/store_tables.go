package fsm

import (
	"encoding/binary"
	"fmt"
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
//	'h' account                     ledger mark: where the chain of its lines begins (see ledger_hash.go), how long they are kept and how far they are gone (see ledger_retention.go)
//	'G' account NUL seq u64         segment that ends with this line (see ledger_seal.go); without an account: file of rows
//	'H' 'f' last key, number u64    file of rows, by the last key that it has (see ledger_seal_rows.go)
//	'H' 't' account                 the latest sealed entry of the account's audit trail
//	'H' 'x' time u64, key           row that is deleted at this time: nothing (see store_prune.go)
//	'd' account NUL dimension u8, value, NUL, block u64   block of the ledger that has a line with the value: nothing (see ledger_index.go)
//	'F' account NUL block u64       filter of a block of the ledger: hashes u32 (see ledger_index.go)
//	'z' account NUL level u8, stride u64   times of the lines of a stride of the ledger
//	'v' account NUL event-id        event dedup: body hash and ledger sequence
//	'r' hour u32, account/reservation  reservation that ended in that hour: the time
//	'R' reservation                 row of a live reservation
//	'q' slot u16                    command memory: a ring of the latest outcomes
//	'x' account NUL seq u64, seq u64   the second of these ledger lines corrects the first
//	'k' account NUL correction-id   correction: its hash and ledger sequence
//	'W' account NUL group u64, seq u64   line that waits for its model's real price: its event's id (see ledger_stand_in.go)
//	'O' account NUL group u64, seq u64   the same for a line without any price (see ledger_unpriced.go)
//	'w' account NUL bucket u8, dimension u8, start i64, value, NUL 0x01, model   rollup (see ledger_rollup.go)
//	'B' number u64, kind u8, position u32   usage that the rollups still lack; in no snapshot (see ledger_rollup_buffer.go)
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
	tableMeta         = 0x01
	tableSettings     = 's'
	tableNode         = 'n'
	tableScrub        = 'X'
	tableReleases     = 'f'
	tableAccount      = 'a'
	tableDeletion     = 'T'
	tableEntity       = 'e'
	tableEntityType   = 'y'
	tableCapability   = 'c'
	tableAssignment   = 'i'
	tableAssignmentID = 'j'
	tableRaiseReceipt = 'P'
	tablePlanUsage    = 'L'
	tableBudget       = 'b'
	tableSuccession   = 'I'
	tableDefault      = 'D'
	tableSubject      = 'S'
	tableToken        = 't'
	tablePriceVersion = '$'
	tablePriceMap     = '%'
	tableRevision     = '&'
	tableCatalog      = '#'
	tableAudit        = 'u'
	tableAccountAudit = 'U'
	tableLedger       = 'l'
	tableLedgerMark   = 'h'
	tableSegment      = 'G'
	tableAging        = 'H'
	tableIndex        = 'd'
	tableFilter       = 'F'
	tableTimes        = 'z'
	tableEvent        = 'v'
	tableReservation  = 'r'
	tableHeld         = 'R'
	tableMemory       = 'q'
	tableRollup       = 'w'
	tableSumBuffer    = 'B'
	tableCorrection   = 'x'
	tableCorrectionID = 'k'
	tableStandIn      = 'W'
	tableUnpriced     = 'O'
	tableStatement    = 'm'
	tableRows         = 'o'
	tableInvoice      = 'p'
	tableAlert        = 'A'
	tableModule       = 'M'

	tableCredits       = 'g'
	tableCreditHistory = 'C'

	tablePseudonym     = '~'
	tableName          = 'N'
	tableLastPseudonym = 'E'
)

var (
	keyFormat   = []byte("\x01format")
	keyApplied  = []byte("\x01applied")
	keyCounters = []byte("\x01counters")
	keySettings = []byte{tableSettings}
)

// tableRange returns the bounds of a whole table, [lower, upper).
func tableRange(table byte) (lower, upper []byte) {
	return []byte{table}, []byte{table + 1}
}

// prefixRange returns the bounds of all keys that begin with prefix, [lower, upper).
func prefixRange(prefix []byte) (lower, upper []byte) {
	upper = append([]byte(nil), prefix...)
	for i := len(upper) - 1; i >= 0; i-- {
		if upper[i]++; upper[i] != 0 {
			return prefix, upper[:i+1]
		}
	}
	return prefix, nil
}

// after returns the smallest key that is greater than key.
func after(key []byte) []byte { return append(append([]byte(nil), key...), 0) }

func stringKey(table byte, id string) []byte {
	return append(append(make([]byte, 0, 1+len(id)), table), id...)
}

// accountPrefix returns the start of the keys of one account, in a table that is grouped by
// account.
func accountPrefix(table byte, account string) []byte {
	return appendAccount(make([]byte, 0, 2+len(account)+MaxIDBytes), table, account)
}

func appendAccount(b []byte, table byte, account string) []byte {
	return append(append(append(b, table), account...), 0)
}

func accountKey(id string) []byte    { return stringKey(tableAccount, id) }
func ledgerMarkKey(id string) []byte { return stringKey(tableLedgerMark, id) }
func entityTypeKey(id string) []byte { return stringKey(tableEntityType, id) }
func capabilityKey(id string) []byte { return stringKey(tableCapability, id) }
func heldKey(id string) []byte       { return stringKey(tableHeld, id) }
func tokenKey(id string) []byte      { return stringKey(tableToken, id) }

func entityKey(account, id string) []byte {
	return append(accountPrefix(tableEntity, account), id...)
}

func assignmentIDKey(account, id string) []byte {
	return append(accountPrefix(tableAssignmentID, account), id...)
}

func eventKey(account, id string) []byte { return appendEventKey(nil, account, id) }

func appendEventKey(b []byte, account, id string) []byte {
	return append(appendAccount(b, tableEvent, account), id...)
}

func ledgerKey(account string, seq uint64) []byte { return appendLedgerKey(nil, account, seq) }

func appendLedgerKey(b []byte, account string, seq uint64) []byte {
	return binary.BigEndian.AppendUint64(appendAccount(b, tableLedger, account), seq)
}

func correctionPrefix(account string, seq uint64) []byte {
	return binary.BigEndian.AppendUint64(accountPrefix(tableCorrection, account), seq)
}

func correctionKey(account string, seq, by uint64) []byte {
	return binary.BigEndian.AppendUint64(correctionPrefix(account, seq), by)
}

func correctionIDKey(account, id string) []byte {
	return append(accountPrefix(tableCorrectionID, account), id...)
}

func statementKey(account string, from int64) []byte {
	return binary.BigEndian.AppendUint64(accountPrefix(tableStatement, account), uint64(from)^(1<<63))
}

func statementRowsKey(account string, from int64) []byte {
	return binary.BigEndian.AppendUint64(accountPrefix(tableRows, account), uint64(from)^(1<<63))
}

func invoiceKey(account string) []byte { return stringKey(tableInvoice, account) }

func nodeKey(n NodeNum) []byte {
	return binary.BigEndian.AppendUint16([]byte{tableNode}, uint16(n))
}

func releasesKey(n NodeNum) []byte {
	return binary.BigEndian.AppendUint16([]byte{tableReleases}, uint16(n))
}

func assignmentKey(num uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{tableAssignment}, num)
}

func alertKey(account string, seq uint64) []byte {
	return binary.BigEndian.AppendUint64(accountPrefix(tableAlert, account), seq)
}

func auditKey(seq uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{tableAudit}, seq)
}

func accountAuditKey(account string, seq uint64) []byte {
	return binary.BigEndian.AppendUint64(accountPrefix(tableAccountAudit, account), seq)
}

func priceVersionKey(version uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{tablePriceVersion}, version)
}

func priceRevisionKey(n uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{tableRevision}, n)
}
func priceCatalogKey(n uint64) []byte { return binary.BigEndian.AppendUint64([]byte{tableCatalog}, n) }

func priceMapKey(version uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{tablePriceMap}, version)
}

func budgetPrefix(num uint64) []byte {
	return binary.BigEndian.AppendUint64(append(make([]byte, 0, 17), tableBudget), num)
}

// budgetKey flips the sign bit of the start, so that times before 1970 sort first.
func budgetKey(k BudgetKey) []byte { return appendBudgetRow(make([]byte, 0, 17), k) }

func appendBudgetRow(b []byte, k BudgetKey) []byte {
	b = binary.BigEndian.AppendUint64(append(b, tableBudget), k.Assignment)
	return binary.BigEndian.AppendUint64(b, uint64(k.Start)^(1<<63))
}

// splitBudgetKey reverses budgetKey.
func splitBudgetKey(key []byte) (num uint64, start int64, err error) {
	if len(key) != 17 || key[0] != tableBudget {
		return 0, 0, fmt.Errorf("key %q is not that of a budget", key)
	}
	return binary.BigEndian.Uint64(key[1:]), int64(binary.BigEndian.Uint64(key[9:]) ^ (1 << 63)), nil
}

func reservationKey(hour uint32, id string) []byte {
	return append(binary.BigEndian.AppendUint32(append(make([]byte, 0, 5+len(id)), tableReservation), hour), id...)
}

func memoryKey(slot uint16) []byte {
	return binary.BigEndian.AppendUint16([]byte{tableMemory}, slot)
}
