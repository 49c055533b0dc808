package providers

import (
	"context"
	"maps"
	"net/http"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/price"
	builtin "github.com/bursar-dev/bursar/fsm/price/catalog"
	"github.com/bursar-dev/bursar/internal/sorting"
)

func (h *Handlers) priceLayerRoutes() {
	const override = "/v1/prices/overrides/{model}"
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/prices/layers", ID: "get-price-layers", Tag: "prices",
		Summary: "Summarize the price book's three sources: overrides, imported and built-in prices", Reach: api.OfAny, Needs: api.AnyMember}, h.getPriceLayers)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/prices/models", ID: "list-model-prices", Tag: "prices",
		Summary: "List current prices by model, each with its source", Reach: api.OfAny, Needs: api.AnyMember}, h.listModelPrices)
	api.Handle(h.API, api.Route{Method: http.MethodPut, Path: override, Rest: true, ID: "put-price-override", Tag: "prices",
		Summary: "Set a model's prices, above the imported and built-in ones", Reach: api.OfAll}, h.putPriceOverride)
	api.Handle(h.API, api.Route{Method: http.MethodDelete, Path: override, Rest: true, ID: "delete-price-override", Tag: "prices",
		Summary: "Remove a model's override; the imported or built-in prices apply again", Reach: api.OfAll}, h.deletePriceOverride)
}

// priceOf returns the entry that prices a model, or nil.
func priceOf(book *price.Book, model string) *price.Model {
	m, _ := price.Lookup(book, &price.Call[string]{Model: model})
	return m
}

func (h *Handlers) getPriceLayers(ctx context.Context, _ *api.Nothing) (*api.Response[client.PriceLayers], error) {
	book, err := h.BookAt(0)
	if err != nil {
		return nil, err
	}
	late, err := h.lateChanges(book)
	if err != nil {
		return nil, err
	}
	out := &api.Response[client.PriceLayers]{}
	out.Index, _ = h.View(func(v *fsm.View) error {
		at := api.PriceTime(v)
		catalog, overrides := v.PriceLayersAt(at)
		out.Body = client.PriceLayers{Revision: v.PriceEditionAt(at).Revision, Overrides: len(overrides)}
		version, _, hasImports := v.PricesAt(at)
		if hasImports {
			out.Body.Imported = new(wirePriceVersion(version))
		}
		if api.Caller(ctx).Operates(v) {
			var discounts []client.PriceDiscount
			for _, d := range v.PriceDiscounts() {
				discounts, out.Body.Discounts = append(discounts, wireDiscount(book, d)), &discounts
			}
			out.Body.RefreshURL = v.PriceRefreshURL()
			if len(late) > 0 {
				out.Body.LateChanges = &late
			}
			out.Body.OwnImports = version.Models - version.Refreshed
			out.Body.UnknownImports = out.Body.OwnImports - version.Own
		}
		if catalog != nil && catalog.Catalog.Models > 0 {
			c := catalog.Catalog
			out.Body.Builtin = &client.PriceCatalog{Serial: c.Serial, Source: c.Source, Models: c.Models, CreatedAt: api.Moment(catalog.CreatedAt)}
			out.Body.Builtin.PublishedAt = builtin.Published(c.Source)
		}
		return nil
	})
	return out, nil
}

type listModelPricesInput struct {
	Query  string `query:"q" maxLength:"256" doc:"only models whose name or provider has all of these words, in any case"`
	Source string `query:"source" enum:"override,imported,builtin" doc:"only models whose prices are from this layer"`
	After  string `query:"after" doc:"the next cursor of the previous page"`
	Limit  int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
}

func (in *listModelPricesInput) matches(m *price.Model) bool {
	text := strings.ToLower(m.Name + " " + m.Entry().Provider)
	for word := range strings.FieldsSeq(strings.ToLower(in.Query)) {
		if !strings.Contains(text, word) {
			return false
		}
	}
	return in.Source == "" || in.Source == m.Layer().String()
}

func (h *Handlers) listModelPrices(_ context.Context, in *listModelPricesInput) (*api.Response[client.List[client.ModelPrice]], error) {
	index := h.Applied()
	book, err := h.BookAt(0)
	if err != nil {
		return nil, err
	}
	layers := map[string][]*price.Model{} // of a name, the highest first
	for m := range book.Models {
		if m.Name > in.After {
			layers[m.Name] = append(layers[m.Name], m)
		}
	}
	maps.DeleteFunc(layers, func(_ string, models []*price.Model) bool { return !in.matches(models[0]) })
	names, next := sorting.Keys(layers), ""
	if len(names) > in.Limit {
		names, next = names[:in.Limit], names[in.Limit-1]
	}
	return &api.Response[client.List[client.ModelPrice]]{Index: index, Body: api.ListOf(names, next, func(name *string) client.ModelPrice {
		m := layers[*name][0]
		w := client.ModelPrice{Model: m.Name, Source: m.Layer().String(), Hides: []string{}, Prices: m.Entry().AppendJSON(nil)}
		for _, lower := range layers[*name][1:] {
			w.Hides = append(w.Hides, lower.Layer().String())
		}
		return w
	})}, nil
}

type overrideInput struct {
	Model string `path:"model" doc:"the model's name; it may have slashes, and stars for any text"`
}

type putOverrideInput struct {
	overrideInput
	EffectiveAt time.Time  `query:"effective_at" doc:"time of the first event it prices; if omitted: now, or the beginning of time for a model that never had a price"`
	Body        priceEntry `verbatim:"true"`
}

func (h *Handlers) putPriceOverride(ctx context.Context, in *putOverrideInput) (*api.Response[client.PriceOverride], error) {
	text, err := priceText(in.Body)
	if err != nil {
		return nil, err
	}
	entry, err := fsm.ParsePriceOverride(in.Model, text)
	if err != nil {
		return nil, err
	}
	entry = h.Machine().StorablePrices(entry)[0]
	book, err := h.BookAt(0)
	if err != nil {
		return nil, err
	}
	if entry.AliasOf != "" && (entry.AliasOf == entry.Name || !book.Has(entry.AliasOf)) {
		return nil, api.InvalidField("alias_of", "This model cannot be an alias of %q. Choose a different model that already has a price in the price book.", entry.AliasOf)
	}
	h.Machine().View(func(v *fsm.View) {
		latest := v.LatestPriceOverride(in.Model)
		api.Exists(ctx, latest != nil && latest.Override != nil, entry.Name)
	})
	before, err := h.BookAt(effectiveAt(in.EffectiveAt))
	if err != nil {
		return nil, err
	}
	had := priceOf(book, in.Model)
	put := fsm.PutPriceOverride{Entry: entry, EffectiveAt: effectiveAt(in.EffectiveAt), First: !entry.Glob() && (had == nil || !had.Entry().Priced())}
	if err := h.Propose(ctx, put); err != nil {
		return nil, err
	}
	out := &api.Response[client.PriceOverride]{}
	out.Index, err = h.View(func(v *fsm.View) error {
		r := v.LatestPriceOverride(in.Model)
		if r == nil || r.Override == nil {
			return api.NotFound("Your price for %q was saved, but another request deleted it right afterward. If you still need the price, set it again.", in.Model)
		}
		out.Body = client.PriceOverride{
			Model: r.Model, Revision: r.Revision, EffectiveAt: api.MomentOrNull(r.EffectiveAt), CreatedAt: api.Moment(r.CreatedAt), Prices: r.Override.AppendJSON(nil),
		}
		return nil
	})
	hasOwnPrices := had != nil && entry.AliasOf == ""
	if hasOwnPrices {
		if lost := price.Lost(had.Entry(), &entry); len(lost) > 0 {
			out.Body.Warnings = []string{in.Model + " loses the prices " + change.Some(lost) + ", because they were left out."}
		}
	}
	if err != nil {
		return nil, err
	}
	after, err := h.BookAt(put.EffectiveAt)
	if err != nil {
		return nil, err
	}
	out.Body.Warnings = append(out.Body.Warnings, h.PriceWarnings(ctx, before, after)...)
	return out, nil
}

func (h *Handlers) deletePriceOverride(ctx context.Context, in *overrideInput) (*api.Done, error) {
	if err := h.Propose(ctx, fsm.DeletePriceOverride{Model: in.Model}); err != nil {
		return nil, err
	}
	return &api.Done{Index: h.Applied()}, nil
}
