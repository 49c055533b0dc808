package ledger

import (
	"context"
	"net/http"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

func (h *Handlers) buyerRoutes() {
	const path = "/v1/accounts/{account}/buyers/{id}"
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path, ID: "get-buyer", Tag: "statements",
		Summary: "Get whom an entity's part of a statement is addressed to; if it is empty, that is the account's buyer", Reach: api.OfAccount, Needs: "statement:read", At: "path.id"}, h.getBuyer)
	api.Handle(h.API, api.Route{Method: http.MethodPut, Path: path, ID: "put-buyer", Tag: "statements", BeginsEmpty: true,
		Summary: "Set whom an entity's part of the next statements is addressed to; an empty body clears it. statement:read with member:write is enough, too",
		Reach:   api.OfAccount, Needs: "statement:write", Or: []people.Permission{"statement:read", "member:write"}, At: "path.id"}, h.putBuyer)
}

type buyerInput struct {
	Account string `path:"account"`
	ID      string `path:"id" doc:"of an entity, such as an org"`
}

func (h *Handlers) getBuyer(_ context.Context, in *buyerInput) (*api.Response[client.Party], error) {
	index, err := h.View(func(v *fsm.View) error { return mustHaveBilled(v, in.Account, in.ID) })
	if err != nil {
		return nil, err
	}
	settings, err := h.Machine().InvoiceSettings(in.Account)
	party, _ := settings.Buyers.Of(in.ID)
	return &api.Response[client.Party]{Index: index, Body: wireParty(&party)}, err
}

type putBuyerInput struct {
	Account string `path:"account"`
	ID      string `path:"id" doc:"of an entity, such as an org"`
	Body    client.Party
}

func (h *Handlers) putBuyer(ctx context.Context, in *putBuyerInput) (*api.Response[client.Party], error) {
	if err := h.Propose(ctx, fsm.PutBuyer{Account: in.Account, Buyer: schema.Buyer{Entity: in.ID, Party: domainParty(&in.Body)}}); err != nil {
		return nil, err
	}
	return h.getBuyer(ctx, &buyerInput{in.Account, in.ID})
}

func mustHaveBilled(v *fsm.View, account, entity string) error {
	if err := api.MustHaveAccount(v, account); err != nil {
		return err
	}
	if v.Entity(account, entity) == nil {
		return api.NotFound("There is no team or customer %q.", api.Shown(entity))
	}
	return nil
}

// refuseArrival keeps an embedded view from the statements of an entity that has come from another customer. A statement
// has all of its entity's lines, and opens with the sum of earlier months, so it cannot be cut.
func refuseArrival(ctx context.Context, entity string) error {
	from, err := api.VisibleFrom(ctx, entity, 0)
	if err == nil && from > 0 {
		return api.Forbidden("You cannot open a separate statement for %s, because you do not have access to its earlier usage. Open the customer's statement instead, and group the rows by entity type.", message.Entity(entity))
	}
	return err
}

// finalStatement returns a final statement, or an entity's part of it. If places is not nil, it takes one of them
// while it reads lines.
func (h *Handlers) finalStatement(ctx context.Context, account, month, entity string, places chan struct{}) (*schema.Statement, error) {
	whole, err := h.Machine().Statement(account, month)
	if err != nil || entity == "" || entity == account {
		return whole, err
	}
	release := func() {}
	defer func() { release() }()
	return report.StatementPart(ctx, h.Machine(), whole, entity, func() (err error) {
		if _, err = h.View(func(v *fsm.View) error { return mustHaveBilled(v, account, entity) }); err == nil {
			release, err = takePlace(places)
		}
		return err
	})
}

// takePlace takes one of the places in which statements are added up, unless places is nil. release is never nil.
func takePlace(places chan struct{}) (release func(), err error) {
	if places == nil {
		return func() {}, nil
	}
	select {
	case places <- struct{}{}:
		return func() { <-places }, nil
	default:
		return func() {}, api.NewProblem(http.StatusTooManyRequests, api.CodeOverloaded, "This server is already preparing %d statements. Retry in a moment.", cap(places))
	}
}

// BeginReading takes one of the places at which statements are added up, for other work that reads as many lines.
// work is its name in the plural. release gives the place back.
func (h *Handlers) BeginReading(work string) (release func(), err error) {
	if release, err = takePlace(h.drafts); err != nil {
		return nil, api.NewProblem(http.StatusTooManyRequests, api.CodeOverloaded, "This server is already running %d %s. Retry in a moment.", MaxDrafts, work)
	}
	return release, nil
}
