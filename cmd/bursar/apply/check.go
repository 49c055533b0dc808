package apply

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/enforcer/policy"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// fileCheck finds the errors in a configuration file before anything is written. It checks amounts, periods, IDs and
// environment variables, and that each referenced object is in the file or the cluster. fileCheck never writes.
type fileCheck struct {
	conn     *cli.Conn
	part     section                   // part is the section of the file that is being checked.
	ids      map[[2]string]*references // ids holds the known IDs by account and resource type.
	accounts map[string]bool           // accounts marks checked accounts; a file may list one twice.
	marks    entryMarks
	problems []string
}

// check returns all the mistakes in the file as one cli.UsageError, or nil if the file is valid.
func (f *configuration) check(ctx context.Context, s *cli.Conn) error {
	c := &fileCheck{conn: s.Quiet(), ids: map[[2]string]*references{}, accounts: map[string]bool{}, marks: f.marks}
	c.section(ctx, sectionOf(f))
	if len(c.problems) == 0 {
		return nil
	}
	return nothingApplied(c.problems)
}

func (c *fileCheck) section(ctx context.Context, part section) {
	outer := c.part
	c.part = part
	for _, k := range Kinds() {
		if entries := part.entries(k); len(entries) > 0 {
			c.list(ctx, k, entries)
		}
	}
	if part.entry != nil {
		c.members(ctx, "account "+part.account, part.entry)
	}
	c.part = outer
}

// in returns the prefix of an error message, such as "account acme: ". The prefix is empty outside an account.
func (c *fileCheck) in() string {
	if c.part.entry == nil {
		return ""
	}
	return "account " + c.part.account + ": "
}

func (c *fileCheck) list(ctx context.Context, k *kind, entries []any) {
	known, setting := c.references(ctx, k.key), change.OfType(reflect.TypeOf(entries[0]))
	for _, entry := range entries { // Collect all IDs first, because a file may list a parent after its child.
		if g, ok := entry.(*client.Guardrail); ok && c.marks.cannotCreate(g) && known.lacks(g.ID) {
			const format = "This guardrail cannot be created, because its full URL or its secrets are missing from the file. " +
				"Add the missing values, or first apply %s from your account export."
			c.add(c.in()+"guardrail "+g.ID, message.New(format, exportGuardrails))
		}
		if id := idOf(entry); id != "" {
			known.declared[id] = true
		}
	}
	for _, entry := range entries {
		where := c.in() + k.Noun + " " + k.NameOf(c.part.account, entry)
		if a, ok := entry.(*client.Assignment); ok {
			where = fmt.Sprintf("%s%s budget of %s", c.in(), a.Capability, a.Entity)
		}
		if k.name == nil && !k.isSingle {
			if idOf(entry) == "" {
				c.add(c.in()+change.Noun(k.key), message.New("Each %s needs an id.", k.Noun))
				continue
			}
			c.fields(where, func(f *schema.Faults) { f.ID("id", "ID", idOf(entry)) })
		}
		if c.part.entry != nil {
			for _, r := range setting.References(change.ObjectOf(entry)) {
				// Leave unknown entities in the scope and markups fields for the cluster to refuse. Reporting them here
				// would change the command's exit status, on which scripts may rely.
				if r.Field != "scope" && r.Field != "markups" {
					c.refers(ctx, where, r.Noun, r.ID, "entities")
				}
			}
		}
		var err error
		if k.put != nil {
			entry, err = k.withSecrets(entry)
		}
		c.add(where, err)
		if err == nil && k.put != nil && !k.previewed {
			c.bounds(where, setting, change.ObjectOf(entry))
		}
		if err == nil && k.check != nil {
			k.check(c, ctx, where, entry)
		}
	}
}

func nothingApplied(problems []string) error {
	text := strings.Join(problems[:min(len(problems), MaxProblemsShown)], "\n  ")
	if more := len(problems) - MaxProblemsShown; more > 0 {
		text += fmt.Sprintf("\n  and %d more", more)
	}
	return cli.UsageError{Err: message.New("Nothing was applied. Fix this first:\n  %s", text)}
}

func (c *fileCheck) add(where string, err error) {
	if err != nil {
		c.problems = append(c.problems, where+": "+strings.ReplaceAll(err.Error(), "\n", "; "))
	}
}

// addUsage records an error only if the file is at fault. Other errors, such as a failed request, are left for the
// later write to report.
func (c *fileCheck) addUsage(where string, err error) {
	if _, ok := errors.AsType[cli.UsageError](err); ok {
		c.add(where, err)
	}
}

// fields runs one of the cluster's own validators, such as for IDs, names or periods, and records each fault.
func (c *fileCheck) fields(where string, check func(*schema.Faults)) {
	var faults schema.Faults
	check(&faults)
	if err := faults.Err(); err != nil {
		for _, field := range err.Fields {
			c.add(where, fmt.Errorf("%s: %s", field.Field, field.Message))
		}
	}
}

// maxAsked is how many IDs are looked up with one request each. Beyond that, listing all objects is probably faster.
const maxAsked = 50

// references holds the IDs of one resource type that a file may refer to: the file's own IDs, and the cluster's IDs.
type references struct {
	declared map[string]bool
	stored   func() (complete bool) // stored adds the cluster's IDs to the declared map; it lists them only once.
	get      func(id string) error  // get looks up one ID in the cluster. If nil, the whole list is fetched.
	asked    int
}

// references returns the known IDs for a list of the file, such as "policies", in the account that is being checked.
func (c *fileCheck) references(ctx context.Context, key string) *references {
	account := c.part.account
	if !c.part.lists[key].IsValid() {
		account = ""
	}
	if r := c.ids[[2]string{account, key}]; r != nil {
		return r
	}
	r := &references{declared: map[string]bool{}}
	c.ids[[2]string{account, key}] = r
	r.stored = sync.OnceValue(func() bool {
		all, err := storedObjects(ctx, c.conn, kindOf(key), account, 0)
		for _, x := range all {
			r.declared[idOf(x)] = true
		}
		// If listing fails, no ID is reported as missing: a token may be allowed to write objects that it cannot list.
		return err == nil || errors.Is(err, client.ErrNotFound)
	})
	if key == "entities" {
		r.declared[account] = true
		r.get = func(id string) error { _, err := c.conn.Entity(ctx, account, id); return err }
	}
	return r
}

func (r *references) lacks(id string) bool {
	if !r.declared[id] && r.get != nil && r.asked < maxAsked && schema.ValidID(id) {
		r.asked++
		r.declared[id] = !errors.Is(r.get(id), client.ErrNotFound)
		return !r.declared[id]
	}
	return !r.declared[id] && r.stored() && !r.declared[id]
}

func (c *fileCheck) refers(ctx context.Context, where, what, id, key string) {
	// Do not check an ID that has the API key prefix: a budget may name a key where an entity is expected.
	if !strings.HasPrefix(id, access.IDPrefix) && c.references(ctx, key).lacks(id) {
		c.add(where, message.New("The %s %q is neither in the file nor in the cluster. Check its spelling, or add it to the file.", what, id))
	}
}

// bounds checks an entry's fields against the enum, minimum and maximum tags of the entry's API type.
func (c *fileCheck) bounds(where string, setting *change.Setting, entry change.Object) {
	for _, f := range setting.Fields {
		if f.ReadOnly {
			continue
		}
		switch value := entry[f.Name].(type) {
		case string:
			if choices := f.Tag("enum"); choices != "" && !slices.Contains(strings.Split(choices, ","), value) {
				c.add(where, message.New("The field %s cannot be %q. Use one of: %s.", f.Name, value, strings.ReplaceAll(strings.Trim(choices, ","), ",", ", ")))
			}
		case json.Number:
			// A float is safe here, because no field that holds money or usage has minimum and maximum tags.
			n, _ := value.Float64()
			least, errLeast := strconv.ParseFloat(f.Tag("minimum"), 64)
			most, errMost := strconv.ParseFloat(f.Tag("maximum"), 64)
			isOutside := n < least || n > most
			if errLeast == nil && errMost == nil && isOutside {
				c.add(where, message.New("The field %s cannot be %s. Use %v to %v.", f.Name, value, least, most))
			}
		}
	}
}

func (c *fileCheck) entityType(_ context.Context, where string, t *client.EntityType) {
	c.fields(where, func(f *schema.Faults) { f.Name("name", "entity type's name", t.Name) })
}

func (c *fileCheck) accountEntry(ctx context.Context, where string, a *accountEntry) {
	if isFirst := !c.accounts[a.ID]; isFirst && a.Name == "" {
		if _, err := c.conn.Account(ctx, a.ID); errors.Is(err, client.ErrNotFound) {
			c.add(where, message.New("This account does not exist. To create it, give it a name."))
		}
	}
	c.accounts[a.ID] = true
	c.fields(where, func(f *schema.Faults) {
		f.Name("name", "account's name", a.Name)
		schema.Cadence{Every: period.EveryDay, Timezone: a.Timezone}.Check(f.Add)
	})
	c.section(ctx, sectionOf(a))
}

func (c *fileCheck) entity(ctx context.Context, where string, e *client.Entity) {
	c.fields(where, func(f *schema.Faults) { f.Name("name", "name", e.Name) })
	if e.Type != schema.TypeAccount { // The type of an account's root entity is built in, so it needs no check.
		c.refers(ctx, where, "entity type", e.Type, "entity_types")
	}
}

func (c *fileCheck) defaultEntry(ctx context.Context, where string, d *defaultEntry) {
	c.fields(where, func(f *schema.Faults) { f.Thresholds("alert_thresholds", d.AlertThresholds) })
	_, err := d.budgets(ctx, c.conn)
	c.addUsage(where, err)
	c.budgets(where, d.Budgets, d.Timezone)
}

func (c *fileCheck) retention(_ context.Context, where string, r *client.Retention) {
	if r.Days == nil {
		return
	}
	if days := *r.Days; days < schema.MinRetentionDays || days > schema.MaxRetentionDays {
		c.add(where, message.New("The retention period cannot be %d days. Use %d to %d days, or leave out the field days.", days, schema.MinRetentionDays,
			schema.MaxRetentionDays))
	}
}

func (c *fileCheck) key(ctx context.Context, where string, k *client.Key) {
	if k.Name == "" || k.Entity == "" {
		c.add(where, message.New("A key needs both a name and an entity."))
	}
	c.budgets(where, k.Budgets, "")
	for _, id := range k.Policies {
		c.refers(ctx, where, "policy", id, "policies")
	}
}

func (c *fileCheck) assignment(_ context.Context, where string, a *client.Assignment) {
	c.fields(where, func(f *schema.Faults) {
		checkTerms(f, client.Budget{Cadence: a.Cadence, AlertThresholds: a.AlertThresholds, Models: a.Models, Enforcement: a.Enforcement})
		if m := schema.Mode(a.Mode); m != "" && m != schema.Cap && m != schema.Allocated {
			f.Add("mode", "The mode must be cap or allocated, not %q.", m)
		}
	})
	if a.Subject == "" && a.Entity == "" {
		c.add(where, message.New("A budget needs an entity, such as a team or a customer."))
	}
}

func checkTerms(f *schema.Faults, b client.Budget) {
	f.Cadence("cadence", StoredCadence(b.Cadence))
	f.Thresholds("alert_thresholds", b.AlertThresholds)
	f.Models("models", schema.NewModels(b.Models))
	if e := schema.Enforcement(b.Enforcement); e != "" && e != schema.Hard && e != schema.Soft {
		f.Add("enforcement", "The enforcement must be hard or soft, not %q.", e)
	}
}

// budgets checks the budgets of a default, a policy or a key. timezone is used for budgets that name no time zone.
func (c *fileCheck) budgets(where string, budgets []client.Budget, timezone string) {
	for _, b := range budgets {
		b.Cadence.Timezone = cmp.Or(b.Cadence.Timezone, timezone)
		c.fields(where+": "+b.Capability+" budget", func(f *schema.Faults) { checkTerms(f, b) })
	}
}

func (c *fileCheck) policy(ctx context.Context, where string, p *policyEntry) {
	tools := cmp.Or(p.Tools, new(client.ToolLists))
	c.fields(where, func(f *schema.Faults) { f.Name("name", "policy's name", p.Name) })
	c.fields(where, func(f *schema.Faults) { access.CheckTools(f, access.Lists(*tools)) })
	for _, id := range p.Guardrails {
		c.refers(ctx, where, "guardrail", id, "guardrails")
	}
	c.budgets(where, p.Budgets, "")
	for _, limit := range p.RateLimits {
		if access.Periods[access.Every(limit.Every)] == 0 {
			c.add(where, message.New("The rate limit on %s cannot be per %q. Use second, minute, hour or day.", limit.Capability, limit.Every))
		}
	}
	providers := cmp.Or(p.Providers, new(client.ProviderLists))
	for _, names := range [][]string{p.Models.Allow, p.Models.Block, p.Members.Allow, p.Members.Deny, tools.Allow, tools.Block, providers.Allow, providers.Block} {
		if _, wrong := policy.CheckNames(names); wrong != "" {
			c.add(where, errors.New(wrong))
		}
	}
	for _, text := range slices.Concat(p.IPs.Allow, p.IPs.Block) {
		_, err := policy.ParseRange(text)
		c.add(where, err)
	}
}

// checkLines reads an NDJSON file without writing anything. It finds only the errors that a single line shows.
func checkLines(ctx context.Context, s *cli.Conn, path string, from int) error {
	in, err := cli.OpenInput(path)
	if err != nil {
		return err
	}
	defer in.Close()
	r := &lineReader{s: s.Quiet(), from: from, send: func(*lineWrite) error { return nil }}
	if err := r.read(ctx, in); err != nil {
		return message.New("--file %s: %w\nNothing was applied.", path, err)
	}
	return nil
}
