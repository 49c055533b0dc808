package ctl

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/internal/input"
)

// An export's configuration is written in the form that apply reads; see fileForm. The result is then compared with the
// account, as by apply --dry-run, and each difference is reported.

// maxTreeInYAML is how many entities and budgets go into account.yaml, which apply reads whole. More go into tree.ndjson.
const maxTreeInYAML = 50_000

// fileObject is an object of apply's file.
type fileObject map[string]any

// set sets a field, or removes it if the value is empty.
func (o fileObject) set(name string, value any) {
	v := reflect.ValueOf(value)
	isList := v.Kind() == reflect.Slice || v.Kind() == reflect.Map
	if o[name] = value; value == nil || v.IsZero() || isList && v.Len() == 0 {
		delete(o, name)
	}
}

// MarshalYAML puts what names the object first.
func (o fileObject) MarshalYAML() (any, error) {
	first := []string{"entity_types", "capabilities", "id", "name", "type", "parent", "entity", "capability", "timezone", "entities", "assignments"}
	rank := func(name string) uint { return uint(slices.Index(first, name)) } // the others come last
	out := &yaml.Node{Kind: yaml.MappingNode}
	for _, name := range slices.SortedFunc(maps.Keys(o), func(a, b string) int { return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a, b)) }) {
		value := new(yaml.Node)
		if err := value.Encode(o[name]); err != nil {
			return nil, err
		}
		out.Content = append(out.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: name}, value)
	}
	return out, nil
}

// specBuilder turns an account into apply's file. After an error its methods do nothing of use, and err has the first.
type specBuilder struct {
	*accountExport
	form fileForm
	err  error

	allCapabilities map[string]client.Capability
	capabilities    map[string]bool     // that the file refers to
	types           map[string]bool     // the same
	parentTypes     map[string][]string // of the types of its entities, as the tree has them
	depth           map[string]int      // of the entities that the file has
	keyNames        map[string]string   // ENTITY/NAME of the keys that the file has, by id
}

func (b *specBuilder) fail(err error) { b.err = cmp.Or(b.err, err) }

// recorded is recordList for a builder.
func recorded[T any](b *specBuilder, name string, list func(func(T, error) bool)) []T {
	if b.err != nil {
		return nil
	}
	all, err := recordList(b.accountExport, name, list)
	b.fail(err)
	return all
}

func (e *accountExport) writeConfiguration(ctx context.Context, account client.Account) error {
	b := &specBuilder{
		accountExport: e, allCapabilities: map[string]client.Capability{}, capabilities: map[string]bool{}, types: map[string]bool{},
		parentTypes: map[string][]string{}, depth: map[string]int{}, keyNames: map[string]string{},
	}
	for c, err := range e.s.Capabilities(ctx) {
		b.fail(err)
		b.allCapabilities[c.ID] = c
	}
	e.s.noteAlignment(account)
	aligned := e.s.alignedZone(ctx, account.ID)
	b.form = fileForm{decimals: b.decimals, omittedZone: cmp.Or(aligned, "UTC")}
	own := objectIn(b.form, account)
	b.otherSettings(ctx, account)
	entities, budgets := b.entities(ctx), b.budgets(ctx, aligned != "")
	own.set("defaults", b.defaults(ctx))
	own.set("policies", b.policies(ctx))
	own.set("keys", b.keys(ctx))
	own.set("trusts", b.trusts(ctx))
	own.set("invoice", b.invoice(ctx))
	own.set("buyers", b.buyers(ctx))
	services := b.services(ctx, own)
	b.people(ctx)
	b.creditGrants(ctx)
	types, capabilities := b.usedTypes(ctx), b.usedCapabilities()
	if b.err != nil {
		return b.err
	}

	file := fileObject{"accounts": []fileObject{own}}
	file.set("entity_types", types)
	file.set("capabilities", capabilities)
	if len(entities)+len(budgets) <= maxTreeInYAML {
		own.set("entities", entities)
		own.set("assignments", budgets)
	} else {
		head := []fileObject{{"id": account.ID, "name": account.Name, "timezone": account.Timezone}}
		b.fail(e.write(exportTree, func(w io.Writer) error {
			return errors.Join(writeJSONLines(w, "entity_type", types), writeJSONLines(w, "capability", capabilities), writeJSONLines(w, "account", head),
				writeJSONLines(w, "entity", entities), writeJSONLines(w, "assignment", budgets))
		}))
		e.notApplied("entities and budgets, which are too many: apply %s first", exportTree)
	}
	if len(services) > 0 {
		services["id"] = account.ID
		b.fail(e.write(exportServices, func(w io.Writer) error { return writeYAML(w, fileObject{"accounts": []fileObject{services}}) }))
		e.notApplied("providers, MCP servers, cost reports, and guardrails with credentials: set the variables that %s names, and apply it too", exportServices)
	}
	var text bytes.Buffer
	b.fail(writeYAML(&text, file))
	b.fail(e.write(exportConfiguration, func(w io.Writer) error { _, err := w.Write(text.Bytes()); return err }))
	return cmp.Or(b.err, e.noteDifferences(ctx, text.Bytes()))
}

func writeYAML(w io.Writer, file fileObject) error {
	out := yaml.NewEncoder(w)
	out.SetIndent(2)
	return errors.Join(out.Encode(file), out.Close())
}

// noteDifferences reports each setting that the file would not give an empty cluster as the account has it.
func (e *accountExport) noteDifferences(ctx context.Context, text []byte) error {
	var report bytes.Buffer
	quiet := *e.s
	quiet.Out, quiet.Format, quiet.warnings = &report, OutputJSON, io.Discard
	var file *configuration
	doc, err := input.Tree(text)
	if err == nil {
		file, err = decodeConfiguration(ctx, &quiet, doc)
	}
	if err != nil {
		return fmt.Errorf("%s cannot be read back: %w", exportConfiguration, err)
	}
	var result struct{ Changes []plannedChange }
	err = (&applyCmd{DryRun: true}).applyOrCompare(ctx, &quiet, func(s *Conn, done *applied) error { return file.apply(ctx, s, done) })
	if err = cmp.Or(err, json.Unmarshal(report.Bytes(), &result)); err != nil {
		return fmt.Errorf("comparing %s with the account: %w", exportConfiguration, err)
	}
	for _, c := range result.Changes {
		for _, f := range c.Fields {
			e.notApplied("%s %s: %s is %s, and becomes %s", c.Kind, c.Name, f.Field, cmp.Or(f.From, "the default"), cmp.Or(f.To, "the default"))
		}
	}
	return nil
}

// otherSettings names the account's own settings that the file lacks. A comparison cannot find them, because a setting that
// a file leaves out stays as it is.
func (b *specBuilder) otherSettings(ctx context.Context, account client.Account) {
	values := change.ObjectOf(account)
	for _, f := range change.Of[client.Account]().Fields {
		if !f.ReadOnly && fileKey(f) == "" && values[f.Name] != nil {
			b.notApplied("the account's %s, which is %s", f.Name, change.Encode(values[f.Name]))
		}
	}
	kept, err := b.s.Retention(ctx, b.Account)
	if b.fail(err); kept.Days != nil || kept.RequireExport {
		text, _ := json.Marshal(map[string]any{"days": kept.Days, "require_export": kept.RequireExport})
		b.notApplied("the ledger's retention, which is %s", text)
	}
	switch _, err := b.s.Directory(ctx, b.Account); {
	case err == nil:
		b.notApplied("the SCIM directory")
	case !errors.Is(err, client.ErrNotFound):
		b.fail(err)
	}
}

// decimals returns those of a capability, which the file then defines.
func (b *specBuilder) decimals(capability string) int {
	b.capabilities[capability] = true
	return b.allCapabilities[capability].Decimals
}

// entities returns those that are neither archived nor keys, parents first.
func (b *specBuilder) entities(ctx context.Context) (out []fileObject) {
	children, archived := map[string][]client.Entity{}, 0
	for _, x := range recorded(b, "entities", b.s.Entities(ctx, b.Account)) {
		switch {
		case x.Parent == nil || x.Type == fsm.TypeKey:
		case x.Archived:
			archived++
		default:
			children[*x.Parent] = append(children[*x.Parent], x)
		}
	}
	if archived > 0 {
		b.notApplied("archived entities (%d), with their budgets and keys", archived)
	}
	b.depth[b.Account] = 0
	for queue := []client.Entity{{ID: b.Account, Type: fsm.TypeAccount}}; len(queue) > 0; queue = queue[1:] {
		parent := queue[0]
		for _, x := range children[parent.ID] {
			b.depth[x.ID], b.types[x.Type] = b.depth[parent.ID]+1, true
			if !slices.Contains(b.parentTypes[x.Type], parent.Type) {
				b.parentTypes[x.Type] = append(b.parentTypes[x.Type], parent.Type)
			}
			out, queue = append(out, objectIn(b.form, x)), append(queue, x)
		}
	}
	return out
}

func (b *specBuilder) has(entity string) bool {
	_, ok := b.depth[entity]
	return ok
}

// budgets returns those that no policy, default or key brings along. A pool comes before its allocations.
func (b *specBuilder) budgets(ctx context.Context, aligned bool) (out []fileObject) {
	all := slices.DeleteFunc(recorded(b, "budgets", b.s.Assignments(ctx, b.Account, client.AssignmentFilter{})), func(a client.Assignment) bool {
		return a.Policy != "" || a.Default != "" || !b.has(a.Entity)
	})
	slices.SortStableFunc(all, func(x, y client.Assignment) int { return cmp.Compare(b.depth[x.Entity], b.depth[y.Entity]) })
	for _, a := range all {
		o := objectIn(b.form, a)
		if aligned {
			o["backfill"] = a.Backfill // left out, it would be on
		}
		out = append(out, o)
	}
	return out
}

func (b *specBuilder) defaults(ctx context.Context) (out []fileObject) {
	for _, d := range recorded(b, "defaults", b.s.Defaults(ctx, b.Account)) {
		if d.Under != "" && !b.has(d.Under) || len(d.Budgets) == 0 {
			continue
		}
		b.types[d.Type] = true
		out = append(out, objectIn(b.form, b.withSharedOptions(d)))
	}
	return out
}

// withSharedOptions states the options of a default's budgets once, if all have the same.
func (b *specBuilder) withSharedOptions(d client.Default) defaultEntry {
	first := d.Budgets[0]
	differs := func(x client.Budget) bool {
		sameAlerts := slices.Equal(x.AlertThresholds, first.AlertThresholds)
		return x.Cadence.Timezone != first.Cadence.Timezone || x.Enforcement != first.Enforcement || !sameAlerts
	}
	entry := defaultEntry{Default: d}
	if slices.ContainsFunc(d.Budgets, differs) {
		return entry
	}
	entry.Timezone, entry.Soft, entry.AlertThresholds = first.Cadence.Timezone, first.Enforcement == string(fsm.Soft), first.AlertThresholds
	for i := range d.Budgets {
		x := &d.Budgets[i]
		x.Cadence.Timezone, x.Enforcement, x.AlertThresholds = "", "", nil
	}
	if len(d.Budgets) == 1 && first.LowBalance != 0 {
		entry.LowBalance, d.Budgets[0].LowBalance = formatAmount(first.LowBalance, b.decimals(first.Capability)), 0
	}
	return entry
}

func (b *specBuilder) policies(ctx context.Context) (out []fileObject) {
	for _, p := range recorded(b, "policies", b.s.Policies(ctx, b.Account)) {
		bound, err := b.s.Bindings(ctx, b.Account, p.ID)
		b.fail(err)
		entry := policyEntry{Policy: p, Observe: p.Mode == "observe", FullHolds: p.Holds == client.HoldsFull}
		entry.Mode, entry.Holds = "", ""
		entry.Bind = slices.DeleteFunc(bound.Entities, func(id string) bool { return !b.has(id) })
		out = append(out, objectIn(b.form, entry))
	}
	return out
}

// keys returns the active keys that belong to no person. apply knows a key by its entity and name.
func (b *specBuilder) keys(ctx context.Context) (out []fileObject) {
	taken, others := map[string]bool{}, 0
	for _, k := range recorded(b, "keys", b.s.Keys(ctx, b.Account, "")) {
		name := k.Entity + "/" + k.Name
		personal := k.Owner != nil || k.SignIn
		switch {
		case k.Status == string(access.Revoked) || k.Parent != "" || !b.has(k.Entity):
		case k.Status != string(access.Active) || personal:
			others++
		case taken[name]:
			b.notApplied("key %s, because another has its name %s", k.ID, name)
		default:
			taken[name], b.keyNames[k.ID] = true, name
			k.Budgets = slices.DeleteFunc(k.Budgets, func(x client.Budget) bool { return x.Default != "" })
			o := objectIn(b.form, k)
			o["policies"] = append([]string{}, k.Policies...)
			out = append(out, o)
		}
	}
	if others > 0 {
		b.notApplied("personal, disabled and expired keys (%d)", others)
	}
	return out
}

func (b *specBuilder) trusts(ctx context.Context) (out []fileObject) {
	for _, t := range recorded(b, "trusts", b.s.Trusts(ctx, b.Account)) {
		lacksKey, lacksEntity := t.Key != "" && b.keyNames[t.Key] == "", t.Entity != "" && !b.has(t.Entity)
		if lacksKey || lacksEntity || t.Unsafe != "" {
			b.notApplied("trust %s, which is unsafe or refers to what is left out", t.ID)
			continue
		}
		o := objectIn(b.form, t)
		o.set("key", b.keyNames[t.Key])
		out = append(out, o)
	}
	return out
}

// invoice returns nil if the account has the default settings.
func (b *specBuilder) invoice(ctx context.Context) fileObject {
	settings, err := b.s.InvoiceSettings(ctx, b.Account)
	if b.fail(err); settings.UpdatedAt == nil {
		return nil
	}
	return objectIn(b.form, settings)
}

// buyers returns those of the entities that the file has. The API has no list of them, so the audit trail says where to ask.
func (b *specBuilder) buyers(ctx context.Context) map[string]fileObject {
	out, asked := map[string]fileObject{}, map[string]bool{}
	for entry, err := range b.s.AccountAudit(ctx, b.Account, client.AuditFilter{Action: "buyer.put", Outcome: fsm.OutcomeOK}) {
		if b.fail(err); err != nil || asked[entry.Target] || !b.has(entry.Target) {
			continue
		}
		asked[entry.Target] = true
		party, err := b.s.Buyer(ctx, b.Account, entry.Target)
		b.fail(err)
		if o := objectIn(b.form, party); len(o) > 0 { // or it was cleared
			out[entry.Target] = o
		}
	}
	return out
}

// grantRecord is a credit grant with the budget that has it.
type grantRecord struct {
	Assignment string `json:"assignment"`
	Entity     string `json:"entity"`
	Subject    string `json:"subject,omitempty"`
	Capability string `json:"capability"`
	client.CreditGrant
}

// debitRecord is a debit with the budget that has it.
type debitRecord struct {
	Assignment string `json:"assignment"`
	client.CreditDebit
}

// creditGrants records the grants and debits of all budgets. They were paid for, so what remains of them must not get lost unseen.
func (b *specBuilder) creditGrants(ctx context.Context) {
	var prepaid, holders []string
	grants := recorded(b, "credit-grants", func(yield func(grantRecord, error) bool) {
		for x, err := range b.s.Balances(ctx, b.Account, client.AssignmentFilter{}) {
			if err != nil {
				yield(grantRecord{}, err)
				return
			}
			if x.CreditRemaining == nil {
				continue
			}
			for g, err := range b.s.CreditGrants(ctx, b.Account, x.Assignment) {
				if !yield(grantRecord{x.Assignment, x.Entity, x.Subject, x.Capability, g}, err) {
					return
				}
			}
			prepaid = append(prepaid, x.Assignment)
			if x.Subject == "" {
				holders = append(holders, x.Entity)
			}
		}
	})
	recorded(b, "credit-debits", func(yield func(debitRecord, error) bool) {
		for _, budget := range prepaid {
			for d, err := range b.s.CreditDebits(ctx, b.Account, budget) {
				if errors.Is(err, client.ErrNotFound) { // the node is of a release without debits
					break
				}
				if !yield(debitRecord{budget, d}, err) {
					return
				}
			}
		}
	})
	if live := slices.DeleteFunc(grants, func(g grantRecord) bool { return g.Remaining == 0 && g.RenewsAt == nil }); len(live) > 0 {
		b.notApplied("credit grants that can be spent or will renew (%d): records/credit-grants.ndjson has what remains of each", len(live))
	}
	slices.Sort(holders)
	b.plans(ctx, slices.Compact(holders))
}

type periodRecord struct {
	Entity string `json:"entity"`
	client.PlanPeriod
}

// plans records the plans of some entities, with their closed periods. Earlier releases have no such route.
func (b *specBuilder) plans(ctx context.Context, entities []string) {
	plans := recorded(b, "plans", func(yield func(client.EntityPlan, error) bool) {
		for _, id := range entities {
			p, err := b.s.EntityPlan(ctx, b.Account, id)
			hasNone := p.Status == "none" || errors.Is(err, client.ErrNotFound)
			if !hasNone && !yield(p, err) {
				return
			}
		}
	})
	recorded(b, "plan-periods", func(yield func(periodRecord, error) bool) {
		for _, p := range plans {
			for closed, err := range b.s.PlanPeriods(ctx, b.Account, p.Entity) {
				if !yield(periodRecord{p.Entity, closed}, err) {
					return
				}
			}
		}
	})
	if len(plans) > 0 {
		b.notApplied("customers' plans (%d): records/plans.ndjson has each one's terms, period and balance", len(plans))
	}
}

// services returns what has secrets, with variables in their places. It gives own the guardrails that have none.
func (b *specBuilder) services(ctx context.Context, own fileObject) fileObject {
	var providers, servers, guardrails, secretGuardrails, reports []fileObject
	for _, p := range recorded(b, "providers", b.s.Providers(ctx, b.Account)) {
		providers = append(providers, withVariables(objectIn(b.form, p), "provider", p.CredentialSet, p.HeaderNames))
	}
	for _, m := range recorded(b, "mcp-servers", b.s.MCPServers(ctx, b.Account)) {
		servers = append(servers, withVariables(objectIn(b.form, m), "mcp", m.CredentialSet, m.HeaderNames))
	}
	for _, g := range recorded(b, "guardrails", b.s.Guardrails(ctx, b.Account)) {
		if o := withVariables(objectIn(b.form, g), "guardrail", g.CredentialSet, g.HeaderNames); g.CredentialSet || len(g.HeaderNames) > 0 {
			secretGuardrails = append(secretGuardrails, o)
		} else {
			guardrails = append(guardrails, o)
		}
	}
	for _, r := range recorded(b, "cost-reports", b.s.CostReports(ctx, b.Account)) {
		o := objectIn(b.form, r)
		o["admin_key"] = variable("cost_report", r.ID, "admin_key")
		reports = append(reports, o)
	}
	own.set("guardrails", guardrails)
	out := fileObject{}
	out.set("providers", providers)
	out.set("mcp_servers", servers)
	out.set("guardrails", secretGuardrails)
	out.set("cost_reports", reports)
	policies, _ := own["policies"].([]fileObject)
	out.set("policies", takeGuardrails(policies, secretGuardrails))
	return out
}

// takeGuardrails removes some guardrails from the policies, and returns those policies as they were.
func takeGuardrails(policies, guardrails []fileObject) (whole []fileObject) {
	for _, p := range policies {
		used, _ := p["guardrails"].([]any)
		kept := slices.DeleteFunc(slices.Clone(used), func(id any) bool {
			return slices.ContainsFunc(guardrails, func(g fileObject) bool { return g["id"] == id })
		})
		if len(kept) < len(used) {
			whole = append(whole, maps.Clone(p))
			p.set("guardrails", kept)
		}
	}
	return whole
}

func withVariables(o fileObject, kind string, hasCredential bool, headerNames []string) fileObject {
	id, headers := fmt.Sprint(o["id"]), map[string]string{}
	if hasCredential {
		o["credential"] = variable(kind, id, "credential")
	}
	for _, name := range headerNames {
		headers[name] = variable(kind, id, name)
	}
	o.set("headers", headers)
	return o
}

// variable returns a reference to an environment variable, such as $PROVIDER_OPENAI_CREDENTIAL.
func variable(parts ...string) string {
	return "$" + strings.Map(func(r rune) rune {
		if r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' {
			return r
		}
		return '_'
	}, strings.ToUpper(strings.Join(parts, "_")))
}

// people records members and roles, and names what else apply's file has no place for. The URLs of channels and sinks
// may be secrets, so those are only counted.
func (b *specBuilder) people(ctx context.Context) {
	recorded(b, "roles", b.s.Roles(ctx, b.Account))
	members := recorded(b, "members", b.s.Members(ctx, b.Account))
	channels, errChannels := client.Collect(b.s.Channels(ctx, b.Account))
	sinks, errSinks := client.Collect(b.s.Sinks(ctx, b.Account))
	providers, errProviders := client.Collect(b.s.IdentityProviders(ctx, b.Account))
	b.fail(cmp.Or(errChannels, errSinks, errProviders))
	for _, kind := range []struct {
		name  string
		count int
	}{{"members and their roles", len(members)}, {"alert channels", len(channels)}, {"log sinks", len(sinks)}, {"identity providers", len(providers)}} {
		if kind.count > 0 {
			b.notApplied("%s (%d)", kind.name, kind.count)
		}
	}
}

// usedTypes returns the entity types that the file refers to, and those that they allow as parents.
func (b *specBuilder) usedTypes(ctx context.Context) (out []fileObject) {
	all, err := client.Collect(b.s.EntityTypes(ctx))
	b.fail(err)
	for known := -1; known < len(b.types); {
		known = len(b.types)
		for _, t := range all {
			for _, parent := range t.Parents {
				if b.types[t.ID] {
					b.types[parent] = true
				}
			}
		}
	}
	for _, t := range all {
		for _, parent := range b.parentTypes[t.ID] { // an entity has stayed in its place when the rule of its type changed
			if len(t.Parents) > 0 && !slices.Contains(t.Parents, parent) {
				t.Parents = append(t.Parents, parent)
			}
		}
		if b.types[t.ID] && t.ID != fsm.TypeAccount && t.ID != fsm.TypeKey {
			out = append(out, objectIn(b.form, t))
		}
	}
	return out
}

func (b *specBuilder) usedCapabilities() (out []fileObject) {
	for _, id := range slices.Sorted(maps.Keys(b.capabilities)) {
		if c := b.allCapabilities[id]; !c.Builtin {
			out = append(out, objectIn(b.form, c))
		}
	}
	return out
}
