package gateway

import (
	"cmp"
	"errors"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
)

// ObjectKinds are what providers store besides responses. Each kind has a bound of its own, so that the
// many responses of an account do not push its files out.
var ObjectKinds = []string{"item", "container", "file", "conversation", kindBatch}

// kindBatch came with cluster version 4.
const kindBatch = "batch"

// Limits of the cluster.
const (
	maxItems   = 400_000
	maxObjects = 100_000 // of each other kind
)

// scopeAll is the Scope of a provider that accounts share.
const scopeAll = "all"

func newObjects() map[string]*responses {
	all := map[string]*responses{}
	for _, kind := range ObjectKinds {
		all[kind] = new(newResponses(rowObject+kind+"\x00", maxObjects))
	}
	all["item"].most = maxItems
	return all
}

func (s *State) loadObjects(from fsm.ModuleReader) (err error) {
	for _, kind := range ObjectKinds {
		err = errors.Join(err, s.objects[kind].load(from))
	}
	return err
}

// ofKind returns the objects of a kind, or nil if there is no such kind.
func (s *State) ofKind(kind string) *responses {
	if kind == "" {
		return &s.responses
	}
	return s.objects[kind]
}

// Objects returns an account's objects with an id, of any kind. If it has none, foreign reports whether
// another account has one at a provider of the cluster.
func (s *State) Objects(account, id string) (own []*Response, foreign bool) {
	look := func(rs *responses) {
		if r := rs.known[place{account, id}]; r != nil {
			own = append(own, r)
		}
		foreign = foreign || rs.shared[id] > 0
	}
	look(&s.responses)
	for _, kind := range ObjectKinds {
		look(s.objects[kind])
	}
	return own, foreign && !slices.ContainsFunc(own, (*Response).isShared)
}

// Page returns up to limit of an account's visible objects of a kind, the newest first. It goes on behind the one
// with the id after, or from the start if that is empty or forgotten.
func (s *State) Page(account, kind, after string, oldestFirst bool, limit int, visible func(*Response) bool) (page []*Response, more bool) {
	rs := s.ofKind(kind)
	if rs == nil {
		return nil, false
	}
	order := rs.order[account]
	i, step := len(order)-1, -1
	if oldestFirst {
		i, step = 0, 1
	}
	if last := rs.known[place{account, after}]; last != nil && visible(last) {
		i = rs.index(last) + step
	}
	for ; i >= 0 && i < len(order); i += step {
		r := rs.known[place{account, order[i]}]
		if !visible(r) {
			continue
		}
		if len(page) == limit {
			return page, true
		}
		page = append(page, r)
	}
	return page, false
}

// index returns where an object is in the order of its account.
func (rs *responses) index(r *Response) int {
	i, _ := slices.BinarySearchFunc(rs.order[r.Account], r.Seq, func(id string, seq uint64) int {
		return cmp.Compare(rs.known[place{r.Account, id}].Seq, seq)
	})
	return i
}

// isShared reports whether r keeps other accounts from its id. An account chooses the ids at its own
// providers and in its own reports, so those do not.
func (r *Response) isShared() bool { return r != nil && r.Scope == scopeAll && !r.ByAccount }

// set replaces what is known at a place; nil: nothing.
func (rs *responses) set(at place, r *Response) {
	if rs.known[at].isShared() {
		if rs.shared[at.id]--; rs.shared[at.id] == 0 {
			delete(rs.shared, at.id)
		}
	}
	if r.isShared() {
		rs.shared[at.id]++
	}
	if rs.known[at] = r; r == nil {
		delete(rs.known, at)
	}
}
