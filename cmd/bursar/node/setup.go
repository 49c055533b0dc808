package node

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/gateway"
	stored "github.com/bursar-dev/bursar/fsm/gateway"
	"github.com/bursar-dev/bursar/internal/vault"
)

// setup has the providers and sinks that the cluster keeps for an account. Their secrets are decrypted,
// and in memory only.
type setup struct {
	providers  []gateway.Provider
	sinks      []gateway.Sink
	mcpServers []gateway.MCPServer
	guardrails []client.Guardrail
	drill      bool
	refusal    error // of the account's calls, if something could not be decrypted
}

// openSetup decrypts a setup. What cannot be decrypted is left out, and the error names it.
func openSetup(account string, sealed client.GatewaySetup, open func(secret []byte, account, field string) (string, error)) (s setup, failed error) {
	var discarded []string
	fail := func(what string, err error) {
		failed = errors.Join(failed, fmt.Errorf("%s: %w", what, err))
		if errors.Is(err, vault.ErrDiscarded) {
			discarded = append(discarded, what)
		}
	}
	openHeaders := func(secret []byte, account, field string) (map[string]string, error) {
		headers := map[string]string{}
		text, err := open(secret, account, field)
		if err == nil && text != "" {
			err = json.Unmarshal([]byte(text), &headers)
		}
		return headers, err
	}
	for _, p := range sealed.Providers {
		credential, err := open(p.Sealed, p.Account, stored.CredentialField(p.ID))
		var headers map[string]string
		if err == nil && len(p.SealedHeaders) > 0 {
			headers, err = openHeaders(p.SealedHeaders, p.Account, stored.ProviderHeadersField(p.ID))
		}
		if err != nil {
			fail("provider "+p.ID, err)
			continue
		}
		s.providers = append(s.providers, gateway.Provider{
			ID: p.ID, Kind: p.Kind, BaseURL: p.BaseURL, Credential: credential, Models: p.Models, Aliases: p.Aliases,
			Priority: p.Priority, OnHangup: p.OnHangup, Own: p.Account != "",
			Headers: headers, PricePrefix: p.PricePrefix, PriceAs: p.PriceAs, PriceFactor: p.PriceFactor,
			Weight: p.Weight, Region: p.Region, Project: p.Project, AliasesOnly: p.AliasesOnly,
			FirstByteTimeoutMS: p.FirstByteTimeoutMS, Translate: p.Translate, APIs: p.APIs, Quirks: p.Quirks, WebSockets: p.WebSockets,
		})
	}
	for _, k := range sealed.Sinks {
		headers, err := openHeaders(k.Sealed, account, stored.HeadersField(k.ID))
		if err != nil {
			fail("sink "+k.ID, err)
		} else if *k.Sample > 0 { // the gateway takes 0 for all
			s.sinks = append(s.sinks, gateway.Sink{
				ID: k.ID, Account: account, Type: k.Type, URL: k.URL, Headers: headers, Entity: *k.Entity, Sample: *k.Sample, Content: !*k.Privacy,
			})
		}
	}
	for _, m := range sealed.MCPServers {
		var err error
		if m.Credential, err = open(m.Sealed, m.Account, stored.MCPCredentialField(m.ID)); err == nil {
			m.Headers, err = openHeaders(m.SealedHeaders, m.Account, stored.MCPHeadersField(m.ID))
		}
		if err != nil {
			fail("MCP server "+m.ID, err)
			continue
		}
		s.mcpServers = append(s.mcpServers, gateway.MCPServer{MCPServer: m.MCPServer, Own: m.Account != "", SessionKey: m.SessionKey})
	}
	for _, g := range sealed.Guardrails {
		var err error
		if g.Credential, err = open(g.Sealed, account, stored.GuardrailCredentialField(g.ID)); err == nil {
			g.Headers, err = openHeaders(g.SealedHeaders, account, stored.GuardrailHeadersField(g.ID))
		}
		if err != nil {
			fail("guardrail "+g.ID, err)
			continue
		}
		s.guardrails = append(s.guardrails, g.Guardrail)
	}
	s.drill = sealed.Drill
	switch {
	case len(discarded) > 0:
		detail := "a restore has discarded the secrets of " + strings.Join(discarded, ", ") + ", which an administrator must enter again"
		s.refusal = errors.Join(client.ErrUnavailable, &client.Problem{Reason: "secret_discarded", Detail: detail})
	case failed != nil:
		s.refusal = client.ErrUnavailable
	}
	return s, failed
}

// providersAnd returns the setup's providers, and after them those of the command line.
func (s setup) providersAnd(also gateway.Providers, account string) []gateway.Provider {
	if also == nil {
		return s.providers
	}
	return slices.Concat(s.providers, also.Providers(account))
}

// sinksAnd returns the setup's sinks, and after them those of the command line.
func (s setup) sinksAnd(also gateway.Providers, account string) []gateway.Sink {
	if more, ok := also.(gateway.Sinks); ok && !s.drill {
		return slices.Concat(s.sinks, more.Sinks(account))
	}
	return s.sinks
}
