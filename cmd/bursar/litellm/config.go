package litellm

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/input"
)

// section is a mapping of config.yaml. Its scalars are text.
type section map[string]any

func (s section) section(name string) section {
	m, _ := s[name].(map[string]any)
	return m
}

func (s section) text(name string) string {
	text, _ := s[name].(string)
	return text
}

func (s section) list(name string) []any {
	items, _ := s[name].([]any)
	return items
}

// unknown returns the keys that have a value and are not among known, in ascending order.
func (s section) unknown(known []string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s)), func(key string) bool { return s[key] == nil || slices.Contains(known, key) })
}

// configFile is config.yaml, or a file that it includes.
type configFile struct {
	name string
	top  section
}

// config is config.yaml together with the files that it includes.
type config struct {
	file  string // the one that no other includes; empty: the export has none
	top   section
	from  map[string]string // the file of each section
	items []modelItem
}

// modelItem is an item of model_list, and where it stands.
type modelItem struct {
	file   string
	n      int
	fields section
}

// usedSettings has the sections of config.yaml that are imported, and which of their settings are, or
// are only about running LiteLLM itself. nil: all.
var usedSettings = map[string][]string{
	"model_list": nil, "credential_list": nil, "environment_variables": nil, "include": nil, "guardrails": nil,
	"general_settings": {"master_key", "database_url", "database_connection_pool_limit", "database_connection_timeout", "proxy_batch_write_at"},
	"litellm_settings": {
		"max_budget", "budget_duration", "max_end_user_budget", "max_end_user_budget_id", "timezone", "budget_reset_time", "model_alias_map",
		"telemetry", "set_verbose", "json_logs",
	},
	"router_settings": {"model_group_alias", "redis_host", "redis_port", "redis_password"},
}

var listSections = []string{"model_list", "credential_list", "include", "guardrails"}

func hasSettings[V any](top map[string]V) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(top)), func(part string) bool { _, known := usedSettings[part]; return known })
}

func (e *Export) readConfig(name string, text []byte) {
	var top map[string]any
	if err := input.YAML(text, &top); err != nil {
		why, _, _ := strings.Cut(err.Error(), "`") // the parser quotes the text after it, which may be a secret
		e.problem(name, "is neither JSON nor a LiteLLM config.yaml: %s", strings.Join(strings.Fields(why), " "))
		return
	}
	for _, part := range slices.Sorted(maps.Keys(usedSettings)) {
		switch isList := slices.Contains(listSections, part); {
		case top[part] == nil:
		case isList && section(top).list(part) == nil:
			e.problem(name, "%s must be a list", part)
		case !isList && section(top).section(part) == nil:
			e.problem(name, "%s must be a mapping of names to values", part)
		}
	}
	if !slices.ContainsFunc(e.configs, func(f *configFile) bool { return f.name == name }) {
		e.configs = append(e.configs, &configFile{name, top})
	}
}

// included returns the files that f includes, in its order. As in LiteLLM, a path starts at f's folder. A file
// that has been copied elsewhere is found by its name.
func (p *planner) included(f *configFile) (found []*configFile) {
	for _, entry := range f.top.list("include") {
		path, _ := entry.(string)
		if !filepath.IsAbs(path) {
			path = filepath.Join(filepath.Dir(f.name), path)
		}
		same := slices.DeleteFunc(slices.Clone(p.export.configs), func(o *configFile) bool { return filepath.Clean(o.name) != path })
		if len(same) == 0 {
			same = slices.DeleteFunc(slices.Clone(p.export.configs), func(o *configFile) bool {
				return o == f || filepath.Base(o.name) != filepath.Base(path)
			})
		}
		if len(same) != 1 {
			p.problem(f.name, "includes other files; name %.200q on the command line, too", path)
			continue
		}
		found = append(found, same[0])
	}
	return found
}

// mergeConfig merges the files as LiteLLM does, whatever their order on the command line: breadth first, each once.
func (p *planner) mergeConfig() {
	includes, isPart := map[*configFile][]*configFile{}, map[*configFile]bool{}
	for _, f := range p.export.configs {
		includes[f] = p.included(f)
		for _, part := range includes[f] {
			isPart[part] = isPart[part] || part != f
		}
	}
	roots := slices.DeleteFunc(slices.Clone(p.export.configs), func(f *configFile) bool { return isPart[f] })
	p.config.top, p.config.from = section{}, map[string]string{}
	merged := map[*configFile]bool{}
	for _, root := range roots {
		if !hasSettings(root.top) {
			p.problem(root.name, "is neither JSON nor a LiteLLM config.yaml: it has no model_list and no settings")
		}
		if p.config.file == "" {
			p.config.file = root.name
		}
		for pending := []*configFile{root}; len(pending) > 0; pending = pending[1:] {
			if f := pending[0]; !merged[f] {
				p.merge(f, f != root)
				merged[f], pending = true, append(pending, includes[f]...)
			}
		}
	}
	if i := slices.IndexFunc(p.export.configs, func(f *configFile) bool { return !merged[f] }); i >= 0 {
		p.problem(p.export.configs[i].name, "is in a circle of includes; take the main file out of every include")
	}
	p.noteSettings()
}

// merge adds a file's lists to those before. Any other section of an included file replaces the one before.
func (p *planner) merge(f *configFile, isIncluded bool) {
	c := &p.config
	for _, part := range slices.Sorted(maps.Keys(f.top)) {
		value := f.top[part]
		switch more, before := f.top.list(part), c.top.section(part); {
		case part == "include":
			continue
		case more != nil:
			value = slices.Concat(c.top.list(part), more)
		case c.top[part] == nil:
		case isIncluded:
			p.note(c.from[part], "%.60q is replaced as a whole by that of %s, as in LiteLLM", part, f.name)
		default: // LiteLLM reads one main file, so nothing says which of two counts
			all := map[string]any{}
			maps.Copy(all, before)
			for _, name := range f.top.section(part).unknown(nil) {
				if all[name] != nil {
					p.note(c.from[part], "%.80q is replaced by that of %s, which comes later on the command line", part+"."+name, f.name)
				}
				all[name] = f.top.section(part)[name]
			}
			if value = all; before == nil {
				continue
			}
		}
		c.top[part], c.from[part] = value, f.name
	}
	if c.top["model_list"] == nil {
		c.items = nil
	}
	for i, item := range f.top.list("model_list") {
		fields, _ := item.(map[string]any)
		c.items = append(c.items, modelItem{f.name, i + 1, fields})
	}
}

// noteSettings reports every section and setting that is not imported.
func (p *planner) noteSettings() {
	c := &p.config
	for _, part := range c.top.unknown(nil) {
		used, known := usedSettings[part]
		if !known {
			p.note(c.from[part], "%.60q has no counterpart", part)
		}
		if used == nil {
			continue
		}
		for _, setting := range c.top.section(part).unknown(used) {
			if setting != "routing_strategy" || c.top.section(part).text(setting) != "simple-shuffle" {
				p.note(c.from[part], "%.80q has no counterpart", part+"."+setting)
			}
		}
	}
}
