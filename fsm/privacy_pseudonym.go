package fsm

import (
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// The hazard: ledger lines and audit entries are hashed, sealed and archived, so a name in them can never be removed.
//
// The invariant: in an account with pseudonyms, a name enters history only as a number, such as ~17, and only the two
// rows of that pseudonym say whose it is. History is written in three places: a line (settleEvent), an alert and an
// audit entry (record). Sums, indexes, segments and statements follow from the lines. Every reader turns pseudonyms
// back through Names. What decides calls (budgets, policies, reservations) keeps names, and an erasure deletes it.
//
// A pseudonym is the next number of its account, so it needs no key, no randomness and no further entry. Text that only
// looks like a pseudonym gets one too. So nobody can pass for another person, or learn a name, by sending ~17.

// Pseudonymize is the part of a PutAccount that replaces the account's Pseudonyms.
type Pseudonymize struct {
	Subjects []string `msgpack:"s,omitempty"`
	// Taken is the highest number of a value that only looks like a pseudonym, in lines from before the first setting.
	Taken uint64 `msgpack:"t,omitempty"`
}

// PeopleSubjects returns the subjects that have pseudonyms in a new account.
func PeopleSubjects() []string { return []string{schema.SubjectMember, schema.SubjectEndUser} }

// MaxPseudonymized bounds the subjects in an account's Pseudonyms.
const MaxPseudonymized = 16

// IsPseudonym reports whether a stored value has the form of a pseudonym.
func IsPseudonym(value string) bool { return schema.PseudonymNumber(value) != 0 }

func (c *Pseudonymize) check(f *schema.Faults) {
	if c == nil {
		return
	}
	if len(c.Subjects) > MaxPseudonymized {
		f.Add("pseudonymize", "The list of tags (subjects) to pseudonymize has %d entries. Keep at most %d.",
			len(c.Subjects), MaxPseudonymized)
		return
	}
	for i, name := range c.Subjects {
		if err := schema.CheckSubjectName(name); err != nil {
			f.Add(schema.ItemField("pseudonymize", i), "%s Use a name such as member or end_user.", err)
		}
	}
}

// next returns the setting that follows the present one, and the same pointer if nothing changes. c may be nil.
func (c *Pseudonymize) next(present *schema.Pseudonyms, hasLines bool) *schema.Pseudonyms {
	if c == nil {
		return present
	}
	subjects := slices.Compact(sorting.Collect(slices.Values(c.Subjects)))
	if slices.Equal(subjects, present.Covered()) {
		return present
	}
	return &schema.Pseudonyms{Subjects: subjects, Mixed: hasLines || present != nil}
}

// pseudonymCache has the pseudonyms that entries have lately used, by their keys.
//
// Invariant: it has every pseudonym that was made in the present write buffer, because an entry with events reads the store
// without the write buffer. Nothing replicated depends on what else it has.
type pseudonymCache struct {
	byKey map[string]string
	scrub uint64 // the request for a scrub that was the latest when it was last emptied
	key   []byte // scratch
}

// maxCachedPseudonyms bounds the cache to about 30 MB. A name that is not in it costs one read of the store.
const maxCachedPseudonyms = 1 << 18

// trim empties the cache if it is full, or may have names that were deleted. The store must have the whole write buffer.
func (c *pseudonymCache) trim(scrub uint64) {
	if len(c.byKey) > maxCachedPseudonyms || c.scrub != scrub {
		*c = pseudonymCache{scrub: scrub}
	}
}

// conceal returns what history stores for the value of a subject. The account must have Pseudonyms.
func (t *txn) conceal(tn *accountState, subject, value string) string {
	if value == "" || !tn.Pseudonyms.Covers(subject) && schema.PseudonymNumber(value) == 0 {
		return value
	}
	return t.pseudonym(tn, subject, value)
}

// pseudonym returns the pseudonym of a name, and makes it if there is none. If the store fails, so does the whole
// Apply call.
func (t *txn) pseudonym(tn *accountState, subject, value string) string {
	c := &t.s.pseudonyms
	c.key = schema.AppendPseudonymKey(c.key[:0], tn.ID, subject, value)
	if known, ok := c.byKey[string(c.key)]; ok {
		return known
	}
	var number uint64
	if ok, _ := t.Get(c.key, &number); !ok {
		number = t.lastPseudonym(tn) + 1
		t.setLastPseudonym(tn, number)
		t.put(c.key, number)
		name := subject + ":" + schema.NormalValue(subject, value)
		t.put(schema.PseudonymNameKey(tn.ID, number), name)
		t.s.rollups.spellings.NoteSubject(tn.ID, name)
	}
	if c.byKey == nil {
		c.byKey = map[string]string{}
	}
	pseudonym := schema.PseudonymOf(number)
	c.byKey[string(c.key)] = pseudonym
	return pseudonym
}

// lastPseudonym returns the highest number that an account has used. It outlives an erasure, so no number is used twice.
func (t *txn) lastPseudonym(tn *accountState) uint64 {
	if tn.lastPseudonym == 0 {
		_, _ = t.Get(schema.LastPseudonymKey(tn.ID), &tn.lastPseudonym) // an error fails the whole Apply call
	}
	return tn.lastPseudonym
}

func (t *txn) setLastPseudonym(tn *accountState, number uint64) {
	tn.lastPseudonym = number
	t.put(schema.LastPseudonymKey(tn.ID), number)
}

// concealEvent replaces the names in the event of a new line.
func (t *txn) concealEvent(tn *accountState, e *schema.Event) {
	if tn.Pseudonyms == nil {
		return
	}
	e.Hash = schema.StoredBodyHash(e.Hash)
	e.Member = t.conceal(tn, schema.SubjectMember, e.Member)
	e.Subjects = e.Subjects.MapValues(func(subject, value string) string { return t.conceal(tn, subject, value) })
}

// concealer returns what replaces the names in an account's alerts and audit entries, or nil if they keep names.
func (t *txn) concealer(account string) *schema.NameRewriter {
	tn := t.s.accounts[account]
	if tn == nil || len(tn.Pseudonyms.Covered()) == 0 {
		return nil
	}
	return &schema.NameRewriter{
		Subjects: tn.Pseudonyms.Subjects,
		Replace:  func(subject, value string) string { return t.pseudonym(tn, subject, value) },
	}
}

// concealAlert returns an alert as it is stored. It does not change a.
func (t *txn) concealAlert(a *schema.Alert) *schema.Alert {
	r := t.concealer(a.Account)
	if r == nil {
		return a
	}
	stored := r.Alert(a)
	stored.Pseudonyms = true
	return stored
}

// ConcealAlert returns an alert that an AlertListener has heard of, in the form in which it may be stored.
func (x *Txn) ConcealAlert(a *schema.Alert) *schema.Alert { return x.t.concealAlert(a) }

// ActorDirectory is a module that knows the people behind actors.
type ActorDirectory interface {
	// PersonBehind returns the email and the accounts of a member or a person, by either id. It returns "" for another id.
	PersonBehind(id string) (email string, accounts []string)
}

func (s *state) personBehind(id string) (email string, accounts []string) {
	for number := range maxModules {
		if d, ok := s.modules[number].(ActorDirectory); ok {
			return d.PersonBehind(id)
		}
	}
	return "", nil
}

// concealEntry replaces the names in a new audit entry.
func (t *txn) concealEntry(e *schema.AuditEntry) {
	if e.Account == "" {
		t.concealClusterEntry(e)
		return
	}
	r := t.concealer(e.Account)
	if r == nil {
		return
	}
	hidesMembers := slices.Contains(r.Subjects, schema.SubjectMember)
	switch email, _ := t.s.personBehind(e.Actor.ID); {
	case hidesMembers && e.Actor.Type == ActorMember:
		if e.Actor.Name = ""; strings.Contains(email, "@") { // somebody who is erased has no address
			e.Actor.Name = r.Replace(schema.SubjectMember, email)
		}
	case hidesMembers && e.Actor.Type == ActorProvider: // its name has that of the person who signs in
		e.Actor.Name = e.Actor.ID
	default:
		e.Actor.Name = r.Text(e.Actor.Name)
	}
	if e.Reason != "" { // the target of a refusal is whatever the caller has sent; others are ids
		e.Target, e.Reason = r.Text(e.Target), r.Text(e.Reason)
	}
	e.From, e.To = r.Document(e.From), r.Document(e.To)
}

// concealClusterEntry leaves only the id of an actor whom any account keeps out of its history. The cluster's own
// entries have no pseudonyms, because those belong to an account.
func (t *txn) concealClusterEntry(e *schema.AuditEntry) {
	if e.Actor.Type != ActorMember {
		return
	}
	_, accounts := t.s.personBehind(e.Actor.ID)
	for _, id := range accounts {
		if tn := t.s.accounts[id]; tn != nil && tn.Pseudonyms.Covers(schema.SubjectMember) {
			e.Actor.Name = ""
		}
	}
}
