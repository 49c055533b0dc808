package producttest

import (
	"maps"
	"slices"
)

// Shrink returns a script that still fails, from which no step and no option can be left out.
func Shrink(script Script, fails func(Script) bool) Script {
	// Runs are slow, so whole kinds of steps go first.
	for _, kind := range []func(step) string{func(s step) string { return s.text("account", "") }, func(s step) string { return s.verb }} {
		tried := map[string]bool{}
		for _, like := range slices.Backward(slices.Clone(script)) {
			shorter := slices.DeleteFunc(slices.Clone(script), func(s step) bool { return s.verb != "at" && kind(s) == kind(like) })
			if !tried[kind(like)] && len(shorter) < len(script) && fails(shorter) {
				script = shorter
			}
			tried[kind(like)] = true
		}
	}
	for before := ""; before != script.String(); {
		before = script.String()
		for size := max(1, len(script)/2); size > 0; size /= 2 {
			for end := len(script); end > 0; end -= size {
				if shorter := slices.Delete(slices.Clone(script), max(0, end-size), end); fails(shorter) {
					script = shorter
				}
			}
		}
		for i := range script {
			for _, option := range slices.Sorted(maps.Keys(script[i].options)) {
				simpler := slices.Clone(script)
				simpler[i] = script[i].clone()
				if delete(simpler[i].options, option); fails(simpler) {
					script = simpler
				}
			}
		}
	}
	return script
}
