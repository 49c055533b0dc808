package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/internal/mail"
)

// invitationTTL is how long an invitation can be accepted.
const invitationTTL = 7 * 24 * time.Hour

// invitationPrefix begins the secret of an invitation.
const invitationPrefix = "inv_"

func (a *api) memberRoutes() {
	const path, one = "/v1/accounts/{account}/members", "/v1/accounts/{account}/members/{id}"
	handle(a, route{method: http.MethodPost, path: path, id: "invite-member", tag: "members",
		summary: "Invite a member, or add roles to an existing one; a new invitation replaces the previous one", reach: ofAccount, needs: "member:write", at: anywhere}, a.inviteMember)
	handle(a, route{method: http.MethodGet, path: path, id: "list-members", tag: "members",
		summary: "List an account's members by id, with the roles that the caller may see", reach: ofAccount, needs: "member:read", at: anywhere}, a.listMembers)
	handle(a, route{method: http.MethodGet, path: one, id: "get-member", tag: "members",
		summary: "Get a member; members can always read themselves", reach: ofAccount, needs: anyMember}, a.getMember)
	handle(a, route{method: http.MethodDelete, path: one, id: "remove-member", tag: "members",
		summary: "Remove a member and all their access, their own API keys included, on every node when the call returns", reach: ofAccount, needs: "member:write", at: anywhere}, a.removeMember)
	handle(a, route{method: http.MethodPut, path: one + "/roles", id: "put-member-roles", tag: "members",
		summary: "Replace a member's roles, as far as the caller may see them; what is taken away is gone on every node when the call returns",
		reach:   ofAccount, needs: "member:write", at: anywhere}, a.putMemberRoles)
	handle(a, route{method: http.MethodPost, path: one + "/suspend", id: "suspend-member", tag: "members",
		summary: "Suspend a member and stop their own API keys, on every node when the call returns; their roles are kept", reach: ofAccount, needs: "member:write", at: anywhere}, a.suspendMember(true))
	handle(a, route{method: http.MethodPost, path: one + "/resume", id: "resume-member", tag: "members",
		summary: "Reinstate a suspended member and their own API keys; they must sign in again", reach: ofAccount, needs: "member:write", at: anywhere}, a.suspendMember(false))
	handle(a, route{method: http.MethodPost, path: one + "/sign-out", id: "sign-out-member", tag: "members",
		summary: "End a member's sessions, logins and personal tokens for the account, on every node when the call returns", reach: ofAccount, needs: "member:write", at: anywhere}, a.signOutMember)
}

type inviteMemberInput struct {
	Account string `path:"account"`
	Body    client.Member
}

func (a *api) inviteMember(ctx context.Context, in *inviteMemberInput) (*answer[client.Member], error) {
	if in.Body.Email == "" {
		return nil, invalidField("email", "is required: the email address to invite")
	}
	who := whoAsks(ctx)
	secret, digest := newOpaque(invitationPrefix)
	ends := time.Now().Add(invitationTTL)
	invite := people.Invite{
		By: who.by(in.Account), Account: in.Account, Member: "mem_" + ulid.Make().String(), Grants: domainGrants(in.Body.Roles),
		Person:     people.Person{ID: "per_" + ulid.Make().String(), Email: in.Body.Email, Name: in.Body.Name},
		Invitation: people.Invitation{Digest: digest, ExpiresAt: ends.UnixMilli(), Shown: !a.outside.Mail.Delivers()},
	}
	if err := a.propose(ctx, people.Body(invite)); err != nil {
		return nil, err
	}
	var id string
	invited := false
	a.machine.View(func(v *fsm.View) {
		if m := people.Of(v).Invited(digest); m != nil {
			id, invited = m.ID, true
		} else if m := people.Of(v).MemberByEmail(in.Account, in.Body.Email); m != nil {
			id = m.ID
		}
	})
	out, err := a.readMember(ctx, in.Account, id)
	if err == nil && invited {
		link := a.invitationLink(secret)
		out.Body.Invitation = &client.Invitation{ExpiresAt: moment(ends.UnixMilli())}
		if !a.mailInvitation(ctx, in.Account, &out.Body, link) {
			out.Body.Invitation.Link = link
		}
	}
	return out, err
}

// invitationLink returns where the console takes an invitation. A browser sends nobody what stands after the #.
func (a *api) invitationLink(secret string) string {
	return a.outside.PublicURL + consolePath + "#/invitation/" + secret
}

// mailInvitation sends an invitation, and reports whether it is on its way to the one who is invited.
func (a *api) mailInvitation(ctx context.Context, account string, m *client.Member, link string) bool {
	return a.mailLink(ctx, mail.Message{
		To: m.Email, Subject: "Invitation to " + account + " on Bursar",
		Text: fmt.Sprintf("You are invited to join the account %s.\n\nAccept with this link. It works once, until %s:\n%s\n\nIf you did not expect this, you can ignore it.\n",
			account, m.Invitation.ExpiresAt.Format("2 January 2006, 15:04 MST"), link),
	}, "an invitation could not be mailed; its link is returned to the inviter", "member", m.ID)
}

// mailLink sends a mail with a link, and reports whether it is on its way. The holder of the link becomes the person
// it is for, so nobody else gets it if a mail can be sent. failed and about are for the log if it cannot.
func (a *api) mailLink(ctx context.Context, m mail.Message, failed string, about ...any) bool {
	// A caller can end the context by closing his half of the connection, and still read the answer.
	err := a.outside.Mail.Send(context.WithoutCancel(ctx), m)
	if err != nil && !errors.Is(err, mail.ErrNoServer) {
		a.log.WarnContext(ctx, failed, append(about, "err", err)...)
	}
	return err == nil && a.outside.Mail.Delivers()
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

func (a *api) listMembers(ctx context.Context, in *listMembersInput) (*answer[client.List[client.Member]], error) {
	index, err := a.view(func(v *fsm.View) error { return mustHaveAccount(v, in.Account) })
	if err != nil {
		return nil, err
	}
	var items []people.Member
	var next string
	if in.Search != "" {
		a.machine.View(func(v *fsm.View) { items, next = people.Of(v).FindMembers(in.Account, in.Search, in.After, in.Limit) })
	} else if items, next, err = people.ListMembers(a.machine, in.Account, in.After, in.Limit); err != nil {
		return nil, err
	}
	page := client.List[client.Member]{Items: []client.Member{}, Next: orNull(next)}
	a.machine.View(func(v *fsm.View) {
		for i := range items {
			if x, ok := memberSeen(ctx, v, &items[i]); ok {
				who := whoAsks(ctx)
				x.ReadOnly = who.token == nil && !people.Of(v).MayRule(v, who.in(in.Account), &items[i])
				page.Items = append(page.Items, x)
			}
		}
	})
	return &answer[client.List[client.Member]]{Index: index, Body: page}, nil
}

func (a *api) getMember(ctx context.Context, in *keyInput) (*answer[client.Member], error) {
	return a.readMember(ctx, in.Account, in.ID)
}

func (a *api) readMember(ctx context.Context, account, id string) (*answer[client.Member], error) {
	var out answer[client.Member]
	var err error
	out.Index, err = a.view(func(v *fsm.View) error {
		m, ok := people.Of(v).Member(account, id), false
		if m != nil && !m.Removed {
			out.Body, ok = memberSeen(ctx, v, m)
		}
		if !ok {
			return notFound("no member %q in account %q", id, account)
		}
		return nil
	})
	return &out, err
}

// memberSeen converts a member for the wire, with the roles that the caller may see. ok is false if he may
// see none of them. Everybody sees all of his own.
func memberSeen(ctx context.Context, v *fsm.View, m *people.Member) (x client.Member, ok bool) {
	may, grants := sees(ctx, v, m.Account, "member:read"), slices.Clone(m.Grants)
	if who := whoAsks(ctx); may != nil && !who.is(m.ID) {
		if grants = slices.DeleteFunc(grants, func(g people.Grant) bool { return !may(g.Entity) }); len(grants) == 0 {
			return x, false
		}
	}
	x = client.Member{ID: m.ID, Status: string(m.Status), Roles: wireGrants(grants), CreatedAt: momentOrNull(m.CreatedAt), UpdatedAt: momentOrNull(m.UpdatedAt)}
	if p := people.Of(v).Person(m.Person); p != nil {
		x.Email, x.Name = p.Email, p.Name
	}
	if m.Invitation != nil {
		x.Invitation = &client.Invitation{ExpiresAt: moment(m.Invitation.ExpiresAt)}
	}
	if m.Joined {
		x.Person = m.Person
	}
	x.ActiveKeys = activeKeys(v, m)
	return x, true
}

type putMemberRolesInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Body    client.MemberRoles
}

func (a *api) putMemberRoles(ctx context.Context, in *putMemberRolesInput) (*answer[client.Member], error) {
	who := whoAsks(ctx)
	return a.changeMember(ctx, in.Account, in.ID, people.SetRoles{By: who.by(in.Account), Account: in.Account, Member: in.ID, Grants: domainGrants(in.Body.Roles)})
}

func (a *api) suspendMember(suspended bool) func(context.Context, *keyInput) (*answer[client.Member], error) {
	return func(ctx context.Context, in *keyInput) (*answer[client.Member], error) {
		who := whoAsks(ctx)
		return a.changeMember(ctx, in.Account, in.ID, people.SetStatus{By: who.by(in.Account), Account: in.Account, Member: in.ID, Suspended: suspended})
	}
}

func (a *api) signOutMember(ctx context.Context, in *keyInput) (*answer[client.Member], error) {
	who := whoAsks(ctx)
	return a.changeMember(ctx, in.Account, in.ID, people.SignOut{By: who.by(in.Account), Account: in.Account, Member: in.ID})
}

func (a *api) removeMember(ctx context.Context, in *keyInput) (*done, error) {
	who := whoAsks(ctx)
	if err := a.propose(ctx, people.Body(people.RemoveMember{By: who.by(in.Account), Account: in.Account, Member: in.ID})); err != nil {
		return nil, err
	}
	return &done{Index: a.applied()}, nil
}

func (a *api) changeMember(ctx context.Context, account, id string, c people.Command) (*answer[client.Member], error) {
	before, unseen := a.readMember(ctx, account, id)
	if err := a.propose(ctx, people.Body(c)); err != nil {
		return nil, err
	}
	out, err := a.readMember(ctx, account, id)
	if err != nil && unseen == nil { // the caller took the last role that they could see
		out.Body, err = before.Body, nil
		out.Body.Roles = []client.HeldRole{}
	}
	return out, err
}

// activeKeys counts a member's own keys that work.
func activeKeys(v *fsm.View, m *people.Member) (n int) {
	for k := range access.Of(v).Owned(m.Account, m.ID) {
		if k.Status(now()) == access.Active {
			n++
		}
	}
	return n
}
