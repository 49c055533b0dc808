package schema

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/internal/message"
)

// Limits of the domain. Each is enforced where a command is validated, so no replica ever holds
// more.
const (
	MaxAmount          = lease.MaxAmount        // 10^18, the largest amount of one request
	MaxDepth           = 32                     // levels of a tree, the root being the first
	MaxIDBytes         = 128                    // of an id that a caller chooses
	MaxNameBytes       = 256                    // a display name
	MaxMetadataPairs   = 32                     // entries of a metadata map
	MaxMetadataBytes   = 4 << 10                // keys and values of a metadata map, together
	MaxScope           = 8                      // ids in an assignment's scope
	MaxThresholds      = 16                     // alert thresholds of an assignment
	MaxParents         = 64                     // that an entity type may list
	MaxEntityTypes     = 1_000                  // in the whole cluster
	MaxCapabilities    = 1_000                  // in the whole cluster
	MaxBulk            = 1_000                  // items in one bulk write
	MaxWrittenBudgets  = 1_000                  // of one spender, without those of defaults and policies; stored ones may be more
	MaxCallEntities    = 16                     // that one call may name
	MaxCallUsage       = 32                     // that one call may carry
	MaxCallAssignments = 512                    // that one call may charge
	MaxHoldBudgets     = 3 * MaxCallAssignments // that one reservation may hold once it has grown
	MaxAgentBytes      = 256                    // of a program's name in the audit trail
	MaxRefusalBytes    = 512                    // why something was refused, in the audit trail
	MaxDetailBytes     = 4 << 10                // a Note's document
	MaxCommandBytes    = 16 << 20               // one encoded command
	DefaultShares      = 5                      // S of LEASES.md: birth slices are limit/2S
)

// Times of the domain.
const (
	// DefaultMaxStaleness is how long a node may decide without hearing a leader. It is part of the
	// replicated settings, because it determines what a removed node may still give out.
	DefaultMaxStaleness = 10 * time.Second
	// MaxClockSkew is how far the clocks of two nodes may differ.
	MaxClockSkew = ClockSlack * time.Millisecond
	// MaxFuture bounds how far an event's time may lie ahead of the node's clock.
	MaxFuture = 5 * time.Minute
	// MaxPast bounds how far back an event's time may lie.
	MaxPast = 400 * 24 * time.Hour
	// MinReserveTTL and MaxReserveTTL bound a reservation's life.
	MinReserveTTL = time.Second
	MaxReserveTTL = 48 * time.Hour
	// MaxLeasedTTL bounds the life of a reservation that is no row. Only replay.NoRows leaves such long ones.
	MaxLeasedTTL = time.Hour
)

// idMarks are the characters that an id may have besides ASCII letters and digits. So e-mail
// addresses, host names, model names with a tag, and the subjects of identity providers
// ("auth0|5f7c") are ids. A slash, a comma, a space or a quote is not allowed, because ids stand in
// URL paths, in comma-separated queries and in CSV files. Other characters are not allowed, because
// two different ids could look alike.
const idMarks = "._-:@+~=|'"

// ValidID reports whether id may name an entity, an account, a type, a capability or
// anything else a caller names: 1 to MaxIDBytes ASCII letters, digits and any of . _ - : @ + ~ = | ',
// and neither "." nor "..", which a URL path cannot carry. Case matters.
func ValidID[T ~string | ~[]byte](id T) bool {
	isPathStep := string(id) == "." || string(id) == ".."
	return len(id) > 0 && len(id) <= MaxIDBytes && !isPathStep && firstNonIDByte(id) < 0
}

// firstNonIDByte returns the offset of the first character that no id may have, or -1.
func firstNonIDByte[T ~string | ~[]byte](id T) int {
	for i := range len(id) {
		c := id[i]
		isLetter := c >= 'A' && c <= 'Z' || c >= 'a' && c <= 'z'
		isDigit := c >= '0' && c <= '9'
		if !isLetter && !isDigit && strings.IndexByte(idMarks, c) < 0 {
			return i
		}
	}
	return -1
}

// IDFault says what is wrong with an id, or returns nil. noun is what people call it, such as "parent's ID".
func IDFault(noun, id string) *message.Text {
	switch {
	case id == "":
		return message.New("The %[2]s is missing. Enter 1 to %[1]d characters.", MaxIDBytes, noun)
	case len(id) > MaxIDBytes:
		return message.New("The %[3]s has %[1]d bytes. Shorten it to at most %[2]d.", len(id), MaxIDBytes, noun)
	case id == "." || id == "..":
		return message.New("The %[2]s cannot be %[1]q. Add a letter or a digit.", id, noun)
	}
	at := firstNonIDByte(id)
	if at < 0 {
		return nil
	}
	wrong, _ := utf8.DecodeRuneInString(id[at:])
	return message.New("The %[4]s %[5]q cannot contain %[1]q. Use only letters (A to Z, a to z), digits and these symbols: %[3]s", wrong, at, idMarks, noun, id)
}

// lengthFault says that a text is too long, or returns nil.
func lengthFault(noun, text string, maxBytes int) *message.Text {
	if len(text) <= maxBytes {
		return nil
	}
	return message.New("The %[3]s has %[1]d bytes. Shorten it to at most %[2]d.", len(text), maxBytes, noun)
}

// NameFault says what is wrong with a display name, or returns nil. An empty name is fine.
func NameFault(noun, name string) *message.Text {
	return cmp.Or(lengthFault(noun, name, MaxNameBytes), TextFault(noun, name))
}

// TextFault says what is wrong with a text that people read, or returns nil.
func TextFault(noun, s string) *message.Text {
	if !utf8.ValidString(s) {
		return message.New("The %s is not valid UTF-8. Send it as UTF-8.", noun)
	}
	for i, r := range s {
		if unicode.IsControl(r) {
			return message.New("The %[3]s contains the control character %[1]q. Remove it.", r, i, noun)
		}
	}
	return nil
}

// Faults collects the errors in a request, field by field. The zero value is ready.
type Faults struct {
	fields []FieldError
	more   int // faults that were not kept, because there were too many
}

// MaxFieldErrors bounds the errors in one answer. A caller with more of them is helped by the first
// ones.
const MaxFieldErrors = 50

// Add says what is wrong with a field, and how to correct it.
func (f *Faults) Add(field, format string, args ...any) {
	if len(f.fields) == MaxFieldErrors {
		f.more++
		return
	}
	text := message.New(format, args...)
	f.fields = append(f.fields, FieldError{Field: field, Message: text.Error(), Text: text})
}

// Err returns the rejection, or nil if nothing was wrong.
func (f *Faults) Err() *Error {
	if len(f.fields) == 0 {
		return nil
	}
	var e *Error
	first := f.fields[0] // its name is an argument for the former words alone
	switch others := len(f.fields) - 1 + f.more; others {
	case 0:
		e = Refusal(CodeInvalid, "%[2]s", first.Field, first.Text)
	case 1:
		e = Refusal(CodeInvalid, "%[2]s There is 1 more error.", first.Field, first.Text, others)
	default:
		e = Refusal(CodeInvalid, "%[2]s There are %[3]d more errors.", first.Field, first.Text, others)
	}
	e.Fields = f.fields
	return e
}

// Check adds a fault to field, unless fault is nil.
func (f *Faults) Check(field string, fault *message.Text) {
	if fault != nil {
		f.Add(field, "%s", fault)
	}
}

// ID checks an id. noun is what people call it, such as "channel's ID".
func (f *Faults) ID(field, noun, id string) { f.Check(field, IDFault(noun, id)) }

// Name checks a display name.
func (f *Faults) Name(field, noun, name string) { f.Check(field, NameFault(noun, name)) }

// Text checks a text that people read.
func (f *Faults) Text(field, noun, text string, maxBytes int) {
	f.Check(field, lengthFault(noun, text, maxBytes))
	f.Check(field, TextFault(noun, text))
}

// Size checks the number of items of a bulk write.
func (f *Faults) Size(field string, n int) {
	if n < 1 || n > MaxBulk {
		f.Add(field, "The list has %d items. Send 1 to %d at a time.", n, MaxBulk)
	}
}

// Repeats adds a fault for every id that an earlier item of a bulk write has, too.
func (f *Faults) Repeats(list string, n int, id func(int) string) {
	seen := make(map[string]int, n)
	for i := range n {
		if first, ok := seen[id(i)]; ok {
			f.Add(ItemField(list, i)+".id", "The ID %[1]q is already used by item %[3]d of the list. Remove one of the two items.", id(i), ItemField(list, first), first+1)
			continue
		}
		seen[id(i)] = i
	}
}

func (f *Faults) Metadata(field string, m map[string]string) {
	if len(m) > MaxMetadataPairs {
		f.Add(field, "The metadata has %d entries. Keep at most %d.", len(m), MaxMetadataPairs)
		return
	}
	total := 0
	for _, k := range slices.Sorted(maps.Keys(m)) {
		total += len(k) + len(m[k])
		switch fault := cmp.Or(TextFault("key", k), TextFault("value", m[k])); {
		case k == "":
			f.Add(field, "A metadata entry has an empty key. Give it a key, or remove it.")
		case fault != nil:
			f.Add(field, "The metadata entry %q cannot be stored. %s", k, fault)
		}
	}
	if total > MaxMetadataBytes {
		f.Add(field, "The metadata has %d bytes of keys and values. Keep at most %d.", total, MaxMetadataBytes)
	}
}

// ItemField returns the name of a list's item in an error, such as entities[3].
func ItemField(list string, i int) string { return fmt.Sprintf("%s[%d]", list, i) }

// FieldBelow returns the name of a field below prefix, which may be empty.
func FieldBelow(prefix, field string) string {
	if prefix == "" {
		return field
	}
	return prefix + "." + field
}

// ClockSlack is how far the clocks of two nodes may differ, in milliseconds, for everything that is
// promised about periods to hold. A period that has ended by the leader's clock may be another
// node's present period for that long. All replicas must use the same value.
const ClockSlack = 5_000

// MaxCommandTime is the latest time that a command may carry, in Unix milliseconds: the end of
// the year 9999, as in RFC 3339. It keeps sums of times far from overflow.
const MaxCommandTime = int64(253402300799999)
