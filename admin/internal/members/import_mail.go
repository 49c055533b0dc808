package members

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/internal/mail"
)

// Bounds of the mail of imports.
const (
	mailSenders    = 16               // mails of one import under way, so that a few full mailboxes hold up no others
	maxQueuedMails = 2 * maxSheetRows // on a node
	importPatience = 30 * time.Minute
	mailWait       = 5 * time.Second // until the import responds, and sends the rest afterwards
)

// checkMailQueue refuses an import whose invitations would not fit beside those that earlier ones are still sending.
func (h *Handlers) checkMailQueue(more int) error {
	if queued := h.queuedMails.Load(); queued+int64(more) > maxQueuedMails {
		return api.NewProblem(http.StatusTooManyRequests, api.CodeOverloaded, "Bursar is still mailing %d invitations. Retry when they are sent.", queued)
	}
	return nil
}

// invitationMail is one invitation on its way. Senders do not touch its change, which the response may have by then.
type invitationMail struct {
	of     *memberChange
	secret string
	isSent bool
}

// mailInvitations mails an import's invitations. One that cannot be mailed before the response gets its link into that.
func (h *Handlers) mailInvitations(ctx context.Context, p *importPlan) {
	queue := make(chan invitationMail, len(p.changes))
	for _, c := range p.changes {
		switch {
		case c.secret == "":
		case !h.Outside().Mail.Delivers():
			h.showOutcome(c.Invitation, mailFailed, c.secret)
		default:
			h.showOutcome(c.Invitation, mailWaiting, c.secret)
			queue <- invitationMail{of: c, secret: c.secret}
		}
	}
	close(queue)
	waiting := len(queue)
	done := make(chan invitationMail, waiting)
	h.queuedMails.Add(int64(waiting))
	for range min(mailSenders, waiting) {
		go h.sendQueued(ctx, queue, done)
	}
	for timeout := time.After(mailWait); waiting > 0; waiting-- {
		select {
		case m := <-done:
			h.showOutcome(m.of.Invitation, outcomeOf(m.isSent), m.secret)
			if !m.isSent {
				m.of.Note = "the mail failed"
			}
		case <-timeout:
			const note = "Some invitations are still being mailed (%d in all). The list of members shows who is still waiting."
			p.sheet.notes = append(p.sheet.notes, fmt.Sprintf(note, waiting))
			return
		}
	}
}

// sendQueued mails invitations until none is left. Its patience runs from its last success, so that a server that is gone
// for good is not awaited anew for each of them.
func (h *Handlers) sendQueued(ctx context.Context, queue <-chan invitationMail, done chan<- invitationMail) {
	terms := mail.Message{HandBackUntil: time.Now().Add(mailWait)}
	lastSent := time.Now()
	for m := range queue {
		terms.Patience = max(importPatience-time.Since(lastSent), mailWait)
		if m.isSent = h.mailInvitation(ctx, m.secret, terms); m.isSent {
			lastSent = time.Now()
		}
		h.queuedMails.Add(-1)
		done <- m
	}
}
