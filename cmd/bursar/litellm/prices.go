package litellm

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/fsm/price"
)

// readOwnPrices makes an override of the prices that a deployment states. As in LiteLLM, the model keeps the other prices
// of its built-in entry. All accounts share the price book, so the override gets a name of its own. That ends with the
// model's, by which policies and budgets know it.
func (p *planner) readOwnPrices(d *deployment) {
	stated := map[string]json.Number{}
	for _, s := range d.item.unread() {
		if _, isPrice := price.ParseField(s.name); !isPrice || strings.Contains(d.model, "*") {
			continue
		}
		value, err := price.ParseDecimal(p.text(s))
		if err != nil {
			p.wrong(s, ": %v", err)
		}
		if stated[s.name] == "" || s.parent != d.info { // litellm_params win
			stated[s.name] = json.Number(value.String())
		}
	}
	text, _ := json.Marshal(stated) // they are numbers
	name := d.provider + "/" + d.model
	builtin := d.builtinEntry()
	if d.baseModel != "" {
		name = d.baseModel
	}
	entry, err := price.ParseEntry(fmt.Sprintf("litellm/%.4x/%s", sha256.Sum256(text), name), text)
	if err != nil { // it states none
		return
	}
	if isFree := !slices.ContainsFunc(entry.Prices, func(x price.Price) bool { return x.Value.Coef != 0 }); builtin != nil && !isFree {
		entry.Inherit(builtin)
	}
	if d.ownPrices = entry.Name; !slices.ContainsFunc(p.Prices, func(e price.Entry) bool { return e.Name == entry.Name }) {
		p.Prices = append(p.Prices, entry)
	}
}

// builtinEntry returns the built-in prices of a deployment's model, or nil.
func (d *deployment) builtinEntry() *price.Entry {
	book, _ := builtinBook() // a test of the catalog builds it
	names := []string{d.baseModel, d.provider + "/" + d.model}
	if d.isSelfHosted() {
		names = append(names, price.OwnOnly)
	}
	m, _ := price.Lookup(book, &price.Call[string]{Model: d.model, PriceAs: names})
	if m == nil || !m.Entry().Priced() {
		return nil
	}
	return m.Entry().At(time.Now().UnixMilli())
}
