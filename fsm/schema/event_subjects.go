package schema

import (
	"bytes"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
	"unsafe"

	"github.com/bursar-dev/bursar/internal/message"
)

// Limits of a call's subjects.
const (
	MaxSubjects          = 8
	MaxSubjectNameBytes  = 32
	MaxSubjectValueBytes = 256
)

// SubjectMember is the built-in subject. Its value is the call's member, so Subjects never has it.
const SubjectMember = "member"

// Subjects are the end user, the session and the tags of a call, in one canonical form: ascending by
// name, each as name, colon, value, newline.
//
//	end_user:u-17\nsession:s-9\n
//
// A name has no colon and a value no newline, so equal subjects have equal bytes. Reading allocates
// nothing. Only With changes the bytes.
type Subjects []byte

// What may be wrong with a subject. Each is a *message.Text, which callers nest as a whole sentence.
var (
	errSubjectName   = message.New("A tag's name must have 1 to %d characters, using only a to z, digits and underscores.", MaxSubjectNameBytes)
	errSubjectMember = message.New("A tag cannot be named \"member\", because that name is reserved. Send the member in its own field.")
	errSubjectValue  = message.New("A tag's value must be 1 to %d bytes of UTF-8 text, without control characters.", MaxSubjectValueBytes)
	errSubjectTwice  = message.New("The same tag is given twice. Send it only once.")
	errSubjectCount  = message.New("A call can have at most %d tags (subjects). Remove one.", MaxSubjects)
)

// CheckSubjectName returns what is wrong with the name of a subject, or nil. It accepts SubjectMember.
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

// CheckSubjectValue returns what is wrong with the value of a subject, or nil.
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

// With returns s and one more subject, in the memory of s as append does. After an error s is unchanged.
func (s Subjects) With(name, value []byte) (Subjects, error) {
	if err := checkSubject(name, value); err != nil {
		return s, err
	}
	at, n := 0, 0
	for other, its := range s.All() {
		switch bytes.Compare(other, name) {
		case 0:
			return s, errSubjectTwice
		case -1:
			at += len(other) + len(its) + 2
		}
		n++
	}
	if n >= MaxSubjects {
		return s, errSubjectCount
	}
	size := len(name) + len(value) + 2
	s = slices.Grow(s, size)[:len(s)+size]
	copy(s[at+size:], s[at:])
	_ = append(append(append(append(s[:at], name...), ':'), value...), '\n')
	return s, nil
}

// NewSubjects packs values by their names. The error is an *Error about the field subjects.NAME.
func NewSubjects(values map[string]string) (s Subjects, err error) {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if s, err = s.With([]byte(name), []byte(values[name])); err != nil {
			return nil, Invalid(fmt.Sprintf("subjects.%.64s", name), "%v", err)
		}
	}
	return s, nil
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

// All yields each name and its value, ascending by name.
func (s Subjects) All() iter.Seq2[[]byte, []byte] {
	return func(yield func(name, value []byte) bool) {
		for pair := range s.Pairs() {
			if colon := bytes.IndexByte(pair, ':'); colon < 0 || !yield(pair[:colon], pair[colon+1:]) {
				return
			}
		}
	}
}

// Pair returns "name:value" for a name, or nil.
func (s Subjects) Pair(name string) []byte {
	for pair := range s.Pairs() {
		if len(pair) > len(name) && pair[len(name)] == ':' && string(pair[:len(name)]) == name {
			return pair
		}
	}
	return nil
}

// Get returns the value for a name, or nil.
func (s Subjects) Get(name string) []byte {
	if pair := s.Pair(name); pair != nil {
		return pair[len(name)+1:]
	}
	return nil
}

// Map returns the values by their names; nil if there are none.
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

// Valid reports whether s is in the canonical form and within the limits.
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
	return size == len(s) && n <= MaxSubjects
}

// Has reports whether s has a subject, given as "name:value".
func (s Subjects) Has(pair string) bool {
	name, _, _ := strings.Cut(pair, ":")
	return pair != "" && string(s.Pair(name)) == pair
}

// CheckSubjectFilter returns what is wrong with the "name:value" that a query has in its field subject,
// or nil. The empty text is no filter.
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

// subjectsIn returns the subjects that a text has, in its memory. They have no spare capacity, so With
// copies them.
func subjectsIn(text string) Subjects { return unsafe.Slice(unsafe.StringData(text), len(text)) }

// SubjectProvider is the subject under which gateways name the provider of a call, if providers have budgets.
const SubjectProvider = "bursar_provider"

// SubjectWouldRefuse is the tag of a ledger line that an observed budget had no room for. Its value is that budget's
// entity. Only the state machine sets it, and it does not count towards MaxSubjects.
const SubjectWouldRefuse = "would_refuse"

// FoldedValue is FoldedSubject for a value by itself.
func FoldedValue(name, value string) string { return FoldedSubject(name + ":" + value)[len(name)+1:] }

// SubjectEndUser is the subject that names a call's end user.
const SubjectEndUser = "end_user"

const EndUserPrefix = SubjectEndUser + ":"

// IsEndUserAddress reports whether a subject, given as "name:value", is an end user's email address. It allocates nothing.
func IsEndUserAddress(subject string) bool {
	value, isEndUser := strings.CutPrefix(subject, EndUserPrefix)
	_, domain, _ := strings.Cut(value, "@")
	return isEndUser && strings.Contains(domain, ".")
}

// FoldedSubject returns a subject, given as "name:value", in the form that all its spellings share.
func FoldedSubject(subject string) string {
	if IsEndUserAddress(subject) {
		return FoldAddress(subject)
	}
	return NormalSubject(subject)
}

// LowerEndUser is SpellEndUser for an account without capitalized end users.
func LowerEndUser(subject []byte) {
	for i := 0; i < len(subject); {
		letter, size := utf8.DecodeRune(subject[i:])
		if lower := unicode.ToLower(letter); lower != letter && CapitalOf(lower) == letter {
			utf8.EncodeRune(subject[i:], lower)
		}
		i += size
	}
}

// CapitalOf returns the capital of a letter, or else the letter. A capital of another length in UTF-8 does not count,
// because an address is spelled in place.
func CapitalOf(letter rune) rune {
	if capital := unicode.ToUpper(letter); utf8.RuneLen(capital) == utf8.RuneLen(letter) {
		return capital
	}
	return letter
}

// FoldAddress returns an end user's address in lower case.
func FoldAddress(address string) string {
	if !strings.ContainsFunc(address, func(letter rune) bool { return unicode.ToLower(letter) != letter }) {
		return address
	}
	lower := []byte(address)
	LowerEndUser(lower)
	return string(lower)
}
