package fsm

import (
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/store"
)

// Entry is one committed log entry. An entry without Data has no command (it is a membership change
// or a barrier) and only moves the applied index.
type Entry struct {
	Index uint64
	Term  uint64
	Data  []byte
}

// Apply applies entries in order and returns one outcome for each. It skips entries at or below the
// applied index, which are a replay after a crash, and returns a zero Outcome for them. An error
// means that the store has failed, or that an entry has an unknown format, and the node must stop.
func (m *Machine) Apply(entries []Entry) ([]Outcome, error) {
	if err := m.fail.Err(); err != nil {
		return nil, err
	}
	if m.writeBufferSize() >= m.fullTailBytes() {
		if err := m.Commit(); err != nil {
			return nil, err
		}
	}
	outcomes := make([]Outcome, len(entries))
	changes, err := m.applyAll(entries, outcomes)
	if err == nil {
		// Pebble's background work may have failed in the meantime.
		err = m.fail.Err()
	}
	if err != nil {
		return nil, m.latched("apply", err)
	}
	if changes != nil {
		// If the observer fails, the failure is reported for the last entry.
		m.inHand.set(entries[len(entries)-1])
		defer m.endEntry(false)
		m.notify(changes)
	}
	return outcomes, nil
}

// notify passes the changes to the observer, and then wakes the callers that wait for their index. In this order, a
// caller that wakes up finds the observer up to date.
func (m *Machine) notify(c *Changes) {
	if m.observer != nil {
		c.Witness = witness(c.Index)
		m.observer.Applied(c)
	}
	m.told.Store(c.Index)
	m.waiters.wake(c.Index)
}

// applyAll applies entries to the state, and adds their writes to the write buffer, which buffers them for the store. It
// returns nil changes if all the entries had been applied before.
func (m *Machine) applyAll(entries []Entry, outcomes []Outcome) (*Changes, error) {
	m.writer.Lock()
	defer m.writer.Unlock()
	batch := &pending{budgets: m.s.scratch.changed}
	m.s.calls++
	for len(entries) > 0 {
		n, err := m.applyRun(entries, outcomes, batch)
		entries = entries[n:]
		outcomes = outcomes[n:]
		// A write buffer with more than events ("indexed") is rare, and is committed at once, so readers find its rows in the store.
		due := m.writeBuffer.indexed
		if len(entries) > 0 {
			// Between two runs, the write buffer is committed only if the next entry does not fit into it.
			needsIndex := !eventsOnly(entries[0].Data)
			due = !m.writeBuffer.fits(needsIndex)
		}
		if err == nil && due {
			// A changed budget is sure to stay in memory only until its write buffer is committed.
			batch.reloaded = true
			err = m.commitWriteBuffer()
		}
		if err != nil {
			// The failure is recorded under the lock, before a reader can commit the failed writes.
			return nil, m.latched("apply", err)
		}
	}
	if batch.entries == 0 {
		return nil, nil
	}
	changes := batch.finish(m.s.index)
	m.s.scratch.keepChanged(batch.budgets)
	return changes, nil
}

// maxRunBytes bounds the entries that are applied under one hold of the lock. So a check waits for about one entry,
// even while the node is catching up.
const maxRunBytes = 32 << 10

// applyRun applies entries under one hold of the lock, and returns how many it has consumed. It stops after
// maxRunBytes, or before an entry that does not fit into the write buffer. The caller must hold m.writer.
func (m *Machine) applyRun(entries []Entry, outcomes []Outcome, batch *pending) (n int, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	defer m.endEntry(true)
	defer func() {
		// The failure is recorded under the lock, so that no reader sees the state of a half-applied entry.
		if err != nil {
			m.fail.Set(fmt.Errorf("apply entry %d: %w", m.Applying().Index, err))
		}
	}()
	defer store.RecoverFatal(&err)
	for bytes := 0; n < len(entries) && bytes < maxRunBytes; n++ {
		entry := entries[n]
		if entry.Index <= m.s.index {
			continue
		}
		indexed := !eventsOnly(entry.Data)
		if !m.writeBuffer.fits(indexed) {
			break
		}
		batch.reloaded = batch.reloaded || indexed
		m.inHand.set(entry)
		m.writeBuffer.begin(indexed)
		outcomes[n], err = m.s.apply(entry, m.writeBuffer, batch)
		if err != nil {
			return n, err
		}
		m.sums.add(m.s.index, m.s.sum)
		batch.entries++
		bytes += len(entry.Data)
	}
	m.publish()
	m.renewFilter()
	return n, nil
}

// eventsOnly reports whether an entry is empty or a Reconcile, as nearly all entries are. Such an entry reads nothing
// that the write buffer does not have in memory; see write buffer.
func eventsOnly(data []byte) bool {
	isReconcile := len(data) > 2 && kind(data[2]) == kindReconcile
	return isReconcile || len(data) == 0
}

// apply applies one entry. A command that is refused is an Outcome with an error. An error result stops the node.
func (s *state) apply(entry Entry, tail *writeBuffer, batch *pending) (Outcome, error) {
	outcome := Outcome{Index: entry.Index}
	if len(entry.Data) == 0 {
		s.index = entry.Index
		s.term = entry.Term
		return outcome, nil
	}
	s.scratch.command.Reset()
	cmd, err := decodeCommand(entry.Data, &s.scratch.command)
	if err != nil {
		if err := unreadable(entry); err != nil {
			return outcome, err
		}
	}
	s.index = entry.Index
	s.term = entry.Term
	if err == nil {
		err = cmd.check()
	}
	if err != nil {
		// decodeCommand and check return no other type of error.
		outcome.Err = err.(*schema.Error)
		return outcome, nil
	}
	before := s.now
	s.now = max(s.now, cmd.At)
	t := &txn{
		s:           s,
		cmd:         cmd,
		index:       entry.Index,
		clockBefore: before,
		writeBuffer: tail,
		changes:     batch,
		roster:      s.proposerRoster(cmd.Leader),
	}
	t.sum.begin(s.sum, s.now)
	if IsLegacy(entry.Data) {
		t.beginLegacy(entry.Data[1])
	}
	// Before the command, due raises end, and due credits renew or expire, in up to MaxEndsPerEntry budgets.
	// A Restore skips this, because it must first stop the former nodes from getting slices.
	if _, restores := cmd.Body.(Restore); !restores {
		t.endRaises()
		t.endCredits()
		t.recountBalances()
	}
	// A command whose ID is remembered was proposed twice. It gets its first outcome again, and has no second effect.
	if r := s.memory.byID[cmd.ID]; r != nil {
		outcome = r.outcome()
	} else {
		outcome.Grants, outcome.Err = t.dispatch()
		t.welcomeAll()
	}
	t.leaseRenewed()
	t.recountRests()
	t.finish(outcome)
	s.sum = t.sum.h.Sum64()
	return outcome, t.err
}

// check refuses a command that no leader of this program would propose.
func (c *Command) check() error {
	switch {
	case c.At < 0 || c.At > schema.MaxCommandTime:
		return corrupt("its time %d is out of range", c.At)
	case len(c.ID) > schema.MaxIDBytes:
		return corrupt("its id has %d bytes", len(c.ID))
	}
	return nil
}

// proposerRoster returns the roster for an entry that the given leader has proposed. If that leader is not live, the
// first live node takes its place, so that no budget gets a dead node as its holder.
func (s *state) proposerRoster(leader lease.NodeNum) lease.Roster {
	roster := s.roster(leader)
	if slices.Contains(roster.Live, leader) {
		return roster
	}
	roster.Leader = 0
	if len(roster.Live) > 0 {
		roster.Leader = roster.Live[0]
	}
	return roster
}

// dispatch applies the entry's command.
func (t *txn) dispatch() ([][]Grant, *schema.Error) {
	if c, ok := t.cmd.Body.(Reconcile); ok {
		return t.applyReconcile(c), nil
	}
	if err := t.checkVersion(); err != nil {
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
	if err := t.checkOperatorsCommand(); err != nil {
		return nil, err
	}
	return nil, commands[t.cmd.Body.kind()].apply(t, t.cmd.Body)
}

// checkVersion refuses a command that the cluster's version cannot apply yet. A module's command states the version
// that it needs only in the entry's format.
func (t *txn) checkVersion() *schema.Error {
	switch t.cmd.Body.(type) {
	case Init, Upgrade: // they set the version
		return nil
	}
	return t.s.version().Require(max(t.cmd.Version, schema.VersionFor(t.cmd.Body)))
}

// checkBasis refuses a command if the actor's rights have changed since the API checked them.
func (t *txn) checkBasis() *schema.Error {
	a := &t.cmd.Actor
	if a.Basis == 0 {
		return nil
	}
	if a.Type == ActorToken && t.s.tokenIDs[a.ID] == nil {
		return schema.Refusal(schema.CodeForbidden,
			"The access token was revoked while the request was in progress. Use another token.")
	}
	if a.Type != ActorMember && a.Type != ActorEmbed {
		return nil
	}
	for _, m := range t.s.modules {
		judge, ok := m.(interface{ ActorBasis(id string) int64 })
		if ok && judge.ActorBasis(a.ID) != a.Basis {
			return schema.Conflict("Your permissions changed while the request was in progress. Retry.")
		}
	}
	return nil
}
