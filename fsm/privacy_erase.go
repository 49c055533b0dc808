package fsm

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/store"
	"github.com/bursar-dev/bursar/internal/modelname"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// Erase removes a name from everything that can change, in one entry: the rows of its pseudonym, its budgets, and
// what modules and free text have of it. Lines, sums and audit entries stay as they are, so every hash holds. The entry
// asks for a scrub, which takes the deleted bytes, and the entry itself, out of every node's files.
type Erase struct {
	Account string `msgpack:"a"`
	ID      string `msgpack:"i"` // by which the audit trail knows it
	Subject string `msgpack:"s"` // name, colon and value
}

func (Erase) kind() kind { return kindErase }

// ErasureReport says what an erasure does.
type ErasureReport struct {
	Pseudonym string              // that history has of the name; empty: none
	Member    string              // id of the member who had the name; empty: none
	Removed   map[string]int      // how many things of each kind are deleted, or lose the name
	Remaining []string            // what keeps the name and can be changed by hand, in words
	Budgets   []schema.Assignment // that are deleted
}

// Eraser is a module that may have names.
type Eraser interface {
	// PlanErasure tells x what the module removes and what it keeps, or refuses the erasure. It changes nothing. Its
	// refusal must not have the name, because refusals are stored.
	PlanErasure(v ModuleView, x *Erasure) *schema.Error
}

// Erasure is an erasure that is being planned. A dry run and the entry itself make the same plan.
type Erasure struct {
	ErasureReport
	Account        string
	Subject, Value string // a member's Value is in lower case

	values  []string // Value, and a member's other addresses or an end user's other spellings
	anyCase bool     // Value is an end user's address
	s       *state
	store   schema.RowReader
	module  uint8 // that is planning
	steps   []func(*Txn)
	renamed map[string]bool // entities that lose their names
	err     error           // of the store
}

// Email returns the address that is erased, in lower case, or "" if the subject is not SubjectMember.
func (x *Erasure) Email() string {
	if x.Subject != schema.SubjectMember {
		return ""
	}
	return x.Value
}

// Is reports whether a whole text, such as an item of a list of addresses, is the name.
func (x *Erasure) Is(text string) bool {
	return slices.ContainsFunc(x.values, func(value string) bool { return modelname.Fold(text) == modelname.Fold(value) })
}

// isValue reports whether the value of a subject is the name.
func (x *Erasure) isValue(subject, value string) bool {
	if x.anyCase {
		value = schema.FoldAddress(value)
	}
	return subject == x.Subject && slices.Contains(x.values, schema.NormalValue(subject, value))
}

// redactor replaces the name and leaves all others.
func (x *Erasure) redactor() *schema.NameRewriter {
	return &schema.NameRewriter{Subjects: []string{x.Subject}, Replace: func(subject, value string) string {
		isAddressInText := subject == schema.SubjectText && strings.Contains(value, "@") && x.Is(value)
		if x.isValue(subject, value) || isAddressInText {
			return schema.ErasedText
		}
		return value
	}}
}

// mayHave reports whether stored bytes have the name's letters. Most rows do not, and need not be decoded.
func (x *Erasure) mayHave(stored []byte) bool {
	if strings.ContainsFunc(x.Value, func(r rune) bool { return r == '"' || r == '\\' || r >= utf8.RuneSelf }) {
		return true // a document may have it escaped
	}
	stored = bytes.ToLower(stored)
	return slices.ContainsFunc(x.values, func(value string) bool { return bytes.Contains(stored, []byte(strings.ToLower(value))) })
}

// Redact returns a text without the name, where it is an email address or follows its subject and a colon. A bare
// value stays, because an end user called admin must not rename a team.
func (x *Erasure) Redact(text string) string {
	if !strings.Contains(text, "@") && !strings.Contains(text, x.Value) {
		return text
	}
	return x.redactor().Text(text)
}

// Mentions reports whether Redact would change any of some texts.
func (x *Erasure) Mentions(texts ...string) bool {
	return slices.ContainsFunc(texts, func(text string) bool { return x.Redact(text) != text })
}

// RedactAlert returns a stored alert without the name, and whether it had it.
func (x *Erasure) RedactAlert(a *schema.Alert) (_ *schema.Alert, changed bool) {
	next := x.redactor().Alert(a)
	return next, !bytes.Equal(next.Details, a.Details) || a.Budget != nil && next.Budget.Subject != a.Budget.Subject
}

// Remove plans that one thing of a kind is deleted or loses the name. A step must not depend on another.
func (x *Erasure) Remove(kind string, step func(*Txn)) {
	x.Removed[kind]++
	x.Forget(step)
}

// Forget is Remove for something that the report does not count.
func (x *Erasure) Forget(step func(*Txn)) {
	module := x.module
	x.steps = append(x.steps, func(t *Txn) { step(&Txn{t.t, module}) })
}

// Keep reports something that goes on having the name.
func (x *Erasure) Keep(format string, args ...any) {
	x.Remaining = append(x.Remaining, fmt.Sprintf(format, args...))
}

// KeepIfIn reports a setting that has the name.
func (x *Erasure) KeepIfIn(what string, setting any) {
	if x.isIn(setting) {
		x.Keep("%s: change it", what)
	}
}

// isIn reports whether any text of a setting has the name, also as a part of a link.
func (x *Erasure) isIn(setting any) (hasName bool) {
	document, _ := json.Marshal(setting) // settings are plain data
	schema.MapStrings(document, func(_, _, text string) string {
		hasName = hasName || x.Mentions(text, querySeparators.Replace(text))
		return text
	})
	return hasName
}

// querySeparators frees an address in a URL's query from its parameter, which would pass for a part of it.
var querySeparators = strings.NewReplacer("=", " ", "&", " ", "%40", "@")

// Rename plans that an entity's name becomes ErasedText.
func (x *Erasure) Rename(entity string) { x.renamed[entity] = true }

// EachRowWithName calls f for the rows of the planning module, below a prefix, that may have the name.
func EachRowWithName[T any](x *Erasure, prefix string, f func(row *T)) {
	eachWithName(x, append([]byte{schema.TableModule, x.module}, prefix...), func(_ []byte, row *T) { f(row) })
}

func eachWithName[T any](x *Erasure, prefix []byte, f func(key []byte, row *T)) {
	lower, upper := schema.PrefixRange(prefix)
	err := x.store.Scan(lower, upper, false, func(key, value []byte) (bool, error) {
		if !x.mayHave(value) {
			return true, nil
		}
		row := new(T)
		err := schema.DecodeValue(value, row)
		if err == nil {
			f(slices.Clone(key), row)
		}
		return err == nil, err
	})
	if x.err == nil {
		x.err = err
	}
}

// planErasure changes nothing. If the store fails, the plan has err.
func (s *state) planErasure(store schema.RowReader, c Erase) (*Erasure, *schema.Error) {
	tn, err := (&txn{s: s}).account(c.Account)
	if err != nil {
		return nil, err
	}
	subject, value, _ := strings.Cut(c.Subject, ":")
	for _, err := range []error{schema.CheckSubjectName(subject), schema.CheckSubjectValue([]byte(value))} {
		if err != nil {
			return nil, schema.Invalid("subject",
				"%s Enter the person as TAG:VALUE, such as end_user:u-17 or member:ada@example.com.", err)
		}
	}
	x := &Erasure{
		Account: tn.ID, Subject: subject, Value: schema.NormalValue(subject, value), s: s, store: store,
		renamed: map[string]bool{},
	}
	x.values = s.valuesOf(tn.ID, subject, x.Value)
	x.anyCase = schema.IsEndUserAddress(c.Subject) && !s.old(replay.EndUsersKeepTheirCase)
	if x.anyCase {
		x.values = x.spellingsToErase(tn)
	}
	x.Value = x.values[0]
	x.Removed = map[string]int{}
	for number := range maxModules {
		if m, ok := s.modules[number].(Eraser); ok {
			x.module = number
			if err := m.PlanErasure(&View{s: s}, x); err != nil {
				return nil, err
			}
		}
	}
	for _, value := range x.values {
		if err := x.planBudgets(tn, value); err != nil {
			return nil, err
		}
	}
	x.planEntities(tn)
	x.planRaises(tn)
	x.planTokens()
	x.planAlerts()
	for _, value := range x.values {
		x.planPseudonyms(tn, value)
	}
	return x, nil
}

// ErrCallsUnderWay refuses an erasure, because the events of those calls would bring the name back.
var ErrCallsUnderWay = schema.Conflict("This person still has calls in progress. Stop their calls, wait until those have finished or expired, and retry.")

func (x *Erasure) planBudgets(tn *accountState, value string) *schema.Error {
	held, pair := x.s.heldAssignments(), x.Subject+":"+value
	for _, entity := range sorting.Keys(tn.poolNames) {
		for r := range tn.records(schema.Spender{Entity: entity, Subject: pair}) {
			if held[r.num] {
				return ErrCallsUnderWay
			}
			if err := (&txn{s: x.s}).checkHoldsNoCredits(r); err != nil { // they were paid for
				return err
			}
			x.Budgets = append(x.Budgets, *x.s.assignment(r))
			x.Remove("budgets", func(t *Txn) { t.t.deleteAssignment(tn, r) })
		}
	}
	for _, row := range x.s.reservations {
		// A caller has its subjects in their canonical form, and its member as it was sent.
		caller := row.Caller
		if x.anyCase {
			caller = schema.FoldAddress(caller)
		}
		bySubject := strings.Contains(caller, pair+"\n")
		byEmail := strings.Contains(x.Email(), "@") && strings.Contains(modelname.Fold(row.Caller), value)
		if row.Account == tn.ID && (bySubject || byEmail) {
			return ErrCallsUnderWay
		}
	}
	return nil
}

func (x *Erasure) planEntities(tn *accountState) {
	tn.walk(tn.ID, func(e *schema.Entity, _ int) bool {
		if x.Is(e.ID) || x.Mentions(e.ID) {
			x.Keep("the ID %s of a team, customer or key: IDs never change, and ledger lines have it", e.ID)
		}
		next, changed := *e, false
		if next.Name = x.Redact(e.Name); x.renamed[e.ID] {
			next.Name = schema.ErasedText
		}
		for key, value := range e.Metadata {
			changed = changed || x.Mentions(key, value)
		}
		if changed {
			next.Metadata = map[string]string{}
			for key, value := range e.Metadata {
				if !x.Mentions(key) {
					next.Metadata[key] = x.Redact(value)
				}
			}
		}
		switch {
		case !changed && next.Name == e.Name:
		case e.ID == tn.ID:
			x.Keep("the account's own name or metadata")
		default:
			x.Remove("entities", func(t *Txn) {
				next.UpdatedAt = x.s.now
				t.t.storeEntity(tn, &next)
			})
		}
		return true
	})
}

// planRaises redacts the reasons of raises. Every raise is in the heap of ends, in an order that differs between replicas.
func (x *Erasure) planRaises(tn *accountState) {
	mentioned := map[uint64]bool{}
	for _, end := range x.s.raiseEnds {
		r := x.s.records.get(end.assignment)
		if r != nil && r.account() == tn.ID &&
			slices.ContainsFunc(r.raises(), func(g schema.Raise) bool { return x.Mentions(g.Reason) }) {
			mentioned[r.num] = true
		}
	}
	for _, deleted := range x.Budgets {
		delete(mentioned, deleted.Num)
	}
	for _, num := range slices.Sorted(maps.Keys(mentioned)) {
		x.Remove("raises", func(t *Txn) {
			r := x.s.records.get(num)
			raises := slices.Clone(r.raises())
			for i := range raises {
				raises[i].Reason = x.Redact(raises[i].Reason)
			}
			t.t.changeRaises(r, raises, x.s.now)
		})
	}
}

func (x *Erasure) planTokens() {
	for _, id := range sorting.Keys(x.s.tokenIDs) {
		if k := *x.s.tokenIDs[id]; k.Account == x.Account && x.Mentions(k.Name) {
			x.Remove("tokens", func(t *Txn) {
				k.Name = x.Redact(k.Name)
				x.s.tokens[k.Digest], x.s.tokenIDs[k.ID] = &k, &k
				t.t.put(schema.TokenKey(k.ID), &k)
				t.TouchTokens()
			})
		}
	}
}

// planAlerts redacts the alerts that were stored without pseudonyms. No hash covers an alert.
func (x *Erasure) planAlerts() {
	eachWithName(x, schema.AccountPrefix(schema.TableAlert, x.Account), func(key []byte, a *schema.Alert) {
		if next, changed := x.RedactAlert(a); changed {
			x.Remove("alerts", func(t *Txn) { t.t.put(key, next) })
		}
	})
}

// planPseudonyms deletes the rows of the name under its subject, and as an address in free text.
func (x *Erasure) planPseudonyms(tn *accountState, value string) {
	names := ledger.NewNames(tn.ID, tn.Pseudonyms, x.store.Get, nil)
	x.Pseudonym = cmp.Or(x.Pseudonym, names.Pseudonym(x.Subject, value))
	subjects, others := []string{x.Subject, schema.SubjectText}, tn.Pseudonyms.Covered()
	if x.anyCase && value != x.Value { // the lower case has had what all spellings share
		subjects, others = subjects[:1], nil
	}
	for _, subject := range subjects {
		if number := schema.PseudonymNumber(names.Pseudonym(subject, value)); number != 0 {
			x.Remove("pseudonyms", func(t *Txn) {
				t.t.del(schema.AppendPseudonymKey(nil, tn.ID, subject, value))
				t.t.del(schema.PseudonymNameKey(tn.ID, number))
			})
		}
	}
	for _, other := range others {
		if other != x.Subject && strings.Contains(value, "@") && names.Pseudonym(other, value) != "" {
			x.Keep("the same address as the subject %s: erase that too", other)
		}
	}
	if x.err == nil {
		x.err = names.Err()
	}
}

// erasureDocument is an erasure in the audit trail.
type erasureDocument struct {
	ID        string         `json:"id"`
	Kind      string         `json:"kind"` // the subject's name
	Pseudonym string         `json:"pseudonym,omitempty"`
	Member    string         `json:"member,omitempty"`
	Removed   map[string]int `json:"removed"`
}

func (t *txn) applyErase(c Erase) *schema.Error {
	var f schema.Faults
	if f.ID("id", "ID", c.ID); f.Err() != nil {
		return f.Err()
	}
	x, err := t.s.planErasure(t, c)
	if err != nil {
		return err
	}
	t.fail(x.err)
	// The audit entries of single steps would have the name, in the documents from before each step.
	t.unaudited = true
	for _, step := range x.steps {
		step(&Txn{t: t})
	}
	t.unaudited = false
	t.s.pseudonyms.byKey = nil // this entry's write buffer is indexed, so it needs no cache
	t.forgetRefusals(x)
	for i := 0; i < len(x.values) && !t.old(replay.BudgetsStartAtZero); i++ {
		t.delFew(schema.PrefixRange(schema.ForgottenPrefix(x.Account, x.Subject+":"+x.values[i])))
	}
	t.changes.c.Erased = append(t.changes.c.Erased, x.erased(t.index))
	t.changes.account(x.Account)

	// Not by way of audit: the pseudonym would get another, and an actor may be named after the person.
	entry := schema.AuditEntry{
		Action: schema.ActionErase, Account: x.Account, Target: c.ID, Count: 1, Actor: t.cmd.Actor,
	}
	entry.Actor.Name = x.Redact(entry.Actor.Name)
	t.concealEntry(&entry)
	entry.To = t.document(erasureDocument{c.ID, x.Subject, x.Pseudonym, x.Member, x.Removed})
	t.appendEntry(entry)
	t.requestScrub()
	return nil
}

// forgetRefusals takes the words from remembered refusals that may have the name. The words are each replica's own, so
// the checksum does not cover this.
func (t *txn) forgetRefusals(x *Erasure) {
	for _, r := range t.s.memory.byID {
		hasName := func(e schema.FieldError) bool { return x.mayHave([]byte(e.Message)) }
		if r.Code == "" || !hasName(schema.FieldError{Message: r.Message}) && !slices.ContainsFunc(r.Fields, hasName) {
			continue
		}
		*r = *r.withoutWords()
		r.Message = "This request was refused earlier, and the reason is no longer stored. Retry the request to see the reason."
		stored, err := schema.EncodeValue(r)
		t.fail(err)
		t.fail(t.writeBuffer.batch.Set(schema.CommandOutcomeKey(uint16(r.Seq%memorySize)), stored, nil))
	}
}

// storeReader reads a pinned store.
type storeReader struct{ st *store.Store }

func (r storeReader) Get(key []byte, into any) (bool, error) { return store.Get(r.st.DB, key, into) }

func (r storeReader) Scan(lower, upper []byte, reverse bool, f func(key, value []byte) (bool, error)) error {
	return store.Scan(r.st.DB, lower, upper, reverse, f)
}
