package gateway

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
)

// ID is the module's number in the log and in the store.
const ID = 3

// Provider is an AI company, or a server that speaks like one.
type Provider struct {
	Account   string            `msgpack:"a"` // empty: of the whole cluster
	ID        string            `msgpack:"i"`
	Kind      string            `msgpack:"k"`
	BaseURL   string            `msgpack:"u"`
	Sealed    []byte            `msgpack:"c"` // the credential; see CredentialField
	Models    []string          `msgpack:"m"` // patterns; empty: all
	Aliases   map[string]string `msgpack:"n"` // what clients may say, and what the provider calls it
	Priority  int64             `msgpack:"p"` // the lowest is asked first
	OnHangup  string            `msgpack:"h"`
	CreatedAt int64             `msgpack:"t"` // Unix milliseconds
	UpdatedAt int64             `msgpack:"d"`

	PricePrefix   string            `msgpack:"pp,omitempty"`
	PriceAs       map[string]string `msgpack:"pa,omitempty"`
	PriceFactor   string            `msgpack:"pf,omitempty"`
	SealedHeaders []byte            `msgpack:"hs,omitempty"` // as a JSON object; see ProviderHeadersField
	Headers       []string          `msgpack:"hn,omitempty"` // their names, ascending

	Weight  int64  `msgpack:"w,omitempty"` // its share among providers of equal priority; 0: none is set
	Region  string `msgpack:"rg,omitempty"`
	Project string `msgpack:"pj,omitempty"`

	AliasesOnly        bool     `msgpack:"ao,omitempty"` // it serves only its aliases, and claims those names
	FirstByteTimeoutMS int64    `msgpack:"fb,omitempty"` // 0: the gateway's default
	Translate          bool     `msgpack:"tr,omitempty"` // it also serves clients of other APIs
	APIs               []string `msgpack:"ap,omitempty"` // which of OpenAI's it speaks; empty: all

	Quirks     map[string]string `msgpack:"qk,omitempty"` // what it needs of a translated call
	WebSockets []string          `msgpack:"ws,omitempty"` // the APIs that it serves over a WebSocket

	Preset        string `msgpack:"ps,omitempty"` // whose seller's models it serves, unless it has Models
	StandInPrices bool   `msgpack:"si,omitempty"` // a model without a price is charged as its nearest relative
	OwnPrices     bool   `msgpack:"op,omitempty"` // no model is charged a vendor's price for its name alone

	GPTAPI string `msgpack:"ga,omitempty"` // in which Bedrock's GPT is called despite Translate; empty: Converse
}

// Sink is a place that gets copies of an account's calls.
type Sink struct {
	Account   string   `msgpack:"a"`
	ID        string   `msgpack:"i"`
	Type      string   `msgpack:"k"`
	URL       string   `msgpack:"u"`
	Sealed    []byte   `msgpack:"c"`            // the headers, as a JSON object; see HeadersField
	Headers   []string `msgpack:"m"`            // their names, ascending
	Entity    string   `msgpack:"e"`            // only calls of it and what is below it; empty: all
	Sample    int64    `msgpack:"s"`            // of a million calls
	Content   bool     `msgpack:"b"`            // prompts and answers, too
	Protobuf  bool     `msgpack:"pb,omitempty"` // it is an OTLP sink that does not get JSON
	CreatedAt int64    `msgpack:"t"`
	UpdatedAt int64    `msgpack:"d"`

	By string `msgpack:"by,omitempty"` // the member who has chosen its receiver; may be empty
}

// CredentialField and HeadersField are the places that secrets are sealed for.
func CredentialField(provider string) string { return "provider/" + provider }
func HeadersField(sink string) string        { return "sink/" + sink }

// ProviderHeadersField is the place that a provider's headers are sealed for.
func ProviderHeadersField(provider string) string { return "provider-headers/" + provider }

// place is an account and an id.
type place struct{ account, id string }

// State is the module's state. Package fsm changes it only in an Apply; readers have a view. What it
// returns never changes.
type State struct {
	providers map[place]*Provider
	sinks     map[place]*Sink
	settings  map[string]Settings // by account
	responses responses
	objects   map[string]*responses // by kind
	exposed   map[place]*exposed    // by key
	changes   uint64                // of providers and sinks, since this state was loaded

	mcpServers map[place]*MCPServer // changes counts theirs, too
	guardrails map[place]*Guardrail
}

// New returns the module before its first command.
func New() *State {
	return &State{
		providers: map[place]*Provider{}, sinks: map[place]*Sink{}, settings: map[string]Settings{},
		responses: newResponses(rowResponse, maxResponses), objects: newObjects(), exposed: map[place]*exposed{},
		mcpServers: map[place]*MCPServer{}, guardrails: map[place]*Guardrail{},
	}
}

// Of returns the module as of a view, or nil if the machine was opened without it.
func Of(v fsm.ModuleView) *State {
	s, _ := v.Module(ID).(*State)
	return s
}

// Changes counts the changes of providers, sinks, MCP servers and guardrails. With the same State and the same count nothing has changed.
func (s *State) Changes() uint64 { return s.changes }

// Provider returns a provider, or nil.
func (s *State) Provider(account, id string) *Provider { return s.providers[place{account, id}] }

// IsOnlyOwnProvider implements fsm.OwnProviders.
func (s *State) IsOnlyOwnProvider(account, id string) bool {
	return s.Provider(account, id) != nil && s.Provider("", id) == nil
}

// Providers returns an account's providers by id; account "": those of the whole cluster.
func (s *State) Providers(account string) []*Provider {
	return sorted(s.providers, account, func(p *Provider) string { return p.ID })
}

// Sink returns a sink, or nil.
func (s *State) Sink(account, id string) *Sink { return s.sinks[place{account, id}] }

// Sinks returns an account's sinks by id.
func (s *State) Sinks(account string) []*Sink {
	return sorted(s.sinks, account, func(k *Sink) string { return k.ID })
}

func sorted[T any](all map[place]*T, account string, id func(*T) string) []*T {
	var some []*T
	for at := range maps.Keys(all) {
		if at.account == account {
			some = append(some, all[at])
		}
	}
	slices.SortFunc(some, func(a, b *T) int { return cmp.Compare(id(a), id(b)) })
	return some
}

// The module's rows.
const (
	rowProvider = "p" // account NUL id: Provider
	rowSink     = "s" // account NUL id: Sink
	rowSettings = "g" // account NUL: Settings
	rowResponse = "r" // account NUL id: Response
	rowObject   = "o" // kind NUL account NUL id: Response
	rowExposed  = "x" // account NUL key: exposed

	rowMCPServer = "m" // account NUL id: MCPServer
	rowGuardrail = "u" // account NUL id: Guardrail
)

func (at place) row(kind string) string { return kind + at.account + "\x00" + at.id }

// Load implements fsm.Module.
func (*State) Load(r fsm.ModuleReader) (fsm.Module, error) {
	s := New()
	return s, errors.Join(
		fsm.EachRow(r, rowProvider, func(_ string, p *Provider) { s.providers[place{p.Account, p.ID}] = p }),
		fsm.EachRow(r, rowSink, func(_ string, k *Sink) { s.sinks[place{k.Account, k.ID}] = k }),
		fsm.EachRow(r, rowSettings, func(_ string, x *Settings) { s.settings[x.Account] = *x }),
		fsm.EachRow(r, rowMCPServer, func(_ string, m *MCPServer) { s.mcpServers[place{m.Account, m.ID}] = m }),
		fsm.EachRow(r, rowGuardrail, func(_ string, g *Guardrail) { s.guardrails[place{g.Account, g.ID}] = g }),
		s.responses.load(r),
		s.loadObjects(r),
		fsm.EachRow(r, rowExposed, func(_ string, x *exposed) { s.exposed[place{x.Account, x.Key}] = x }),
	)
}

// Secrets implements fsm.SecretHolder.
func (s *State) Secrets(visit func(fsm.StoredSecret)) {
	of := func(at place, kind, key string, row any, credential, headers *[]byte, names []string) {
		name := fsm.SecretName{Account: at.account, Kind: kind, ID: at.id, Part: "headers"}
		visit(fsm.StoredSecret{SecretName: name, Sealed: headers, Blank: len(names) == 0, Key: at.row(key), Row: row})
		if name.Part = "credential"; credential != nil {
			visit(fsm.StoredSecret{SecretName: name, Sealed: credential, Key: at.row(key), Row: row})
		}
	}
	for at, p := range s.providers {
		of(at, "provider", rowProvider, p, &p.Sealed, &p.SealedHeaders, p.Headers)
	}
	for at, k := range s.sinks {
		of(at, "sink", rowSink, k, nil, &k.Sealed, k.Headers)
	}
	for at, m := range s.mcpServers {
		of(at, "MCP server", rowMCPServer, m, &m.Sealed, &m.SealedHeaders, m.Headers)
	}
	for at, g := range s.guardrails {
		of(at, "guardrail", rowGuardrail, g, &g.Sealed, &g.SealedHeaders, g.Headers)
	}
}
