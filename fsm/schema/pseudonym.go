package schema

import (
	"encoding/binary"
	"slices"
	"strconv"
)

// Pseudonyms is an account's setting. It is never changed in place.
type Pseudonyms struct {
	Subjects []string `msgpack:"s,omitempty"` // names of the subjects whose values get pseudonyms, ascending
	// Mixed says that the setting has replaced another, or has come after lines, so one name may be stored in both forms.
	Mixed bool `msgpack:"m,omitempty"`
}

// Covers reports whether the values of a subject get pseudonyms. p may be nil.
func (p *Pseudonyms) Covers(subject string) bool { return slices.Contains(p.Covered(), subject) }

// Covered returns the subjects whose values get pseudonyms. p may be nil.
func (p *Pseudonyms) Covered() []string {
	if p == nil {
		return nil
	}
	return p.Subjects
}

func PseudonymOf(number uint64) string { return string(pseudonymMark) + strconv.FormatUint(number, 10) }

// PseudonymNumber returns the number of a value that has the form of a pseudonym, or 0.
func PseudonymNumber(value string) uint64 {
	if len(value) < 2 || len(value) > 1+maxPseudonymDigits || value[0] != pseudonymMark || value[1] == '0' {
		return 0
	}
	number, _ := strconv.ParseUint(value[1:], 10, 64) // 0 unless all are digits
	return number
}

// AppendPseudonymKey appends the key under which a name has its number. Addresses are known in lower case, so one
// person has one pseudonym.
func AppendPseudonymKey(b []byte, account, subject, value string) []byte {
	b = append(append(AppendAccount(b, TablePseudonym, account), subject...), ':')
	return append(b, NormalValue(subject, value)...)
}

func NameKey(account string, number uint64) []byte {
	return binary.BigEndian.AppendUint64(AccountPrefix(TableName, account), number)
}

func LastPseudonymKey(account string) []byte { return StringKey(TableLastPseudonym, account) }

const (
	pseudonymMark = '~'
	// maxPseudonymDigits keeps every number far from overflow. A longer number is ordinary text.
	maxPseudonymDigits = 15
	// SubjectText stands for the subject of what free text has: an email address, or what looks like a pseudonym.
	SubjectText = "@"
)

// MapValues returns subjects with other values, in new memory. The texts that f gets are valid as long as s is.
func (s Subjects) MapValues(f func(subject, value string) string) Subjects {
	if len(s) == 0 {
		return s
	}
	mapped := make(Subjects, 0, len(s))
	for subject, value := range s.All() {
		mapped = append(append(append(append(mapped, subject...), ':'),
			f(StringView(subject), StringView(value))...), '\n')
	}
	return mapped
}

// ErasedText stands where a text had a name.
const ErasedText = "[erased]"
