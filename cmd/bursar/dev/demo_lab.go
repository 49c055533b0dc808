package dev

import (
	"context"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
)

// This file has what the tour needs: the demo company's project "lab" with its keys and policies, its providers and
// services, and a customer of the company.

// The ids of the lab and its services.
const (
	demoLab       = "lab"
	demoChatModel = "demo-chat" // of a server that speaks only Chat Completions
	demoChatID    = "chat-only"
	demoToolsID   = "search"
	demoScannerID = "cards"
	demoIssuer    = "https://ci.acme.test"
	demoAudience  = "bursar:" + demoAccount
)

// The names of the tour's keys.
const (
	keyAssistant = "assistant"
	keyStrict    = "strict-trial"
	keyCI        = "ci"
	keyAgent     = "your-agent"
	keyNightly   = "nightly-agent" // `dev` lets a call of its own wait, whose request must not be that of keyAgent
	keyCustomer  = "globex-app"
)

func dailyDollars(limit int64) []client.Budget {
	return []client.Budget{{Capability: "usd", Limit: &limit, Cadence: client.Cadence{Every: "day"}}}
}

func labPolicies() []client.Policy {
	return []client.Policy{
		{ID: "careful-tools", Name: "No cards, no deletions", Guardrails: []string{demoScannerID}, Tools: &client.ToolLists{Block: []string{"*/delete_*"}}},
		{ID: "strict", Name: "Strict limits", Strict: true},
		{ID: "ask-first", Name: "Ask first", WaitForApprovalMS: (30 * time.Minute).Milliseconds()},
	}
}

func labKeys() []client.Key {
	return []client.Key{
		{Name: keyAssistant, Policies: []string{"careful-tools"}},
		{Name: keyStrict, Policies: []string{"strict"}, Budgets: dailyDollars(demoDollar / 100)},
		{Name: keyCI},
		{Name: keyAgent, Policies: []string{"ask-first"}, Budgets: dailyDollars(0)},
		{Name: keyNightly, Policies: []string{"ask-first"}, Budgets: dailyDollars(0)},
	}
}

// demoProvider serves the demo model. It lists no other, so that the providers which the user adds get those.
var demoProvider = client.Provider{ID: "demo", Kind: gateway.KindDemo, Models: []string{demo.Model}}

// buildLab creates the lab with the services at a URL, and returns the secrets of its keys by name.
func (d *demoTenant) buildLab(ctx context.Context, root *client.Admin, services string) (secrets map[string]string, _ error) {
	_, entity := root.PutEntities(ctx, demoAccount, []client.Entity{{ID: demoLab, Type: "project", Name: "Agent lab", Parent: new("acme-inc")}})
	_, builtIn := root.PutProvider(ctx, demoAccount, demoProvider)
	_, translating := root.PutProvider(ctx, demoAccount, client.Provider{
		ID: demoChatID, Kind: gateway.KindOpenAI, BaseURL: services + demoModelsPath, Translate: true, APIs: []string{"chat"},
		Aliases: map[string]string{demoChatModel: demo.Model}, AliasesOnly: true,
	})
	_, tools := root.PutMCPServer(ctx, demoAccount, client.MCPServer{
		ID: demoToolsID, URL: services + demoToolsPath, Prices: map[string]int64{"web_search": demoDollar / 200, "*": 0},
	})
	_, scanner := root.PutGuardrail(ctx, demoAccount, client.Guardrail{ID: demoScannerID, Type: "http", URL: services + demoScannerPath})
	if err := errors.Join(entity, builtIn, translating, tools, scanner); err != nil {
		return nil, err
	}
	for _, p := range labPolicies() {
		if _, err := root.PutPolicy(ctx, demoAccount, p); err != nil {
			return nil, err
		}
	}
	secrets = map[string]string{}
	for _, k := range labKeys() {
		k.Entity = demoLab
		made, err := root.CreateKey(ctx, demoAccount, k)
		if err == nil && k.Name == keyCI {
			_, err = root.PutTrust(ctx, demoAccount, d.trust(made.ID))
		}
		if err != nil {
			return nil, err
		}
		secrets[k.Name] = made.Secret
	}
	return secrets, nil
}

// moveServices follows a change of --base-port. What the user has deleted or pointed elsewhere stays so.
func moveServices(ctx context.Context, root *client.Admin, from, to string) error {
	moved := func(url *string) bool {
		path, ok := strings.CutPrefix(*url, from+"/")
		*url = to + "/" + path
		return ok
	}
	var failures [3]error
	for p, err := range root.Providers(ctx, demoAccount) {
		if err == nil && p.ID == demoChatID && moved(&p.BaseURL) {
			_, failures[0] = root.PutProvider(ctx, demoAccount, p)
		}
	}
	if s, err := root.MCPServer(ctx, demoAccount, demoToolsID); err == nil && moved(&s.URL) {
		_, failures[1] = root.PutMCPServer(ctx, demoAccount, s)
	}
	if g, err := root.Guardrail(ctx, demoAccount, demoScannerID); err == nil && moved(&g.URL) {
		_, failures[2] = root.PutGuardrail(ctx, demoAccount, g)
	}
	return errors.Join(failures[:]...)
}

// issuerKey is the key of the demo's CI system. It follows from the root token, so it needs no file.
func (d *demoTenant) issuerKey() ed25519.PrivateKey {
	seed := sha256.Sum256([]byte(demoIssuer + " " + d.token))
	return ed25519.NewKeyFromSeed(seed[:])
}

func (d *demoTenant) trust(key string) client.Trust {
	public := base64.RawURLEncoding.EncodeToString(d.issuerKey().Public().(ed25519.PublicKey))
	return client.Trust{
		ID: "ci", Issuer: demoIssuer, Audience: demoAudience, Claims: map[string]string{"sub": "repo:acme/*"}, Key: key,
		JWKS: &client.KeySet{Keys: []map[string]any{{"kty": "OKP", "crv": "Ed25519", "kid": "demo", "x": public}}},
	}
}

// jobToken returns a token as the demo's CI system would give a job.
func (d *demoTenant) jobToken() (string, error) {
	const lifetime = 30 * 24 * time.Hour // each start of `dev` makes another
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.EdDSA, Key: jose.JSONWebKey{Key: d.issuerKey(), KeyID: "demo"}}, nil)
	if err != nil {
		return "", err
	}
	return jwt.Signed(signer).Claims(jwt.Claims{
		Issuer: demoIssuer, Subject: "repo:acme/chatbot", Audience: jwt.Audience{demoAudience}, Expiry: jwt.NewNumericDate(time.Now().Add(lifetime)),
	}).Serialize()
}
