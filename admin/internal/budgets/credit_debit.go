package budgets

import (
	"context"
	"net/http"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

func (h *Handlers) debitRoutes() {
	const path = "/v1/accounts/{account}/assignments/{id}/credit-debits"
	api.Handle(h.API, api.Route{Method: http.MethodPut, Path: path + "/{debit}", ID: "put-credit-debit", Tag: "budgets",
		Summary: "Take credits back, also spent ones; the balance may go below zero, and the same request again changes nothing",
		Reach:   api.OfAccount, Needs: "assignment:write", At: "path.id"}, h.putCreditDebit)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path, ID: "list-credit-debits", Tag: "budgets",
		Summary: "List all debits that a budget has had, newest first", Reach: api.OfAccount, Needs: "assignment:read", At: "path.id"}, h.listCreditDebits)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path + "/{debit}", ID: "get-credit-debit", Tag: "budgets",
		Summary: "Get a debit", Reach: api.OfAccount, Needs: "assignment:read", At: "path.id"}, h.getCreditDebit)
}

type putCreditDebitInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Debit   string `path:"debit" doc:"an ID of your choice, such as a dispute's"`
	Body    client.CreditDebit
}

type creditDebitInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Debit   string `path:"debit"`
}

func (h *Handlers) putCreditDebit(ctx context.Context, in *putCreditDebitInput) (*api.Response[client.CreditDebit], error) {
	if _, err := h.Assignment(ctx, in.Account, in.ID); err != nil {
		return nil, err
	}
	d := &in.Body
	if err := sameID(d.ID, in.Debit); err != nil {
		return nil, err
	}
	if credit.IsOverageGrant(d.Grant) {
		_, errUnknown := h.Machine().CreditDebit(in.Account, in.ID, in.Debit) // an existing debit may be repeated
		if errUnknown != nil {
			return nil, api.Conflict("The grant %q is the overage of a period that has ended, so a debit would take credits from the present period. "+
				"To waive the overage, set that period's overage total to 0, as with bursar entity paid --overage-total 0.", api.Shown(d.Grant))
		}
	}
	terms := credit.DebitTerms{ID: in.Debit, Amount: d.Amount, Grant: d.Grant, Reason: d.Reason}
	if err := h.Propose(ctx, fsm.DebitCredits{Account: in.Account, Assignment: in.ID, Terms: terms}); err != nil {
		return nil, err
	}
	return h.getCreditDebit(ctx, &creditDebitInput{in.Account, in.ID, in.Debit})
}

func (h *Handlers) getCreditDebit(ctx context.Context, in *creditDebitInput) (*api.Response[client.CreditDebit], error) {
	index := h.Applied()
	predates, err := h.predatesArrival(ctx, in.Account, in.ID)
	if err != nil {
		return nil, err
	}
	d, err := h.Machine().CreditDebit(in.Account, in.ID, in.Debit)
	if err != nil {
		return nil, err
	}
	if predates(d.CreatedAt) {
		return nil, api.NotFound("%s has no debit %q.", message.Budget(in.ID), in.Debit)
	}
	return &api.Response[client.CreditDebit]{Index: index, Body: wireCreditDebit(&d)}, nil
}

func (h *Handlers) listCreditDebits(ctx context.Context, in *listCreditsInput) (*api.Response[client.List[client.CreditDebit]], error) {
	index := h.Applied()
	after, err := api.SeqAfter(in.After)
	if err != nil {
		return nil, err
	}
	predates, err := h.predatesArrival(ctx, in.Account, in.ID)
	if err != nil {
		return nil, err
	}
	debits, next, err := h.Machine().ListCreditDebits(in.Account, in.ID, after, in.Limit)
	if err != nil {
		return nil, err
	}
	debits = slices.DeleteFunc(debits, func(d schema.CreditDebit) bool { return predates(d.CreatedAt) })
	return &api.Response[client.List[client.CreditDebit]]{Index: index, Body: api.ListOf(debits, api.SeqCursor(next), wireCreditDebit)}, nil
}

func wireCreditDebit(d *schema.CreditDebit) client.CreditDebit {
	return client.CreditDebit{ID: d.ID, Amount: d.Amount, Grant: d.Grant, Reason: d.Reason, CreatedAt: api.MomentOrNull(d.CreatedAt)}
}
