package guarantees

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/oauth2"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/cmd/bursar/login"
)

// deviceFlow logs in as any OAuth client does. Each step goes to another node.
func deviceFlow(r *rig) {
	t, ctx := r.T, r.T.Context()
	dev, member := r.join("dev@acme.test", "member", "search")
	r.wants(r.send(http.MethodGet, r.gateways[0]+"/.well-known/oauth-authorization-server", "", ""), http.StatusOK, `"device_authorization_endpoint":"`+r.gateways[0]+"/v1/oauth/device")
	config := oauth2.Config{ClientID: "an-agent", Endpoint: oauth2.Endpoint{DeviceAuthURL: r.gateways[0] + "/v1/oauth/device", TokenURL: r.gateways[2] + "/v1/oauth/token"}}
	device := must(config.DeviceAuth(ctx))(t)
	poll := func(code string) response {
		return r.form(config.Endpoint.TokenURL, url.Values{"grant_type": {"urn:ietf:params:oauth:grant-type:device_code"}, "device_code": {code}})
	}
	r.send(http.MethodGet, device.VerificationURIComplete, "", "")
	if request := must(dev.LoginRequest(ctx, strings.ToLower(device.UserCode)))(t); request.Client != "an-agent" || request.Control || request.Accounts[0].Places[0].ID != "search" {
		t.Errorf("the request is %+v", request)
	}
	if err := r.root.ApproveLogin(ctx, device.UserCode, client.LoginApproval{Account: "acme"}); !errors.Is(err, client.ErrForbidden) {
		t.Errorf("an access token approves: %v", err)
	}
	if err := dev.ApproveLogin(ctx, device.UserCode, client.LoginApproval{Entity: "acme"}); !errors.Is(err, client.ErrForbidden) {
		t.Errorf("a member spends above their project: %v", err)
	}
	r.wants(poll(device.DeviceCode), http.StatusBadRequest, "authorization_pending")
	r.wants(poll(device.UserCode), http.StatusBadRequest, "invalid_grant")
	if err := dev.ApproveLogin(ctx, device.UserCode, client.LoginApproval{}); err != nil {
		t.Fatal(err)
	}
	device.Interval = 1
	token := must(config.DeviceAccessToken(ctx, device))(t)
	*r.secrets = append(*r.secrets, token.RefreshToken, device.DeviceCode)
	r.wants(poll(device.DeviceCode), http.StatusBadRequest, "invalid_grant")

	must(r.root.PutPolicy(ctx, "acme", client.Policy{ID: "no-children", ForbidChildKeys: true, Default: true}))(t)
	if line := r.line(r.calls(token.AccessToken, http.StatusOK)); *line.Member != "dev@acme.test" {
		t.Errorf("the call counts for %s", *line.Member)
	}
	must(r.root.PutPolicy(ctx, "acme", client.Policy{ID: "no-children"}))(t)
	r.calls(token.RefreshToken, http.StatusUnauthorized)
	for _, secret := range []string{token.AccessToken, token.RefreshToken} {
		r.wants(r.send(http.MethodGet, "http://"+r.Nodes[0].Admin+"/v1/me", secret, ""), http.StatusUnauthorized, "")
		if r.send(http.MethodPost, r.gateways[0]+"/v1/chat/completions", token.AccessToken, chat("cat: "+secret)); strings.Contains(r.prompt.String(), secret) {
			t.Error("the provider has got a token")
		}
	}
	if token.Extra("control_token") != nil {
		t.Error("it has got a token for the control plane without asking")
	}

	refresh := func() response {
		return r.form(r.gateways[1]+"/v1/oauth/token", url.Values{"grant_type": {"refresh_token"}, "refresh_token": {token.RefreshToken}})
	}
	must(r.root.SuspendMember(ctx, "acme", member.ID))(t)
	r.calls(token.AccessToken, http.StatusUnauthorized)
	r.wants(refresh(), http.StatusUnauthorized, "invalid_grant")
	must(r.root.ResumeMember(ctx, "acme", member.ID))(t)
	r.calls(token.AccessToken, http.StatusOK)
	r.wants(refresh(), http.StatusOK, "access_token")
	if err := r.root.RemoveMember(ctx, "acme", member.ID); err != nil {
		t.Fatal(err)
	}
	r.calls(token.AccessToken, http.StatusUnauthorized)
	r.wants(refresh(), http.StatusUnauthorized, "invalid_grant")

	guesser, _ := r.join("guess@acme.test", "member", "search")
	denied, waiting := must(config.DeviceAuth(ctx))(t), must(config.DeviceAuth(ctx))(t)
	if err := guesser.DenyLogin(ctx, denied.UserCode); err != nil {
		t.Fatal(err)
	}
	r.wants(poll(denied.DeviceCode), http.StatusBadRequest, "access_denied")
	for range 5 {
		must(guesser.LoginRequest(ctx, waiting.UserCode))(t) // forgives no wrong one
		if _, err := guesser.LoginRequest(ctx, "AAAA-AAAA"); !errors.Is(err, client.ErrNotFound) {
			t.Fatalf("a wrong code: %v", err)
		}
	}
	if p, _ := errors.AsType[*client.Problem](guesser.ApproveLogin(ctx, waiting.UserCode, client.LoginApproval{})); p == nil || p.Status != http.StatusTooManyRequests {
		t.Errorf("after five wrong codes: %v", p)
	}
}

// terminal is somebody's shell, which has no token.
type terminal struct {
	*rig
	store login.Store
}

func (s terminal) launch(env []string, args ...string) *e2e.Process {
	return e2e.Launch(s.T, filepath.Join(s.T.TempDir(), "log"), append(env, login.EnvDir+"="+string(s.store)), args...)
}

// prints runs a command, which may begin with variables, and checks its status and a part of its output.
func (s terminal) prints(status int, want, command string) string {
	s.T.Helper()
	var env []string
	args := strings.Fields(command)
	for ; strings.HasPrefix(args[0], "BURSAR_"); args = args[1:] {
		env = append(env, args[0])
	}
	p := s.launch(env, args...)
	if got := p.Wait(e2e.CommandWithin); got != status || !strings.Contains(p.Stdout.String()+p.Logged(), want) {
		s.T.Errorf("bursar %s: status %d, want %d and %q:\n%s%s", command, got, status, want, p.Stdout, p.Logged())
	}
	return strings.TrimSpace(p.Stdout.String())
}

// completes asks until the completions of a command have a text, because completion gives up on a slow cluster.
func (s terminal) completes(want, command string) {
	s.T.Helper()
	e2e.Eventually(s.T, e2e.CommandWithin, func() error {
		if got := s.prints(0, "", "__complete "+command); !strings.Contains(got, want) {
			return errors.New(command + " is completed with " + got)
		}
		return nil
	})
}

// logIn runs bursar login with some variables, and returns what the command has written to stderr.
func (s terminal) logIn(person *client.Admin, address string, env ...string) string {
	s.T.Helper()
	p, code := s.launch(env, "login", address), ""
	e2e.Eventually(s.T, e2e.CommandWithin, func() error {
		if code = regexp.MustCompile(`[A-Z]{4}-[A-Z]{4}`).FindString(p.Logged()); code == "" {
			return errors.New(p.Logged())
		}
		return nil
	})
	if err := person.ApproveLogin(s.T.Context(), code, client.LoginApproval{}); err != nil || p.Wait(e2e.CommandWithin) != 0 {
		s.T.Fatalf("%v\n%s", err, p.Logged())
	}
	return p.Logged()
}

// expire makes the current login's tokens look expired.
func (s terminal) expire() {
	if err := s.store.Update(s.T.Context(), func(all *login.Contexts) error {
		all.Contexts[all.Current].Login.ExpiresAt = time.Now()
		return nil
	}); err != nil {
		s.T.Fatal(err)
	}
}

func commandsUseTheLogin(r *rig) {
	t, ctx := r.T, r.T.Context()
	s := terminal{r, login.Store(filepath.Join(t.TempDir(), "bursar"))}
	lea, _ := r.join("lea@acme.test", "project_admin", "search")
	s.prints(2, "bursar login", "print-token")
	if said := s.logIn(lea, r.gateways[0]+"/v1", "BURSAR_TOKEN="+r.Token); !strings.Contains(said, "BURSAR_TOKEN is set") {
		t.Errorf("a login does not say that the variable wins:\n%s", said)
	}
	if info := must(os.Stat(s.store.Path()))(t); info.Mode().Perm() != 0o600 {
		t.Errorf("the file has the mode %v", info.Mode())
	}
	s.prints(0, "project_admin of search", "whoami")
	s.prints(0, "bk_", "key create search nightly --expires-in 30d")
	s.prints(0, "nightly", "key list")
	s.prints(0, "nightly", "key list acme")
	s.prints(0, "--entity is set by BURSAR_ENTITY", "BURSAR_ENTITY=search key list")
	s.completes("nightly of search", "key revoke key_")
	s.completes("search", "key list --entity s")
	s.prints(0, "this run cost $0.00 of $5.00", "run --budget 5 -- true")
	s.prints(2, "You are logged in to a different address, http", "key list acme --admin "+r.Nodes[2].Admin)
	s.prints(2, "needs a service token, and cannot use a login", "ingest acme search --usage usd=1")
	s.prints(1, "node-1: The node is ready.", "doctor")
	s.prints(2, "You are logged in to the gateway", "BURSAR_GATEWAY_URL="+r.gateways[1]+" key balance")
	s.prints(1, "To use your login, add --context acme@", "BURSAR_TOKEN="+r.Token+" BURSAR_ADMIN="+r.Nodes[0].Admin+" key list nowhere")
	s.prints(0, "role root", "BURSAR_TOKEN="+r.Token+" BURSAR_ADMIN="+r.Nodes[0].Admin+" whoami")
	s.prints(0, "lea@acme.test", "BURSAR_TOKEN="+r.Token+" BURSAR_ADMIN="+r.Nodes[2].Admin+" whoami --context acme@"+strings.TrimPrefix(r.gateways[0], "http://"))

	first := s.prints(0, "bk_", "print-token")
	s.expire()
	var together []*e2e.Process
	for range 4 {
		together = append(together, s.launch(nil, "print-token"))
	}
	for _, p := range together {
		if p.Wait(e2e.CommandWithin) != 0 || together[0].Stdout.String() != p.Stdout.String() || strings.Contains(p.Stdout.String(), first) {
			t.Errorf("commands at once have not shared one refresh: %s", p.Logged())
		}
	}
	second := s.prints(0, "bk_", "print-token")
	r.calls(second, http.StatusOK)
	var mine client.List[client.Login]
	if err := json.Unmarshal([]byte(s.prints(0, "bursar-cli", "me login list -o json")), &mine); err != nil || len(mine.Items) != 1 || !mine.Items[0].Current {
		t.Fatalf("%+v, %v", mine, err)
	}
	if err := lea.DeleteLogin(ctx, mine.Items[0].ID); err != nil {
		t.Fatal(err)
	}
	r.calls(second, http.StatusUnauthorized)
	s.prints(1, "To log in again, run: bursar login "+r.gateways[0], "key list")

	auditor, _ := r.join("aud@acme.test", "auditor", "acme")
	s.logIn(auditor, r.Nodes[1].Admin)
	s.prints(0, "nightly", "key list")
	s.prints(1, "you did not have that permission when you logged in", "print-token")
	control := s.prints(0, "bt_", "print-token --control")
	r.calls(control, http.StatusUnauthorized)
	s.prints(0, "Logged out", "logout")
	r.wants(r.send(http.MethodGet, "http://"+r.Nodes[0].Admin+"/v1/me", control, ""), http.StatusUnauthorized, "")
	s.prints(2, "not logged in", "key list")

	s.prints(0, "", "context set ops --account acme --admin "+r.Nodes[2].Admin)
	s.prints(0, "", "context use ops")
	s.prints(0, "nightly", "BURSAR_TOKEN="+r.Token+" key list")
	s.prints(2, "expected", "BURSAR_TOKEN="+r.Token+" account freeze")
	s.prints(2, "--all-accounts", "BURSAR_TOKEN="+r.Token+" token create gateway --role service")
	for _, scope := range []string{"service --all-accounts", "service --account acme", "backup"} {
		s.prints(0, "tok_", "BURSAR_TOKEN="+r.Token+" token create job --role "+scope)
	}
	if err := os.Chmod(s.store.Path(), 0o644); err != nil {
		t.Fatal(err)
	}
	s.prints(2, "chmod 600", "key list acme")
}

// newLogin returns the tokens of a login that a person has approved.
func (r *rig) newLogin(person *client.Admin) (token oauth2.Token) {
	r.T.Helper()
	var device oauth2.DeviceAuthResponse
	if err := errors.Join(
		json.Unmarshal([]byte(r.form(r.gateways[0]+"/v1/oauth/device", nil).body), &device),
		person.ApproveLogin(r.T.Context(), device.UserCode, client.LoginApproval{}),
		json.Unmarshal([]byte(r.form(r.gateways[0]+"/v1/oauth/token", url.Values{"grant_type": {"urn:ietf:params:oauth:grant-type:device_code"}, "device_code": {device.DeviceCode}}).body), &token),
	); err != nil {
		r.T.Fatal(err)
	}
	return token
}

func newLoginBeginsNoNewLimit(r *rig) {
	t, ctx := r.T, r.T.Context()
	person, _ := r.join("twice@acme.test", "member", "search")
	call := func() response {
		return r.send(http.MethodPost, r.gateways[0]+"/v1/chat/completions", r.newLogin(person).AccessToken, chat("Hello"))
	}
	must(r.root.PutPolicy(ctx, "acme", client.Policy{ID: "slow", Default: true, RateLimits: []client.RateLimit{{Capability: "requests", Limit: 1, Every: "hour", Per: "key"}}}))(t)
	first := call()
	r.wants(first, http.StatusOK, "")
	r.wants(call(), http.StatusTooManyRequests, "")
	must(r.root.PutPolicy(ctx, "acme", client.Policy{ID: "slow"}))(t)
	if line := r.line(first); slices.Contains(line.Chain, *line.Key) {
		t.Errorf("the line is summed for the login's key, which will be removed: %v", line.Chain)
	}
}

func memberCannotReplaceTheirSignInKey(r *rig) {
	t, ctx := r.T, r.T.Context()
	person, _ := r.join("kept-out@acme.test", "member", "search")
	r.newLogin(person)
	keys := must(client.Collect(person.Keys(ctx, "acme", "")))(t)
	id := keys[slices.IndexFunc(keys, func(k client.Key) bool { return k.SignIn })].ID
	if err := person.RevokeKey(ctx, "acme", id); err == nil {
		t.Error("the member has revoked it, and would get a new one")
	}
	if err := r.root.RevokeKey(ctx, "acme", id); err != nil {
		t.Error(err)
	}
}

func signingOutEverywhereEndsLogins(r *rig) {
	person, _ := r.join("lost@acme.test", "member", "search")
	token := r.newLogin(person).AccessToken
	r.calls(token, http.StatusOK)
	if seen := must(person.Refusals(r.T.Context(), "acme", client.RefusalFilter{}))(r.T); len(seen) > 0 {
		r.T.Errorf("a member sees the refused tokens of others: %+v", seen)
	}
	if err := person.EndSession(r.T.Context(), ""); err != nil {
		r.T.Fatal(err)
	}
	r.calls(token, http.StatusUnauthorized)
}
