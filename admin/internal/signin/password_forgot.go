package signin

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/password"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cluster/guess"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/mail"
)

// Anyone may ask for a reset mail, so asking changes nothing and writes nothing to the log. The link carries
// a sealed resetTicket. A new password raises the person's epoch, so of all links mailed one works, once.
// A link signs nobody in: a second factor is still asked for afterwards.
type resetTicket struct {
	Person string `json:"p"`
	Epoch  uint64 `json:"e"`
	EndsAt int64  `json:"t"`
	Email  string `json:"m,omitempty"` // to which it was mailed; it ends when the person leaves that address
}

const (
	ticketPrefix = "rst_"
	ticketField  = "password-reset"
	ticketTTL    = time.Hour
)

// A node takes at most maxResetRequests in any resetWindow. That bounds the mails under way, and keeps
// requests from pushing the locks of sign-ins out of the leader's memory.
const (
	maxResetRequests = 30
	resetWindow      = 15 * time.Second
)

const resetMail = `Somebody, probably you, has asked to reset your Bursar password.

Open this link to choose a new password. It works once, for an hour:
%s

If you did not ask for this, ignore it. Your password has not changed.
`

const passkeyMail = `Somebody, probably you, has asked to reset your Bursar password.

Your account requires 2FA, and your second factor is a passkey, so a link by mail is not enough.
Sign in with your passkey, and choose a new password under Profile:
%s

If you have lost the passkey, ask an operator to reset your sign-in.

If you did not ask for this, ignore it. Your password has not changed.
`

func (h *Handlers) forgotRoutes() {
	requests := make(chan struct{}, maxResetRequests)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/password/forgot", ID: "forgot-password", Tag: "signing in",
		Summary: "Mail a link to reset a password; the response is the same whether or not the address has one", Reach: api.OfNobody},
		func(ctx context.Context, in *forgotInput) (*api.Done, error) {
			return h.forgotPassword(ctx, in, requests)
		})
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/password/reset", ID: "reset-password", Tag: "signing in",
		Summary: "Set a password by the mailed link; all sessions, personal tokens and passkeys end, and 2FA stays on", Reach: api.OfNobody}, h.resetPassword)
}

type forgotInput struct{ Body client.ForgotPassword }

func (h *Handlers) forgotPassword(ctx context.Context, in *forgotInput, requests chan struct{}) (*api.Done, error) {
	if h.Outside().Mail == nil || h.Outside().PublicURL == "" {
		return nil, api.Conflict("Bursar is not set up to send password reset emails. Ask an operator to reset your sign-in with `bursar member reset`. To turn these emails on, the operator must set --smtp-url and --public-url.")
	}
	email := strings.ToLower(strings.TrimSpace(in.Body.Email))
	if err := h.countReset(ctx, requests, guess.KeyOf("reset-from", api.BrowserOf(ctx).IP()), guess.KeyOf("reset", email)); err != nil {
		return nil, err
	}
	ticket := resetTicket{Email: email, EndsAt: time.Now().Add(ticketTTL).UnixMilli()}
	needsPasskeys := false
	if p := h.personByEmail(email); p != nil && p.Password != "" && !h.hasLeftMailbox(p) {
		ticket.Person, ticket.Epoch = p.ID, p.Epoch
		needsPasskeys = h.needsPasskeys(p)
	}
	// Sealed for an unknown address too, and mailed in the background: neither an error nor the time tells them apart.
	secret, err := h.sealTicket(ctx, ticket)
	if err != nil {
		return nil, err
	}
	if ticket.Person != "" {
		text := fmt.Sprintf(resetMail, h.Outside().PublicURL+api.ConsolePath+"#/reset/"+secret)
		if needsPasskeys {
			text = fmt.Sprintf(passkeyMail, h.Outside().PublicURL+api.ConsolePath)
		}
		message := mail.Message{To: email, Subject: "Reset your Bursar password", Text: text}
		go h.members.Mail(ctx, message, "a reset mail could not be sent", "person", ticket.Person)
	}
	return &api.Done{Index: h.Applied()}, nil
}

func (h *Handlers) hasLeftMailbox(p *people.Person) (hasLeft bool) {
	h.Machine().View(func(v *fsm.View) { hasLeft = people.Of(v).HasLeftMailbox(p) })
	return hasLeft
}

func (h *Handlers) needsPasskeys(p *people.Person) (needs bool) {
	h.Machine().View(func(v *fsm.View) { needs = people.Of(v).NeedsPasskeys(p) })
	return needs
}

// countReset counts a request against the node's limit, and at the leader as a wrong guess at each key.
func (h *Handlers) countReset(ctx context.Context, requests chan struct{}, keys ...guess.Key) error {
	for _, key := range keys {
		if wait := h.locks.wait(key); wait > 0 {
			return tooManyResets(wait)
		}
	}
	select {
	case requests <- struct{}{}:
		time.AfterFunc(resetWindow, func() { <-requests })
	default:
		return tooManyResets(resetWindow)
	}
	for _, key := range keys {
		if err := h.takeGuess(ctx, key); err != nil {
			if p := api.ProblemOf(err); p.Status == http.StatusTooManyRequests {
				return tooManyResets(p.RetryAfter())
			}
			return err
		}
		h.report(ctx, key, guess.Wrong)
	}
	return nil
}

func tooManyResets(wait time.Duration) error {
	p := api.NewProblem(http.StatusTooManyRequests, api.CodeOverloaded, "A reset link was requested too often. Check your inbox, or retry in %v.", wait.Truncate(time.Second)+time.Second)
	return p.WithRetryAfter(wait)
}

func (h *Handlers) sealTicket(ctx context.Context, t resetTicket) (string, error) {
	return h.sealLink(ctx, ticketPrefix, ticketField, t)
}

// sealLink returns the secret of a link that carries a ticket. One field's cannot be opened as another's.
func (h *Handlers) sealLink(ctx context.Context, prefix, field string, t any) (string, error) {
	text, err := json.Marshal(t)
	if err != nil {
		return "", err
	}
	node := schema.Actor{Type: fsm.ActorNode, ID: h.NodeName(), Name: h.NodeName()}
	sealed, err := h.Seal(api.AsActor(ctx, node), string(text), "", field)
	return prefix + base64.RawURLEncoding.EncodeToString(sealed), err
}

// openLink reads the ticket of a link, and reports whether it is one.
func (h *Handlers) openLink(secret, prefix, field string, ticket any) bool {
	sealed, err := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(secret, prefix))
	if err != nil || len(sealed) == 0 || h.Vault() == nil {
		return false
	}
	text, err := h.Vault().Open(sealed, "", field)
	return err == nil && json.Unmarshal([]byte(text), ticket) == nil
}

// ticketHolder returns the person whose password a link may set, or nil.
func (h *Handlers) ticketHolder(secret string) (p *people.Person) {
	var t resetTicket
	if !h.openLink(secret, ticketPrefix, ticketField, &t) || t.EndsAt <= api.Now() {
		return nil
	}
	h.Machine().View(func(v *fsm.View) { p = people.Of(v).Person(t.Person) })
	if p == nil || p.Epoch != t.Epoch || cmp.Or(t.Email, p.Email) != p.Email || h.hasLeftMailbox(p) {
		return nil
	}
	return p
}

var errResetLink = api.NotFound("The reset link is invalid, was already used, or has expired. Request a new one.")

var errResetNeedsPasskey = api.Forbidden("You cannot reset your password by email, because that would remove the passkey that your account requires for 2FA. " +
	"Sign in with the passkey, then choose a new password under Profile. If you no longer have the passkey, ask an operator to reset your sign-in.")

type resetPasswordInput struct{ Body client.PasswordReset }

func (h *Handlers) resetPassword(ctx context.Context, in *resetPasswordInput) (*api.Done, error) {
	p, chosen := h.ticketHolder(in.Body.Token), in.Body.Password
	if p == nil {
		return nil, errResetLink
	}
	if h.needsPasskeys(p) { // the link is older than the passkey or the rule
		return nil, errResetNeedsPasskey
	}
	if wrong := h.passwordRule(p, "").Check(chosen); wrong != "" {
		return nil, api.InvalidField("password", "%s", wrong)
	}
	set := people.SetPassword{Person: p.ID, Epoch: p.Epoch, Short: password.Characters(chosen) < people.MinPassword}
	set.DropPasskeys = true // also one that is being added
	if err := h.hash(ctx, h.unknown, func() { set.Password = string(password.New(chosen)) }); err != nil {
		return nil, err
	}
	if err := h.Propose(api.AsPerson(ctx, p), people.Body(set)); err != nil {
		if api.ProblemOf(err).Status == http.StatusForbidden { // another use of the link was first
			err = errResetLink
		}
		return nil, err
	}
	what := "Your Bursar password was reset"
	if len(p.Passkeys) > 0 {
		what += ", and your passkeys were removed"
	}
	h.mailChange(ctx, p, what)
	return &api.Done{Index: h.Applied()}, nil
}
