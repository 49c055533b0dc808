package ctl

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/apply"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/message"
)

type policyCmd struct {
	Set       policySetCmd       `cmd:"" help:"Create or change a policy."`
	Restrict  policyRestrictCmd  `cmd:"" help:"Restrict a model to the teams that you choose."`
	List      policyListCmd      `cmd:"" help:"List an account's policies."`
	Get       policyGetCmd       `cmd:"" help:"Show a policy."`
	Delete    policyDeleteCmd    `cmd:"" help:"Delete a policy and the budgets that it created. The policy no longer applies to any entity or key."`
	Bind      policyBindCmd      `cmd:"" help:"Bind a policy to entities and keys, or unbind it with '--remove entity=ID'."`
	Bindings  policyBindingsCmd  `cmd:"" help:"Show what a policy is bound to."`
	Simulate  policySimulateCmd  `cmd:"" help:"Show which past calls would have been refused under proposed policies and budgets."`
	Effective policyEffectiveCmd `cmd:"" help:"Show the combined rules of all policies that apply to a key or an entity, and which limit is strictest."`
}

// policyTable prints policies. A rare setting has a column only where a policy has it.
func policyTable(ctx context.Context, s *cli.Conn) cli.Printer[client.Policy] {
	allowance := cli.Column[client.Policy]{Title: "ALLOWANCE", Optional: true, Cell: func(p client.Policy) string {
		a := p.Allowance
		if a == nil {
			return ""
		}
		return a.Capability + "=" + cellAmount(ctx, s, a.Capability, a.Amount) + "/" + a.Cadence.Period()
	}}
	keyLife := cli.Column[client.Policy]{Title: "MAX KEY DAYS", Optional: true, Cell: func(p client.Policy) string {
		if p.MaxKeyDays == nil {
			return ""
		}
		return strconv.Itoa(*p.MaxKeyDays)
	}}
	strict := cli.Column[client.Policy]{Title: "STRICT", Optional: true, Cell: func(p client.Policy) string {
		return map[bool]string{true: "yes"}[p.Strict]
	}}
	lowBalance := lowBalanceColumn(ctx, s, func(p client.Policy) []client.Budget { return p.Budgets })
	optional := []cli.Column[client.Policy]{allowance, keyLife, strict, lowBalance}
	return cli.Table(s, slices.Concat(policyColumns, optional, planTermColumns(ctx, s)))
}

var policyColumns = []cli.Column[client.Policy]{
	{Title: "POLICY", Cell: func(p client.Policy) string { return p.ID }},
	{Title: "NAME", Cell: func(p client.Policy) string { return p.Name }},
	{Title: "MODE", Cell: func(p client.Policy) string { return p.Mode }},
	{Title: "DEFAULT", Cell: func(p client.Policy) string { return map[bool]string{true: "yes"}[p.Default] }},
	{Title: "MODELS", Cell: func(p client.Policy) string {
		models := describeLists(p.Models.Allow, p.Models.Block)
		if len(p.ModelsExcept) > 0 {
			models += " (except for " + describeLists(p.ModelsExcept, nil) + ")"
		}
		if p.ForbidPremiumTiers != nil && *p.ForbidPremiumTiers {
			models = strings.TrimSpace(models + " (no premium tiers)")
		}
		return models
	}},
	{Title: "IPS", Cell: func(p client.Policy) string { return describeLists(p.IPs.Allow, p.IPs.Block) }},
	{Title: "MEMBERS", Cell: func(p client.Policy) string { return describeLists(p.Members.Allow, p.Members.Deny) }},
	{Title: "RATES", Cell: func(p client.Policy) string { return describeRates(p) }},
	{Title: "BUDGETS", Cell: func(p client.Policy) string { return strconv.Itoa(len(p.Budgets)) }},
	{Title: "TOOLS", Cell: func(p client.Policy) string {
		tools := cmp.Or(p.Tools, new(client.ToolLists))
		return describeLists(tools.Allow, tools.Block)
	}},
	{Title: "GUARDRAILS", Cell: func(p client.Policy) string { return strings.Join(p.Guardrails, " ") }},
}

// describeLists writes what is allowed, and what is not behind a minus.
func describeLists(allow, block []string) string {
	out := append([]string{}, allow...)
	for _, x := range block {
		out = append(out, "-"+x)
	}
	if n := len(out) - 4; n > 0 {
		out = append(out[:4], fmt.Sprintf("and %d more", n))
	}
	return strings.Join(out, " ")
}

func describeRates(p client.Policy) string {
	var out []string
	for _, l := range p.RateLimits {
		limit := strconv.FormatInt(l.Limit, 10)
		if l.Capability == "usd" {
			limit = cli.FormatAmount(l.Limit, usdDecimals)
		}
		out = append(out, l.Capability+"="+limit+"/"+l.Every)
	}
	if p.Concurrent != nil {
		out = append(out, fmt.Sprintf("concurrent=%d", *p.Concurrent))
	}
	return strings.Join(out, " ")
}

// policyRef names a policy in a command.
type policyRef struct {
	Account string `arg:"" help:"ID of the account."`
	ID      string `arg:"" name:"policy" help:"ID of the policy, of your choice."`
}

type policySetCmd struct {
	policyRef
	Name          string   `help:"Display name."`
	AllowModel    []string `sets:"models.allow" help:"Allow only these models, such as openai/* or gpt-4o." placeholder:"MODEL"`
	BlockModel    []string `sets:"models.block" help:"Block these models." placeholder:"MODEL"`
	ModelsExcept  []string `help:"Exempt these teams or projects from --allow-model and --block-model." placeholder:"TEAM"`
	AllowProvider []string `sets:"providers.allow" help:"Send calls only to the providers with these IDs, such as azure-eu." placeholder:"ID"`
	BlockProvider []string `sets:"providers.block" help:"Send no calls to these providers." placeholder:"ID"`
	AllowTool     []string `sets:"tools.allow" help:"Allow only these MCP tools, such as exa/search or exa/*." placeholder:"SERVER/TOOL"`
	BlockTool     []string `sets:"tools.block" help:"Block these MCP tools, such as '*/delete_*'. The special value hosted:mcp blocks provider-hosted MCP tools, which bypass the gateway." placeholder:"SERVER/TOOL"`
	Guardrail     []string `sets:"guardrails" list:"adds" help:"Scan calls with this guardrail; repeatable." placeholder:"ID"`
	AllowIP       []string `sets:"ips.allow" name:"allow-ip" help:"Allow only these IP addresses, such as 10.0.0.0/8." placeholder:"RANGE"`
	BlockIP       []string `sets:"ips.block" name:"block-ip" help:"Block these IP addresses." placeholder:"RANGE"`
	AllowMember   []string `sets:"members.allow" help:"Allow only these members, such as *@acme.test." placeholder:"MEMBER"`
	DenyMember    []string `sets:"members.deny" help:"Block these members." placeholder:"MEMBER"`
	Rate          []string `names:"rate_limits" sep:"none" help:"A rate limit, such as requests=60/minute; repeatable. By default, the whole limit can be used in one burst. To allow bursts of only 10 requests, write requests=60/minute,10." placeholder:"METRIC=LIMIT/PERIOD"`
	Fallback      []string `names:"fallbacks" help:"Switch to another model when the requested model's budget is exceeded; repeatable. For example, 'claude-opus-*=claude-sonnet-5' falls back from Opus to Sonnet." placeholder:"FROM=TO"`
	Concurrent    int64    `help:"Concurrency limit: the maximum number of calls in progress (open reservations)." placeholder:"N"`
	Observe       bool     `sets:"mode=observe" xor:"mode" help:"Do not enforce the policy; only record what it would have refused."`
	Enforce       bool     `sets:"mode=enforce" xor:"mode" env:"-" help:"Enforce the policy, which is the default. Undoes --observe."`
	Strict        bool     `help:"Keep calls from overshooting hard limits. The gateway limits each call's output tokens to what the remaining budget can pay for, and reserves that cost up front. Calls that cannot be priced are refused."`
	FullHolds     bool     `sets:"holds=full" help:"Reserve each call's worst-case cost from the budget, instead of its typical cost. The worst case assumes maximum output tokens and no cached input. This also applies to streaming calls."`
	Default       bool     `help:"Make this the account's default policy. It applies to every call, and is checked after all other policies. Its budgets are shared by the whole account. To give each member or key a separate budget, use bursar default set."`

	AllowUnpriced       bool `undoes:"refuse_unpriced" help:"Allow calls whose model, tier or speed has no price, even under a hard dollar budget."`
	RefuseUnpriced      bool `undoes:"allow_unpriced" help:"Refuse calls that have no price if a hard dollar budget applies to them. This is the default, and undoes --allow-unpriced."`
	RefuseUnpricedTools bool `help:"Refuse gateway requests that enable a provider-hosted tool, such as web search, if that tool has no price."`
	ForbidPremiumTiers  bool `help:"Refuse calls that ask for an expensive service tier: priority, ultrafast or fast mode."`
	ForbidChildKeys     bool `help:"Stop key holders from creating temporary keys (child keys) from their key, and refuse calls with existing child keys."`
	ConfineObjects      bool `undoes:"share_objects" help:"Keep files, batches and stored responses private to their project (the default), even if another policy shares them."`
	NoConfineObjects    bool `sets:"share_objects" undoes:"confine_objects" help:"Let keys use the files, batches and stored responses of other projects."`

	NamedEntities string `help:"What happens when a call asks to charge a team or entity that its API key does not belong to. With 'any', that team or entity is charged. With 'own', the call is refused. By default, the call succeeds without charging that team or entity." placeholder:"own|any"`

	MaxKeyDays int `help:"Maximum lifetime of new keys and rotated secrets, in days. To find existing keys that last longer, run bursar key list --outliving." placeholder:"DAYS"`

	WaitForApproval time.Duration `names:"wait_for_approval_ms" help:"When a budget refuses a gateway call, request more budget automatically and wait this long for approval, such as 9m." placeholder:"DURATION"`
	WaitOwnKeysOnly bool          `help:"Apply --wait-for-approval only to calls made with a member's personal key or login. Calls made with shared keys are refused without waiting."`

	allowanceFlags
	budgetFlags
	Options apply.BudgetOptions `embed:"" envprefix:"BURSAR_BUDGET_"`
	cli.AdminFlags
	cli.ChangeFlags[client.Policy]
}

// Help is shown below the flags' summary.
func (*policySetCmd) Help() string {
	return "On an existing policy, the blocklist items, guardrails, rate limits and budgets that you give are added to the current ones. To add to an allowlist, give its current items along with the new ones. To drop an item, use --remove."
}

func (c *policySetCmd) Run(ctx context.Context, k *kong.Context) error {
	if cli.IsRepeated(k, "allowance") {
		return cli.UsageError{Err: message.New("A plan can have only one --allowance. To limit other metrics too, use --budget, such as --budget images=10/month.")}
	}
	if c.Allowance != "" && len(c.Budget) == 0 && cli.IsGiven(k, "timezone") {
		return cli.UsageError{Err: message.New("--timezone works only with --budget. To set the time zone of --allowance, use --allowance-timezone.")}
	}
	return c.With(k, func(s *cli.Conn) error {
		s.Changes.Edit.Inspect = func(stored change.Object) error { return c.checkMode(k, s.Changes.Edit, stored) }
		p := cli.CopyFlags(k, client.Policy{ID: c.ID, WaitForApprovalMS: c.WaitForApproval.Milliseconds()})
		for _, text := range c.Fallback {
			from, to, ok := strings.Cut(text, "=")
			if !ok {
				return cli.UsageError{Err: message.New("--fallback %s must have the form FROM=TO, such as 'claude-opus-*=claude-sonnet-5'.", text)}
			}
			p.Fallbacks = append(p.Fallbacks, client.Fallback{From: from, To: to})
		}
		var err error
		for _, text := range c.Rate {
			limit, err := s.ParseRate(ctx, text)
			if err != nil {
				return fmt.Errorf("--rate %w", err)
			}
			p.RateLimits = append(p.RateLimits, limit)
		}
		if p.Budgets, err = budgetsWith(ctx, s, c.Budget, &c.Options); err != nil {
			return err
		}
		if p.Allowance, err = c.allowanceFlags.read(ctx, s, c.policyRef); err != nil {
			return err
		}
		return policyTable(ctx, s).One(apply.PutPolicy(ctx, s, c.Account, p))
	})
}

// checkMode refuses to change an observing policy unless the command says whether it goes on observing. Its author may
// believe that a policy without --observe is enforced.
func (c *policySetCmd) checkMode(k *kong.Context, e *cli.Edit, stored change.Object) error {
	removesMode := slices.ContainsFunc(e.Removals, func(name string) bool { return e.PathOf(name) == "mode" })
	saysMode := slices.Contains(e.Named, "mode") || removesMode || c.Keep
	if stored["mode"] != "observe" || saysMode {
		return nil
	}
	const format = "The policy %s only observes calls. Choose whether that should continue.\nTo keep observing, run:\n  %s\nTo enforce it, run:\n  %s"
	return message.New(format, cli.Visible(c.ID), cli.CommandWith(k, "--observe"), cli.CommandWith(k, "--enforce"))
}

type policyListCmd struct {
	Account string `arg:"" help:"ID of the account."`
	cli.AdminFlags
}

func (c *policyListCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error { return policyTable(ctx, s).All(s.Policies(ctx, c.Account)) })
}

type policyGetCmd struct {
	policyRef
	cli.AdminFlags
}

func (c *policyGetCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error { return policyTable(ctx, s).One(s.Policy(ctx, c.Account, c.ID)) })
}

type policyDeleteCmd struct {
	policyRef
	Yes bool `short:"y" env:"-" help:"Do not ask for confirmation."`
	cli.AdminFlags
}

func (c *policyDeleteCmd) Run(ctx context.Context, k *kong.Context) error {
	question := fmt.Sprintf("Delete policy %s? It will stop applying to all entities and keys, and its budgets will be deleted with their usage counts.", c.ID)
	return c.WithConfirmation(k, c.Yes, question, func(s *cli.Conn) error { return s.DeletePolicy(ctx, c.Account, c.ID) })
}

var bindingColumns = []cli.Column[client.Bindings]{
	{Title: "KEYS", Cell: func(b client.Bindings) string { return strings.Join(b.Keys, " ") }},
	{Title: "ENTITIES", Cell: func(b client.Bindings) string { return strings.Join(b.Entities, " ") }},
}

type policyBindCmd struct {
	policyRef
	Entities []string `names:"entities" arg:"" optional:"" name:"entity" help:"Entities to bind the policy to. It also applies to their descendants."`
	Key      []string `names:"keys" help:"IDs of keys to bind the policy to." placeholder:"key_…"`
	cli.AdminFlags
	cli.ChangeFlags[client.Bindings]
}

func (c *policyBindCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		return cli.Table(s, bindingColumns).One(s.BindPolicy(ctx, c.Account, c.ID, client.Bindings{
			Keys: slices.DeleteFunc(c.Key, cli.IsOwnSecret), Entities: c.Entities,
		}))
	})
}

type policyBindingsCmd struct {
	policyRef
	cli.AdminFlags
}

func (c *policyBindingsCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error { return cli.Table(s, bindingColumns).One(s.Bindings(ctx, c.Account, c.ID)) })
}

type policyEffectiveCmd struct {
	Account string `arg:"" help:"ID of the account."`
	Entity  string `arg:"" help:"ID of an entity, or of a key."`
	cli.AdminFlags
}

// effectiveRow is one contribution with the part that it is of.
type effectiveRow struct {
	part string
	client.Contribution
}

var effectiveColumns = []cli.Column[effectiveRow]{
	{Title: "PART", Cell: func(r effectiveRow) string { return r.part }},
	{Title: "POLICY", Cell: func(r effectiveRow) string { return r.Policy }},
	{Title: "BOUND TO", Cell: func(r effectiveRow) string { return r.BoundTo }},
	{Title: "DECIDES", Cell: func(r effectiveRow) string { return map[bool]string{true: "yes", false: "no"}[r.Decides] }},
	{Title: "VALUE", Cell: func(r effectiveRow) string {
		text, _ := json.Marshal(r.Value) // it came as JSON
		return string(text)
	}},
}

func (c *policyEffectiveCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		e, err := s.EffectivePolicies(ctx, c.Account, "", c.Entity)
		if err != nil {
			return err
		}
		if s.Format == cli.OutputJSON {
			return cli.WriteJSON(s.Out, e)
		}
		for _, w := range e.Warnings {
			fmt.Fprintln(k.Stderr, "warning:", w)
		}
		var rows []effectiveRow
		for _, p := range []struct {
			part string
			all  []client.Contribution
		}{
			{"models", e.Models}, {"providers", e.Providers}, {"tools", e.Tools}, {"guardrails", e.Guardrails}, {"ips", e.IPs}, {"members", e.Members},
			{"rate limits", e.RateLimits}, {"concurrent", e.Concurrent}, {"budgets", e.Budgets},
		} {
			for _, x := range p.all {
				rows = append(rows, effectiveRow{p.part, x})
			}
		}
		return cli.WriteTable(s.Out, effectiveColumns, rows)
	})
}

type refusalsCmd struct {
	Account   string      `arg:"" help:"ID of the account."`
	Entity    string      `help:"Only for the team, project or customer with this ID, and everything under it."`
	Key       string      `help:"Only for the key with this ID." placeholder:"key_…"`
	Code      string      `help:"Only refusals with this code, such as budget_exhausted."`
	RequestID string      `name:"request-id" help:"Show only the refusal with this request ID. Find the ID in the gateway's Bursar-Request-Id response header, or in the request_id field of a budget check." placeholder:"ID"`
	Member    string      `help:"Only for this member."`
	Subject   cli.Subject `help:"Only for this end user, session or tag, such as end_user:u-17." placeholder:"NAME:VALUE"`
	To        cli.Moment  `help:"Only refusals before this time." placeholder:"TIME"`
	Limit     int         `default:"20" help:"Maximum rows."`
	cli.AdminFlags
}

var refusalColumns = []cli.Column[client.RefusedCheck]{
	{Title: "AT", Cell: func(r client.RefusedCheck) string { return cli.FormatTime(&r.At) }},
	{Title: "CODE", Cell: func(r client.RefusedCheck) string {
		if r.Observed {
			return r.Code + " (observed only)"
		}
		return r.Code
	}},
	{Title: "ENTITIES", Cell: func(r client.RefusedCheck) string { return strings.Join(r.Entities, " ") }},
	{Title: "KEY", Cell: func(r client.RefusedCheck) string { return orDash(r.Key) }},
	{Title: "MODEL", Cell: func(r client.RefusedCheck) string { return orDash(r.Model) }},
	{Title: "POLICY", Cell: func(r client.RefusedCheck) string { return orDash(r.Policy) }},
	{Title: "WHY", Cell: func(r client.RefusedCheck) string {
		if r.Provider != "" {
			return fmt.Sprintf("%s: %s (request %s)", r.Provider, orDash(r.Detail), r.RequestID)
		}
		return cmp.Or(r.Message, orDash(r.Detail))
	}},
}

// withAmounts adds a budget's numbers to a message that lacks them: a caller who pays in credits is told no dollars.
func withAmounts(ctx context.Context, s *cli.Conn, r client.RefusedCheck) client.RefusedCheck {
	if r.DeniedBy == nil || strings.ContainsAny(r.Message, "0123456789") {
		return r
	}
	budget := r.DeniedBy.Denial
	budget.Decimals = s.Decimals(ctx, budget.Capability).Decimals
	amounts := client.RefusalMessage(&client.CheckResponse{Code: client.Code(r.Code), DeniedBy: &budget})
	r.Message = strings.TrimSpace(r.Message + " " + amounts)
	return r
}

func orDash(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

func (c *refusalsCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		row := func(r client.RefusedCheck) client.RefusedCheck { return withAmounts(ctx, s, r) }
		return cli.TableOf(s, refusalColumns, row).Part(cli.RecentOf(s, c.Limit, func(limit int) ([]client.RefusedCheck, error) {
			found, err := s.Refusals(ctx, c.Account, client.RefusalFilter{
				Entity: c.Entity, Key: keyID(c.Key), Member: c.Member, Subject: string(c.Subject),
				Code: c.Code, RequestID: c.RequestID, To: c.To.Time, Limit: limit,
			})
			if err == nil && len(found) == 0 && c.RequestID != "" {
				fmt.Fprintln(s.Warnings, "warning: No refusal was found for this request ID. Either the call was not refused, the refusal is too old, or the node that refused it is down.")
				fmt.Fprintf(s.Warnings, "To find a served call: %s\n", input.Command("ledger list %s --event-id %s", c.Account, c.RequestID))
			}
			return found, err
		}))
	})
}

var entityPolicyColumns = []cli.Column[client.EntityPolicies]{
	{Title: "POLICIES", Cell: func(p client.EntityPolicies) string { return strings.Join(p.Policies, " ") }},
}

type entityPoliciesCmd struct {
	Account  string   `arg:"" help:"ID of the account."`
	Entity   string   `arg:"" help:"ID of the entity."`
	Policies []string `names:"policies" arg:"" optional:"" name:"policy" help:"Policies to bind to the entity. If omitted, its current policies are shown."`
	None     bool     `names:"policies" env:"-" help:"Unbind all policies from the entity, and delete the budgets that those policies gave it."`
	cli.AdminFlags
	cli.ChangeFlags[client.EntityPolicies]
}

func (c *entityPoliciesCmd) Run(ctx context.Context, k *kong.Context) error {
	if c.None && len(c.Policies) > 0 {
		return cli.UsageError{Err: message.New("Give policies or --none, not both.")}
	}
	return c.With(k, func(s *cli.Conn) error {
		if !cli.AsksForChange(k) {
			return cli.Table(s, entityPolicyColumns).One(s.EntityPolicies(ctx, c.Account, c.Entity))
		}
		return cli.Table(s, entityPolicyColumns).One(s.PutEntityPolicies(ctx, c.Account, c.Entity, c.Policies))
	})
}
