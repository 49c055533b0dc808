package signin

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cluster/guess"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/internal/mail"
	"github.com/bursar-dev/bursar/internal/message"
)

// The hazard: whoever reads a person's mail can reset their password. So a change of address takes a fresh sign-in, and its
// link works only in the person's own session: a mistyped address gives its reader nothing.
type addressTicket struct {
	people.ChangeAddress
	EndsAt int64
}

const (
	addressPrefix = "eml_"
	addressField  = "address-change"
)

const confirmMail = `Somebody, probably you, has asked to sign in to Bursar with this address.

Open this link while you are signed in with your present address. It works for an hour:
%s

If you did not ask for this, ignore it.
`

const changedMail = `You now sign in to Bursar as %s. Your keys, limits and history are unchanged.

If you did not do this, ask an owner of your account to suspend you at once.
`

func (h *Handlers) addressRoutes() {
	requests := make(chan struct{}, maxResetRequests)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/me/email", ID: "change-my-email", Tag: "signing in",
		Summary: "Mail a link to your new address; it needs a sign-in with your strongest factor in the last five minutes",
		Reach:   api.OfAny, Needs: api.AnyMember},
		func(ctx context.Context, in *changeEmailInput) (*api.Done, error) {
			return h.changeEmail(ctx, in, requests)
		})
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/me/email/confirm", ID: "confirm-my-email", Tag: "signing in",
		Summary: "Change your address by the mailed link; your keys, limits, usage and history stay yours",
		Reach:   api.OfAny, Needs: api.AnyMember}, h.confirmEmail)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/me/name", ID: "change-my-name", Tag: "signing in",
		Summary: "Change your name, in all your accounts", Reach: api.OfAny, Needs: api.AnyMember}, h.changeName)
}

type changeEmailInput struct{ Body client.NewEmail }

func (h *Handlers) changeEmail(ctx context.Context, in *changeEmailInput, requests chan struct{}) (*api.Done, error) {
	_, p, err := h.changingSignIn(ctx)
	if err != nil {
		return nil, err
	}
	email := strings.ToLower(strings.TrimSpace(in.Body.Email))
	account, err := h.checkNewAddress(p, email)
	if err != nil {
		return nil, err
	}
	if err := h.countReset(ctx, requests, guess.KeyOf("address-of", p.ID), guess.KeyOf("address", email)); err != nil {
		return nil, err
	}
	change := people.ChangeAddress{Person: p.ID, Epoch: p.Epoch, From: p.Email, To: email}
	secret, err := h.sealLink(ctx, addressPrefix, addressField, addressTicket{change, time.Now().Add(ticketTTL).UnixMilli()})
	if err != nil {
		return nil, err
	}
	link := mail.Link(h.Outside().PublicURL, account, "profile", "confirm", secret)
	message := mail.Message{To: email, Subject: "Confirm your new address for Bursar", Text: fmt.Sprintf(confirmMail, link)}
	isOnItsWay := h.members.MailLink(ctx, message, "the link to a new address could not be mailed", "person", p.ID)
	if !isOnItsWay && h.Outside().Mail.Delivers() {
		return nil, api.Conflict("The mail server did not accept the email to %s. Check the address, or ask an operator.", email)
	}
	return &api.Done{Index: h.Applied()}, nil
}

// checkNewAddress returns an account in which a person can open the link. That somebody of another account has the address
// is told only after its proof.
func (h *Handlers) checkNewAddress(p *people.Person, email string) (account string, err error) {
	switch {
	case !people.IsAddress(email):
		return "", api.InvalidField("email", "The email address %q is not valid. Write it as ada@example.com.", email)
	case email == p.Email:
		return "", api.InvalidField("email", "This is already your email address. Enter the new one.")
	case h.Outside().Mail == nil || h.Outside().PublicURL == "":
		return "", api.Conflict("Bursar is not set up to send the email that confirms a new address. Ask an operator to configure a mail server and the public URL (--smtp-url and --public-url).")
	}
	_, err = h.View(func(v *fsm.View) error {
		for _, m := range people.Of(v).Memberships(p.ID, api.Now()) {
			if m.Vouched {
				continue
			}
			account = m.Account
			if other := people.Of(v).MemberByAnyAddress(account, email); other != nil && other.ID != m.ID {
				return api.Conflict("The address %s belongs to another member of %s. Use a different address. To free up this one, an owner must remove that member and erase their data.", email, message.Account(account))
			}
		}
		return nil
	})
	return account, err
}

type confirmEmailInput struct{ Body client.EmailProof }

func (h *Handlers) confirmEmail(ctx context.Context, in *confirmEmailInput) (*api.Done, error) {
	_, p, err := h.changingSignIn(ctx)
	if err != nil {
		return nil, err
	}
	var t addressTicket
	if !h.openLink(in.Body.Token, addressPrefix, addressField, &t) || t.EndsAt <= api.Now() || t.Person != p.ID {
		return nil, api.NotFound("The link is invalid, has expired, or is for somebody else. Request a new one.")
	}
	if err := h.Propose(api.AsPerson(ctx, p), people.Body(t.ChangeAddress)); err != nil {
		return nil, err
	}
	notice := mail.Message{To: t.From, Subject: "Your address for Bursar has changed", Text: fmt.Sprintf(changedMail, t.To)}
	go h.members.Mail(ctx, notice, "a former address could not be told of its change", "person", p.ID)
	return &api.Done{Index: h.Applied()}, nil
}

type changeNameInput struct{ Body client.NewName }

func (h *Handlers) changeName(ctx context.Context, in *changeNameInput) (*api.Done, error) {
	_, p, err := ownSession(ctx)
	if err == nil {
		err = h.Propose(api.AsPerson(ctx, p), people.Body(people.Rename{Person: p.ID, Name: strings.TrimSpace(in.Body.Name)}))
	}
	if err != nil {
		return nil, err
	}
	return &api.Done{Index: h.Applied()}, nil
}
