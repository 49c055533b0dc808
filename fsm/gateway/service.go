package gateway

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/modelname"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// Limits of MCP servers and guardrails. The counts are those of one account, or of the whole cluster's own.
const (
	MaxMCPServers    = 100
	MaxGuardrails    = 32
	MaxToolPrices    = 1_000 // of one server
	MaxToolNameBytes = 128
	MaxServerIDBytes = 64 // so that mcp/SERVER/TOOL is a valid name in the ledger
	maxURLBytes      = 2 << 10
	maxParamsBytes   = 4 << 10
)

// Service has what MCP servers and guardrails have in common: an address that gateways call, and the secrets
// that they send there.
type Service struct {
	Account       string   `msgpack:"a"` // empty: of the whole cluster
	ID            string   `msgpack:"i"`
	URL           string   `msgpack:"u"`
	Sealed        []byte   `msgpack:"c,omitempty"`  // the credential
	SealedHeaders []byte   `msgpack:"hs,omitempty"` // as a JSON object
	Headers       []string `msgpack:"hn,omitempty"` // their names, ascending
	TimeoutMS     int64    `msgpack:"to"`
	CreatedAt     int64    `msgpack:"t"` // Unix milliseconds
	UpdatedAt     int64    `msgpack:"d"`
}

// MCPServer is a server of tools, which gateways serve at /mcp/ID.
type MCPServer struct {
	Service    `msgpack:",inline"`
	Prices     []ToolPrice `msgpack:"p,omitempty"` // ascending by tool
	FreeErrors bool        `msgpack:"e,omitempty"` // results with isError cost nothing
	// SessionKey lets every gateway tell whose a session is. It opens no session by itself, and never changes.
	SessionKey []byte `msgpack:"s"`

	MCPReach `msgpack:",inline"`
}

// ToolPrice is what one call of a tool costs.
type ToolPrice struct {
	Tool string `msgpack:"t"` // a name, or a pattern with stars
	USD  int64  `msgpack:"u"` // nano-dollars
}

// Guardrail is a service that is asked about the texts of calls.
type Guardrail struct {
	Service  `msgpack:",inline"`
	Type     string `msgpack:"k"`
	Scan     string `msgpack:"s"`
	Mode     string `msgpack:"m"`
	FailOpen bool   `msgpack:"o,omitempty"`
	Params   string `msgpack:"p,omitempty"` // a JSON object

	Providers []string `msgpack:"pv,omitempty"` // ids of those whose calls it scans; empty: all calls

	// Of the type bedrock.
	Region           string `msgpack:"r,omitempty"`
	GuardrailID      string `msgpack:"gi,omitempty"`
	GuardrailVersion string `msgpack:"gv,omitempty"`
}

// The places that the secrets of MCP servers and guardrails are sealed for.
func MCPCredentialField(id string) string       { return "mcp-server/" + id }
func MCPHeadersField(id string) string          { return "mcp-server-headers/" + id }
func GuardrailCredentialField(id string) string { return "guardrail/" + id }
func GuardrailHeadersField(id string) string    { return "guardrail-headers/" + id }

// MCPServer returns an MCP server, or nil.
func (s *State) MCPServer(account, id string) *MCPServer { return s.mcpServers[place{account, id}] }

// MCPServers returns an account's MCP servers by id; account "": those of the whole cluster.
func (s *State) MCPServers(account string) []*MCPServer {
	return sorted(s.mcpServers, account, func(m *MCPServer) string { return m.ID })
}

// Guardrail returns a guardrail, or nil.
func (s *State) Guardrail(account, id string) *Guardrail { return s.guardrails[place{account, id}] }

// Guardrails returns an account's guardrails by id.
func (s *State) Guardrails(account string) []*Guardrail {
	return sorted(s.guardrails, account, func(g *Guardrail) string { return g.ID })
}

// HasGuardrail lets package access, which this package imports, check what a policy names.
func (s *State) HasGuardrail(account, id string) bool { return s.Guardrail(account, id) != nil }

// ToolPrices returns prices by tool in the form of MCPServer.Prices.
func ToolPrices(byTool map[string]int64) (all []ToolPrice) {
	for _, tool := range sorting.Keys(byTool) {
		all = append(all, ToolPrice{tool, byTool[tool]})
	}
	return all
}

// PricesByTool undoes ToolPrices.
func (m *MCPServer) PricesByTool() map[string]int64 {
	byTool := make(map[string]int64, len(m.Prices))
	for _, p := range m.Prices {
		byTool[p.Tool] = p.USD
	}
	return byTool
}

// urlForm finds the authority of a URL. The control plane parses the rest.
var urlForm = regexp.MustCompile(`^https?://([^/?#\s]+)[^#\s]*$`)

func (x *Service) check(f *schema.Faults, needsURL bool, maxTimeoutMS int64) {
	switch {
	case x.URL == "" && !needsURL:
	case !urlForm.MatchString(x.URL) || len(x.URL) > maxURLBytes:
		f.Add("url", "The URL must begin with http:// or https://, as in https://example.com/path, and have at most %d bytes.", maxURLBytes)
	case strings.Contains(urlForm.FindStringSubmatch(x.URL)[1], "@"):
		f.Add("url", "The URL contains a user name or password, which would be stored unencrypted. Move it to the credential or a header.")
	}
	const minTimeoutMS = 100
	if x.TimeoutMS < minTimeoutMS || x.TimeoutMS > maxTimeoutMS {
		f.Add("timeout_ms", "The timeout must be from %[2]d to %[3]d milliseconds.", x.TimeoutMS, minTimeoutMS, maxTimeoutMS)
	}
}

// Check fills in the defaults, and adds what is wrong with the server by itself.
func (m *MCPServer) Check(f *schema.Faults) {
	const defaultTimeoutMS, maxTimeoutMS = 120_000, 3_600_000
	m.TimeoutMS = cmp.Or(m.TimeoutMS, defaultTimeoutMS)
	m.check(f, true, maxTimeoutMS)
	m.checkAccounts(f)
	if len(m.ID) > MaxServerIDBytes {
		f.Add("id", "The MCP server's ID has %d bytes. Shorten it to at most %d.", len(m.ID), MaxServerIDBytes)
	}
	if len(m.Prices) > MaxToolPrices {
		f.Add("prices", "The server has prices for %d tools. Keep at most %d, or use patterns such as search_*.", len(m.Prices), MaxToolPrices)
		return
	}
	seen := map[string]bool{}
	for _, p := range m.Prices {
		switch folded := modelname.Fold(p.Tool); {
		case p.Tool == "" || len(p.Tool) > MaxToolNameBytes || strings.TrimSpace(p.Tool) != p.Tool:
			f.Add("prices", "The tool name %.40q is not valid. Enter a name of 1 to %d bytes that does not begin or end with a space.", p.Tool, MaxToolNameBytes)
		case p.USD < 0 || p.USD > schema.MaxAmount:
			f.Add("prices."+p.Tool, "The price of the tool %q must be from $0 to %s.", p.Tool, maxToolPrice)
		case seen[folded]:
			f.Add("prices."+p.Tool, "The tool %q is listed twice in the prices. Tool names are not case-sensitive. Remove one of the two entries.", p.Tool)
		default:
			seen[folded] = true
		}
	}
}

// maxToolPrice is the highest price of a tool, for messages.
var maxToolPrice = message.Amount{Metric: schema.CapUSD, N: schema.MaxAmount, Decimals: 9}

// bedrockForms has the forms of the fields that name a guardrail at Bedrock. They become parts of a URL.
var bedrockForms = []struct {
	field, noun, example string
	form                 *regexp.Regexp
}{
	{"region", "region", "us-east-1", regexp.MustCompile(`^[a-z0-9-]{1,32}$`)},
	{"guardrail_id", "guardrail ID", "gr4kx0abc123, or an ARN", regexp.MustCompile(`^([a-z0-9]{1,64}|arn:aws(-[a-z-]{1,20})?:bedrock:[a-z0-9-]{1,20}:[0-9]{12}:guardrail/[a-z0-9]{1,64})$`)},
	{"guardrail_version", "version", "1 or DRAFT", regexp.MustCompile(`^([1-9][0-9]{0,7}|DRAFT)$`)},
}

// Check fills in the defaults, and adds what is wrong with the guardrail by itself.
func (g *Guardrail) Check(f *schema.Faults) {
	const defaultTimeoutMS, maxTimeoutMS = 5_000, 60_000
	g.TimeoutMS, g.Scan, g.Mode = cmp.Or(g.TimeoutMS, defaultTimeoutMS), cmp.Or(g.Scan, "requests"), cmp.Or(g.Mode, "enforce")
	oneOf := func(field, value string, values ...string) {
		if !slices.Contains(values, value) {
			f.Add(field, "The guardrail's %s setting cannot be %.40q. Choose one of %s.", field, value, strings.Join(values, ", "))
		}
	}
	oneOf("type", g.Type, "http", "bedrock")
	oneOf("scan", g.Scan, "requests", "responses", "both")
	oneOf("mode", g.Mode, "enforce", "redact", "observe")
	bedrock := g.Type == "bedrock"
	g.check(f, !bedrock, maxTimeoutMS)
	for i, value := range []string{g.Region, g.GuardrailID, g.GuardrailVersion} {
		if x := bedrockForms[i]; bedrock && !x.form.MatchString(value) {
			f.Add(x.field, "The Bedrock %s %.40q is not valid. Enter one such as %s.", x.noun, value, x.example)
		} else if !bedrock && value != "" {
			f.Add(x.field, "Only a Bedrock guardrail has a %s. Remove it.", x.noun)
		}
	}
	if len(g.Providers) > MaxProviders {
		f.Add("providers", "The guardrail lists %d providers. Keep at most %d.", len(g.Providers), MaxProviders)
	} else {
		for i, id := range g.Providers {
			f.ID(fmt.Sprintf("providers[%d]", i), "provider's ID", id)
		}
	}
	switch {
	case g.Params == "":
	case bedrock:
		f.Add("params", "A Bedrock guardrail takes no parameters. Remove them.")
	case len(g.Params) > maxParamsBytes || !json.Valid([]byte(g.Params)):
		f.Add("params", "The parameters must be a JSON object of at most %d bytes.", maxParamsBytes)
	}
}

// succeed takes over what stays of an earlier form. Secrets never follow a service to another address: at a host
// that many share, another path is another party.
func (x *Service) succeed(old *Service, moved bool, f *schema.Faults) {
	x.CreatedAt, moved = old.CreatedAt, moved || x.URL != old.URL
	if x.Sealed == nil && len(old.Sealed) > 0 {
		if x.Sealed = old.Sealed; moved {
			f.Add("credential", "You changed where requests are sent, so the saved credential cannot be reused. Enter it again. If the service no longer needs a credential, delete the service and add it again.")
		}
	}
	if x.SealedHeaders == nil && len(old.Headers) > 0 {
		if x.SealedHeaders, x.Headers = old.SealedHeaders, old.Headers; moved {
			f.Add("headers", "You changed where requests are sent, so the saved headers cannot be reused. They may contain secrets. Enter them again, or clear them.")
		}
	}
}

// putMCPServer stores a server. Without a reach, the server keeps the reach that it has.
func (s *State) putMCPServer(v fsm.ModuleView, m *MCPServer, reach *MCPReach) (fsm.Plan, *schema.Error) {
	stored := s.MCPServer(m.Account, m.ID)
	if reach != nil {
		m.MCPReach = *reach
	} else if stored != nil {
		m.MCPReach = stored.MCPReach
	}
	p, err := plan(v, s.mcpServers, place{m.Account, m.ID}, MaxMCPServers, func(old *MCPServer, f *schema.Faults) {
		m.Check(f)
		if m.CreatedAt, m.UpdatedAt = v.Now(), v.Now(); old != nil {
			m.succeed(&old.Service, false, f)
			if m.URL == old.URL { // another server must not get the ids of this one's sessions
				m.SessionKey = old.SessionKey
			}
		}
	}, m, s, rowMCPServer, "mcp_server")
	if stored == nil || reach != nil {
		p = changingReach(p, m.Account)
	}
	return p, err
}

func (s *State) deleteMCPServer(n *Name) (fsm.Plan, *schema.Error) {
	p, err := remove(s.mcpServers, place{n.Account, n.ID}, s, rowMCPServer, "mcp_server")
	return changingReach(p, n.Account), err
}

func (s *State) putGuardrail(v fsm.ModuleView, g *Guardrail) (fsm.Plan, *schema.Error) {
	return plan(v, s.guardrails, place{g.Account, g.ID}, MaxGuardrails, func(old *Guardrail, f *schema.Faults) {
		g.Check(f)
		if g.CreatedAt, g.UpdatedAt = v.Now(), v.Now(); old != nil {
			g.succeed(&old.Service, g.Type != old.Type || g.Region != old.Region, f)
		}
		if g.Type == "bedrock" && len(g.Sealed) == 0 {
			f.Add("credential", "A Bedrock guardrail needs a credential. Enter a Bedrock API key, or AWS keys as JSON.")
		}
	}, g, s, rowGuardrail, "guardrail")
}

func (s *State) deleteGuardrail(v fsm.ModuleView, n *Name) (fsm.Plan, *schema.Error) {
	if by := access.Of(v).NamingGuardrail(n.Account, n.ID); len(by) > 0 {
		return fsm.Plan{}, schema.Refusal(schema.CodeConflict, "The guardrail %[2]q cannot be deleted, because the policy %[1]s uses it. First remove the guardrail from every policy that uses it.", message.Policy(by[0]), n.ID)
	}
	return remove(s.guardrails, place{n.Account, n.ID}, s, rowGuardrail, "guardrail")
}

func (x *Service) documentWith(more map[string]any) any {
	more["url"] = schema.SecretURL{URL: x.URL}
	maps.Copy(more, map[string]any{"id": x.ID, "credential_set": len(x.Sealed) > 0, "headers": x.Headers, "timeout_ms": x.TimeoutMS})
	return more
}

func (m *MCPServer) document() any {
	d := map[string]any{"prices": m.PricesByTool(), "free_errors": m.FreeErrors}
	if len(m.Accounts) > 0 {
		d["accounts"] = m.Accounts
	}
	if m.NeedsPolicy {
		d["needs_policy"] = true
	}
	return m.documentWith(d)
}

func (g *Guardrail) document() any {
	d := map[string]any{"type": g.Type, "scan": g.Scan, "mode": g.Mode, "fail_open": g.FailOpen}
	if g.Type == "bedrock" {
		d["region"], d["guardrail_id"], d["guardrail_version"] = g.Region, g.GuardrailID, g.GuardrailVersion
	}
	if len(g.Providers) > 0 {
		d["providers"] = g.Providers
	}
	if g.Params != "" {
		d["params"] = json.RawMessage(g.Params)
	}
	return g.documentWith(d)
}
