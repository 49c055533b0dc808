package price

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// maxFaults bounds the faults that are reported for one map.
const maxFaults = 20

// Fault is one error in a price map.
type Fault struct {
	Model   string        // empty: the map as a whole
	Field   string        // empty: the model as a whole
	Message *message.Text // what is wrong there; Text says where, too
	Line    int           // of the text; 0: not known
	Syntax  bool          // the text is not a JSON object
}

// where is the sentence that names the fault's model, field and line.
func (f Fault) where() *message.Text {
	onLine := ""
	if f.Line > 0 {
		onLine = fmt.Sprintf(" on line %d", f.Line)
	}
	switch {
	case f.Model == "":
		return message.New("The price file has an error%s.", onLine)
	case f.Field == "":
		return message.New("The model %.300q has an error%s.", f.Model, onLine)
	}
	return message.New("The model %.300q has an error in %.100q%s.", f.Model, f.Field, onLine)
}

// Text says where the fault is, and what is wrong. Its format differs from that in Faults.Text, because its former
// words have only the message.
func (f Fault) Text() *message.Text { return message.New("%[2]v %[1]v", f.Message, f.where()) }

// Faults are the errors in a price map, 1 to 20.
type Faults []Fault

// Text has all faults, each with its model and field.
func (f Faults) Text() *message.Text {
	first := message.New("%v %v", f[0].where(), f[0].Message)
	if len(f) == 1 {
		return first
	}
	return message.New("%[1]v %[2]v", first, f[1:].Text())
}

func (f Faults) Error() string { return f.Text().Error() }

func (f *Faults) add(model, field, format string, args ...any) {
	if len(*f) < maxFaults {
		*f = append(*f, Fault{Model: model, Field: field, Message: message.New(format, args...)})
	}
}

// Map is the content of a price map.
type Map struct {
	Entries []Entry   // ascending by name
	Ignored []Ignored // ascending by field: fields about money that are not charged
}

// Ignored is a field about money by which no usage is priced.
type Ignored struct {
	Field  string
	Models int // number of models that have it
}

// sample is the entry with which LiteLLM's file explains itself.
const sample = "sample_spec"

// The fields of a model that are neither prices nor ignored.
const (
	fieldProvider   = "litellm_provider"
	fieldAliases    = "aliases"
	fieldAliasOf    = "alias_of"
	fieldSearchUnit = "web_search_billing_unit"
	fieldTiered     = "tiered_pricing"
	fieldGaps       = "unimplemented_keys" // our own: Entry.Gaps
)

// ParseMap reads a price map in LiteLLM's format: an object of models, each an object of fields. A
// name with stars prices every model that it matches. The field "aliases" lists further names for
// the model. The error is of type Faults.
func ParseMap(data []byte) (*Map, error) {
	data, err := Document(data)
	if err != nil {
		return nil, err
	}
	r := reader{data: data, ignored: map[string]int{}}
	var list []Entry
	starts := map[string]int{}
	value{text: data}.members(func(name string, v value) {
		if name != sample && len(list) <= MaxModels { // one too many is enough for NewBook to refuse the map
			list, starts[name] = append(list, r.entry(name, v)), v.at
		}
	})
	slices.SortStableFunc(list, byName)
	if len(r.faults) > 0 {
		return nil, r.faults
	}
	if len(list) == 0 {
		return nil, Faults{{Message: message.New("It has no models. Add at least one.")}}
	}
	if _, err := NewBook(list); err != nil {
		faults, _ := errors.AsType[Faults](err)
		for i, f := range faults {
			if at, ok := starts[f.Model]; ok {
				faults[i].Line = lineAt(data, at)
			}
		}
		return nil, err
	}
	return &Map{Entries: list, Ignored: listIgnored(r.ignored)}, nil
}

// ParseEntry reads the object that a price map has for one model. A person writes it, so a key that
// looks like a price and is not known is an error, and so is an entry without a price. The error is
// of type Faults.
func ParseEntry(name string, data []byte) (Entry, error) {
	data, err := Document(data)
	if err != nil {
		return Entry{}, err
	}
	r := reader{data: data, ignored: map[string]int{}}
	e := r.entry(name, value{text: data})
	if field := nullTokenPrice(value{text: data}); field != "" {
		r.faults.add(name, field, "A price cannot be null. Give a number, which may be 0.")
	}
	for _, key := range sorting.Keys(r.ignored) {
		if !KnownGap(key) {
			r.faults.add(name, key, "Bursar does not recognize this price field. Check its spelling. Common fields are input_cost_per_token and output_cost_per_token.")
		}
	}
	if len(r.faults) == 0 && !e.Priced() {
		r.faults.add(name, "", "It has no price. Add one, such as input_cost_per_token. To use another model's prices instead, set %s to that model's name.", fieldAliasOf)
	}
	if e.check(&r.faults); len(r.faults) > 0 {
		return Entry{}, r.faults
	}
	return e, nil
}

func listIgnored(models map[string]int) (list []Ignored) {
	for _, field := range sorting.Keys(models) {
		list = append(list, Ignored{Field: field, Models: models[field]})
	}
	return list
}

// reader reads the entries of one map.
type reader struct {
	data    []byte
	faults  Faults
	ignored map[string]int

	inSchedule bool // it reads one announced change
}

func (r *reader) fault(e *Entry, field string, v value, format string, args ...any) {
	if len(r.faults) < maxFaults {
		r.faults = append(r.faults, Fault{Model: e.Name, Field: field, Message: message.New(format, args...), Line: lineAt(r.data, v.at)})
	}
}

// object calls f for each member of an entry, or of its member outer.
func (r *reader) object(e *Entry, outer string, v value, f func(e *Entry, name string, v value)) {
	seen := map[string]bool{}
	ok := v.members(func(name string, member value) {
		if outer != "" {
			name = outer + "." + name
		}
		switch {
		case seen[name]:
			r.fault(e, name, member, "The field is given twice. Keep only one.")
		case !member.null():
			f(e, name, member)
		}
		seen[name] = true
	})
	if !ok {
		r.fault(e, outer, v, "The value must be a JSON object.")
	}
}

func (r *reader) entry(name string, v value) Entry {
	e := Entry{Name: name}
	var tiered *value
	r.object(&e, "", v, func(e *Entry, name string, v value) {
		if name == fieldTiered {
			tiered = &v
		} else {
			r.field(e, name, v)
		}
	})
	if tiered != nil && !e.addTiers(tiered.text) {
		r.gap(&e, fieldTiered)
	}
	slices.SortFunc(e.Prices, func(a, b Price) int { return cmp.Compare(a.Field, b.Field) })
	sorting.Strings(e.Gaps)
	e.Gaps = slices.Compact(e.Gaps)
	e.Gaps = e.Gaps[:min(len(e.Gaps), maxGaps)]
	if e.SearchUnit == "" && e.searchesByPrompt() {
		e.SearchUnit = perPrompt
	}
	if nullTokenPrice(v) != "" {
		e.Prices = nil
	}
	return e
}

// textModes are the modes of the models that are billed for both input and output tokens.
var textModes = []string{"", `"chat"`, `"completion"`, `"responses"`, `"realtime"`}

// nullTokenPrice returns the field of an entry's input or output price if that is null while other tokens have one, or "".
// Such an entry has no price: half of one would let the other tokens pass every budget.
func nullTokenPrice(entry value) (field string) {
	var mode string
	var hasOther bool
	entry.members(func(name string, v value) {
		f, isPrice := ParseField(name)
		isPlain := isPrice && f.isPlain()
		isCacheRead := isPrice && f.base() == baseCacheRead
		switch {
		case name == "mode" && !v.null():
			mode = string(v.text)
		case isPlain && v.null():
			field = name
		case isPlain, isCacheRead && !v.null():
			hasOther = true
		}
	})
	if !hasOther || !slices.Contains(textModes, mode) {
		return ""
	}
	return field
}

// searchesByPrompt reports whether the map means per_prompt where it names no unit. It does for
// Google's own models only.
func (e *Entry) searchesByPrompt() bool {
	google := e.Provider == "gemini" || strings.HasPrefix(e.Provider, "vertex_ai") && strings.Contains(e.Name, "gemini")
	return google && slices.ContainsFunc(e.Prices, func(p Price) bool { return p.Field.base() == baseSearchMedium })
}

func (r *reader) field(e *Entry, name string, v value) {
	into := func(target any, want string) {
		if json.Unmarshal(v.text, target) != nil {
			r.fault(e, name, v, "The value must be %s.", want)
		}
	}
	switch name {
	case fieldProvider:
		into(&e.Provider, "a string")
	case fieldAliasOf:
		into(&e.AliasOf, "the name of a model")
	case fieldAliases:
		into(&e.Aliases, "a list of names")
	case fieldGaps:
		var keys []string
		into(&keys, "a list of names")
		for _, key := range keys {
			r.gap(e, key)
		}
	case fieldSearchUnit:
		if into(&e.SearchUnit, "a string"); e.SearchUnit != perQuery && e.SearchUnit != perPrompt {
			e.SearchUnit = ""
			r.gap(e, name)
		}
	case fieldRetiresOn: // a value that is no date is no reason to refuse the prices
		if day := strings.Trim(string(v.text), `"`); isDay(day) {
			e.RetiresOn = day
		}
	case fieldOffPeak:
		if e.OffPeak = parseOffPeak(v.text); e.OffPeak == nil {
			r.gap(e, name)
		}
	case fieldSchedule:
		if r.inSchedule {
			r.gap(e, name)
		} else {
			r.schedule(e, v)
		}
	case searchContext, providerEntry:
		r.object(e, name, v, r.price)
	default:
		e.Facts = e.Facts.with(factOf(name, string(v.text)))
		r.price(e, name, v)
	}
}

// price reads a field if it is a price.
func (r *reader) price(e *Entry, name string, v value) {
	f, ok := ParseField(name)
	if !ok {
		if aboutMoney(name) {
			r.gap(e, name)
		}
		return
	}
	d, err := ParseDecimal(string(v.text))
	switch {
	case !v.number():
		r.fault(e, name, v, "The price must be a number, without quotes.")
	case err != nil:
		r.fault(e, name, v, "%s", err)
	case f.base().multiplier() && d.Coef == 0:
		r.fault(e, name, v, "A multiplier must be more than 0.")
	default:
		e.Prices = append(e.Prices, Price{Field: f, Value: d})
	}
}

// gap notes a key about money that is no price field.
func (r *reader) gap(e *Entry, key string) {
	// A call is judged by the key as it is stored, which another rule may match.
	stored := cmp.Or(markText(key), "_")
	applies := ruleOf(key).applies != 0 && ruleOf(stored).applies != 0
	if applies {
		e.Gaps = append(e.Gaps, stored)
	}
	if applies || !strings.HasPrefix(key, providerEntry) {
		r.ignored[fmt.Sprintf("%.100s", key)]++
	}
}

var moneyWords = []string{"cost", "pric", "multiplier", "billing", "uplift", "discount", "surcharge", "_fee", "free_", providerEntry}

// aboutMoney reports whether a key may change what a call costs.
func aboutMoney(key string) bool {
	key = strings.ToLower(key)
	return !strings.HasPrefix(key, "supports_") && slices.ContainsFunc(moneyWords, func(word string) bool { return strings.Contains(key, word) })
}

// addTiers adds tiered_pricing, a list of prices by range of input tokens, as prices above
// thresholds. A price that the entry has as a key of its own stays. If the list says anything else,
// it adds nothing and returns false.
func (e *Entry) addTiers(text []byte) bool {
	var list []map[string]json.RawMessage
	if json.Unmarshal(text, &list) != nil {
		return false
	}
	prices := slices.Clone(e.Prices)
	for _, tier := range list {
		var bounds []json.Number
		if json.Unmarshal(tier["range"], &bounds) != nil || len(bounds) != 2 {
			return false
		}
		from, err := ParseDecimal(bounds[0].String() + "e-3")
		if err != nil || from.Scale > 0 || from.Coef > math.MaxUint16 {
			return false
		}
		delete(tier, "range")
		for name, number := range tier {
			f, ok := ParseField(name)
			d, err := ParseDecimal(string(number))
			if !ok || err != nil || f.over() > 0 || f.base().multiplier() {
				return false
			}
			f = newField(f.base(), uint16(from.Coef), f.tier())
			if !slices.ContainsFunc(prices, func(p Price) bool { return p.Field == f }) {
				prices = append(prices, Price{Field: f, Value: d})
			}
		}
	}
	e.Prices = prices
	return true
}
