package admin

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/pquerna/otp/totp"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cluster/guess"
	"github.com/bursar-dev/bursar/internal/mail"
)

// resetMails gets the mails with a reset link that a mail.Printer prints.
type resetMails chan string

func (m resetMails) Write(b []byte) (int, error) {
	if strings.Contains(string(b), "#/reset/") {
		m <- string(b)
	}
	return len(b), nil
}

func newMailingFront(t *testing.T) (*front, resetMails) {
	mails := make(resetMails, 100)
	return newFront(t, func(o *Outside) { o.Mail = mail.Printer(mails) }), mails
}

var resetLink = regexp.MustCompile(`http://localhost:7080/console/#/reset/(rst_[\w-]+)\n`)

const nextPassword = "a phrase that nobody forgets"

func (f *front) resetToken(mails resetMails, email string) string {
	f.t.Helper()
	if err := (client.ForgotPassword{Email: email}).Send(f.t.Context(), []string{f.nodes[0].URL}); err != nil {
		f.t.Fatal(err)
	}
	return resetLink.FindStringSubmatch(<-mails)[1]
}

func (f *front) reset(token, password string) reply {
	return f.browser().do(1, "POST", "/v1/password/reset", fmt.Sprintf(`{"token":%q,"password":%q}`, token, password))
}

func TestAMailedLinkSetsAPasswordOnce(t *testing.T) {
	f, mails := newMailingFront(t)
	ada := f.join("ada@acme.test")
	token, second := f.resetToken(mails, " Ada@acme.test"), f.resetToken(mails, "ada@acme.test")
	wantStatus(t, "her session, after asking", ada.do(0, "GET", "/v1/me", ""), 200)
	wantStatus(t, "a short password", f.reset(token, "short"), 400)
	wantStatus(t, "a part of the link", f.reset(token[:len(token)-4], nextPassword), 404)
	if err := (client.PasswordReset{Token: token, Password: nextPassword}).Send(t.Context(), []string{f.nodes[2].URL}); err != nil {
		t.Fatal(err)
	}
	wantStatus(t, "the link again", f.reset(token, goodPassword), 404)
	wantStatus(t, "the other link", f.reset(second, goodPassword), 404)
	wantStatus(t, "her session", ada.do(0, "GET", "/v1/me", ""), 401)
	wantStatus(t, "the old password", ada.do(0, "POST", "/v1/session", credentialsOf("ada@acme.test", goodPassword, "")), 401)
	ada.must(0, "POST", "/v1/session", credentialsOf("ada@acme.test", nextPassword, ""))
	if logs := f.logs.String(); strings.Contains(logs, token) {
		t.Errorf("the link is in the log: %s", logs)
	}
}

func TestAResetLeavesTheSecondFactorOn(t *testing.T) {
	f, mails := newMailingFront(t)
	ada := f.join("ada@acme.test")
	code, err := totp.GenerateCode(ada.must(0, "POST", "/v1/me/totp", "").json["secret"].(string), time.Now())
	if err != nil {
		t.Fatal(err)
	}
	ada.must(0, "POST", "/v1/me/totp/confirm", fmt.Sprintf(`{"code":%q}`, code))
	if r := f.reset(f.resetToken(mails, "ada@acme.test"), nextPassword); r.status != 204 || r.header.Get("Set-Cookie") != "" {
		t.Errorf("%d %s, cookie %q", r.status, r.body, r.header.Get("Set-Cookie"))
	}
	if r := f.browser().do(0, "POST", "/v1/session", credentialsOf("ada@acme.test", nextPassword, "")); r.json["code"] != codeSecondFactor {
		t.Errorf("%d %s", r.status, r.body)
	}
}

func TestAResetLocksOutAPasskeyFromBefore(t *testing.T) {
	f, mails := newMailingFront(t)
	device := f.join("ada@acme.test").newAuthenticator() // of the inviter, who had the link too
	wantStatus(t, "the reset", f.reset(f.resetToken(mails, "ada@acme.test"), nextPassword), 204)
	p := f.browser()
	wantStatus(t, "the passkey", p.do(1, "POST", "/v1/session/passkey/finish", device.sign(p, 1)), 401)
}

func TestResetRequestsAreLimitedAndRevealNobody(t *testing.T) {
	f, mails := newMailingFront(t)
	f.join("ada@acme.test")
	f.invite("invited@acme.test", "auditor", "acme")
	ask := func(node int, email string) string {
		r := f.browser().do(node%3, "POST", "/v1/password/forgot", fmt.Sprintf(`{"email":%q}`, email))
		return fmt.Sprint(r.status, r.header.Get(headerIndex), string(r.body))
	}
	want := ask(0, "nobody@acme.test")
	for i, email := range []string{"invited@acme.test", "nobody@acme.test", "other@acme.test", "ada@acme.test"} {
		if got := ask(i, email); got != want || !strings.HasPrefix(got, "204") {
			t.Errorf("%s gets %s, and an unknown address %s", email, got, want)
		}
	}
	if first := <-mails; !strings.Contains(first, `"ada@acme.test"`) || len(mails) > 0 {
		t.Errorf("%d more mails after %s", len(mails), first)
	}
	if got := ask(1, "sixth@acme.test"); !strings.HasPrefix(got, "429") {
		t.Errorf("the sixth request from one IP address: %s", got)
	}
	f.browser().must(0, "POST", "/v1/session", credentialsOf("ada@acme.test", goodPassword, ""))
}

func TestResetRequestsAreLimitedByAddressAndByNode(t *testing.T) {
	a := newAPI(newPlane(t).config())
	requests := make(chan struct{}, maxResetRequests)
	taken := func(email func(int) string) (n int) {
		for i := range 2 * maxResetRequests {
			if a.countReset(t.Context(), requests, guess.KeyOf("reset-from", fmt.Sprint(i)), guess.KeyOf("reset", email(i))) == nil {
				n++
			}
		}
		return n
	}
	if n := taken(func(int) string { return "ada" }); n != guess.Free {
		t.Errorf("%d requests for one address were taken, want %d", n, guess.Free)
	}
	if n := taken(func(i int) string { return fmt.Sprint(i) }); n == 0 || n > maxResetRequests {
		t.Errorf("the node took %d requests at once, want at most %d", n, maxResetRequests)
	}
}

func TestAResetLinkExpires(t *testing.T) {
	f, _ := newMailingFront(t)
	f.join("ada@acme.test")
	a := newAPI(f.configs[0])
	p := a.personByEmail("ada@acme.test")
	for ends, works := range map[int64]bool{now() - 1: false, now() + 600_000: true} {
		secret, err := a.sealTicket(t.Context(), resetTicket{p.ID, p.Epoch, ends})
		if err != nil || (a.ticketHolder(secret) != nil) != works {
			t.Errorf("a link that should work: %t; %v", works, err)
		}
	}
}

func TestWithoutMailAResetRequestSaysWhomToAsk(t *testing.T) {
	r := newFront(t).browser().do(0, "POST", "/v1/password/forgot", `{"email":"ada@acme.test"}`)
	if r.status != 409 || !strings.Contains(string(r.body), "bursar member reset") {
		t.Errorf("%d %s", r.status, r.body)
	}
}
