package guarantees

import (
	"fmt"
	"io"
	"mime/quotedprintable"
	"net"
	"net/http"
	"net/mail"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/emersion/go-smtp"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// mailbox is a mail server that takes mail for Ada alone. It has the texts that it got.
type mailbox chan string

func (b mailbox) NewSession(*smtp.Conn) (smtp.Session, error) { return b, nil }
func (mailbox) Reset()                                        {}
func (mailbox) Logout() error                                 { return nil }
func (mailbox) Mail(string, *smtp.MailOptions) error          { return nil }

func (mailbox) Rcpt(to string, _ *smtp.RcptOptions) error {
	if to != adaEmail {
		return &smtp.SMTPError{Code: 550, Message: "no such mailbox"}
	}
	return nil
}

func (b mailbox) Data(r io.Reader) error {
	m, err := mail.ReadMessage(r)
	if err != nil {
		return err
	}
	text, err := io.ReadAll(quotedprintable.NewReader(m.Body))
	b <- string(text)
	return err
}

// token waits for a mail with a link to a page of the console, and returns the link's secret.
func (b mailbox) token(t *testing.T, page string) string {
	t.Helper()
	link := regexp.MustCompile(`http://localhost:7080/console/#/` + page + `/([\w-]+)`)
	for {
		select {
		case text := <-b:
			if found := link.FindStringSubmatch(text); found != nil {
				return found[1]
			}
		case <-time.After(e2e.ReadyWithin):
			t.Fatalf("no mail has a link to %s", page)
		}
	}
}

func TestAMailedInvitationAndResetWorkOnceAtAnyNode(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	box := make(mailbox, 100)
	server := smtp.NewServer(box)
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })
	withPeople := forPeople(t)
	c := e2e.StartCluster(t, 3, func(n *e2e.Node) {
		withPeople(n)
		n.ExtraArgs = append(n.ExtraArgs, "--smtp-url", "smtp://"+listener.Addr().String(), "--mail-from", "bursar@acme.test")
	})
	c.MakeTeam("team", 100)
	invite := func(node int) string {
		printed := c.MustBursar(node, "member", "invite", e2e.Account, adaEmail, "--role", "auditor="+e2e.Account)
		token := box.token(t, "invitation")
		if strings.Contains(printed, token) {
			t.Errorf("the inviter is shown a link that was mailed: %s", printed)
		}
		return token
	}
	expect := func(what string, got, want int) {
		t.Helper()
		if got != want {
			t.Fatalf("%s: status %d, want %d", what, got, want)
		}
	}
	withToken := func(token, password string) string {
		return fmt.Sprintf(`{"token":%q,"password":%q}`, token, password)
	}
	signIn := func(node int, password string) int {
		return (&visitor{c: c}).ask(node, "POST", "/v1/session", fmt.Sprintf(`{"email":%q,"password":%q}`, adaEmail, password))
	}

	const accept = "/v1/invitations/accept"
	replaced := invite(0)
	invitation := invite(1)
	ada := &visitor{c: c}
	expect("the replaced invitation", ada.ask(2, "POST", accept, withToken(replaced, adaPassword)), http.StatusNotFound)
	expect("the invitation", ada.ask(2, "POST", accept, withToken(invitation, adaPassword)), http.StatusOK)
	expect("the invitation again", (&visitor{c: c}).ask(0, "POST", accept, withToken(invitation, adaPassword)), http.StatusNotFound)
	expect("her role", ada.ask(1, "GET", "/v1/accounts/"+e2e.Account+"/members", ""), http.StatusOK)

	const reset, newPassword = "/v1/password/reset", "a phrase that nobody forgets"
	if err := (client.ForgotPassword{Email: adaEmail}).Send(t.Context(), []string{"http://" + c.Nodes[0].Admin}); err != nil {
		t.Fatal(err)
	}
	link := box.token(t, "reset")
	expect("the reset", (&visitor{c: c}).ask(1, "POST", reset, withToken(link, newPassword)), http.StatusNoContent)
	expect("the reset again", (&visitor{c: c}).ask(2, "POST", reset, withToken(link, adaPassword)), http.StatusNotFound)
	for node := range c.Nodes {
		expect("her earlier session", (&visitor{c: c, cookies: ada.cookies}).ask(node, "GET", "/v1/me", ""), http.StatusUnauthorized)
	}
	expect("the old password", signIn(2, adaPassword), http.StatusUnauthorized)
	expect("the new password", signIn(0, newPassword), http.StatusOK)
}
