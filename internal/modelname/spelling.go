package modelname

import (
	"cmp"
	"slices"
	"strings"
	"unsafe"
)

// Forms walks the names of one model: a name in lower case, and the same without the prefixes of its seller and
// without its variant, version and date. For us.anthropic.claude-sonnet-4-5-20250929-v1:0, those include
// claude-sonnet-4-5-20250929 and claude-sonnet-4-5. No part of the model's own name is taken away, so gpt-4o is no name
// of gpt-4o-mini. It allocates nothing.
//
//	for f := FormsOf(name); f.Name != ""; f = f.Next() {
type Forms struct {
	Name  string // empty: there is no further one
	whole string // Name with all of its suffixes
}

// FormsOf begins with the name itself.
func FormsOf(name string) Forms { return Forms{name, name} }

// Next returns the next shorter name.
func (f Forms) Next() Forms {
	if model, _, ok := strings.Cut(f.Name, presetMark); ok {
		return FormsOf(model)
	}
	if plainer := Plainer(f.Name); plainer != "" {
		return Forms{plainer, f.whole}
	}
	return FormsOf(withoutPrefix(f.whole))
}

// Plainest returns the last of a name's Forms, as its maker spells it. All sellers of a model agree on that.
func Plainest(name string) string {
	for f := FormsOf(Fold(name)); f.Name != ""; f = f.Next() {
		name = f.Name
	}
	return cmp.Or(string(Respell(nil, name)), name)
}

// presetMark begins the name of settings that are kept at OpenRouter: https://openrouter.ai/docs/guides/features/presets
const presetMark = "@preset/"

// IsPreset reports whether a name is only that of an OpenRouter preset, which may run any model.
func IsPreset(name string) bool {
	return strings.HasPrefix(name, presetMark) || strings.Contains(name, "/"+presetMark)
}

// withoutPrefix is Shorter for one prefix at a time.
func withoutPrefix(name string) string {
	if _, rest, ok := strings.Cut(name, "/"); ok {
		return rest
	}
	return Shorter(name)
}

// variants choose how a model is served, or its newest snapshot. Those with a colon are OpenRouter's
// (https://openrouter.ai/docs/faq) and Ollama's default tag; those with an at sign are Vertex AI's.
var variants = [...]string{":free", ":nitro", ":floor", ":online", ":thinking", ":extended", ":exacto", ":batch", ":beta", ":latest", "@default", "@latest", "-latest"}

const digits = "0123456789"

// Plainer returns a name in lower case without its last variant, version or date. It is empty if there is none.
func Plainer(name string) string {
	if i := slices.IndexFunc(variants[:], func(v string) bool { return strings.HasSuffix(name, v) }); i >= 0 {
		return strings.TrimSuffix(name, variants[i])
	}
	if undated := Undated(name); undated != name {
		return undated
	}
	if plain := withoutBedrockVersion(name); plain != name {
		return plain
	}
	stem := strings.TrimRight(name, digits)
	number, isClaude := name[len(stem):], strings.Contains(stem, "claude-")
	switch {
	case number == "":
	case strings.HasSuffix(stem, "@"): // Vertex AI's versions: @001
		return stem[:len(stem)-1]
	case isClaude && strings.HasSuffix(stem, "-v") && !strings.HasSuffix(stem, "claude-v"): // elsewhere, as in deepseek-v3, it tells models apart
		return stem[:len(stem)-2]
	case strings.Contains(stem, "gemini-") && !strings.Contains(stem, "embedding") && strings.HasSuffix(stem, "-") && len(number) == 3 && number[0] == '0':
		return stem[:len(stem)-1] // gemini-2.0-flash-001
	}
	return ""
}

// withoutBedrockVersion takes away what ends Bedrock's ids: -v1:0, -1:0, or either with the :200k of provisioned throughput.
// https://docs.aws.amazon.com/bedrock/latest/userguide/pt-supported.html
func withoutBedrockVersion(name string) string {
	for {
		stem := strings.TrimRight(strings.TrimSuffix(name, "k"), digits)
		if !strings.HasSuffix(stem, ":") || stem == name {
			return name
		}
		stem = stem[:len(stem)-1]
		if strings.HasSuffix(name, "k") {
			name = stem
			continue
		}
		if version := strings.TrimRight(stem, digits); version != stem && strings.HasSuffix(version, "-v") {
			return version[:len(version)-2]
		}
		if strings.HasSuffix(stem, "b-1") { // after the size, as in gpt-oss-120b-1:0
			return stem[:len(stem)-2]
		}
		return stem
	}
}

// Respell appends a name or a pattern in lower case to b, as the model's maker spells it. For Claude, Vertex AI has an at
// sign before the date; OpenRouter has a point in the version, and may have the version before the family; and
// claude-opus-4-0 is an alias of Claude Opus 4. Azure leaves the point out of gpt-3.5. It appends nothing for any other name.
func Respell(b []byte, name string) []byte {
	if rest, ok := strings.CutPrefix(name, "gpt-35-"); ok {
		return append(append(b, "gpt-3.5-"...), rest...)
	}
	if !strings.Contains(name, "claude-") {
		return b
	}
	start := len(b)
	isDigit := func(i int) bool { return i >= 0 && i < len(name) && name[i]-'0' < 10 }
	if n := len(name); (strings.HasSuffix(name, "-0") || strings.HasSuffix(name, ".0")) && isDigit(n-3) {
		name = name[:n-2]
	}
	for i := range len(name) {
		c := name[i]
		if isDigit(i+1) && (c == '@' || c == '.' && isDigit(i-1)) {
			c = '-'
		}
		b = append(b, c)
	}
	putFamilyFirst(b[start:])
	return b
}

// putFamilyFirst turns claude-4-5-sonnet into claude-sonnet-4-5, in place. Up to Claude 3, the version does come first.
func putFamilyFirst(name []byte) {
	rest := name[strings.Index(view(name), "claude-")+len("claude"):]
	if len(rest) < 2 || rest[1] < '4' || rest[1] > '9' {
		return
	}
	for _, family := range [...]string{"-opus", "-sonnet", "-haiku"} {
		if at := strings.Index(view(rest), family); at > 0 {
			copy(rest[len(family):], rest[:at])
			copy(rest, family)
			return
		}
	}
}

// maxName is the longest name that is folded or respelled without an allocation.
const maxName = 256

// Covers reports whether a pattern in lower case matches one of the Forms of a name, however either is spelled. The
// case of the name's letters does not matter. It allocates nothing.
func Covers(pattern, name string) bool {
	var patternRoom, nameRoom, formRoom [maxName]byte
	folded := nameRoom[:0]
	for i := range len(name) {
		folded = append(folded, lower(name[i]))
	}
	respelledPattern := view(Respell(patternRoom[:0], pattern))
	for f := FormsOf(view(folded)); f.Name != ""; f = f.Next() {
		if MatchCase(pattern, f.Name) {
			return true
		}
		if respelled := Respell(formRoom[:0], f.Name); len(respelled) > 0 && MatchCase(cmp.Or(respelledPattern, pattern), respelled) {
			return true
		}
	}
	return false
}

func view(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }
