package login

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"golang.org/x/oauth2"

	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/message"
)

const (
	clientID = "bursar-cli"

	requestTimeout = 30 * time.Second
	maxMetadata    = 64 << 10 // bytes

	// minLife is how long a token that is handed out stays valid. Agents keep one for five minutes.
	minLife = 15 * time.Minute
	// refreshTimeout leaves the time to print the old token: Codex gives its command five seconds.
	refreshTimeout = 3500 * time.Millisecond
)

// httpClient follows no redirect, which would take a token elsewhere.
var httpClient = &http.Client{Timeout: requestTimeout, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}

// ErrEnded says that the cluster gives a login no more tokens.
var ErrEnded = message.New("Your login is no longer valid.")

// ParseURL returns the address of a gateway or a console as people paste it, without /v1 or the console's page.
func ParseURL(text string) (*url.URL, error) {
	bare := !strings.Contains(text, "://")
	if bare {
		text = "https://" + text
	}
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.User != nil || u.Scheme != "https" && u.Scheme != "http" {
		return nil, message.New("This is not a valid URL. Give the URL of a gateway or of the console, such as https://ai.example.com.")
	}
	if bare && IsLoopback(u) {
		u.Scheme = "http"
	}
	path := strings.TrimSuffix(strings.TrimSuffix(strings.TrimRight(u.Path, "/"), "/console"), "/v1")
	return &url.URL{Scheme: u.Scheme, Host: u.Host, Path: path}, nil
}

// IsLoopback reports whether an address is this machine's.
func IsLoopback(u *url.URL) bool {
	ip, err := netip.ParseAddr(u.Hostname())
	return u.Hostname() == "localhost" || err == nil && ip.IsLoopback()
}

// Flow is a login that waits for approval.
type Flow struct {
	UserCode string
	Page     string // where it is approved, with the code filled in

	base      string
	revokeURL string
	config    *oauth2.Config
	device    *oauth2.DeviceAuthResponse
}

func config(tokenURL, deviceURL string) *oauth2.Config {
	return &oauth2.Config{ClientID: clientID, Endpoint: oauth2.Endpoint{TokenURL: tokenURL, DeviceAuthURL: deviceURL, AuthStyle: oauth2.AuthStyleInParams}}
}

// Begin asks for a login. With control, it also asks for the control plane.
func Begin(ctx context.Context, base *url.URL, control bool) (*Flow, error) {
	e, err := discover(ctx, base)
	if err != nil {
		return nil, err
	}
	f := &Flow{base: base.String(), revokeURL: e.Revoke, config: config(e.Token, e.Device)}
	if control {
		f.config.Scopes = []string{"control"}
	}
	if f.device, err = f.config.DeviceAuth(context.WithValue(ctx, oauth2.HTTPClient, httpClient)); err != nil {
		return nil, described(err)
	}
	page, err := url.Parse(f.device.VerificationURIComplete)
	if err != nil || page.Scheme != "https" && page.Scheme != "http" { // it goes to a program that opens anything
		return nil, message.New("%s did not return a web page for approving the login. Check that it is the URL of a Bursar gateway or console.", base)
	}
	f.UserCode, f.Page = f.device.UserCode, page.String()
	return f, nil
}

type endpoints struct {
	Device string `json:"device_authorization_endpoint"`
	Token  string `json:"token_endpoint"`
	Revoke string `json:"revocation_endpoint"`
}

// discover returns a server's endpoints, below the address that the user has given. Behind a proxy, the server
// may know neither its scheme nor its prefix.
func discover(ctx context.Context, base *url.URL) (e endpoints, err error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, base.String()+"/.well-known/oauth-authorization-server", nil)
	if err != nil {
		return e, err
	}
	resp, err := httpClient.Do(r)
	if err != nil {
		return e, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK || json.NewDecoder(io.LimitReader(resp.Body, maxMetadata)).Decode(&e) != nil || e.Device == "" {
		return e, message.New("%s does not offer a login (status %d). Give the URL of a gateway or of the console, and check that Bursar is up to date there.", base, resp.StatusCode)
	}
	for _, endpoint := range []*string{&e.Device, &e.Token, &e.Revoke} {
		u, err := url.Parse(*endpoint)
		if err != nil {
			return e, message.New("%s returned an invalid login endpoint. Check that it is the URL of a Bursar gateway or console.", base)
		}
		*endpoint = base.JoinPath(u.Path).String()
	}
	return e, nil
}

// Wait returns the context of the login once it is approved. It goes on waiting while the cluster is unavailable.
func (f *Flow) Wait(ctx context.Context) (*Context, error) {
	ctx = context.WithValue(ctx, oauth2.HTTPClient, httpClient)
	t, err := f.config.DeviceAccessToken(ctx, f.device)
	for isPassing(err) && ctx.Err() == nil && time.Now().Before(f.device.Expiry) {
		t, err = f.config.DeviceAccessToken(ctx, f.device) // which waits for the interval first
	}
	if err != nil && !time.Now().Before(f.device.Expiry) {
		return nil, message.New("The code has expired. Run bursar login again.")
	}
	if err != nil {
		return nil, described(err)
	}
	l := &Login{URL: f.base, TokenURL: f.config.Endpoint.TokenURL, RevokeURL: f.revokeURL, Email: extra(t, "email"), Entity: extra(t, "entity")}
	l.take(t)
	c := &Context{Admin: extra(t, "control_url"), Gateway: extra(t, "gateway_url"), Account: extra(t, "account"), Login: l}
	if self, _ := url.Parse(f.base); self != nil { // the user knows that address better
		for _, address := range []*string{&c.Admin, &c.Gateway} {
			if u, err := url.Parse(*address); err == nil && u.Host == self.Host && u.Path == "" {
				*address = f.base
			}
		}
	}
	return c, nil
}

func extra(t *oauth2.Token, name string) string {
	text, _ := t.Extra(name).(string)
	return text
}

func (l *Login) take(t *oauth2.Token) {
	l.AccessToken, l.ControlToken, l.RefreshToken, l.ExpiresAt = t.AccessToken, extra(t, "control_token"), t.RefreshToken, t.Expiry.UTC().Truncate(time.Second)
}

// isPassing reports whether a request has failed for a reason that may go away.
func isPassing(err error) bool {
	r, answered := errors.AsType[*oauth2.RetrieveError](err)
	return err != nil && (!answered || r.Response.StatusCode >= 500 || r.Response.StatusCode == http.StatusTooManyRequests)
}

// described returns the server's own words for an error.
func described(err error) error {
	r, ok := errors.AsType[*oauth2.RetrieveError](err)
	if !ok {
		return err
	}
	var body struct {
		Description string `json:"error_description"`
	}
	if json.Unmarshal(r.Body, &body) != nil || body.Description == "" {
		return message.New("The server responded with status %d.", r.Response.StatusCode)
	}
	return fmt.Errorf("%.300s", strings.Map(printable, body.Description))
}

func printable(r rune) rune {
	if r < ' ' || r >= 0x7f && r < 0xa0 {
		return -1
	}
	return r
}

// Tokens returns the login of a context with tokens that last a while. If the cluster cannot be reached,
// those will do that have not expired. Errors include ErrEnded.
func (s Store) Tokens(ctx context.Context, name string, l *Login) (*Login, error) {
	if time.Until(l.ExpiresAt) > minLife {
		return l, nil
	}
	timeout := requestTimeout
	if time.Now().Before(l.ExpiresAt) {
		timeout = refreshTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	fresh := l
	err := s.Update(ctx, func(all *Contexts) error {
		c := all.Contexts[name]
		if c == nil || c.Login == nil {
			return message.New("%w You have logged out.", ErrEnded)
		}
		if fresh = c.Login; time.Until(fresh.ExpiresAt) > minLife {
			return nil // another command was first
		}
		return fresh.refresh(ctx)
	})
	switch {
	case err == nil:
		return fresh, nil
	case errors.Is(err, ErrEnded): // it stays in the file, because a suspension may end
		return nil, fmt.Errorf("%w\nRun: %s", err, input.Command("login %s", l.URL))
	case time.Now().Before(l.ExpiresAt):
		return l, nil
	}
	return nil, message.New("Your login could not be refreshed: %w", err)
}

func (l *Login) refresh(ctx context.Context) error {
	t, err := config(l.TokenURL, "").TokenSource(context.WithValue(ctx, oauth2.HTTPClient, httpClient), &oauth2.Token{RefreshToken: l.RefreshToken}).Token()
	if r, ok := errors.AsType[*oauth2.RetrieveError](err); ok && r.ErrorCode == "invalid_grant" {
		return message.New("%w %w", ErrEnded, described(err))
	}
	if err != nil {
		return described(err)
	}
	l.take(t)
	return nil
}

// Revoke ends the login at the cluster.
func (l *Login) Revoke(ctx context.Context) error {
	form := url.Values{"token": {l.RefreshToken}, "client_id": {clientID}}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, l.RevokeURL, strings.NewReader(form.Encode()))
	if err != nil {
		return err
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	resp, err := httpClient.Do(r)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return message.New("The server responded with status %d.", resp.StatusCode)
	}
	return nil
}
