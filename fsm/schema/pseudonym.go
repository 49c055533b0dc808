package schema

import (
	"encoding/binary"
	"slices"
	"strconv"

	"github.com/bursar-dev/bursar/internal/modelname"
)

const (
	pseudonymMark = '~'
	// maxPseudonymDigits keeps a pseudonym's number far from overflow. A longer number is treated as ordinary text.
	maxPseudonymDigits = 15
	// SubjectText is a stand-in for a tag's name, such as end_user. It is used for an email address or a pseudonym that
	// is found in free text, and so belongs to no tag.
	SubjectText = "@"
)

// ErasedText replaces a person's name in a text after the person's data has been erased.
const ErasedText = "[erased]"

// Pseudonyms is the account setting that says which tags have their values stored as pseudonyms, such as ~17, in place
// of names. The setting is never modified in place.
type Pseudonyms struct {
	// Subjects lists the names of the tags whose values get pseudonyms, in ascending order.
	Subjects []string `msgpack:"s,omitempty"`
	// Mixed is true if a person's name may be stored both as plain text and as a pseudonym. That is so if this
	// pseudonym setting replaced an earlier setting, or was made after the account already had ledger lines.
	Mixed bool `msgpack:"m,omitempty"`
}

// Covers reports whether the values of a tag are stored as pseudonyms. The receiver may be nil.
func (p *Pseudonyms) Covers(subject string) bool { return slices.Contains(p.Covered(), subject) }

// Covered returns the names of the tags whose values are stored as pseudonyms. The receiver may be nil.
func (p *Pseudonyms) Covered() []string {
	if p == nil {
		return nil
	}
	return p.Subjects
}

// PseudonymOf formats a number as a pseudonym, such as ~17.
func PseudonymOf(number uint64) string { return string(pseudonymMark) + strconv.FormatUint(number, 10) }

// PseudonymNumber returns the number in a pseudonym, such as 17 for ~17. It returns 0 if the value is not a pseudonym.
func PseudonymNumber(value string) uint64 {
	if len(value) < 2 || len(value) > 1+maxPseudonymDigits || value[0] != pseudonymMark || value[1] == '0' {
		return 0
	}
	// The error can be ignored: for anything but digits ParseUint returns 0, which means "not a pseudonym".
	number, _ := strconv.ParseUint(value[1:], 10, 64)
	return number
}

// NormalValue returns the canonical spelling of a tag's value. It converts ASCII letters to lower case if the tag is
// the member, or if the value was found in free text (SubjectText). Other values are unchanged.
func NormalValue(subject, value string) string {
	if subject == SubjectMember || subject == SubjectText {
		return modelname.Fold(value)
	}
	return value
}

// AppendPseudonymKey appends the store key of the record that maps a name to the number of the name's pseudonym. Email
// addresses are converted to lower case, so that one person has one pseudonym.
func AppendPseudonymKey(b []byte, account, subject, value string) []byte {
	b = append(append(AppendAccount(b, TablePseudonym, account), subject...), ':')
	return append(b, NormalValue(subject, value)...)
}

// PseudonymNameKey returns the store key of the record that maps a pseudonym's number back to the name.
func PseudonymNameKey(account string, number uint64) []byte {
	return binary.BigEndian.AppendUint64(AccountPrefix(TablePseudonymName, account), number)
}

// LastPseudonymKey returns the store key of the last pseudonym number that an account has given out.
func LastPseudonymKey(account string) []byte { return StringKey(TableLastPseudonym, account) }

// MapValues returns a copy of the tags in which each value is replaced by the result of replace. The strings passed to
// replace share memory with the original tags, and are valid only as long as those tags are.
func (s Subjects) MapValues(replace func(subject, value string) string) Subjects {
	if len(s) == 0 {
		return s
	}
	mapped := make(Subjects, 0, len(s))
	for subject, value := range s.All() {
		mapped = append(append(append(append(mapped, subject...), ':'),
			replace(StringView(subject), StringView(value))...), '\n')
	}
	return mapped
}
