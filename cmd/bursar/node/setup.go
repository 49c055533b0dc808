package node

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/export"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/enforcer/wire/togateway"
	stored "github.com/bursar-dev/bursar/fsm/gateway"
	"github.com/bursar-dev/bursar/internal/vault"
)

// setup has the providers and sinks that the cluster keeps for an account. Their secrets are decrypted,
// and in memory only.
type setup struct {
	providers  []gateway.Provider
	sinks      []export.Sink
	mcpServers []gateway.MCPServer
	guardrails []client.Guardrail
	refusal    error // of the account's calls, in a drill, or if something could not be decrypted
}

// errDrillCall refuses all that a drill's gateway is asked. With the real credentials, it would spend money that no real
// ledger has, run tools, and delete the files and cancel the batches of the cluster that it copies.
var errDrillCall = errors.Join(client.ErrUnavailable, &client.Problem{Reason: "drill", Detail: "this cluster is a test copy (restored with --drill), so it does not send calls to providers or MCP servers"})

// openSetup decrypts a setup. What cannot be decrypted is left out, and the error names it. A secret that a restore has
// discarded is no error: its holder is marked, and the gateway refuses only the calls that need it.
func openSetup(account string, sealed nodeapi.Setup, open func(secret []byte, account, field string) (string, error)) (s setup, failed error) {
	if sealed.Drill {
		return setup{refusal: errDrillCall}, nil
	}
	fail := func(what string, err error) { failed = errors.Join(failed, fmt.Errorf("%s: %w", what, err)) }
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
		discarded := errors.Is(err, vault.ErrDiscarded)
		if err != nil && !discarded {
			fail("provider "+p.ID, err)
			continue
		}
		x := togateway.Provider(p.Account, p.Provider)
		x.Credential, x.Headers, x.Discarded = credential, headers, discarded
		s.providers = append(s.providers, x)
	}
	for _, k := range sealed.Sinks {
		headers, err := openHeaders(k.Sealed, account, stored.HeadersField(k.ID))
		if errors.Is(err, vault.ErrDiscarded) { // as when its receiver is down, calls go on
			continue
		}
		if err != nil {
			fail("sink "+k.ID, err)
		} else if *k.Sample > 0 { // the gateway takes 0 for all
			s.sinks = append(s.sinks, export.Sink{
				ID: k.ID, Account: account, Type: k.Type, URL: k.URL, Headers: headers, Entity: *k.Entity, Sample: *k.Sample, Content: !*k.Privacy,
				Encoding: k.Encoding,
			})
		}
	}
	for _, m := range sealed.MCPServers {
		var err error
		if m.Credential, err = open(m.Sealed, m.Account, stored.MCPCredentialField(m.ID)); err == nil {
			m.Headers, err = openHeaders(m.SealedHeaders, m.Account, stored.MCPHeadersField(m.ID))
		}
		discarded := errors.Is(err, vault.ErrDiscarded)
		if err != nil && !discarded {
			fail("MCP server "+m.ID, err)
			continue
		}
		s.mcpServers = append(s.mcpServers, gateway.MCPServer{MCPServer: m.MCPServer, Own: m.Account != "", SessionKey: m.SessionKey, Discarded: discarded})
	}
	for _, g := range sealed.Guardrails {
		var err error
		if g.Credential, err = open(g.Sealed, account, stored.GuardrailCredentialField(g.ID)); err == nil {
			g.Headers, err = openHeaders(g.SealedHeaders, account, stored.GuardrailHeadersField(g.ID))
		}
		g.Discarded = errors.Is(err, vault.ErrDiscarded)
		if err != nil && !g.Discarded {
			fail("guardrail "+g.ID, err)
			continue
		}
		s.guardrails = append(s.guardrails, g.Guardrail)
	}
	if failed != nil {
		s.refusal = client.ErrUnavailable
	}
	return s, failed
}

// providersAnd returns the setup's providers, and after them those of the command line that they do not replace.
func (s setup) providersAnd(also gateway.Providers, account string) []gateway.Provider {
	if also == nil {
		return s.providers
	}
	all := slices.Concat(s.providers, also.Providers(account))
	return slices.DeleteFunc(all, func(p gateway.Provider) bool { return p.IsReplacedAmong(s.providers) })
}

// sinksAnd returns the setup's sinks, and after them those of the command line.
func (s setup) sinksAnd(also gateway.Providers, account string) []export.Sink {
	if more, ok := also.(gateway.Sinks); ok {
		return slices.Concat(s.sinks, more.Sinks(account))
	}
	return s.sinks
}
