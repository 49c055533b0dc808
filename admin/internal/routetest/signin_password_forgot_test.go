package routetest

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/pquerna/otp/totp"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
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

func newMailingFront(t *testing.T) (*admintest.Front, resetMails) {
	mails := make(resetMails, 100)
	return admintest.NewFront(t, func(o *api.Outside) { o.Mail = mail.Printer(mails) }), mails
}

var resetLink = regexp.MustCompile(`http://localhost:7080/console/#/reset/(rst_[\w-]+)\n`)

const nextPassword = "a phrase that nobody forgets"

func resetToken(f *admintest.Front, mails resetMails, email string) string {
	f.T.Helper()
	if err := (client.ForgotPassword{Email: email}).Send(f.T.Context(), []string{f.Nodes[0].URL}); err != nil {
		f.T.Fatal(err)
	}
	return resetLink.FindStringSubmatch(<-mails)[1]
}

func reset(f *admintest.Front, token, password string) admintest.Reply {
	return f.NewBrowser().Do(1, "POST", "/v1/password/reset", fmt.Sprintf(`{"token":%q,"password":%q}`, token, password))
}

func TestAMailedLinkSetsAPasswordOnce(t *testing.T) {
	t.Parallel()
	f, mails := newMailingFront(t)
	ada := f.Join("ada@acme.test")
	token, second := resetToken(f, mails, " Ada@acme.test"), resetToken(f, mails, "ada@acme.test")
	admintest.WantStatus(t, "her session, after asking", ada.Do(0, "GET", "/v1/me", ""), 200)
	admintest.WantStatus(t, "a short password", reset(f, token, "short"), 400)
	admintest.WantStatus(t, "a part of the link", reset(f, token[:len(token)-4], nextPassword), 404)
	if err := (client.PasswordReset{Token: token, Password: nextPassword}).Send(t.Context(), []string{f.Nodes[2].URL}); err != nil {
		t.Fatal(err)
	}
	admintest.WantStatus(t, "the link again", reset(f, token, admintest.GoodPassword), 404)
	admintest.WantStatus(t, "the other link", reset(f, second, admintest.GoodPassword), 404)
	admintest.WantStatus(t, "her session", ada.Do(0, "GET", "/v1/me", ""), 401)
	admintest.WantStatus(t, "the old password", ada.Do(0, "POST", "/v1/session", admintest.CredentialsOf("ada@acme.test", admintest.GoodPassword, "")), 401)
	ada.Must(0, "POST", "/v1/session", admintest.CredentialsOf("ada@acme.test", nextPassword, ""))
	if logs := f.Logs.String(); strings.Contains(logs, token) {
		t.Errorf("the link is in the log: %s", logs)
	}
}

func TestAResetLeavesTheSecondFactorOn(t *testing.T) {
	t.Parallel()
	f, mails := newMailingFront(t)
	ada := f.Join("ada@acme.test")
	code, err := totp.GenerateCode(ada.Must(0, "POST", "/v1/me/totp", "").JSON["secret"].(string), time.Now())
	if err != nil {
		t.Fatal(err)
	}
	ada.Must(0, "POST", "/v1/me/totp/confirm", fmt.Sprintf(`{"code":%q}`, code))
	if r := reset(f, resetToken(f, mails, "ada@acme.test"), nextPassword); r.Status != 204 || r.Header.Get("Set-Cookie") != "" {
		t.Errorf("%d %s, cookie %q", r.Status, r.Body, r.Header.Get("Set-Cookie"))
	}
	if r := f.NewBrowser().Do(0, "POST", "/v1/session", admintest.CredentialsOf("ada@acme.test", nextPassword, "")); r.JSON["code"] != api.CodeSecondFactor {
		t.Errorf("%d %s", r.Status, r.Body)
	}
}

func TestWithADiscardedAppOnlyARecoveryCodeCompletesASignIn(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	ada := f.Join("ada@acme.test")
	code, err := totp.GenerateCode(ada.Must(0, "POST", "/v1/me/totp", "").JSON["secret"].(string), time.Now())
	if err != nil {
		t.Fatal(err)
	}
	recovery := ada.Must(0, "POST", "/v1/me/totp/confirm", fmt.Sprintf(`{"code":%q}`, code)).JSON["recovery_codes"].([]any)[0].(string)
	f.Apply(fsm.Restore{ClusterID: "second", Node: "n9"})
	f.Apply(fsm.GuardRestore{From: "first", DiscardSecrets: true})
	// What anybody can compute, if a missing seed counts as an empty one.
	ofNoSeed, _ := totp.GenerateCode("", time.Now())
	for shown, want := range map[string]string{"": api.CodeSecondFactor, code: "app no longer work", ofNoSeed: "app no longer work", "aaaa-bbbb-cccc-dddd": `"status":401`} {
		if r := f.NewBrowser().Do(0, "POST", "/v1/session", admintest.CredentialsOf("ada@acme.test", admintest.GoodPassword, shown)); r.Status < 400 || !strings.Contains(string(r.Body), want) {
			t.Errorf("with the code %q: %d %s, want %s", shown, r.Status, r.Body, want)
		}
	}
	f.NewBrowser().Must(0, "POST", "/v1/session", admintest.CredentialsOf("ada@acme.test", admintest.GoodPassword, recovery))
}

func TestAResetLocksOutAPasskeyFromBefore(t *testing.T) {
	t.Parallel()
	f, mails := newMailingFront(t)
	device := newAuthenticator(f.Join("ada@acme.test")) // of the inviter, who had the link too
	admintest.WantStatus(t, "the reset", reset(f, resetToken(f, mails, "ada@acme.test"), nextPassword), 204)
	p := f.NewBrowser()
	admintest.WantStatus(t, "the passkey", p.Do(1, "POST", "/v1/session/passkey/finish", device.sign(p, 1)), 401)
}

func TestResetRequestsAreLimitedAndRevealNobody(t *testing.T) {
	t.Parallel()
	f, mails := newMailingFront(t)
	f.Join("ada@acme.test")
	f.Invite("invited@acme.test", "auditor", "acme")
	ask := func(node int, email string) string {
		r := f.NewBrowser().Do(node%3, "POST", "/v1/password/forgot", fmt.Sprintf(`{"email":%q}`, email))
		return fmt.Sprint(r.Status, r.Header.Get(api.HeaderIndex), string(r.Body))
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
	f.NewBrowser().Must(0, "POST", "/v1/session", admintest.CredentialsOf("ada@acme.test", admintest.GoodPassword, ""))
}

func TestWithoutMailAResetRequestSaysWhomToAsk(t *testing.T) {
	t.Parallel()
	r := admintest.NewFront(t).NewBrowser().Do(0, "POST", "/v1/password/forgot", `{"email":"ada@acme.test"}`)
	if r.Status != 409 || !strings.Contains(string(r.Body), "Ask an operator to reset your sign-in with `bursar member reset`") {
		t.Errorf("%d %s", r.Status, r.Body)
	}
}
