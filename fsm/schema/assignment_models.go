package schema

import (
	"slices"
	"strings"
	"unicode"

	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/internal/modelname"
	"github.com/bursar-dev/bursar/internal/saturate"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// MaxModels limits the number of model patterns in one budget, and MaxModelPatternBytes limits the length of a pattern.
const (
	MaxModels            = 32
	MaxModelPatternBytes = 256
)

// Models lists the names and patterns of the models that a budget counts. The list is in lower case, sorted and free of
// duplicates. An empty list means that the budget counts every call.
type Models []string

// NewModels converts a list of model patterns to lower case, sorts the list and removes duplicates.
func NewModels(list []string) (m Models) {
	for _, pattern := range list {
		m = append(m, modelname.Fold(pattern))
	}
	sorting.Strings(m)
	return slices.Compact(m)
}

// Key joins the model patterns into one string, for use in comparisons and map keys.
func (m Models) Key() string { return strings.Join(m, "\x00") }

// Has reports whether the list covers a model. A provider's prefix, a version or a date in the model's name does not
// let a call evade the budget. Neither does the region or maker in us.anthropic.claude-opus-5: the response may omit
// those parts, and a call that is charged to a budget must have been checked against that budget.
//
// An MCP tool matches only by its whole name, so a budget for o* does not count mcp/github/open_issue. A stand-in,
// which names a related model only to supply a fallback price, never matches.
func (m Models) Has(name string) bool { return !modelname.IsStandIn(name) && m.covers(name) }

// Lists reports whether the list covers a call's model under any of its names: the given name, the name of the model
// that served the call, or an alternative name under which the call's price is looked up (Conditions.PriceAs).
func (m Models) Lists(model string, c *Conditions) bool {
	return m.Has(model) || m.Has(c.Served) || slices.ContainsFunc(c.PriceAs, m.Has)
}

// ListsAt returns a function that behaves as Models.Lists did at the given cluster version, for applying old log
// entries.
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

// covers reports whether the list matches a model's name. Unlike Has, it accepts the name of a related model that only
// supplies a call's fallback price, as cluster version 7 did.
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

// hasModel reports whether the list covers a model by the rule of cluster versions before 7. Ledger corrections written
// at those versions are still applied by that rule.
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

// Models records a validation fault if a budget lists too many models, or lists an invalid model name or pattern.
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

// WithoutProvider returns the part of a model's name after the last slash, which drops any provider prefix.
func WithoutProvider(name string) string { return name[strings.LastIndexByte(name, '/')+1:] }

// Share returns the event's usage of a capability, counting only the models for which listed returns true. A call may
// consist of parts, each with its own model. Usage outside all parts counts under the event's top-level model.
func (e *Event) Share(capability string, listed func(model string, c *Conditions) bool) (sum int64) {
	own, rest := e.AsPart(), AmountOf(e.Usage, capability)
	if parts := e.Parts(); len(parts) > 0 && parts[0].Model == own.Model {
		// Matching the event's model needs its alternative names (Conditions), which JoinParts moved to parts[0].
		own.Conditions = parts[0].Conditions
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
