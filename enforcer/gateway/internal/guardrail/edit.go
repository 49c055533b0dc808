package guardrail

import (
	"encoding/json/jsontext"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// edit replaces the bytes from start to end of a text. Both are boundaries of characters.
type edit struct {
	start, end int
	with       string
}

// Bounds of the search for the place where two texts agree again.
const (
	anchorBytes    = 12
	maxPlaceholder = 256 // bytes, as the next two
	usualFinding   = 256
	maxFinding     = 16 << 10
	// searchFactor times the texts' length is all that is searched, so that no service can make the time quadratic.
	searchFactor = 256
)

// diff returns edits that make b of a, both valid UTF-8. They are small if b is a with placeholders.
func diff(a, b string) (edits []edit) {
	tail := 0
	for tail < len(a) && tail < len(b) && a[len(a)-1-tail] == b[len(b)-1-tail] {
		tail++
	}
	for tail > 0 && !utf8.RuneStart(a[len(a)-tail]) {
		tail--
	}
	a, b = a[:len(a)-tail], b[:len(b)-tail]
	budget := searchFactor * (len(a) + len(b) + maxFinding)
	for i, j := 0, 0; ; {
		for i < len(a) && j < len(b) && a[i] == b[j] {
			i, j = i+1, j+1
		}
		for i < len(a) && !utf8.RuneStart(a[i]) {
			i, j = i-1, j-1
		}
		if i == len(a) && j == len(b) {
			return edits
		}
		removed, inserted := agreeAgain(a[i:], b[j:], usualFinding, &budget)
		if removed == len(a)-i {
			removed, inserted = agreeAgain(a[i:], b[j:], maxFinding, &budget)
		}
		edits = append(edits, edit{i, i + removed, strings.Clone(b[j : j+inserted])})
		i, j = i+removed, j+inserted
	}
}

// agreeAgain returns the nearest offsets at which a and b have the same bytes, or else their lengths. It looks at the
// first reach bytes of a, and takes what it has searched from budget.
func agreeAgain(a, b string, reach int, budget *int) (inA, inB int) {
	inA, inB = len(a), len(b)
	for j := 0; j <= maxPlaceholder && j+anchorBytes <= len(b) && j < inA+inB && *budget > 0; j++ {
		if !utf8.RuneStart(b[j]) {
			continue
		}
		within := min(len(a), reach, inA+inB-j+anchorBytes-1)
		*budget -= within
		if i := strings.Index(a[:within], b[j:j+anchorBytes]); i >= 0 {
			inA, inB = i, j
		}
	}
	return inA, inB
}

func apply(text string, edits []edit) string {
	if len(edits) == 0 {
		return text
	}
	var out strings.Builder
	from := 0
	for _, e := range edits {
		out.WriteString(text[from:e.start])
		out.WriteString(e.with)
		from = e.end
	}
	out.WriteString(text[from:])
	return out.String()
}

// unquote returns the text of a valid JSON string, as encoding/json reads it.
func unquote(quoted string) string {
	if strings.IndexByte(quoted, '\\') < 0 && utf8.ValidString(quoted) {
		return quoted[1 : len(quoted)-1]
	}
	text, _ := jsontext.AppendUnquote(nil, quoted) // it reports what it has replaced by U+FFFD
	return string(text)
}

// firstChar returns the first character in a valid JSON string, and the bytes that it takes there.
func firstChar(raw string) (rune, int) {
	if raw[0] != '\\' {
		return utf8.DecodeRuneInString(raw)
	}
	if raw[1] != 'u' {
		return rune("\"\\/\b\f\n\r\t"[strings.IndexByte(`"\/bfnrt`, raw[1])]), 2
	}
	r := hexRune(raw[2:6])
	if !utf16.IsSurrogate(r) {
		return r, 6
	}
	if strings.HasPrefix(raw[6:], `\u`) {
		if pair := utf16.DecodeRune(r, hexRune(raw[8:12])); pair != utf8.RuneError {
			return pair, 12
		}
	}
	return utf8.RuneError, 6
}

func hexRune(digits string) rune {
	n, _ := strconv.ParseUint(digits, 16, 16) // the JSON is valid
	return rune(n)
}

// splice appends a JSON string without its quotes, with edits to its text. What they leave stays escaped as it was.
func splice(out []byte, raw string, edits []edit) []byte {
	at := 0 // in the text
	take := func(end int) string {
		n := 0
		for at < end {
			r, size := firstChar(raw[n:])
			at, n = at+utf8.RuneLen(r), n+size
		}
		taken := raw[:n]
		raw = raw[n:]
		return taken
	}
	for _, e := range edits {
		out = escape(append(out, take(e.start)...), e.with)
		take(e.end)
	}
	return append(out, raw...)
}

func escape(out []byte, text string) []byte {
	const hex = "0123456789abcdef"
	for _, c := range []byte(text) {
		switch {
		case c == '"', c == '\\':
			out = append(out, '\\', c)
		case c == '\n':
			out = append(out, '\\', 'n')
		case c < ' ':
			out = append(out, '\\', 'u', '0', '0', hex[c>>4], hex[c&15])
		default:
			out = append(out, c)
		}
	}
	return out
}
