package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"
	"time"
)

// Me is who asks: an access token, or a person with his accounts.
type Me struct {
	Token    *Token      `json:"token,omitempty" doc:"the access token that came with the request, without its secret"`
	Person   *Person     `json:"person,omitempty" doc:"who is signed in, or whose personal token it is"`
	Factors  []string    `json:"factors" nullable:"false" doc:"the person's second factors: totp, passkey"`
	Accounts []MyAccount `json:"accounts" nullable:"false" doc:"empty for a token that covers all accounts"`

	Operator   bool   `json:"operator,omitempty" doc:"the caller reaches the cluster's own routes: providers for all accounts, prices, nodes"`
	GatewayURL string `json:"gateway_url,omitempty" doc:"where AI clients reach the gateway, without /v1; if omitted: no gateway is on"`
	DataURL    string `json:"data_url,omitempty" doc:"this node's data plane (check and ingest); only for callers who have or may create access tokens"`
	SendsMail  bool   `json:"sends_mail,omitempty" doc:"the cluster has a mail server"`

	ClosedAccounts []ClosedAccount `json:"closed_accounts,omitempty" nullable:"false" doc:"the person's accounts that this session does not open"`
}

// ClosedAccount is an account of a person that takes another way to sign in.
type ClosedAccount struct {
	Account   string   `json:"account"`
	Name      string   `json:"name"`
	Reason    string   `json:"reason" doc:"sso_required or second_factor_required, as in the account's 403"`
	Providers []string `json:"providers,omitempty" nullable:"false" doc:"the account's identity providers by which the person can sign in"`
}

// Person signs in, with one email in the whole cluster.
type Person struct {
	ID    string `json:"id"`
	Email string `json:"email"`
	Name  string `json:"name"`
}

// MyAccount is what the caller may do in an account.
type MyAccount struct {
	Account     string              `json:"account"`
	Member      *string             `json:"member" doc:"the caller as a member of the account; null for a token"`
	Roles       []HeldRole          `json:"roles" nullable:"false"`
	Permissions map[string][]string `json:"permissions" doc:"by the entity where they are held; reads cover all below it"`
	Menus       []string            `json:"menus" nullable:"false" doc:"pages of the console that follow from the permissions"`
}

// Role allows actions at entities of one type, its tier. An action is a resource and what is done to it, as
// key:write.
type Role struct {
	ID          string     `json:"id,omitempty" readOnly:"true"`
	Name        string     `json:"name" required:"false"`
	Tier        string     `json:"tier" doc:"account, org, project or another entity type"`
	Permissions []string   `json:"permissions" nullable:"false" minItems:"1" maxItems:"100" doc:"as key:write"`
	Builtin     bool       `json:"builtin,omitempty" readOnly:"true"`
	CreatedAt   *time.Time `json:"created_at,omitempty" readOnly:"true"`
	UpdatedAt   *time.Time `json:"updated_at,omitempty" readOnly:"true"`

	Warnings []string `json:"warnings,omitempty" readOnly:"true" doc:"only in the response to a PUT: what it has cleared"`
}

// Member is a person in an account.
type Member struct {
	ID         string      `json:"id,omitempty" readOnly:"true"`
	Email      string      `json:"email" required:"false"`
	Name       string      `json:"name" required:"false"`
	Person     string      `json:"person,omitempty" readOnly:"true" doc:"the id that the audit trail has for the member as an actor; absent until the invitation is accepted"`
	Status     string      `json:"status,omitempty" enum:"invited,active,suspended" readOnly:"true"`
	Roles      []HeldRole  `json:"roles" required:"false" nullable:"false" maxItems:"1000" doc:"those that the caller may see"`
	ReadOnly   bool        `json:"read_only,omitempty" readOnly:"true" doc:"the caller may not suspend, sign out or remove the member in the whole account"`
	Invitation *Invitation `json:"invitation,omitempty" readOnly:"true" doc:"as long as it has not been accepted"`
	CreatedAt  *time.Time  `json:"created_at,omitempty" readOnly:"true"`
	UpdatedAt  *time.Time  `json:"updated_at,omitempty" readOnly:"true"`

	OutlastsRemoval bool `json:"outlasts_removal,omitempty" readOnly:"true" doc:"they have a role or other access that the caller may not take, so a removal by the caller takes only the caller's part"`

	PartOnly bool `json:"part_only,omitempty" readOnly:"true" doc:"they also have a role that the caller does not manage, so the caller suspends them and revokes their keys only in the caller's part, and cannot sign them out or set their end date"`

	SuspendedIn []string `json:"suspended_in,omitempty" readOnly:"true" doc:"the entities at and below which their roles and own keys are suspended, as far as the caller may see them"`

	LimitsHidden bool `json:"limits_hidden,omitempty" readOnly:"true" doc:"they also have a role where the caller may not read spend, so the budgets that count their calls there are not shown"`

	LedgerEmail string `json:"ledger_email,omitempty" readOnly:"true" doc:"after a change of address: the first one, which the ledger and budgets go on using"`

	FormerEmails []string `json:"former_emails,omitempty" readOnly:"true" doc:"their other addresses, which find their history and identify nobody"`

	Team string `json:"team,omitempty" readOnly:"true" doc:"the team or project whose limits and models the member has, or else the account. Only a move changes it. Absent if the caller may not read its members"`

	ActiveKeys int `json:"active_keys,omitempty" readOnly:"true" doc:"how many of the member's own API keys work in the caller's part, without child keys; they stop when the member is suspended or removed"`

	LastSignInAt *time.Time `json:"last_sign_in_at,omitempty" readOnly:"true" doc:"absent if no sign-in is recorded, or the caller may not read the members of their team"`
	SecondFactor string     `json:"second_factor,omitempty" enum:"none,totp,passkey,sso" readOnly:"true" doc:"what they need besides a password; a passkey counts only if the account requires 2FA or SSO. With sso, the identity provider decides"`

	EndsAt *time.Time `json:"ends_at,omitempty" label:"end date" doc:"when the member is suspended; absent: never. An invitation without it leaves it as it is. In an invitation that gives a member a further role, it ends only that role"`

	Warnings []string `json:"warnings,omitempty" readOnly:"true" nullable:"false" doc:"in the response to a write of roles"`
}

// MemberRoles is the body of PUT …/members/{id}/roles.
type MemberRoles struct {
	Roles []HeldRole `json:"roles" managedBy:"source" nullable:"false" maxItems:"1000"`
}

// Invitation lets somebody become a member. Link is present once, in the answer that made it, and only if
// no mail can be sent.
type Invitation struct {
	Link      string    `json:"link,omitempty"`
	ExpiresAt time.Time `json:"expires_at"`
	NotMailed bool      `json:"not_mailed,omitempty" doc:"its mail is still waiting, or has failed; inviting again sends another"`

	ReplacesLink bool `json:"replaces_link,omitempty" doc:"only in the response that invites: the person had an earlier link, which no longer works"`
}

// Me says who the caller is and what he may do in each of his accounts.
func (a *Admin) Me(ctx context.Context) (Me, error) { return get[Me](ctx, a, "/v1/me") }

func rolePath(account, id string) string {
	return accountPath(account) + "/roles/" + url.PathEscape(id)
}

// Roles lists an account's roles: the built-in ones, then its own.
func (a *Admin) Roles(ctx context.Context, account string) iter.Seq2[Role, error] {
	return pages[Role](ctx, a, accountPath(account)+"/roles", nil)
}

// PutRole makes the role r.ID or changes it. It can allow only what the caller may do himself.
func (a *Admin) PutRole(ctx context.Context, account string, r Role) (Role, error) {
	return write[Role](ctx, a, http.MethodPut, rolePath(account, r.ID), repeatable, r)
}

// DeleteRole deletes a role that nobody holds.
func (a *Admin) DeleteRole(ctx context.Context, account, id string) error {
	return a.remove(ctx, rolePath(account, id))
}

func memberPath(account, id string) string {
	return accountPath(account) + "/members/" + url.PathEscape(id)
}

// InviteMember invites the person with m.Email and gives him m.Roles. If he is a member already, he gets
// the roles besides those he has. The answer has the invitation's link only if no mail can be sent.
func (a *Admin) InviteMember(ctx context.Context, account string, m Member) (Member, error) {
	return write[Member](ctx, a, http.MethodPost, accountPath(account)+"/members", once, m)
}

// Members lists an account's members by id.
func (a *Admin) Members(ctx context.Context, account string) iter.Seq2[Member, error] {
	return pages[Member](ctx, a, accountPath(account)+"/members", nil)
}

// Member returns a member.
func (a *Admin) Member(ctx context.Context, account, id string) (Member, error) {
	return get[Member](ctx, a, memberPath(account, id))
}

// PutMemberRoles replaces a member's roles, as far as the caller may see them. When it returns, every node
// refuses what was taken away.
func (a *Admin) PutMemberRoles(ctx context.Context, account, id string, roles []HeldRole) (Member, error) {
	if roles == nil {
		roles = []HeldRole{}
	}
	return write[Member](ctx, a, http.MethodPut, memberPath(account, id)+"/roles", repeatable, MemberRoles{Roles: roles})
}

// MemberEndDate is the body of POST …/members/{id}/end-date.
type MemberEndDate struct {
	EndsAt *time.Time `json:"ends_at" doc:"when the member is suspended; null: never"`
}

// SetMemberEndDate has a member suspended at a time, or never if that is nil.
func (a *Admin) SetMemberEndDate(ctx context.Context, account, id string, at *time.Time) (Member, error) {
	return write[Member](ctx, a, http.MethodPost, memberPath(account, id)+"/end-date", repeatable, MemberEndDate{EndsAt: at})
}

// SuspendMember shuts a member out of the account, until ResumeMember is called. When it returns, every
// node refuses him. If the member has PartOnly, only their roles and keys in the caller's part stop.
func (a *Admin) SuspendMember(ctx context.Context, account, id string) (Member, error) {
	return write[Member](ctx, a, http.MethodPost, memberPath(account, id)+"/suspend", repeatable, nil)
}

// ResumeMember ends SuspendMember. The member has to sign in anew.
func (a *Admin) ResumeMember(ctx context.Context, account, id string) (Member, error) {
	return write[Member](ctx, a, http.MethodPost, memberPath(account, id)+"/resume", repeatable, nil)
}

// RevokeMemberKeys is SignOutMember, and also revokes all of the member's own keys. They stay a member.
// If the member has PartOnly, it only revokes their keys in the caller's part.
func (a *Admin) RevokeMemberKeys(ctx context.Context, account, id string) (Member, error) {
	return write[Member](ctx, a, http.MethodPost, memberPath(account, id)+"/revoke-keys", repeatable, nil)
}

// SignOutMember ends a member's sessions and personal tokens for the account, on every node.
func (a *Admin) SignOutMember(ctx context.Context, account, id string) (Member, error) {
	return write[Member](ctx, a, http.MethodPost, memberPath(account, id)+"/sign-out", repeatable, nil)
}

// RemoveMember takes everything from a member, on every node. If the member has OutlastsRemoval, it takes only the roles that
// the caller manages.
func (a *Admin) RemoveMember(ctx context.Context, account, id string) error {
	return a.remove(ctx, memberPath(account, id))
}

// ErasureRequest names the person to erase from an account.
type ErasureRequest struct {
	Subject string `json:"subject" address:"subject" minLength:"3" maxLength:"289" doc:"such as end_user:u-17 or member:ada@example.com"`
	DryRun  bool   `json:"dry_run,omitempty" doc:"true: only report what would be removed and what would remain"`
}

// Erasure says what an erasure has removed, or would remove, and what remains.
type Erasure struct {
	ID           string           `json:"id,omitempty" doc:"the target of its audit entry; absent in a dry run"`
	DryRun       bool             `json:"dry_run"`
	Pseudonym    *string          `json:"pseudonym" doc:"under which the person's usage stays in the ledger, such as ~17; null: they had none"`
	Removed      map[string]int64 `json:"removed" doc:"how many things of each kind are deleted or lose the name, such as budgets and keys"`
	ClearLines   int64            `json:"clear_lines" doc:"events that were recorded with the name itself, without a pseudonym; their lines and sums keep it"`
	ClearEntries int64            `json:"clear_audit_entries" doc:"audit entries that were written with the name itself; they keep it"`
	Remaining    []string         `json:"remaining" nullable:"false" doc:"what has the name afterwards, or may have it, in words"`
}

// Erase removes a person's name from an account, on every node. Amounts and hashes stay. It cannot be undone, and
// only an owner may do it. It fails with a conflict while the member is not removed, or has reservations or credits.
func (a *Admin) Erase(ctx context.Context, account string, r ErasureRequest) (Erasure, error) {
	return write[Erasure](ctx, a, http.MethodPost, accountPath(account)+"/erasures", repeatable, r)
}

// InvitationQuery is the body of POST /v1/invitations/inspect.
type InvitationQuery struct {
	Token string `json:"token" minLength:"1" maxLength:"128" doc:"the secret in the link"`
}

// InvitationDetails says what accepting an invitation, or a link to reset a password, would do.
type InvitationDetails struct {
	Email     string        `json:"email"`
	Name      string        `json:"name" doc:"may be empty"`
	Account   string        `json:"account,omitempty" doc:"its name; absent: the link resets a password"`
	InvitedBy string        `json:"invited_by,omitempty" doc:"name or email of the member who invited; absent: an access token did"`
	Roles     []InvitedRole `json:"roles" nullable:"false"`
	SignsIn   bool          `json:"signs_in" doc:"the person has signed in before, and accepts with that password"`
	ExpiresAt time.Time     `json:"expires_at"`

	AccountID string   `json:"account_id,omitempty"`
	Require   string   `json:"require,omitempty" doc:"the account's sign-in requirement: oidc or second_factor"`
	Providers []string `json:"providers,omitempty" nullable:"false" doc:"the account's identity providers by which the person can sign in, which also accepts the invitation"`
}

// InvitedRole is a role that an invitation gives, in words.
type InvitedRole struct {
	Role   string `json:"role" doc:"its name"`
	Entity string `json:"entity" doc:"its name"`
}

// Inspect says what an invitation is for, without accepting it.
func (q InvitationQuery) Inspect(ctx context.Context, endpoints []string, options ...AdminOption) (InvitationDetails, error) {
	a, err := NewAdmin(endpoints, "none", options...)
	if err != nil {
		return InvitationDetails{}, err
	}
	defer a.Close()
	a.caller.token = ""
	return write[InvitationDetails](ctx, a, http.MethodPost, "/v1/invitations/inspect", repeatable, q)
}
