package admin

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
)

// The catalog is what all accounts share: entity types and capabilities.

func (a *api) catalogRoutes() {
	const types, capabilities = "/v1/entity-types", "/v1/capabilities"
	handle(a, route{method: http.MethodGet, path: types, id: "list-entity-types", tag: "catalog",
		summary: "List entity types", reach: ofAny, needs: anyMember}, a.listEntityTypes)
	handle(a, route{method: http.MethodPut, path: types, id: "put-entity-types", tag: "catalog",
		summary: "Create or change entity types, all or none", reach: ofAll}, a.putEntityTypes)
	handle(a, route{method: http.MethodGet, path: capabilities, id: "list-capabilities", tag: "catalog",
		summary: "List capabilities, built-in ones included", reach: ofAny, needs: anyMember}, a.listCapabilities)
	handle(a, route{method: http.MethodPut, path: capabilities, id: "put-capabilities", tag: "catalog",
		summary: "Create or change capabilities, all or none", reach: ofAll}, a.putCapabilities)
}

type listCatalogInput struct {
	Limit int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	After string `query:"after" doc:"the next cursor of the previous page"`
}

func (a *api) listEntityTypes(_ context.Context, in *listCatalogInput) (*answer[client.List[client.EntityType]], error) {
	index := a.applied()
	items, next, err := a.machine.ListEntityTypes(in.After, in.Limit)
	if err != nil {
		return nil, err
	}
	return &answer[client.List[client.EntityType]]{Index: index, Body: listOf(items, next, wireEntityType)}, nil
}

type putEntityTypesInput struct{ Body client.EntityTypes }

func (a *api) putEntityTypes(ctx context.Context, in *putEntityTypesInput) (*answer[client.EntityTypes], error) {
	put := fsm.PutEntityTypes{Items: make([]fsm.EntityType, len(in.Body.EntityTypes))}
	for i, t := range in.Body.EntityTypes {
		put.Items[i] = fsm.EntityType{ID: t.ID, Name: t.Name, Parents: t.Parents}
	}
	if err := a.propose(ctx, put); err != nil {
		return nil, err
	}
	out := answer[client.EntityTypes]{Body: client.EntityTypes{EntityTypes: make([]client.EntityType, len(put.Items))}}
	var err error
	out.Index, err = a.view(func(v *fsm.View) error {
		for i := range put.Items {
			t := v.EntityType(put.Items[i].ID)
			if t == nil {
				return goneAgain("entity type", put.Items[i].ID)
			}
			out.Body.EntityTypes[i] = wireEntityType(t)
		}
		return nil
	})
	return &out, err
}

func (a *api) listCapabilities(ctx context.Context, in *listCatalogInput) (*answer[client.List[client.Capability]], error) {
	index := a.applied()
	items, next, err := a.machine.ListCapabilities(in.After, in.Limit)
	if err != nil {
		return nil, err
	}
	if s := whoAsks(ctx).screen; s != nil {
		items = slices.DeleteFunc(items, func(c fsm.Capability) bool { return s.hides(c.ID) })
		for i := range items {
			items[i].FromCost = nil // an amount and its rate give the cost
		}
	}
	return &answer[client.List[client.Capability]]{Index: index, Body: listOf(items, next, wireCapability)}, nil
}

type putCapabilitiesInput struct{ Body client.Capabilities }

func (a *api) putCapabilities(ctx context.Context, in *putCapabilitiesInput) (*answer[client.Capabilities], error) {
	put := fsm.PutCapabilities{Items: make([]fsm.Capability, len(in.Body.Capabilities))}
	for i, c := range in.Body.Capabilities {
		from, err := domainDerivation(i, c.FromCost)
		if err != nil {
			return nil, err
		}
		put.Items[i] = fsm.Capability{ID: c.ID, Unit: c.Unit, Decimals: uint8(c.Decimals), FromCost: from} // 0 to 18, by the schema
	}
	if err := a.propose(ctx, put); err != nil {
		return nil, err
	}
	out := answer[client.Capabilities]{Body: client.Capabilities{Capabilities: make([]client.Capability, len(put.Items))}}
	var err error
	out.Index, err = a.view(func(v *fsm.View) error {
		for i := range put.Items {
			c := v.Capability(put.Items[i].ID)
			if c == nil {
				return goneAgain("capability", put.Items[i].ID)
			}
			out.Body.Capabilities[i] = wireCapability(c)
		}
		return nil
	})
	return &out, err
}

func wireEntityType(x *fsm.EntityType) client.EntityType {
	return client.EntityType{ID: x.ID, Name: x.Name, Parents: orNone(x.Parents)}
}

func wireCapability(x *fsm.Capability) client.Capability {
	return client.Capability{ID: x.ID, Unit: x.Unit, Decimals: int(x.Decimals), Builtin: x.Builtin, FromCost: wireDerivation(x.FromCost)}
}

func wireDerivation(d *fsm.Derivation) *client.FromCost {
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
func domainDerivation(i int, x *client.FromCost) (d *fsm.Derivation, err error) {
	if x == nil {
		return nil, nil
	}
	if x.Rate == "" && len(x.Exceptions) == 0 {
		return &fsm.Derivation{End: true}, nil
	}
	rate := func(field, text string) fsm.CostRate {
		r, ok := fsm.ParseCostRate(text)
		if !ok && err == nil {
			err = invalidField(fmt.Sprintf("capabilities[%d].from_cost.%s", i, field), "is %q; write the units for one dollar as a decimal such as 100 or 0.5, with at most 9 digits on each side of the point", shown(text))
		}
		return r
	}
	d = &fsm.Derivation{Rate: rate("rate", x.Rate)}
	for n, e := range x.Exceptions {
		d.Exceptions = append(d.Exceptions, fsm.RateException{Models: fsm.NewModels(e.Models), Rate: rate(fmt.Sprintf("exceptions[%d].rate", n), e.Rate)})
	}
	return d, err
}
