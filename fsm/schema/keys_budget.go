package schema

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"strconv"

	"github.com/bursar-dev/bursar/fsm/credit"
)

func DefaultKey(account, id string) []byte {
	return append(AccountPrefix(TableDefault, account), id...)
}

func SubjectKey(account string, sp Spender) []byte {
	return slices.Concat(AccountPrefix(TableSubject, account), []byte(sp.Entity), []byte{0}, []byte(sp.Subject))
}

func SplitSubjectKey(key []byte) (account string, sp Spender) {
	id, rest, _ := bytes.Cut(key[1:], []byte{0})
	entity, subject, _ := bytes.Cut(rest, []byte{0})
	return string(id), Spender{string(entity), string(subject)}
}

// ForgottenPrefix begins the keys of the rows that say when somebody has had a value forgotten. They have no names.
func ForgottenPrefix(account, subject string) []byte {
	hash := sha256.Sum256([]byte(subject))
	return slices.Concat(AccountPrefix(TablePlanUsage, account), []byte("f"), hash[:16])
}

func ForgottenKey(account string, sp Spender) []byte {
	return append(ForgottenPrefix(account, sp.Subject), sp.Entity...)
}

func LeftBudgetsKey(account, entity string) []byte {
	return append(AccountPrefix(TablePlanUsage, account), "e"+entity...)
}

func ResumedUsageKey(account string, num uint64) []byte {
	return append(AccountPrefix(TablePlanUsage, account), "a"+strconv.FormatUint(num, 10)...)
}

func RaiseReceiptKey(account, assignment, raise string) []byte {
	return append(AccountPrefix(TableRaiseReceipt, account), assignment+"\x00"+raise...)
}

func SuccessionKey(num uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{TableSuccession}, num)
}

func CreditsKey(account, assignment string) []byte {
	return append(AccountPrefix(TableCredits, account), assignment...)
}

// The kinds of rows in TableCreditHistory.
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

func CreditPrefix(account, assignment string, kind byte) []byte {
	return append(append(AccountPrefix(TableCreditHistory, account), assignment...), 0, kind)
}

func CreditGrantKey(account, assignment string, seq uint64) []byte {
	return binary.BigEndian.AppendUint64(CreditPrefix(account, assignment, CreditGrants), seq)
}

func CreditIDKey(account, assignment, id string) []byte {
	return append(CreditPrefix(account, assignment, creditIDs), id...)
}

func CreditMonthKey(account, assignment string, seq uint64) []byte {
	return binary.BigEndian.AppendUint64(CreditPrefix(account, assignment, CreditMonths), seq)
}

func DebitKey(account, assignment string, seq uint64) []byte {
	return binary.BigEndian.AppendUint64(CreditPrefix(account, assignment, CreditDebits), seq)
}

func DebitIDKey(account, assignment, id string) []byte {
	return append(CreditPrefix(account, assignment, creditDebitIDs), id...)
}

func JournalPrefix(c *credit.Checkpoint, a *Assignment, rows byte) []byte {
	return append(binary.BigEndian.AppendUint64(CreditPrefix(a.Account, a.ID, CreditJournals), c.Journal), rows)
}

// JournalStepKey sorts steps by their arrival.
func JournalStepKey(c *credit.Checkpoint, a *Assignment, nextLine, write uint64) []byte {
	key := binary.BigEndian.AppendUint64(JournalPrefix(c, a, RowsOfSteps), nextLine)
	return binary.BigEndian.AppendUint64(key, write)
}

// The kinds of rows of one journal.
const (
	RowOfSaved  = 'r'
	RowsOfSteps = 's'
)

// The kinds of rows below CreditPayments.
const (
	RowsOfPayers     = 'p'
	RowsOfPayments   = 'l'
	RowsOfRepayments = 'r'
)

func PaymentPrefix(a *Assignment, rows byte) []byte {
	return append(CreditPrefix(a.Account, a.ID, CreditPayments), rows)
}

func PaymentKey(a *Assignment, rows byte, line uint64) []byte {
	return binary.BigEndian.AppendUint64(PaymentPrefix(a, rows), line)
}

func PlanAsOfKey(account, entity string) []byte {
	return append(AccountPrefix(TablePlanUsage, account), "t"+entity...)
}

// ClosedPeriodPrefix is among the books of credits. No assignment's id has a slash.
func ClosedPeriodPrefix(account, entity string) []byte {
	return append(AllClosedPeriodsPrefix(account), entity+"\x00"...)
}

func AllClosedPeriodsPrefix(account string) []byte {
	return append(AccountPrefix(TableCreditHistory, account), '/')
}

func ClosedPeriodKey(account, entity string, position uint64) []byte {
	return binary.BigEndian.AppendUint64(ClosedPeriodPrefix(account, entity), position)
}

// ClosingOrderBytes is the length of a key of the index after its prefix.
const ClosingOrderBytes = 3 * 8

// ClosingOrderPrefix is among the books of credits. No assignment's id is empty.
func ClosingOrderPrefix(account string) []byte {
	return append(AccountPrefix(TableCreditHistory, account), 0)
}

func ClosingOrderKey(account string, at int64, index, position uint64) []byte {
	key := binary.BigEndian.AppendUint64(ClosingOrderPrefix(account), uint64(at))
	key = binary.BigEndian.AppendUint64(key, index)
	return binary.BigEndian.AppendUint64(key, position)
}

// SaleKey has the sale of a period that was restated after its end, since its row never changes.
func SaleKey(a *Assignment, seq uint64) []byte {
	return binary.BigEndian.AppendUint64(CreditPrefix(a.Account, a.ID, CreditTotals), seq)
}
