package bill

import (
	"slices"
	"strings"
	"unicode"

	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/modelname"
)

// Alias gives one name to all models whose name matches Pattern.
type Alias struct {
	Pattern string // * stands for any text, even an empty one
	Name    string
}

// ParseAlias reads "gpt-4o-2024*=gpt-4o".
func ParseAlias(s string) (Alias, error) {
	pattern, name, ok := strings.Cut(s, "=")
	if !ok || pattern == "" || name == "" {
		return Alias{}, message.New("%q is not a model alias. Write PATTERN=NAME, such as gpt-4o-2024*=gpt-4o.", s)
	}
	return Alias{pattern, name}, nil
}

// Names converts the model names of both sides to the names under which they are compared.
type Names struct {
	Aliases []Alias  // the first match counts
	Only    []string // patterns of the names to compare; none: all
	Undated bool     // compare all dated snapshots of a model as one
}

// Of returns the name under which a model is compared, and whether it is to be compared at all.
func (n *Names) Of(model string) (name string, wanted bool) {
	if n.Undated {
		model = family(model)
	}
	for _, a := range n.Aliases {
		if modelname.MatchCase(a.Pattern, model) {
			model = a.Name
			break
		}
	}
	for _, only := range n.Only {
		if modelname.MatchCase(only, model) || modelname.MatchCase(only, modelname.Undated(model)) {
			return model, true
		}
	}
	return model, len(n.Only) == 0 || n.displayed(model)
}

// displayed reports whether a display name, such as "Claude Sonnet 4.5", is among Only.
func (n *Names) displayed(model string) bool {
	if !strings.ContainsFunc(model, func(r rune) bool { return r == ' ' || unicode.IsUpper(r) }) {
		return false
	}
	all := slices.DeleteFunc(words(model), monthDay.MatchString)
	return slices.ContainsFunc(n.Only, func(only string) bool {
		return modelname.MatchCase(only, strings.Join(all, "-")) || !strings.Contains(only, "*") && likeness(words(only)) == likeness(all)
	})
}

// displayedInAnySeries is displayed for a meter that leaves out its model's first word.
func (n *Names) displayedInAnySeries(meter string) bool {
	return slices.ContainsFunc(n.Only, func(only string) bool {
		return n.displayed(word.FindString(strings.ToLower(only)) + " " + meter)
	})
}
