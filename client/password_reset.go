package client

import (
	"context"
	"net/http"
)

// ForgotPassword is the body of POST /v1/password/forgot.
type ForgotPassword struct {
	Email string `json:"email" minLength:"1" maxLength:"254"`
}

// Send asks for a reset mail. It needs no token, and succeeds whether or not the address has a password.
func (x ForgotPassword) Send(ctx context.Context, endpoints []string, options ...AdminOption) error {
	return postWithoutToken(ctx, endpoints, "/v1/password/forgot", x, options)
}

// PasswordReset is the body of POST /v1/password/reset.
type PasswordReset struct {
	Token    string `json:"token" minLength:"1" maxLength:"1024" doc:"the end of the mailed link, rst_…"`
	Password string `json:"password" minLength:"1" writeOnly:"true"`
}

// Send sets the password. It signs nobody in, and ends the person's sessions, personal tokens and passkeys.
func (x PasswordReset) Send(ctx context.Context, endpoints []string, options ...AdminOption) error {
	return postWithoutToken(ctx, endpoints, "/v1/password/reset", x, options)
}

func postWithoutToken(ctx context.Context, endpoints []string, path string, body any, options []AdminOption) error {
	a, err := NewAdmin(endpoints, "none", options...)
	if err != nil {
		return err
	}
	defer a.Close()
	a.caller.token = ""
	return a.send(ctx, http.MethodPost, path, once, body, nil)
}
