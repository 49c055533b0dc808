package schema

import (
	"cmp"
	"fmt"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// The limits on the sizes of requests and resources. Commands are validated against these limits, so no replica stores
// more than they allow.
const (
	MaxAmount          = lease.MaxAmount        // the largest amount in one request, 10^18
	MaxDepth           = 32                     // the most levels of an entity tree, counting the root
	MaxIDBytes         = 128                    // the longest ID that a caller may choose
	MaxNameBytes       = 256                    // the longest display name
	MaxMetadataPairs   = 32                     // the most entries in a metadata map
	MaxMetadataBytes   = 4 << 10                // the total size of a metadata map's keys and values
	MaxScope           = 8                      // the most entity IDs in an assignment's scope
	MaxThresholds      = 16                     // the most alert thresholds of one assignment
	MaxParents         = 64                     // the most parent types that an entity type may list
	MaxEntityTypes     = 1_000                  // the most entity types in the cluster
	MaxCapabilities    = 1_000                  // the most capabilities in the cluster
	MaxBulk            = 1_000                  // the most items in one bulk write
	MaxCallEntities    = 16                     // the most entities that one call may name
	MaxCallUsage       = 32                     // the most usage amounts that one call may report
	MaxCallAssignments = 512                    // the most assignments that one call may charge
	MaxHoldBudgets     = 3 * MaxCallAssignments // the most budgets in one reservation after it has grown
	MaxAgentBytes      = 256                    // the longest user agent in an audit entry
	MaxRefusalBytes    = 512                    // the longest reason for a refusal in an audit entry
	MaxDetailBytes     = 4 << 10                // the largest document attached to a note in the audit trail
	MaxCommandBytes    = 16 << 20               // the largest encoded command

	// MaxWrittenBudgets is the most budgets that users may create for one entity, or for one value of a tag. Budgets
	// that defaults and policies generate do not count. Imported or already stored data may exceed this limit.
	MaxWrittenBudgets = 1_000
	// DefaultShares is the default of Settings.Shares, the number of nodes that the cluster assumes when it computes
	// the size of a lease. The setting does not follow the cluster's real size.
	DefaultShares = 5
)

// The limits on times and durations.
const (
	// DefaultMaxStaleness is how long a node may decide calls without hearing from a leader, by default. The setting is
	// replicated, because it determines how long a removed node may go on spending its leases.
	DefaultMaxStaleness = 10 * time.Second
	// MaxClockSkew is how far the clocks of two nodes may differ.
	MaxClockSkew = ClockSlackMS * time.Millisecond
	// MaxFuture bounds how far an event's time may lie ahead of the node's clock.
	MaxFuture = 5 * time.Minute
	// MaxPast bounds how far in the past an event's time may lie.
	MaxPast = 400 * 24 * time.Hour
	// MinReserveTTL and MaxReserveTTL bound the time to live of a reservation.
	MinReserveTTL = time.Second
	MaxReserveTTL = 48 * time.Hour
	// MaxLeasedTTL is the longest time to live that any release has allowed for a reservation that is not replicated.
	// Recovery from lost data assumes this bound. New reservations of that kind have the lower bound MaxLocalTTL.
	MaxLeasedTTL = time.Hour
)

// ClockSlackMS is how many milliseconds the clocks of two nodes may differ without breaking the guarantees about budget
// periods. A period that has ended by the leader's clock may still be current on another node for that long. All
// replicas must use the same value.
const ClockSlackMS = 5_000

// MaxCommandTime is the latest time that a command may carry, in Unix milliseconds. It is the end of the year 9999, as
// in RFC 3339, which keeps sums of times far from overflow.
const MaxCommandTime = int64(253402300799999)

// idMarks are the characters that an ID may contain besides ASCII letters and digits. They make e-mail addresses, host
// names, tagged model names and the subjects of identity providers ("auth0|5f7c") valid IDs. Slashes, commas, spaces
// and double quotes are excluded, because IDs appear in URL paths, comma-separated queries and CSV files. Other
// characters are excluded because two different IDs could look alike.
const idMarks = "._-:@+~=|'"

// ValidID reports whether a caller may use id to name a resource, such as an entity or an account. A valid ID has 1 to
// MaxIDBytes ASCII letters, digits and any of . _ - : @ + ~ = | ', and is neither "." nor "..", which a URL path cannot
// carry. IDs are case-sensitive.
func ValidID[T ~string | ~[]byte](id T) bool {
	isPathStep := string(id) == "." || string(id) == ".."
	return len(id) > 0 && len(id) <= MaxIDBytes && !isPathStep && firstNonIDByte(id) < 0
}

// firstNonIDByte returns the offset of the first byte that is not allowed in an ID, or -1 if all bytes are allowed.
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

// IDFault returns a message that says why an ID is invalid, or nil if the ID is valid. noun names the ID in the
// message, as in "parent's ID".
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

// lengthFault returns an error message if text is longer than maxBytes, and nil otherwise.
func lengthFault(noun, text string, maxBytes int) *message.Text {
	if len(text) <= maxBytes {
		return nil
	}
	return message.New("The %[3]s has %[1]d bytes. Shorten it to at most %[2]d.", len(text), maxBytes, noun)
}

// NameFault returns a message that says why a display name is invalid, or nil. An empty name is valid.
func NameFault(noun, name string) *message.Text {
	return cmp.Or(lengthFault(noun, name, MaxNameBytes), TextFault(noun, name))
}

// TextFault returns an error message if a text is not valid UTF-8 or contains a control character, and nil otherwise.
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

// MaxFieldErrors is the most field errors that one rejection lists. Further errors are only counted.
const MaxFieldErrors = 50

// Faults collects the validation errors of a request, field by field. The zero value is ready to use.
type Faults struct {
	fields []FieldError
	// more counts the errors that were dropped because the list already had MaxFieldErrors of them.
	more int
}

// Add records a validation error for a field. The message should say what is wrong and how to correct it.
func (f *Faults) Add(field, format string, args ...any) {
	if len(f.fields) == MaxFieldErrors {
		f.more++
		return
	}
	text := message.New(format, args...)
	f.fields = append(f.fields, FieldError{Field: field, Message: text.Error(), Text: text})
}

// Err returns a rejection that lists the recorded validation errors, or nil if there are none.
func (f *Faults) Err() *Error {
	if len(f.fields) == 0 {
		return nil
	}
	var e *Error
	// The formats below do not print first.Field. It is passed because the wording of old releases prints it.
	first := f.fields[0]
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

// Check records fault as a validation error for a field, unless fault is nil.
func (f *Faults) Check(field string, fault *message.Text) {
	if fault != nil {
		f.Add(field, "%s", fault)
	}
}

// ID records a validation error if id is not a valid ID. noun names the ID in the message, as in "channel's ID".
func (f *Faults) ID(field, noun, id string) { f.Check(field, IDFault(noun, id)) }

// Name records a validation error if a display name is too long or contains invalid characters.
func (f *Faults) Name(field, noun, name string) { f.Check(field, NameFault(noun, name)) }

// Text records a validation error if a text is longer than maxBytes or contains invalid characters.
func (f *Faults) Text(field, noun, text string, maxBytes int) {
	f.Check(field, lengthFault(noun, text, maxBytes))
	f.Check(field, TextFault(noun, text))
}

// BulkSize records a validation error unless a bulk write has between 1 and MaxBulk items.
func (f *Faults) BulkSize(field string, n int) {
	if n < 1 || n > MaxBulk {
		f.Add(field, "The list has %d items. Send 1 to %d at a time.", n, MaxBulk)
	}
}

// Repeats records a validation error for each item of a bulk write that repeats the ID of an earlier item.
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

// Metadata records a validation error if a metadata map is too large, or has an empty key or invalid characters.
func (f *Faults) Metadata(field string, m map[string]string) {
	if len(m) > MaxMetadataPairs {
		f.Add(field, "The metadata has %d entries. Keep at most %d.", len(m), MaxMetadataPairs)
		return
	}
	total := 0
	for _, k := range sorting.Keys(m) {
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

// ItemField returns the name by which a validation error refers to an item of a list, such as entities[3].
func ItemField(list string, i int) string { return fmt.Sprintf("%s[%d]", list, i) }

// FieldBelow returns the dotted name of a nested field, such as cadence.every. An empty prefix adds nothing.
func FieldBelow(prefix, field string) string {
	if prefix == "" {
		return field
	}
	return prefix + "." + field
}
