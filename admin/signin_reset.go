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

func (a *api) resetRoutes() {
	handle(a, route{method: http.MethodPost, path: "/v1/persons/reset", id: "reset-person", tag: "signing in",
		summary: "Reset a person's sign-in: their password, 2FA, passkeys and tokens end; their accounts and roles are kept", reach: ofAll}, a.resetPerson)
}

type resetPersonInput struct{ Body client.Reset }

func (a *api) resetPerson(ctx context.Context, in *resetPersonInput) (*answer[client.Invitation], error) {
	secret, digest := newOpaque(invitationPrefix)
	ends := time.Now().Add(resetTTL)
	err := a.propose(ctx, people.Body(people.Reset{Email: in.Body.Email, Invitation: people.Invitation{Digest: digest, By: whoAsks(ctx).actor.ID, ExpiresAt: ends.UnixMilli()}}))
	if err != nil {
		return nil, err
	}
	link := a.invitationLink(secret)
	out := answer[client.Invitation]{Index: a.applied(), Body: client.Invitation{ExpiresAt: moment(ends.UnixMilli())}}
	mailed := a.mailLink(ctx, mail.Message{To: in.Body.Email, Subject: "Choose a new password for Bursar",
		Text: "An operator has reset your Bursar password. Choose a new one with this link. It works once, for a day:\n" + link + "\n"}, "the password reset link could not be mailed; it is returned to the caller")
	if !mailed {
		out.Body.Link = link
	}
	return &out, nil
}
