package litellm

import (
	"cmp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/sorting"
)

// Consequence says what a note means for calls.
type Consequence string

// The consequences.
const (
	Unlimited Consequence = "no_longer_limited" // something passes that LiteLLM stops or scans
	Refused   Consequence = "refused"           // something fails that LiteLLM serves
	Changed   Consequence = "changed"           // it works in another way
	Ignored   Consequence = "ignored"           // it has no effect here
)

// Consequences has them all, the worst first.
var Consequences = []Consequence{Unlimited, Refused, Changed, Ignored}

// SortNotes puts notes in the order of Consequences.
func SortNotes(notes []Remark) {
	sorting.StablyBy(notes, func(a, b Remark) int {
		return cmp.Compare(slices.Index(Consequences, a.Consequence), slices.Index(Consequences, b.Consequence))
	})
}

// settingWords tell from the name of a setting that is not imported what follows, the worst first.
var settingWords = []struct {
	Consequence
	words []string
}{
	{Unlimited, strings.Fields("budget limit rpm tpm max_parallel allowed_ip allowed_route allowed_model blocked banned enforce guardrail polic user_header")},
	{Refused, strings.Fields("jwt auth pass_through store_model_in_db")},
	{Changed, strings.Fields("fallback retr routing cooldown allowed_fails timeout cache drop_params cost pric")},
}

// consequenceOf returns the worst consequence of leaving out some settings.
func consequenceOf(settings ...string) Consequence {
	all := strings.Join(settings, " ")
	for _, row := range settingWords {
		if slices.ContainsFunc(row.words, func(word string) bool { return strings.Contains(all, word) }) {
			return row.Consequence
		}
	}
	return Ignored
}
