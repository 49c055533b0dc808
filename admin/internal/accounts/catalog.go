package accounts

import (
	"context"
	"fmt"
	"net/http"
	"reflect"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// The catalog is what all accounts share: entity types and capabilities.

func (h *Handlers) catalogRoutes() {
	const types, capabilities = "/v1/entity-types", "/v1/capabilities"
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: types, ID: "list-entity-types", Tag: "catalog",
		Summary: "List entity types", Reach: api.OfAny, Needs: api.AnyMember}, h.listEntityTypes)
	api.Handle(h.API, api.Route{Method: http.MethodPut, Path: types, ID: "put-entity-types", Tag: "catalog",
		Summary: "Create or change entity types, all or none", Reach: api.OfAll}, h.putEntityTypes)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: capabilities, ID: "list-capabilities", Tag: "catalog",
		Summary: "List capabilities, built-in ones included", Reach: api.OfAny, Needs: api.AnyMember}, h.listCapabilities)
	api.Handle(h.API, api.Route{Method: http.MethodPut, Path: capabilities, ID: "put-capabilities", Tag: "catalog",
		Summary: "Create or change capabilities, all or none", Reach: api.OfAll}, h.putCapabilities)
}

type listCatalogInput struct {
	Limit int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	After string `query:"after" doc:"the next cursor of the previous page"`
}

func (h *Handlers) listEntityTypes(_ context.Context, in *listCatalogInput) (*api.Response[client.List[client.EntityType]], error) {
	index := h.Applied()
	items, next, err := h.Machine().ListEntityTypes(in.After, in.Limit)
	if err != nil {
		return nil, err
	}
	return &api.Response[client.List[client.EntityType]]{Index: index, Body: api.ListOf(items, next, wireEntityType)}, nil
}

type putEntityTypesInput struct{ Body client.EntityTypes }

func (h *Handlers) putEntityTypes(ctx context.Context, in *putEntityTypesInput) (*api.Response[client.EntityTypes], error) {
	put := fsm.PutEntityTypes{Items: make([]schema.EntityType, len(in.Body.EntityTypes))}
	for i, t := range in.Body.EntityTypes {
		put.Items[i] = schema.EntityType{ID: t.ID, Name: t.Name, Parents: t.Parents}
	}
	h.Machine().View(func(v *fsm.View) {
		for _, t := range put.Items {
			api.Replaces(ctx, t.ID, api.WireOrNil(v.EntityType(t.ID), wireEntityType))
		}
	})
	if err := h.Propose(ctx, put); err != nil {
		return nil, err
	}
	out := api.Response[client.EntityTypes]{Body: client.EntityTypes{EntityTypes: make([]client.EntityType, len(put.Items))}}
	var err error
	out.Index, err = h.View(func(v *fsm.View) error {
		for i := range put.Items {
			t := v.EntityType(put.Items[i].ID)
			if t == nil {
				return api.GoneAgain("entity type", put.Items[i].ID)
			}
			out.Body.EntityTypes[i] = wireEntityType(t)
		}
		return nil
	})
	return &out, err
}

func (h *Handlers) listCapabilities(ctx context.Context, in *listCatalogInput) (*api.Response[client.List[client.Capability]], error) {
	index := h.Applied()
	items, next, err := h.Machine().ListCapabilities(in.After, in.Limit)
	if err != nil {
		return nil, err
	}
	if s := api.Caller(ctx).Screen(); s != nil {
		items = slices.DeleteFunc(items, func(c schema.Capability) bool { return s.Hides(c.ID) })
		for i := range items {
			items[i].FromCost = nil // an amount and its rate give the cost
		}
	}
	return &api.Response[client.List[client.Capability]]{Index: index, Body: api.ListOf(items, next, wireCapability)}, nil
}

type putCapabilitiesInput struct{ Body client.Capabilities }

func (h *Handlers) putCapabilities(ctx context.Context, in *putCapabilitiesInput) (*api.Response[client.Capabilities], error) {
	put := fsm.PutCapabilities{Items: make([]schema.Capability, len(in.Body.Capabilities))}
	for i, c := range in.Body.Capabilities {
		from, err := domainDerivation(i, c.FromCost)
		if err != nil {
			return nil, err
		}
		features, err := h.domainFeatures(i, c.FeatureRates)
		if err != nil {
			return nil, err
		}
		put.Items[i] = schema.Capability{ID: c.ID, Unit: c.Unit, Decimals: uint8(c.Decimals), FromCost: from, Features: features} // 0 to 18, by the schema
	}
	before := map[string]client.Capability{}
	h.Machine().View(func(v *fsm.View) {
		for _, c := range put.Items {
			if stored := v.Capability(c.ID); stored != nil {
				before[c.ID] = wireCapability(stored)
			}
			api.Replaces(ctx, c.ID, api.WireOrNil(v.Capability(c.ID), wireCapability))
		}
	})
	if err := h.Propose(ctx, put); err != nil {
		return nil, err
	}
	out := api.Response[client.Capabilities]{Body: client.Capabilities{Capabilities: make([]client.Capability, len(put.Items))}}
	var err error
	out.Index, err = h.View(func(v *fsm.View) error {
		for i := range put.Items {
			c := v.Capability(put.Items[i].ID)
			if c == nil {
				return api.GoneAgain("metric", put.Items[i].ID)
			}
			out.Body.Capabilities[i] = wireCapability(c)
		}
		return nil
	})
	for i, c := range out.Body.Capabilities {
		if stored, existed := before[c.ID]; !existed || hasSameRates(stored, c) {
			continue
		}
		if warnings := h.RateWarnings(ctx, c.ID); warnings != nil {
			out.Body.Capabilities[i].Warnings = &warnings
		}
	}
	return &out, err
}

func hasSameRates(a, b client.Capability) bool {
	return reflect.DeepEqual(a.FromCost, b.FromCost) && reflect.DeepEqual(a.FeatureRates, b.FeatureRates)
}

func wireEntityType(x *schema.EntityType) client.EntityType {
	return client.EntityType{ID: x.ID, Name: x.Name, Parents: api.OrNone(x.Parents)}
}

func wireCapability(x *schema.Capability) client.Capability {
	c := client.Capability{ID: x.ID, Unit: x.Unit, Decimals: int(x.Decimals), Builtin: x.Builtin, FromCost: wireDerivation(x.FromCost)}
	if rates := x.Features.Now().Texts(); rates != nil {
		c.FeatureRates = &rates
	}
	return c
}

func wireDerivation(d *schema.Derivation) *client.FromCost {
	if d == nil {
		return nil
	}
	out := &client.FromCost{Rate: d.Rate.String()}
	for _, x := range d.Exceptions {
		out.Exceptions = append(out.Exceptions, client.RateException{Models: x.Models, Rate: x.Rate.String()})
	}
	return out
}

// domainDerivation reads the from_cost of the i-th capability of a request.
func domainDerivation(i int, x *client.FromCost) (d *schema.Derivation, err error) {
	if x == nil {
		return nil, nil
	}
	if x.Rate == "" && len(x.Exceptions) == 0 {
		return &schema.Derivation{End: true}, nil
	}
	rate := func(field, text string) schema.CostRate {
		r, ok := schema.ParseCostRate(text)
		if !ok && err == nil {
			err = api.InvalidField(fmt.Sprintf("capabilities[%d].from_cost.%s", i, field), "%q is not a valid rate. Enter how many units equal one dollar, as a decimal such as 100 or 0.5, with at most 9 digits on each side of the point.", api.Shown(text))
		}
		return r
	}
	d = &schema.Derivation{Rate: rate("rate", x.Rate)}
	for n, e := range x.Exceptions {
		d.Exceptions = append(d.Exceptions, schema.RateException{Models: schema.NewModels(e.Models), Rate: rate(fmt.Sprintf("exceptions[%d].rate", n), e.Rate)})
	}
	return d, err
}

// domainFeatures reads the feature_rates of the i-th capability of a request. nil keeps the stored ones.
func (h *Handlers) domainFeatures(i int, given *map[string]string) (*schema.FeaturePrices, error) {
	if given == nil {
		return nil, nil
	}
	texts := *given
	var rates schema.FeatureRates
	for _, feature := range sorting.Keys(texts) {
		if texts[feature] == "" {
			continue
		}
		rate, ok := schema.ParseCostRate(texts[feature])
		if !ok {
			const format = "%q is not a valid price for %q. Enter the price of one unit as a decimal such as 10 or 0.5, with at most 9 digits on each side of the point."
			return nil, api.InvalidField(fmt.Sprintf("capabilities[%d].feature_rates", i), format, api.Shown(texts[feature]), api.Shown(feature))
		}
		rates = append(rates, schema.FeatureRate{Feature: feature, Rate: rate})
	}
	return &schema.FeaturePrices{Rates: rates}, nil
}
