package price

import (
	"cmp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/modelname"
)

// Discount is what one seller takes off its list prices. It applies to imported and built-in prices, and not to
// overrides, which are what the operator pays.
type Discount struct {
	Name    string  `msgpack:"n"` // SELLER or SELLER/MODEL, in lower case; MODEL may have stars
	Percent Decimal `msgpack:"p"` // above 0 and below 100; zero ends the discount
}

const percentPlaces = 4

// ParsePercent reads the percentage of a discount.
func ParsePercent(text string) (Decimal, error) {
	d, err := ParseDecimal(text)
	if err != nil || d.Coef == 0 || !isPercent(d) {
		return Decimal{}, message.New("The discount must be more than 0 and less than 100 percent, with at most 4 decimal places, such as 12.5.")
	}
	return d, nil
}

func isPercent(d Decimal) bool { return d.Scale <= percentPlaces && d.Coef < 100*pow10(int(d.Scale)) }

// Check returns what is wrong with d.
func (d Discount) Check() error {
	seller, model, hasModel := strings.Cut(d.Name, "/")
	switch {
	case nameProblem(d.Name) != nil, d.Name != modelname.Fold(d.Name), seller == "", strings.Contains(seller, "*"), hasModel && model == "":
		return message.New("A discount must name a provider, such as anthropic, or some of its models, such as anthropic/claude-opus-*.")
	case !isPercent(d.Percent):
		return message.New("The discount must be less than 100 percent, with at most 4 decimal places.")
	}
	return nil
}

// Applies reports whether the discount is for a model. The seller is the entry's litellm_provider, which may name one
// of the seller's APIs, as bedrock_converse and vertex_ai-anthropic_models do.
func (d Discount) Applies(m *Model) bool { return d.appliesAt(m.entry.Provider, m) }

func (d Discount) appliesAt(provider string, m *Model) bool {
	seller, model, _ := strings.Cut(d.Name, "/")
	return isSellers(provider, seller) && m.layer != Override && (model == "" || modelname.Covers(model, m.Name))
}

// Discounted returns the book with discounts. Of those that apply to a model, the one with the longest name counts.
func (b *Book) Discounted(all []Discount) *Book {
	if b == nil {
		return nil
	}
	discounted := *b
	discounted.discounts = slices.SortedFunc(slices.Values(all), func(x, y Discount) int {
		return cmp.Or(cmp.Compare(len(y.Name), len(x.Name)), cmp.Compare(x.Name, y.Name))
	})
	return &discounted
}

// DiscountOf returns the discount of a model, or the zero value.
func (b *Book) DiscountOf(m *Model) Discount { return b.discountAt(m.entry.Provider, m) }

// discountAt is DiscountOf for a model that a provider sells.
func (b *Book) discountAt(provider string, m *Model) Discount {
	for _, d := range b.discounts {
		if d.appliesAt(provider, m) {
			return d
		}
	}
	return Discount{}
}

// factor returns what the discount leaves of a price.
func (d Discount) factor() Decimal {
	return Decimal{Coef: 100*pow10(int(d.Percent.Scale)) - d.Percent.Coef, Scale: d.Percent.Scale + 2}.normal()
}
