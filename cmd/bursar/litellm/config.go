package litellm

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// configText is config.yaml, or a file that it includes.
type configText struct {
	name string
	text []byte
}

// configFile is a configText that has been parsed.
type configFile struct {
	name string
	top  *setting
}

// config is config.yaml together with the files that it includes.
type config struct {
	files []*configFile
	file  string   // the one that no other includes; empty: the export has none
	top   *setting // the merged sections, whose settings still belong to their files
}

// The sections that are imported.
var (
	listSections    = []string{"model_list", "credential_list", "include", "guardrails"}
	mappingSections = []string{"environment_variables", "general_settings", "litellm_settings", "router_settings", "mcp_servers"}
)

// ownSettings are only about running LiteLLM itself, and decide no call.
var ownSettings = map[string][]string{
	"general_settings": {"database_url", "database_connection_pool_limit", "database_connection_timeout", "proxy_batch_write_at"},
	"litellm_settings": {"telemetry", "set_verbose", "json_logs"},
	"router_settings":  {"redis_host", "redis_port", "redis_password"},
}

const (
	useTrust  = "is not imported, so calls that use a JWT will fail with status 401. To accept those calls, add the JWT issuer with `bursar trust set`"
	usePolicy = "is left out, so its guardrails scan no calls. Add them to a policy with `bursar policy set --guardrail`"
)

// advice says what to do about a setting that is not imported, where Bursar has another way.
var advice = map[string]string{
	"general_settings.enable_jwt_auth":   useTrust,
	"general_settings.litellm_jwtauth":   useTrust,
	"general_settings.store_model_in_db": "lets LiteLLM keep models, guardrails and MCP servers in its database, but only those in config.yaml are imported. To import the others, add them to config.yaml",
	"policies":                           usePolicy,
}

func hasSettings[V any](top map[string]V) bool {
	return slices.ContainsFunc(slices.Concat(listSections, mappingSections), func(part string) bool { _, has := top[part]; return has })
}

func (e *Export) readConfig(name string, text []byte) {
	if e.readManifests(name, text) {
		return
	}
	if _, err := input.YAMLLastWins(text, new(map[string]any)); err != nil { // this also bounds what aliases expand to
		why, _, _ := strings.Cut(err.Error(), "`") // the parser quotes the text after it, which may be a secret
		e.problem(name, "This file is neither JSON nor a LiteLLM config.yaml: %s", strings.Join(strings.Fields(why), " "))
		return
	}
	if !slices.ContainsFunc(e.configs, func(f configText) bool { return f.name == name }) {
		e.configs = append(e.configs, configText{name, text})
	}
}

// parseConfigs gives each plan settings of its own, since they remember what it has read.
func (p *planner) parseConfigs() {
	for _, c := range p.export.configs {
		top := &setting{where: c.name}
		replaced, err := input.YAMLLastWins(c.text, top)
		if err != nil {
			p.problem(c.name, "This file has a setting whose name is not plain text. Check that the file is your LiteLLM config.yaml, and correct that name.")
			continue
		}
		for _, line := range replaced {
			p.note(Ignored, c.name, "The setting in line %d appears again later in the file. As in LiteLLM, only the last value counts.", line)
		}
		if chart := top.get("proxy_config"); chart != nil && !hasSettings(top.members) {
			p.note(Ignored, c.name, "This is a values file for LiteLLM's Helm chart. Only its proxy_config section is read. Run the import with the chart's environment variables set.")
			top, chart.where = chart, c.name
		}
		for _, part := range listSections {
			p.items(top.get(part))
		}
		for _, part := range mappingSections {
			p.members(top.get(part))
		}
		p.config.files = append(p.config.files, &configFile{c.name, top})
	}
}

// included returns the files that f includes, in its order. As in LiteLLM, a path starts at f's folder. A file
// that has been copied elsewhere is found by its name.
func (p *planner) included(f *configFile) (found []*configFile) {
	for _, path := range p.texts(f.top.get("include")) {
		if !filepath.IsAbs(path) {
			path = filepath.Join(filepath.Dir(f.name), path)
		}
		same := slices.DeleteFunc(slices.Clone(p.config.files), func(o *configFile) bool { return filepath.Clean(o.name) != path })
		if len(same) == 0 {
			same = slices.DeleteFunc(slices.Clone(p.config.files), func(o *configFile) bool {
				return o == f || filepath.Base(o.name) != filepath.Base(path)
			})
		}
		if len(same) != 1 {
			p.problem(f.name, "This file includes other files. Add %.200q to the command line too.", path)
			continue
		}
		found = append(found, same[0])
	}
	return found
}

// mergeConfig merges the files as LiteLLM does, whatever their order on the command line: breadth first, each once.
func (p *planner) mergeConfig() {
	c := &p.config
	includes, isPart := map[*configFile][]*configFile{}, map[*configFile]bool{}
	for _, f := range c.files {
		includes[f] = p.included(f)
		for _, part := range includes[f] {
			isPart[part] = isPart[part] || part != f
		}
	}
	roots := slices.DeleteFunc(slices.Clone(c.files), func(f *configFile) bool { return isPart[f] })
	c.top = &setting{kind: yaml.MappingNode, members: map[string]*setting{}}
	merged := map[*configFile]bool{}
	for _, root := range roots {
		if !hasSettings(root.top.members) {
			p.problem(root.name, "This file is neither JSON nor a LiteLLM config.yaml. It has no model_list and no settings.")
		}
		if c.file == "" {
			c.file = root.name
		}
		for pending := []*configFile{root}; len(pending) > 0; pending = pending[1:] {
			if f := pending[0]; !merged[f] {
				p.merge(f, f != root)
				merged[f], pending = true, append(pending, includes[f]...)
			}
		}
	}
	if i := slices.IndexFunc(c.files, func(f *configFile) bool { return !merged[f] }); i >= 0 {
		p.problem(c.files[i].name, "This file cannot be imported, because your config files include each other in a loop. Remove your main config.yaml from every include list.")
	}
}

// merge adds a file's lists to those before. Any other section of an included file replaces the one before.
func (p *planner) merge(f *configFile, isIncluded bool) {
	sections := p.config.top.members
	for _, part := range sorting.Keys(f.top.members) {
		value, before := f.top.members[part], sections[part]
		switch {
		case before == nil:
			sections[part] = value
		case before.is(yaml.SequenceNode) && value.is(yaml.SequenceNode):
			sections[part] = &setting{kind: yaml.SequenceNode, items: slices.Concat(before.items, value.items), where: f.name}
		case isIncluded:
			where, _ := before.locate()
			p.note(Ignored, where, "The section %.60q is ignored, because the included file %s replaces it with a section of the same name. LiteLLM does the same.", part, f.name)
			dismiss(before)
			sections[part] = value
		case before.is(yaml.MappingNode) && value.is(yaml.MappingNode): // LiteLLM reads one main file, so nothing says which of two counts
			both := &setting{kind: yaml.MappingNode, members: map[string]*setting{}, where: f.name}
			maps.Copy(both.members, before.members)
			for _, member := range p.members(value) {
				if old := both.members[member.name]; old != nil {
					where, path := old.locate()
					p.note(Ignored, where, "The setting %.80q is replaced by the same setting in %s, which comes later on the command line.", path, f.name)
					dismiss(old)
				}
				both.members[member.name] = member
			}
			sections[part] = both
		}
	}
}

// listed returns the items of a section, and has remarks name each by its place and by one of its settings.
func (p *planner) listed(part, nameSetting string) []*setting {
	items := p.items(p.config.top.get(part))
	for _, item := range items {
		if item.where == "" {
			file, _ := item.locate()
			item.where = place(file, part, 1+slices.Index(item.parent.items, item), item.get(nameSetting).written())
		}
	}
	return items
}

// setting returns a member of litellm_settings.
func (p *planner) setting(name string) *setting { return p.config.top.get("litellm_settings", name) }

// readProxySettings reads the settings that are about the proxy as a whole.
func (p *planner) readProxySettings() {
	top := p.config.top
	for _, f := range p.config.files {
		dismiss(f.top.get("environment_variables")) // they count through the settings that refer to them
	}
	for part, names := range ownSettings {
		for _, name := range names {
			dismiss(top.get(part, name))
		}
	}
	if strategy := top.get("router_settings", "routing_strategy"); strategy.written() == "simple-shuffle" {
		dismiss(strategy)
	}
	if key := top.get("general_settings", "master_key"); key != nil || p.config.file != "" && p.variable("LITELLM_MASTER_KEY") != "" {
		p.note(Refused, p.config.file, "LiteLLM's master key (master_key) is left out, so callers that send it get status 401. Give each of them a key from `bursar key create`.")
		dismiss(key)
	}
}

// readUserHeaders reads which header names the end user.
func (p *planner) readUserHeaders() {
	general := p.config.top.get("general_settings")
	names := []string{p.text(general.get("user_header_name"))}
	for _, item := range p.items(general.get("user_header_mappings")) {
		if name := p.text(item.get("header_name")); p.text(item.get("litellm_user_role")) == "customer" {
			names = append(names, name)
		} else {
			p.note(Unlimited, p.config.file, "The header %.60q in user_header_mappings is not imported. Calls are not charged to the user that this header names. To identify members by that header, run `bursar account set --member-header`.", name)
		}
	}
	for _, name := range names {
		switch err := input.CheckUserHeader(name); {
		case name == "" || strings.EqualFold(name, p.EndUserHeader):
		case err != nil:
			p.note(Unlimited, p.config.file, "The header %.60q cannot be used to identify end users: %v", name, err)
		case p.EndUserHeader != "":
			p.note(Unlimited, p.config.file, "The header %.60q cannot be used to identify end users. An account can have only one such header, and this account uses %s.", name, p.EndUserHeader)
		default:
			p.EndUserHeader = name
		}
	}
}
