package price

import (
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/message"
)

// Price is one price of a model.
type Price struct {
	Field Field   `msgpack:"f"`
	Value Decimal `msgpack:"v"`
}

// Entry is what a price map says about one model. A book is made of entries, and a version of the
// price book is stored as entries.
type Entry struct {
	Name     string   `msgpack:"n"`           // may have stars, each of which stands for any text
	Provider string   `msgpack:"v,omitempty"` // "provider/name" is an alias
	Aliases  []string `msgpack:"a,omitempty"` // exact names
	Prices   []Price  `msgpack:"p,omitempty"` // ascending by field

	// The rest is extended.
	AliasOf    string   `msgpack:"o,omitempty"` // the model whose prices count if this one has none
	SearchUnit string   `msgpack:"s,omitempty"` // perPrompt, perQuery, or "", which means perQuery
	Gaps       []string `msgpack:"g,omitempty"` // keys about money that are not implemented, ascending

	Facts Facts `msgpack:"x,omitempty"`

	OffPeak *OffPeak `msgpack:"h,omitempty"`

	Origin Origin `msgpack:"r,omitempty"` // of an imported entry; Equal ignores it

	Schedule []Change `msgpack:"c,omitempty"` // ascending by time

	// RetiresOn is the day on which the seller retires the model, as YYYY-MM-DD, or "" if none is known.
	RetiresOn string `msgpack:"d,omitempty"`
}

// What a search fee is charged for.
const (
	perQuery  = "per_query"
	perPrompt = "per_prompt" // once for a call, however often it searches
)

// Equal reports whether two entries say the same.
func (e *Entry) Equal(o *Entry) bool {
	return e.Name == o.Name && e.Provider == o.Provider && slices.Equal(e.Aliases, o.Aliases) && slices.Equal(e.Prices, o.Prices) &&
		e.AliasOf == o.AliasOf && e.SearchUnit == o.SearchUnit && slices.Equal(e.Gaps, o.Gaps) && e.Facts == o.Facts &&
		e.OffPeak.equal(o.OffPeak) && slices.EqualFunc(e.Schedule, o.Schedule, Change.equal) && e.RetiresOn == o.RetiresOn
}

// check adds the errors of one entry by itself.
func (e *Entry) check(f *Faults) {
	if problem := nameProblem(e.Name); problem != nil {
		f.add(e.Name, "", "%s", problem)
	}
	if len(e.Aliases) > MaxAliases {
		f.add(e.Name, "aliases", "It has %d aliases. Keep at most %d.", len(e.Aliases), MaxAliases)
	}
	for _, a := range e.Aliases {
		if problem := nameProblem(a); problem != nil {
			f.add(e.Name, "aliases", "One of its aliases is wrong. %s", problem)
		} else if strings.Contains(a, "*") {
			f.add(e.Name, "aliases", "The alias %q has a wildcard (*), which only a model's own name may have. Write the alias in full.", a)
		}
	}
	if len(e.Provider) > MaxNameBytes {
		f.add(e.Name, "litellm_provider", "The provider's name has %d bytes. Shorten it to at most %d.", len(e.Provider), MaxNameBytes)
	}
	e.checkPrices(f)
	e.checkExtended(f)
	e.checkSchedule(f)
}

func (e *Entry) checkPrices(f *Faults) {
	if len(e.Prices) > maxPrices {
		f.add(e.Name, "", "It has %d prices. Keep at most %d.", len(e.Prices), maxPrices)
	}
	for i, p := range e.Prices {
		switch {
		case !p.Field.valid():
			f.add(e.Name, "", "One of its prices is in an unknown field. Remove that price.")
		case i > 0 && e.Prices[i-1].Field >= p.Field:
			f.add(e.Name, p.Field.String(), "This price is listed twice, or the model's prices are in the wrong order. List each price once, and check the order.")
		case !p.Value.valid():
			f.add(e.Name, p.Field.String(), "The price is too large or has too many digits. Enter at most 1000000 dollars per unit, with at most 18 significant digits and 30 decimal places.")
		}
	}
}

func (e *Entry) checkExtended(f *Faults) {
	if e.OffPeak != nil && !e.OffPeak.valid() {
		f.add(e.Name, fieldOffPeak, "The off-peak hours or prices are not valid. Give at least one time range and one price, and check that no ranges overlap and no price is repeated.")
	}
	if problem := nameProblem(e.AliasOf); e.AliasOf != "" && problem != nil {
		f.add(e.Name, fieldAliasOf, "%s", problem)
	}
	if e.SearchUnit != "" && e.SearchUnit != perQuery && e.SearchUnit != perPrompt {
		f.add(e.Name, fieldSearchUnit, "The billing unit of searches must be %s or %s.", perQuery, perPrompt)
	}
	if len(e.Gaps) > maxGaps || slices.ContainsFunc(e.Gaps, func(key string) bool { return key != markText(key) }) {
		f.add(e.Name, fieldGaps, "This list has too many names, or a name that is not valid. Keep at most %d names, each with up to 58 letters, digits, periods, hyphens or underscores.", maxGaps)
	}
}

// nameProblem returns what is wrong with a model's name, or nil.
func nameProblem(name string) *message.Text {
	if name == "" {
		return message.New("A model's name is empty. Enter a name.")
	}
	if len(name) > MaxNameBytes {
		return message.New("A model's name has %d bytes. Shorten it to at most %d.", len(name), MaxNameBytes)
	}
	for i := range len(name) {
		if name[i] < ' ' || name[i] == 0x7f {
			return message.New("A model's name cannot contain a control character. Remove it.")
		}
	}
	return nil
}
