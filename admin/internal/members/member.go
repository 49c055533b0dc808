package members

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/internal/mail"
)

// invitationTTL is how long an invitation can be accepted.
const invitationTTL = 7 * 24 * time.Hour

// InvitationPrefix begins the secret of an invitation.
const InvitationPrefix = "inv_"

func (h *Handlers) memberRoutes() {
	const path, one = "/v1/accounts/{account}/members", "/v1/accounts/{account}/members/{id}"
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: path, ID: "invite-member", Tag: "members",
		Summary: "Invite a member, or add roles to an existing one; a new invitation replaces the previous one", Reach: api.OfAccount, Needs: "member:write", At: api.Anywhere}, h.inviteMember)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path, ID: "list-members", Tag: "members",
		Summary: "List an account's members by id, with the roles that the caller may see", Reach: api.OfAccount, Needs: "member:read", At: api.Anywhere}, h.listMembers)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: one, ID: "get-member", Tag: "members",
		Summary: "Get a member; members can always read themselves", Reach: api.OfAccount, Needs: api.AnyMember}, h.getMember)
	api.Handle(h.API, api.Route{Method: http.MethodDelete, Path: one, ID: "remove-member", Tag: "members",
		Summary: "Remove a member and all their access, their own API keys included, on every node when the call returns; if you may not take all their roles, only yours are taken, and the response is a 200 that says so", Reach: api.OfAccount, Needs: "member:write", At: api.Anywhere}, h.removeMember)
	api.Handle(h.API, api.Route{Method: http.MethodPut, Path: one + "/roles", ID: "put-member-roles", Tag: "members",
		Summary: "Replace a member's roles, as far as the caller may see them; what is taken away is gone on every node when the call returns",
		Reach:   api.OfAccount, Needs: "member:write", At: api.Anywhere}, h.putMemberRoles)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: one + "/suspend", ID: "suspend-member", Tag: "members",
		Summary: "Suspend a member and stop their own API keys, on every node when the call returns; their roles are kept. Without authority over all their roles, they are suspended only in your part", Reach: api.OfAccount, Needs: "member:write", At: api.Anywhere}, h.suspendMember(true))
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: one + "/resume", ID: "resume-member", Tag: "members",
		Summary: "Reinstate a suspended member and their own API keys; they must sign in again. For an active member, end the suspensions in your part", Reach: api.OfAccount, Needs: "member:write", At: api.Anywhere}, h.suspendMember(false))
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: one + "/end-date", ID: "set-member-end-date", Tag: "members",
		Summary: "Set or clear the time at which a member is suspended", Reach: api.OfAccount, Needs: "member:write", At: api.Anywhere}, h.setEndDate)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: one + "/sign-out", ID: "sign-out-member", Tag: "members",
		Summary: "End a member's sessions, logins and personal tokens for the account, on every node when the call returns", Reach: api.OfAccount, Needs: "member:write", At: api.Anywhere}, h.signOutMember(false))
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: one + "/revoke-keys", ID: "revoke-member-keys", Tag: "members",
		Summary: "Revoke a member's own API keys and the access tokens that they created, except service tokens, and sign them out, as after a theft. Without authority over all their roles, only their keys in your part are revoked",
		Reach:   api.OfAccount, Needs: "member:write", At: api.Anywhere}, h.signOutMember(true))
}

type inviteMemberInput struct {
	Account string `path:"account"`
	Body    client.Member
}

func (h *Handlers) inviteMember(ctx context.Context, in *inviteMemberInput) (*api.Response[client.Member], error) {
	if in.Body.Email == "" {
		return nil, api.InvalidField("email", "Enter the email address of the person to invite.")
	}
	invite, secret := h.newInvite(ctx, in.Account, in.Body.Email, in.Body.Name, domainGrants(in.Body.Roles))
	hadLink := false
	h.Machine().View(func(v *fsm.View) {
		known := people.Of(v).MemberByAnyAddress(in.Account, in.Body.Email)
		invite.SetEnd(known, endDateOf(in.Body.EndsAt))
		hadLink = hasLink(known)
	})
	if err := h.Propose(ctx, people.Body(invite)); err != nil {
		return nil, err
	}
	var id string
	invited := false
	h.Machine().View(func(v *fsm.View) {
		if m := people.Of(v).Invited(invite.Invitation.Digest); m != nil {
			id, invited = m.ID, true
		} else if m := people.Of(v).MemberByAnyAddress(in.Account, in.Body.Email); m != nil {
			id = m.ID
		}
	})
	out, err := h.readMember(ctx, in.Account, id)
	if err == nil {
		out.Body.Warnings = roleWarnings(h.Machine(), in.Account, invite.Grants)
	}
	if err == nil && invited {
		out.Body.Invitation = &client.Invitation{ExpiresAt: api.Moment(invite.Invitation.ExpiresAt), ReplacesLink: hadLink}
		outcome := awaitMail(func(until time.Time) bool { return h.mailInvitation(ctx, secret, mail.Message{HandBackUntil: until}) })
		h.showOutcome(out.Body.Invitation, outcome, secret)
	}
	return out, err
}

// hasLink reports whether a member has an invitation that has not expired. m may be nil.
func hasLink(m *people.Member) bool {
	if m == nil || m.Removed || m.Invitation == nil {
		return false
	}
	return m.Invitation.ExpiresAt > api.Now()
}

// newInvite returns the command by which the caller invites somebody, and the secret of its link.
func (h *Handlers) newInvite(ctx context.Context, account, email, name string, grants []people.Grant) (people.Invite, string) {
	secret, digest := api.NewSecret(InvitationPrefix)
	return people.Invite{
		By: api.Caller(ctx).By(account), Account: account, Member: "mem_" + ulid.Make().String(), Grants: grants,
		Person:     people.Person{ID: "per_" + ulid.Make().String(), Email: email, Name: name},
		Invitation: people.Invitation{Digest: digest, ExpiresAt: time.Now().Add(invitationTTL).UnixMilli(), Shown: !h.Outside().Mail.Delivers()},
	}, secret
}

// InvitationLink returns where the console takes an invitation. A browser sends nobody what stands after the #.
func (h *Handlers) InvitationLink(secret string) string {
	return h.Outside().PublicURL + api.ConsolePath + "#/invitation/" + secret
}

func domainGrants(roles []client.HeldRole) (out []people.Grant) {
	for _, r := range roles {
		out = append(out, people.Grant{Role: r.Role, Entity: r.Entity})
	}
	return out
}

type listMembersInput struct {
	Account string `path:"account"`
	Search  string `query:"search" maxLength:"256" doc:"part of a name or an email, in any case"`
	Limit   int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	After   string `query:"after" doc:"the next cursor of the previous page"`
}

func (h *Handlers) listMembers(ctx context.Context, in *listMembersInput) (*api.Response[client.List[client.Member]], error) {
	index, err := h.View(func(v *fsm.View) error { return api.MustHaveAccount(v, in.Account) })
	if err != nil {
		return nil, err
	}
	var items []people.Member
	var next string
	if in.Search != "" {
		h.Machine().View(func(v *fsm.View) { items, next = people.Of(v).FindMembers(in.Account, in.Search, in.After, in.Limit) })
	} else if items, next, err = people.ListMembers(h.Machine(), in.Account, in.After, in.Limit); err != nil {
		return nil, err
	}
	page := client.List[client.Member]{Items: []client.Member{}, Next: api.OrNull(next)}
	h.Machine().View(func(v *fsm.View) {
		for i := range items {
			if x, ok := MemberSeen(ctx, v, &items[i]); ok {
				page.Items = append(page.Items, x)
			}
		}
	})
	return &api.Response[client.List[client.Member]]{Index: index, Body: page}, nil
}

func (h *Handlers) getMember(ctx context.Context, in *api.ObjectInput) (*api.Response[client.Member], error) {
	return h.readMember(ctx, in.Account, in.ID)
}

func (h *Handlers) readMember(ctx context.Context, account, id string) (*api.Response[client.Member], error) {
	var out api.Response[client.Member]
	var err error
	out.Index, err = h.View(func(v *fsm.View) error {
		m, ok := people.Of(v).Member(account, id), false
		if m != nil && !m.Removed {
			out.Body, ok = MemberSeen(ctx, v, m)
		}
		if !ok {
			return api.NotFound("There is no member %q.", id)
		}
		return nil
	})
	return &out, err
}

// MemberSeen converts a member for the wire, with the roles that the caller may see. ok is false if he may
// see none of them. Everybody sees all of his own.
func MemberSeen(ctx context.Context, v *fsm.View, m *people.Member) (x client.Member, ok bool) {
	may, grants := api.Sees(ctx, v, m.Account, "member:read"), slices.Clone(m.Grants)
	if who := api.Caller(ctx); may != nil && !who.Is(m.ID) {
		if grants = slices.DeleteFunc(grants, func(g people.Grant) bool { return !may(g.Entity) }); len(grants) == 0 {
			return x, false
		}
	}
	x = client.Member{ID: m.ID, Status: string(m.Status), Roles: wireGrants(grants), CreatedAt: api.MomentOrNull(m.CreatedAt), UpdatedAt: api.MomentOrNull(m.UpdatedAt)}
	if p := people.Of(v).Person(m.Person); p != nil {
		x.Email, x.Name = people.Of(v).Address(m), people.Of(v).NameOf(m)
		x.LedgerEmail = api.LedgerEmail(m)
		x.FormerEmails = slices.DeleteFunc(slices.Clone(m.Addresses), func(address string) bool { return address == x.Email })
	}
	if m.Invitation != nil {
		x.Invitation = &client.Invitation{ExpiresAt: api.Moment(m.Invitation.ExpiresAt), NotMailed: m.Invitation.Unmailed}
	}
	if m.Joined {
		x.Person = m.Person
	}
	if may == nil || may(m.Team()) || api.Caller(ctx).Is(m.ID) {
		x.Team = m.Team()
		if m.Joined {
			x.LastSignInAt, x.SecondFactor = api.MomentOrNull(m.SignedInAt), secondFactor(v, m)
		}
	}
	if who := api.Caller(ctx); who.Token() == nil && who.In(m.Account) != nil {
		x.ReadOnly = !people.Of(v).MayRule(v, who.In(m.Account), m)
		x.OutlastsRemoval = people.Of(v).OutlastsRemoval(v, who.In(m.Account), m)
		x.PartOnly = people.Of(v).ActsInPart(v, who.In(m.Account), m)
		x.LimitsHidden = len(m.Grants) > 1 && api.SightOf(ctx, v, m.Account).WorksElsewhere(m)
	}
	isHidden := func(entity string) bool { return may != nil && !api.Caller(ctx).Is(m.ID) && !may(entity) }
	x.SuspendedIn = slices.DeleteFunc(m.SuspendedPlaces(), isHidden)
	x.ActiveKeys, x.EndsAt = activeKeys(v, m, isHidden), api.MomentOrNull(m.EndsAt)
	return x, true
}

type putMemberRolesInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Body    client.MemberRoles
}

func (h *Handlers) putMemberRoles(ctx context.Context, in *putMemberRolesInput) (*api.Response[client.Member], error) {
	who := api.Caller(ctx)
	var replaced any
	if member, err := h.readMember(ctx, in.Account, in.ID); err == nil && len(member.Body.Roles) > 0 {
		replaced = client.MemberRoles{Roles: member.Body.Roles}
	}
	api.Replaces(ctx, in.ID, replaced)
	set := people.SetRoles{By: who.By(in.Account), Account: in.Account, Member: in.ID, Grants: domainGrants(in.Body.Roles)}
	out, err := h.changeMember(ctx, in.Account, in.ID, set)
	if err == nil {
		out.Body.Warnings = roleWarnings(h.Machine(), in.Account, domainGrants(out.Body.Roles))
	}
	return out, err
}

func (h *Handlers) suspendMember(suspended bool) func(context.Context, *api.ObjectInput) (*api.Response[client.Member], error) {
	return func(ctx context.Context, in *api.ObjectInput) (*api.Response[client.Member], error) {
		who := api.Caller(ctx)
		return h.changeMember(ctx, in.Account, in.ID, people.SetStatus{By: who.By(in.Account), Account: in.Account, Member: in.ID, Suspended: suspended})
	}
}

type setEndDateInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Body    client.MemberEndDate
}

func (h *Handlers) setEndDate(ctx context.Context, in *setEndDateInput) (*api.Response[client.Member], error) {
	who := api.Caller(ctx)
	set := people.SetEndDate{By: who.By(in.Account), Account: in.Account, Member: in.ID, EndsAt: endDateOf(in.Body.EndsAt)}
	return h.changeMember(ctx, in.Account, in.ID, set)
}

// endDateOf returns an end date in Unix milliseconds, or 0 for none.
func endDateOf(at *time.Time) int64 {
	if at == nil {
		return 0
	}
	return api.ExpiryOf(*at)
}

func (h *Handlers) signOutMember(revokeKeys bool) func(context.Context, *api.ObjectInput) (*api.Response[client.Member], error) {
	return func(ctx context.Context, in *api.ObjectInput) (*api.Response[client.Member], error) {
		signOut := people.SignOut{By: api.Caller(ctx).By(in.Account), Account: in.Account, Member: in.ID, RevokeKeys: revokeKeys}
		return h.changeMember(ctx, in.Account, in.ID, signOut)
	}
}

// removal is a 204, or a 200 if the member stays.
type removal struct {
	Index uint64          `header:"Bursar-Index" doc:"log index of the write"`
	Body  *partialRemoval `optional:"true"`
}

type partialRemoval struct {
	Detail string `json:"detail" doc:"says that only the roles which the caller manages were taken, and that other access remains"`
}

// otherAccessRemains names no place, because the caller may not know of it.
const otherAccessRemains = "Only the roles that you manage are removed. The member keeps their other access until an owner removes it."

func (h *Handlers) removeMember(ctx context.Context, in *api.ObjectInput) (*removal, error) {
	who := api.Caller(ctx)
	remove := people.RemoveMember{By: who.By(in.Account), Account: in.Account, Member: in.ID}
	h.Machine().View(func(v *fsm.View) { // no list has the id of somebody who was removed
		if m := people.Of(v).MemberByAnyAddress(in.Account, in.ID); m != nil && m.Removed {
			remove.Member = m.ID
		}
	})
	if err := h.Propose(ctx, people.Body(remove)); err != nil {
		if api.ProblemOf(err).Status == http.StatusNotFound && remove.Member != in.ID {
			err = api.NotFound("There is no member %q.", in.ID)
		}
		return nil, err
	}
	out := &removal{Index: h.Applied()}
	h.Machine().View(func(v *fsm.View) {
		if m := people.Of(v).Member(in.Account, remove.Member); m != nil && !m.Removed {
			out.Body = &partialRemoval{Detail: otherAccessRemains}
		}
	})
	return out, nil
}

func (h *Handlers) changeMember(ctx context.Context, account, id string, c people.Command) (*api.Response[client.Member], error) {
	before, unseen := h.readMember(ctx, account, id)
	if err := h.Propose(ctx, people.Body(c)); err != nil {
		return nil, err
	}
	out, err := h.readMember(ctx, account, id)
	if err != nil && unseen == nil { // the caller took the last role that they could see
		out.Body, err = before.Body, nil
		out.Body.Roles = []client.HeldRole{}
	}
	return out, err
}

// secondFactor says what a member who has joined needs besides a password. A passkey counts only where the password
// alone does not open the account.
func secondFactor(v *fsm.View, m *people.Member) string {
	s := people.Of(v)
	switch p := s.Person(m.Person); {
	case p == nil:
		return ""
	case m.Vouched, !p.SignsIn() && p.Reset == nil: // how the person signs in elsewhere is not this account's to know
		return "sso"
	case p.HasApp():
		return "totp"
	case len(p.Passkeys) > 0 && s.PasswordLacks(s.Requires(m.Account), m) != people.LacksNothing:
		return "passkey"
	}
	return "none"
}

// activeKeys counts a member's own keys that work, except those at hidden entities.
func activeKeys(v *fsm.View, m *people.Member, isHidden func(entity string) bool) (n int) {
	for k := range access.Of(v).Owned(m.Account, m.ID) {
		if k.Status(api.Now()) == access.Active && !isHidden(k.Entity) {
			n++
		}
	}
	return n
}
