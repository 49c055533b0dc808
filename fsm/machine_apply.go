package fsm

import "fmt"

// Entry is one committed log entry. An entry without Data has no command (it is a membership change
// or a barrier) and only moves the applied index.
type Entry struct {
	Index uint64
	Term  uint64
	Data  []byte
}

const (
	// maxCommandTime is the latest time that a command may carry, in Unix milliseconds: the end of
	// the year 9999, as in RFC 3339. It keeps sums of times far from overflow.
	maxCommandTime = int64(253402300799999)
)

// Apply applies entries in order and returns one outcome for each. It skips entries at or below the
// applied index, which are a replay after a crash, and returns a zero Outcome for them. An error
// means that the store has failed, or that an entry has an unknown format, and the node must stop.
func (m *Machine) Apply(entries []Entry) ([]Outcome, error) {
	if err := m.fail.err(); err != nil {
		return nil, err
	}
	if m.tailSize() >= m.fullTailBytes() {
		if err := m.Commit(); err != nil {
			return nil, err
		}
	}
	outcomes := make([]Outcome, len(entries))
	changes, err := m.applyAll(entries, outcomes)
	if err == nil {
		err = m.fail.err() // Pebble's background work may have failed meanwhile
	}
	if err != nil {
		return nil, m.latched("apply", err)
	}
	if changes != nil {
		m.inHand.set(entries[len(entries)-1]) // the observer acts on it
		defer m.endEntry(false)
		m.tell(changes)
	}
	return outcomes, nil
}

// tell tells the observer, and then wakes the callers that wait for the index.
func (m *Machine) tell(c *Changes) {
	if m.observer != nil {
		c.Witness = witness(c.Index)
		m.observer.Applied(c)
	}
	m.told.Store(c.Index)
	m.waiters.wake(c.Index)
}

// applyAll applies entries to the state and adds their writes to the tail. It returns nil changes
// if there was nothing new.
func (m *Machine) applyAll(entries []Entry, outcomes []Outcome) (*Changes, error) {
	m.writer.Lock()
	defer m.writer.Unlock()
	p := &pending{}
	m.s.calls++
	for len(entries) > 0 {
		n, err := m.applyRun(entries, outcomes, p)
		entries, outcomes = entries[n:], outcomes[n:]
		// An indexed tail is rare, and should survive a crash of the process.
		due := m.tail.indexed
		if len(entries) > 0 {
			due = !m.tail.fits(!eventsOnly(entries[0].Data))
		}
		if err == nil && due {
			p.reloaded = true // a changed budget stays in memory only while its tail lasts
			err = m.commitTail()
		}
		if err != nil {
			return nil, m.latched("apply", err) // before a reader can commit what has failed
		}
	}
	if p.entries == 0 {
		return nil, nil
	}
	return p.finish(m.s.index), nil
}

// maxRunBytes of entries end a run, so that a check waits for about one entry even while the node catches up.
const maxRunBytes = 32 << 10

// applyRun applies the first n entries under one hold of the lock. It stops before an entry that does
// not fit into the tail. m.writer is held.
func (m *Machine) applyRun(entries []Entry, outcomes []Outcome, p *pending) (n int, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	defer m.endEntry(true)
	defer func() {
		if err != nil { // still under the lock, so that no reader pins a store beside an entry that was applied by half
			m.fail.set(fmt.Errorf("apply entry %d: %w", m.Applying().Index, err))
		}
	}()
	defer guard(&err)
	m.s.runs++
	for bytes := 0; n < len(entries) && bytes < maxRunBytes; n++ {
		e := entries[n]
		if e.Index <= m.s.index {
			continue
		}
		indexed := !eventsOnly(e.Data)
		if !m.tail.fits(indexed) {
			break
		}
		p.reloaded = p.reloaded || indexed
		m.inHand.set(e)
		m.tail.begin(indexed)
		if outcomes[n], err = m.s.apply(e, m.tail, p); err != nil {
			return n, err
		}
		m.sums.add(m.s.index, m.s.sum)
		p.entries++
		bytes += len(e.Data)
	}
	m.publish()
	m.renewFilter()
	return n, nil
}

// eventsOnly reports whether an entry has only events. Nearly all entries do, and they read nothing
// that the tail does not have in memory; see tail.
func eventsOnly(data []byte) bool {
	return len(data) == 0 || len(data) > 2 && kind(data[2]) == kindReconcile
}

// apply applies one entry.
func (s *state) apply(e Entry, tail *tail, p *pending) (Outcome, error) {
	o := Outcome{Index: e.Index}
	if len(e.Data) == 0 {
		s.index, s.term = e.Index, e.Term
		return o, nil
	}
	s.scratch.command.reset()
	cmd, err := decodeCommand(e.Data, &s.scratch.command)
	if err != nil {
		if err := unreadable(e); err != nil {
			return o, err
		}
	}
	s.index, s.term = e.Index, e.Term
	if err == nil {
		err = cmd.check()
	}
	if err != nil {
		o.Err = err.(*Error) // Decode and check return no other type
		return o, nil
	}
	before := s.now
	s.now = max(s.now, cmd.At)
	t := &txn{s: s, cmd: cmd, index: e.Index, clockBefore: before, tail: tail, changes: p, roster: s.proposerRoster(cmd.Leader)}
	t.sum.begin(s.sum, s.now)
	if IsLegacy(e.Data) {
		t.beginLegacy(e.Data[1])
	}
	if _, restores := cmd.Body.(Restore); !restores { // it ends the births of the former nodes first
		t.endRaises()
		t.endCredits()
	}
	if r := s.memory.byID[cmd.ID]; r != nil {
		o = r.outcome()
	} else {
		o.Grants, o.Err = t.dispatch()
		t.welcomeAll()
	}
	t.leaseRenewed()
	t.recountRests()
	t.finish(o)
	s.sum = t.sum.h.Sum64()
	return o, t.err
}

// check refuses a command that no leader of this program would propose.
func (c *Command) check() error {
	switch {
	case c.At < 0 || c.At > maxCommandTime:
		return corrupt("its time %d is out of range", c.At)
	case len(c.ID) > MaxIDBytes:
		return corrupt("its id has %d bytes", len(c.ID))
	}
	return nil
}

// proposerRoster returns the roster for an entry that leader proposed. A budget is never
// consolidated on a node that is not live, whatever the entry says.
func (s *state) proposerRoster(leader NodeNum) Roster {
	r := s.roster(leader)
	for _, n := range r.Live {
		if n == leader {
			return r
		}
	}
	r.Leader = 0
	if len(r.Live) > 0 {
		r.Leader = r.Live[0]
	}
	return r
}

// dispatch applies the entry's command.
func (t *txn) dispatch() ([][]Grant, *Error) {
	if c, ok := t.cmd.Body.(Reconcile); ok {
		return t.applyReconcile(c), nil
	}
	if err := t.s.version().Admits(t.cmd.Body); err != nil {
		return nil, err
	}
	if err := t.s.version().Require(t.cmd.Version); err != nil { // a module's command says it only by its format
		return nil, err
	}
	if err := t.checkBasis(); err != nil {
		return nil, err
	}
	if err := t.checkRevision(); err != nil {
		return nil, err
	}
	if err := t.checkViewCommand(); err != nil {
		return nil, err
	}
	return nil, commands[t.cmd.Body.kind()].apply(t, t.cmd.Body)
}

// checkBasis refuses a command if the actor's rights have changed since they were judged.
func (t *txn) checkBasis() *Error {
	a := &t.cmd.Actor
	if a.Basis == 0 {
		return nil
	}
	if a.Type == ActorToken && t.s.tokenIDs[a.ID] == nil {
		return &Error{Code: CodeForbid, Message: "the token was revoked while the request was under way"}
	}
	for _, m := range t.s.modules {
		if judge, ok := m.(interface{ ActorBasis(id string) int64 }); ok && (a.Type == ActorMember || a.Type == ActorEmbed) && judge.ActorBasis(a.ID) != a.Basis {
			return conflict("your rights were changed while the request was under way; send it again")
		}
	}
	return nil
}
