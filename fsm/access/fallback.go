package access

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/bursar-dev/bursar/fsm/schema"
)

// MaxFallbacks bounds the fallbacks of one policy.
const MaxFallbacks = 16

// Fallback names the model that gateways try when a budget for some models refuses a call.
type Fallback struct {
	From string `msgpack:"f" json:"from"` // a name, or a pattern with stars
	To   string `msgpack:"t" json:"to"`
}

func checkFallbacks(f *schema.Faults, all []Fallback) {
	if len(all) > MaxFallbacks {
		f.Add("fallbacks", "The policy has %d fallbacks. Keep at most %d, or use patterns such as claude-opus-*.", len(all), MaxFallbacks)
		return
	}
	isName := func(s string) bool {
		return s != "" && len(s) <= MaxPatternBytes && strings.TrimSpace(s) == s && !strings.ContainsFunc(s, unicode.IsControl)
	}
	for i, x := range all {
		field := fmt.Sprintf("fallbacks[%d]", i)
		if !isName(x.From) {
			f.Add(field+".from", "Enter the model that needs a fallback, as a name or a pattern such as claude-opus-*. Use 1 to %d bytes, with no leading or trailing spaces.", MaxPatternBytes)
		} else if first := slices.IndexFunc(all, func(y Fallback) bool { return strings.EqualFold(y.From, x.From) }); first < i {
			f.Add(field+".from", "This model already has a fallback, in entry %[2]d of the list. Keep only one.", first, first+1)
		}
		if !isName(x.To) || strings.Contains(x.To, "*") {
			f.Add(field+".to", "Enter the exact name of the fallback model, without the wildcard *. Use 1 to %d bytes, with no leading or trailing spaces.", MaxPatternBytes)
		} else if strings.EqualFold(x.From, x.To) {
			f.Add(field+".to", "A model cannot fall back to itself. Choose another model.")
		}
	}
}
