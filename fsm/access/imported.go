package access

import "crypto/sha256"

// An imported key keeps the secret that another gateway has issued: "sk-" and printable ASCII. Such a
// secret has no checksum, so only a lookup tells it from other text.
const (
	importedPrefix   = "sk-"
	minImportedBytes = 16 // as in LiteLLM; a shorter one could be guessed
	maxImportedBytes = 256
)

// KeyDigest is Digest for a text that is presented as a key, which may be an imported one. It does
// not allocate.
func KeyDigest(text []byte) (digest [sha256.Size]byte, ok bool) {
	if len(text) < minImportedBytes || len(text) > maxImportedBytes || string(text[:len(importedPrefix)]) != importedPrefix {
		return Digest(text)
	}
	for _, c := range text {
		if c <= ' ' || c > '~' {
			return digest, false
		}
	}
	return sha256.Sum256(text), true
}

// ImportedHint returns the hint of an imported secret that has this end.
func ImportedHint(end string) string { return importedPrefix + "…" + end }
