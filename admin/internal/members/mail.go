package members

import (
	"context"
	"errors"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/mail"
)

// linkWait is how long a request waits for its one mail. It outlasts an attempt at a server that is silent.
const linkWait = 17 * time.Second

// mailOutcome is what a response knows of a mail.
type mailOutcome int

const (
	mailWaiting mailOutcome = iota // it is retried after the response
	mailSent
	mailFailed
)

func outcomeOf(isSent bool) mailOutcome {
	if isSent {
		return mailSent
	}
	return mailFailed
}

// awaitMail calls send with the time until which its caller waits. After that, send goes on alone.
func awaitMail(send func(until time.Time) (isSent bool)) mailOutcome {
	done := make(chan mailOutcome, 1)
	go func() { done <- outcomeOf(send(time.Now().Add(linkWait))) }()
	select {
	case outcome := <-done:
		return outcome
	case <-time.After(linkWait):
		return mailWaiting
	}
}

// MailLink sends a mail with a link, and reports whether it is on its way. The holder of the link becomes the person
// it is for, so nobody else gets it if a mail can be sent. failed and about are for the log if it cannot.
func (h *Handlers) MailLink(ctx context.Context, m mail.Message, failed string, about ...any) bool {
	return mailFailed != awaitMail(func(until time.Time) bool {
		m.HandBackUntil = until
		return h.Mail(ctx, m, failed, about...)
	})
}

// Mail is MailLink for a mail that no request waits for. It returns when the last attempt has ended.
func (h *Handlers) Mail(ctx context.Context, m mail.Message, failed string, about ...any) bool {
	// A caller can end the context by closing their half of the connection, and still read the answer.
	err := h.Outside().Mail.Send(context.WithoutCancel(ctx), m)
	if err != nil && !errors.Is(err, mail.ErrNoServer) {
		h.Log().WarnContext(ctx, failed, append(about, "err", err)...)
	}
	return err == nil && h.Outside().Mail.Delivers()
}

// mailInvitation is Mail for the invitation with a secret, with the retries of terms. It records a success at the member.
func (h *Handlers) mailInvitation(ctx context.Context, secret string, terms mail.Message) bool {
	var m *people.Member
	var message mail.Message
	h.Machine().View(func(v *fsm.View) {
		if m = people.Of(v).Invited(api.TokenDigest(secret)); m != nil {
			message = composeInvitation(v, m, h.InvitationLink(secret))
		}
	})
	if m == nil { // it was replaced or canceled while it waited
		return true
	}
	message.Patience, message.HandBackUntil = terms.Patience, terms.HandBackUntil
	isSent := h.Mail(ctx, message, "an invitation could not be mailed", "member", m.ID)
	if isSent && m.Invitation.Unmailed {
		node := api.AsActor(context.WithoutCancel(ctx), schema.Actor{Type: fsm.ActorNode, ID: h.NodeName(), Name: h.NodeName()})
		if err := h.Propose(node, people.Body(people.NoteMailed{Digest: m.Invitation.Digest})); err != nil {
			h.Log().WarnContext(ctx, "an invitation was mailed, but is still shown as not mailed", "member", m.ID, "err", err)
		}
	}
	return isSent
}

// showOutcome tells the inviter what became of a mail. They get the link only if it will not arrive.
func (h *Handlers) showOutcome(x *client.Invitation, outcome mailOutcome, secret string) {
	x.NotMailed = outcome != mailSent && h.Outside().Mail.Delivers()
	if outcome == mailFailed {
		x.Link = h.InvitationLink(secret)
	}
}
