package fold

import (
	"strings"
	"testing"
)

func TestIndexIsThatOfTheLowerCase(t *testing.T) {
	for _, s := range []string{"", "key_01MAS", "Zoë MAS", strings.Repeat("A", 125) + "Mas", strings.Repeat("A", 126) + "Mas"} {
		for _, text := range []string{"", "k", "mas", "ë", "masx", "key_01mas"} {
			if got, want := Index(s, text), strings.Index(strings.ToLower(s), text); got != want {
				t.Errorf("%q in %q: %d, want %d", text, s, got, want)
			}
		}
	}
}

func FuzzAFilterHidesNoMatch(f *testing.F) {
	for _, text := range []string{"", "k", "ey", "key", "key 4", "y 41", "key 41", "zoë", "ë"} {
		f.Add("Key 41", "Zoë", text)
	}
	f.Fuzz(func(t *testing.T, a, b, text string) {
		var filter Filter
		filter.Add(a)
		filter.Add(b)
		text = strings.ToLower(text)
		if got, want := filter.Best(text), RankOf(text, a, b); got > want {
			t.Errorf("%q in %q and %q: the filter says %d at best, and it is %d", text, a, b, got, want)
		}
	})
}

func TestAFilterRulesOutWhatNoNameHas(t *testing.T) {
	var filter Filter
	filter.Add("Key 41")
	for text, want := range map[string]Rank{"key 41": Same, "key 4": Prefix, "y 4": Within, "1": Within, "key 5": None, "z": None} {
		if got := filter.Best(text); got != want {
			t.Errorf("%q: %d, want %d", text, got, want)
		}
	}
}
