package api

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/embed"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// OrUsage is the Or of a route that has sums of usage and no single calls.
var OrUsage = []people.Permission{people.UsageRead}

func (rt *Route) isOfSums() bool { return slices.Equal(rt.Or, OrUsage) }

// typeUser is the type of a person's entity.
const typeUser = "user"

// The subjects and the entity types that stand for a person.
var (
	personalSubjects = []string{schema.SubjectMember, schema.SubjectSession, schema.SubjectEndUser}
	personalTypes    = []string{typeUser, schema.TypeKey}
)

// judgeSums refuses those queries of usage for which usage:read is not enough.
func (a *API) judgeSums(who *Identity, rights *people.Rights, rt Route, query url.Values) (err error) {
	rt.Or = nil // which leaves ledger:read, and one's own keys
	readsLedger := func(r *people.Rights) bool {
		return a.may(r, &rt, cmp.Or(query.Get("entity"), r.Account))
	}
	if readsLedger(rights) {
		return nil
	}
	groups := strings.Split(query.Get("group_by"), ",")
	if who.screen.HidesCosts() {
		for _, by := range groups {
			if _, isMetadata := schema.Dimension(by).Metadata(); isMetadata {
				return Forbidden("You do not have permission to group usage by %q here. Choose another grouping.", Shown(by))
			}
		}
		creator := *rights
		creator.Only = who.screen.creatorOnly
		if readsLedger(&creator) {
			return nil
		}
	}
	a.machine.View(func(v *fsm.View) {
		isPersonal := func(by string) bool { return groupsByPerson(v, rights.Account, by, query.Get("entity_type")) }
		if slices.ContainsFunc(groups, isPersonal) || filtersByPerson(v, rights.Account, query) {
			err = Forbidden("To see usage by person, key or session, you need the permission to see calls and costs. Without it, you can group usage by model or team.")
		}
	})
	return err
}

// isPersonalSubject reports whether a subject's values are people. An account says so of its own by pseudonymizing them.
func isPersonalSubject(v *fsm.View, account, subject string) bool {
	pseudonymized := cmp.Or(v.Account(account), new(schema.Account)).Pseudonyms.Covered()
	return slices.Contains(personalSubjects, subject) || slices.Contains(pseudonymized, subject)
}

func groupsByPerson(v *fsm.View, account, by, entityType string) bool {
	if level, ok := strings.CutPrefix(by, "entity:"); ok {
		by, entityType = string(ledger.ByEntity), level
	}
	switch schema.Dimension(by) {
	case ledger.ByMember, ledger.ByKey, ledger.BySpender:
		return true
	case ledger.ByEntity:
		level := v.EntityType(entityType)
		isBelowPerson := level != nil && slices.Contains(level.Parents, typeUser)
		return entityType == "" || slices.Contains(personalTypes, entityType) || isBelowPerson
	}
	subject, isSubject := schema.Dimension(by).Subject()
	return isSubject && isPersonalSubject(v, account, subject)
}

func filtersByPerson(v *fsm.View, account string, query url.Values) bool {
	subject, _, _ := strings.Cut(query.Get("subject"), ":")
	entity := cmp.Or(query.Get("entity"), account)
	isUnknown := v.Entity(account, entity) == nil // it has sums too, and may be anybody's
	if query.Get("member") != "" || isPersonalSubject(v, account, subject) || isUnknown {
		return true
	}
	for e := v.Entity(account, entity); e != nil; e = v.Entity(account, e.Parent) {
		if slices.Contains(personalTypes, e.Type) {
			return true
		}
	}
	return false
}

// creatorOnly returns the permissions of the personal or narrowed token that has made a view's token, or nil if none has.
func creatorOnly(v *fsm.View, t *embed.Token) []people.Permission {
	if creator := people.TokenRights(v.Token(t.By), t.Account, Now()); creator != nil {
		return creator.Only
	}
	if t.Personal == nil {
		return nil
	}
	personal, _ := people.Of(v).TokenOf(*t.Personal, Now())
	if personal == nil {
		return []people.Permission{}
	}
	return personal.Permissions
}
