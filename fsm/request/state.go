package request

import (
	"strings"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/internal/topn"
)

// ID is the module's number in the log and in the store.
const ID = 7

// MaxRequests is how many requests an account keeps. The oldest decided one makes room for a new one.
const MaxRequests = 10_000

// State is the module's state. What it returns never changes.
type State struct {
	accounts map[string]map[string]*Request // by account and id
	budgets  map[uint64]map[string]*Request // the same, by assignment and id

	cancelled cancellations
}

// New returns the module before its first command.
func New() *State {
	return &State{accounts: map[string]map[string]*Request{}, budgets: map[uint64]map[string]*Request{}}
}

// Of returns the module as of a view, or nil if the machine was opened without it.
func Of(v fsm.ModuleView) *State {
	s, _ := v.Module(ID).(*State)
	return s
}

// Request returns a request, or nil.
func (s *State) Request(account, id string) *Request {
	if s == nil {
		return nil
	}
	return s.accounts[account][id]
}

// row is the key of a request's row: account NUL id.
func row(account, id string) string { return account + "\x00" + id }

// List lists an account's requests, oldest or newest first. keep runs while the state is locked.
func List(m *fsm.Machine, account, after string, limit int, newestFirst bool, keep func(*fsm.View, *Request) bool) (requests []Request, next string) {
	order := strings.Compare
	if newestFirst {
		order = func(a, b string) int { return strings.Compare(b, a) }
	}
	first := topn.New(limit+1, func(a, b **Request) int { return order((*a).ID, (*b).ID) })
	m.View(func(v *fsm.View) {
		v.CountRows(len(Of(v).accounts[account]))
		for id, r := range Of(v).accounts[account] {
			isLeft := after == "" || order(id, after) > 0
			if isLeft && first.Admits(r) && keep(v, r) {
				first.Offer(r)
			}
		}
	})
	all := first.Sorted()
	if len(all) > limit {
		all, next = all[:limit], all[limit-1].ID
	}
	for _, r := range all {
		requests = append(requests, *r)
	}
	return requests, next
}

// CountPending returns how many of an account's requests are pending at a time.
func (s *State) CountPending(account string, now int64) (n int) {
	for _, r := range s.accounts[account] {
		if r.StatusAt(now) == Pending {
			n++
		}
	}
	return n
}

// Overtaken returns the ids of an account's requests that have expired only by StatusIn.
func (s *State) Overtaken(v fsm.ModuleView, account string, now int64) map[string]bool {
	ids := map[string]bool{}
	for id, r := range s.accounts[account] {
		if r.StatusAt(now) == Pending && r.StatusIn(v, now) != Pending {
			ids[id] = true
		}
	}
	return ids
}

func (s *State) put(r *Request) {
	if s.accounts[r.Account] == nil {
		s.accounts[r.Account] = map[string]*Request{}
	}
	if s.budgets[r.Number] == nil {
		s.budgets[r.Number] = map[string]*Request{}
	}
	s.accounts[r.Account][r.ID], s.budgets[r.Number][r.ID] = r, r
}

func (s *State) drop(r *Request) {
	delete(s.accounts[r.Account], r.ID)
	if delete(s.budgets[r.Number], r.ID); len(s.budgets[r.Number]) == 0 {
		delete(s.budgets, r.Number)
	}
}

// oldest returns the oldest request that is not pending, or nil. Ids are ULIDs, so they sort by time.
func (s *State) oldest(account string, now int64) (oldest *Request) {
	for _, r := range s.accounts[account] {
		if r.StatusAt(now) != Pending && (oldest == nil || r.ID < oldest.ID) {
			oldest = r
		}
	}
	return oldest
}

// pending returns somebody's pending request for a budget, or nil.
func (s *State) pending(by string, number uint64, now int64) *Request {
	for _, r := range s.budgets[number] {
		if r.By == by && r.StatusAt(now) == Pending {
			return r // there is at most one
		}
	}
	return nil
}

// Load implements fsm.Module.
func (*State) Load(r fsm.ModuleReader) (fsm.Module, error) {
	s := New()
	return s, fsm.EachRow(r, "", func(_ string, x *Request) { s.put(x) })
}
