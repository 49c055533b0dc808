package fsm

import (
	"cmp"
	"maps"
	"slices"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/topn"
)

// AssignmentFilter narrows ListAssignments; empty fields match all.
type AssignmentFilter struct {
	Entity     string // without Subject: only the entity's own
	Capability string
	Subject    string // a value, as in Spender
	Configured bool   // leave out what values of subjects have from defaults
	Part       Subtrees
}

func (f *AssignmentFilter) match(tn *accountState, r *assignmentRecord) bool {
	subject := ""
	if r.value != nil {
		subject = r.value.subject
	}
	switch {
	case f.Capability != "" && f.Capability != r.terms.Capability:
		return false
	case f.Subject != "" && f.Subject != subject:
		return false
	case f.Configured && f.Subject == "" && subject != "" && r.terms.Default != "":
		return false
	}
	return tn.has(f.Part, &r.of.Entity)
}

// fewRecords returns some records among which are all of an entity, a subject's value and a part. An entity's include
// those of its subjects. ok is false if they are too many.
func (v *View) fewRecords(tn *accountState, sp schema.Spender, p Subtrees) (all []*assignmentRecord, ok bool) {
	var values []*subjectValue
	switch {
	case sp.Entity != "" && sp.Subject != "":
		all = slices.Collect(tn.records(sp))
	case sp.Subject != "":
		for x := tn.values[sp.Subject]; x != nil && len(values) <= maxSmallPart; x = x.nextNamesake {
			values = append(values, x)
		}
		if len(values) > maxSmallPart {
			return v.fewRecords(tn, schema.Spender{}, p)
		}
	default:
		entities, ok := v.entitiesOf(tn, sp.Entity, p)
		if !ok {
			return nil, false
		}
		for _, m := range entities {
			all = slices.AppendSeq(all, m.records())
			for _, name := range tn.poolNames[m.ID] {
				pool := tn.pools[schema.PoolKey{Entity: m.ID, Name: name}]
				if len(values)+len(pool) > maxSmallPart {
					return nil, false
				}
				values = slices.AppendSeq(values, maps.Values(pool))
			}
		}
	}
	for _, x := range values {
		for r := x.first; r != nil; r = r.next {
			all = append(all, r)
		}
	}
	v.CountRows(len(all))
	return all, true
}

// entitiesOf returns one entity, or without an id a small part.
func (v *View) entitiesOf(tn *accountState, id string, p Subtrees) (all []*treeNode, ok bool) {
	if id == "" {
		return v.smallPart(tn, p)
	}
	if m := tn.entities[id]; m != nil {
		all = append(all, m)
	}
	return all, true
}

// ListAssignments lists an account's assignments by id, which is by time of creation. Unless the filter leaves few, it
// reads at most MaxScan, so a page may be short, or empty, and still have a next.
func (m *Machine) ListAssignments(
	account string, f AssignmentFilter, after string, limit int,
) (items []schema.Assignment, next string, err error) {
	if err := CheckCursor(after); err != nil {
		return nil, "", err
	}
	few := false
	m.View(func(v *View) { items, next, few = v.fewAssignments(account, &f, after, ledger.PageSize(limit)) })
	if few {
		return items, next, nil
	}
	return page(m, schema.AccountPrefix(schema.TableAssignmentID, account), after, limit,
		func(value []byte) (a schema.Assignment, ok bool, err error) {
			var num uint64
			err = schema.DecodeValue(value, &num)
			m.View(func(v *View) {
				r := v.s.records.get(num) // nil: it has been deleted since
				if ok = r != nil && f.match(v.s.accounts[account], r); ok {
					a = *v.s.assignment(r)
				}
			})
			return a, ok, err
		})
}

func (v *View) fewAssignments(
	account string, f *AssignmentFilter, after string, limit int,
) (items []schema.Assignment, next string, few bool) {
	tn := v.s.accounts[account]
	if tn == nil {
		return nil, "", true
	}
	sp := schema.Spender{Entity: f.Entity, Subject: f.Subject}
	records, few := slices.Collect(tn.records(sp)), true
	if f.Entity == "" {
		records, few = v.fewRecords(tn, sp, f.Part)
	}
	type named struct {
		id string
		r  *assignmentRecord
	}
	first := topn.New(limit+1, func(a, b *named) int { return cmp.Compare(a.id, b.id) })
	for _, r := range records {
		if id := v.s.assignmentID(r); id > after && f.match(tn, r) {
			first.Offer(named{id, r})
		}
	}
	for _, x := range first.Sorted() {
		items = append(items, *v.s.assignment(x.r))
	}
	if len(items) > limit {
		items, next = items[:limit], items[limit-1].ID
	}
	return items, next, few
}
