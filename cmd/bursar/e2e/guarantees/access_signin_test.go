package guarantees

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pquerna/otp/totp"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/cmd/bursar/node"
	"github.com/bursar-dev/bursar/internal/test/suite"
	"github.com/bursar-dev/bursar/internal/vault"
)

const (
	adaEmail    = "ada@acme.test"
	adaPassword = "a password that ada knows"
)

// forPeople gives the nodes of a cluster what signing in needs.
func forPeople(t *testing.T) func(*e2e.Node) {
	key := filepath.Join(t.TempDir(), "master-key")
	if err := os.WriteFile(key, vault.NewMasterKey(), node.ModePrivate); err != nil {
		t.Fatal(err)
	}
	return func(tn *e2e.Node) {
		tn.ExtraArgs = append(tn.ExtraArgs, "--master-key-file", key, "--public-url", "http://localhost:7080", "--outbound-allow", "127.0.0.0/8")
	}
}

// cookieLog is a transport that keeps the cookies that it has seen.
type cookieLog struct {
	mu     sync.Mutex
	values []string
}

func (l *cookieLog) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := http.DefaultTransport.RoundTrip(r)
	if err == nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		for _, c := range resp.Cookies() {
			if c.Value != "" {
				l.values = append(l.values, c.Value)
			}
		}
	}
	return resp, err
}

// joinAda makes ada an owner of the tests' account. She is signed in at all nodes.
func joinAda(c *e2e.Cluster, options ...client.AdminOption) (ada *client.Admin, invitation string) {
	c.T.Helper()
	var m client.Member
	body := map[string]any{"email": adaEmail, "roles": []any{map[string]any{"role": "owner", "entity": e2e.Account}}}
	if err := c.Insist(http.MethodPost, "http://"+c.Nodes[0].Admin+"/v1/accounts/"+e2e.Account+"/members", body, &m); err != nil {
		c.T.Fatal(err)
	}
	invitation = m.Invitation.Link[strings.LastIndexByte(m.Invitation.Link, '/')+1:]
	ada, _, err := client.Acceptance{Token: invitation, Name: "Ada", Password: adaPassword}.Accept(c.T.Context(), adminURLs(c), options...)
	if err != nil {
		c.T.Fatal(err)
	}
	c.T.Cleanup(ada.Close)
	return ada, invitation
}

func adminURLs(c *e2e.Cluster) (urls []string) {
	for _, n := range c.Nodes {
		urls = append(urls, "http://"+n.Admin)
	}
	return urls
}

// secretsOfPeople makes every secret that signing in has, and uses it.
func secretsOfPeople(c *e2e.Cluster) []string {
	c.T.Helper()
	must := func(err error) {
		c.T.Helper()
		if err != nil {
			c.T.Fatal(err)
		}
	}
	ctx, seen := c.T.Context(), &cookieLog{}
	ada, invitation := joinAda(c, client.WithHTTPClient(&http.Client{Transport: seen}))
	offer, err := ada.OfferTOTP(ctx)
	must(err)
	code, err := totp.GenerateCode(offer.Secret, time.Now())
	must(err)
	codes, err := ada.ConfirmTOTP(ctx, code)
	must(err)
	token, err := ada.CreatePersonalToken(ctx, client.PersonalToken{Name: "ci", Account: e2e.Account, Permissions: []string{"key:read"}})
	must(err)
	const clientSecret = "what the provider knows bursar by"
	_, err = ada.PutIdentityProvider(ctx, e2e.Account, client.IdentityProvider{ID: "okta", Issuer: e2e.Issuer(c.T), ClientID: "bursar", ClientSecret: clientSecret})
	must(err)
	in := client.SignIn{Email: adaEmail, Password: adaPassword, Code: codes.RecoveryCodes[0]}
	again, _, err := in.SignIn(ctx, adminURLs(c), client.WithHTTPClient(&http.Client{Transport: seen}))
	must(err)
	defer again.Close()
	if _, _, err := in.SignIn(ctx, adminURLs(c)); err == nil {
		c.T.Error("a recovery code signs in twice")
	}
	e2e.Eventually(c.T, e2e.ReadyWithin, func() error {
		var failures client.List[client.AuditEntry]
		if err := c.Get(0, "/v1/audit?action=session.fail", &failures); err != nil || len(failures.Items) > 0 {
			return err
		}
		return errors.New("the failure is not in the audit trail")
	})
	account := adminURLs(c)[0] + "/v1/accounts/" + e2e.Account
	var directory client.Directory
	must(c.Insist(http.MethodPut, account+"/scim", map[string]any{"roles": []any{}}, &directory))
	var view client.Embed
	must(c.Insist(http.MethodPost, account+"/embeds", map[string]any{"entity": "team", "permissions": []string{"key:read"}}, &view))
	var hook client.Channel
	must(c.Insist(http.MethodPut, account+"/channels/hook", map[string]any{"type": "webhook", "url": "https://hook.invalid", "events": []string{"statement.*"}}, &hook))
	var reset client.Invitation
	must(c.Insist(http.MethodPost, adminURLs(c)[0]+"/v1/persons/reset", client.Reset{Email: adaEmail}, &reset))
	seen.values = append(seen.values, directory.Token, view.Token, hook.Secret, path.Base(reset.Link))
	return append(append(seen.values, invitation, adaPassword, offer.Secret, token.Token, clientSecret), codes.RecoveryCodes...)
}

// A sign-out is asked for on one node and looked for on the others the moment the call returns, while the
// nodes are busy and leadership moves. BURSAR_LONG=1: a thousand times, and ten times the leader is killed
// between the sign-out and the question.
func TestASignOutIsKnownEverywhereWhenTheCallReturns(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	times := suite.Size(50, 150)
	if e2e.Long() {
		times = 1000
	}
	c := e2e.StartCluster(t, 3, forPeople(t))
	c.MakeTeam("team", 1<<40)
	ctx, stop := context.WithCancel(t.Context())
	var busy sync.WaitGroup
	defer busy.Wait()
	defer stop()
	for i := range 6 {
		busy.Go(func() {
			for ctx.Err() == nil {
				_, _, err := c.Do(ctx, http.MethodPost, "http://"+c.Nodes[i%3].HTTP+"/v1/check", client.CheckRequest{Account: e2e.Account, Entities: []string{"team-user"}, ReserveTTLMS: 1000})
				if err != nil {
					time.Sleep(time.Millisecond) // the node is down
				}
				pauseBetweenChecks()
			}
		})
	}
	// ask repeats a request that no node can answer, as between two leaders.
	ask := func(i int, method, path, header, value string) (resp *http.Response) {
		e2e.Eventually(t, e2e.ReadyWithin, func() (err error) {
			req, _ := http.NewRequest(method, "http://"+c.Nodes[i].Admin+path, nil)
			req.Header.Set(header, value)
			if resp, err = c.HTTP.Do(req); err != nil {
				t.Fatal(err)
			}
			if resp.Body.Close(); resp.StatusCode == http.StatusServiceUnavailable {
				return errors.New(resp.Status)
			}
			return nil
		})
		return resp
	}
	// The session of an access token is as a person's, and needs no password to be hashed.
	cookie := func(i int) string {
		resp := ask(i, http.MethodPost, "/console/session", "Authorization", "Bearer "+c.Token)
		if resp.StatusCode != http.StatusNoContent {
			t.Fatalf("signing in: %s", resp.Status)
		}
		value, _, _ := strings.Cut(resp.Header.Get("Set-Cookie"), ";")
		return value
	}
	stale, kills := 0, 0
	for n := range times {
		session := cookie(n % 3)
		expect := func(what string, dead, want int) {
			for i := range c.Nodes {
				if i == dead {
					continue
				}
				if got := ask(i, http.MethodGet, "/v1/accounts/"+e2e.Account+"?consistency=stale", "Cookie", session).StatusCode; got != want {
					stale++
					t.Errorf("%d: after %s, node %d answers %d, want %d", n, what, i+1, got, want)
				}
			}
		}
		expect("signing in", -1, http.StatusOK)
		dead := -1
		if e2e.Long() && n%100 == 25 {
			dead = c.Leader()
		}
		if got := ask((n+1)%3, http.MethodDelete, "/v1/session", "Cookie", session).StatusCode; got != http.StatusNoContent {
			t.Fatalf("signing out: %d", got)
		}
		if dead >= 0 {
			c.Nodes[dead].Kill()
			kills++
		}
		expect("signing out", dead, http.StatusUnauthorized)
		if dead >= 0 {
			c.Start(dead)
			for i := range c.Nodes {
				c.WaitReady(i)
			}
			expect("the return of a node", -1, http.StatusUnauthorized)
		}
		if n%50 == 49 {
			_ = c.Call(http.MethodPost, "http://"+c.Nodes[0].Admin+"/v1/cluster/transfer-leadership", nil, nil) // it may lead nowhere
		}
	}
	t.Logf("%d sign-outs, %d killed leaders, %d stale answers", times, kills, stale)
}

func TestGuessesAreCountedOverAllNodes(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	c := e2e.StartCluster(t, 3, forPeople(t))
	c.MakeTeam("team", 1000)
	jar := &http.Client{Transport: http.DefaultTransport}
	ada, _ := joinAda(c, client.WithHTTPClient(jar))
	var looked, locked atomic.Int32
	var all sync.WaitGroup
	for worker := range 6 {
		all.Go(func() {
			for n := range 50 {
				_, _, err := client.SignIn{Email: adaEmail, Password: fmt.Sprint("guess", worker, n)}.SignIn(t.Context(), adminURLs(c)[worker%3:worker%3+1])
				problem, ok := errors.AsType[*client.Problem](err)
				switch {
				case ok && problem.Code == "bad_credentials":
					looked.Add(1)
				case errors.Is(err, client.ErrOverloaded):
					locked.Add(1)
				default:
					t.Errorf("%v", err)
				}
			}
		})
	}
	all.Wait()
	if looked.Load() != 5 {
		t.Errorf("%d guesses were looked at over three nodes, %d refused; want 5", looked.Load(), locked.Load())
	}
	if err := ada.SetPassword(t.Context(), client.NewPassword{Old: adaPassword, New: "another password of ada's"}); err != nil {
		t.Errorf("ada, who is signed in: %v", err)
	}
}

// A measurement, under BURSAR_LONG=1: it logs the rate of checks while people sign in as fast as the nodes hash,
// as a part of the rate without them. Rounds come in pairs, so that other work on the machine weighs on both.
func TestChecksGoOnWhilePeopleSignIn(t *testing.T) {
	if !e2e.Long() {
		t.Skip("a measurement; set BURSAR_LONG=1")
	}
	const pairs, round = 9, 2 * time.Second
	c := e2e.StartCluster(t, 3, forPeople(t))
	c.MakeTeam("team", 1<<40)
	joinAda(c)
	var signIns atomic.Int64
	checks := func(signingIn bool) float64 {
		var n atomic.Int64
		var all sync.WaitGroup
		end := time.Now().Add(round)
		repeat := func(count *atomic.Int64, url string, body any) {
			all.Go(func() {
				for time.Now().Before(end) {
					if c.Call(http.MethodPost, url, body, nil) == nil {
						count.Add(1)
					}
				}
			})
		}
		for i := range 6 {
			repeat(&n, "http://"+c.Nodes[i%3].HTTP+"/v1/check", client.CheckRequest{Account: e2e.Account, Entities: []string{"team-user"}})
			if signingIn && i < 3 {
				repeat(&signIns, adminURLs(c)[i]+"/v1/session", client.SignIn{Email: adaEmail, Password: adaPassword})
			}
		}
		all.Wait()
		return float64(n.Load())
	}
	var parts []float64
	for range pairs {
		parts = append(parts, checks(true)/checks(false))
	}
	slices.Sort(parts)
	t.Logf("%.2f (%.2f to %.2f) of the checks, with %d sign-ins in %v", parts[pairs/2], parts[0], parts[pairs-1], signIns.Load(), pairs*round)
	if signIns.Load() == 0 {
		t.Error("nobody signed in")
	}
}
