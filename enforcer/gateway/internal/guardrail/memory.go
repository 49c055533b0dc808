package guardrail

import (
	"sync"

	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
)

// The hazard: an account chooses its guardrail's service, and the gateway's memory is every account's. A verdict can be
// far larger than its request, and a mask is applied to every copy of its text. So each step from a verdict to the
// masked body is counted in the account's share before it allocates.

// maskCopies is how often a masked text is in memory: by itself, as edits, and in the body while that grows and is copied.
const maskCopies = 5

// maskMemory covers the verdicts and masks of one body, or of one part of a stream. It is safe for concurrent use.
type maskMemory struct {
	mu    sync.Mutex
	lease *bodies.Lease
}

func (m *maskMemory) grow(bytes int64) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.lease.Grow(bytes)
}

// maskedBytes returns what applying the masks to the texts allocates at most.
func (f *findings) maskedBytes(g *Guardrail, texts []*text) (total int64) {
	if f.blocked || g.Mode == ModeObserve {
		return 0
	}
	sizes := make(map[subject]int64, len(f.masks))
	for of, edits := range f.masks {
		size := int64(len(of.text))
		for _, e := range edits {
			size += editBytes + escapedBytes(e.with)
		}
		sizes[of] = size
	}
	for _, t := range texts {
		total += maskCopies * sizes[g.subject(t)]
	}
	return total
}

// escapedBytes returns the length of a text in a tool's arguments, where it is escaped twice.
func escapedBytes(text string) (n int64) {
	for _, c := range []byte(text) {
		switch {
		case c == '"', c == '\\', c == '\n':
			n += int64(len(`\\\"`))
		case c < ' ':
			n += int64(len(`\\u0000`))
		default:
			n++
		}
	}
	return n
}
