package litellm

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/bursar-dev/bursar/internal/sorting"
)

// Invariant: every value of config.yaml is read, or dismissed, or named in the report.
//
// No list says which settings are imported. A setting remembers that it was read, and noteUnread reports the rest. The readers in
// this file are the only way to a value. Each follows os.environ/NAME, and makes a value of the wrong type a problem.

// setting is a value of config.yaml: a scalar, a list or a mapping. A setting that is absent or null is nil, and has all methods.
type setting struct {
	kind    yaml.Kind
	scalar  string
	quoted  bool // the scalar is text, whatever it looks like
	items   []*setting
	members map[string]*setting

	parent *setting
	name   string // in the parent, if that is a mapping
	where  string // set on a file, and on an item that remarks name, such as a deployment
	opened bool   // members or items have been looked up, so each is reported by itself
	read   bool
}

// UnmarshalYAML implements yaml.Unmarshaler.
func (s *setting) UnmarshalYAML(n *yaml.Node) (err error) {
	switch s.kind = n.Kind; s.kind {
	case yaml.MappingNode:
		err = n.Decode(&s.members)
	case yaml.SequenceNode:
		err = n.Decode(&s.items)
	default:
		s.scalar, s.quoted = n.Value, n.Style&^yaml.TaggedStyle != 0 || n.Style != 0 && n.ShortTag() == "!!str"
	}
	for name, member := range s.members {
		if member != nil {
			member.parent, member.name = s, name
		}
	}
	for _, item := range s.items {
		if item != nil {
			item.parent = s
		}
	}
	return err
}

// get returns the member at a path of names.
func (s *setting) get(path ...string) *setting {
	for _, name := range path {
		if s == nil {
			break
		}
		s.opened = true
		s = s.members[name]
	}
	return s
}

func (s *setting) is(kind yaml.Kind) bool { return s != nil && s.kind == kind }

// written returns a scalar as the file has it, for a remark or a look ahead. That does not count as reading it.
func (s *setting) written() string {
	if s == nil {
		return ""
	}
	return s.scalar
}

// dismiss keeps a setting and all below it out of the report. The caller has reported it, or it decides no call.
func dismiss(all ...*setting) {
	for _, s := range all {
		if s != nil {
			s.read = true
		}
	}
}

// firstOf returns the first of two settings that is there. LiteLLM ignores the second then, too.
func firstOf(first, second *setting) *setting {
	if first == nil {
		return second
	}
	dismiss(second)
	return first
}

// locate returns the file or item that a setting belongs to, and its path there.
func (s *setting) locate() (where, path string) {
	for ; s.where == ""; s = s.parent {
		if s.name != "" {
			path = strings.TrimSuffix(s.name+"."+path, ".")
		}
	}
	return s.where, printable(strings.TrimPrefix(path, "litellm_params."))
}

// unread returns the topmost settings that have a value and have not been read, in the order of their names.
func (s *setting) unread() (all []*setting) {
	switch {
	case s == nil || s.read:
		return nil
	case s.kind != yaml.ScalarNode && len(s.members)+len(s.items) == 0:
		return nil
	case s.kind == yaml.ScalarNode || !s.opened:
		return []*setting{s}
	}
	for _, name := range sorting.Keys(s.members) {
		all = append(all, s.members[name].unread()...)
	}
	for _, item := range s.items {
		all = append(all, item.unread()...)
	}
	return all
}

// noteUnread reports every setting that nothing has read: those of a file one by one, and those of an item together.
func (p *planner) noteUnread() {
	for _, f := range p.config.files {
		var items []string
		paths := map[string][]string{}
		for _, s := range f.top.unread() {
			where, path := s.locate()
			if where == f.name {
				p.note(consequenceOf(path), where, "The setting %.80q %s.", path, cmp.Or(advice[path], "has no counterpart in Bursar, and is not imported"))
				continue
			}
			if paths[where] == nil {
				items = append(items, where)
			}
			paths[where] = append(paths[where], cmp.Or(path, "this item"))
		}
		for _, where := range items {
			p.note(consequenceOf(paths[where]...), where, "Bursar has no counterpart for %.2000s.", strings.Join(paths[where], ", "))
		}
	}
}

// wrong makes a setting a problem. The value is never shown, since it may be a secret.
func (p *planner) wrong(s *setting, format string, args ...any) {
	where, path := s.locate()
	p.problem(where, "%.80s%s", path, fmt.Sprintf(format, args...))
	dismiss(s)
}

// variableName returns the environment variable that a scalar refers to. As in LiteLLM, an item of a list refers to none.
func (s *setting) variableName() (string, bool) {
	name, ok := strings.CutPrefix(s.written(), "os.environ/")
	return name, ok && s.parent.is(yaml.MappingNode)
}

// text reads a scalar, or the variable that it refers to.
func (p *planner) text(s *setting) string {
	if s == nil {
		return ""
	}
	if s.read = true; s.kind != yaml.ScalarNode {
		p.wrong(s, " must be one value, not a list or a mapping.")
	}
	name, ok := s.variableName()
	if !ok {
		return s.scalar
	}
	value := p.variable(name)
	if value == "" {
		p.wrong(s, " needs the environment variable %.60q, which is not set. Run the import with LiteLLM's environment variables.", name)
	}
	return value
}

// textOr reads a setting, or else the first of the variables that is set.
func (p *planner) textOr(s *setting, variables string) string {
	value := p.text(s)
	for variable := range strings.FieldsSeq(variables) {
		value = cmp.Or(value, p.variable(variable))
	}
	return value
}

func (p *planner) variable(name string) string {
	value := p.config.top.get("environment_variables", name).written()
	if other, ok := strings.CutPrefix(value, "os.environ/"); ok {
		return p.Getenv(other)
	}
	return cmp.Or(value, p.Getenv(name))
}

// flag reads a boolean in the spellings of Pydantic, with which LiteLLM reads most of them.
func (p *planner) flag(s *setting, otherwise bool) bool {
	switch strings.ToLower(strings.TrimSpace(p.text(s))) {
	case "true", "t", "yes", "y", "on", "1":
		return true
	case "false", "f", "no", "n", "off", "0":
		return false
	case "":
	default:
		p.wrong(s, " must be true or false.")
	}
	return otherwise
}

// number reads a number of at least least. ok is false if there is none.
func (p *planner) number(s *setting, least float64) (n float64, ok bool) {
	text := strings.TrimSpace(p.text(s))
	if text == "" {
		return 0, false
	}
	n, err := strconv.ParseFloat(strings.ReplaceAll(text, "_", ""), 64)
	switch {
	case err != nil || math.IsNaN(n) || math.IsInf(n, 0):
		p.wrong(s, " must be a number, such as 250.50.")
	case n < least:
		p.wrong(s, " must be a number, %v or more.", least)
	default:
		return n, true
	}
	return 0, false
}

// timeoutMS reads a timeout in seconds, and reports it if it must change to be within Bursar's bounds. 0: there is none.
func (p *planner) timeoutMS(s *setting, mostSeconds float64) int64 {
	const leastSeconds = 0.1
	seconds, ok := p.number(s, 0)
	if !ok {
		return 0
	}
	bounded := min(max(seconds, leastSeconds), mostSeconds)
	if bounded != seconds {
		where, path := s.locate()
		p.note(Changed, where, "%s becomes %v seconds, because Bursar allows only %v to %v.", path, bounded, leastSeconds, mostSeconds)
	}
	return int64(math.Round(bounded * 1000))
}

// items opens a list, and returns its items that are not null.
func (p *planner) items(s *setting) []*setting {
	if s == nil {
		return nil
	}
	if s.opened = true; s.kind != yaml.SequenceNode {
		p.wrong(s, " must be a list.")
	}
	return slices.DeleteFunc(slices.Clone(s.items), func(item *setting) bool { return item == nil })
}

// members opens a mapping, and returns its members that are not null, in the order of their names.
func (p *planner) members(s *setting) (all []*setting) {
	if s == nil {
		return nil
	}
	if s.opened = true; s.kind != yaml.MappingNode {
		p.wrong(s, " must be a mapping of names to values.")
	}
	for _, name := range sorting.Keys(s.members) {
		if s.members[name] != nil {
			all = append(all, s.members[name])
		}
	}
	return all
}

// texts reads a list of scalars. One scalar stands for a list of one.
func (p *planner) texts(s *setting) (all []string) {
	if s.is(yaml.ScalarNode) {
		return []string{p.text(s)}
	}
	for _, item := range p.items(s) {
		all = append(all, p.text(item))
	}
	return all
}

// textsByName reads a mapping of scalars, such as headers. It returns nil for an empty one.
func (p *planner) textsByName(s *setting) (all map[string]string) {
	for _, member := range p.members(s) {
		if all == nil {
			all = map[string]string{}
		}
		all[member.name] = p.text(member)
	}
	return all
}

// The plain scalars that PyYAML, which follows YAML 1.1, takes for something else than text.
var (
	yamlTrue    = regexp.MustCompile(`^(yes|Yes|YES|true|True|TRUE|on|On|ON)$`)
	yamlFalse   = regexp.MustCompile(`^(no|No|NO|false|False|FALSE|off|Off|OFF)$`)
	yamlInteger = regexp.MustCompile(`^[-+]?(0|[1-9][0-9_]*|0[0-7_]+|0b[01_]+|0x[0-9a-fA-F_]+)$`)
	yamlFloat   = regexp.MustCompile(`^([-+]?[0-9][0-9_]*\.[0-9_]*|\.[0-9][0-9_]*)([eE][-+][0-9]+)?$`)
)

// exactBits is the size of the integers that pass through a float64 unchanged, as the numbers of stored JSON do.
const exactBits = 53

// jsonValue reads any setting as the JSON that LiteLLM would send for it.
func (p *planner) jsonValue(s *setting) any {
	switch {
	case s == nil:
		return nil
	case s.is(yaml.MappingNode):
		object := map[string]any{}
		for _, name := range sorting.Keys(s.members) {
			object[name] = p.jsonValue(s.get(name))
		}
		return object
	case s.is(yaml.SequenceNode):
		s.opened = true
		list := make([]any, len(s.items))
		for i, item := range s.items {
			list[i] = p.jsonValue(item)
		}
		return list
	}
	text := p.text(s)
	where, path := s.locate()
	if name, ok := s.variableName(); ok {
		if word := strings.ToLower(strings.TrimSpace(text)); word == "true" || word == "false" {
			return word == "true"
		}
		p.wrong(s, " comes from the environment variable %.60q, but Bursar stores a guardrail's parameters unencrypted and shows them in its API. If the value is a secret, send it in api_key or headers. Otherwise write the value in the file.", name)
		return nil
	}
	digits := strings.ReplaceAll(text, "_", "")
	switch {
	case s.quoted:
	case yamlTrue.MatchString(text), yamlFalse.MatchString(text):
		return yamlTrue.MatchString(text)
	case yamlInteger.MatchString(text):
		n, ok := new(big.Int).SetString(digits, 0)
		if ok && n.BitLen() <= exactBits {
			return json.Number(n.String())
		}
		p.note(Changed, where, "%.200s is too large to send as an exact number, so Bursar sends it to the guardrail as a string.", path)
	case yamlFloat.MatchString(text):
		if n, err := strconv.ParseFloat(digits, 64); err == nil {
			return n
		}
	}
	return text
}
