package access

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/bursar-dev/bursar/fsm"
)

// MaxFallbacks bounds the fallbacks of one policy.
const MaxFallbacks = 16

// Fallback names the model that gateways try when a budget for some models refuses a call.
type Fallback struct {
	From string `msgpack:"f" json:"from"` // a name, or a pattern with stars
	To   string `msgpack:"t" json:"to"`
}

func checkFallbacks(f *fsm.Faults, all []Fallback) {
	if len(all) > MaxFallbacks {
		f.Add("fallbacks", "has %d items; list at most %d, or use patterns", len(all), MaxFallbacks)
		return
	}
	isName := func(s string) bool {
		return s != "" && len(s) <= MaxPatternBytes && strings.TrimSpace(s) == s && !strings.ContainsFunc(s, unicode.IsControl)
	}
	for i, x := range all {
		field := fmt.Sprintf("fallbacks[%d]", i)
		if !isName(x.From) {
			f.Add(field+".from", "must be a model or a pattern such as claude-opus-*, of 1 to %d bytes without surrounding spaces", MaxPatternBytes)
		} else if first := slices.IndexFunc(all, func(y Fallback) bool { return strings.EqualFold(y.From, x.From) }); first < i {
			f.Add(field+".from", "is that of fallbacks[%d]; send each once", first)
		}
		if !isName(x.To) || strings.Contains(x.To, "*") {
			f.Add(field+".to", "must be one model, of 1 to %d bytes without * or surrounding spaces", MaxPatternBytes)
		} else if strings.EqualFold(x.From, x.To) {
			f.Add(field+".to", "is the same as from; name another model")
		}
	}
}
