package price

import (
	"math"
	"strings"
)

// Text is a name, as the caller happens to have it.
type Text interface{ ~string | ~[]byte }

// maxAliasHops bounds a chain of alias_of, which may be a circle.
const maxAliasHops = 4

// Lookup returns the prices of a call's model, or nil, and which of the call's names found them: an
// index into PriceAs, or its length for Model. Any name in a higher layer wins over any name in a
// lower one. Within a layer the names count in order. It allocates nothing.
func Lookup[T Text](b *Book, c *Call[T]) (m *Model, name int) {
	for _, l := range b.stack() {
		for i := range c.names() {
			if m, name = match(l, c, i); m == nil {
				continue
			}
			if m = b.follow(m); m != nil {
				return m, name
			}
		}
	}
	return nil, 0
}

// match finds name i of a call in a layer. A loose match of "provider/name" gives way to a closer
// one of the bare name, or "openai/*" would hide "gpt-4o".
func match[T Text](l *layer, c *Call[T], i int) (m *Model, name int) {
	m, score := closest(l, c.name(i))
	name = i
	for j := i + 1; m != nil && score < exact && j < c.names(); j++ {
		long, short := c.name(i), c.name(j)
		at := len(long) - len(short)
		if at < 1 || long[at-1] != '/' || !equal(long[at:], short) {
			continue
		}
		if other, s := closest(l, short); s > score {
			m, score, name = other, s, j
		}
	}
	return m, name
}

const exact = math.MaxInt

// closest finds one name in a layer: as it is, by a glob, or by the base of a fine-tuned model. The
// score is the number of letters that matched, or exact.
func closest[T Text](l *layer, name T) (m *Model, score int) {
	if m = l.names[string(name)]; m != nil {
		return m, exact
	}
	if m = findGlob(l, name); m != nil {
		score = m.letters()
	}
	if from, to := fineTunedBase(name); to-from > score {
		if base := l.names[string(name[:to])]; base != nil {
			return base, to - from
		}
	}
	return m, score
}

// fineTunedBase returns where "ft:BASE" stands in "[provider/]ft:BASE:ORG:SUFFIX:ID", or zeros.
func fineTunedBase[T Text](name T) (from, to int) {
	const mark = "ft:"
	for from = 0; from+len(mark) < len(name); from++ {
		if (from > 0 && name[from-1] != '/') || !equal(name[from:from+len(mark)], mark) {
			continue
		}
		for to = from + len(mark); to < len(name); to++ {
			if name[to] == ':' {
				return from, to
			}
		}
	}
	return 0, 0
}

// follow returns the model whose prices count for m, or nil. A higher layer's price for a model also
// counts for the other names that a lower layer has for it.
func (b *Book) follow(m *Model) *Model {
	for range maxAliasHops {
		for _, l := range b.layers {
			higher := l.names[m.Name]
			if higher != nil && higher.layer > m.layer && (higher.entry.Provider == "" || higher.entry.Provider == m.entry.Provider) {
				m = higher
				break
			}
		}
		if m.entry.AliasOf == "" || len(m.prices) > 0 {
			return m
		}
		if m = b.exactly(m.entry.AliasOf); m == nil {
			return nil
		}
	}
	return nil
}

// Has reports whether a name can be the target of alias_of.
func (b *Book) Has(name string) bool { return b.exactly(name) != nil }

func (b *Book) exactly(name string) *Model {
	for _, l := range b.stack() {
		if m := l.names[name]; m != nil {
			return m
		}
	}
	return nil
}

// toolNames are the entries "provider/tool" that price a hosted tool for all models of a provider.
var toolNames = []string{"container", "file_search", "code_execution", "web_fetch", "web_search"}

func (l *layer) indexTool(m *Model) {
	provider, name, _ := strings.Cut(m.Name, "/")
	for _, tool := range toolNames {
		if name == tool {
			l.tools[provider] = append(l.tools[provider], m)
		}
	}
}

// toolFee returns what a model's provider charges for a tool, or nil. If the entry names no provider,
// the prefix of a name of the call does.
func toolFee[T Text](b *Book, m *Model, c *Call[T], u Usage) *fixedPrice {
	provider := m.entry.Provider
	for _, l := range b.layers {
		if same := l.names[m.Name]; provider == "" && same != nil {
			provider = same.entry.Provider
		}
	}
	for _, l := range b.layers {
		tools := l.tools[provider]
		for i := 0; provider == "" && tools == nil && i < c.names(); i++ {
			tools = l.tools[string(before(c.name(i), '/'))]
		}
		for _, tool := range tools {
			if p := tool.find(u, Standard, 0); p != nil {
				return p
			}
		}
	}
	return nil
}

// before returns what stands before the first sep, or nothing if there is none.
func before[T Text](s T, sep byte) T {
	for i := range len(s) {
		if s[i] == sep {
			return s[:i]
		}
	}
	return s[:0]
}

func equal[A, B Text](a A, b B) bool { return string(a) == string(b) }
