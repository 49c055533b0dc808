package jsonescape

import "encoding/json/jsontext"

var repeatsAllowed = []jsontext.Options{jsontext.AllowDuplicateNames(true)}

// Whole reports whether body is valid JSON in UTF-8 in which every \u escape of a surrogate is
// followed by its other half. A lone one is no character: what it would be stored
// as is up to the parser, and two bodies could become one.
func Whole(body []byte) bool { return jsontext.Value(body).IsValid(repeatsAllowed...) }

// hexRune reads four hexadecimal digits.
func hexRune(b []byte) (r rune) {
	for _, c := range b {
		switch {
		case c >= 'a':
			r = r<<4 | rune(c-'a'+10)
		case c >= 'A':
			r = r<<4 | rune(c-'A'+10)
		default:
			r = r<<4 | rune(c-'0')
		}
	}
	return r
}
