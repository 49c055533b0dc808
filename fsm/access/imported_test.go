package access

import (
	"crypto/sha256"
	"strings"
	"testing"
)

func TestWhatCanBePresentedAsAKey(t *testing.T) {
	for text, want := range map[string]bool{
		NewSecret([32]byte{1}):           true,
		"sk-Zx3_k9-QwErTyUiOpAsDfG":      true,
		"sk-" + strings.Repeat("a", 13):  true,
		"sk-" + strings.Repeat("a", 253): true,
		"sk-" + strings.Repeat("a", 12):  false,
		"sk-" + strings.Repeat("a", 254): false,
		"sk-with a space in the middle":  false,
		"key_01J9ZX3K9QWERTYVH0PASDFGHJ": false,
		"":                               false,
	} {
		b := []byte(text)
		if digest, ok := KeyDigest(b); ok != want || ok && digest != sha256.Sum256(b) {
			t.Errorf("%q: %x, %v; want %v", text, digest, ok, want)
		}
		if n := testing.AllocsPerRun(1, func() { KeyDigest(b) }); n != 0 {
			t.Errorf("%q: %v allocations", text, n)
		}
	}
	if _, ok := Digest([]byte("sk-telecom-production")); ok {
		t.Error("an entity's id that begins with sk- is taken for a secret")
	}
}
