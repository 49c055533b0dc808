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
