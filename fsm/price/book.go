package price

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/modelname"
)

// Bounds of a price map.
const (
	MaxModels    = 50_000
	MaxGlobs     = 256 // names with a star
	MaxAliases   = 32  // of one model
	MaxNameBytes = 256 // of a model's name
	maxPrices    = 200 // of one model
	maxGaps      = 32  // of one model

)

// Model is a model's prices, ready to compute with. It is immutable.
type Model struct {
	Name   string // as in the map; a glob if that has matched
	entry  *Entry
	layer  Layer
	prices []fixedPrice
	gaps   []usageSet // for each of the entry's gaps, the usages that it applies to

	offPeak *Model // the model during its entry's off-peak hours; nil: it has none
	next    *Model // the model from its entry's first announced change on; nil: it has none
}

// Entry returns what the price map says about the model. The caller must not change it.
func (m *Model) Entry() *Entry { return m.entry }

// Layer returns the layer that the model is from.
func (m *Model) Layer() Layer { return m.layer }

// fixedPrice is a price with the result of Decimal.fixed.
type fixedPrice struct {
	field  Field
	hi, lo uint64
	value  Decimal
}

// Layer says where a price is from. Ledger lines contain the numbers; a higher one wins.
type Layer uint8

// The layers of the price book.
const (
	Builtin Layer = iota + 1
	Imported
	Override
)

// String returns "builtin", "imported" or "override", or "" for no layer.
func (l Layer) String() string {
	if l > Override {
		return ""
	}
	return [...]string{"", "builtin", "imported", "override"}[l]
}

// Book finds models by name. It is immutable; a nil Book has no models.
type Book struct {
	layers    []*layer   // the highest first
	discounts []Discount // the longest name first

	exactFirst  bool         // see ExactNamesFirst
	vendorRules []vendorRule // see WithVendorRules
	// rulesCoverCopies is set if an override that was copied from a list price keeps that price's rules.
	rulesCoverCopies bool

	announced map[*Model]*Model // the models that replace those of the layers; see Announced and WithCompletedEntries
	at        int64             // see At; 0: before all changes
	kept      *datedBooks
}

// layer is one compiled price map.
type layer struct {
	models []Model
	names  map[string]*Model
	globs  []*Model            // the most specific first
	sized  map[string][]sized  // by the name of the model
	tools  map[string][]*Model // by provider

	scheduled []*Model // that have announced changes

	once   sync.Once // makes folded
	folded folded
}

// Stack returns a book with the layers of all of the books, the highest of which comes first. It
// is nil if they have no model.
func Stack(books ...*Book) *Book {
	var layers []*layer
	for _, b := range books {
		layers = append(layers, b.stack()...)
	}
	if layers = slices.DeleteFunc(layers, func(l *layer) bool { return len(l.models) == 0 }); len(layers) == 0 {
		return nil
	}
	return &Book{layers: layers, kept: new(datedBooks)}
}

func (b *Book) stack() []*layer {
	if b == nil {
		return nil
	}
	return b.layers
}

// Models yields the models of every layer, the highest layer first.
func (b *Book) Models(yield func(*Model) bool) {
	for _, l := range b.stack() {
		for i := range l.models {
			if !yield(b.dated(&l.models[i], 0)) {
				return
			}
		}
	}
}

// NewBook is NewLayer for imported prices.
func NewBook(entries []Entry) (*Book, error) { return NewLayer(Imported, entries) }

// NewLayer compiles entries, which must be as ParseMap returns them, into a book of one layer. It
// keeps them. Its error is of type Faults.
func NewLayer(kind Layer, entries []Entry) (*Book, error) {
	var faults Faults
	if len(entries) > MaxModels {
		return nil, Faults{{Message: message.New("It has %d models, and the limit is %d. Remove some.", len(entries), MaxModels)}}
	}
	b := &layer{
		models: make([]Model, len(entries)), names: make(map[string]*Model, 2*len(entries)),
		sized: map[string][]sized{}, tools: map[string][]*Model{},
	}
	for i := range entries {
		e := &entries[i]
		e.check(&faults)
		m := &b.models[i]
		*m = e.compile(kind)
		b.indexSized(m)
		b.indexTool(m)
		if m.next != nil {
			b.scheduled = append(b.scheduled, m)
		}
		if strings.Contains(e.Name, "*") {
			b.globs = append(b.globs, m)
		} else if b.names[e.Name] != nil {
			faults.add(e.Name, "", "It is in the price file twice. Keep only one entry.")
		} else {
			b.names[e.Name] = m
		}
	}
	if len(b.globs) > MaxGlobs {
		faults.add(b.globs[MaxGlobs].Name, "", "It is one of %d model names with a wildcard (*), and the limit is %d. Remove some of them.", len(b.globs), MaxGlobs)
	}
	for i := range entries {
		for _, alias := range entries[i].Aliases {
			if other := b.names[alias]; other != nil {
				faults.add(entries[i].Name, "aliases", "The alias %q is already a name of the model %q. Remove it.", alias, other.Name)
				continue
			}
			b.names[alias] = &b.models[i]
		}
	}
	for i := range entries {
		if name := entries[i].Provider + "/" + entries[i].Name; entries[i].Provider != "" && b.names[name] == nil && !entries[i].Glob() {
			b.names[name] = &b.models[i]
		}
	}
	slices.SortStableFunc(b.globs, compareGlobs)
	if len(faults) > 0 {
		return nil, faults
	}
	return &Book{layers: []*layer{b}, kept: new(datedBooks)}, nil
}

// Glob reports whether the entry's name has a star.
func (e *Entry) Glob() bool { return strings.Contains(e.Name, "*") }

// compareGlobs sorts the glob with more letters first.
func compareGlobs(a, b *Model) int {
	return cmp.Or(cmp.Compare(b.letters(), a.letters()), cmp.Compare(a.Name, b.Name))
}

func (m *Model) letters() int { return len(m.Name) - strings.Count(m.Name, "*") }

func (e *Entry) compile(kind Layer) Model {
	m := Model{Name: e.Name, entry: e, layer: kind, prices: make([]fixedPrice, len(e.Prices))}
	for _, key := range e.Gaps {
		m.gaps = append(m.gaps, ruleOf(key).applies)
	}
	for i, p := range e.Prices {
		m.prices[i] = fixedPrice{field: p.Field, value: p.Value}
		if p.Value.valid() {
			m.prices[i].hi, m.prices[i].lo = p.Value.fixed()
		}
	}
	if e.OffPeak != nil {
		m.offPeak = new(e.atOffPeak().compile(kind))
	}
	if len(e.Schedule) > 0 {
		m.next = new(e.At(e.Schedule[0].At).compile(kind))
	}
	return m
}

// Find returns the prices of a model by the rule of cluster version 1, or nil; Lookup is the present
// rule. It looks for an entry with that name, then with that alias, then with the name
// "provider/name", and then for the matching glob with the most letters. It allocates nothing.
func (b *Book) Find(name []byte) *Model {
	for _, l := range b.stack() {
		if m := l.names[string(name)]; m != nil {
			return m
		}
		if m := findGlob(l, name); m != nil {
			return m
		}
	}
	return nil
}

func findGlob[T Text](l *layer, name T) *Model {
	for _, g := range l.globs {
		if modelname.MatchCase(g.Name, name) {
			return g
		}
	}
	return nil
}

// find returns the price of a usage in a call of a tier with that many input tokens, or nil.
func (m *Model) find(u Usage, tier Tier, input int64) *fixedPrice {
	for _, b := range usageTable[u].bases {
		if p := m.findBase(b, tier, input); p != nil {
			return p
		}
	}
	return nil
}

// findBase is find for one price field.
func (m *Model) findBase(b base, tier Tier, input int64) (best *fixedPrice) {
	for i := range m.prices {
		p := &m.prices[i]
		f := p.field
		if f.base() != b || f.tier() != Standard && f.tier() != tier || input <= 1000*int64(f.over()) && f.over() > 0 {
			continue
		}
		if best == nil || f.over() > best.field.over() || f.over() == best.field.over() && f.tier() == tier {
			best = p
		}
	}
	return best
}
