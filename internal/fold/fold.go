package fold

import (
	"strings"
	"unicode/utf8"
)

// Index returns where the lower-case form of s has a text that is in lower case, or −1.
func Index(s, lower string) int {
	var buffer [128]byte
	if len(s) > len(buffer) {
		return strings.Index(strings.ToLower(s), lower)
	}
	for i := range len(s) {
		switch c := s[i]; {
		case c >= utf8.RuneSelf:
			return strings.Index(strings.ToLower(s), lower)
		case 'A' <= c && c <= 'Z':
			buffer[i] = c + ('a' - 'A')
		default:
			buffer[i] = c
		}
	}
	for at := 0; at+len(lower) <= len(s); at++ {
		if lower == "" || buffer[at] == lower[0] && string(buffer[at:at+len(lower)]) == lower {
			return at
		}
	}
	return -1
}

// Contains reports whether Index finds the text.
func Contains(s, lower string) bool { return Index(s, lower) >= 0 }
