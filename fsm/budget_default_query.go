package fsm

import (
	"bytes"
	"fmt"
	"slices"
	"sync"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/store"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// changeLog says below which entities the latest entries may have left spenders behind. It is not replicated.
type changeLog struct {
	recent []changeBelow // ascending by index
	// forgotten is the index of the latest change that recent no longer has.
	forgotten uint64
}

type changeBelow struct {
	index uint64
	top   string
}

// maxLoggedChanges bounds changeLog.recent. A reader that is further behind looks at the whole account.
const maxLoggedChanges = 8_192

func (l *changeLog) add(index uint64, top string) {
	change := changeBelow{index, top}
	if n := len(l.recent); n > 0 && l.recent[n-1] == change {
		return
	}
	if len(l.recent) == maxLoggedChanges {
		l.forgotten = l.recent[maxLoggedChanges/2-1].index
		l.recent = slices.Delete(l.recent, 0, maxLoggedChanges/2)
	}
	l.recent = append(l.recent, change)
}

// DefaultsChanged returns, by account, the index of the last entry that may have left spenders behind. It
// is 0 if this process has applied none.
func (v *View) DefaultsChanged() map[string]uint64 {
	all := make(map[string]uint64, len(v.s.accounts))
	for id, tn := range v.s.accounts {
		all[id] = 0
		if recent := tn.defaults.changes.recent; len(recent) > 0 {
			all[id] = recent[len(recent)-1].index
		}
	}
	return all
}

// LeftBehind returns the entities at or below which the entries after an index may have left spenders behind.
func (v *View) LeftBehind(account string, after uint64) (tops []string) {
	tn := v.s.accounts[account]
	if tn == nil {
		return nil
	}
	if after < tn.defaults.changes.forgotten {
		return []string{account}
	}
	for _, change := range slices.Backward(tn.defaults.changes.recent) {
		if change.index <= after {
			break
		}
		tops = append(tops, change.top)
	}
	return tops
}

// TidyBelow is Tidy for some entities and all below them.
func (m *Machine) TidyBelow(account string, tops []string, now int64, commit func(Body) error) error {
	if slices.Contains(tops, account) {
		return m.Tidy(account, now, commit)
	}
	var entities []string
	for _, top := range slices.Compact(sorting.Collect(slices.Values(tops))) {
		entities = append(entities, m.Subtree(account, top)...)
	}
	sorting.Strings(entities)
	for some := range slices.Chunk(slices.Compact(entities), MaxSpenders) {
		var behind []schema.Spender
		var withValues []string
		m.View(func(v *View) { behind, withValues = v.untidy(account, some) })
		if len(behind) > 0 {
			if err := commit(ApplyDefaults{Account: account, Spenders: behind}); err != nil {
				return err
			}
		}
		for _, id := range withValues {
			if err := m.tidyValuesIn(account, schema.SubjectKey(account, schema.Spender{Entity: id}), now,
				commit); err != nil {
				return err
			}
		}
	}
	return nil
}

// untidy returns those of some entities that are behind, and those that have values of subjects.
func (v *View) untidy(account string, entities []string) (behind []schema.Spender, withValues []string) {
	tn := v.s.liveAccount(account)
	if tn == nil {
		return nil, nil
	}
	for _, id := range entities {
		if sp := (schema.Spender{Entity: id}); v.Behind(account, sp) {
			behind = append(behind, sp)
		}
		if len(tn.poolNames[id]) > 0 {
			withValues = append(withValues, id)
		}
	}
	return behind, withValues
}

// Tidy finds the spenders of an account that are behind, and the values that may be forgotten at a time,
// and has commit propose what they need. It holds the lock for MaxSpenders at a time, and ends at the first
// error.
func (m *Machine) Tidy(account string, now int64, commit func(Body) error) error {
	for after, more := "", true; more; {
		var behind []schema.Spender
		m.View(func(v *View) { behind, after, more = v.entitiesBehind(account, after) })
		if len(behind) > 0 {
			if err := commit(ApplyDefaults{Account: account, Spenders: behind}); err != nil {
				return err
			}
		}
	}
	return m.tidyValuesIn(account, schema.AccountPrefix(schema.TableSubject, account), now, commit)
}

// tidyValuesIn tidies the values whose keys have a prefix.
func (m *Machine) tidyValuesIn(account string, prefix []byte, now int64, commit func(Body) error) error {
	for after := (schema.Spender{}); ; {
		values, err := m.listValues(account, prefix, after, MaxSpenders)
		if err != nil || len(values) == 0 {
			return err
		}
		after = values[len(values)-1]
		if err := m.tidyValues(account, values, now, commit); err != nil {
			return err
		}
	}
}

// entitiesBehind looks at the next MaxSpenders entities after an id.
func (v *View) entitiesBehind(account, after string) (behind []schema.Spender, last string, more bool) {
	tn := v.s.liveAccount(account)
	if tn == nil {
		return nil, "", false
	}
	visits := 0
	for m := range tn.order.from(after + "\x00") {
		if visits++; visits > MaxSpenders {
			return behind, last, true
		}
		if last = m.ID; v.Behind(account, schema.Spender{Entity: m.ID}) {
			behind = append(behind, schema.Spender{Entity: m.ID})
		}
	}
	return behind, last, false
}

func (m *Machine) tidyValues(account string, values []schema.Spender, now int64, commit func(Body) error) error {
	var behind, idle []schema.Spender
	m.View(func(v *View) {
		tn, held := v.s.accounts[account], sync.OnceValue(v.s.heldAssignments)
		for _, sp := range values {
			switch {
			case tn == nil || tn.value(sp) == nil:
			case len(v.s.steps(tn, sp)) > 0:
				behind = append(behind, sp)
			case v.s.forgettable(tn, sp, now, held):
				idle = append(idle, sp)
			}
		}
	})
	if len(behind) > 0 {
		if err := commit(ApplyDefaults{Account: account, Spenders: behind}); err != nil {
			return err
		}
	}
	if len(idle) == 0 {
		return nil
	}
	return commit(ForgetValues{Account: account, Spenders: idle})
}

// ListValues lists the values at an entity whose Subject begins as that of like does, ascending. after and
// next are subjects.
func (m *Machine) ListValues(
	account string, like schema.Spender, after string, limit int,
) (items []schema.Spender, next string, err error) {
	limit = ledger.PageSize(limit)
	items, err = m.listValues(account, schema.SubjectKey(account, like),
		schema.Spender{Entity: like.Entity, Subject: after}, limit+1)
	if len(items) > limit {
		items, next = items[:limit], items[limit-1].Subject
	}
	return items, next, err
}

func (m *Machine) listValues(
	account string, prefix []byte, behind schema.Spender, limit int,
) (items []schema.Spender, err error) {
	lower, upper := schema.PrefixRange(prefix)
	if from := schema.KeyAfter(schema.SubjectKey(account, behind)); bytes.Compare(from, upper) >= 0 {
		return nil, nil
	} else if bytes.Compare(from, lower) > 0 {
		lower = from
	}
	err = m.scan(lower, upper, false, func(key, _ []byte) (bool, error) {
		_, sp := schema.SplitSubjectKey(key)
		items = append(items, sp)
		return len(items) < limit, nil
	})
	return items, err
}

// defaults reads the defaults, and when each value of a subject was last seen.
func (l *loader) defaults() {
	whole(l, schema.TableDefault, func(d *schema.Default) error {
		tn := l.s.accounts[d.Account]
		if tn == nil {
			return fmt.Errorf("its account %q is missing", d.Account)
		}
		tn.defaults.add(d)
		return nil
	})
	if l.err != nil {
		return
	}
	lower, upper := schema.TableRange(schema.TableSubject)
	l.err = store.Scan(l.st.DB, lower, upper, false, func(key, value []byte) (bool, error) {
		account, sp := schema.SplitSubjectKey(key)
		tn := l.s.accounts[account]
		if tn == nil || tn.value(sp) == nil {
			return false, fmt.Errorf("a value of subject %q at %q in account %q has no assignment", sp.SubjectName(), sp.Entity, account)
		}
		return true, schema.DecodeValue(value, &tn.value(sp).day)
	})
}
