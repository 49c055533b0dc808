package client

import "time"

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
}

// Member is a person in an account.
type Member struct {
	ID         string      `json:"id,omitempty" readOnly:"true"`
	Email      string      `json:"email" required:"false"`
	Name       string      `json:"name" required:"false"`
	Person     string      `json:"person,omitempty" readOnly:"true" doc:"the id that the audit trail has for the member as an actor; absent until the invitation is accepted"`
	Status     string      `json:"status,omitempty" enum:"invited,active,suspended" readOnly:"true"`
	Roles      []HeldRole  `json:"roles" required:"false" nullable:"false" maxItems:"1000" doc:"those that the caller may see"`
	ReadOnly   bool        `json:"read_only,omitempty" readOnly:"true" doc:"in a list: the caller may not suspend, sign out or remove the member"`
	Invitation *Invitation `json:"invitation,omitempty" readOnly:"true" doc:"as long as it has not been accepted"`
	CreatedAt  *time.Time  `json:"created_at,omitempty" readOnly:"true"`
	UpdatedAt  *time.Time  `json:"updated_at,omitempty" readOnly:"true"`

	ActiveKeys int `json:"active_keys,omitempty" readOnly:"true" doc:"how many of the member's own API keys work, without child keys; they stop when the member is suspended or removed"`
}

// MemberRoles is the body of PUT …/members/{id}/roles.
type MemberRoles struct {
	Roles []HeldRole `json:"roles" nullable:"false" maxItems:"1000"`
}

// Invitation lets somebody become a member. Link is present once, in the answer that made it, and only if
// no mail can be sent.
type Invitation struct {
	Link      string    `json:"link,omitempty"`
	ExpiresAt time.Time `json:"expires_at"`
}
