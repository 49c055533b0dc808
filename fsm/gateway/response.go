package gateway

import (
	"cmp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// A provider stores responses under its credential, which accounts share. So the gateways have to know
// which account made which response, and a client's next call may reach any of them.
//
// Invariant: each response is once in the order of its account, and there are at most `most` in all. The
// account that has the most forgets its oldest, so a busy account cannot push a quiet one's out.

// Limits of responses.
const (
	maxResponses       = 200_000 // of the cluster
	maxResponsesAtOnce = 100     // of a command
	maxResponseField   = 256     // bytes
)

// Response is a response that a provider stores, or another object (object.go). It has none of its content.
type Response struct {
	Account  string `msgpack:"a"`
	ID       string `msgpack:"i"`
	Provider string `msgpack:"p"`
	Scope    string `msgpack:"s"` // of the provider
	Model    string `msgpack:"m"`
	Tokens   int64  `msgpack:"t"` // that it adds to the input of the next
	// ByAccount: a token of this account alone has reported it. The account might claim another's
	// response, so the gateways that serve all accounts do not believe it.
	ByAccount bool   `msgpack:"b,omitempty"`
	Seq       uint64 `msgpack:"n"` // its place in the order of its account

	Kind      string `msgpack:"k,omitempty"` // one of ObjectKinds; empty: a response
	Unsettled bool   `msgpack:"u,omitempty"` // its usage is not in the ledger yet
	Deleted   bool   `msgpack:"d,omitempty"` // only in a command: it is forgotten

	Project string `msgpack:"j,omitempty"` // that has made it (project.go); empty: unknown
	Key     string `msgpack:"y,omitempty"` // only in a command: the id of the API key whose project that is, unless Project is given
}

// responses has the objects of one kind.
type responses struct {
	row    string
	most   int
	known  map[place]*Response
	order  map[string][]string // ids by account, the oldest first
	shared map[string]int      // by id, how many accounts have it at a provider of the cluster
}

func newResponses(row string, most int) responses {
	return responses{row: row, most: most, known: map[place]*Response{}, order: map[string][]string{}, shared: map[string]int{}}
}

// Response returns a response that an account has made, or nil.
func (s *State) Response(account, id string) *Response { return s.responses.known[place{account, id}] }

// CheckResponses returns what is wrong with the responses of a command, so that it need not reach the log.
func CheckResponses(all []Response) *schema.Error {
	var f schema.Faults
	if len(all) == 0 || len(all) > maxResponsesAtOnce {
		f.Add("items", "The list has %d stored objects. Send 1 to %d at a time.", len(all), maxResponsesAtOnce)
	}
	if slices.ContainsFunc(all, func(r Response) bool {
		return r.ID == "" || r.Tokens < 0 || max(len(r.Account), len(r.ID), len(r.Provider), len(r.Scope), len(r.Model), len(r.Project), len(r.Key)) > maxResponseField
	}) {
		f.Add("items", "An item in the list is not valid. Check that its ID is not empty, its token count is 0 or more, and none of its fields is longer than %d bytes.", maxResponseField)
	}
	if slices.ContainsFunc(all, func(r Response) bool { return r.Kind != "" && !slices.Contains(ObjectKinds, r.Kind) }) {
		f.Add("items", "An item has an unknown kind. Use one of %s.", strings.Join(ObjectKinds, ", "))
	}
	return f.Err()
}

func (s *State) planResponses(v fsm.ModuleView, all []Response) (fsm.Plan, *schema.Error) {
	if err := CheckResponses(all); err != nil {
		return fsm.Plan{}, err
	}
	if slices.ContainsFunc(all, func(r Response) bool { return v.Account(r.Account) == nil }) {
		return fsm.Plan{}, schema.Refusal(schema.CodeNotFound, "There is no such account.")
	}
	all = slices.Clone(all)
	for i := range all {
		r := &all[i]
		if r.Project == "" && r.Key != "" {
			r.Project = projectOf(v, r.Account, r.Key)
		}
		r.Key = ""
	}
	return fsm.Plan{Do: func(t *fsm.Txn) {
		for _, r := range all {
			s.ofKind(r.Kind).put(t, r)
		}
		for _, r := range all {
			for rs := s.ofKind(r.Kind); len(rs.known) > rs.most; {
				rs.forget(t)
			}
		}
	}}, nil
}

func (rs *responses) put(t *fsm.Txn, r Response) {
	at, order := place{r.Account, r.ID}, rs.order[r.Account]
	old := rs.known[at]
	switch {
	case old != nil && r.ByAccount && !old.ByAccount, old == nil && r.Deleted:
		return
	case r.Deleted:
		i := rs.index(old)
		if rs.order[r.Account] = slices.Delete(order, i, i+1); len(order) == 1 {
			delete(rs.order, r.Account)
		}
		rs.set(at, nil)
		t.Delete(at.row(rs.row))
		return
	case old != nil:
		r.Seq, r.Project = old.Seq, old.Project
	default:
		if r.Seq = 0; len(order) > 0 {
			r.Seq = rs.known[place{r.Account, order[len(order)-1]}].Seq + 1
		}
		rs.order[r.Account] = append(order, r.ID)
	}
	rs.set(at, &r)
	t.Put(at.row(rs.row), &r)
}

// forget takes what is too much from the busiest account, and at most half of what that has.
func (rs *responses) forget(t *fsm.Txn) {
	var busiest string
	var order []string
	for account, ids := range rs.order { // the name decides a tie, so the map's order does not matter
		if cmp.Or(len(ids)-len(order), strings.Compare(account, busiest)) > 0 {
			busiest, order = account, ids
		}
	}
	n := min(len(rs.known)-rs.most, (len(order)+1)/2)
	for _, id := range order[:n] {
		rs.set(place{busiest, id}, nil)
		t.Delete(place{busiest, id}.row(rs.row))
	}
	if rs.order[busiest] = order[n:]; len(order) == n {
		delete(rs.order, busiest)
	}
}

func (rs *responses) load(from fsm.ModuleReader) error {
	var all []*Response
	err := fsm.EachRow(from, rs.row, func(_ string, r *Response) { all = append(all, r) })
	slices.SortFunc(all, func(a, b *Response) int { return cmp.Compare(a.Seq, b.Seq) })
	for _, r := range all {
		rs.set(place{r.Account, r.ID}, r)
		rs.order[r.Account] = append(rs.order[r.Account], r.ID)
	}
	return err
}
