package fsm

import (
	"fmt"
	"runtime/debug"
	"sync"

	"github.com/bursar-dev/bursar/fsm/period"
)

// An entry that never ends, or panics, does so on every replica and after every restart, and it holds the state's
// lock. So this file says how far the machine is without that lock. Nothing replicated depends on it.

// published is the state after the latest run of entries.
type published struct {
	index     uint64
	zoneRules period.Rules
}

// publish is called before the state's lock is released, so no View is ahead of it.
func (m *Machine) publish() {
	m.published.Store(&published{index: m.s.index, zoneRules: m.s.zoneRules()})
}

// Applied returns the index and term of the last entry applied. It waits for a running entry, so a node at which one is
// stuck sends no heartbeat, and the others go on without it.
func (m *Machine) Applied() (index, term uint64) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.s.index, m.s.term
}

// Observed returns the last index that the observer has taken in, which is what the node decides by. It waits for a
// running entry, as Applied does.
func (m *Machine) Observed() uint64 {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.told.Load()
}

// AppliedSoFar is the index of Applied without the wait.
func (m *Machine) AppliedSoFar() uint64 { return m.published.Load().index }

// entryInHand is the entry that is being applied, or the zero Entry.
type entryInHand struct {
	mu    sync.Mutex
	entry Entry
}

func (h *entryInHand) set(e Entry) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.entry = e
}

// Applying returns the entry that is being applied. Its index is 0 if there is none.
func (m *Machine) Applying() Entry {
	m.inHand.mu.Lock()
	defer m.inHand.mu.Unlock()
	return m.inHand.entry
}

// EntryPanic is what Apply panics with.
type EntryPanic struct {
	Entry EntryInfo
	Value any
	Stack []byte
}

func (p *EntryPanic) Error() string {
	return fmt.Sprintf("log entry %d (%s) has panicked: %v", p.Entry.Index, p.Entry.Kind, p.Value)
}

// endEntry is deferred while an entry is in hand. A panic goes on with the entry's name. Memory may be changed by
// half then, so the entry is never skipped, and nothing more is committed.
func (m *Machine) endEntry(holdsLock bool) {
	value := recover()
	if value == nil {
		m.inHand.set(Entry{})
		return
	}
	if !holdsLock {
		m.mu.Lock()
		defer m.mu.Unlock()
	}
	p := &EntryPanic{Entry: m.Describe(m.Applying()), Value: value, Stack: debug.Stack()}
	if m.onPanic != nil {
		m.onPanic(p)
	}
	m.fail.Set(p)
	panic(p)
}
