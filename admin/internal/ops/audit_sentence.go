package ops

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// A sentence is made when its entry is read, and never stored. So an erased name is gone from it too. Names are looked
// up only in the entry's own account, because a refused write may name an id of another tenant. The one
// exception is an operator who has acted; see audit_actor.go.

const (
	maxSentenceChanges    = 3   // the settings that a sentence names
	maxSentenceValueBytes = 160 // of both values of one setting
)

// consequentSettings change because others do, so a sentence leaves them out. A budget leaves its default, for example.
var consequentSettings = []string{"default", "bindings", "revision", "effective at"}

// entitySettings have the ids of entities as their values.
var entitySettings = []string{"bound", "entity", "parent", "under"}

// enforcementWords say what a budget does at its limit.
var enforcementWords = map[string]string{string(schema.Hard): "refusing calls", string(schema.Soft): "only warning"}

const erasedPerson = "an erased person"

var (
	// phrasePart matches {part}, or [before {part} after].
	phrasePart   = regexp.MustCompile(`(?:\[([^{]*))?\{([^}]+)\}(?:([^\[\]{]*)\])?`)
	generatedID  = regexp.MustCompile(`\b[a-z]+_[0-9A-Z]{26}\b`)
	pseudonym    = regexp.MustCompile(`^~\d+$`)
	listedID     = regexp.MustCompile(`[^, ]+`)
	anyPseudonym = regexp.MustCompile(`~\d+`)
)

// auditSubject is what an entry is about.
type auditSubject struct {
	entry   *client.AuditEntry // with its changes
	account string
	before  change.Object  // nil: the resource is new, or nothing has changed
	latest  change.Object  // the document after the change, or else the one before
	budget  *change.Budget // nil: none, or it is gone

	readsAll bool // the reader sees the trails of all accounts
}

// sentence says who did what to whom: "Ada Lovelace invited Grace Hopper as Member of Web."
func (s *auditSubject) sentence(v *fsm.View) string {
	verb, rest, _ := strings.Cut(s.phrase(), " ")
	rest = phrasePart.ReplaceAllStringFunc(rest, func(match string) string {
		groups := phrasePart.FindStringSubmatch(match)
		text := s.part(v, groups[2])
		if text == "" {
			return ""
		}
		return groups[1] + api.Shown(text) + groups[3]
	})
	actor := api.Shown(s.actor(v))
	if !s.isRefused() {
		past := cmp.Or(irregularVerbs[verb], strings.TrimSuffix(verb, "e")+"ed")
		return fmt.Sprintf("%s %s %s.", actor, past, strings.TrimSuffix(rest, "."))
	}
	if s.hasFailed() {
		return fmt.Sprintf("%s failed to %s %s.", actor, verb, rest)
	}
	if s.isElsewhere() {
		rest += " outside this account"
	}
	if s.entry.Count > 1 {
		return fmt.Sprintf("%s tried %d times to %s %s, and was refused.", actor, s.entry.Count, verb, rest)
	}
	return fmt.Sprintf("%s tried to %s %s, and was refused.", actor, verb, rest)
}

func (s *auditSubject) isRefused() bool { return s.entry.Reason != "" }

// hasFailed reports whether the entry is of a node's own work, which the trail records like a refusal if it fails.
func (s *auditSubject) hasFailed() bool { return s.entry.Reason == "not_refreshed" }

// isElsewhere reports whether the write was aimed at another account. No other "not found" is on the trail.
func (s *auditSubject) isElsewhere() bool { return strings.HasPrefix(s.entry.Reason, "not_found") }

func (s *auditSubject) phrase() string {
	phrase := cmp.Or(AuditPhrase(s.entry.Action), "perform {action}[ on {target}]") // of a newer node
	if object, isPut := strings.CutPrefix(phrase, "put "); isPut {
		phrase = "create " + object + "|change " + object + "[: {changes}]"
	}
	creates, changes, hasBoth := strings.Cut(phrase, "|")
	isNew := s.before == nil && !s.isRefused()
	if hasBoth && !isNew {
		return changes
	}
	return creates
}

// part returns a part of a phrase, or "" if the entry lacks it.
func (s *auditSubject) part(v *fsm.View, part string) string {
	if noun, isTarget := strings.CutPrefix(part, "the "); isTarget {
		return s.namedTarget(v, noun)
	}
	if field, isOld := strings.CutPrefix(part, "old "); isOld && field != "roles" {
		return s.name(v, change.Text(s.before[field]))
	}
	switch part {
	case "action":
		return s.entry.Action
	case "target":
		return s.target(v)
	case "member":
		return cmp.Or(s.member(v), "a member")
	case "other member":
		if member := s.member(v); member != s.actor(v) {
			return member
		}
		return ""
	case "roles":
		return s.roles(v, s.latest)
	case "old roles":
		return s.roles(v, s.before)
	case "identity provider":
		if s.isSignInOfTarget() && s.entry.Actor.Type == fsm.ActorProvider {
			return s.entry.Actor.ID
		}
		return ""
	case "repriced calls":
		return s.repricedCalls(v)
	case "budget":
		return s.budgetWords(v)
	case "amount", "limit":
		return s.amount(v, part)
	case "until":
		until, err := time.Parse(time.RFC3339, change.Text(s.latest[part]))
		if err != nil {
			return ""
		}
		return until.In(s.scope(v).Zone).Format("2 Jan 2006 15:04")
	case "changes":
		return s.changes(v)
	}
	return s.name(v, change.Text(s.latest[part]))
}

// name returns what people call an id. It returns "" for a generated id that has no name.
func (s *auditSubject) name(v *fsm.View, id string) string {
	if person := people.Of(v).Person(id); person != nil {
		if m := people.Of(v).MemberOfPerson(s.account, person.ID); m != nil {
			id = m.ID
		}
	}
	name := cmp.Or(api.MemberOrKeyName(v, s.account, id), api.EntityName(v, s.account, id))
	if k := access.Of(v).Key(s.account, id); k != nil {
		name = api.OwnedKeyName(v, k, api.DistinctKeyName(v, k))
	}
	if name == id && generatedID.MatchString(id) {
		return ""
	}
	return s.revealed(name)
}

// revealed returns the name behind a pseudonym, or "" if that is erased. Any other text stays.
func (s *auditSubject) revealed(text string) string {
	if pseudonym.MatchString(text) {
		return s.entry.Names[text]
	}
	return text
}

func (s *auditSubject) target(v *fsm.View) string {
	id := s.entry.Target
	noun, _, _ := strings.Cut(s.entry.Action, ".")
	documented := s.revealed(cmp.Or(change.Text(s.latest["name"]), change.Text(s.latest["group"])))
	if policy := access.Of(v).Policy(s.account, id); noun == "policy" && policy != nil {
		documented = cmp.Or(documented, policy.Name) // the document of its bindings has no name
	}
	lacksTarget := s.isRefused() && id == s.account && noun != "account" // its path named only the account
	switch {
	case lacksTarget, s.isElsewhere():
		return ""
	case generatedID.MatchString(id), slices.Contains([]string{"account", "buyer", "entity", "key", "subject"}, noun):
		return cmp.Or(s.name(v, id), documented)
	}
	return cmp.Or(documented, s.revealed(id)) // a policy or a provider may have the id of an entity
}

// namedTarget returns "the team Web", or "a team".
func (s *auditSubject) namedTarget(v *fsm.View, noun string) string {
	name := s.target(v)
	if e := v.Entity(s.account, s.entry.Target); noun == "entity" && name != "" && e != nil {
		noun = change.Noun(e.Type)
	} else if noun == "entity" {
		noun = cmp.Or(change.Noun(change.Text(s.latest["type"])), "part of the account")
	}
	if key := generatedID.FindString(s.entry.Target); noun == "policy" && name != "" && strings.HasPrefix(s.entry.Target, "rules-key_") {
		return "the rules of the key " + cmp.Or(s.name(v, key), key) // the console keeps them as a policy
	}
	article := "a "
	if strings.ContainsAny(noun[:1], "aeioM") { // M as in MCP
		article = "an "
	}
	switch {
	case name == "":
		return article + noun
	case s.isRefused() && name == s.entry.Target: // the id may be that of another account, which the caller has aimed at
		return article + noun + " (" + name + ")"
	}
	return "the " + noun + " " + name
}

// repricedCalls returns "108 calls of gpt-4o", or "the call job-1" if the entry is about a single call.
func (s *auditSubject) repricedCalls(v *fsm.View) string {
	count, isOfSeveral := s.latest["calls"]
	if !isOfSeveral {
		return s.namedTarget(v, "call")
	}
	calls := fmt.Sprint(count, " calls")
	if calls == "1 calls" {
		calls = "1 call"
	}
	if model := s.entry.Target; model != "" {
		return calls + " of " + model
	}
	return calls
}

func (s *auditSubject) member(v *fsm.View) string {
	id := cmp.Or(change.Text(s.latest["member"]), s.entry.Target)
	if id == s.account || s.isElsewhere() {
		return ""
	}
	return s.name(v, id)
}

// roles returns "Member of Web, Team lead of Web".
func (s *auditSubject) roles(v *fsm.View, member change.Object) string {
	var held []string
	for _, grant := range change.Objects(member["roles"]) {
		id := change.Text(grant["role"])
		role := cmp.Or(people.Of(v).Role(s.account, id), &people.Role{ID: id})
		place := change.Text(grant["entity"])
		held = append(held, api.RoleName(role, v.Entity(s.account, place))+" of "+s.name(v, place))
	}
	return change.Some(held)
}

// scope words budgets and amounts within a view.
func (s *auditSubject) scope(v *fsm.View) change.Scope {
	return change.Scope{
		Account:  s.account,
		Zone:     change.Location(cmp.Or(v.Account(s.account), new(schema.Account)).Timezone),
		NameOf:   func(id string) string { return cmp.Or(s.name(v, id), "a former key") },
		Decimals: func(id string) int { return int(cmp.Or(v.Capability(id), new(schema.Capability)).Decimals) },
	}
}

func (s *auditSubject) budgetWords(v *fsm.View) string {
	if s.budget == nil {
		return "a budget"
	}
	budget := *s.budget
	if kind, value, hasSubject := strings.Cut(budget.Subject, ":"); hasSubject {
		value = cmp.Or(s.revealed(value), erasedPerson)
		if m := people.Of(v).MemberByAnyAddress(s.account, value); m != nil && kind == schema.SubjectMember {
			value = s.name(v, m.ID)
		}
		budget.Subject = kind + ":" + value
	}
	words := s.scope(v).BudgetWords(budget)
	if rest, neverResets := strings.CutPrefix(words, "lifetime "); neverResets {
		words = "total " + rest
	}
	return "the " + words
}

func (s *auditSubject) amount(v *fsm.View, field string) string {
	n, err := strconv.ParseInt(fmt.Sprint(s.latest[field]), 10, 64)
	if err != nil || s.budget == nil {
		return ""
	}
	return s.scope(v).Amount(s.budget.Capability, n)
}

// changes returns "limit from $20.00 to $50.00; from refusing calls to only warning". Limits come first, so that no bound
// drops them.
func (s *auditSubject) changes(v *fsm.View) string {
	var limits, others []string
	for _, c := range s.entry.Changes {
		switch {
		case strings.HasPrefix(c.Setting, "limit"):
			limits = append(limits, s.changeWords(v, c))
		case slices.Contains(consequentSettings, c.Setting) && len(s.entry.Changes) > 1:
		default:
			others = append(others, s.changeWords(v, c))
		}
	}
	all := slices.Concat(limits, others)
	if more := len(all) - maxSentenceChanges; more > 0 {
		all = append(all[:maxSentenceChanges], fmt.Sprintf("and %d more", more))
	}
	return strings.Join(all, "; ")
}

// changeWords returns a setting with both values, or alone if they are too long for a sentence.
func (s *auditSubject) changeWords(v *fsm.View, c client.ChangeWords) string {
	if slices.Contains(entitySettings, c.Setting) {
		name := func(id string) string { return api.EntityName(v, s.account, id) }
		c.From = listedID.ReplaceAllStringFunc(c.From, name)
		c.To = listedID.ReplaceAllStringFunc(c.To, name)
	}
	setting, from, to := s.withNames(v, c.Setting), s.withNames(v, c.From), s.withNames(v, c.To)
	if c.Setting == "enforcement" && from != "" && to != "" {
		return fmt.Sprintf("from %s to %s", enforcementWords[from], enforcementWords[to])
	}
	if len(from)+len(to) > maxSentenceValueBytes {
		return setting
	}
	return fmt.Sprintf("%s from %s to %s", setting, cmp.Or(from, "none"), cmp.Or(to, "none"))
}

// withNames replaces the pseudonyms in a text, and the generated ids that have a name.
func (s *auditSubject) withNames(v *fsm.View, text string) string {
	text = generatedID.ReplaceAllStringFunc(text, func(id string) string { return cmp.Or(s.name(v, id), id) })
	return anyPseudonym.ReplaceAllStringFunc(text, func(stored string) string { return cmp.Or(s.revealed(stored), erasedPerson) })
}
