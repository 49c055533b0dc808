package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"
	"time"
)

// Login keeps a program, such as the CLI or a coding agent, signed in as a member.
type Login struct {
	ID          string    `json:"id"`
	Account     string    `json:"account"`
	Client      string    `json:"client" doc:"what the program calls itself"`
	IP          string    `json:"ip"`
	Agent       string    `json:"agent"`
	Entity      string    `json:"entity,omitempty" doc:"where its AI calls are charged; absent: it makes none"`
	Key         string    `json:"key,omitempty" doc:"the key that the ledger names for those calls"`
	Control     bool      `json:"control" doc:"it also opens the control plane, with the member's roles"`
	Current     bool      `json:"current" doc:"it is the login that asks"`
	CreatedAt   time.Time `json:"created_at"`
	RefreshedAt time.Time `json:"refreshed_at"`
	ExpiresAt   time.Time `json:"expires_at"`

	AccountName string `json:"account_name,omitempty"`
	EntityName  string `json:"entity_name,omitempty"`
}

// LoginRequest is a login that waits for a person's approval.
type LoginRequest struct {
	Code      string         `json:"code"`
	Client    string         `json:"client" doc:"what the program calls itself; nothing verifies it"`
	IP        string         `json:"ip"`
	Agent     string         `json:"agent"`
	Control   bool           `json:"control" doc:"it also asks for the control plane"`
	Accounts  []LoginAccount `json:"accounts" nullable:"false" doc:"for which the caller can approve it"`
	CreatedAt time.Time      `json:"created_at"`
	ExpiresAt time.Time      `json:"expires_at"`

	ClosedAccounts []ClosedAccount `json:"closed_accounts,omitempty" nullable:"false" doc:"for which the caller can approve it after another sign-in"`
}

// LoginAccount is an account for which a login can be approved.
type LoginAccount struct {
	ID     string     `json:"id"`
	Name   string     `json:"name"`
	Places []KeyPlace `json:"places" nullable:"false" doc:"where its AI calls can be charged, the default first"`
}

// LoginApproval says as whom a login acts.
type LoginApproval struct {
	Account string `json:"account,omitempty" doc:"required if the caller has several"`
	Entity  string `json:"entity,omitempty" doc:"where its AI calls are charged. Default: the first place"`
}

func loginRequestPath(code string) string { return "/v1/me/login-requests/" + url.PathEscape(code) }

// LoginRequest returns the login that waits for a user code. It needs a session, and wrong codes are limited.
func (a *Admin) LoginRequest(ctx context.Context, code string) (LoginRequest, error) {
	return get[LoginRequest](ctx, a, loginRequestPath(code))
}

// ApproveLogin lets the program that shows a user code act as the caller. It needs a session.
func (a *Admin) ApproveLogin(ctx context.Context, code string, as LoginApproval) error {
	return a.send(ctx, http.MethodPost, loginRequestPath(code)+"/approve", once, as, nil)
}

// DenyLogin refuses the program that shows a user code. It needs a session.
func (a *Admin) DenyLogin(ctx context.Context, code string) error {
	return a.send(ctx, http.MethodPost, loginRequestPath(code)+"/deny", once, nil, nil)
}

// Logins lists the caller's logins, newest first. It needs a session or a login.
func (a *Admin) Logins(ctx context.Context) iter.Seq2[Login, error] {
	return pages[Login](ctx, a, "/v1/me/logins", url.Values{})
}

// DeleteLogin ends one of the caller's logins, with the keys that it has made.
func (a *Admin) DeleteLogin(ctx context.Context, id string) error {
	return a.remove(ctx, "/v1/me/logins/"+url.PathEscape(id))
}
