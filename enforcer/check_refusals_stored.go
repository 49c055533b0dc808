package enforcer

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/bursar-dev/bursar/enforcer/refusallog"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/modelname"
	"github.com/bursar-dev/bursar/internal/sorting"
	"github.com/bursar-dev/bursar/internal/unpack"
)

// storedRefusal is a Refusal as this node's log keeps it.
type storedRefusal struct {
	Refusal Refusal `msgpack:"r"`
	// Index is the last entry that the node had applied. Only a later erasure concerns the refusal.
	Index uint64 `msgpack:"i"`
	// Owner is the call's customer, or else its first entity. Caller is its key, or else the last entity that it named.
	// Both exist, so made-up names gain no room in the log.
	Owner  string `msgpack:"o,omitempty"`
	Caller string `msgpack:"c,omitempty"`
	// IsSent marks what a gateway has sent to its client; see KeepSentRefusal.
	IsSent bool `msgpack:"s,omitempty"`
	// Standing is Decision.Standing.
	Standing int64 `msgpack:"t,omitempty"`
	// Pseudonyms has those of Refusal.names that had one, by name; see check_refusals_erase.go.
	Pseudonyms map[string]string `msgpack:"p,omitempty"`

	// m has the pseudonyms. It is nil once they are looked up.
	m *fsm.Machine
}

func (e *Enforcer) openRefusals() {
	e.refusals = refusallog.New(refusallog.Config{
		FS:           e.c.FS,
		Dir:          e.c.FS.PathJoin(e.c.DataDir, refusalsDir),
		Logger:       e.log,
		Now:          e.now,
		BeforeEncode: e.m.StoreApplied,
		Mark:         e.erasures.doneThrough.Load,
		Fatalf: func(format string, args ...any) {
			e.log.Error("the log of refusals failed: the node ends; check its disk (is it full?), then start the node again",
				"msg", fmt.Sprintf(format, args...))
			os.Exit(1)
		},
	})
	index, _ := e.m.Applied()
	e.erasures.doneThrough.Store(index)
	e.erasures.pending = pendingErasures{through: index, mayLackSome: true}
}

// keepRefusal hands a refusal to the log.
func (e *Enforcer) keepRefusal(account string, x *storedRefusal) {
	x.Index = e.applied.Load()
	x.m = e.m
	if x.Refusal.isTry() {
		e.lastRefusedTry.Store(x.Refusal.At)
	}
	e.refusals.Add(account, x)
}

// notePassed forgets that a call was refused before it passed. It takes no lock while no such call is being refused.
func (e *Enforcer) notePassed(account, event []byte) {
	if e.now()-e.lastRefusedTry.Load() <= retriesWithin.Milliseconds() {
		e.refusals.Withdraw(view(account), view(event))
	}
}

// isTry reports whether a later try of the call may replace the refusal.
func (x *Refusal) isTry() bool { return x.Event != "" && !x.Observed }

// budgetSubject returns the subject of the budget that has refused, or "".
func (x *Refusal) budgetSubject() string {
	if x.DeniedBy == nil {
		return ""
	}
	return x.DeniedBy.Assignment.Subject
}

func memberSubject(member string) string { return schema.SubjectMember + ":" + modelname.Fold(member) }

// names returns the call's member and subjects, and the subject of its budget, each as name:value.
func (x *Refusal) names() (all []string) {
	for pair := range x.Subjects.Pairs() {
		all = append(all, string(pair))
	}
	if x.Member != "" {
		all = append(all, memberSubject(x.Member))
	}
	if subject := x.budgetSubject(); subject != "" && !slices.Contains(all, subject) {
		all = append(all, subject)
	}
	return all
}

// places returns the call's entities, all above them, and the entity at which it was refused.
func (x *Refusal) places() []string {
	all := slices.Concat(x.Path, x.Entities, []string{x.Key, x.BoundTo})
	if x.DeniedBy != nil {
		all = append(all, x.DeniedBy.Assignment.Entity)
	}
	sorting.Strings(all)
	return slices.DeleteFunc(slices.Compact(all), func(id string) bool { return id == "" })
}

// Label implements refusallog.Record.
func (s *storedRefusal) Label() refusallog.Label {
	// fixedBytes covers the numbers, the names of fields and a usual budget. itemBytes covers what a list adds to a text.
	const fixedBytes, itemBytes = 640, 16
	x := &s.Refusal
	endUser := view(x.Subjects.Pair(schema.SubjectEndUser))
	if subject := x.budgetSubject(); endUser == "" && strings.HasPrefix(subject, schema.SubjectEndUser+":") {
		endUser = subject
	}
	person := refusallog.Hash(x.Entities...) ^ refusallog.Hash(x.Member, endUser)
	l := refusallog.Label{At: x.At, Spender: [...]uint64{refusallog.Hash(s.Owner), refusallog.Hash(s.Caller), person}}
	if x.isTry() {
		l.Try = x.Event
	}
	l.Bytes = fixedBytes + 2*(len(x.Subjects)+len(x.Member)) // Pseudonyms has them again
	texts := []string{s.Owner, s.Caller, x.Key, x.Model, x.Policy, x.BoundTo, x.Detail, x.Event, x.Request, x.Provider}
	var models []string
	if x.DeniedBy != nil {
		models = x.DeniedBy.Assignment.Models
	}
	for _, list := range [][]string{texts, x.Path, x.Entities, models} {
		for _, text := range list {
			l.Bytes += len(text)
		}
	}
	l.Bytes += itemBytes * (len(x.Path) + len(x.Entities))
	for _, q := range x.Requested {
		l.Bytes += 2*itemBytes + len(q.Capability)
	}
	return l
}

// The terms by which the log finds a refusal begin with their kind.
const (
	termListed  = "listed"
	termSent    = "sent"
	termPlace   = "place "
	termName    = "name "
	termCode    = "code "
	termRequest = "request "
)

// Encode implements refusallog.Record.
func (s *storedRefusal) Encode(account string) (terms []string, body []byte, err error) {
	x := &s.Refusal
	terms = []string{termListed, termCode + string(x.Code), termRequest + x.Request}
	if s.IsSent {
		terms[0] = termSent
	}
	for _, id := range x.places() {
		terms = append(terms, termPlace+id)
	}
	for _, name := range x.names() {
		terms = append(terms, termName+name)
	}
	if s.m != nil {
		s.lookUpPseudonyms(account)
	}
	body, err = msgpack.Marshal(s)
	return terms, body, err
}

func (s *storedRefusal) lookUpPseudonyms(account string) {
	s.Pseudonyms = map[string]string{}
	for _, name := range s.Refusal.names() {
		subject, value, _ := strings.Cut(name, ":")
		if pseudonym := s.m.StoredPseudonym(account, subject, value); pseudonym != "" {
			s.Pseudonyms[name] = pseudonym
		}
	}
	s.m = nil
}

// readRefusal returns nil if a body cannot be read.
func readRefusal(body []byte) *storedRefusal {
	s := new(storedRefusal)
	if unpack.Msgpack(slices.Clone(body), s) != nil {
		return nil
	}
	return s
}

// query returns what the log can check of a request. kind is termListed or termSent.
func (q *RefusalsRequest) query(kind string) refusallog.Query {
	query := refusallog.Query{Account: q.Account, All: []string{kind}, PerCaller: q.PerCaller, Before: q.Before}
	need := func(kind, value string) {
		if value != "" {
			query.All = append(query.All, kind+value)
		}
	}
	need(termPlace, q.Entity)
	need(termPlace, q.Key)
	need(termCode, string(q.Code))
	need(termRequest, q.Request)
	for _, name := range q.names() {
		need(termName, name)
	}
	for _, id := range q.Within {
		query.Any = append(query.Any, termPlace+id)
	}
	return query
}

// findRefusals returns this node's refusals that match.
func (e *Enforcer) findRefusals(ctx context.Context, q *RefusalsRequest) (reply RefusalsReply, err error) {
	if err := e.eraseRefusals(ctx, q.Scrub); err != nil {
		return reply, err
	}
	find := func(kind string) error {
		return e.refusals.Find(q.query(kind), q.Limit, func(body []byte) bool {
			s := readRefusal(body)
			isMatch := s != nil && s.IsSent == (kind == termSent) && q.match(&s.Refusal)
			if isMatch {
				reply.Refusals = append(reply.Refusals, s.Refusal)
			}
			return isMatch
		})
	}
	err = find(termListed)
	if err == nil && q.Request != "" && len(reply.Refusals) == 0 {
		err = find(termSent)
	}
	return reply, err
}

// stillRefused reports whether a call that the budget has just refused at that limit has not passed since.
func (e *Enforcer) stillRefused(first *firstRefusal) (isRefused bool) {
	q := refusallog.Query{Account: first.account, All: []string{termListed, termPlace + first.entity}}
	q.Since = e.c.Wall(first.due.Add(-smallerTryWithin - time.Second)) // refusals reach the log only roughly in order
	err := e.refusals.Find(q, 1, func(body []byte) bool {
		s := readRefusal(body)
		if s == nil || s.Refusal.DeniedBy == nil || s.Refusal.Observed {
			return false
		}
		by := s.Refusal.DeniedBy
		isSameLimit := by.Assignment.Num == first.Budget.Assignment && by.Limit == first.Limit
		isFinal := s.Refusal.Event == "" || by.Requested > by.Limit-by.Used-s.Standing
		isRefused = isSameLimit && isFinal
		return isRefused
	})
	return isRefused || err != nil
}
