package gateway

import (
	"strings"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Limits, of one account or of the whole cluster's own.
const (
	MaxProviders = 100
	MaxSinks     = 20
)

// Command changes one provider, sink, MCP server or guardrail, or the settings of an account, adds responses, or reports a key.
// Exactly one field is set, apart from WithBudgets and MCPReach.
type Command struct {
	PutProvider    *Provider  `msgpack:"pp,omitempty"` // without Sealed it keeps its credential, and without SealedHeaders its headers, if the server stays
	DeleteProvider *Name      `msgpack:"dp,omitempty"`
	PutSink        *Sink      `msgpack:"ps,omitempty"` // without Sealed it keeps the headers that it has, if the server stays
	DeleteSink     *Name      `msgpack:"ds,omitempty"`
	PutResponses   []Response `msgpack:"pr,omitempty"`
	PutSettings    *Settings  `msgpack:"st,omitempty"`
	Expose         *Exposure  `msgpack:"ex,omitempty"`

	WithBudgets bool `msgpack:"wb,omitempty"` // DeleteProvider also deletes the budgets at the provider

	// Without Sealed or SealedHeaders, a put keeps those that are stored, if the URL stays.
	PutMCPServer    *MCPServer `msgpack:"pm,omitempty"`
	DeleteMCPServer *Name      `msgpack:"dm,omitempty"`
	PutGuardrail    *Guardrail `msgpack:"pg,omitempty"`
	DeleteGuardrail *Name      `msgpack:"dg,omitempty"`

	// MCPReach says who may use the server of PutMCPServer. Nil keeps what is stored.
	MCPReach *MCPReach `msgpack:"mr,omitempty"`
}

// Needs implements schema.Versioned.
func (c Command) Needs() schema.Version {
	if c.MCPReach != nil {
		return schema.Version14
	}
	return 0
}

// Name names a provider, a sink, an MCP server or a guardrail.
type Name struct {
	Account string `msgpack:"a"`
	ID      string `msgpack:"i"`
}

// Body returns a command as the log has it.
func Body(c Command) fsm.Body { return fsm.EncodeModule(ID, c) }

// DecodeCommand implements fsm.CommandDecoder.
func (*State) DecodeCommand(data []byte) (any, *schema.Error) { return fsm.DecodeAs[Command](data) }

// Plan implements fsm.Module.
func (s *State) Plan(v fsm.ModuleView, command []byte) (fsm.Plan, *schema.Error) {
	var c Command
	if err := fsm.DecodeModule(command, &c); err != nil {
		return fsm.Plan{}, err
	}
	switch {
	case c.PutProvider != nil:
		p := c.PutProvider
		return plan(v, s.providers, place{p.Account, p.ID}, MaxProviders, func(old *Provider, f *schema.Faults) {
			p.CreatedAt, p.UpdatedAt = v.Now(), v.Now()
			if old == nil {
				return
			}
			p.CreatedAt = old.CreatedAt
			p.keepSecrets(old, f)
		}, p, s, rowProvider, "provider")
	case c.PutSink != nil:
		return s.putSink(v, c.PutSink)
	case c.PutMCPServer != nil:
		return s.putMCPServer(v, c.PutMCPServer, c.MCPReach)
	case c.DeleteMCPServer != nil:
		return s.deleteMCPServer(c.DeleteMCPServer)
	case c.PutGuardrail != nil:
		return s.putGuardrail(v, c.PutGuardrail)
	case c.DeleteGuardrail != nil:
		return s.deleteGuardrail(v, c.DeleteGuardrail)
	case c.PutSettings != nil:
		return s.planSettings(v, *c.PutSettings)
	case c.PutResponses != nil:
		return s.planResponses(v, c.PutResponses)
	case c.Expose != nil:
		return s.expose(v, c.Expose)
	case c.DeleteProvider != nil:
		return s.deleteProvider(c.DeleteProvider, c.WithBudgets)
	case c.DeleteSink != nil:
		return remove(s.sinks, place{c.DeleteSink.Account, c.DeleteSink.ID}, s, rowSink, "sink")
	}
	return fsm.Plan{}, &schema.Error{Code: schema.CodeCorrupt, Message: "the command is empty"}
}

func (s *State) deleteProvider(n *Name, withBudgets bool) (fsm.Plan, *schema.Error) {
	p, err := remove(s.providers, place{n.Account, n.ID}, s, rowProvider, "provider")
	if err != nil || !withBudgets {
		return p, err
	}
	hasNamesake := func(account string) bool { return s.Provider(account, n.ID) != nil || s.Provider("", n.ID) != nil }
	return fsm.Plan{Do: func(t *fsm.Txn) {
		p.Do(t)
		t.DeleteProviderBudgets(n.Account, n.ID, hasNamesake)
	}}, nil
}

func (s *State) putSink(v fsm.ModuleView, k *Sink) (fsm.Plan, *schema.Error) {
	stored := s.Sink(k.Account, k.ID)
	// At a hosted service, the headers say whose project gets the records.
	keepsReceiver := stored != nil && stored.URL == k.URL && k.Sealed == nil
	p, err := plan(v, s.sinks, place{k.Account, k.ID}, MaxSinks, func(old *Sink, f *schema.Faults) {
		k.CreatedAt, k.UpdatedAt = v.Now(), v.Now()
		if old == nil {
			return
		}
		k.CreatedAt = old.CreatedAt
		if k.Sealed == nil {
			if len(old.Headers) > 0 && old.Moved(k.URL) {
				f.Add("headers", "You changed the server, so the saved headers cannot be reused. They may contain secrets. Enter them again, or clear them.")
			}
			k.Sealed, k.Headers = old.Sealed, old.Headers
		}
	}, k, s, rowSink, "sink")
	if err != nil || v.Old(replay.AlertsOutliveAccess) {
		return p, err
	}
	return fsm.Plan{Do: func(t *fsm.Txn) {
		k.By = t.Author()
		if keepsReceiver {
			k.By = stored.By
		}
		p.Do(t)
	}}, nil
}

// keepSecrets takes over the secrets that p leaves out. They never follow a provider to another server.
func (p *Provider) keepSecrets(old *Provider, f *schema.Faults) {
	moved := old.Moved(p.Kind, p.BaseURL, p.Project)
	if p.Sealed == nil && len(old.Sealed) > 0 {
		if moved {
			f.Add("credential", "You changed the provider's server or kind, so the saved credential cannot be reused. Enter it again. If the provider no longer needs a credential, delete the provider and add it again.")
		}
		p.Sealed = old.Sealed
	}
	if p.SealedHeaders == nil && len(old.Headers) > 0 {
		if moved {
			f.Add("headers", "You changed the provider's server or kind, so the saved headers cannot be reused. They may contain secrets. Enter them again, or clear them.")
		}
		p.SealedHeaders, p.Headers = old.SealedHeaders, old.Headers
	}
}

// Moved reports whether these settings mean another server than p's, which must not get its secrets.
func (p *Provider) Moved(kind, baseURL, project string) bool {
	return kind != p.Kind || server(baseURL) != server(p.BaseURL) ||
		kind == "azure" && baseURL == "" && project != p.Project // it names the host
}

// documented is what the audit trail keeps of a provider or a sink.
type documented interface{ document() any }

// server returns the scheme, host and port of a URL, which is all before its path.
func server(url string) string {
	scheme, rest, _ := strings.Cut(url, "://")
	host, _, _ := strings.Cut(rest, "/")
	return strings.ToLower(scheme + "://" + host)
}

// plan stores a new or changed item. carry takes over what stays of the old one, and says what may not.
func plan[T any](
	v fsm.ModuleView, all map[place]*T, at place, most int, carry func(old *T, f *schema.Faults), item *T, s *State, row, what string,
) (fsm.Plan, *schema.Error) {
	var f schema.Faults
	f.ID("id", noun(what)+"'s ID", at.id)
	if err := f.Err(); err != nil {
		return fsm.Plan{}, err
	}
	if at.account != "" && v.Account(at.account) == nil {
		return fsm.Plan{}, schema.Refusal(schema.CodeNotFound, "There is no account %[1]q.", at.account)
	}
	old := all[at]
	if n := len(sorted(all, at.account, func(*T) string { return "" })); old == nil && n >= most {
		err := schema.Refusal(schema.CodeConflict,
			"There are already %[3]d %[2]ss, which is the limit. Delete one first.", what, noun(what), most)
		return fsm.Plan{}, err.WithNumbers(map[string]int64{"limit": int64(most)})
	}
	carry(old, &f)
	if err := f.Err(); err != nil {
		return fsm.Plan{}, err
	}
	return fsm.Plan{Do: func(t *fsm.Txn) {
		all[at] = item
		s.changes++
		t.Put(at.row(row), item)
		t.Audit(what+".put", at.account, at.id, documentOf(old), documentOf(item))
	}}, nil
}

func remove[T any](all map[place]*T, at place, s *State, row, what string) (fsm.Plan, *schema.Error) {
	old := all[at]
	if old == nil {
		return fsm.Plan{}, schema.Refusal(schema.CodeNotFound, "There is no %[3]s %[2]q.", what, at.id, noun(what))
	}
	return fsm.Plan{Do: func(t *fsm.Txn) {
		delete(all, at)
		s.changes++
		t.Delete(at.row(row))
		t.Audit(what+".delete", at.account, at.id, documentOf(old), nil)
	}}, nil
}

// noun returns the words for a kind of item, given its name in audit entries.
func noun(what string) string {
	return strings.NewReplacer("mcp_", "MCP ", "sink", "log export").Replace(what)
}

// documentOf returns an item as the audit trail has it: without its secrets. nil: there is none.
func documentOf[T any](item *T) any {
	if item == nil {
		return nil
	}
	return any(item).(documented).document()
}

func (p *Provider) document() any {
	d := map[string]any{
		"id": p.ID, "kind": p.Kind, "base_url": p.BaseURL, "credential_set": len(p.Sealed) > 0, "models": p.Models, "aliases": p.Aliases,
		"priority": p.Priority, "on_hangup": p.OnHangup,
	}
	set := func(name string, value any, size int) {
		if size > 0 { // a provider without them is audited as at cluster version 1
			d[name] = value
		}
	}
	set("price_prefix", p.PricePrefix, len(p.PricePrefix))
	set("price_as", p.PriceAs, len(p.PriceAs))
	set("price_factor", p.PriceFactor, len(p.PriceFactor))
	set("headers", p.Headers, len(p.Headers))
	set("first_byte_timeout_ms", p.FirstByteTimeoutMS, int(p.FirstByteTimeoutMS))
	set("weight", p.Weight, int(p.Weight))
	set("region", p.Region, len(p.Region))
	set("project", p.Project, len(p.Project))
	set("apis", p.APIs, len(p.APIs))
	set("gpt_api", p.GPTAPI, len(p.GPTAPI))
	set("quirks", p.Quirks, len(p.Quirks))
	set("websockets", p.WebSockets, len(p.WebSockets))
	set("preset", p.Preset, len(p.Preset))
	if p.StandInPrices {
		d["stand_in_prices"] = true
	}
	if p.OwnPrices {
		d["own_prices"] = true
	}
	if p.Translate {
		d["translate"] = true
	}
	if p.AliasesOnly {
		d["aliases_only"] = true
	}
	return d
}

func (k *Sink) document() any {
	d := map[string]any{
		"id": k.ID, "type": k.Type, "url": schema.SecretURL{URL: k.URL}, "headers": k.Headers,
		"entity": k.Entity, "sample": float64(k.Sample) / 1e6, "privacy": !k.Content,
	}
	if k.Protobuf {
		d["encoding"] = k.Encoding()
	}
	return d
}

// Encoding returns an OTLP sink's encoding as the API names it, and "" for another sink.
func (k *Sink) Encoding() string {
	switch {
	case k.Type != "otlp":
		return ""
	case k.Protobuf:
		return "protobuf"
	}
	return "json"
}

// Moved reports whether a URL is of another server than the sink's, which must not get the stored headers.
func (k *Sink) Moved(url string) bool { return server(url) != server(k.URL) }
