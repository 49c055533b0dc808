package members

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/mail"
)

// maxRolesMailed is how many of its roles an invitation names.
const maxRolesMailed = 5

// composeInvitation says who invites, to what, and until when. The inviter and the roles are those that are stored.
func composeInvitation(v *fsm.View, m *people.Member, link string) mail.Message {
	account, to := m.Account, people.Of(v).Address(m)
	if p := people.Of(v).Person(m.Person); !p.SignsIn() { // the link chooses their password, so no directory may divert it
		to = p.Email
	}
	zone, _ := period.Location(cmp.Or(v.Account(account), &schema.Account{}).Timezone)
	company := api.EntityName(v, account, account)
	inviter, inviterInFull := inviterOf(v, m)

	var text strings.Builder
	fmt.Fprintf(&text, "%s,\n\n", strings.TrimSpace("Hello "+people.Of(v).NameOf(m)))
	fmt.Fprintf(&text, "%s has invited you to %s on Bursar, where %[2]s manages its access to AI models and what they cost.\n\n", inviterInFull, company)
	if roles := rolesText(v, m); roles != "" {
		fmt.Fprintf(&text, "You will join as %s.\n\n", roles)
	}
	if m.EndsAt != 0 {
		ends := api.Moment(m.EndsAt)
		fmt.Fprintf(&text, "Your access will end on %s.\n\n", mail.Time(ends, zone))
	}
	fmt.Fprintf(&text, "Accept with this link. It works once, until %s:\n%s\n\n", mail.Time(api.Moment(m.Invitation.ExpiresAt), zone), link)
	text.WriteString("If you did not expect this, you can ignore it.\n")
	return mail.Message{To: to, Subject: inviter + " has invited you to " + company + " on Bursar", Text: text.String()}
}

// inviterOf names who has invited a member: briefly, and with their address, because anybody can choose a name.
func inviterOf(v *fsm.View, m *people.Member) (name, inFull string) {
	var by *client.Owner
	if m.Invitation != nil {
		by = api.WireOwner(v, m.Account, m.Invitation.By)
	}
	switch {
	case by == nil: // an access token, or a directory
		return "An admin", "An admin"
	case by.Name == "":
		return by.Email, by.Email
	}
	return by.Name, by.Name + " (" + by.Email + ")"
}

// rolesText lists a member's roles, as in "Member in Web and Team lead in Search".
func rolesText(v *fsm.View, m *people.Member) string {
	var all []string
	for _, g := range m.Grants[:min(len(m.Grants), maxRolesMailed)] {
		if role := people.Of(v).Role(m.Account, g.Role); role != nil {
			all = append(all, api.RoleName(role, v.Entity(m.Account, g.Entity))+" in "+api.EntityName(v, m.Account, g.Entity))
		}
	}
	if len(m.Grants) > maxRolesMailed {
		all = append(all, "in further roles")
	}
	return strings.Join(all, " and ")
}
