package ctl

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/gateway"
	"github.com/bursar-dev/bursar/fsm"
	fsmgateway "github.com/bursar-dev/bursar/fsm/gateway"
	"github.com/bursar-dev/bursar/internal/input"
)

// serviceEntries are what an account and the cluster both can have. A secret that begins with $ is read from the
// environment, and one that is left out stays as it is stored.
type serviceEntries struct {
	Providers   []client.Provider   `json:"providers"`
	MCPServers  []client.MCPServer  `json:"mcp_servers"`
	CostReports []client.CostReport `json:"cost_reports"`
}

// apply writes the services of an account; account "": those of the cluster.
func (e *serviceEntries) apply(ctx context.Context, s *Conn, account string, done *applied) error {
	for _, p := range e.Providers {
		err := completeProvider(&p)
		if err == nil {
			_, err = s.PutProvider(ctx, account, p)
		}
		if err != nil {
			return fmt.Errorf("provider %s: %w", p.ID, err)
		}
		done.Providers++
	}
	for _, m := range e.MCPServers {
		err := secretsFromEnvironment(&m.Credential, &m.Headers)
		if err == nil {
			_, err = s.PutMCPServer(ctx, account, m)
		}
		if err != nil {
			return fmt.Errorf("MCP server %s: %w", m.ID, err)
		}
		done.MCPServers++
	}
	for _, r := range e.CostReports {
		var err error
		if r.AdminKey, err = input.FromEnvironment(r.AdminKey); err == nil {
			_, err = s.PutCostReport(ctx, account, r)
		}
		if err != nil {
			return fmt.Errorf("cost report %s: %w", r.ID, err)
		}
		done.CostReports++
	}
	return nil
}

func applyGuardrails(ctx context.Context, s *Conn, account string, all []client.Guardrail, done *applied) error {
	for _, g := range all {
		err := secretsFromEnvironment(&g.Credential, &g.Headers)
		if err == nil {
			_, err = s.PutGuardrail(ctx, account, g)
		}
		if err != nil {
			return fmt.Errorf("guardrail %s: %w", g.ID, err)
		}
		done.Guardrails++
	}
	return nil
}

// completeProvider gives a file's provider its secrets, and the settings of its preset.
func completeProvider(p *client.Provider) error {
	if p.ID == "" {
		return UsageError{errors.New("a provider needs an id")}
	}
	if err := secretsFromEnvironment(&p.Credential, &p.Headers); err != nil {
		return err
	}
	if err := fillFromPreset(p); err != nil {
		return UsageError{fmt.Errorf("preset: %w", err)}
	}
	return nil
}

// secretsFromEnvironment reads the secrets that begin with $. The headers become a copy.
func secretsFromEnvironment(credential *string, headers *map[string]string) (err error) {
	if *credential, err = input.FromEnvironment(*credential); err != nil {
		return UsageError{fmt.Errorf("credential: %w", err)}
	}
	if *headers, err = headersFromEnvironment(maps.Clone(*headers)); err != nil {
		return UsageError{fmt.Errorf("headers: %w", err)}
	}
	return nil
}

// headersFromEnvironment replaces the values of headers in place.
func headersFromEnvironment(headers map[string]string) (_ map[string]string, err error) {
	for name, value := range headers {
		if headers[name], err = input.FromEnvironment(value); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	return headers, nil
}

func (c *fileCheck) services(in string, e *serviceEntries) {
	for _, x := range e.Providers {
		if err := completeProvider(&x); err != nil {
			c.add(in+"provider "+x.ID, err)
			continue
		}
		c.add(in+"providers", (&gateway.Provider{
			ID: x.ID, Kind: x.Kind, BaseURL: x.BaseURL, Credential: x.Credential, Models: x.Models, Aliases: x.Aliases, AliasesOnly: x.AliasesOnly,
			OnHangup: x.OnHangup, Headers: x.Headers, PricePrefix: x.PricePrefix, PriceAs: x.PriceAs, PriceFactor: x.PriceFactor,
			Weight: x.Weight, Region: x.Region, Project: x.Project, FirstByteTimeoutMS: x.FirstByteTimeoutMS, Translate: x.Translate, APIs: x.APIs, Quirks: x.Quirks, WebSockets: x.WebSockets, Own: in != "",
			Preset: x.Preset, StandInPrices: x.StandInPrices,
		}).Validate())
	}
	for _, m := range e.MCPServers {
		where := in + "MCP server " + m.ID
		form := fsmgateway.MCPServer{Service: fsmgateway.Service{ID: m.ID, URL: m.URL, TimeoutMS: m.TimeoutMS}, Prices: fsmgateway.ToolPrices(m.Prices)}
		c.fields(where, func(f *fsm.Faults) { f.ID("id", m.ID); form.Check(f) })
		c.add(where, secretsFromEnvironment(&m.Credential, &m.Headers))
	}
	for _, r := range e.CostReports {
		where := in + "cost report " + r.ID
		c.fields(where, func(f *fsm.Faults) { f.ID("id", r.ID) })
		_, err := input.FromEnvironment(r.AdminKey)
		c.add(where+": admin_key", err)
	}
}

func (c *fileCheck) guardrails(in string, all []client.Guardrail, known *references) {
	for _, g := range all {
		where := in + "guardrail " + g.ID
		known.declared[g.ID] = true
		form := fsmgateway.Guardrail{
			Service: fsmgateway.Service{URL: g.URL, TimeoutMS: g.TimeoutMS},
			Type:    g.Type, Scan: g.Scan, Mode: g.Mode, Region: g.Region, GuardrailID: g.GuardrailID, GuardrailVersion: g.GuardrailVersion, Providers: g.Providers,
		}
		c.fields(where, func(f *fsm.Faults) { f.ID("id", g.ID); form.Check(f) })
		c.add(where, secretsFromEnvironment(&g.Credential, &g.Headers))
	}
}
