package preview

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/policy"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/gateway"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/modelname"
)

// A call may name a model, an entity or a member that nothing here knows, so these are warnings and no errors. A caller
// who may not list a kind of thing learns nothing of its names.

// maxPatterns bounds the patterns of one write that are compared with every known model.
const maxPatterns = 64

var matchesNothing = client.WriteWarning{Code: "matches_nothing"}

// warnOfNames warns of the names in a resource that match nothing known.
func (p *run) warnOfNames(ctx context.Context, resource object) {
	for _, budget := range change.Objects(resource["budgets"]) {
		p.checkModels(ctx, change.Texts(budget["models"]), true)
	}
	switch p.kind {
	case kindBudget:
		p.checkModels(ctx, change.Texts(resource["models"]), true)
		p.checkScope(ctx, change.Texts(resource["scope"]))
		if name, value, ok := strings.Cut(change.Text(resource["subject"]), ":"); name == schema.SubjectMember {
			p.checkMembers(ctx, []string{value})
		} else if ok {
			p.checkSubject(name)
		}
	case kindDefault:
		p.checkSubject(change.Text(resource["subject"]))
	case kindPolicy:
		for _, rule := range []string{"allow", "block", "deny"} {
			p.checkModels(ctx, change.Texts(change.At(resource, "models."+rule)), false)
			p.checkTools(ctx, change.Texts(change.At(resource, "tools."+rule)))
			p.checkMembers(ctx, change.Texts(change.At(resource, "members."+rule)))
			p.checkProviders(ctx, change.Texts(change.At(resource, "providers."+rule)))
		}
		for _, f := range change.Objects(resource["fallbacks"]) {
			p.checkModels(ctx, []string{change.Text(f["from"]), change.Text(f["to"])}, true)
		}
	}
}

// knownModels returns the names in the price book, and those that the account's providers list.
func (p *run) knownModels() []string {
	if p.models != nil {
		return p.models
	}
	if book, err := p.real.BookAt(0); err == nil {
		p.models = book.Beginning("")
	}
	p.box.Machine.View(func(v *fsm.View) {
		for _, provider := range slices.Concat(gateway.Of(v).Providers(""), gateway.Of(v).Providers(p.account)) {
			for _, name := range slices.Concat(provider.Models, sortedKeys(provider.Aliases)) {
				p.models = append(p.models, modelname.Fold(name), modelname.Fold(provider.ID+"/"+name))
			}
		}
	})
	return p.models
}

// checkModels matches as a budget does, or else as a policy does.
func (p *run) checkModels(ctx context.Context, patterns []string, ofBudget bool) {
	for _, pattern := range patterns {
		if tool, ok := modelname.Tool(pattern); ok && ofBudget {
			p.checkTools(ctx, []string{tool})
			continue
		}
		// Advise has judged a policy's exact names. A colon marks an alias or a hosted tool.
		if !ofBudget && !strings.Contains(pattern, "*") || strings.Contains(pattern, ":") || p.patterns[pattern] {
			continue
		}
		if len(p.patterns) == maxPatterns {
			p.out.Sample = true
			return
		}
		p.patterns[pattern] = true
		matches := schema.NewModels([]string{pattern}).Has
		if !ofBudget {
			matches = new(policy.NewNames([]string{pattern})).Has
		}
		known, core := p.knownModels(), strings.Trim(modelname.Fold(pattern), "*")
		if len(known) == 0 || slices.ContainsFunc(known, matches) {
			continue
		}
		hint := ""
		if slices.ContainsFunc(known, func(name string) bool { return strings.Contains(name, core) }) {
			hint = " To match it anywhere in a name, write *" + core + "*."
		}
		p.warn(matchesNothing, "No model in the price book or at a provider matches %q.%s", pattern, hint)
	}
}

func (p *run) checkScope(ctx context.Context, scope []string) {
	if len(scope) == 0 || !p.readsAll(ctx, "entity:read") {
		return
	}
	for _, id := range scope {
		known := false
		p.box.Machine.View(func(v *fsm.View) { known = v.Entity(p.account, id) != nil })
		if !known {
			p.warn(matchesNothing, "No team, customer or key has the ID %q. Check the spelling. Otherwise, the budget will count only calls that send this exact ID.", id)
		}
	}
}

func (p *run) checkProviders(ctx context.Context, patterns []string) {
	if len(patterns) == 0 || !p.readsAll(ctx, "provider:read") {
		return
	}
	var all []*gateway.Provider
	p.box.Machine.View(func(v *fsm.View) {
		all = slices.Concat(gateway.Of(v).Providers(""), gateway.Of(v).Providers(p.account))
	})
	for _, pattern := range patterns[:min(len(patterns), maxPatterns)] {
		if !slices.ContainsFunc(all, func(x *gateway.Provider) bool { return modelname.Match(modelname.Fold(pattern), x.ID) }) {
			p.warn(matchesNothing, "%q does not match the ID of any provider added through the console, CLI or API. Check the spelling, and use the provider's ID.", pattern)
		}
	}
}

func (p *run) checkTools(ctx context.Context, tools []string) {
	if len(tools) == 0 || !p.readsAll(ctx, "provider:read") {
		return
	}
	var stored []*gateway.MCPServer
	p.box.Machine.View(func(v *fsm.View) { stored = gateway.Of(v).MCPServersFor(p.account) })
	var servers []string
	p.real.Machine().View(func(v *fsm.View) { // it knows the operators' account
		for _, s := range stored {
			if s.IsOpenTo(v, p.account) {
				servers = append(servers, modelname.Fold(s.ID))
			}
		}
	})
	for _, tool := range tools {
		server, _, _ := strings.Cut(modelname.Fold(tool), "/")
		if server != "*" && !strings.Contains(server, ":") && !slices.ContainsFunc(servers, func(id string) bool { return modelname.Match(server, id) }) {
			p.warn(matchesNothing, "The tool %q does not match any MCP server. Write the server's ID, a slash and the tool's name, such as github/delete_repo.", tool)
		}
	}
}

func (p *run) checkMembers(ctx context.Context, members []string) {
	if len(members) == 0 {
		return
	}
	mayList := p.readsAll(ctx, "member:read")
	for _, name := range members {
		listed, anybody := false, false
		p.real.Machine().View(func(v *fsm.View) {
			first, _ := people.Of(v).FindMembers(p.account, "", "", 1)
			listed, anybody = people.Of(v).HasMember(p.account, name), len(first) > 0
		})
		switch {
		case strings.HasPrefix(name, "@"):
			p.warn(matchesNothing, "No email address matches %q. For a whole domain in a policy, write *%s.", name, name)
		case strings.HasPrefix(name, "mem_"):
			p.warn(matchesNothing, "%q is a member ID, which does not work here. Use the member's email address instead.", name)
		case mayList && anybody && !listed && !strings.Contains(name, "*"):
			p.warn(matchesNothing, "%q is not a member of the account. Check the spelling. This setting applies only to calls that are made under exactly this name.", name)
		}
	}
}

// mistakenSubjects are what people write for a subject that is built in, or for a type.
var mistakenSubjects = map[string]string{
	"members": "the subject member", "user": "the subject member or end_user", "users": "the subject member or end_user", "email": "the subject member",
	"end_users": "the subject end_user", "enduser": "the subject end_user", "sessions": "the subject session", "key": "the type key", "keys": "the type key",
}

// checkSubject warns of a subject that no call has unless a client sends it. That is how tags work, so only a likely
// mistake needs a confirmation.
func (p *run) checkSubject(name string) {
	if slices.Contains([]string{"", schema.SubjectMember, "end_user", "session"}, name) {
		return
	}
	meant, inUse := mistakenSubjects[name], false
	p.real.Machine().View(func(v *fsm.View) {
		if v.EntityType(name) != nil {
			meant = "the type " + name
		}
		d := v.Default(p.account, p.id)
		if p.kind == kindDefault && d != nil {
			outside := v.Value(p.account, schema.Spender{Entity: d.Under, Subject: name + ":"})
			inUse = outside.Values > 0 || len(v.CustomersWithValues(d)) > 0
		}
	})
	switch {
	case inUse:
	case meant != "":
		p.warn(matchesNothing, "Bursar treats %q as a custom tag, so this setting applies only to calls that send that tag. Did you mean %s?", name, meant)
	default:
		p.warn(client.WriteWarning{Code: matchesNothing.Code, Expected: true}, "Bursar treats %q as a custom tag, so this setting applies only to calls that send that tag.", name)
	}
}

// passOnAdvice adds the warnings that the write's own response has.
func (p *run) passOnAdvice(response object) {
	if p.Method == http.MethodPost && strings.HasSuffix(p.Path, "/archive") { // compareEntities names the plans that continue
		return
	}
	isSaid := map[string]bool{} // by comparePolicies
	for _, r := range p.out.Resources {
		isSaid[policy.ReplacesDefault(r.ID)] = true
	}
	isOfUnknownModel := map[string]bool{}
	for _, field := range []string{"models.allow", "models.block"} {
		for _, model := range change.Texts(change.At(response, field)) {
			isOfUnknownModel[policy.UnknownModel(model)] = true
		}
	}
	for _, detail := range change.Texts(response["warnings"]) {
		switch {
		case isSaid[detail]:
		case isOfUnknownModel[detail]:
			p.warn(matchesNothing, "%s", detail)
		default:
			p.warn(client.WriteWarning{Code: "advice"}, "%s", detail)
		}
	}
}
