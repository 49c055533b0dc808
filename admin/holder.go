package admin

import (
	"bytes"
	"cmp"
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/policy"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
)

// Holders returns what serves the routes below client.HolderPrefix, which gateways hand to the data plane.
// They pass the same guard as the control plane's routes, but only API keys and trusted tokens open them. It also
// serves the paths of OAuth. Of c it uses Cluster, Machine, Reserved, Outside, Tokens, Ready, NodeName and Logger.
func Holders(c Config) func(ctx context.Context, within string, in client.HolderRequest) client.HolderResponse {
	a := &api{
		cluster: c.Cluster, machine: c.Machine, reserved: c.Reserved, node: c.NodeName, log: cmp.Or(c.Logger, slog.Default()),
		mux: http.NewServeMux(), openapi: newDocument(), outside: c.Outside, tokens: c.Tokens, ready: c.Ready,
	}
	a.denied = denials{node: a.node, propose: c.Cluster.Propose, log: a.log}
	describeCadence(a.openapi.Components.Schemas)
	a.holderRoutes()
	a.oauthRoutes(a.mux)
	routes := a.harden(router{a.mux, a.identify})
	return func(ctx context.Context, within string, in client.HolderRequest) client.HolderResponse {
		w := &recorded{header: http.Header{}, status: http.StatusOK}
		r, err := http.NewRequestWithContext(ctx, in.Method, in.Target, bytes.NewReader(in.Body))
		if err != nil {
			notFound("there is nothing at this path").write(w)
		} else if r, err = a.admitHolder(r, within, &in); err != nil {
			problemOf(err).write(w)
		} else {
			r.RemoteAddr = net.JoinHostPort(in.IP, "0")
			r.Header.Set("Authorization", "Bearer "+in.Key)
			r.Header.Set("User-Agent", in.Agent)
			routes.ServeHTTP(w, r)
		}
		return client.HolderResponse{Status: w.status, Header: w.header, Body: w.body.Bytes()}
	}
}

// admitHolder refuses everything but an active API key or a trusted token of an account that the gateway serves,
// from an address that the key's policies allow. It returns the request with what the routes must know.
func (a *api) admitHolder(r *http.Request, within string, in *client.HolderRequest) (_ *http.Request, err error) {
	if isOAuth(r.URL.Path) {
		return r.WithContext(context.WithValue(r.Context(), withinKey{}, within)), nil
	}
	recognise := func(v *fsm.View) (identity, bool) { return apiKey(v, in.Key) }
	if _, isKey := access.KeyDigest([]byte(in.Key)); !isKey && strings.Count(in.Key, ".") == 2 {
		id, err := a.identifyToken(r.Context(), in.Key, within)
		if err != nil {
			return nil, err
		}
		if id.Code != client.CodeOK {
			return nil, newProblem(http.StatusUnauthorized, codeUnauthed, "this token is refused: %s", id.Detail)
		}
		token := newVerifiedToken(in.Key, id)
		r, recognise = r.WithContext(context.WithValue(r.Context(), trustedKey{}, token)), func(v *fsm.View) (identity, bool) { return trustedToken(v, token) }
	}
	var policies []*access.Policy
	a.machine.View(func(v *fsm.View) {
		who, ok := recognise(v)
		if !ok || within != "" && within != who.key.Account {
			err = newProblem(http.StatusUnauthorized, codeUnauthed, "send an active API key, as Authorization: Bearer bk_…; this one is missing, unknown, expired, disabled or revoked")
			return
		}
		for p := range access.Of(v).Enforced(v, who.key.Account, who.key.ID) {
			policies = append(policies, p)
		}
	})
	ip, _ := netip.ParseAddr(in.IP) // the zero address passes no list of allowed ones
	facts := policy.Facts{IP: ip.Unmap().WithZone("")}
	for _, p := range policies {
		if verdict := policy.Compile(&access.Policy{IPs: p.IPs}).Judge(&facts); verdict != policy.Passes {
			return nil, forbidden("policy %q refuses this key: %s", p.ID, verdict.Detail(&facts))
		}
	}
	return r, err
}

// recorded keeps a response in memory.
type recorded struct {
	header http.Header
	status int
	body   bytes.Buffer
}

func (w *recorded) Header() http.Header         { return w.header }
func (w *recorded) WriteHeader(status int)      { w.status = status }
func (w *recorded) Write(b []byte) (int, error) { return w.body.Write(b) }

func (a *api) holderRoutes() {
	at := func(method, path, id string) route {
		return route{method: method, path: client.HolderPrefix + path, id: id, reach: ofAny, needs: anyMember, keys: true}
	}
	handle(a, at(http.MethodGet, "balance", "get-balance"), a.keyBalance)
	handle(a, at(http.MethodGet, "requests", "list-pending-requests"), a.pendingRequests)
	handle(a, at(http.MethodPost, "keys", "create-key"), a.createChild)
	handle(a, at(http.MethodGet, "keys", "list-keys"), a.listChildKeys)
	handle(a, at(http.MethodGet, "keys/{id}", "get-key"), a.getChild)
	handle(a, at(http.MethodDelete, "keys/{id}", "revoke-key"), a.revokeChild)
}

// items is a list that has no pages.
type items[T any] struct {
	Items []T `json:"items"`
}

func (a *api) keyBalance(ctx context.Context, _ *nothing) (*answer[items[client.Allowance]], error) {
	key := whoAsks(ctx).key
	index, lists, err := a.allowances(ctx, func(v *fsm.View) [][]held { return [][]held{heldByKey(v, key)} })
	if err != nil {
		return nil, err
	}
	return &answer[items[client.Allowance]]{Index: index, Body: items[client.Allowance]{lists[0]}}, nil
}

type createChildInput struct {
	Body struct {
		Name    string          `json:"name,omitempty"`
		Budgets []client.Budget `json:"budgets,omitempty"`
		TTL     int64           `json:"ttl_ms,omitempty"`
	}
}

func (a *api) createChild(ctx context.Context, in *createChildInput) (*answer[client.ChildKey], error) {
	who := whoAsks(ctx)
	var trusted *access.TrustedParent
	if t := who.trusted; t != nil {
		if len(t.Subjects) > 0 {
			return nil, forbidden("this token sets subjects, whose budgets a child key would escape; make calls with the token itself")
		}
		trusted = &access.TrustedParent{Account: t.Account, Key: t.Key, Until: t.ExpiresAt.UnixMilli()}
		if a.machine.Version() >= fsm.Version6 {
			trusted.Token = t.fingerprint
		}
	}
	if err := a.children.take(who.key, time.Now()); err != nil {
		return nil, err
	}
	*who.judged = true // the command judges the key
	secret, digest := newSecret()
	id := access.IDPrefix + ulid.Make().String()
	if err := a.propose(ctx, access.Body(access.MakeChild{
		Parent: who.digest, ID: id, Name: cmp.Or(in.Body.Name, "child key"), Digest: digest, Hint: access.Hint(secret),
		TTLMS: in.Body.TTL, Budgets: domainBudgets(in.Body.Budgets), Seed: newSeed(), Trusted: trusted,
	})); err != nil {
		return nil, err
	}
	out, _, err := a.readChild(&who, id)
	if err != nil {
		return nil, err
	}
	out.Body.Secret = secret
	return out, nil
}

func (a *api) listChildKeys(ctx context.Context, _ *nothing) (*answer[items[client.ChildKey]], error) {
	out := answer[items[client.ChildKey]]{Body: items[client.ChildKey]{[]client.ChildKey{}}}
	a.machine.View(func(v *fsm.View) {
		out.Index = v.Index()
		who := whoAsks(ctx)
		for _, k := range access.Of(v).Children(who.key, now()) {
			if who.manages(v, k) {
				out.Body.Items = append(out.Body.Items, wireChild(v, k))
			}
		}
	})
	return &out, nil
}

type childInput struct {
	ID string `path:"id"`
}

func (a *api) getChild(ctx context.Context, in *childInput) (*answer[client.ChildKey], error) {
	out, child, err := a.readChild(new(whoAsks(ctx)), in.ID)
	if err != nil {
		return nil, err
	}
	_, lists, err := a.allowances(ctx, func(v *fsm.View) [][]held { return [][]held{heldOfKey(v, child, client.OfKey)} })
	if err != nil {
		return nil, err
	}
	out.Body.Balance = lists[0]
	return out, nil
}

func (a *api) revokeChild(ctx context.Context, in *childInput) (*done, error) {
	who := whoAsks(ctx)
	_, child, err := a.readChild(&who, in.ID)
	if err != nil {
		return nil, err
	}
	if child.RevokedAt != 0 { // a repetition takes an entry of the log, too, because it waits for every node
		if err := a.children.take(who.key, time.Now()); err != nil {
			return nil, err
		}
	}
	if child.Login != "" {
		return nil, forbidden("this key is a login's; its member can end the login")
	}
	*who.judged = true
	return a.revokeKey(ctx, &keyInput{Account: who.key.Account, ID: in.ID})
}

// manages reports whether a holder may see and revoke a key: one below their own. Many tokens act as one key, so a
// token has only the children that it has made, and theirs.
func (i *identity) manages(v *fsm.View, k *access.Key) bool {
	if i.trusted == nil || v.Version() < fsm.Version6 { // until then a child does not say who has made it
		return access.Of(v).Descends(k, i.key.ID)
	}
	for at := range access.Of(v).Lineage(k) {
		if at.Parent == i.key.ID {
			return at.ByToken == i.trusted.fingerprint
		}
	}
	return false
}

// readChild returns a key that a holder manages.
func (a *api) readChild(who *identity, id string) (out *answer[client.ChildKey], child *access.Key, err error) {
	a.machine.View(func(v *fsm.View) {
		if child = access.Of(v).Key(who.key.Account, id); child == nil || !who.manages(v, child) {
			err = notFound("this key has no child key with that id; GET %skeys lists them", client.HolderPrefix)
			return
		}
		out = &answer[client.ChildKey]{Index: v.Index(), Body: wireChild(v, child)}
	})
	return out, child, err
}

func wireChild(v *fsm.View, k *access.Key) client.ChildKey {
	x := client.ChildKey{
		ID: k.ID, Name: k.Name, Parent: k.Parent, Hint: k.Hint, Status: string(access.Of(v).Standing(k, now())),
		ExpiresAt: momentOrNull(k.ExpiresAt), CreatedAt: momentOrNull(k.CreatedAt),
	}
	for _, b := range v.Assignments(k.Account, k.ID) {
		x.Budgets = append(x.Budgets, wireBudget(b))
	}
	return x
}
