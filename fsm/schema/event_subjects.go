package schema

import (
	"bytes"
	"fmt"
	"iter"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
	"unsafe"

	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// Limits on the number and size of a call's subjects (its tags).
const (
	MaxSubjects          = 8
	MaxSubjectNameBytes  = 32
	MaxSubjectValueBytes = 256
)

// SubjectMember is the name of the built-in subject (tag) whose value is the member who made the call. An event has a
// separate field for the member, so Subjects never contains this name.
const SubjectMember = "member"

// SubjectEndUser is the name of the subject (tag) that identifies a call's end user.
const SubjectEndUser = "end_user"

// EndUserPrefix begins a call's end-user tag, when the tag is written as "name:value".
const EndUserPrefix = SubjectEndUser + ":"

// SubjectSession is the name of the subject (tag) that identifies a call's conversation.
const SubjectSession = "session"

// SubjectProvider is the subject (tag) in which gateways name the provider of a call, if providers have budgets.
const SubjectProvider = "bursar_provider"

// SubjectTool is the subject (tag) in which gateways name the coding tool that made a call. It does not count towards
// MaxSubjects.
const SubjectTool = "bursar_tool"

// SubjectWouldRefuse tags the ledger line of a call that a budget would have refused, had the budget been enforced and
// not only observed. The value is the budget's entity. Only the state machine sets this subject, which does not count
// towards MaxSubjects.
const SubjectWouldRefuse = "would_refuse"

// Subjects holds the tags of a call, such as its end user and session, in one canonical form. Each subject is a name, a
// colon, a value and a newline, and the subjects are sorted by name:
//
//	end_user:u-17\nsession:s-9\n
//
// A name contains no colon and a value no newline, so equal subjects have equal bytes. Reading allocates nothing. Only
// With changes the bytes.
type Subjects []byte

// NewSubjects builds Subjects from a map of names to values. An invalid subject yields an *Error for the field
// subjects.NAME.
func NewSubjects(values map[string]string) (s Subjects, err error) {
	for _, name := range sorting.Keys(values) {
		if s, err = s.With([]byte(name), []byte(values[name])); err != nil {
			return nil, Invalid(fmt.Sprintf("subjects.%.64s", name), "%v", err)
		}
	}
	return s, nil
}

// subjectsIn returns a text as Subjects without copying the bytes. The result has no spare capacity, so With makes a
// copy instead of writing into the text.
func subjectsIn(text string) Subjects { return unsafe.Slice(unsafe.StringData(text), len(text)) }

// With inserts one subject and returns the result. Like append, it may reuse the receiver's memory. After an error, the
// receiver is unchanged.
func (s Subjects) With(name, value []byte) (Subjects, error) {
	if err := checkSubject(name, value); err != nil {
		return s, err
	}
	at, n := 0, 0
	for other, otherValue := range s.All() {
		switch bytes.Compare(other, name) {
		case 0:
			return s, errSubjectTwice
		case -1:
			at += len(other) + len(otherValue) + 2
		}
		if string(other) != SubjectTool {
			n++
		}
	}
	if n >= MaxSubjects && string(name) != SubjectTool {
		return s, errSubjectCount
	}
	size := len(name) + len(value) + 2
	s = slices.Grow(s, size)[:len(s)+size]
	copy(s[at+size:], s[at:])
	_ = append(append(append(append(s[:at], name...), ':'), value...), '\n')
	return s, nil
}

// HasExtraTool reports whether the subjects have SubjectTool beside MaxSubjects others.
func (s Subjects) HasExtraTool() bool {
	return bytes.Count(s, []byte{'\n'}) > MaxSubjects && s.Pair(SubjectTool) != nil
}

// Without returns a copy of the subjects that lacks the named subject.
func (s Subjects) Without(name string) (others Subjects) {
	unwanted := s.Pair(name)
	for pair := range s.Pairs() {
		if !bytes.Equal(pair, unwanted) {
			others = append(append(others, pair...), '\n')
		}
	}
	return others
}

// Pairs yields each subject as "name:value", ascending by name.
func (s Subjects) Pairs() iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for rest := []byte(s); ; {
			end := bytes.IndexByte(rest, '\n')
			if end < 0 || !yield(rest[:end:end]) {
				return
			}
			rest = rest[end+1:]
		}
	}
}

// All yields the name and the value of each subject, ascending by name.
func (s Subjects) All() iter.Seq2[[]byte, []byte] {
	return func(yield func(name, value []byte) bool) {
		for pair := range s.Pairs() {
			if colon := bytes.IndexByte(pair, ':'); colon < 0 || !yield(pair[:colon], pair[colon+1:]) {
				return
			}
		}
	}
}

// Pair returns the subject with the given name as "name:value", or nil if there is no such subject.
func (s Subjects) Pair(name string) []byte {
	for pair := range s.Pairs() {
		if len(pair) > len(name) && pair[len(name)] == ':' && string(pair[:len(name)]) == name {
			return pair
		}
	}
	return nil
}

// Get returns the value of the subject with the given name, or nil if there is no such subject.
func (s Subjects) Get(name string) []byte {
	if pair := s.Pair(name); pair != nil {
		return pair[len(name)+1:]
	}
	return nil
}

// Has reports whether the subjects include the given "name:value".
func (s Subjects) Has(pair string) bool {
	name, _, _ := strings.Cut(pair, ":")
	return pair != "" && string(s.Pair(name)) == pair
}

// Map returns the subjects as a map from name to value, or nil if there are no subjects.
func (s Subjects) Map() map[string]string {
	if len(s) == 0 {
		return nil
	}
	m := make(map[string]string)
	for name, value := range s.All() {
		m[string(name)] = string(value)
	}
	return m
}

// Valid reports whether the subjects are well formed, sorted by name, and within the limits on their number and size.
func (s Subjects) Valid() bool {
	var last []byte
	size, n := 0, 0
	for name, value := range s.All() {
		if checkSubject(name, value) != nil || bytes.Compare(last, name) >= 0 {
			return false
		}
		last, size, n = name, size+len(name)+len(value)+2, n+1
	}
	if s.Pair(SubjectWouldRefuse) != nil {
		n--
	}
	if s.Pair(SubjectTool) != nil {
		n--
	}
	return size == len(s) && n <= MaxSubjects
}

// The errors for an invalid subject. Each is a *message.Text, which callers quote as a whole sentence.
var (
	errSubjectName   = message.New("A tag's name must have 1 to %d characters, using only a to z, digits and underscores.", MaxSubjectNameBytes)
	errSubjectMember = message.New("A tag cannot be named \"member\", because that name is reserved. Send the member in its own field.")
	errSubjectValue  = message.New("A tag's value must be 1 to %d bytes of UTF-8 text, without control characters.", MaxSubjectValueBytes)
	errSubjectTwice  = message.New("The same tag is given twice. Send it only once.")
	errSubjectCount  = message.New("A call can have at most %d tags (subjects). Remove one.", MaxSubjects)
)

// CheckSubjectName returns an error unless name is a valid name for a subject. It accepts the reserved SubjectMember.
func CheckSubjectName[T ~string | ~[]byte](name T) error {
	if len(name) == 0 || len(name) > MaxSubjectNameBytes {
		return errSubjectName
	}
	for i := range len(name) {
		if c := name[i]; c-'a' >= 26 && c-'0' >= 10 && c != '_' {
			return errSubjectName
		}
	}
	return nil
}

// CheckSubjectValue returns an error if a subject's value is empty, too long, not UTF-8, or has a control character.
func CheckSubjectValue(value []byte) error {
	if len(value) == 0 || len(value) > MaxSubjectValueBytes {
		return errSubjectValue
	}
	for i, c := range value {
		if c < ' ' || c > '~' {
			if rest := value[i:]; !utf8.Valid(rest) || bytes.ContainsFunc(rest, unicode.IsControl) {
				return errSubjectValue
			}
			break
		}
	}
	return nil
}

func checkSubject(name, value []byte) error {
	if err := CheckSubjectName(name); err != nil {
		return err
	}
	if string(name) == SubjectMember {
		return errSubjectMember
	}
	return CheckSubjectValue(value)
}

// CheckSubjectFilter returns an error unless a query's filter by subject is a valid "name:value". The empty text means
// no filter, and is valid.
func CheckSubjectFilter(pair string) error {
	name, value, whole := strings.Cut(pair, ":")
	if pair == "" {
		return nil
	}
	if !whole {
		return Invalid("subject", "The tag filter needs a name and a value, such as end_user:u-17.")
	}
	if name == SubjectMember {
		return Invalid("subject", "The tag filter cannot select members. Use the member filter.")
	}
	if err := checkSubject([]byte(name), []byte(value)); err != nil {
		return Invalid("subject", "%v", err)
	}
	return nil
}

// IsEndUserAddress reports whether a subject, given as "name:value", is an end user's email address. It allocates
// nothing.
func IsEndUserAddress(subject string) bool {
	value, isEndUser := strings.CutPrefix(subject, EndUserPrefix)
	_, domain, _ := strings.Cut(value, "@")
	return isEndUser && strings.Contains(domain, ".")
}

// FoldedSubject normalizes a subject, given as "name:value", for comparison. It lowercases a member's name and an end
// user's email address, and returns any other subject unchanged.
func FoldedSubject(subject string) string {
	if IsEndUserAddress(subject) {
		return FoldAddress(subject)
	}
	return NormalSubject(subject)
}

// FoldedValue normalizes a subject's value as FoldedSubject does, and returns the value without the subject's name.
func FoldedValue(name, value string) string { return FoldedSubject(name + ":" + value)[len(name)+1:] }

// FoldAddress returns an end user's email address in lower case.
func FoldAddress(address string) string {
	if !strings.ContainsFunc(address, func(letter rune) bool { return unicode.ToLower(letter) != letter }) {
		return address
	}
	lower := []byte(address)
	LowerAddressInPlace(lower)
	return string(lower)
}

// LowerAddressInPlace lowercases an end user's email address in place. Unlike fsm.Machine.SpellEndUser, it does not
// look for a spelling with capital letters that an account has already stored.
func LowerAddressInPlace(subject []byte) {
	for i := 0; i < len(subject); {
		letter, size := utf8.DecodeRune(subject[i:])
		if lower := unicode.ToLower(letter); lower != letter && CapitalOf(lower) == letter {
			utf8.EncodeRune(subject[i:], lower)
		}
		i += size
	}
}

// CapitalOf returns a letter in upper case, or unchanged if its upper case has a different length in UTF-8. Keeping the
// length lets callers change the case of an email address in place.
func CapitalOf(letter rune) rune {
	if capital := unicode.ToUpper(letter); utf8.RuneLen(capital) == utf8.RuneLen(letter) {
		return capital
	}
	return letter
}
