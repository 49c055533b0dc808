package trusted

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/modules"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/trust"
	"github.com/bursar-dev/bursar/internal/jwt"
	"github.com/bursar-dev/bursar/internal/outbound"
	"github.com/bursar-dev/bursar/internal/test/testissuer"
)

type claims = testissuer.Claims

// rig is a state with the accounts acme and globex, each with the project search and the key key_ci.
type rig struct {
	*Verifier
	t      *testing.T
	issuer *testissuer.Issuer
	fs     vfs.FS
	now    atomic.Int64
	round  atomic.Uint64

	mu      sync.Mutex
	m       *fsm.Machine
	index   uint64
	refused map[string][]string // details by account
}

func newRig(t *testing.T) *rig { return newRigAt(t, schema.LatestVersion) }

func newRigAt(t *testing.T, version schema.Version) *rig {
	r := &rig{t: t, issuer: testissuer.New(t), fs: vfs.NewMem(), refused: map[string][]string{}}
	r.now.Store(1795341600000)
	r.issuer.Now = r.clock
	r.start()
	t.Cleanup(r.stop)
	r.must(fsm.Init{
		ClusterID: "c", Shares: schema.DefaultShares, MaxStalenessMS: 10_000, Version: version,
	}, fsm.PutEntityTypes{Items: []schema.EntityType{{ID: "project"}}})
	for i, account := range []string{"acme", "globex"} {
		r.must(fsm.PutAccount{ID: account, Name: account}, fsm.PutEntities{Account: account, Items: []schema.Entity{{ID: "search", Type: "project"}}},
			access.Body(access.MakeKey{Key: access.Key{ID: "key_ci", Account: account, Entity: "search", Name: "ci", Secrets: []access.Secret{{Digest: [32]byte{byte(i + 1)}}}}}))
	}
	return r
}

func (r *rig) clock() time.Time     { return time.UnixMilli(r.now.Load()) }
func (r *rig) pass(d time.Duration) { r.now.Add(d.Milliseconds()) }
func (r *rig) Applied(c *fsm.Changes) {
	if c.Tokens {
		r.round.Add(1)
	}
}

func (r *rig) start() {
	log := slog.New(slog.DiscardHandler)
	var err error
	if r.m, err = fsm.Open("state", fsm.Options{FS: r.fs, Logger: log, Modules: modules.All(), Observer: r}); err != nil {
		r.t.Fatal(err)
	}
	r.Verifier = New(Config{
		Machine: r.m, Propose: r.propose, Round: r.round.Load, Now: r.clock, Logger: log, Fetcher: jwt.Fetcher{HTTP: http.DefaultClient},
		Refused: func(account string, x enforcer.Refusal) {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.refused[account] = append(r.refused[account], x.Detail)
		},
	})
	r.timeout = time.Minute // for a busy machine
}

// settle waits for the fetches that are under way.
func (r *rig) settle() {
	r.issuers.mu.Lock()
	var running []chan struct{}
	for _, i := range r.issuers.known {
		running = append(running, i.running)
	}
	r.issuers.mu.Unlock()
	for _, fetch := range running {
		wait(context.Background(), fetch, time.Minute)
	}
}

func (r *rig) stop() {
	r.settle()
	if err := r.m.Close(); err != nil {
		r.t.Error(err)
	}
}

func (r *rig) propose(_ context.Context, actor schema.Actor, b fsm.Body) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.index++
	data, err := fsm.Encode(&fsm.Command{ID: fmt.Sprint("c", r.index), At: r.now.Add(1), Leader: 1, Actor: actor, Body: b})
	if err != nil {
		return err
	}
	out, err := r.m.Apply([]fsm.Entry{{Index: r.index, Term: 1, Data: data}})
	if err == nil && out[0].Err != nil {
		return out[0].Err
	}
	return err
}

func (r *rig) apply(b fsm.Body) error {
	return r.propose(context.Background(), schema.Actor{Type: fsm.ActorToken, ID: "t"}, b)
}

func (r *rig) must(all ...fsm.Body) {
	r.t.Helper()
	for _, b := range all {
		if err := r.apply(b); err != nil {
			r.t.Fatal(err)
		}
	}
}

// put returns the command for acme's trust ci in the rig's issuer, as change leaves it.
func (r *rig) put(change func(x *trust.Trust)) fsm.Body {
	x := &trust.Trust{Account: "acme", ID: "ci", Issuer: r.issuer.URL, Audience: "bursar", Key: "key_ci"}
	x.Claims = []trust.Pair{{Name: "sub", Value: "*"}}
	if change != nil {
		change(x)
	}
	return trust.Body(trust.Command{Put: x})
}

func (r *rig) accepts(token string) *nodeapi.TokenIdentity {
	r.t.Helper()
	id, err := r.Identify(r.t.Context(), []byte(token), "")
	if err != nil || id.Code != client.CodeOK {
		r.t.Fatalf("the token is refused: %+v, %v; %v", id, err, r.refused)
	}
	return id
}

// refuses checks that a token is refused, and that acme's admins find the cause.
func (r *rig) refuses(token, cause string) *nodeapi.TokenIdentity {
	r.t.Helper()
	clear(r.refused)
	id, err := r.Identify(r.t.Context(), []byte(token), "")
	if err != nil || !strings.HasPrefix(string(id.Code), "key_") || id.Key != "" || r.Known([]byte(token)) != nil {
		r.t.Fatalf("%s: the token is not refused: %+v, %v", cause, id, err)
	}
	if listed := strings.Join(r.refused["acme"], "\n"); !strings.Contains(listed, cause) || strings.Contains(listed+id.Detail, token) {
		r.t.Errorf("acme's refusals are %q, want %q and no token", listed, cause)
	}
	return id
}

func TestATokenActsAsItsKeyOnlyIfEverythingMatches(t *testing.T) {
	r := newRig(t)
	r.must(r.put(func(x *trust.Trust) {
		x.Claims, x.Subjects = trust.Pairs(map[string]string{"sub": "repo:acme/*", "groups": "ci"}), trust.Pairs(map[string]string{"job": "run_id"})
	}))
	token := func(name string, value any) string {
		all := claims{"aud": []string{"other", "bursar"}, "groups": []string{"eng", "ci"}, "run_id": 4711}
		all[name] = value
		return r.issuer.Token(all)
	}
	if id := r.accepts(token("nbf", r.clock().Add(clockSkew/2).Unix())); id.Account != "acme" || id.Key != "key_ci" || id.Subjects["job"] != "4711" {
		t.Errorf("it acts as %+v", id)
	}
	written := r.index
	for range 20 {
		r.accepts(token("x", nil))
	}
	r.refuses(token("aud", "another-app"), "another audience")
	r.refuses(token("aud", nil), "another audience")
	r.refuses(token("iss", r.issuer.URL+"/"), "")
	r.refuses(token("groups", []string{"eng"}), `its claim groups is ["eng"], which does not match "ci"`)
	r.refuses(token("run_id", nil), "it lacks the claim run_id")
	r.refuses(token("exp", nil), "no expiry")
	r.refuses(token("exp", "9999999999"), "no expiry")
	r.refuses(token("nbf", r.clock().Add(time.Hour).Unix()), "not valid before")
	r.refuses("eyJhbGciOiJub25lIn0."+strings.Split(token("x", nil), ".")[1]+".", "not signed with RSA")
	r.refuses(token("padding", strings.Repeat("x", client.MaxTrustedTokenBytes)), "")
	if id := r.refuses(token("sub", "repo:acme-evil/app"), `"repo:acme/*"`); strings.Contains(id.Detail, "repo:") {
		t.Errorf("the bearer learns of the trust: %s", id.Detail)
	}
	if id := r.refuses(token("exp", r.clock().Unix()), "it expired at"); id.Code != client.CodeKeyExpired {
		t.Errorf("an expired token has the code %s", id.Code)
	}
	if r.index != written {
		t.Errorf("new and refused tokens have written %d entries", r.index-written)
	}
}

func TestAKnownTokenIsForgottenWhenItExpiresOrItsTrustGoes(t *testing.T) {
	r := newRig(t)
	r.must(r.put(nil))
	r.accepts(r.issuer.Token(nil)) // publishes the keys
	short, long := []byte(r.issuer.Token(claims{"exp": r.clock().Unix() + 10})), []byte(r.issuer.Token(nil))
	r.accepts(string(short))
	r.accepts(string(long))
	if r.Known(short) == nil {
		t.Error("a verified token is not known")
	}
	if r.pass(10 * time.Second); r.Known(short) != nil || r.Known(long) == nil {
		t.Errorf("after 10 s: the expired token is %v, the other %v", r.Known(short), r.Known(long))
	}
	if r.must(trust.Body(trust.Command{Delete: &trust.Name{Account: "acme", ID: "ci"}})); r.Known(long) != nil {
		t.Error("the token outlives its trust")
	}
	r.refuses(string(long), "")
}

func TestKeysRotateWithoutAGapAndOutlastTheirIssuer(t *testing.T) {
	r := newRig(t)
	r.must(r.put(nil))
	old := r.issuer.Token(nil)
	r.accepts(old)
	r.issuer.Rotate()
	r.accepts(r.issuer.Token(nil))
	r.accepts(old)

	r.issuer.Down.Store(true)
	r.stop()
	r.start()
	r.accepts(r.issuer.Token(nil))
	r.settle()
	r.refuses(r.issuer.SignedBy(testissuer.NewKey(), nil), "status 503")

	r.issuer.Down.Store(false)
	r.issuer.Withdraw()
	r.pass(refreshAfter)
	r.accepts(r.issuer.Token(nil))
	r.settle()
	if r.Known([]byte(old)) != nil {
		t.Error("a token of a withdrawn key is still known")
	}
	r.refuses(old, "key id")
}

// refusesOrDefers is for a token with an unknown key id: it is refused after a fetch, and gets no verdict without one.
func (r *rig) refusesOrDefers(token string) {
	r.t.Helper()
	fetched := r.issuer.Fetches.Load()
	id, err := r.Identify(r.t.Context(), []byte(token), "")
	if refused := err == nil && id.Code == client.CodeKeyUnknown; refused != (r.issuer.Fetches.Load() > fetched) || !refused && !errors.Is(err, enforcer.ErrUnavailable) {
		r.t.Fatalf("%+v, %v", id, err)
	}
}

func TestUnknownKeyIDsInALoopFetchLittle(t *testing.T) {
	r := newRig(t)
	r.must(r.put(nil))
	r.accepts(r.issuer.Token(nil))
	fetched, written := r.issuer.Fetches.Load(), r.index
	for range 100 {
		r.pass(100 * time.Millisecond)
		r.refusesOrDefers(r.issuer.SignedBy(testissuer.NewKey(), nil))
	}
	if n := r.issuer.Fetches.Load() - fetched; n > fetchBurst+2 || r.index != written {
		t.Errorf("100 tokens in 10 s: %d fetches, %d entries", n, r.index-written)
	}
	r.refusesOrDefers(r.issuer.SignedBy(testissuer.NewKey(), nil)) // so that no fetch is due
	r.issuer.Rotate()
	if id, err := r.Identify(t.Context(), []byte(r.issuer.Token(nil)), ""); !errors.Is(err, enforcer.ErrUnavailable) {
		t.Errorf("a right token that must wait for the next fetch: %+v, %v", id, err)
	}
	r.pass(fetchInterval)
	r.accepts(r.issuer.Token(nil))
}

func TestAnIssuerThatWasNeverReachedIsNoVerdictOnTheToken(t *testing.T) {
	r := newRig(t)
	r.issuer.Down.Store(true)
	r.must(r.put(nil))
	if _, err := r.Identify(t.Context(), []byte(r.issuer.Token(nil)), ""); !errors.Is(err, enforcer.ErrUnavailable) || len(r.refused["acme"]) != 1 {
		t.Errorf("%v, with the refusals %v", err, r.refused)
	}
}

func TestKeysAreFetchedThroughTheOutboundGuard(t *testing.T) {
	r := newRig(t)
	r.c.Fetcher = jwt.Fetcher{HTTPS: outbound.Client(nil), HTTP: outbound.PlainClient(nil)}
	r.must(r.put(nil))
	if r.refuses(r.issuer.Token(nil), "ask an operator to allow outbound calls to it (--outbound-allow)"); r.issuer.Fetches.Load() != 0 {
		t.Error("an issuer on loopback was reached")
	}
	r.must(r.put(func(x *trust.Trust) { x.JWKS = r.issuer.JWKS() }))
	r.accepts(r.issuer.Token(nil))
}

func TestAnAccountGainsNothingByTrustingAnothersIssuer(t *testing.T) {
	r := newRig(t)
	r.must(r.put(nil))
	if err, _ := errors.AsType[*schema.Error](r.apply(r.put(func(x *trust.Trust) { x.Account = "globex" }))); err == nil || err.Code != schema.CodeConflict ||
		strings.Contains(err.Message, "acme") {
		t.Errorf("the same issuer and audience: %v", err)
	}
	own := testissuer.New(t)
	own.Now = r.clock
	r.must(r.put(func(x *trust.Trust) { x.Account, x.Audience, x.JWKS = "globex", "account", own.JWKS() }))
	r.refuses(own.Token(claims{"iss": r.issuer.URL}), "key id")
	both := claims{"iss": r.issuer.URL, "aud": []string{"bursar", "account"}}
	if acme, globex := r.accepts(r.issuer.Token(both)), r.accepts(own.Token(both)); acme.Account != "acme" || globex.Account != "globex" {
		t.Errorf("acme's token acts in %s, globex's in %s", acme.Account, globex.Account)
	}
	if r.refuses(r.issuer.Token(claims{"exp": 1}), "expired"); len(r.refused["globex"]) > 0 {
		t.Errorf("globex sees %v", r.refused["globex"])
	}
	if id, _ := r.Identify(t.Context(), []byte(r.issuer.Token(nil)), "globex"); id.Code == client.CodeOK {
		t.Errorf("globex's own gateway gets %+v", id)
	}
	r.must(r.put(func(x *trust.Trust) { x.Account, x.Audience = "globex", "account" }))
	r.refuses(r.issuer.Token(both), "more than one account")
	r.must(r.put(func(x *trust.Trust) { x.Claims = []trust.Pair{{Name: "groups", Value: "eng"}} }))
	if r.refuses(r.issuer.Token(both), "more than one account"); strings.Contains(strings.Join(r.refused["globex"], ""), "repo:acme") {
		t.Errorf("globex learns of a token that acme refuses: %v", r.refused["globex"])
	}
}

func TestTrustsThatWouldLetAnybodyInAreRefused(t *testing.T) {
	r := newRig(t)
	const github = "https://token.actions.githubusercontent.com"
	fromGitHub := func(sub string) func(x *trust.Trust) {
		return func(x *trust.Trust) { x.Issuer, x.Claims = github, []trust.Pair{{Name: "sub", Value: sub}} }
	}
	for field, changes := range map[string][]func(x *trust.Trust){
		"issuer":   {func(x *trust.Trust) { x.Issuer = "" }},
		"audience": {func(x *trust.Trust) { x.Audience = "" }},
		"claims":   {func(x *trust.Trust) { x.Issuer = github }, fromGitHub("*"), fromGitHub("repo:*"), fromGitHub("repo:*:ref:refs/heads/main")},
		"key":      {func(x *trust.Trust) { x.Key = "" }, func(x *trust.Trust) { x.MemberClaim = "email" }, func(x *trust.Trust) { x.Key = "key_none" }},
		"subjects": {func(x *trust.Trust) { x.Subjects = []trust.Pair{{Name: "Job", Value: "sub"}} }},
	} {
		for i, change := range changes {
			if err, _ := errors.AsType[*schema.Error](r.apply(r.put(change))); err == nil || len(err.Fields) != 1 || err.Fields[0].Field != field {
				t.Errorf("%s %d: %v", field, i, err)
			}
		}
	}
}

func TestANewOrEditedTrustWithAKeyNeedsAClaim(t *testing.T) {
	r := newRigAt(t, schema.Version13)
	unclaimed := func(change func(x *trust.Trust)) fsm.Body {
		return r.put(func(x *trust.Trust) {
			x.Claims = nil
			change(x)
		})
	}
	stored := unclaimed(func(*trust.Trust) {})
	r.must(stored, fsm.Upgrade{To: schema.Version14})
	r.must(stored)
	r.accepts(r.issuer.Token(nil))
	for name, change := range map[string]func(x *trust.Trust){
		"new":           func(x *trust.Trust) { x.ID = "another" },
		"edited":        func(x *trust.Trust) { x.Audience = "another" },
		"only aud, iss": func(x *trust.Trust) { x.Claims = trust.Pairs(map[string]string{"aud": "bursar", "iss": "*"}) },
	} {
		if err, _ := errors.AsType[*schema.Error](r.apply(unclaimed(change))); err == nil || len(err.Fields) != 1 || err.Fields[0].Field != "claims" {
			t.Errorf("%s: %v", name, err)
		}
	}
	r.must(r.put(nil))
	r.accepts(r.issuer.Token(nil))
}

// invite invites name@acme.test, with a role at search unless that is empty.
func (r *rig) invite(name, role string, accepts bool) {
	r.t.Helper()
	link := [32]byte{byte(r.index), name[0]}
	c := people.Invite{
		By: people.Cluster, Account: "acme", Member: "mem_" + name, Person: people.Person{ID: "per_" + name, Email: name + "@acme.test"},
		Invitation: people.Invitation{Digest: link, ExpiresAt: schema.Forever},
	}
	if role != "" {
		c.Grants = []people.Grant{{Role: role, Entity: "search"}}
	}
	if r.must(people.Body(c)); accepts {
		r.must(people.Body(people.AcceptInvitation{Invitation: link, SignIn: people.SignIn{Proof: people.Proof{Person: "per_" + name}}}))
	}
}

func byEmail(x *trust.Trust) { x.Key, x.MemberClaim, x.Claims = "", "email", nil }

func TestAMembersTokensShareOneKeyThatStopsWithThem(t *testing.T) {
	r := newRig(t)
	r.must(r.put(byEmail))
	r.invite("eve", people.Ordinary, true)
	r.invite("ida", people.Ordinary, false)
	r.invite("nora", "", true)
	eve := func() string { return r.issuer.Token(claims{"email": "eve@acme.test"}) }
	first, written := r.accepts(eve()), r.index
	if other := r.accepts(r.issuer.Token(claims{"email": "Eve@Acme.test", "sub": "another"})); other.Key != first.Key || other.Owner != "eve@acme.test" {
		t.Errorf("one person acts as %+v and as %+v", first, other)
	}
	r.refuses(r.issuer.Token(claims{"email": "stranger@acme.test"}), "no member's email")
	r.refuses(r.issuer.Token(claims{"email": "eve@acme.test", "email_verified": false}), "not verified")
	r.refuses(r.issuer.Token(claims{"email": "ida@acme.test"}), "is invited")
	r.refuses(r.issuer.Token(claims{"email": "nora@acme.test"}), "no role that allows personal keys")
	if r.index != written {
		t.Errorf("later and refused tokens have written %d entries", r.index-written)
	}

	r.must(people.Body(people.SetStatus{By: people.Cluster, Account: "acme", Member: "mem_eve", Suspended: true}))
	r.refuses(eve(), "is suspended")
	r.must(people.Body(people.SetStatus{By: people.Cluster, Account: "acme", Member: "mem_eve"}))
	before := eve()
	if id := r.accepts(before); id.Key != first.Key {
		t.Errorf("after resuming she has %s, not %s", id.Key, first.Key)
	}
	r.must(access.Body(access.RevokeKey{Account: "acme", ID: first.Key}))
	r.refuses(before, "is revoked")
	r.pass(time.Second)
	if id := r.accepts(eve()); id.Key == first.Key {
		t.Error("a later token acts as the revoked key")
	}
	r.refuses(before, "revoked")
	r.refuses(r.issuer.Token(claims{"email": "eve@acme.test", "iat": nil}), "has no issue time (iat)")
	stolen := eve()
	r.accepts(stolen)
	r.must(people.Body(people.SignOut{By: people.Cluster, Account: "acme", Member: "mem_eve", RevokeKeys: true}))
	r.refuses(stolen, "keys were revoked")
	r.pass(2 * time.Second)
	r.accepts(eve())
	r.must(people.Body(people.RemoveMember{By: people.Cluster, Account: "acme", Member: "mem_eve"}))
	r.refuses(eve(), "was removed")
}

func TestRevokingInAPartEndsTokensOnlyThere(t *testing.T) {
	r := newRig(t)
	spendAt := func(entity string) {
		r.must(r.put(func(x *trust.Trust) {
			byEmail(x)
			x.Entity = entity
		}))
	}
	r.must(fsm.PutEntities{Account: "acme", Items: []schema.Entity{{ID: "shop", Type: "project"}}})
	r.invite("eve", people.Ordinary, true)
	r.invite("pat", people.ProjectAdmin, true)
	grants := []people.Grant{{Role: people.Ordinary, Entity: "search"}, {Role: people.Ordinary, Entity: "shop"}}
	r.must(people.Body(people.SetRoles{By: people.Cluster, Account: "acme", Member: "mem_eve", Grants: grants}))
	earlier := r.issuer.Token(claims{"email": "eve@acme.test"})
	for _, entity := range []string{"shop", "search"} {
		spendAt(entity)
		r.accepts(earlier)
	}

	r.must(people.Body(people.SignOut{By: people.By{ID: "mem_pat"}, Account: "acme", Member: "mem_eve", RevokeKeys: true}))
	r.refuses(earlier, "keys were revoked")
	r.pass(2 * time.Second)
	r.accepts(r.issuer.Token(claims{"email": "eve@acme.test"}))
	spendAt("shop")
	r.accepts(earlier)
}

func TestAProvisionedMemberNeedNotHaveOpenedTheConsole(t *testing.T) {
	r := newRig(t)
	directory := [32]byte{9}
	set := func(active bool) fsm.Body {
		return people.Body(people.ListMember{Digest: directory, Member: "mem_pia", Set: people.ListedSet{Active: &active}})
	}
	r.must(r.put(func(x *trust.Trust) { byEmail(x); x.Entity = "search" }), people.Body(people.PutDirectory{By: people.Cluster, Account: "acme", Digest: directory}),
		people.Body(people.ListMember{
			Digest: directory, Member: "mem_pia", Person: "per_pia", Fresh: true, Set: people.ListedSet{UserName: new("pia@acme.test")},
			Invitation: people.Invitation{Digest: [32]byte{8}, ExpiresAt: schema.Forever},
		}))
	token := r.issuer.Token(claims{"email": "pia@acme.test"})
	r.accepts(token)
	r.must(set(false))
	r.refuses(token, "is suspended")
	r.must(set(true))
	r.accepts(token)
}

func TestAPersonWhoseEmailHasChangedStaysOneMember(t *testing.T) {
	r := newRig(t)
	r.invite("eve", people.Ordinary, false)
	r.invite("max", people.Ordinary, true)
	ends := r.clock().Add(time.Hour).UnixMilli()
	r.must(r.put(byEmail), people.Body(people.PutProvider{By: people.Cluster, Provider: people.Provider{Account: "acme", ID: "sso", Issuer: r.issuer.URL, Domains: []string{"acme.test"}}}),
		people.Body(people.SignInOIDC{
			Account: "acme", Provider: "sso", Identity: people.Identity{Issuer: r.issuer.URL, Subject: "u-17"}, Email: "eve@acme.test",
			Ceremony: people.Ceremony{Digest: [32]byte{1}, EndsAt: ends}, Session: people.Session{Digest: [32]byte{2}, ID: "ses_1", ExpiresAt: ends}, Person: "per_new", Member: "mem_new",
		}))
	first := r.accepts(r.issuer.Token(claims{"sub": "u-17", "email": "eve@acme.test"}))
	for _, email := range []string{"eve.married@acme.test", "max@acme.test"} {
		if id := r.accepts(r.issuer.Token(claims{"sub": "u-17", "email": email})); id.Key != first.Key || id.Owner != "eve@acme.test" {
			t.Errorf("as %s she acts as %+v, not as %+v", email, id, first)
		}
	}
}

func TestAKnownTokenIsRecognisedWithoutAllocating(t *testing.T) {
	r := newRig(t)
	r.must(r.put(func(x *trust.Trust) { x.JWKS = r.issuer.JWKS() }))
	token := []byte(r.issuer.Token(nil))
	r.accepts(string(token))
	if n := testing.AllocsPerRun(100, func() { r.Known(token) }); n != 0 || r.Known(token) == nil {
		t.Errorf("%v allocations for %v", n, r.Known(token))
	}
}

func TestAKnownTokenIsForgottenWithItsMembersRole(t *testing.T) {
	r := newRig(t)
	r.must(r.put(byEmail))
	r.invite("eve", people.Ordinary, true)
	token := r.issuer.Token(claims{"email": "eve@acme.test"})
	id := r.accepts(token)
	r.m.View(func(v *fsm.View) {
		if !access.Of(v).Key("acme", id.Key).ByTrust {
			t.Error("her sign-in key does not say that a trust has placed it")
		}
	})
	if r.accepts(token); r.Known([]byte(token)) == nil {
		t.Fatal("the token is not remembered")
	}
	r.must(people.Body(people.SetRoles{By: people.Cluster, Account: "acme", Member: "mem_eve"}))
	if r.Known([]byte(token)) != nil {
		t.Error("the token is still known")
	}
	r.refuses(token, "no role that allows personal keys")
}

func TestAnUnsafeTrustRaisesAnAlertAndStopsAtVersion13(t *testing.T) {
	r := newRigAt(t, schema.Version5)
	const github = "https://token.actions.githubusercontent.com"
	fromGitHub := func(id, sub string) fsm.Body {
		return r.put(func(x *trust.Trust) {
			x.ID, x.Issuer, x.Claims, x.JWKS = id, github, []trust.Pair{{Name: "sub", Value: sub}}, r.issuer.JWKS()
		})
	}
	r.must(fromGitHub("open", "repo:acme*"), fromGitHub("sound", "repo:acme/*"), fsm.Upgrade{To: schema.Version6})
	alerts, _, err := r.m.ListAlerts("acme", fsm.AlertFilter{Event: schema.EventTrustUnsafe}, 0, 10)
	if err != nil || len(alerts) != 1 || alerts[0].Target != "open" {
		t.Errorf("the alerts are %+v, %v", alerts, err)
	}
	r.must(fromGitHub("open", "repo:acme*"))
	for _, b := range []fsm.Body{fromGitHub("open", "repo:acm*"), fromGitHub("another", "repo:acme*"), fromGitHub("sound", "repo:acme*")} {
		if err := r.apply(b); err == nil || !strings.Contains(err.Error(), "repository_owner_id") {
			t.Errorf("a new unsafe trust: %v", err)
		}
	}
	strangers := r.issuer.Token(claims{"iss": github, "sub": "repo:acme-other/app"})
	r.must(childOf("key_old", ""), fsm.Upgrade{To: schema.Version13})
	r.refuses(strangers, "the trust is unsafe")
	r.wantChildren("after the upgrade")
	if id := r.accepts(r.issuer.Token(claims{"iss": github, "sub": "repo:acme/app"})); id.Trust != "sound" {
		t.Errorf("a token that both trusts match is accepted by %q", id.Trust)
	}
	if err := r.apply(fromGitHub("open", "repo:acme*")); err == nil {
		t.Error("the unsafe trust can be written again")
	}
	r.must(fromGitHub("open", "repo:acme@1/*"))
	r.accepts(r.issuer.Token(claims{"iss": github, "sub": "repo:acme@1/app"}))
}

// childOf returns the command by which a token of a trust makes a child of key_ci. Without a trust, it is that of version 12.
func childOf(id, trustID string) fsm.Body {
	parent := &access.TrustedParent{Account: "acme", Key: "key_ci", Until: schema.Forever, Token: "fingerprint", Trust: trustID}
	return access.Body(access.MakeChild{ID: id, Name: id, Digest: sha256.Sum256([]byte(id)), Trusted: parent})
}

// wantChildren checks which keys below key_ci work.
func (r *rig) wantChildren(when string, want ...string) {
	r.t.Helper()
	var got []string
	r.m.View(func(v *fsm.View) {
		for _, k := range access.Of(v).Children(access.Of(v).Key("acme", "key_ci"), v.Now()) {
			got = append(got, k.ID)
		}
	})
	if !slices.Equal(got, want) {
		r.t.Errorf("%s, the child keys are %q, want %q", when, got, want)
	}
}

func TestChildKeysEndWithTheirTrustAlone(t *testing.T) {
	r := newRig(t)
	below := func(id string, parent [32]byte) fsm.Body {
		return access.Body(access.MakeChild{ID: id, Name: id, Digest: sha256.Sum256([]byte(id)), Parent: parent})
	}
	r.must(r.put(nil), r.put(func(x *trust.Trust) { x.ID = "other" }), childOf("key_a", "ci"), childOf("key_b", "other"))
	r.must(below("key_aa", sha256.Sum256([]byte("key_a"))), below("key_c", [32]byte{1}))
	r.must(r.put(func(x *trust.Trust) { x.Audience = "edited" }))
	r.wantChildren("after an edit", "key_a", "key_aa", "key_b", "key_c")
	r.must(trust.Body(trust.Command{Delete: &trust.Name{Account: "acme", ID: "ci"}}))
	if err := r.apply(childOf("key_late", "ci")); err == nil {
		t.Error("a token that was verified before the deletion makes a child key")
	}
	r.must(r.put(nil))
	r.wantChildren("after the deletion", "key_b", "key_c")
}

func TestATokenWithoutAnAudienceIsForItsClient(t *testing.T) {
	r := newRig(t)
	r.must(r.put(func(*trust.Trust) {}))
	r.accepts(r.issuer.Token(claims{"aud": nil, "client_id": "bursar"}))
	r.refuses(r.issuer.Token(claims{"aud": nil, "client_id": "another"}), "another audience")
	r.refuses(r.issuer.Token(claims{"aud": "another", "client_id": "bursar"}), "another audience")
}

func TestATokenMayHaveAllTheGroupsThatEntraIncludes(t *testing.T) {
	r := newRig(t)
	r.must(r.put(func(*trust.Trust) {}))
	groups := make([]string, 200)
	for i := range groups {
		groups[i] = fmt.Sprintf("%08d-0000-4000-8000-000000000000", i)
	}
	r.accepts(r.issuer.Token(claims{"groups": groups}))
}

func TestAFormerAddressIdentifiesNobody(t *testing.T) {
	for _, version := range []schema.Version{schema.Version9, schema.LatestVersion} {
		r := newRigAt(t, version)
		r.invite("eve", people.Ordinary, true)
		directory := [32]byte{9}
		provider := people.Provider{Account: "acme", ID: "sso", Issuer: r.issuer.URL, Domains: []string{"acme.test"}}
		r.must(r.put(byEmail))
		known := r.issuer.Token(claims{"email": "eve@acme.test"})
		r.accepts(known)
		r.must(
			people.Body(people.PutProvider{By: people.Cluster, Provider: provider}),
			people.Body(people.PutDirectory{By: people.Cluster, Account: "acme", Digest: directory}),
			people.Body(people.ChangeAddress{Person: "per_eve", From: "eve@acme.test", To: "king@acme.test"}),
		)
		r.refuses(known, "former address")
		r.accepts(r.issuer.Token(claims{"email": "King@acme.test"}))

		ends := r.clock().Add(time.Hour).UnixMilli()
		for _, newcomer := range []people.Command{
			people.SignInOIDC{
				Account: "acme", Provider: "sso", Identity: people.Identity{Issuer: r.issuer.URL, Subject: "new"}, Email: "eve@acme.test",
				Ceremony: people.Ceremony{Digest: [32]byte{1}, EndsAt: ends}, Session: people.Session{Digest: [32]byte{2}, ID: "ses_1", ExpiresAt: ends}, Person: "per_new", Member: "mem_new",
			},
			people.ListMember{Digest: directory, Member: "mem_new", Person: "per_new", Fresh: true, Set: people.ListedSet{UserName: new("Eve@acme.test")}},
		} {
			// Entries of version 9 have taken the address for the member, and must still apply so.
			if err := r.apply(people.Body(newcomer)); (err == nil) != (version == schema.Version9) {
				t.Errorf("%T at version %d: %v", newcomer, version, err)
			}
		}
	}
}
