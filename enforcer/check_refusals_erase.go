package enforcer

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/bursar-dev/bursar/enforcer/refusallog"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/modelname"
)

// The hazard: refusals have names, and lie outside the state, where an erasure does not reach.
//
// Invariant: before a node reads its refusals, and in each scrub, it takes out the names of all erasures that it has
// applied. The log's mark is the index up to which that is done, so a crash forgets none.
//
// A node that applies an erasure drops the refusals that have the name. One that gets the erasure in a snapshot never
// learns the name. It keeps a name only if the state proves that it is somebody else's: it still has its pseudonym,
// or its budget. Any other refusal stays without the name.

// erasures is what this node has yet to take out of its refusals.
type erasures struct {
	working     sync.Mutex    // held by eraseRefusals
	doneThrough atomic.Uint64 // a log index

	mu      sync.Mutex
	pending pendingErasures
}

type pendingErasures struct {
	through     uint64 // a log index
	applied     []fsm.Erased
	mayLackSome bool // the node has started, or has installed a snapshot
}

func (r *erasures) add(more pendingErasures) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pending.through = max(r.pending.through, more.through)
	r.pending.applied = append(r.pending.applied, more.applied...)
	r.pending.mayLackSome = r.pending.mayLackSome || more.mayLackSome
}

func (r *erasures) take() pendingErasures {
	r.mu.Lock()
	defer r.mu.Unlock()
	taken := r.pending
	r.pending = pendingErasures{through: taken.through}
	return taken
}

// noteErased follows the log. It does not use the disk.
func (e *Enforcer) noteErased(c *fsm.Changes) {
	if c.Full || c.Purged || len(c.Erased) > 0 {
		e.erasures.add(pendingErasures{through: c.Index, applied: c.Erased, mayLackSome: c.Full})
	}
}

// eraseRefusals waits until this node has applied an index. Then it takes erased names and purged accounts out of its refusals.
func (e *Enforcer) eraseRefusals(ctx context.Context, index uint64) error {
	if err := e.m.WaitApplied(ctx, index); err != nil {
		return err
	}
	r := &e.erasures
	r.working.Lock()
	defer r.working.Unlock()
	p := r.take()
	if !p.mayLackSome && p.through == r.doneThrough.Load() {
		return nil
	}
	err := e.refusals.Sift(func(mark uint64) (uint64, map[string]refusallog.Sieve, error) {
		sieves, err := e.sieves(p, mark)
		return max(mark, p.through), sieves, err
	})
	if err != nil {
		r.add(p)
		return err
	}
	r.doneThrough.Store(p.through)
	return nil
}

// sieves returns what is to be done to each account's refusals, which have met the erasures up to mark.
func (e *Enforcer) sieves(p pendingErasures, mark uint64) (map[string]refusallog.Sieve, error) {
	all := slices.Clone(p.applied)
	if p.mayLackSome {
		audited, err := e.m.ErasuresAfter(mark)
		if err != nil {
			return nil, err
		}
		for _, x := range audited {
			isKnown := slices.ContainsFunc(p.applied, func(known fsm.Erased) bool { return known.Index == x.Index })
			if !isKnown && x.Index <= p.through {
				all = append(all, x)
			}
		}
	}
	byAccount := map[string][]fsm.Erased{}
	for _, x := range all {
		byAccount[x.Account] = append(byAccount[x.Account], x)
	}
	sieves := map[string]refusallog.Sieve{}
	for account, erased := range byAccount {
		names := e.m.Names(account)
		sieves[account] = func(body []byte) (bool, refusallog.Record) { return e.siftRefusal(body, erased, names) }
	}
	e.m.View(func(v *fsm.View) {
		for _, d := range v.Deletions(func(d *schema.Deletion) bool { return d.Scrub > mark }) {
			sieves[d.Account] = func([]byte) (bool, refusallog.Record) { return false, nil }
		}
	})
	return sieves, nil
}

func (e *Enforcer) siftRefusal(body []byte, erased []fsm.Erased, names *ledger.Names) (keep bool, instead refusallog.Record) {
	s := readRefusal(body)
	if s == nil {
		return false, nil
	}
	for _, x := range erased {
		switch {
		case x.Index <= s.Index: // the name has come back since
		case x.Name != nil:
			if s.Refusal.hasName(x) {
				return false, nil
			}
		default:
			name := s.Refusal.nameOf(x.Subject)
			isErased, isOther := e.judgeName(s, name, names)
			if isErased {
				return false, nil
			}
			if s.removeUnproven(x.Subject, name, isOther) {
				instead = s
			}
		}
	}
	return true, instead
}

// nameOf returns the one of names that has a subject, or "".
func (x *Refusal) nameOf(subject string) string {
	for _, name := range x.names() {
		if strings.HasPrefix(name, subject+":") {
			return name
		}
	}
	return ""
}

func (x *Refusal) hasName(erased fsm.Erased) bool {
	isTheirs := func(name string) bool {
		value, hasSubject := strings.CutPrefix(name, erased.Subject+":")
		return hasSubject && erased.Name.IsValue(value)
	}
	isMentioned := erased.Name.Mentions(x.Detail, x.Event, x.Request) || erased.Name.Mentions(x.Entities...)
	return isMentioned || slices.ContainsFunc(x.names(), isTheirs)
}

// judgeName says what the state proves of a name in a refusal: that it was erased, that it was not, or nothing.
func (e *Enforcer) judgeName(s *storedRefusal, name string, names *ledger.Names) (isErased, isOther bool) {
	if was := s.Pseudonyms[name]; was != "" {
		subject, value, _ := strings.Cut(name, ":")
		isSame := names.Pseudonym(subject, value) == was
		return !isSame, isSame
	}
	if name != "" && name == s.Refusal.budgetSubject() {
		e.m.View(func(v *fsm.View) { isOther = v.AssignmentByNum(s.Refusal.DeniedBy.Assignment.Num) != nil })
	}
	return false, isOther
}

// removeUnproven takes out what may be the name of an erasure of a subject: the refusal's own name of that subject,
// unless it is proven to be another, and texts that may have it. It reports whether it has changed anything.
func (s *storedRefusal) removeUnproven(subject, name string, isOther bool) (isChanged bool) {
	x := &s.Refusal
	value := modelname.Fold(strings.TrimPrefix(name, subject+":"))
	mayHaveName := func(text string) bool {
		text = modelname.Fold(text)
		if isOther {
			text = strings.ReplaceAll(text, subject+":"+value, "")
		}
		if isOther && strings.Contains(value, "@") {
			text = strings.ReplaceAll(text, value, "")
		}
		return strings.Contains(text, "@") || strings.Contains(text, subject+":")
	}
	for _, text := range []*string{&x.Detail, &x.Event, &x.Request} {
		if mayHaveName(*text) {
			*text = ""
			isChanged = true
		}
	}
	if name == "" || isOther {
		return isChanged
	}
	if name == x.budgetSubject() {
		x.DeniedBy.Assignment.Subject = subject + ":" + schema.ErasedText
	}
	if subject == schema.SubjectMember {
		x.Member = ""
	}
	if strings.Contains(modelname.Fold(x.Detail), value) {
		x.Detail = ""
	}
	var others schema.Subjects
	for pair := range x.Subjects.Pairs() {
		if string(pair) != name {
			others = append(append(others, pair...), '\n')
		}
	}
	x.Subjects = others
	return true
}

// ScrubRefusals removes the bytes of erased names and purged accounts from the log of refusals.
func (e *Enforcer) ScrubRefusals(ctx context.Context) error {
	index, _ := e.m.Applied()
	if err := e.eraseRefusals(ctx, index); err != nil {
		return err
	}
	return e.refusals.Scrub(ctx)
}
