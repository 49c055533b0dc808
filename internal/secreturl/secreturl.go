package secreturl

import (
	"cmp"
	"net/url"
	"slices"
	"strings"
)

// Ellipsis stands for what is hidden.
const Ellipsis = "…"

// Shorter parts of a URL are not scrubbed, because they would match ordinary text.
const (
	minWholeBytes = 5 // a whole path or query
	minPieceBytes = 8 // one segment or value
)

// split returns a URL's scheme and host, its user, and all after the host. A text without a scheme is all rest.
func split(address string) (origin, user, rest string) {
	scheme, authority, hasScheme := strings.Cut(address, "://")
	if !hasScheme || strings.ContainsAny(scheme, "/?#@") {
		return "", "", address
	}
	if end := strings.IndexAny(authority, "/?#"); end >= 0 {
		rest = authority[end:]
		authority = authority[:end]
	}
	host := strings.LastIndexByte(authority, '@') + 1
	return scheme + "://" + authority[host:], authority[:host], rest
}

// Mask returns https://example.com/… for https://example.com/hook?sig=1. A URL with nothing to hide stays as it is.
func Mask(address string) string {
	origin, user, rest := split(address)
	if user == "" && strings.TrimPrefix(rest, "/") == "" {
		return address
	}
	return origin + "/" + Ellipsis
}

// IsMasked reports whether a URL lacks its end. Releases up to 0.8.0 masked only the last segment of Slack's.
func IsMasked(address string) bool { return strings.HasSuffix(address, Ellipsis) }

// MayBeSame reports whether two URLs are equal as far as they show. Either may be masked.
func MayBeSame(a, b string) bool {
	if IsMasked(a) || IsMasked(b) {
		return Mask(a) == Mask(b)
	}
	return a == b
}

// Scrub takes what Mask hides out of a server's response, such as "Cannot POST /hook/TOKEN".
func Scrub(text, address string) string {
	_, user, rest := split(address)
	path, query, _ := strings.Cut(rest, "?")
	var secrets []string
	add := func(part string, minBytes int) {
		unescaped, _ := url.PathUnescape(part) // empty if it is malformed
		for _, spelling := range []string{part, unescaped} {
			if len(spelling) >= minBytes {
				secrets = append(secrets, spelling)
			}
		}
	}
	add(path, minWholeBytes)
	add(query, minWholeBytes)
	for piece := range strings.FieldsFuncSeq(user+rest, func(r rune) bool { return strings.ContainsRune("/?#&=;:@", r) }) {
		add(piece, minPieceBytes)
	}
	slices.SortStableFunc(secrets, func(a, b string) int { return cmp.Compare(len(b), len(a)) }) // a piece would break up its whole
	for _, secret := range secrets {
		text = strings.ReplaceAll(text, secret, Ellipsis)
	}
	return text
}
