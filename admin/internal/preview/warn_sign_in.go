package preview

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/embed"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// maxNamed bounds the names in one warning.
const maxNamed = 10

// stoppedBySignInRule is whom and what a new sign-in rule stops, by name.
type stoppedBySignInRule struct {
	withoutFactor, withoutSSO, withoutProvider []string // members
	sessions, logins, personalTokens           []string // by their members
	accessTokens                               []string
}

// warnOfSignInRule says whom and what a stricter sign-in rule stops. It reads the real state, because a sandbox has only some
// members, and no sessions or tokens.
func (p *run) warnOfSignInRule(ctx context.Context) {
	var next people.Require
	p.box.Machine.View(func(v *fsm.View) { next = people.Of(v).Requires(p.account) })
	var stopped stoppedBySignInRule
	embeds := 0
	p.real.Machine().View(func(v *fsm.View) {
		s := people.Of(v)
		if isStricter := s.Requires(p.account).Loosens(next); !isStricter {
			return
		}
		for _, id := range s.MemberIDs(p.account) {
			if m := s.Member(p.account, id); m.Status == people.Active {
				stopped.addMember(v, m, next)
			}
		}
		for _, t := range v.TokensOf(p.account, "") {
			stopped.accessTokens = append(stopped.accessTokens, t.Name)
		}
		embeds = embed.Of(v).StoppedBy(v, p.account, next, api.Now())
	})
	w := client.WriteWarning{Code: "stops_sign_ins", Expected: true}
	say := func(what string, names []string, needs people.Permission) {
		if len(names) > 0 {
			p.warn(w, "%s: %s.", what, countAndNames(names, p.readsAll(ctx, needs)))
		}
	}
	say("Members who must turn on 2FA to keep using this account", stopped.withoutFactor, "member:read")
	say("Members who must sign in with SSO, and have never done so", stopped.withoutSSO, "member:read")
	say("Members who are locked out, because no identity provider is set up for their email domain", stopped.withoutProvider, "member:read")
	say("Browser sessions that must sign in again", stopped.sessions, "member:read")
	say("CLI logins that are signed out, and whose API keys stop working", stopped.logins, "member:read")
	say("Personal tokens that stop working", stopped.personalTokens, "member:read")
	say("Access tokens that still work in the API, but can no longer be used to sign in to the console or to loosen this sign-in requirement", stopped.accessTokens, "token:read")
	if embeds > 0 {
		p.warn(w, "Embed tokens that members have created will stop working (%d in all).", embeds)
	}
}

// addMember notes what a member has that works now, and would not under a rule.
func (x *stoppedBySignInRule) addMember(v *fsm.View, m *people.Member, next people.Require) {
	s, now := people.Of(v), api.Now()
	person, address := s.Person(m.Person), s.Address(m)
	usesSSO := slices.ContainsFunc(person.Identities, func(i people.AccountIdentity) bool { return i.Account == m.Account })
	switch lack := s.PasswordLacks(next, m); {
	case lack == people.LacksSSO && len(s.ProvidersFor(m)) == 0:
		x.withoutProvider = append(x.withoutProvider, address)
	case usesSSO:
	case lack == people.LacksSSO:
		x.withoutSSO = append(x.withoutSSO, address)
	case !person.HasSecondFactor():
		x.withoutFactor = append(x.withoutFactor, address)
	}
	stops := func(shown people.Shown) bool {
		return s.Lacks(shown, s.ToEnter(m)) == people.LacksNothing && s.Lacks(shown, people.ToEnterUnder(next, m)) != people.LacksNothing
	}
	for _, session := range s.Sessions(person.ID, now) {
		if stops(session.Shown()) {
			x.sessions = append(x.sessions, address)
		}
	}
	for _, l := range access.Of(v).Logins(m.Account, m.ID, now) {
		if stops(l.Shown(person)) {
			x.logins = append(x.logins, address)
		}
	}
	for _, t := range s.Tokens(person.ID, now) {
		if t.Account == m.Account && stops(t.Shown()) {
			x.personalTokens = append(x.personalTokens, t.Name+" of "+address)
		}
	}
}

// countAndNames returns "3 (a, b)": how many there are, and the first different names if the caller may read them.
func countAndNames(names []string, mayRead bool) string {
	if !mayRead {
		return fmt.Sprint(len(names))
	}
	different := slices.Compact(sorting.Collect(slices.Values(names)))
	list := strings.Join(different[:min(len(different), maxNamed)], ", ")
	if len(different) > maxNamed {
		list += ", …"
	}
	return fmt.Sprintf("%d (%s)", len(names), list)
}

// warnOfProviderWithoutDomain says that an identity provider signs nobody in.
func (p *run) warnOfProviderWithoutDomain() {
	p.box.Machine.View(func(v *fsm.View) {
		if x := people.Of(v).Provider(p.account, p.id); p.kind == "identity_provider" && x != nil && len(x.Domains) == 0 {
			const format = "Identity provider %s has no email domain, so only people who have used it before can sign in with it. Add the domain of your members' email addresses to the provider."
			p.warn(client.WriteWarning{Code: "matches_nothing"}, format, x.ID)
		}
	})
}

// warnOfEndingTokens names the access tokens that a member's removal deletes.
func (p *run) warnOfEndingTokens(ctx context.Context) {
	isRemoved := false
	p.box.Machine.View(func(v *fsm.View) {
		m := people.Of(v).Member(p.account, p.id)
		isRemoved = p.kind == "member" && m != nil && m.Removed
	})
	if !isRemoved {
		return
	}
	var names []string
	p.real.Machine().View(func(v *fsm.View) {
		for _, t := range v.TokensOf(p.account, p.id) {
			names = append(names, t.Name)
		}
	})
	if len(names) > 0 {
		const format = "The access tokens that this member created are revoked too, so any backend that uses one loses access: %s."
		p.warn(client.WriteWarning{Code: "stops_sign_ins", Expected: true}, format, countAndNames(names, p.readsAll(ctx, "token:read")))
	}
}
