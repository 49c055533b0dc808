package policy

import (
	"fmt"
	"slices"
	"strings"
	"unsafe"

	"github.com/bursar-dev/bursar/internal/modelname"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// MaxGlobs bounds the patterns of one list with a star that is not at the end, because these are
// tried one by one.
const MaxGlobs = 64

// Names is a list of names and patterns. The zero value has none.
type Names struct {
	exact    map[string]struct{}
	prefixes []string // of patterns whose only star is at the end, sorted; none begins with another
	globs    []string // the other patterns
}

// NewNames compiles a list.
func NewNames(list []string) Names { return newNames(list, false) }

func newNames(list []string, keepCase bool) (n Names) {
	for _, x := range list {
		if !keepCase {
			x = Fold(x)
		}
		switch star := strings.IndexByte(x, '*'); {
		case star < 0:
			if n.exact == nil {
				n.exact = make(map[string]struct{}, len(list))
			}
			n.exact[x] = struct{}{}
		case strings.Trim(x[star:], "*") == "":
			n.prefixes = append(n.prefixes, x[:star])
		default:
			n.globs = append(n.globs, x)
		}
	}
	sorting.Strings(n.prefixes)
	kept := n.prefixes[:0]
	for _, p := range n.prefixes {
		if len(kept) == 0 || !strings.HasPrefix(p, kept[len(kept)-1]) {
			kept = append(kept, p)
		}
	}
	n.prefixes = kept
	return n
}

// Empty reports whether the list has no name.
func (n *Names) Empty() bool { return len(n.exact)+len(n.prefixes)+len(n.globs) == 0 }

// Has reports whether a folded name is in the list. It allocates nothing.
func (n *Names) Has(name string) bool {
	if _, ok := n.exact[name]; ok {
		return true
	}
	// A prefix sorts before the names that begin with it. Anything in between would begin with the
	// prefix, too, so there is nothing.
	at, found := slices.BinarySearch(n.prefixes, name)
	if found || at > 0 && strings.HasPrefix(name, n.prefixes[at-1]) {
		return true
	}
	for _, g := range n.globs {
		if modelname.MatchCase(g, name) { // both are folded, or neither
			return true
		}
	}
	return false
}

// hasFolded is Has for a name that may have capitals. It allocates nothing.
func (n *Names) hasFolded(name string) bool {
	var room [256]byte
	folded := FoldInto(room[:0], unsafe.Slice(unsafe.StringData(name), len(name)))
	return n.Has(unsafe.String(unsafe.SliceData(folded), len(folded)))
}

// Fold returns a name with ASCII letters in lower case, which is how names are compared.
func Fold(name string) string { return modelname.Fold(name) }

// FoldInto appends a folded name to b. It allocates nothing if b has room.
func FoldInto(b, name []byte) []byte {
	for _, c := range name {
		if c >= 'A' && c <= 'Z' {
			c += 'a' - 'A'
		}
		b = append(b, c)
	}
	return b
}

// CheckNames returns what is wrong with a list, and the index of the item; −1 is the list as a
// whole. wrong is empty if the list is valid.
func CheckNames(list []string) (at int, wrong string) {
	globs := 0
	for i, x := range list {
		if strings.TrimSpace(x) != x || x == "" {
			return i, fmt.Sprintf("The name %q is empty or has spaces around it. Remove the spaces, or the whole entry.", x)
		}
		if star := strings.IndexByte(x, '*'); star >= 0 && strings.Trim(x[star:], "*") != "" {
			globs++
		}
	}
	if globs > MaxGlobs {
		return -1, fmt.Sprintf("The list has %d patterns with a star before their end. Keep at most %d, or use patterns that end with the star.", globs, MaxGlobs)
	}
	return 0, ""
}
