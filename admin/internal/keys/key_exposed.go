package keys

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/internal/mail"
)

const exposedMail = `The secret of your API key %q (%s) at %s was in a request to a model. This usually happens when a coding agent reads a file or an environment variable that holds it.

Bursar masked it, so it did not reach the provider. It is probably still in the agent's transcript on disk, and it works until you rotate the key. This notice is sent only once.
`

// MailExposed returns what tells a key's owner, or else the member who made it, of the alert key.exposed.
// Members have no channels of their own, so the alert alone might never reach them.
func MailExposed(m *fsm.Machine, o api.Outside, log *slog.Logger) func(account, key string) {
	return func(account, key string) {
		var message mail.Message
		m.View(func(v *fsm.View) {
			k := access.Of(v).Key(account, key)
			if k == nil {
				return
			}
			for _, id := range []string{k.Member, k.By} {
				if member := people.Of(v).Member(account, id); member != nil && !member.Removed {
					message = mail.Message{
						To:      people.Of(v).Address(member),
						Subject: "Your API key was exposed: rotate it",
						Text:    fmt.Sprintf(exposedMail, k.Name, k.Hint, api.EntityName(v, account, account)),
					}
					if o.PublicURL != "" {
						message.Text += "\nRotate the key:\n" + mail.Link(o.PublicURL, account, "keys", "key", k.ID) + "\n"
					}
					return
				}
			}
		})
		if message.To == "" {
			return
		}
		if err := o.Mail.Send(context.Background(), message); err != nil && !errors.Is(err, mail.ErrNoServer) {
			log.Warn("the owner of an exposed key cannot be mailed; the account has the alert", "account", account, "key", key, "error", err)
		}
	}
}
