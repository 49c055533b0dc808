package ledger

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/schema"
)

// Names translates between one account's names and what its history stores; see privacy_pseudonym.go. A pseudonym whose
// name was erased stays as it is. Names is for one request and one goroutine, and must not be used inside a View.
type Names struct {
	account string
	setting *schema.Pseudonyms // nil: the account has never had pseudonyms, and nothing is read
	get     func(key []byte, into any) (bool, error)
	known   map[uint64]string // subject:value by number; empty: erased
	err     error

	spellings SpellingFunc // nil: no other spelling is looked for
}

// maxKnownNames bounds the names that one reader remembers.
const maxKnownNames = 1 << 14

// SpellingFunc returns the spellings with capitals that the ledger has of a value, as spellings.Of does.
type SpellingFunc func(account, subject, value string) (all []string, hasAny bool)

// NewNames returns the Names of an account with a setting of pseudonyms, which may be nil. get reads one stored value.
// With nil for spellings, no other spelling of a name is looked for.
func NewNames(account string, setting *schema.Pseudonyms, get schema.GetFunc, spellings SpellingFunc) *Names {
	return &Names{account: account, setting: setting, get: get, spellings: spellings}
}

// Fail records a failure of the store, unless an earlier failure is recorded. err may be nil.
func (n *Names) Fail(err error) { n.err = cmp.Or(n.err, err) }

// Err returns the first failure of the store. After one, pseudonyms have stayed as they were.
func (n *Names) Err() error { return n.err }

// Used reports whether the account's history may have pseudonyms. n may be nil.
func (n *Names) Used() bool { return n != nil && n.setting != nil }

// Mixed reports whether history may have one name in both forms, which readers must count as one.
func (n *Names) Mixed() bool { return n.setting != nil && n.setting.Mixed }

func (n *Names) read(key []byte, into any) {
	_, err := n.get(key, into)
	n.Fail(err)
}

// lookUp returns whose a pseudonym is. Both are empty for any other text.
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
		n.read(schema.NameKey(n.account, number), &pair)
		n.known[number] = pair
	}
	subject, value, _ = strings.Cut(pair, ":")
	return subject, value
}

// Name returns the name behind a stored value of a subject, which may be SubjectMember.
func (n *Names) Name(subject, stored string) string {
	if its, value := n.lookUp(stored); its == subject && value != "" {
		return value
	}
	return stored
}

// Pseudonym returns the pseudonym of a name, or "".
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

// Stored returns the values under which history has a name, ascending. A pseudonym finds itself, so the
// usage of somebody who is erased can still be asked for.
func (n *Names) Stored(subject, value string) []string {
	var all []string
	for _, name := range n.spellingsOf(subject, value) {
		pseudonym := n.Pseudonym(subject, name)
		if pseudonym != "" {
			all = append(all, pseudonym)
		}
		mayBeInLines := n.Mixed() && schema.PseudonymNumber(name) == 0 // otherwise it is somebody else's pseudonym
		if pseudonym == "" || mayBeInLines {
			all = append(all, name)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// spellingsOf returns the spellings that history may have of a name.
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

// HasSeveralForms reports whether history may have one value of a subject in several forms, which readers must count as one.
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

// Filters returns the filters that together find the lines which f finds by names. No line passes two of them.
func (n *Names) Filters(f Filter) (all []Filter) {
	subject, value, _ := strings.Cut(f.Subject, ":")
	for _, member := range n.Stored(schema.SubjectMember, f.Member) {
		for _, stored := range n.Stored(subject, value) {
			each := f
			if each.Member = member; value != "" {
				each.Subject = subject + ":" + stored
			}
			all = append(all, each)
		}
	}
	return all
}

// Reveal puts names in the place of pseudonyms in a line's event. The line's hash no longer fits it then.
func (n *Names) Reveal(e *schema.Event) {
	if n.Used() {
		e.Member, e.Subjects = n.Name(schema.SubjectMember, e.Member), e.Subjects.MapValues(n.Name)
	}
}

// nameTable has names by their pseudonyms. It is nil while it is empty.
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

// OfEvent returns the names of the pseudonyms in a line's event, or nil.
func (n *Names) OfEvent(e *schema.Event) map[string]string {
	if !n.Used() {
		return nil
	}
	var names nameTable
	names.add(e.Member, n.Name(schema.SubjectMember, e.Member))
	for subject, stored := range e.Subjects.All() {
		names.add(string(stored), n.Name(string(subject), string(stored)))
	}
	return names
}

// OfEntry returns the names of the pseudonyms in an audit entry, or nil.
func (n *Names) OfEntry(e *schema.AuditEntry) map[string]string {
	if !n.Used() {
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

// Alert returns a stored alert with names.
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

// Statement returns a statement whose reasons and groups have names. The groups are in the order of those.
func (n *Names) Statement(s *schema.Statement) *schema.Statement {
	if !n.Used() {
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
			return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Period, b.Period), cmp.Compare(a.Group, b.Group), cmp.Compare(a.Entity, b.Entity))
		})
	}
	return &named
}

// mergedPage is one page of the lines that pass any of some filters. The page ends where the first of theirs ends.
func mergedPage(
	filters []Filter, limit int, page func(*Filter) ([]schema.Line, uint64, error),
) (items []schema.Line, next uint64, err error) {
	order := func(a, b uint64) int { return cmp.Compare(b, a) }
	if filters[0].OldestFirst {
		order = cmp.Compare[uint64]
	}
	for i := range filters {
		lines, end, err := page(&filters[i])
		if err != nil || len(filters) == 1 {
			return lines, end, err
		}
		if items = append(items, lines...); end != 0 && (next == 0 || order(end, next) < 0) {
			next = end
		}
	}
	items = slices.DeleteFunc(items, func(l schema.Line) bool { return next != 0 && order(l.Seq, next) > 0 })
	slices.SortFunc(items, func(a, b schema.Line) int { return order(a.Seq, b.Seq) })
	if len(items) > limit {
		items, next = items[:limit], items[limit-1].Seq
	}
	return items, next, nil
}

var pseudonymInReason = regexp.MustCompile(`\{(` + schema.PseudonymPattern + `)\}`)

// Reason returns a line's reason with names, and with ErasedText for those that are erased.
func (n *Names) Reason(stored string) string {
	if !n.Used() {
		return stored
	}
	return pseudonymInReason.ReplaceAllStringFunc(stored, func(found string) string {
		_, name := n.lookUp(strings.Trim(found, "{}"))
		return cmp.Or(name, schema.ErasedText)
	})
}

// OfLine is OfEvent with the pseudonyms in the line's reason.
func (n *Names) OfLine(l *schema.Line) map[string]string {
	names := nameTable(n.OfEvent(&l.Event))
	if n.Used() && l.Reason != "" {
		for _, match := range pseudonymInReason.FindAllStringSubmatch(l.Reason, -1) {
			_, name := n.lookUp(match[1])
			names.add(match[1], name)
		}
	}
	return names
}
