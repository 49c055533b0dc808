package providers

import (
	"context"
	"net/http"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/modelname"
)

func (h *Handlers) priceSettingRoutes() {
	const discount = "/v1/prices/discounts/{name}"
	api.Handle(h.API, api.Route{Method: http.MethodPut, Path: discount, Rest: true, ID: "put-price-discount", Tag: "prices",
		Summary: "Take a percentage off one seller's imported and built-in prices, from now on", Reach: api.OfAll}, h.putPriceDiscount)
	api.Handle(h.API, api.Route{Method: http.MethodDelete, Path: discount, Rest: true, ID: "delete-price-discount", Tag: "prices",
		Summary: "End a discount", Reach: api.OfAll}, h.deletePriceDiscount)
	api.Handle(h.API, api.Route{Method: http.MethodPut, Path: "/v1/prices/refresh", ID: "put-price-refresh", Tag: "prices",
		Summary: "Have the leader merge a price map into the imported prices daily, or stop that", Reach: api.OfAll}, h.putPriceRefresh)
}

type discountInput struct {
	Name string `path:"name" doc:"SELLER or SELLER/MODEL; the model may have stars. A seller is a litellm_provider of the price book"`
}

type putDiscountInput struct {
	discountInput
	Body client.PriceDiscount
}

func (h *Handlers) putPriceDiscount(ctx context.Context, in *putDiscountInput) (*api.Response[client.PriceDiscount], error) {
	percent, err := price.ParsePercent(in.Body.Percent)
	if err != nil {
		return nil, api.InvalidField("percent", "%v", err)
	}
	d := price.Discount{Name: modelname.Fold(in.Name), Percent: percent}
	h.Machine().View(func(v *fsm.View) {
		isSame := func(other price.Discount) bool { return other.Name == d.Name }
		api.Exists(ctx, slices.ContainsFunc(v.PriceDiscounts(), isSame), d.Name)
	})
	before, err := h.BookAt(0)
	if err != nil {
		return nil, err
	}
	if err := h.Propose(ctx, fsm.PutPriceSetting{Discount: &d}); err != nil {
		return nil, err
	}
	book, err := h.BookAt(0)
	if err != nil {
		return nil, err
	}
	out := &api.Response[client.PriceDiscount]{Index: h.Applied(), Body: wireDiscount(book, d)}
	if warnings := h.PriceWarnings(ctx, before, book); warnings != nil {
		out.Body.Warnings = &warnings
	}
	return out, nil
}

func (h *Handlers) deletePriceDiscount(ctx context.Context, in *discountInput) (*api.Done, error) {
	if err := h.Propose(ctx, fsm.PutPriceSetting{Discount: &price.Discount{Name: modelname.Fold(in.Name)}}); err != nil {
		return nil, err
	}
	return &api.Done{Index: h.Applied()}, nil
}

func wireDiscount(book *price.Book, d price.Discount) client.PriceDiscount {
	out := client.PriceDiscount{Name: d.Name, Percent: d.Percent.String()}
	for m := range book.Models {
		if d.Applies(m) && book.Exactly(m.Name) == m.Entry() {
			out.Models++
		}
	}
	return out
}

type putRefreshInput struct{ Body client.PriceRefresh }

func (h *Handlers) putPriceRefresh(ctx context.Context, in *putRefreshInput) (*api.Response[client.PriceRefresh], error) {
	var present string
	h.Machine().View(func(v *fsm.View) { present = v.PriceRefreshURL() })
	api.Exists(ctx, present != "", "imported")
	if err := api.KeepURL(&in.Body.URL, present); err != nil {
		return nil, err
	}
	switch u, err := input.PricesURL(in.Body.URL); {
	case in.Body.URL == "":
	case err != nil:
		return nil, api.InvalidField("url", "%v", err)
	case u.User != nil || u.RawQuery != "":
		return nil, api.InvalidField("url", "Remove the user name, password or query string from this URL, because Bursar would store it unencrypted. If the URL needs them, ask your operator to set it with --prices-url when starting the nodes.")
	}
	takesOver := in.Body.TakeOver != ""
	now := in.Body.Now || takesOver
	if now && in.Body.URL == "" {
		return nil, api.InvalidField("url", "Prices cannot be refreshed without a URL. Enter the URL of a price list.")
	}
	if takesOver {
		if err := h.Propose(ctx, fsm.HandOverPrices{All: in.Body.TakeOver == "all"}); err != nil {
			return nil, err
		}
	}
	if err := h.Propose(ctx, fsm.PutPriceSetting{RefreshURL: &in.Body.URL, Now: now}); err != nil {
		return nil, err
	}
	return &api.Response[client.PriceRefresh]{Index: h.Applied(), Body: in.Body}, nil
}
