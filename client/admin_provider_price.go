package client

import (
	"context"
	"encoding/json"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// PriceVersion is one version of the price book. A version never changes.
type PriceVersion struct {
	Version     uint64     `json:"version"`
	EffectiveAt *time.Time `json:"effective_at"` // of the first event it may price; nil: from the beginning of time
	CreatedAt   time.Time  `json:"created_at"`
	Models      int        `json:"models"` // entries of its price map
	Digest      string     `json:"digest"` // SHA-256, in hex: equal maps have equal digests
}

// Prices is a version of the price book with its price map.
type Prices struct {
	Version     *uint64         `json:"version"` // nil: there is no version yet
	EffectiveAt *time.Time      `json:"effective_at"`
	CreatedAt   *time.Time      `json:"created_at"`
	Models      int             `json:"models"`
	Digest      *string         `json:"digest"`
	Prices      json.RawMessage `json:"prices"` // in LiteLLM's format: what it charges for, in plain decimal notation
}

// StoredPrices answers PUT and PATCH /v1/prices.
type StoredPrices struct {
	Prices
	Ignored  []IgnoredPrice `json:"ignored" nullable:"false"` // fields that are about money and not charged
	Dropped  int            `json:"dropped"`                  // models that had an imported price and have none now
	Unpriced int            `json:"unpriced"`                 // those of them that no other layer has a price for

	WithoutPrice []string `json:"without_price,omitempty" doc:"up to 100 models whose entry in the map has no price, and so hides any built-in one; first those that had a price"`

	Warnings []string `json:"warnings,omitempty" readOnly:"true" doc:"only in the response to a write: what it has cleared, and the accounts that it affects"`
}

// IgnoredPrice is a field of a price map that no usage is charged by.
type IgnoredPrice struct {
	Field  string `json:"field"`
	Models int    `json:"models"` // that have it
}

// PriceBook answers GET /v1/prices: the version asked for, and a list of all.
type PriceBook struct {
	Prices
	Versions []PriceVersion `json:"versions" nullable:"false"`                         // newest first, the latest 1,000
	Source   string         `json:"source,omitempty" enum:"override,imported,builtin"` // with a model: the layer that its entry is from
	Discount *PriceDiscount `json:"discount,omitempty" doc:"with a model: what is taken off these prices; only for operators"`
}

// The layers of the price book, the highest first.
const (
	SourceOverride = "override"
	SourceImported = "imported"
	SourceBuiltin  = "builtin"
)

// PriceLayers says what the layers of the price book have now.
type PriceLayers struct {
	Revision  uint64        `json:"revision"`           // rises with each change of an override or of the catalog
	Overrides int           `json:"overrides"`          // models that have one
	Imported  *PriceVersion `json:"imported,omitempty"` // nil: nothing is imported
	Builtin   *PriceCatalog `json:"builtin,omitempty"`  // nil: the cluster does without the catalog

	Discounts  *[]PriceDiscount `json:"discounts,omitempty" doc:"only for operators"` // nil: there are none
	RefreshURL string           `json:"refresh_url,omitempty" secret:"url" doc:"of the price map that is merged daily; only for operators"`

	OwnImports     int `json:"own_imports,omitempty" doc:"imported models that the refresh leaves alone; only for operators"`
	UnknownImports int `json:"unknown_imports,omitempty" doc:"how many imported prices have no recorded origin, so that a refresh may have written them"`

	LateChanges *[]LatePriceChange `json:"late_changes,omitempty" doc:"the latest 32; only for operators"` // nil: there are none
}

// LatePriceChange is an announced change whose date had passed when the present price list came. The ledger lines in between may need repricing.
type LatePriceChange struct {
	EffectiveAt time.Time `json:"effective_at"`
	KnownAt     time.Time `json:"known_at" doc:"when the list came"`
	Models      []string  `json:"models" nullable:"false" doc:"entries of the price book"`
}

// PriceDiscount is what one seller takes off its imported and built-in prices.
type PriceDiscount struct {
	Name    string `json:"name,omitempty" readOnly:"true" doc:"SELLER or SELLER/MODEL, such as anthropic or bedrock/claude-opus-*"`
	Percent string `json:"percent" doc:"a decimal above 0 and below 100, such as 12.5"`
	Models  int    `json:"models" required:"false" readOnly:"true" doc:"how many entries of the price book it applies to"`

	// Warnings is a pointer so that PriceDiscount stays comparable.
	Warnings *[]string `json:"warnings,omitempty" readOnly:"true" doc:"only in the response to a PUT: the accounts that it affects"`
}

// PriceRefresh says where the leader gets newer prices once a day.
type PriceRefresh struct {
	URL string `json:"url" secret:"url" maxLength:"1024" doc:"of a price map in LiteLLM's format, without a password or a query. Empty: no refresh"`

	Now      bool   `json:"now,omitempty" doc:"refresh at once, even if the address stays"`
	TakeOver string `json:"take_over,omitempty" enum:"unknown,all" doc:"let the refresh replace the imported prices of unknown origin, or all of them"`
}

// PriceCatalog describes the built-in prices.
type PriceCatalog struct {
	Serial    uint64    `json:"serial"` // a newer catalog has a higher one
	Source    string    `json:"source"` // where its facts are from
	Models    int       `json:"models"`
	CreatedAt time.Time `json:"created_at"` // when it entered the cluster

	PublishedAt *time.Time `json:"published_at,omitempty" doc:"the day as of which it has list prices"`
}

// ModelPrice is the entry of a name in the highest layer that has one.
type ModelPrice struct {
	Model  string          `json:"model"`
	Source string          `json:"source" enum:"override,imported,builtin"`
	Hides  []string        `json:"hides" nullable:"false"` // the lower layers that have the name, too
	Prices json.RawMessage `json:"prices"`                 // its object in a price map, in USD for one unit
}

// PriceOverride is a model's prices in the highest layer.
type PriceOverride struct {
	Model       string          `json:"model"`
	Revision    uint64          `json:"revision"`
	EffectiveAt *time.Time      `json:"effective_at"` // nil: from the beginning of time
	CreatedAt   time.Time       `json:"created_at"`
	Prices      json.RawMessage `json:"prices"` // its object in a price map, in USD for one unit

	Warnings []string `json:"warnings,omitempty" readOnly:"true" doc:"only in the response to a write: what it has cleared, and the accounts that it affects"`
}

// PriceTerm is one product of a ledger line's cost: Quantity / 10^Decimals units
// of Usage at Price each. The sum of a line's terms, rounded once, half to even, to the
// nano-dollar, is its usd.
type PriceTerm struct {
	Usage    string `json:"usage"`    // the capability
	Field    string `json:"field"`    // of the price map, that Price stands in
	Quantity int64  `json:"quantity"` // without the parts that are terms of their own
	Decimals int    `json:"decimals"` // of the quantity
	Price    string `json:"price"`    // USD for one unit, exact, in plain decimal notation; with the multipliers of speed, region and provider
}

// PutPrices replaces the imported prices with a price map in LiteLLM's format, of at most 32 MiB. The
// new version counts from effectiveAt on. If that is zero, it counts from now on, or from the
// beginning of time if it is the first version. It adds nothing if the map in force then is equal. A
// malformed map changes nothing; the error names lines, models and fields.
func (a *Admin) PutPrices(ctx context.Context, priceMap json.RawMessage, effectiveAt time.Time) (StoredPrices, error) {
	return write[StoredPrices](ctx, a, http.MethodPut, withEffective("/v1/prices", effectiveAt), repeatable, verbatim(priceMap))
}

// MergePrices is PutPrices, but the imported models that priceMap does not name stay.
func (a *Admin) MergePrices(ctx context.Context, priceMap json.RawMessage, effectiveAt time.Time) (StoredPrices, error) {
	return write[StoredPrices](ctx, a, http.MethodPatch, withEffective("/v1/prices", effectiveAt), repeatable, verbatim(priceMap))
}

// PutPriceOverride gives a model prices that win over the imported and the built-in ones. prices is
// the model's whole object in a price map. They count from effectiveAt on. If that is zero, they
// count from now on, or from the beginning of time if the model never had a price.
func (a *Admin) PutPriceOverride(ctx context.Context, model string, prices json.RawMessage, effectiveAt time.Time) (PriceOverride, error) {
	return write[PriceOverride](ctx, a, http.MethodPut, withEffective(overridePath(model), effectiveAt), repeatable, verbatim(prices))
}

// DeletePriceOverride ends a model's override.
func (a *Admin) DeletePriceOverride(ctx context.Context, model string) error {
	return a.remove(ctx, overridePath(model))
}

// PutPriceDiscount sets the discount d.Name from now on.
func (a *Admin) PutPriceDiscount(ctx context.Context, d PriceDiscount) (PriceDiscount, error) {
	return write[PriceDiscount](ctx, a, http.MethodPut, discountPath(d.Name), repeatable, PriceDiscount{Percent: d.Percent})
}

// DeletePriceDiscount ends a discount.
func (a *Admin) DeletePriceDiscount(ctx context.Context, name string) error {
	return a.remove(ctx, discountPath(name))
}

func discountPath(name string) string { return "/v1/prices/discounts/" + url.PathEscape(name) }

// PutPriceRefresh turns the daily refresh of prices on or off.
func (a *Admin) PutPriceRefresh(ctx context.Context, r PriceRefresh) (PriceRefresh, error) {
	return write[PriceRefresh](ctx, a, http.MethodPut, "/v1/prices/refresh", repeatable, r)
}

func overridePath(model string) string { return "/v1/prices/overrides/" + url.PathEscape(model) }

func withEffective(path string, at time.Time) string {
	q := url.Values{}
	if setTime(q, "effective_at", at); len(q) > 0 {
		path += "?" + q.Encode()
	}
	return path
}

// PriceLayers says what the layers of the price book have now.
func (a *Admin) PriceLayers(ctx context.Context) (PriceLayers, error) {
	return get[PriceLayers](ctx, a, "/v1/prices/layers")
}

// ModelPriceFilter selects what ModelPrices returns. Zero fields select all.
type ModelPriceFilter struct {
	Search string // words that the name or the provider has
	Source string // SourceOverride, SourceImported or SourceBuiltin
}

// ModelPrices iterates over the prices in force now, by name.
func (a *Admin) ModelPrices(ctx context.Context, f ModelPriceFilter) iter.Seq2[ModelPrice, error] {
	q := url.Values{"limit": {"1000"}}
	setText(q, "q", f.Search)
	setText(q, "source", f.Source)
	return pages[ModelPrice](ctx, a, "/v1/prices/models", q)
}

// PricesFilter selects what Prices returns. Zero fields: all models of the version that is in force
// now.
type PricesFilter struct {
	Version uint64
	Model   string // only the entry that prices this model; without Version it may be from any layer
}

// Prices returns a version of the imported prices, and a list of all versions.
func (a *Admin) Prices(ctx context.Context, f PricesFilter) (PriceBook, error) {
	q := url.Values{}
	if f.Version != 0 {
		q.Set("version", strconv.FormatUint(f.Version, 10))
	}
	setText(q, "model", f.Model)
	var out PriceBook
	err := a.send(ctx, http.MethodGet, "/v1/prices"+a.query(q), repeatable, nil, &out)
	return out, err
}
