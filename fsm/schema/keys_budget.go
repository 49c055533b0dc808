package schema

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"strconv"

	"github.com/bursar-dev/bursar/fsm/credit"
)

// DefaultKey returns the key of a default budget.
func DefaultKey(account, id string) []byte {
	return append(AccountPrefix(TableDefault, account), id...)
}

// SubjectKey returns the key that records when a subject's value, such as one end user, was last seen at an entity.
func SubjectKey(account string, sp Spender) []byte {
	return slices.Concat(AccountPrefix(TableSubject, account), []byte(sp.Entity), []byte{0}, []byte(sp.Subject))
}

// SplitSubjectKey returns the account, the entity and the subject that SubjectKey has encoded in a key.
func SplitSubjectKey(key []byte) (account string, sp Spender) {
	id, rest, _ := bytes.Cut(key[1:], []byte{0})
	entity, subject, _ := bytes.Cut(rest, []byte{0})
	return string(id), Spender{string(entity), string(subject)}
}

// ForgottenPrefix returns the prefix of the keys that record when an admin deleted a subject's value, such as one end
// user. The prefix contains a hash of the value, so that the person's name is not kept.
func ForgottenPrefix(account, subject string) []byte {
	hash := sha256.Sum256([]byte(subject))
	return slices.Concat(AccountPrefix(TablePlanUsage, account), []byte("f"), hash[:16])
}

// ForgottenKey returns the key that records when an admin deleted a subject's value, such as one end user, at one
// entity. If that end user calls again, the record makes their new budgets start at zero.
func ForgottenKey(account string, sp Spender) []byte {
	return append(ForgottenPrefix(account, sp.Subject), sp.Entity...)
}

// LeftBudgetsKey returns the key of the record that remembers how much an entity had used under its former plans.
func LeftBudgetsKey(account, entity string) []byte {
	return append(AccountPrefix(TablePlanUsage, account), "e"+entity...)
}

// ResumedUsageKey returns the key of the usage that an assignment (a limit set on an entity) took over, for example
// from the assignment that it replaced. No ledger line charges that usage to the new one, so it needs its own record.
func ResumedUsageKey(account string, num uint64) []byte {
	return append(AccountPrefix(TablePlanUsage, account), "a"+strconv.FormatUint(num, 10)...)
}

// RaiseReceiptKey returns the key that remembers the ID that a caller chose for a raise of a limit, so that a retried
// raise counts only once.
func RaiseReceiptKey(account, assignment, raise string) []byte {
	return append(AccountPrefix(TableRaiseReceipt, account), assignment+"\x00"+raise...)
}

// SuccessionKey returns the key of the record that lists the earlier budgets that an assignment has replaced.
func SuccessionKey(num uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{TableSuccession}, num)
}

// CreditsKey returns the key of an assignment's credit balance, which includes the live credit grants.
func CreditsKey(account, assignment string) []byte {
	return append(AccountPrefix(TableCredits, account), assignment...)
}

// The kinds of records in an assignment's credit history. The kind is the byte after the assignment's ID in a key of
// TableCreditHistory.
const (
	CreditDebits   = 'd'
	creditDebitIDs = 'e'
	CreditGrants   = 'g'
	creditIDs      = 'i'
	CreditJournals = 'j'
	CreditMonths   = 'm'
	CreditPayments = 'p'
	CreditRefunds  = 'r'
	CreditTotals   = 't'
)

// CreditPrefix returns the prefix of the keys of one kind of record in an assignment's credit history.
func CreditPrefix(account, assignment string, kind byte) []byte {
	return append(append(AccountPrefix(TableCreditHistory, account), assignment...), 0, kind)
}

// CreditGrantKey returns the key of an assignment's credit grant with the sequence number seq.
func CreditGrantKey(account, assignment string, seq uint64) []byte {
	return binary.BigEndian.AppendUint64(CreditPrefix(account, assignment, CreditGrants), seq)
}

// CreditIDKey returns the key that maps a credit grant's ID to the grant's sequence number.
func CreditIDKey(account, assignment, id string) []byte {
	return append(CreditPrefix(account, assignment, creditIDs), id...)
}

// CreditMonthKey returns the key of the record of how an assignment's credit balance changed in one past month.
func CreditMonthKey(account, assignment string, seq uint64) []byte {
	return binary.BigEndian.AppendUint64(CreditPrefix(account, assignment, CreditMonths), seq)
}

// DebitKey returns the key of the debit from an assignment's credits that has the sequence number seq.
func DebitKey(account, assignment string, seq uint64) []byte {
	return binary.BigEndian.AppendUint64(CreditPrefix(account, assignment, CreditDebits), seq)
}

// DebitIDKey returns the key that maps a debit's ID to the debit's sequence number.
func DebitIDKey(account, assignment, id string) []byte {
	return append(CreditPrefix(account, assignment, creditDebitIDs), id...)
}

// The kinds of records in a credit journal, which tracks the changes of a balance after a restore.
const (
	// RowOfSaved marks the copy of a credit balance from before its first recorded change. A replay starts from it.
	RowOfSaved = 'r'
	// RowsOfSteps marks the records that each describe one change of a credit balance after a restore from a backup.
	RowsOfSteps = 's'
)

// JournalPrefix returns the prefix of the keys of one kind of record in a credit journal. For a while after a restore
// from a backup, such a journal records each change of a balance, so that the changes can be replayed in time order.
func JournalPrefix(c *credit.Checkpoint, a *Assignment, kind byte) []byte {
	return append(binary.BigEndian.AppendUint64(CreditPrefix(a.Account, a.ID, CreditJournals), c.Journal), kind)
}

// JournalStepKey returns the key of one recorded change of a credit balance. nextLine is the number of the ledger's
// next line at the time of the change, and write counts the recorded changes, so the keys sort in order of arrival.
func JournalStepKey(c *credit.Checkpoint, a *Assignment, nextLine, write uint64) []byte {
	key := binary.BigEndian.AppendUint64(JournalPrefix(c, a, RowsOfSteps), nextLine)
	return binary.BigEndian.AppendUint64(key, write)
}

// The kinds of payment records, which say which credit grants have paid for which ledger lines.
const (
	// RowsOfPayers marks the records that name a credit grant as the payer of a ledger line and of the lines after it,
	// until the next record of this kind.
	RowsOfPayers = 'p'
	// RowsOfPayments marks the records that list what each credit grant paid for one ledger line. They are written for
	// a line that several grants paid, or that was corrected.
	RowsOfPayments = 'l'
	// RowsOfRepayments marks the records that say how much of an overdraft was repaid by credit grants.
	RowsOfRepayments = 'r'
)

// PaymentPrefix returns the prefix of the keys of one kind of payment record of an assignment.
func PaymentPrefix(a *Assignment, kind byte) []byte {
	return append(CreditPrefix(a.Account, a.ID, CreditPayments), kind)
}

// PaymentKey returns the key of a record, of the given kind, about which credit grants paid for a ledger line.
func PaymentKey(a *Assignment, kind byte, line uint64) []byte {
	return binary.BigEndian.AppendUint64(PaymentPrefix(a, kind), line)
}

// PlanAsOfKey returns the key of the latest as_of time that a request gave when it set an entity's plan. A request with
// an earlier as_of time is out of date, and is ignored.
func PlanAsOfKey(account, entity string) []byte {
	return append(AccountPrefix(TablePlanUsage, account), "t"+entity...)
}

// ClosedPeriodPrefix returns the prefix of the keys of one entity's closed plan periods.
func ClosedPeriodPrefix(account, entity string) []byte {
	return append(AllClosedPeriodsPrefix(account), entity+"\x00"...)
}

// AllClosedPeriodsPrefix returns the prefix of the keys of all closed plan periods in an account. The prefix ends with
// a slash, which no ID contains, so the keys cannot collide with an assignment's credit history in the same table.
func AllClosedPeriodsPrefix(account string) []byte {
	return append(AccountPrefix(TableCreditHistory, account), '/')
}

// ClosedPeriodKey returns the key of a closed period of an entity's plan. position orders the entity's periods.
func ClosedPeriodKey(account, entity string, position uint64) []byte {
	return binary.BigEndian.AppendUint64(ClosedPeriodPrefix(account, entity), position)
}

// ClosingOrderBytes is the length of a ClosingOrderKey without its prefix.
const ClosingOrderBytes = 3 * 8

// ClosingOrderPrefix returns the prefix of the index that lists an account's closed plan periods in the order of
// closing. The index shares a table with credit histories, and avoids their keys by using an empty assignment ID.
func ClosingOrderPrefix(account string) []byte {
	return append(AccountPrefix(TableCreditHistory, account), 0)
}

// ClosingOrderKey returns a closed plan period's key in the index that is sorted by the time of closing, and then by
// the log index of the closing entry.
func ClosingOrderKey(account string, at int64, index, position uint64) []byte {
	key := binary.BigEndian.AppendUint64(ClosingOrderPrefix(account), uint64(at))
	key = binary.BigEndian.AppendUint64(key, index)
	return binary.BigEndian.AppendUint64(key, position)
}

// RestatedSaleKey returns the key of the amount paid for a closed plan period, if that amount was corrected after the
// period's end. The amount needs a separate key because a closed period's own record never changes.
func RestatedSaleKey(a *Assignment, seq uint64) []byte {
	return binary.BigEndian.AppendUint64(CreditPrefix(a.Account, a.ID, CreditTotals), seq)
}
