package ledger

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// maxKnownNames bounds the cache of translated pseudonyms in one Names.
const maxKnownNames = 1 << 14

// SpellingFunc returns the forms with capital letters in which the ledger stores a lower-case name. subject selects
// members or end users, and hasAny reports whether any of their names is stored with capitals. See Spellings.Of.
type SpellingFunc func(account, subject, value string) (all []string, hasAny bool)

// Names translates between the names of an account's members and tags and the pseudonyms that are stored in their place
// (see fsm/privacy_pseudonym.go). A pseudonym whose name was erased is left untranslated. A Names serves one request on
// one goroutine, and must not be used inside an fsm.View.
type Names struct {
	account string
	// setting is nil if the account has never used pseudonyms. No pseudonym is then looked up.
	setting *schema.Pseudonyms
	get     func(key []byte, into any) (bool, error)
	// known maps a pseudonym's number to the name behind it, such as "member:ann", or to "" if the name was erased.
	known map[uint64]string
	err   error

	spellings SpellingFunc
}

// NewNames returns a translator of an account's pseudonyms. setting is nil if the account has never used pseudonyms.
// get reads one stored value. If spellings is nil, other capitalizations of a name are not looked for.
func NewNames(account string, setting *schema.Pseudonyms, get schema.GetFunc, spellings SpellingFunc) *Names {
	return &Names{account: account, setting: setting, get: get, spellings: spellings}
}

// Fail records a failure of the store, unless an earlier failure is recorded. err may be nil.
func (n *Names) Fail(err error) { n.err = cmp.Or(n.err, err) }

// Err returns the first error in reading the store. After an error, some pseudonyms may have been left untranslated.
func (n *Names) Err() error { return n.err }

// HasPseudonyms reports whether the account's stored records may contain pseudonyms. The receiver may be nil.
func (n *Names) HasPseudonyms() bool { return n != nil && n.setting != nil }

// Mixed reports whether one name may be stored both in plain text and as a pseudonym. Readers must then count the two
// forms as the same name.
func (n *Names) Mixed() bool { return n.setting != nil && n.setting.Mixed }

func (n *Names) read(key []byte, into any) {
	_, err := n.get(key, into)
	n.Fail(err)
}

// lookUp returns the subject and the name that a pseudonym stands for. Both results are empty if the text is not a
// pseudonym, or if the name was erased.
func (n *Names) lookUp(stored string) (subject, value string) {
	number := schema.PseudonymNumber(stored)
	if number == 0 || n.setting == nil {
		return "", ""
	}
	pair, ok := n.known[number]
	if !ok {
		if n.known == nil || len(n.known) >= maxKnownNames {
			n.known = map[uint64]string{}
		}
		n.read(schema.PseudonymNameKey(n.account, number), &pair)
		n.known[number] = pair
	}
	subject, value, _ = strings.Cut(pair, ":")
	return subject, value
}

// Name translates a pseudonym back to a name. subject says what is named: a member (schema.SubjectMember) or a tag,
// such as end_user. A value that is not a known pseudonym for that subject is returned unchanged.
func (n *Names) Name(subject, stored string) string {
	if owner, value := n.lookUp(stored); owner == subject && value != "" {
		return value
	}
	return stored
}

// Pseudonym returns the pseudonym of a name, or "" if the name has none.
func (n *Names) Pseudonym(subject, value string) string {
	var number uint64
	if n.setting != nil && value != "" {
		n.read(schema.AppendPseudonymKey(nil, n.account, subject, value), &number)
	}
	if number == 0 {
		return ""
	}
	return schema.PseudonymOf(number)
}

// StoredForms returns, in ascending order, every form in which a name may be stored: the name's spellings and their
// pseudonyms. Given a pseudonym, StoredForms returns it, so an erased person's usage can still be queried.
func (n *Names) StoredForms(subject, value string) []string {
	var all []string
	for _, name := range n.spellingsOf(subject, value) {
		pseudonym := n.Pseudonym(subject, name)
		if pseudonym != "" {
			all = append(all, pseudonym)
		}
		// Lines may also hold the name in plain text. Skip that form if it looks like a pseudonym, because it would
		// match the lines of the person who has that pseudonym.
		mayBeInLines := n.Mixed() && schema.PseudonymNumber(name) == 0
		if pseudonym == "" || mayBeInLines {
			all = append(all, name)
		}
	}
	sorting.Strings(all)
	return slices.Compact(all)
}

// spellingsOf returns the capitalizations in which a name may be stored.
func (n *Names) spellingsOf(subject, value string) []string {
	isMember := subject == schema.SubjectMember && value != ""
	ignoresCase := isMember || schema.IsEndUserAddress(subject+":"+value)
	if !ignoresCase || n.spellings == nil {
		return []string{schema.NormalValue(subject, value)}
	}
	folded := schema.FoldedValue(subject, value)
	others, _ := n.spellings(n.account, subject, folded)
	return append(others, folded)
}

// HasSeveralForms reports whether one member, or one value of the tag named subject, may be stored in several forms:
// two capitalizations, or a name and its pseudonym. Readers must count all forms as the same value.
func (n *Names) HasSeveralForms(subject string) bool {
	if subject == schema.SubjectMember || n.Mixed() {
		return true
	}
	if subject != schema.SubjectEndUser || n.spellings == nil {
		return false
	}
	_, hasAny := n.spellings(n.account, subject, "")
	return hasAny
}

// Filters expands a filter that uses plain names into one filter for each stored form of those names. No line passes
// more than one of the returned filters.
func (n *Names) Filters(f Filter) (all []Filter) {
	subject, value, _ := strings.Cut(f.Subject, ":")
	for _, member := range n.StoredForms(schema.SubjectMember, f.Member) {
		for _, stored := range n.StoredForms(subject, value) {
			each := f
			if each.Member = member; value != "" {
				each.Subject = subject + ":" + stored
			}
			all = append(all, each)
		}
	}
	return all
}

// Reveal replaces the pseudonyms in a line's event with names. Afterwards the line no longer matches its hash.
func (n *Names) Reveal(e *schema.Event) {
	if n.HasPseudonyms() {
		e.Member, e.Subjects = n.Name(schema.SubjectMember, e.Member), e.Subjects.MapValues(n.Name)
	}
}

var pseudonymInReason = regexp.MustCompile(`\{(` + schema.PseudonymPattern + `)\}`)

// Reason returns the reason that a line states, with names in place of pseudonyms. An erased name becomes
// schema.ErasedText.
func (n *Names) Reason(stored string) string {
	if !n.HasPseudonyms() {
		return stored
	}
	return pseudonymInReason.ReplaceAllStringFunc(stored, func(found string) string {
		_, name := n.lookUp(strings.Trim(found, "{}"))
		return cmp.Or(name, schema.ErasedText)
	})
}

// OfEvent maps each pseudonym in a line's event to the name behind it. The result is nil if there are no such names.
func (n *Names) OfEvent(e *schema.Event) map[string]string {
	if !n.HasPseudonyms() {
		return nil
	}
	var names nameTable
	names.add(e.Member, n.Name(schema.SubjectMember, e.Member))
	for subject, stored := range e.Subjects.All() {
		names.add(string(stored), n.Name(string(subject), string(stored)))
	}
	return names
}

// OfLine maps each pseudonym in a line's event, and in the line's reason, to the name behind it.
func (n *Names) OfLine(l *schema.Line) map[string]string {
	names := nameTable(n.OfEvent(&l.Event))
	if n.HasPseudonyms() && l.Reason != "" {
		for _, match := range pseudonymInReason.FindAllStringSubmatch(l.Reason, -1) {
			_, name := n.lookUp(match[1])
			names.add(match[1], name)
		}
	}
	return names
}

// OfEntry maps each pseudonym in an audit entry to the name behind it. The result is nil if there are no such names.
func (n *Names) OfEntry(e *schema.AuditEntry) map[string]string {
	if !n.HasPseudonyms() {
		return nil
	}
	var names nameTable
	for _, text := range []string{e.Actor.Name, e.Target, e.Reason, string(e.From), string(e.To)} {
		for _, stored := range schema.AnyPseudonym.FindAllString(text, -1) {
			_, name := n.lookUp(stored)
			names.add(stored, name)
		}
	}
	return names
}

// Alert returns an alert with names in place of pseudonyms. The given alert is not changed.
func (n *Names) Alert(a *schema.Alert) *schema.Alert {
	if !a.Pseudonyms {
		return a
	}
	r := schema.NameRewriter{Replace: func(_, stored string) string {
		_, name := n.lookUp(stored)
		return cmp.Or(name, stored)
	}}
	named := r.Alert(a)
	named.Pseudonyms = false
	return named
}

// Statement returns a copy of a monthly statement with names in place of the pseudonyms in the rows' Group and Reason.
// Rows that are grouped by member or by tag are sorted again, by name. The given statement is not changed.
func (n *Names) Statement(s *schema.Statement) *schema.Statement {
	if !n.HasPseudonyms() {
		return s
	}
	named := *s
	named.Adjustments = slices.Clone(s.Adjustments)
	for i, row := range s.Adjustments {
		named.Adjustments[i].Reason = n.Reason(row.Reason)
	}
	subject, bySubject := s.Layout.GroupBy.Subject()
	if !bySubject {
		return &named
	}
	for _, rows := range []*[]schema.StatementRow{&named.Usage, &named.Adjustments} {
		*rows = slices.Clone(*rows)
		for i := range *rows {
			(*rows)[i].Group = n.Name(subject, (*rows)[i].Group)
		}
		slices.SortStableFunc(*rows, func(a, b schema.StatementRow) int {
			return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Period, b.Period),
				cmp.Compare(a.Group, b.Group), cmp.Compare(a.Entity, b.Entity))
		})
	}
	return &named
}

// nameTable maps pseudonyms to names. An empty table is nil.
type nameTable map[string]string

func (t *nameTable) add(stored, name string) {
	if name == stored || name == "" {
		return
	}
	if *t == nil {
		*t = nameTable{}
	}
	(*t)[stored] = name
}
