package bidi

import "strings"

// IsOverride reports whether a character changes the direction of the text that follows it, or ends such a change.
func IsOverride(r rune) bool {
	isEmbedding := r >= '\u202a' && r <= '\u202e'
	isIsolate := r >= '\u2066' && r <= '\u2069'
	return isEmbedding || isIsolate
}

// Strip returns a text without its overrides.
func Strip(text string) string {
	if !strings.ContainsFunc(text, IsOverride) {
		return text
	}
	return strings.Join(strings.FieldsFunc(text, IsOverride), "")
}
