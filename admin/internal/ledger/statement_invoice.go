package ledger

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"golang.org/x/text/currency"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
)

func (h *Handlers) invoiceRoutes() {
	const path = "/v1/accounts/{account}/invoice"
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path, ID: "get-invoice-settings", Tag: "statements",
		Summary: "Get the account's invoice settings: parties, numbers, currency, close lag, layout", Reach: api.OfAccount, Needs: "statement:read"}, h.getInvoice)
	api.Handle(h.API, api.Route{Method: http.MethodPut, Path: path, ID: "put-invoice-settings", Tag: "statements",
		Summary: "Replace the invoice settings; finalized statements do not change", Reach: api.OfAccount, Needs: "statement:write"}, h.putInvoice)
}

type getInvoiceInput struct {
	Account string `path:"account"`
}

func (h *Handlers) getInvoice(_ context.Context, in *getInvoiceInput) (*api.Response[client.InvoiceSettings], error) {
	index, err := h.View(func(v *fsm.View) error { return api.MustHaveAccount(v, in.Account) })
	if err != nil {
		return nil, err
	}
	s, err := h.Machine().InvoiceSettings(in.Account)
	return &api.Response[client.InvoiceSettings]{Index: index, Body: wireInvoiceSettings(&s)}, err
}

type putInvoiceInput struct {
	Account string `path:"account"`
	Body    client.InvoiceSettings
}

func (h *Handlers) putInvoice(ctx context.Context, in *putInvoiceInput) (*api.Response[client.InvoiceSettings], error) {
	s, err := domainInvoiceSettings(&in.Body)
	if err != nil {
		return nil, err
	}
	if _, err := currency.ParseISO(s.Currency); err != nil {
		return nil, api.InvalidField("currency", "is %q, which is not an ISO 4217 currency; use a code like USD", s.Currency)
	}
	if err := h.domainRates(in.Account, &in.Body, &s); err != nil {
		return nil, err
	}
	if err := h.Propose(ctx, fsm.PutInvoice{Account: in.Account, Settings: s}); err != nil {
		return nil, err
	}
	return h.getInvoice(ctx, &getInvoiceInput{in.Account})
}

// domainInvoiceSettings fills in the fields that a caller may leave out.
func domainInvoiceSettings(x *client.InvoiceSettings) (s fsm.InvoiceSettings, err error) {
	s = fsm.InvoiceSettings{
		Seller: domainParty(&x.Seller), Buyer: domainParty(&x.Buyer), TaxNote: x.TaxNote,
		Currency: cmp.Or(x.Currency, "USD"), Capability: cmp.Or(x.Capability, fsm.CapUSD), DueDays: x.DueDays, ShowCost: x.ShowCost,
		CloseLagMS: fsm.DefaultCloseLag.Milliseconds(), Layout: fsm.DefaultLayout(),
	}
	if x.CloseLagHours != nil {
		s.CloseLagMS = (time.Duration(*x.CloseLagHours) * time.Hour).Milliseconds()
	}
	if n := x.Numbers; n != nil {
		s.Numbers = fsm.NumberSequence{Prefix: n.Prefix, Digits: max(1, n.Digits), Next: n.Next}
	}
	if x.Layout != nil {
		s.Layout, err = domainLayout("layout", x.Layout)
	}
	return s, err
}

func wireInvoiceSettings(s *fsm.InvoiceSettings) client.InvoiceSettings {
	lag, layout := int(time.Duration(s.CloseLagMS)*time.Millisecond/time.Hour), wireLayout(s.Layout)
	w := client.InvoiceSettings{
		Seller: wireParty(&s.Seller), Buyer: wireParty(&s.Buyer), TaxNote: s.TaxNote, Currency: s.Currency, Capability: s.Capability,
		DueDays: s.DueDays, CloseLagHours: &lag, Layout: &layout, UpdatedAt: api.MomentOrNull(s.UpdatedAt), Tax: wireTax(s.Tax), ShowCost: s.ShowCost,
	}
	for _, m := range s.Markups {
		w.Markups = append(w.Markups, client.Markup{Entity: m.Entity, Model: m.Model, Percent: wireRate(m.Rate)})
	}
	if n := s.Numbers; n.Next != 0 {
		w.Numbers = &client.InvoiceNumbers{Prefix: n.Prefix, Digits: n.Digits, Next: n.Next}
	}
	return w
}

func wireParty(p *fsm.Party) client.Party {
	return client.Party{Name: p.Name, Address: api.OrNone(p.Address), TaxID: p.TaxID, Contact: p.Contact}
}

func domainParty(p *client.Party) fsm.Party {
	return fsm.Party{Name: p.Name, Address: p.Address, TaxID: p.TaxID, Contact: p.Contact}
}
