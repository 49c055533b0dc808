package policy

import (
	"slices"
	"strings"
	"unsafe"

	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/internal/modelname"
)

// The hazard: callers choose a model's name. So what forbids or limits a model matches every name that the call may
// have, and what permits one matches only the names that an administrator or the price book stands for.

// Namer lists the names of models. It reuses its memory, so the names are valid until its next use.
type Namer struct {
	text          []byte
	known, others []string
}

// NameModel fills in Model, Known, Of and Others. priceAs has the names by which the call is priced: the price_as of its
// provider, its name under the provider's prefixes, and the caller's alias. Once warm, it allocates nothing.
func NameModel[T price.Text](n *Namer, f *Facts, book *price.Book, model T, priceAs []T) {
	n.text, n.known, n.others = n.text[:0], n.known[:0], n.others[:0]
	if f.Model, f.Known, f.Of, f.Others = fold(n, model), nil, "", nil; f.Model == "" {
		return
	}
	var named bool
	if n.known, named = appendKnown(n, n.known, book, model, f.Model); !named {
		f.Of = n.addLoosely(book, f.Model)
	}
	vouches := true // only the first name that has a price says which model it is
	for _, given := range priceAs {
		if modelname.IsStandIn(given) { // it lends a price and nothing else
			continue
		}
		name := fold(n, given)
		if name == price.OwnOnly {
			continue
		}
		if name == price.Approximate {
			vouches = false
			continue
		}
		if vouches {
			n.known, named = appendKnown(n, n.known, book, given, name)
			vouches = !named
		} else {
			n.others, named = appendKnown(n, n.others, book, given, name)
		}
		// A gateway tries the model under prefixes such as openai/ for every compatible server. That names no seller.
		prefix, isPrefixed := strings.CutSuffix(name, f.Model)
		if isGuess := isPrefixed && (prefix == "" || strings.HasSuffix(prefix, "/")); !named && !isGuess {
			n.others = append(n.others, name)
		}
	}
	f.Known, f.Others = n.known, n.others
}

// appendKnown appends the price book's names for a model, and for the model whose alias it is.
func appendKnown[T price.Text](n *Namer, to []string, book *price.Book, name T, folded string) (_ []string, named bool) {
	names, _ := book.Known(folded)
	if len(names) == 0 {
		return to, false
	}
	to = append(to, names...)
	if m, _ := price.Lookup(book, &price.Call[T]{Model: name}); m != nil && !m.Entry().Glob() {
		if target := fold(n, m.Name); !slices.Contains(names, target) {
			names, _ = book.Known(target)
			to = append(to, names...)
		}
	}
	return to, true
}

// addLoosely is for a model that the price book has no entry for. It returns "provider/name" if a provider's pattern
// covers the model, and otherwise adds the model whose new snapshot or variant it is.
func (n *Namer) addLoosely(book *price.Book, name string) (of string) {
	if _, provider := book.Known(name); provider != "" {
		start := len(n.text)
		n.text = append(append(append(n.text, provider...), '/'), name...)
		return view(n.text[start:])
	}
	for name = modelname.Plainer(name); name != "" && len(n.others) == 0; name = modelname.Plainer(name) {
		names, _ := book.Known(name)
		n.others = append(n.others, names...)
	}
	return ""
}

// fold returns a name in lower case, in the Namer's memory.
func fold[T price.Text](n *Namer, name T) string {
	start := len(n.text)
	n.text = append(n.text, name...)
	return view(FoldInto(n.text[start:start], n.text[start:]))
}

func view(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// AnyName reports whether has is true of one of the names that the call's model may have.
func (f *Facts) AnyName(has func(string) bool) bool {
	return has(f.Model) || f.Of != "" && has(f.Of) || slices.ContainsFunc(f.Known, has) || slices.ContainsFunc(f.Others, has)
}

// newModelNames compiles a list of models, with each item in its maker's spelling, too.
func newModelNames(list []string) Names {
	all := slices.Clone(list)
	for _, x := range list {
		if respelled := string(modelname.Respell(nil, Fold(x))); respelled != "" && respelled != Fold(x) {
			all = append(all, respelled)
		}
	}
	return NewNames(all)
}

// covers is modelname.Covers for a whole list and a folded name.
func (n *Names) covers(name string) bool {
	var room [256]byte
	for f := modelname.FormsOf(name); f.Name != ""; f = f.Next() {
		if respelled := modelname.Respell(room[:0], f.Name); n.Has(f.Name) || len(respelled) > 0 && n.Has(view(respelled)) {
			return true
		}
	}
	return false
}

// mayName reports whether the list has any name that the call's model may have.
func (n *Names) mayName(f *Facts) bool { return !n.Empty() && f.AnyName(n.covers) }

// surelyNames reports whether the list has the name that is sent, or one that is vouched for. Anybody can write mine/gpt-4o.
func (n *Names) surelyNames(f *Facts) bool {
	return n.Has(f.Model) || f.Of != "" && n.Has(f.Of) || slices.ContainsFunc(f.Known, n.covers)
}
