package cli

import "testing"

func TestCountWritesThePlural(t *testing.T) {
	for noun, want := range map[string]string{"call": "2 calls", "entry": "2 entries", "policy": "2 policies", "day": "2 days", "key": "2 keys"} {
		if got := Count(2, noun); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
