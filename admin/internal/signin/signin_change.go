package signin

import (
	"context"
	"fmt"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/internal/mail"
)

// Every route that changes a password, a second factor or an address begins with changingSignIn, and ends with
// mailChange. TestNobodyEntersWithoutTheStrongestFactor lists those routes.

// changingSignIn returns the session that asks and its person, if it may change how that person signs in. inRequest are
// factors that the request has itself, and that the handler verifies before it changes anything.
func (h *Handlers) changingSignIn(ctx context.Context, inRequest ...string) (*people.Session, *people.Person, error) {
	session, p, err := ownSession(ctx)
	if err != nil {
		return nil, nil, err
	}
	lack := h.lacksToChange(p, session.Shown())
	if lack != people.LacksNothing && len(inRequest) > 0 {
		shownNow := people.Shown{Factors: inRequest, At: api.Now(), Epoch: session.Epoch}
		if h.lacksToChange(p, shownNow) == people.LacksNothing {
			return session, p, nil
		}
	}
	if lack != people.LacksNothing {
		return nil, nil, api.Lacking(lack, "Changing how you sign in")
	}
	return session, p, nil
}

func (h *Handlers) lacksToChange(p *people.Person, shown people.Shown) (lack people.Lack) {
	h.Machine().View(func(v *fsm.View) { lack = people.Of(v).Lacks(shown, people.ToChangeSignIn(p, api.Now())) })
	return lack
}

// ownSession is mySession for what spans all of a person's accounts, which one account's identity provider must not reach.
func ownSession(ctx context.Context) (*people.Session, *people.Person, error) {
	session, p, err := mySession(ctx)
	if err == nil && !people.Himself(session.Factors) {
		return nil, nil, api.Lacking(people.LacksOwnSignIn, "This action")
	}
	return session, p, err
}

const changeMail = `%s.

The request came from %s. If it was yours, there is nothing to do.

If it was not, ask an owner of your account to suspend you at once, and an operator to reset your sign-in.
`

// mailChange tells a person that their sign-in has changed. what is a sentence without its full stop.
func (h *Handlers) mailChange(ctx context.Context, p *people.Person, what string) {
	var addresses []string
	h.Machine().View(func(v *fsm.View) { addresses = people.Of(v).Mailboxes(p) })
	text := fmt.Sprintf(changeMail, what, api.BrowserOf(ctx).IP())
	for _, to := range addresses {
		notice := mail.Message{To: to, Subject: what, Text: text}
		go h.members.Mail(ctx, notice, "a person could not be told of a change of their sign-in", "person", p.ID)
	}
}
