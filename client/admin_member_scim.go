package client

import (
	"context"
	"net/http"
	"time"
)

// Directory is a company's directory of people, such as Okta or Entra ID, that keeps an account's members by
// SCIM. Token is only in the answer that made it.
type Directory struct {
	URL       string           `json:"url,omitempty" readOnly:"true" doc:"the SCIM base URL to give to the directory"`
	Token     string           `json:"token,omitempty" readOnly:"true" doc:"the bearer token to give to the directory; shown once"`
	Roles     []GroupRole      `json:"roles" nullable:"false" required:"false" doc:"roles granted to groups; an unlisted group grants nothing, whatever its name"`
	Groups    []DirectoryGroup `json:"groups,omitempty" nullable:"false" readOnly:"true" doc:"groups that the directory has sent"`
	CreatedAt *time.Time       `json:"created_at,omitempty" readOnly:"true"`
	UpdatedAt *time.Time       `json:"updated_at,omitempty" readOnly:"true"`

	Warnings []string `json:"warnings,omitempty" readOnly:"true" doc:"only in the response to a PUT: what it has cleared"`
}

// DirectoryGroup is a group of a Directory.
type DirectoryGroup struct {
	ID         string `json:"id"`
	Name       string `json:"name"`
	ExternalID string `json:"external_id,omitempty" doc:"the directory's own id"`
	Members    int    `json:"members"`
}

// Leaver is a member who was suspended or removed, and has left API keys, channels or sinks that still work.
type Leaver struct {
	Member string    `json:"member"`
	Email  string    `json:"email"`
	Name   string    `json:"name"`
	Status string    `json:"status"`
	LeftAt time.Time `json:"left_at"`
	Keys   []LeftKey `json:"keys" nullable:"false"`

	Channels []string `json:"channels,omitempty" doc:"ids of the alert channels whose receivers they have chosen"`
	Sinks    []string `json:"sinks,omitempty" doc:"ids of the log exports whose receivers they have chosen"`
}

// LeftKey is an API key of a Leaver.
type LeftKey struct {
	ID     string `json:"id"`
	Name   string `json:"name"`
	Entity string `json:"entity"`
	Status string `json:"status"`
}

func directoryPath(account string) string { return accountPath(account) + "/scim" }

// PutDirectory connects a company's directory to an account, or replaces the roles that its groups give. The
// answer has a Token if the directory is new.
func (a *Admin) PutDirectory(ctx context.Context, account string, roles []GroupRole) (Directory, error) {
	return write[Directory](ctx, a, http.MethodPut, directoryPath(account), once, Directory{Roles: roles})
}

// Directory returns an account's directory.
func (a *Admin) Directory(ctx context.Context, account string) (Directory, error) {
	return get[Directory](ctx, a, directoryPath(account))
}

// RotateDirectory gives the directory another token, which is in the answer.
func (a *Admin) RotateDirectory(ctx context.Context, account string) (Directory, error) {
	return write[Directory](ctx, a, http.MethodPost, directoryPath(account)+"/rotate", once, nil)
}

// DeleteDirectory disconnects an account's directory. Members stay.
func (a *Admin) DeleteDirectory(ctx context.Context, account string) error {
	return a.remove(ctx, directoryPath(account))
}

// Leavers returns who has left, with the API keys that still work, latest first.
func (a *Admin) Leavers(ctx context.Context, account string) ([]Leaver, error) {
	list, err := get[List[Leaver]](ctx, a, accountPath(account)+"/leavers")
	return list.Items, err
}
