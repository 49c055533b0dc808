package modelname

import "testing"

func TestAStarStandsForAnyText(t *testing.T) {
	for _, c := range []struct {
		pattern, name string
		want          bool
	}{
		{"*", "", true}, {"*", "a/b", true}, {"gpt-*", "gpt-4o", true}, {"gpt-*", "o-gpt-4o", false}, {"*mini", "gpt-4o-mini", true}, {"a*b*c", "aXbYc", true},
		{"a*b*c", "acb", false}, {"a*a", "a", false}, {"gpt-4o", "gpt-4o-mini", false}, {"", "", true}, {"*-*-*", "a-b-c", true}, {"*ab", "aab", true}, {"*", "x", true},
	} {
		if Match(c.pattern, c.name) != c.want || MatchCase(c.pattern, c.name) != c.want || MatchCase(c.pattern, []byte(c.name)) != c.want {
			t.Errorf("%q and %q: want %v", c.pattern, c.name, c.want)
		}
	}
}

func TestOnlyMatchIgnoresCase(t *testing.T) {
	if !Match("llama-*", "Llama-3") || MatchCase("llama-*", "Llama-3") || !MatchCase("Llama-*", "Llama-3") {
		t.Error("Match must ignore the case of a name, and MatchCase must not")
	}
}

func TestFoldChangesOnlyASCIICapitals(t *testing.T) {
	if got := Fold("GPT-4o Ä\xff"); got != "gpt-4o Ä\xff" {
		t.Errorf("got %q", got)
	}
	name := "gpt-4o"
	if n := testing.AllocsPerRun(10, func() { name = Fold(name) }); n != 0 {
		t.Errorf("%v allocations for a name in lower case", n)
	}
}
