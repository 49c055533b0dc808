package price

import (
	"math"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/modelname"
)

// Text is a name, as the caller happens to have it.
type Text interface{ ~string | ~[]byte }

// maxAliasHops bounds a chain of alias_of, which may be a circle.
const maxAliasHops = 4

// ExactNamesFirst returns the book with the rule of cluster version 8: an imported price does not hide a list price
// that an earlier name of the call finds, such as a cloud's own. Older ledger lines are verified without it.
func (b *Book) ExactNamesFirst() *Book {
	if b == nil {
		return nil
	}
	ruled := *b
	ruled.exactFirst = true
	return &ruled
}

// Lookup returns the prices of a call's model, or nil, and which of the call's names found them: an
// index into PriceAs, or its length for Model. Within a layer the names count in order. A higher layer
// wins, but see ExactNamesFirst. A stand-in is no name of the model. It allocates nothing.
func Lookup[T Text](b *Book, c *Call[T]) (m *Model, name int) {
	m, name = lookupUndated(b, c)
	return b.dated(m, c.At), name
}

// lookupUndated is Lookup before any announced change.
func lookupUndated[T Text](b *Book, c *Call[T]) (m *Model, name int) {
	var best hit
	for _, l := range b.stack() {
		found := firstHit(b, l, c)
		if found.entry == nil {
			continue
		}
		if best.entry == nil || found.isCloserThan(best) {
			best = found
		}
		if !b.exactFirst || best.entry.isForEverySeller() {
			break
		}
	}
	return best.prices, best.name
}

// IsOverridden reports whether an override prices a call, with prices of its own or as an alias.
func IsOverridden[T Text](b *Book, c *Call[T]) bool {
	return slices.ContainsFunc(b.stack(), func(l *layer) bool {
		found := firstHit(b, l, c)
		return found.entry != nil && found.entry.layer == Override
	})
}

// hit is what one of a call's names has found in a layer.
type hit struct {
	entry   *Model // nil: nothing
	prices  *Model // the entry, or the one whose alias it is
	name    int
	ownName bool // the name is the entry's own, and neither an alias nor the match of a pattern
}

func firstHit[T Text](b *Book, l *layer, c *Call[T]) hit {
	for i := range c.names() {
		entry, name := match(l, c, i)
		if entry == nil {
			continue
		}
		if prices := b.follow(entry); prices != nil {
			return hit{entry: entry, prices: prices, name: name, ownName: equal(c.name(name), entry.Name)}
		}
	}
	return hit{}
}

// isForEverySeller reports whether a price is the operator's own, and so counts wherever the model runs.
func (m *Model) isForEverySeller() bool {
	namesNoSeller := m.entry.Provider == "" && !m.isListPrice()
	return m.layer == Override || namesNoSeller
}

// isCloserThan reports whether a list price wins over what a higher layer has.
func (h hit) isCloserThan(higher hit) bool {
	switch {
	case h.entry.entry.Glob():
		return false
	case !higher.entry.isListPrice(): // a contract for a model covers the snapshots in which its seller answers
		return h.name < higher.name && !h.entry.isSnapshotOf(higher.entry)
	case h.name == higher.name:
		return h.ownName && !higher.ownName
	}
	return h.name < higher.name || higher.entry.entry.Glob()
}

// isSnapshotOf reports whether two entries are of one seller's model, and m has a date.
func (m *Model) isSnapshotOf(model *Model) bool {
	undated := modelname.Undated(m.Name)
	if undated == m.Name || m.entry.Provider != model.entry.Provider {
		return false
	}
	bare := func(name string) string {
		return strings.TrimPrefix(strings.TrimPrefix(name, m.entry.Provider), "/")
	}
	return bare(undated) == strings.TrimSuffix(bare(model.Name), "-latest")
}

// standIn returns the entry that a call names in case its model has no price, or nil, and the index of that name.
func standIn[T Text](b *Book, c *Call[T]) (m *Model, name int) {
	for i, given := range c.PriceAs {
		if modelname.IsStandIn(given) {
			m, _ = lookupUndated(b, &Call[T]{Model: given[len(modelname.StandInPrefix):]})
			return m, i
		}
	}
	return nil, 0
}

// match finds name i of a call in a layer. A loose match of "provider/name" gives way to a closer
// one of the bare name, or "openai/*" would hide "gpt-4o".
func match[T Text](l *layer, c *Call[T], i int) (m *Model, name int) {
	m, score := closestFor(l, c, i)
	name = i
	for j := i + 1; m != nil && score < exact && j < c.names(); j++ {
		long, short := c.name(i), c.name(j)
		at := len(long) - len(short)
		if at < 1 || long[at-1] != '/' || !equal(long[at:], short) {
			continue
		}
		if other, s := closestFor(l, c, j); s > score {
			m, score, name = other, s, j
		}
	}
	return m, name
}

// OwnOnly is an entry of Call.PriceAs that names no model. The names after it, and Call.Model, find only the operator's own
// prices: a vendor's price says nothing about a model of the same name that the operator hosts.
const OwnOnly = "~!"

// mayFind reports whether name i of a call may be priced by an entry.
func (c *Call[T]) mayFind(i int, m *Model) bool {
	earlier := c.PriceAs[:min(i+1, len(c.PriceAs))]
	return m.isForEverySeller() || !slices.ContainsFunc(earlier, func(name T) bool { return equal(name, OwnOnly) })
}

// closestFor is closest for name i of a call.
func closestFor[T Text](l *layer, c *Call[T], i int) (m *Model, score int) {
	m, score = closest(l, c.name(i))
	if m == nil || !c.mayFind(i, m) {
		return nil, 0
	}
	return m, score
}

const exact = math.MaxInt

// closest finds one name in a layer: as it is, by a glob, or by the base of a fine-tuned model. The
// score is the number of letters that matched, or exact.
func closest[T Text](l *layer, name T) (m *Model, score int) {
	if modelname.IsStandIn(name) {
		return nil, 0
	}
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
			if higher != nil && higher.replaces(m) && (higher.entry.Provider == "" || higher.entry.Provider == m.entry.Provider) {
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

// replaces reports whether m is above another model for which it has a name. A list price replaces only the entry of
// its own name.
func (m *Model) replaces(lower *Model) bool {
	if m.isListPrice() {
		return m.layer > lower.layer && m.Name == lower.Name
	}
	return m.layer > lower.layer || lower.isListPrice()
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
	provider := b.providerOf(m)
	for _, l := range b.layers {
		tools := l.tools[provider]
		for i := 0; provider == "" && tools == nil && i < c.names(); i++ {
			tools = l.tools[string(before(c.name(i), '/'))]
		}
		for _, tool := range tools {
			if p := b.dated(tool, c.At).find(u, Standard, 0); p != nil {
				return p
			}
		}
	}
	return nil
}

// providerOf returns the provider that a model's entry names, or else another layer's entry of that name, or "".
func (b *Book) providerOf(m *Model) string {
	provider := m.entry.Provider
	for _, l := range b.layers {
		if provider == "" && l.names[m.Name] != nil {
			provider = l.names[m.Name].entry.Provider
		}
	}
	return provider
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
