package routetest

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oklog/ulid/v2"
	"github.com/pquerna/otp/totp"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/internal/mail"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// signInChanges are the routes by which a signed-in person changes how they sign in, each with a body that passes the schema.
// PASSWORD stands for the current password.
var signInChanges = map[string]string{
	"POST /v1/me/totp":            "",
	"POST /v1/me/totp/confirm":    `{"code":"123456"}`,
	"DELETE /v1/me/totp":          "",
	"POST /v1/me/passkeys/begin":  "",
	"POST /v1/me/passkeys/finish": `{}`,
	"DELETE /v1/me/passkeys/{id}": "",
	"PUT /v1/me/password":         `{"old":"PASSWORD","new":"an intruder picks these words"}`,
	"POST /v1/me/email":           `{"email":"intruder@acme.test"}`,
	"POST /v1/me/email/confirm":   `{"token":"eml_x"}`,
}

// otherSignInWrites change no factor of whoever is signed in. The model has steps of its own for the resets and the invitation.
var otherSignInWrites = []string{
	"POST /v1/password/forgot", "POST /v1/password/reset", "POST /v1/persons/reset", "POST /v1/invitations/accept", "POST /v1/setup",
	"POST /v1/invitations/inspect", "POST /v1/session", "DELETE /v1/session", "POST /v1/session/passkey/begin", "POST /v1/session/passkey/finish",
	"POST /v1/me/name", "DELETE /v1/me/sessions", "DELETE /v1/me/sessions/{id}", "POST /v1/me/tokens", "DELETE /v1/me/tokens/{id}",
	"DELETE /v1/me/logins/{id}", "POST /v1/me/login-requests/{code}/approve", "POST /v1/me/login-requests/{code}/deny",
}

// Ada is an owner. Whatever she was ever given is kept, as an intruder might have it: her password, her mailbox, her sessions
// and all that they have made. After each change, each of those is tried at the account and at every route that changes a
// factor, and Ada comes in with her strongest factor.
func TestNobodyEntersWithoutTheStrongestFactor(t *testing.T) {
	t.Parallel()
	aboutSignIn := regexp.MustCompile(`^\w+ /v1/(me|password|persons|session|invitations|setup)\b`)
	for _, op := range new(admintest.Walk).Operations(t) {
		_, isChange := signInChanges[op.Name]
		if op.Method != "GET" && aboutSignIn.MatchString(op.Name) && !isChange && !slices.Contains(otherSignInWrites, op.Name) {
			t.Errorf("%s is new: list it in signInChanges if it changes a password, a factor or an address, or else in otherSignInWrites", op.Name)
		}
	}
	admintest.NewFront(t).Must("GET", "/v1/me", "") // what is made once for all tests must not belong to a bubble
	for seed := range uint64(suite.Size(1, 60)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { newSignInModel(t).run(rand.New(rand.NewPCG(seed, 147)), seed) })
		})
	}
}

// issued is a session, or something that a session has made.
type issued struct {
	kind    string // session, login, personal, embed, access or backend; the last is an embed token by an access token
	by      string // password, code, passkey or sso
	at      time.Time
	browser *admintest.Person // of a session
	secret  string            // of the others
	ended   bool
}

func (c *issued) isOfBackend() bool { return c.kind == "access" || c.kind == "backend" }

// signInModel is what should be true of Ada.
type signInModel struct {
	*admintest.Front
	t     *testing.T
	mails *admintest.LockedBuffer
	steps []string

	member    string
	rule      string
	suspended bool
	password  string
	app       string         // its secret; empty: none
	passkey   *authenticator // nil: none
	issued    []*issued
	resets    int
}

const adasAddress = "ada@acme.test"

func newSignInModel(t *testing.T) *signInModel {
	m := &signInModel{t: t, mails: new(admintest.LockedBuffer), password: admintest.GoodPassword}
	m.Front = admintest.NewVirtualFront(t, func(o *api.Outside) { o.Mail = mail.Printer(m.mails) })
	m.Join(adasAddress)
	m.member = m.Must("GET", "/v1/accounts/acme/members", "").Items("id")[0]
	m.NewMember("acme", people.Grant{Role: "owner", Entity: "acme"})
	provider := people.Provider{Account: "acme", ID: "idp", Issuer: "https://idp.test", Domains: []string{"acme.test"}}
	m.Apply(people.Body(people.PutProvider{By: people.Cluster, Provider: provider}))
	return m
}

func (m *signInModel) run(random *rand.Rand, seed uint64) {
	steps := map[string]func(){
		"require nothing": func() { m.require("") }, "require 2FA": func() { m.require("second_factor") }, "require SSO": func() { m.require("oidc") },
		"issue by password": func() { m.issue("password") }, "issue by the strongest": func() { m.issue(m.strongest()) }, "issue by SSO": func() { m.issue("sso") },
		"add an app": m.addApp, "add a passkey": m.addPasskey, "drop the factors": m.dropFactors, "change the password": m.changePassword,
		"reset by mail": m.resetByMail, "reset by an operator": m.resetByOperator, "suspend": m.suspend, "remove and invite": m.removeAndInvite,
		"sign out": func() { m.byAdmin("sign-out", false) }, "revoke keys": func() { m.byAdmin("revoke-keys", true) },
		"wait": func() { time.Sleep(6 * time.Minute) },
	}
	var names []string
	for name := range steps {
		names = append(names, name)
	}
	slices.Sort(names)
	// Most changes end something, so each run begins with a factor, a rule and what was issued before them.
	plan := []string{"issue by password", []string{"add a passkey", "add an app"}[seed%2], "require 2FA", "issue by the strongest", "wait", "drop the factors", "reset by mail"}
	for range 14 {
		plan = append(plan, names[random.IntN(len(names))], []string{"issue by password", "issue by the strongest", "issue by SSO", "wait"}[random.IntN(4)])
	}
	for _, name := range plan {
		if m.suspended {
			m.step("resume", func() { m.Must("POST", "/v1/accounts/acme/members/"+m.member+"/resume", ""); m.suspended = false })
		}
		m.step(name, steps[name])
	}
}

func (m *signInModel) step(name string, do func()) {
	m.steps = append(m.steps, name)
	time.Sleep(time.Second)
	do()
	time.Sleep(time.Second)
	for _, c := range m.issued {
		m.try(c)
	}
	m.issued = slices.DeleteFunc(m.issued, func(c *issued) bool { return c.ended && !c.isOfBackend() })
	if !m.suspended {
		m.adaEnters()
	}
	if m.t.Failed() {
		m.t.Fatalf("after: %s", strings.Join(m.steps, ", "))
	}
}

func (m *signInModel) meets(by string) bool {
	return m.rule == "" || by == "sso" || m.rule == "second_factor" && by != "password"
}

func (m *signInModel) hasFactor() bool { return m.app != "" || m.passkey != nil }

func (m *signInModel) strongest() string {
	switch {
	case m.passkey != nil:
		return "passkey"
	case m.app != "":
		return "code"
	}
	return "password"
}

func (m *signInModel) send(c *issued, method, path, body string) admintest.Reply {
	if c.browser != nil {
		return c.browser.Do(0, method, path, body)
	}
	return m.Call(c.secret, method, path, body)
}

// try uses something at the account, and at each change of the sign-in that it must not make.
func (m *signInModel) try(c *issued) {
	age := time.Since(c.at)
	c.ended = c.ended || c.kind == "login" && age >= time.Hour
	isAlive := !c.ended && !m.suspended
	opens := isAlive && (c.isOfBackend() || m.meets(c.by))
	r := m.send(c, "GET", "/v1/accounts/acme/keys", "")
	if (r.Status == 200) != opens {
		m.t.Errorf("the %s by %s should open the account: %v; got %d %s", c.kind, c.by, opens, r.Status, r.Body)
	}
	if isTold := r.JSON["reason"] == map[string]string{"oidc": "sso_required", "second_factor": "second_factor_required"}[m.rule]; isAlive && !opens && c.kind != "embed" && !isTold {
		m.t.Errorf("the %s by %s is not told of the rule %q: %s", c.kind, c.by, m.rule, r.Body)
	}
	if c.kind == "access" && isAlive {
		if r := m.Call(c.secret, "POST", "/console/session", ""); (r.Status == 204) != (m.rule == "") {
			m.t.Errorf("under %q an access token asks for the console: %d", m.rule, r.Status)
		}
		if r := m.Call(c.secret, "PUT", "/v1/accounts/acme", `{"sign_in":{"require":""}}`); (r.Status == 200) != (m.rule == "") {
			m.t.Errorf("under %q an access token lifts the rule: %d", m.rule, r.Status)
		}
	}
	hasStrongest := c.by != "sso" && (c.by != "password" || !m.hasFactor())
	if c.kind == "session" && isAlive && hasStrongest && age <= 5*time.Minute {
		return
	}
	for route, body := range signInChanges {
		method, path, _ := strings.Cut(route, " ")
		bringsStrongest := route == "PUT /v1/me/password" && c.kind == "session" && c.by != "sso" && !m.hasFactor()
		if bringsStrongest || route == "DELETE /v1/me/totp" && m.app == "" {
			continue
		}
		r := m.send(c, method, strings.Replace(path, "{id}", "AAAA", 1), strings.Replace(body, "PASSWORD", m.password, 1))
		if r.Status != 401 && r.Status != 403 {
			m.t.Errorf("a %s by %s, %v old, is not refused at %s: %d", c.kind, c.by, age, route, r.Status)
		}
	}
}

func (m *signInModel) code() string {
	if m.app == "" {
		return ""
	}
	time.Sleep(30 * time.Second) // each works once
	code, _ := totp.GenerateCode(m.app, time.Now())
	return code
}

func (m *signInModel) signIn(by string) *admintest.Person {
	browser := m.NewBrowser()
	switch by {
	case "passkey":
		browser.Must(0, "POST", "/v1/session/passkey/finish", m.passkey.sign(browser, 0))
	case "sso":
		signInBySSO(browser, adasAddress)
	default:
		browser.Must(0, "POST", "/v1/session", admintest.CredentialsOf(adasAddress, m.password, m.code()))
	}
	return browser
}

// signInBySSO commits what the callback of the provider idp would.
func signInBySSO(browser *admintest.Person, email string, groups ...string) {
	secret, digest := api.NewSecret("")
	ends := time.Now().Add(api.SessionTTL).UnixMilli()
	browser.F.Apply(people.Body(people.SignInOIDC{
		Account: "acme", Provider: "idp", Identity: people.Identity{Issuer: "https://idp.test", Subject: email}, Email: email, Groups: groups, Told: true,
		Ceremony: people.Ceremony{Digest: digest, EndsAt: ends}, Session: people.Session{Digest: digest, ID: "ses_" + ulid.Make().String(), ExpiresAt: ends},
		Person: "per_" + ulid.Make().String(), Member: "mem_" + ulid.Make().String(),
	}))
	at, _ := url.Parse(browser.F.Nodes[0].URL)
	browser.Jar.SetCookies(at, []*http.Cookie{{Name: api.CookieSession, Value: secret, Path: "/"}})
}

// adaEnters has her use what the rule asks for. Without a factor she enrols one first.
func (m *signInModel) adaEnters() {
	if m.rule == "second_factor" && !m.hasFactor() {
		m.addApp()
	}
	by := m.strongest()
	if m.rule == "oidc" {
		by = "sso"
	}
	browser := m.signIn(by)
	browser.Must(0, "GET", "/v1/accounts/acme/keys", "")
	browser.Must(0, "DELETE", "/v1/session", "")
}

// loginOf returns the tokens of a login that a browser approves.
func loginOf(browser *admintest.Person) map[string]any {
	asked := browser.Must(0, "POST", "/v1/oauth/device", "client_id=bursar&scope=control").JSON
	browser.Must(0, "POST", fmt.Sprint("/v1/me/login-requests/", asked["user_code"], "/approve"), `{"account":"acme"}`)
	return browser.Must(0, "POST", "/v1/oauth/token", fmt.Sprint("grant_type=urn:ietf:params:oauth:grant-type:device_code&device_code=", asked["device_code"])).JSON
}

// issue signs in, and keeps the session with all that it can make.
func (m *signInModel) issue(by string) {
	if by == "password" && m.app != "" {
		admintest.WantStatus(m.t, "the password without the code", m.NewBrowser().Do(0, "POST", "/v1/session", admintest.CredentialsOf(adasAddress, m.password, "")), 401)
		return
	}
	browser := m.signIn(by)
	m.issued = append(m.issued, &issued{kind: "session", by: by, at: time.Now(), browser: browser})
	if !m.meets(by) {
		return
	}
	keep := func(kind string, secret any) {
		m.issued = append(m.issued, &issued{kind: kind, by: by, at: time.Now(), secret: secret.(string)})
	}
	const view = `{"entity":"acme","permissions":["key:read"],"ttl_ms":86400000}`
	keep("login", loginOf(browser)["control_token"])
	keep("personal", browser.Must(0, "POST", "/v1/me/tokens", `{"name":"script","account":"acme","permissions":["key:read"]}`).JSON["token"])
	keep("embed", browser.Must(0, "POST", "/v1/accounts/acme/embeds", view).JSON["token"])
	if !slices.ContainsFunc(m.issued, func(c *issued) bool { return c.kind == "access" && !c.ended }) {
		access := browser.Must(0, "POST", "/v1/tokens", `{"name":"backend","role":"admin","account":"acme"}`).JSON["token"]
		keep("access", access)
		keep("backend", m.Call(access.(string), "POST", "/v1/accounts/acme/embeds", view).JSON["token"])
	}
}

func (m *signInModel) end(ends func(*issued) bool) {
	for _, c := range m.issued {
		c.ended = c.ended || ends(c)
	}
}

func isPersonal(c *issued) bool { return !c.isOfBackend() }

func (m *signInModel) require(rule string) {
	m.Must("PUT", "/v1/accounts/acme", fmt.Sprintf(`{"sign_in":{"require":%q}}`, rule))
	m.rule = rule
	m.end(func(c *issued) bool { return c.kind == "login" && !m.meets(c.by) })
}

// byAda makes a change with her strongest factor. She is mailed about it.
func (m *signInModel) byAda(subject string, change func(*admintest.Person)) {
	browser := m.signIn(m.strongest())
	m.mailed(subject, func() { change(browser) })
	browser.Must(0, "DELETE", "/v1/session", "")
}

// mailed returns the mails that something sends. One of them is to Ada, and has some words in its subject.
func (m *signInModel) mailed(subject string, do func()) string {
	before := len(m.mails.String())
	do()
	synctest.Wait()
	mails := m.mails.String()[before:]
	if !regexp.MustCompile(`Mail to "` + adasAddress + `": .*` + subject).MatchString(mails) {
		m.t.Errorf("no mail says %q: %s", subject, mails)
	}
	return mails
}

func (m *signInModel) addApp() {
	if m.app != "" {
		return
	}
	m.byAda("2FA was turned on", func(browser *admintest.Person) {
		m.app = browser.Must(0, "POST", "/v1/me/totp", "").JSON["secret"].(string)
		browser.Must(0, "POST", "/v1/me/totp/confirm", fmt.Sprintf(`{"code":%q}`, m.code()))
	})
}

func (m *signInModel) addPasskey() {
	if m.passkey == nil {
		m.byAda("passkey was added", func(browser *admintest.Person) { m.passkey = newAuthenticator(browser) })
	}
}

// replaceApp signs in with the old app while the new one waits for its first code.
func (m *signInModel) replaceApp() {
	m.byAda("app was replaced", func(browser *admintest.Person) {
		next := browser.Must(0, "POST", "/v1/me/totp", "").JSON["secret"].(string)
		m.signIn("code").Must(0, "DELETE", "/v1/session", "")
		m.app = next
		browser.Must(0, "POST", "/v1/me/totp/confirm", fmt.Sprintf(`{"code":%q}`, m.code()))
	})
}

// dropFactors removes all factors that the rule lets her remove. She replaces an app that has to stay.
func (m *signInModel) dropFactors() {
	isRequired := m.rule == "second_factor"
	passkeyPath := func(browser *admintest.Person) string {
		return "/v1/me/passkeys/" + browser.Must(0, "GET", "/v1/me/passkeys", "").Items("id")[0]
	}
	if isRequired && m.passkey == nil {
		browser := m.signIn("code")
		admintest.WantStatus(m.t, "removing the required app", browser.Do(0, "DELETE", "/v1/me/totp", ""), 409)
		browser.Must(0, "DELETE", "/v1/session", "")
		m.replaceApp()
		return
	}
	if m.app != "" {
		m.byAda("app was removed", func(browser *admintest.Person) { browser.Must(0, "DELETE", "/v1/me/totp", "") })
		m.app = ""
	}
	if isRequired {
		browser := m.signIn("passkey")
		admintest.WantStatus(m.t, "removing the required passkey", browser.Do(0, "DELETE", passkeyPath(browser), ""), 409)
		browser.Must(0, "DELETE", "/v1/session", "")
		return
	}
	if m.passkey != nil {
		m.byAda("passkey was removed", func(browser *admintest.Person) { browser.Must(0, "DELETE", passkeyPath(browser), "") })
		m.passkey = nil
	}
}

func (m *signInModel) nextPassword() string {
	return fmt.Sprint("seven quiet herons wade ", len(m.steps))
}

func (m *signInModel) changePassword() {
	old := m.password
	if m.passkey != nil {
		old = "" // she may have forgotten it
	}
	m.byAda("password was changed", func(browser *admintest.Person) {
		browser.Must(0, "PUT", "/v1/me/password", fmt.Sprintf(`{"old":%q,"new":%q}`, old, m.nextPassword()))
	})
	m.password = m.nextPassword()
	m.end(isPersonal)
}

// resetByMail is what anybody with her mailbox can do.
func (m *signInModel) resetByMail() {
	if m.resets++; m.resets > 4 { // further requests would be locked out
		return
	}
	link := resetLink.FindStringSubmatch(m.mailed("Reset your", func() {
		m.NewBrowser().Must(0, "POST", "/v1/password/forgot", `{"email":"`+adasAddress+`"}`)
	}))
	needsPasskey := m.rule == "second_factor" && m.passkey != nil && m.app == ""
	if (link == nil) != needsPasskey {
		m.t.Errorf("the passkey is her only factor under the rule: %v; the mail has a link: %v", needsPasskey, link != nil)
	}
	if link == nil {
		return
	}
	m.mailed("password was reset", func() { admintest.WantStatus(m.t, "the reset", reset(m.Front, link[1], m.nextPassword()), 204) })
	m.password, m.passkey = m.nextPassword(), nil
	m.end(isPersonal)
}

func (m *signInModel) accept(invitation string) {
	browser := m.NewBrowser()
	browser.Must(0, "POST", "/v1/invitations/accept", fmt.Sprintf(`{"token":%q,"password":%q,"code":%q}`, invitation, m.password, m.code()))
	browser.Must(0, "DELETE", "/v1/session", "")
}

func (m *signInModel) resetByOperator() {
	link := m.Must("POST", "/v1/persons/reset", `{"email":"`+adasAddress+`"}`).JSON["link"].(string)
	m.password, m.app, m.passkey = m.nextPassword(), "", nil
	m.end(isPersonal)
	m.accept(link[strings.LastIndexByte(link, '/')+1:])
}

func (m *signInModel) byAdmin(action string, endsBackend bool) {
	m.Must("POST", "/v1/accounts/acme/members/"+m.member+"/"+action, "")
	m.end(func(c *issued) bool { return endsBackend || isPersonal(c) })
}

func (m *signInModel) suspend() {
	m.Must("POST", "/v1/accounts/acme/members/"+m.member+"/suspend", "")
	m.suspended = true
	m.end(func(c *issued) bool { return isPersonal(c) && c.kind != "login" })
}

func (m *signInModel) removeAndInvite() {
	m.Must("DELETE", "/v1/accounts/acme/members/"+m.member, "")
	m.end(func(*issued) bool { return true })
	time.Sleep(time.Second)
	m.accept(m.Invite(adasAddress, "owner", "acme"))
}
