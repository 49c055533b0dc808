package modelname

import "strings"

// Match reports whether a name matches a pattern in lower case whose stars stand for any text. The case
// of the name's ASCII letters does not matter. It allocates nothing.
func Match(pattern, name string) bool { return match(pattern, name, true) }

// MatchCase is Match where the case of letters matters, as in a price map or a provider's bill.
func MatchCase[T ~string | ~[]byte](pattern string, name T) bool { return match(pattern, name, false) }

func match[T ~string | ~[]byte](pattern string, name T, fold bool) bool {
	p, i := 0, 0
	star, from := -1, 0 // the last star seen, and where it was last tried
	for i < len(name) {
		c := name[i]
		if fold {
			c = lower(c)
		}
		switch {
		case p < len(pattern) && pattern[p] == '*':
			star, from = p, i
			p++
		case p < len(pattern) && pattern[p] == c:
			p++
			i++
		case star >= 0:
			from++
			p, i = star+1, from
		default:
			return false
		}
	}
	return strings.Trim(pattern[p:], "*") == ""
}

// Fold returns a name with ASCII letters in lower case, which is how names are compared. It allocates
// only if there is a capital.
func Fold(name string) string {
	if !strings.ContainsFunc(name, func(r rune) bool { return r >= 'A' && r <= 'Z' }) {
		return name
	}
	b := []byte(name)
	for i, c := range b {
		b[i] = lower(c)
	}
	return string(b)
}

func lower(c byte) byte {
	if c >= 'A' && c <= 'Z' {
		return c + 'a' - 'A'
	}
	return c
}

// Shorter returns a name without its provider's prefix or, if it has none, without the region or the maker
// at its start: anthropic.claude-opus-5 for us.anthropic.claude-opus-5. It is empty if there is neither.
func Shorter(name string) string {
	if i := strings.LastIndexByte(name, '/'); i >= 0 {
		return name[i+1:]
	}
	word, rest, _ := strings.Cut(name, ".")
	if strings.ContainsAny(word, "0123456789") {
		return "" // the dot is in a version number
	}
	return rest
}
