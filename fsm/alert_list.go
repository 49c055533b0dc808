package fsm

import (
	"slices"
	"sync"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/store"
)

// AlertFilter narrows ListAlerts; empty fields match all.
type AlertFilter struct {
	Part  Subtrees
	Event string // an event, or a group as budget.*
}

func (f *AlertFilter) matchEvent(a *schema.Alert) bool {
	return f.Event == "" || MatchEvent(f.Event, a.Event)
}

// ListAlerts lists an account's alerts, newest first. It continues below the sequence number after;
// 0 is the start. A page may be short, or empty, and still have a next.
func (m *Machine) ListAlerts(
	account string, f AlertFilter, after uint64, limit int,
) (items []schema.Alert, next uint64, err error) {
	var index *alertIndex
	var entities []string
	m.View(func(v *View) {
		ids, isSmall := v.SmallPart(account, f.Part)
		if tn := v.s.liveAccount(account); tn != nil && isSmall {
			index, entities = &tn.alerts, ids
		}
	})
	if index != nil {
		numbers, err := index.numbersOf(m, account, entities)
		if err != nil {
			return nil, 0, err
		}
		return m.listedAlerts(account, numbers, &f, after, ledger.PageSize(limit))
	}
	lower, upper := schema.PrefixRange(schema.AccountPrefix(schema.TableAlert, account))
	if after != 0 {
		upper = schema.AlertKey(account, after)
	}
	return sequence(m, lower, upper, true, limit, func(value []byte) (a schema.Alert, result verdict, err error) {
		if err := schema.DecodeValue(value, &a); err != nil || !f.matchEvent(&a) {
			return a, leave, err
		}
		m.View(func(v *View) {
			isWithin := func(root string) bool { return v.Within(account, a.Entity, root) }
			if f.Part == nil || slices.ContainsFunc(f.Part, isWithin) {
				result = keep
			}
		})
		return a, result, nil
	})
}

// listedAlerts is ListAlerts for some ascending numbers.
func (m *Machine) listedAlerts(
	account string, numbers []uint64, f *AlertFilter, after uint64, limit int,
) (items []schema.Alert, next uint64, err error) {
	err = m.read(func(st *store.Store) error {
		for _, seq := range slices.Backward(numbers) {
			if after != 0 && seq >= after {
				continue
			}
			var a schema.Alert
			if isKept, err := store.Get(st.DB, schema.AlertKey(account, seq), &a); !isKept {
				return err
			}
			if len(items) == limit {
				next = items[limit-1].Seq
				break
			}
			if f.matchEvent(&a) {
				items = append(items, a)
			}
		}
		return nil
	})
	return items, next, err
}

// alertIndex has the numbers of an account's alerts by entity. Readers bring it up to date, so it costs nothing at a
// start, or in an account that nobody asks about. It is not replicated.
type alertIndex struct {
	mu      sync.Mutex
	through uint64
	count   int
	of      map[string][]uint64 // some may have been deleted
}

// numbersOf returns the numbers of some entities' alerts, ascending.
func (x *alertIndex) numbersOf(m *Machine, account string, entities []string) (numbers []uint64, err error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.of == nil || x.count > 2*MaxAlerts {
		x.through, x.count, x.of = 0, 0, map[string][]uint64{}
	}
	_, upper := schema.PrefixRange(schema.AccountPrefix(schema.TableAlert, account))
	err = m.scan(schema.AlertKey(account, x.through+1), upper, false, func(_, value []byte) (bool, error) {
		a, ok, err := schema.DecodeItem[schema.Alert](value)
		if ok {
			x.of[a.Entity] = append(x.of[a.Entity], a.Seq)
			x.through, x.count = a.Seq, x.count+1
		}
		return ok, err
	})
	for _, id := range entities {
		numbers = append(numbers, x.of[id]...)
	}
	slices.Sort(numbers)
	return numbers, err
}
