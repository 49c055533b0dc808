package seller

import (
	"cmp"
	"iter"
	"path"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/modelname"
	"github.com/bursar-dev/bursar/internal/preset"
)

// Listing is what a node tells a gateway of the price book.
type Listing struct {
	Edition string  `json:"edition"`          // equal listings have equal editions
	Models  []Model `json:"models,omitempty"` // none if the gateway has this edition
}

// Model is one entry of the price book at one seller.
type Model struct {
	Seller string `json:"seller"`          // the id of its preset
	Name   string `json:"name"`            // as the seller's clients send it
	Entry  string `json:"entry,omitempty"` // in the price book; empty: it has no price
	Rank   int    `json:"rank,omitempty"`  // higher for a dearer model; 0: it cannot stand in for another
	Chat   bool   `json:"chat,omitempty"`  // it has prices for the tokens of input and output
}

// ModelOf returns the seller and the name of an entry in the price book. provider is its litellm_provider; without one,
// its prefix counts. ok is false if no preset sells it.
func ModelOf(provider, entry string) (m Model, ok bool) {
	prefix, rest, hasPrefix := strings.Cut(entry, "/")
	if provider == "" && hasPrefix {
		provider = prefix
	}
	p := presetInBook(provider)
	if p == nil {
		return m, false
	}
	m = Model{Seller: p.ID, Name: entry}
	if hasPrefix && presetInBook(prefix) == p {
		m.Name = rest
	}
	switch {
	case p.ID == "azure": // a region or a tier may come first
		m.Name = path.Base(entry)
	case p.ID == "bedrock", p.ID == "bedrock_mantle":
		m.Name = path.Base(entry)
		return m, parse(m.Name).form == dotted
	case p.Sells == preset.ClosedModels: // the others are for compatible servers, or for paths that no gateway serves
		return m, !strings.Contains(m.Name, "/")
	}
	return m, true
}

// presetInBook returns the preset of a litellm_provider, which may name one of the seller's APIs; or nil.
func presetInBook(provider string) *preset.Preset {
	if p := findPreset(func(p *preset.Preset) bool { return p.ID == provider }); p != nil && p.InBook == provider {
		return p // bedrock_mantle is no API of bedrock
	}
	provider = strings.TrimPrefix(provider, "text-completion-")
	return findPreset(func(p *preset.Preset) bool {
		api, ok := strings.CutPrefix(provider, cmp.Or(p.InBook, p.PricePrefix))
		return ok && strings.Trim(api[:min(len(api), 1)], "_-") == ""
	})
}

func findPreset(matches func(*preset.Preset) bool) *preset.Preset {
	all := preset.All()
	for i := range all {
		if matches(&all[i]) {
			return &all[i]
		}
	}
	return nil
}

// Directory is a Listing that is ready to search. It is immutable.
type Directory struct {
	Listing
	models     map[sale]*model
	families   map[string][]*model
	forms      map[string]form // by seller
	namespaces map[sale]bool   // the first parts of those that each seller has
	capitals   map[string]bool // the sellers that have names with capitals
	lenders    map[string]bool // the entries that have a Rank
}

// View is what a gateway attaches to a provider in order to route one call.
type View struct {
	*Directory      // may be nil
	Blocked    bool // a policy has kept the call from the provider
}

type sale struct{ seller, name string }

type model struct {
	Model
	name
	closed bool // nobody can host it
}

// NewDirectory indexes a listing. Of a seller's entries for one name, the first counts.
func NewDirectory(l Listing) *Directory {
	d := &Directory{
		Listing:    l,
		models:     map[sale]*model{},
		families:   map[string][]*model{},
		forms:      map[string]form{},
		namespaces: map[sale]bool{},
		capitals:   map[string]bool{},
		lenders:    map[string]bool{},
	}
	for _, listed := range l.Models {
		if listed.Rank > 0 {
			d.lenders[listed.Entry] = true
		}
		key := sale{listed.Seller, listed.Name}
		if d.models[key] != nil {
			continue
		}
		m := &model{Model: listed, name: parse(listed.Name)}
		m.closed = preset.Find(m.Seller).AtRouters != "" && !m.sized
		d.models[key] = m
		d.capitals[m.Seller] = d.capitals[m.Seller] || hasCapitals(m.Name)
		d.namespaces[sale{m.Seller, m.firstOfNamespace()}] = true
		d.families[m.family()] = append(d.families[m.family()], m)
	}
	d.findForms()
	return d
}

// findForms notes how each seller writes names. A few entries in another form are price classes or short aliases.
func (d *Directory) findForms() {
	const rareShare = 8 // a form counts if more than one name in so many has it
	type use struct {
		seller string
		form   form
	}
	uses, names := map[use]int{}, map[string]int{}
	for _, m := range d.models {
		uses[use{m.Seller, m.form}]++
		names[m.Seller]++
	}
	for u, n := range uses {
		if n*rareShare > names[u.seller] {
			d.forms[u.seller] |= u.form
		}
	}
}

// Names yields the names that a seller lists, some of them more than once.
func (d *Directory) Names(seller string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, m := range d.Models {
			if m.Seller == seller && !yield(m.Name) {
				return
			}
		}
	}
}

// Lists reports whether the price book has a name for a seller.
func (d *Directory) Lists(seller, name string) bool { return d.find(seller, name) != nil }

// find returns a seller's model of a name, or nil.
func (d *Directory) find(seller, text string) *model {
	base, _ := fineTunedBase(text)
	return cmp.Or(d.models[sale{seller, text}], d.models[sale{seller, base}])
}

// fit says how likely a seller is to have a model.
type fit uint8

const (
	unfit      fit = iota
	possible       // it hosts others' models under such names
	sameFamily     // it lists others of the family
	sameLine       // it lists another version
	listed
)

// fitOf returns how well a name fits a seller. exclusive: no server of the operator's can have that model.
func (d *Directory) fitOf(p *preset.Preset, text string, n *name) (f fit, exclusive bool) {
	hasOwnForm := n.form&d.forms[p.ID]&(dotted|resource) != 0 && d.hasNamespace(p.ID, n)
	switch m := d.find(p.ID, text); {
	case m != nil:
		return listed, d.isClosed(n) || hasOwnForm
	case text == "" && p.ID == "openai": // its moderations and images have a default model
		return listed, true
	case text == "", p.Sells == preset.Deployments:
		return unfit, false
	case p.Sells == preset.AllModels:
		return d.fitOfRouter(text, n)
	case n.tagged, n.form&d.forms[p.ID] == 0:
		return unfit, false
	case hasOwnForm:
		return sameLine, true
	case n.form == byMaker && hasCapitals(text) && !d.capitals[p.ID]:
		return unfit, false
	}
	belongsToMaker := false
	for _, m := range d.families[n.family()] {
		isAlike := m.namespace == n.namespace && m.sized == n.sized
		isTunedByMaker := n.namespace == fineTuned && p.Sells == preset.OpenModels
		if !isAlike && !isTunedByMaker {
			continue
		}
		belongsToMaker = belongsToMaker || m.closed
		switch {
		case m.Seller != p.ID:
		case m.sameLine(n):
			f = sameLine
		default:
			f = max(f, sameFamily)
		}
	}
	switch isClosed := d.isClosed(n); {
	case isClosed && f != unfit && p.Sells == preset.ClosedModels:
		return sameLine, true
	case isClosed:
		return unfit, false
	case f == unfit && p.Sells == preset.OthersModels && !belongsToMaker && n.mayBeHosted():
		return possible, false
	}
	return f, false
}

func hasCapitals(text string) bool { return text != modelname.Fold(text) }

// hasNamespace reports whether a name begins like one of a seller's ids, such as us.… or accounts/….
func (d *Directory) hasNamespace(seller string, n *name) bool {
	return n.family() == "arn" || d.namespaces[sale{seller, n.firstOfNamespace()}]
}

// fitOfRouter is fitOf for OpenRouter, of whose models the price book lists few. All of those are maker/model in
// lower case, where Hugging Face's names, which vLLM and Together use, have capitals.
func (d *Directory) fitOfRouter(text string, n *name) (f fit, exclusive bool) {
	switch {
	case strings.Contains(text, "@preset/"):
		return sameLine, true
	case n.form != byMaker:
		return unfit, false
	case d.isClosed(n):
		return sameLine, true
	case hasCapitals(text):
		return unfit, false
	}
	return sameFamily, false
}

// isClosed reports whether a name is that of a closed model, or of the next one: another version of a listed line, or
// the first of a new line that is as recent as its family. So claude-opus-6 and gpt-7-nova are, but neither gpt-2 nor
// gpt-4o-local is.
func (d *Directory) isClosed(n *name) bool {
	const wordsOfNewLine = 2
	if n.lacksPoint() {
		return false
	}
	hasFamily, isNewest := false, len(n.version) > 0
	for _, m := range d.families[n.family()] {
		if !m.closed || n.sized || !n.isUnderMakerOf(m) {
			continue
		}
		// The early models of a family have no further word, and some have open weights.
		isEarly := len(n.words) == 1 && n.generation() < m.generation()
		if m.sameLine(n) && !isEarly {
			return true
		}
		hasFamily = true
		isNewest = isNewest && slices.Compare(n.version, m.version) >= 0
	}
	return hasFamily && isNewest && len(n.words) <= wordsOfNewLine
}

// isMakersLatest reports whether a seller makes closed models, and lists no later version of a name. An earlier one that
// it does not list is retired there.
func (d *Directory) isMakersLatest(p *preset.Preset, n *name) bool {
	return p.AtRouters != "" && !slices.ContainsFunc(d.families[n.family()], func(m *model) bool {
		return m.Seller == p.ID && m.sameLine(n) && slices.Compare(m.version, n.version) > 0
	})
}

// isUnderMakerOf reports whether a name has the namespace of a closed model, or the one that routers give it.
func (n *name) isUnderMakerOf(m *model) bool {
	if n.form != byMaker {
		return n.namespace == m.namespace
	}
	return strings.Trim(n.namespace, "~/") == preset.Find(m.Seller).AtRouters
}
