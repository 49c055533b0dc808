package fsm

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/bursar-dev/bursar/fsm/lease"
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
	MaxClockSkew = clockSlack * time.Millisecond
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
func ValidID[T ~string | ~[]byte](id T) bool { return idFault(string(id)) == "" }

// idFault says what is wrong with an id and how to mend it, or "".
func idFault(id string) string {
	switch {
	case id == "":
		return fmt.Sprintf("is empty; give an id of 1 to %d bytes", MaxIDBytes)
	case len(id) > MaxIDBytes:
		return fmt.Sprintf("is %d bytes long; shorten it to at most %d", len(id), MaxIDBytes)
	case id == "." || id == "..":
		return fmt.Sprintf("is %q, which a URL path cannot carry; add a letter or a digit", id)
	}
	for i, r := range id {
		if r >= '0' && r <= '9' || r >= 'A' && r <= 'Z' || r >= 'a' && r <= 'z' || strings.ContainsRune(idMarks, r) && r != utf8.RuneError {
			continue
		}
		return fmt.Sprintf("has %q at byte %d; use only ASCII letters, digits and %s", r, i, idMarks)
	}
	return ""
}

// nameFault says what is wrong with a display name, or "". An empty name is fine.
func nameFault(name string) string {
	if len(name) > MaxNameBytes {
		return fmt.Sprintf("is %d bytes long; shorten it to at most %d", len(name), MaxNameBytes)
	}
	return textFault(name)
}

// textFault says what is wrong with a text that people read, or "".
func textFault(s string) string {
	if !utf8.ValidString(s) {
		return "is not UTF-8; send it as UTF-8"
	}
	for i, r := range s {
		if r < 0x20 || r >= 0x7f && r < 0xa0 {
			return fmt.Sprintf("has the control character %q at byte %d; remove it", r, i)
		}
	}
	return ""
}

// faults collects the errors in a request, field by field. The zero value is ready.
type faults struct {
	fields []FieldError
	more   int // faults that were not kept, because there were too many
}

// maxFieldErrors bounds the errors in one answer. A caller with more of them is helped by the first
// ones.
const maxFieldErrors = 50

func (f *faults) add(field, format string, args ...any) {
	if len(f.fields) == maxFieldErrors {
		f.more++
		return
	}
	f.fields = append(f.fields, FieldError{Field: field, Message: fmt.Sprintf(format, args...)})
}

// err returns the rejection, or nil if nothing was wrong.
func (f *faults) err() *Error {
	if len(f.fields) == 0 {
		return nil
	}
	e := &Error{Code: CodeInvalid, Fields: f.fields, Message: f.fields[0].Field + ": " + f.fields[0].Message}
	if n := len(f.fields) - 1 + f.more; n > 0 {
		e.Message += fmt.Sprintf(" (and %d more)", n)
	}
	return e
}

// check adds a fault to field, unless fault is "".
func (f *faults) check(field, fault string) {
	if fault != "" {
		f.add(field, "%s", fault)
	}
}

func (f *faults) id(field, id string)     { f.check(field, idFault(id)) }
func (f *faults) name(field, name string) { f.check(field, nameFault(name)) }

// size checks the number of items of a bulk write.
func (f *faults) size(field string, n int) {
	if n < 1 || n > MaxBulk {
		f.add(field, "has %d items; send 1 to %d at a time", n, MaxBulk)
	}
}

// repeats adds a fault for every id that an earlier item of a bulk write has, too.
func (f *faults) repeats(list string, n int, id func(int) string) {
	seen := make(map[string]int, n)
	for i := range n {
		if first, ok := seen[id(i)]; ok {
			f.add(item(list, i)+".id", "is %q, as in %s; send each once", id(i), item(list, first))
			continue
		}
		seen[id(i)] = i
	}
}

func (f *faults) metadata(field string, m map[string]string) {
	if len(m) > MaxMetadataPairs {
		f.add(field, "has %d entries; keep at most %d", len(m), MaxMetadataPairs)
		return
	}
	total := 0
	for _, k := range slices.Sorted(maps.Keys(m)) {
		total += len(k) + len(m[k])
		switch fault := cmp.Or(textFault(k), textFault(m[k])); {
		case k == "":
			f.add(field, "has an empty key; name it")
		case fault != "":
			f.add(field, "entry %q %s", k, fault)
		}
	}
	if total > MaxMetadataBytes {
		f.add(field, "is %d bytes of keys and values; keep at most %d", total, MaxMetadataBytes)
	}
}

// item returns the name of a list's item in an error, such as entities[3].
func item(list string, i int) string { return fmt.Sprintf("%s[%d]", list, i) }

// below returns the name of a field below prefix, which may be empty.
func below(prefix, field string) string {
	if prefix == "" {
		return field
	}
	return prefix + "." + field
}
