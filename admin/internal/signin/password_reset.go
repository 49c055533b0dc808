package admin

import (
	"context"
	"net/http"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/internal/mail"
)

// resetTTL is how long the link works by which somebody chooses another password.
const resetTTL = 24 * time.Hour

func (a *API) resetRoutes() {
	Handle(a, Route{Method: http.MethodPost, Path: "/v1/persons/reset", ID: "reset-person", Tag: "signing in",
		Summary: "Reset a person's sign-in: their password, 2FA, passkeys and tokens end; their accounts and roles are kept", Reach: OfAll}, a.resetPerson)
}

type resetPersonInput struct{ Body client.Reset }

func (a *API) resetPerson(ctx context.Context, in *resetPersonInput) (*Response[client.Invitation], error) {
	secret, digest := NewSecret(InvitationPrefix)
	ends := time.Now().Add(resetTTL)
	err := a.Propose(ctx, people.Body(people.Reset{Email: in.Body.Email, Invitation: people.Invitation{Digest: digest, By: Caller(ctx).Actor().ID, ExpiresAt: ends.UnixMilli()}}))
	if err != nil {
		return nil, err
	}
	link := a.InvitationLink(secret)
	out := Response[client.Invitation]{Index: a.Applied(), Body: client.Invitation{ExpiresAt: Moment(ends.UnixMilli())}}
	mailed := a.MailLink(ctx, mail.Message{To: in.Body.Email, Subject: "Choose a new password for Bursar",
		Text: "An operator has reset your Bursar password. Choose a new one with this link. It works once, for a day:\n" + link + "\n"}, "the password reset link could not be mailed; it is returned to the caller")
	if !mailed {
		out.Body.Link = link
	}
	return &out, nil
}
