package schema

import (
	"slices"
	"strings"
	"unicode"

	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/internal/modelname"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// Limits of the models of one budget.
const (
	MaxModels            = 32
	MaxModelPatternBytes = 256
)

// Models are the names and patterns of the models that a budget counts: in lower case, sorted, without
// repeats. Empty: every call.
type Models []string

// NewModels returns a list in the form of Models.
func NewModels(list []string) (m Models) {
	for _, pattern := range list {
		m = append(m, modelname.Fold(pattern))
	}
	slices.Sort(m)
	return slices.Compact(m)
}

// Has reports whether a model is listed. Neither a provider's prefix nor a version or date gets a call around
// the budget. Nor does the region or the maker in us.anthropic.claude-opus-5: the response may lack them, and
// a call that is charged to a budget must have been checked against it. An MCP tool is listed only under its
// whole name, so that a budget for o* does not count mcp/github/open_issue.
// A stand-in is no name of a call's model.
func (m Models) Has(name string) bool { return !modelname.IsStandIn(name) && m.covers(name) }

// covers is Has as cluster version 7 has it, which knows no stand-ins.
func (m Models) covers(name string) bool {
	if _, ok := modelname.Tool(name); ok {
		return m.match(name)
	}
	for _, pattern := range m {
		if modelname.Covers(pattern, name) {
			return true
		}
	}
	return false
}

// hasModel is the rule of the cluster versions before 7, by which their corrections are applied.
func (m Models) hasModel(name string) bool {
	for ; name != ""; name = modelname.Shorter(name) {
		if m.match(name) || m.match(modelname.Undated(name)) {
			return true
		}
	}
	return false
}

func (m Models) match(name string) bool {
	for _, pattern := range m {
		if modelname.Match(pattern, name) {
			return true
		}
	}
	return false
}

func WithoutProvider(name string) string { return name[strings.LastIndexByte(name, '/')+1:] }

// Key returns m as a text that can be compared.
func (m Models) Key() string { return strings.Join(m, "\x00") }

// Models checks the models of a budget.
func (f *Faults) Models(field string, m Models) {
	if len(m) > MaxModels {
		f.Add(field, "The list has %d models. List at most %d, or use patterns such as claude-opus-*.", len(m),
			MaxModels)
		return
	}
	for _, pattern := range m {
		switch {
		case pattern == "" || len(pattern) > MaxModelPatternBytes:
			f.Add(field, "The list has a model name of %[1]d bytes. Each name must have 1 to %[2]d bytes.",
				len(pattern), MaxModelPatternBytes)
		case strings.ContainsAny(pattern, "?,^$|\\") || strings.ContainsFunc(pattern, func(r rune) bool { return unicode.IsSpace(r) || !unicode.IsPrint(r) }):
			f.Add(field, "%q is not a model name or pattern. Enter each model separately and without spaces. Use * for any text, as in claude-opus-*.", pattern)
		}
	}
}

// Share returns how much of a capability an event has used of the models for which listed says so. The
// usage that belongs to no part counts under the event's own model.
func (e *Event) Share(capability string, listed func(model string, c *Conditions) bool) (sum int64) {
	own, rest := e.Whole(), AmountOf(e.Usage, capability)
	if parts := e.Parts(); len(parts) > 0 && parts[0].Model == own.Model {
		own.Conditions = parts[0].Conditions // JoinParts has moved them there
	}
	for _, p := range e.Parts() {
		amount := AmountOf(p.Usage, capability)
		if rest -= amount; listed(p.Model, &p.Conditions) {
			sum = saturate.Add(sum, amount)
		}
	}
	if listed(own.Model, &own.Conditions) {
		sum = saturate.Add(sum, rest)
	}
	return sum
}

// Lists reports whether a model is listed under its own name or under one by which it is priced.
func (m Models) Lists(model string, c *Conditions) bool {
	return m.Has(model) || m.Has(c.Served) || slices.ContainsFunc(c.PriceAs, m.Has)
}

// ListsAt returns Lists as a cluster version has it.
func (m Models) ListsAt(v Version) func(model string, c *Conditions) bool {
	if !v.Old(replay.ModelListsIgnoreStandIns) {
		return m.Lists
	}
	has := func(name string) bool {
		if !v.Old(replay.ModelListsMatchExactly) {
			return m.covers(name)
		}
		if _, isTool := modelname.Tool(name); isTool && !v.Old(replay.ToolsAreModels) {
			return m.match(name)
		}
		return m.hasModel(name)
	}
	return func(model string, c *Conditions) bool {
		return has(model) || has(c.Served) || slices.ContainsFunc(c.PriceAs, has)
	}
}
