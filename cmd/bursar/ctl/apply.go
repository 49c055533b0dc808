package ctl

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"
	"gopkg.in/yaml.v3"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/input"
)

const (
	maxConfiguration = 64 << 20 // bytes of a file given to apply
	maxBulk          = 1_000    // items in one bulk write, by the API
)

// applyCmd creates or changes what a file lists. To apply it again changes nothing. What the file
// does not list stays as it is.
type applyCmd struct {
	File     string `short:"f" required:"" help:"YAML or JSON with entity_types, capabilities, providers and accounts, or NDJSON (.ndjson, .jsonl) of any size; - reads standard input." placeholder:"FILE"`
	Lines    bool   `help:"Read the file as NDJSON, whatever its name."`
	DryRun   bool   `help:"Print what would be created or changed, and write nothing."`
	FromLine int    `help:"Resume an NDJSON file at this line, as an interrupted run printed it." default:"1" placeholder:"N"`
	AdminFlags
}

// Help is shown below the flags' summary.
func (*applyCmd) Help() string {
	return `Creates or updates what the file lists, and leaves everything else unchanged. Budgets are listed under assignments,
and amounts are decimals:

  entity_types:
    - {id: team, parents: [account]}
  capabilities:
    - {id: audio, unit: second, decimals: 3}
  providers:
    - {id: groq, kind: openai, base_url: "https://api.groq.com/openai/v1", credential: $GROQ_API_KEY, price_factor: "0.9"}
  mcp_servers:
    - {id: exa, url: "https://mcp.example.com/mcp", credential: $EXA_API_KEY, prices: {search: 0.005, "*": 0}}
  cost_reports:
    - {id: openai, kind: openai, admin_key: $OPENAI_ADMIN_KEY, models: [gpt-*], tolerance: 1.00}
  accounts:
    - id: acme
      name: Acme
      entities:
        - {id: team-a, type: team}
      assignments:
        - {entity: team-a, capability: usd, limit: 250.00, cadence: month, enforcement: hard}
      defaults:
        - {id: everybody, subject: member, budgets: [usd=20/day]}
      guardrails:
        - {id: pii, type: http, url: "https://scan.example.com/check"}
      policies:
        - {id: careful, models: {allow: [gpt-*]}, rates: [requests=60/minute], budgets: [usd=5.00/month], bind: [team-a]}
      keys:
        - {name: ci, entity: team-a, policies: [careful]}
      trusts:
        - {id: github, issuer: "https://token.actions.githubusercontent.com", audience: bursar, claims: {repository_owner_id: "123456"}, key: team-a/ci}

The whole file is checked before anything is written: amounts, periods, ids, references and variables.
A key is identified by its entity and its name. A new key's secret is printed once.
An account may list providers, MCP servers and cost reports of its own. A credential, admin key or header that begins with $ is read from the environment.

An NDJSON file has one JSON object per line and may be of any size. Parents come before their children or at most a few
hundred lines after; entities and budgets belong to the account named last. Applying it again changes nothing:

  {"entity_type": {"id": "team"}}
  {"account": {"id": "acme", "name": "Acme"}}
  {"entity": {"id": "team-a", "type": "team"}}
  {"assignment": {"entity": "team-a", "capability": "usd", "limit": 250.00, "cadence": "month"}}
`
}

// configuration is the file.
type configuration struct {
	EntityTypes  []entityTypeSpec `yaml:"entity_types"`
	Capabilities []capabilitySpec `yaml:"capabilities"`
	Providers    []providerSpec   `yaml:"providers"`
	MCPServers   []mcpServerSpec  `yaml:"mcp_servers"`
	CostReports  []costReportSpec `yaml:"cost_reports"`
	Accounts     []accountSpec    `yaml:"accounts"`
}

type entityTypeSpec struct {
	ID      string   `yaml:"id" json:"id"`
	Name    string   `yaml:"name" json:"name"`
	Parents []string `yaml:"parents" json:"parents"`
}

type capabilitySpec struct {
	ID       string `yaml:"id" json:"id"`
	Unit     string `yaml:"unit" json:"unit"`
	Decimals int    `yaml:"decimals" json:"decimals"`

	FromCost *fromCostSpec `yaml:"from_cost" json:"from_cost"`
}

type accountSpec struct {
	ID          string           `yaml:"id" json:"id"`
	Name        string           `yaml:"name" json:"name"`
	Timezone    string           `yaml:"timezone" json:"timezone"`
	Entities    []entitySpec     `yaml:"entities" json:"entities"`
	Assignments []assignmentSpec `yaml:"assignments" json:"assignments"`
	Defaults    []defaultSpec    `yaml:"defaults" json:"-"`
	Policies    []policySpec     `yaml:"policies" json:"-"`
	Keys        []keySpec        `yaml:"keys" json:"-"`
	Trusts      []trustSpec      `yaml:"trusts" json:"-"`
	Providers   []providerSpec   `yaml:"providers" json:"-"`
	MCPServers  []mcpServerSpec  `yaml:"mcp_servers" json:"-"`
	Guardrails  []guardrailSpec  `yaml:"guardrails" json:"-"`
	CostReports []costReportSpec `yaml:"cost_reports" json:"-"`

	DetectSubjects *bool        `yaml:"detect_subjects" json:"-"` // left out: it stays
	EndUserHeader  *string      `yaml:"end_user_header" json:"-"` // the same
	MemberHeader   *string      `yaml:"member_header" json:"-"`   // the same
	Pseudonymize   *[]string    `yaml:"pseudonymize" json:"-"`    // the same
	EmbedOrigins   *[]string    `yaml:"embed_origins" json:"-"`   // the same
	Invoice        *invoiceSpec `yaml:"invoice" json:"-"`
	Buyers         buyerSpecs   `yaml:"buyers" json:"-"`
}

type entitySpec struct {
	ID       string            `yaml:"id" json:"id"`
	Type     string            `yaml:"type" json:"type"`
	Parent   string            `yaml:"parent" json:"parent"`
	Name     string            `yaml:"name" json:"name"`
	Metadata map[string]string `yaml:"metadata" json:"metadata"`
}

type assignmentSpec struct {
	Entity          string      `yaml:"entity" json:"entity"`
	Capability      string      `yaml:"capability" json:"capability"`
	Limit           amountSpec  `yaml:"limit" json:"limit"`
	Cadence         cadenceSpec `yaml:"cadence" json:"cadence"`
	Enforcement     string      `yaml:"enforcement" json:"enforcement"`
	Mode            string      `yaml:"mode" json:"mode"`
	Scope           []string    `yaml:"scope" json:"scope"`
	Models          []string    `yaml:"models" json:"models"`
	Subject         string      `yaml:"subject" json:"subject"`
	AlertThresholds []int       `yaml:"alert_thresholds" json:"alert_thresholds"`
	Backfill        bool        `yaml:"backfill" json:"backfill"`
	CarryOver       *carrySpec  `yaml:"carry_over" json:"carry_over"`

	GuaranteeAllocations bool `yaml:"guarantee_allocations" json:"guarantee_allocations"`

	LowBalance amountSpec `yaml:"low_balance" json:"low_balance"`
}

// carrySpec says what a period carries over to the next.
type carrySpec struct {
	Max  amountSpec `yaml:"max" json:"max"`
	Debt bool       `yaml:"debt" json:"debt"`
}

// amountSpec is an amount as the file has it. 250.00 never becomes a float.
type amountSpec struct {
	text string
	line int
}

// UnmarshalYAML keeps the text.
func (a *amountSpec) UnmarshalYAML(n *yaml.Node) error {
	if n.Kind != yaml.ScalarNode {
		return fmt.Errorf("line %d: a limit is an amount or %s", n.Line, unlimited)
	}
	a.text, a.line = n.Value, n.Line
	return nil
}

// budgetSpec is a budget as --budget takes it, with its line.
type budgetSpec struct {
	text string `scalar:""` // all that a file has of it
	line int    // 0: it is from a flag
}

// UnmarshalYAML keeps the line.
func (b *budgetSpec) UnmarshalYAML(n *yaml.Node) error {
	b.line = n.Line
	return n.Decode(&b.text)
}

// cadenceSpec is an object, or a bare period in UTC, such as month or 5h.
type cadenceSpec struct {
	Every    string     `yaml:"every" json:"every"`
	Count    int        `yaml:"count" json:"count"`
	Timezone string     `yaml:"timezone" json:"timezone"`
	Anchor   *time.Time `yaml:"anchor" json:"anchor"`
}

// UnmarshalYAML accepts both.
func (c *cadenceSpec) UnmarshalYAML(n *yaml.Node) error {
	if n.Kind == yaml.ScalarNode {
		*c = cadenceSpec(client.ParseCadence(n.Value))
		return nil
	}
	// A node's own decoder would ignore unknown fields.
	for i := 0; i+1 < len(n.Content); i += 2 {
		if key := n.Content[i].Value; !slices.Contains([]string{"every", "count", "timezone", "anchor"}, key) {
			return fmt.Errorf("line %d: a cadence has no field %s", n.Content[i].Line, key)
		}
	}
	var object struct {
		Every, Timezone string
		Count           int
		Anchor          *fileTime
	}
	err := n.Decode(&object)
	if *c = (cadenceSpec{Every: object.Every, Count: object.Count, Timezone: object.Timezone}); object.Anchor != nil {
		c.Anchor = &object.Anchor.at
	}
	return err
}

// Validate implements kong's hook.
func (c *applyCmd) Validate() error {
	switch c.Lines = c.Lines || isLines(c.File); {
	case c.FromLine < 1:
		return fmt.Errorf("--from-line %d: lines are counted from 1", c.FromLine)
	case c.FromLine > 1 && !c.Lines:
		return errors.New("--from-line needs an NDJSON file (.ndjson, .jsonl or --lines)")
	}
	return nil
}

func (c *applyCmd) Run(ctx context.Context, k *kong.Context) error {
	if c.Lines {
		return c.runLines(ctx, k)
	}
	file, err := readConfiguration(c.File)
	if err != nil {
		return UsageError{fmt.Errorf("--file %s: %w", c.File, err)}
	}
	return c.With(k, func(s *Conn) error {
		if err := file.check(ctx, s); err != nil {
			return err
		}
		return c.applyOrCompare(ctx, s, func(s *Conn, done *applied) error { return file.apply(ctx, s, done) })
	})
}

func (c *applyCmd) runLines(ctx context.Context, k *kong.Context) error {
	in, err := OpenInput(c.File)
	if err != nil {
		return err
	}
	defer in.Close()
	return c.With(k, func(s *Conn) error {
		if info, err := os.Stat(c.File); err == nil && c.File != ToStdio && info.Mode().IsRegular() { // a pipe can be read only once
			if err := checkLines(ctx, s, c.File, c.FromLine); err != nil {
				return err
			}
		}
		return c.applyOrCompare(ctx, s, func(s *Conn, done *applied) error {
			live := NewProgress(k.Stderr)
			defer live.Done()
			if err := applyLines(ctx, s, in, c.FromLine, live, done); err != nil {
				return fmt.Errorf("--file %s: %w", c.File, err)
			}
			return nil
		})
	})
}

func readConfiguration(path string) (*configuration, error) {
	in, err := openBytes(path)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	return decodeConfiguration(in)
}

func decodeConfiguration(in io.Reader) (*configuration, error) {
	text, err := input.ReadAll(in, maxConfiguration)
	if err != nil {
		return nil, err
	}
	c := new(configuration)
	return c, input.YAML(text, c)
}

// applied counts what has been written.
type applied struct {
	EntityTypes  int `json:"entity_types"`
	Capabilities int `json:"capabilities"`
	Accounts     int `json:"accounts"`
	Entities     int `json:"entities"`
	Assignments  int `json:"assignments"`
	Policies     int `json:"policies"`
	Keys         int `json:"keys"`
	Providers    int `json:"providers,omitempty"`
	MCPServers   int `json:"mcp_servers,omitempty"`
	Guardrails   int `json:"guardrails,omitempty"`
	Defaults     int `json:"defaults,omitempty"`
	Trusts       int `json:"trusts,omitempty"`
	CostReports  int `json:"cost_reports,omitempty"`
	Invoices     int `json:"invoice_settings,omitempty"`

	Secrets []newSecret `json:"secrets,omitempty"` // of keys that were made
}

// report prints what has been written, or adds it to the error.
func (a *applied) report(s *Conn, err error) error {
	if err != nil {
		return fmt.Errorf("%w\n%s", err, a)
	}
	if s.Format == OutputJSON {
		return WriteJSON(s.Out, a)
	}
	_, err = fmt.Fprintln(s.Out, a)
	return err
}

func (a *applied) String() string {
	text := fmt.Sprintf("Applied: entity types %d, capabilities %d, accounts %d, entities %d, budgets %d.",
		a.EntityTypes, a.Capabilities, a.Accounts, a.Entities, a.Assignments)
	if a.Policies+a.Keys > 0 {
		text = fmt.Sprintf("%s, policies %d, keys %d.", strings.TrimSuffix(text, "."), a.Policies, a.Keys)
	}
	if a.Defaults > 0 {
		text = fmt.Sprintf("%s, defaults %d.", strings.TrimSuffix(text, "."), a.Defaults)
	}
	if a.Trusts > 0 {
		text = fmt.Sprintf("%s, trusts %d.", strings.TrimSuffix(text, "."), a.Trusts)
	}
	if a.Invoices > 0 {
		text = fmt.Sprintf("%s, invoice settings %d.", strings.TrimSuffix(text, "."), a.Invoices)
	}
	if a.Providers > 0 {
		text = fmt.Sprintf("%s, providers %d.", strings.TrimSuffix(text, "."), a.Providers)
	}
	if a.MCPServers > 0 {
		text = fmt.Sprintf("%s, MCP servers %d.", strings.TrimSuffix(text, "."), a.MCPServers)
	}
	if a.Guardrails > 0 {
		text = fmt.Sprintf("%s, guardrails %d.", strings.TrimSuffix(text, "."), a.Guardrails)
	}
	if a.CostReports > 0 {
		text = fmt.Sprintf("%s, cost reports %d.", strings.TrimSuffix(text, "."), a.CostReports)
	}
	for _, k := range a.Secrets {
		text += fmt.Sprintf("\nNew key %s of %s in %s: %s", k.Name, k.Entity, k.Account, k.Secret)
	}
	return text
}

// apply writes first what others refer to. Each bulk write is all or none. The file as a whole is
// not, and can be applied again.
func (f *configuration) apply(ctx context.Context, s *Conn, done *applied) error {
	for batch := range slices.Chunk(f.EntityTypes, maxBulk) {
		if _, err := s.PutEntityTypes(ctx, mapped(batch, entityTypeSpec.wire)); err != nil {
			return fmt.Errorf("entity types: %w", err)
		}
		done.EntityTypes += len(batch)
	}
	for batch := range slices.Chunk(f.Capabilities, maxBulk) {
		if _, err := s.PutCapabilities(ctx, mapped(batch, capabilitySpec.wire)); err != nil {
			return fmt.Errorf("capabilities: %w", err)
		}
		done.Capabilities += len(batch)
	}
	for _, a := range f.Accounts {
		err := a.apply(ctx, s, done)
		if err == nil {
			err = applyProviders(ctx, s, a.ID, a.Providers, done)
		}
		if err == nil {
			err = applyMCPServers(ctx, s, a.ID, a.MCPServers, done)
		}
		if err == nil {
			err = applyCostReports(ctx, s, a.ID, a.CostReports, done)
		}
		if err != nil {
			return fmt.Errorf("account %s: %w", a.ID, err)
		}
	}
	if err := applyProviders(ctx, s, "", f.Providers, done); err != nil {
		return err
	}
	if err := applyMCPServers(ctx, s, "", f.MCPServers, done); err != nil {
		return err
	}
	return applyCostReports(ctx, s, "", f.CostReports, done)
}

func (a *accountSpec) apply(ctx context.Context, s *Conn, done *applied) error {
	if a.ID == "" {
		return UsageError{errors.New("an account needs an id")}
	}
	assignments, err := a.assignments(ctx, s)
	if err != nil {
		return err
	}
	x := client.Account{
		ID: a.ID, Name: a.Name, Timezone: a.Timezone, DetectSubjects: a.DetectSubjects, Pseudonymize: a.Pseudonymize, EndUserHeader: a.EndUserHeader, MemberHeader: a.MemberHeader,
		EmbedOrigins: a.EmbedOrigins,
	}
	if x != (client.Account{ID: a.ID}) {
		if err := putAccount(ctx, s, x); err != nil {
			return err
		}
		done.Accounts++
	}
	for batch := range slices.Chunk(a.Entities, maxBulk) {
		if _, err := s.PutEntities(ctx, a.ID, mapped(batch, entitySpec.wire)); err != nil {
			return fmt.Errorf("entities: %w", err)
		}
		done.Entities += len(batch)
	}
	for batch := range slices.Chunk(assignments, maxBulk) {
		if _, err := s.putBudgets(ctx, a.ID, batch); err != nil {
			return fmt.Errorf("assignments: %w", err)
		}
		done.Assignments += len(batch)
	}
	for i := range a.Defaults {
		if _, err := a.Defaults[i].put(ctx, s, a.ID); err != nil {
			return fmt.Errorf("default %s: %w", a.Defaults[i].ID, err)
		}
		done.Defaults++
	}
	if a.Invoice != nil {
		if _, err := s.PutInvoiceSettings(ctx, a.ID, a.Invoice.settings); err != nil {
			return fmt.Errorf("invoice: %w", err)
		}
		done.Invoices++
	}
	if err := a.Buyers.put(ctx, s, a.ID, done); err != nil {
		return err
	}
	return a.access(ctx, s, done)
}

// putAccount writes an account. Without a name it must exist, and keeps the name that it has.
func putAccount(ctx context.Context, s *Conn, a client.Account) error {
	if a.Name == "" {
		stored, err := s.Account(ctx, a.ID)
		if err != nil || a == (client.Account{ID: a.ID, Timezone: stored.Timezone}) {
			return err
		}
		a.Name = stored.Name
	}
	_, err := s.PutAccount(ctx, a)
	return err
}

// assignments reads the amounts, before anything of the account is written.
func (a *accountSpec) assignments(ctx context.Context, s *Conn) ([]client.Assignment, error) {
	out := make([]client.Assignment, len(a.Assignments))
	for i := range a.Assignments {
		var err error
		if out[i], err = a.Assignments[i].wire(ctx, s, 0); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// wire reads the amounts. In a file of lines they do not know their line, so line says it.
func (spec *assignmentSpec) wire(ctx context.Context, s *Conn, line int) (client.Assignment, error) {
	c, err := s.capability(ctx, spec.Capability)
	if err != nil {
		return client.Assignment{}, err
	}
	limit, err := parseLimit(plainAmount(spec.Limit.text, c.Decimals), c.Decimals)
	if err != nil {
		where := ""
		if spec.Limit.line > 0 {
			where = fmt.Sprintf("line %d: ", spec.Limit.line)
		}
		return client.Assignment{}, UsageError{fmt.Errorf("%s budget of %s: limit: %s%w", spec.Capability, spec.Entity, where, err)}
	}
	warn := func(a amountSpec) { s.warnOfThousands("line "+strconv.Itoa(max(a.line, line)), a.text, c.Decimals) }
	warn(spec.Limit)
	var carry *client.CarryOver
	if x := spec.CarryOver; x != nil {
		most, err := parseAmount(plainAmount(x.Max.text, c.Decimals), c.Decimals)
		if err != nil {
			return client.Assignment{}, UsageError{fmt.Errorf("%s budget of %s: carry_over.max: %w", spec.Capability, spec.Entity, err)}
		}
		warn(x.Max)
		carry = &client.CarryOver{Max: most, Debt: x.Debt}
	}
	low, err := parseLowBalance(plainAmount(spec.LowBalance.text, c.Decimals), c)
	if err != nil {
		return client.Assignment{}, UsageError{fmt.Errorf("%s budget of %s: low_balance: %w", spec.Capability, spec.Entity, err)}
	}
	warn(spec.LowBalance)
	return client.Assignment{
		Entity: spec.Entity, Capability: spec.Capability, Limit: limit, Cadence: client.Cadence(spec.Cadence), CarryOver: carry,
		Enforcement: spec.Enforcement, Mode: spec.Mode, Scope: spec.Scope, AlertThresholds: spec.AlertThresholds, Backfill: spec.Backfill,
		Models: spec.Models, Subject: spec.Subject, GuaranteeAllocations: spec.GuaranteeAllocations, LowBalance: low,
	}, nil
}

func (t entityTypeSpec) wire() client.EntityType {
	return client.EntityType{ID: t.ID, Name: t.Name, Parents: t.Parents}
}

func (c capabilitySpec) wire() client.Capability {
	return client.Capability{ID: c.ID, Unit: c.Unit, Decimals: c.Decimals, FromCost: c.FromCost.wire()}
}

func (e entitySpec) wire() client.Entity {
	return client.Entity{ID: e.ID, Type: e.Type, Parent: nonEmpty(e.Parent), Name: e.Name, Metadata: e.Metadata}
}
