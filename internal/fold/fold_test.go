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
