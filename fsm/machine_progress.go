package fsm

import "github.com/bursar-dev/bursar/fsm/period"

// An entry that never ends, or panics, does so on every replica and after every restart, and it holds the state's
// lock. So this file says how far the machine is without that lock. Nothing replicated depends on it.

// published is the state after the latest run of entries.
type published struct {
	index, term uint64
	zoneRules   period.Rules
}

// publish is called before the state's lock is released, so no View is ahead of Applied.
func (m *Machine) publish() {
	m.published.Store(&published{index: m.s.index, term: m.s.term, zoneRules: m.s.zoneRules()})
}

// Applied returns the index and term of the last entry applied. It does not wait for the entry that is being applied.
func (m *Machine) Applied() (index, term uint64) {
	p := m.published.Load()
	return p.index, p.term
}
