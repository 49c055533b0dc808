package api

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/enforcer/wire"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// inWords returns an error as the caller reads it. The audit trail and the log get the error itself, which has no names.
func (a *API) inWords(ctx context.Context, account string, err error) *Problem {
	p := *ProblemOf(err)
	if p.viewText != nil && Caller(ctx).IsView() {
		p.text = p.viewText
	}
	if p.text != nil {
		p.Detail = a.Words(ctx, account, p.text)
	}
	p.Errors = slices.Clone(p.Errors)
	for i, text := range p.fieldTexts {
		if text != nil {
			p.Errors[i].Message = a.Words(ctx, account, text)
		}
	}
	return &p
}

// Words writes a message for the caller: with the names that they may see, and in the account's zone. An empty account
// is the caller's only one. Do not use it inside a View.
func (a *API) Words(ctx context.Context, account string, text *message.Text) string {
	account = cmp.Or(account, Caller(ctx).Bound())
	return Shown(text.Render(func(part message.Part) (words string) {
		var budget *schema.Assignment
		if part.Kind == message.KindBudget {
			if stored, err := a.machine.Assignment(account, part.ID); err == nil { // no view may wait for the store
				budget = &stored
			}
		}
		of := account
		if part.Kind == message.KindAccount {
			of = part.ID
		}
		a.machine.View(func(v *fsm.View) {
			if Caller(ctx).reaches(of) && v.Account(of) != nil {
				words = NewNamer(ctx, v, of).words(part, budget)
			}
		})
		return cmp.Or(words, part.Words)
	}))
}

// reaches reports whether the caller has anything to do with an account.
func (i Identity) reaches(account string) bool {
	if i.token != nil {
		return i.Bound() == "" || i.Bound() == account
	}
	return i.In(account) != nil
}

// words returns a typed argument in words, or "" if the caller may not see its name. budget is the one that it names, or nil.
func (n *Namer) words(part message.Part, budget *schema.Assignment) string {
	switch part.Kind {
	case message.KindAccount:
		return quoted(EntityName(n.v, n.account, n.account))
	case message.KindEntity:
		return quoted(n.Entity(part.ID).Name)
	case message.KindMember:
		return n.Member(part.ID).Name
	case message.KindBudget:
		return n.budgetWords(budget)
	case message.KindPolicy:
		return quoted(n.policyName(part.ID))
	case message.KindRole:
		return quoted(n.roleName(part.ID))
	case message.KindToken:
		return quoted(n.tokenName(part.ID))
	case message.KindTime:
		return message.Time(part.Time).In(n.v.Zone(n.account).Location())
	}
	return ""
}

func quoted(name string) string {
	if name == "" {
		return ""
	}
	return strconv.Quote(name)
}

func (n *Namer) budgetWords(a *schema.Assignment) string {
	if a == nil || n.Entity(a.Entity).Name == "" || n.who.screen.HidesBudget(a) {
		return ""
	}
	scope := change.Scope{
		Account: n.account,
		Zone:    n.v.Zone(n.account).Location(),
		NameOf:  func(id string) string { return quoted(n.Entity(id).Name) },
	}
	b := change.Budget{Entity: a.Entity, Capability: a.Capability, Cadence: wire.Cadence(a.Cadence), Models: a.Models}
	if !n.who.IsView() && SightOf(n.ctx, n.v, n.account).Budget(a) {
		b.Subject = a.Subject
	}
	if address, isOfMember := strings.CutPrefix(b.Subject, MemberPrefix); isOfMember {
		b.Subject = MemberPrefix + cmp.Or(n.Member(address).Name, address)
	}
	return "the " + scope.BudgetWords(b)
}

func (n *Namer) policyName(id string) string {
	p := access.Of(n.v).Policy(n.account, id)
	if p == nil {
		return ""
	}
	if may := Sees(n.ctx, n.v, n.account, "policy:read"); may != nil && !slices.ContainsFunc(p.Home, may) {
		return ""
	}
	return p.Name
}

func (n *Namer) roleName(id string) string {
	r := people.Of(n.v).Role(n.account, id)
	if r == nil || n.who.IsView() {
		return ""
	}
	return RoleName(r, nil)
}

func (n *Namer) tokenName(id string) string {
	if own, member := people.Of(n.v).OwnToken(n.account, id, Now()); own != nil && (n.audits || n.who.Is(member.ID)) {
		return own.Name
	}
	return n.Token(id).Name
}
