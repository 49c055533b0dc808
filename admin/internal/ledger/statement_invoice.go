package ledger

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"time"

	"golang.org/x/text/currency"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func (h *Handlers) invoiceRoutes() {
	const path = "/v1/accounts/{account}/invoice"
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path, ID: "get-invoice-settings", Tag: "statements",
		Summary: "Get the account's invoice settings: parties, numbers, currency, close lag, layout", Reach: api.OfAccount, Needs: "statement:read"}, h.getInvoice)
	api.Handle(h.API, api.Route{Method: http.MethodPut, Path: path, ID: "put-invoice-settings", Tag: "statements", BeginsEmpty: true,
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
	old, err := h.Machine().InvoiceSettings(in.Account)
	if err != nil {
		return nil, err
	}
	newCurrency := old.Currency
	if _, isStated := api.StatedBody(ctx)["currency"]; isStated {
		newCurrency = cmp.Or(in.Body.Currency, "USD")
	}
	sameCurrencies := newCurrency == old.Currency && cmp.Or(in.Body.Capability, schema.CapUSD) == old.Capability
	stored := wireInvoiceSettings(&old)
	if !sameCurrencies { // a rate is of one pair
		stored.ExchangeRate = ""
	}
	if err := api.KeepOmitted(ctx, &in.Body, stored); err != nil {
		return nil, err
	}
	in.Body.Currency = newCurrency
	s, err := domainInvoiceSettings(&in.Body)
	if err != nil {
		return nil, err
	}
	if _, err := currency.ParseISO(s.Currency); err != nil {
		return nil, api.InvalidField("currency", "%q is not a known currency. Use its three-letter code, such as USD.", s.Currency)
	}
	currencyWarnings, err := h.checkCurrency(in.Account, old.Currency, s.Currency)
	if err != nil {
		return nil, err
	}
	if s.ExchangeRate, err = domainExchangeRate(in.Body.ExchangeRate, &s); err != nil {
		return nil, err
	}
	if err := h.domainRates(in.Account, &in.Body, &s); err != nil {
		return nil, err
	}
	if err := h.Propose(ctx, fsm.PutInvoice{Account: in.Account, Settings: s}); err != nil {
		return nil, err
	}
	out, err := h.getInvoice(ctx, &getInvoiceInput{in.Account})
	if err == nil {
		out.Body.Warnings = append(out.Body.Warnings, currencyWarnings...)
	}
	keptRate := s.ExchangeRate != 0 && s.ExchangeRate == old.ExchangeRate
	if err == nil && keptRate && !sameCurrencies {
		out.Body.Warnings = append(out.Body.Warnings, fmt.Sprintf("The exchange rate is still %s, which was set for %s. Check that it holds for %s.",
			s.ExchangeRate.Factor(), old.Currency, s.Currency))
	}
	return out, err
}

// domainExchangeRate reads the exchange rate of settings. It is 0 if there is none.
func domainExchangeRate(text string, s *schema.InvoiceSettings) (schema.Rate, error) {
	if text == "" {
		return 0, nil
	}
	rate, ok := parseRate(text, 6)
	if !ok || rate <= 0 {
		return 0, api.InvalidField("exchange_rate", "%.32q is not a valid exchange rate. Enter a number above 0 with at most six decimal places, such as 1.52.", text)
	}
	dollarsToDollars := s.Capability == schema.CapUSD && s.Currency == "USD"
	if dollarsToDollars && rate != schema.WholeRate {
		return 0, api.InvalidField("exchange_rate", "An invoice in USD cannot have the exchange rate %s. Choose another currency, or clear the rate.", text)
	}
	return rate, nil
}

// domainInvoiceSettings fills in the fields that a caller may leave out.
func domainInvoiceSettings(x *client.InvoiceSettings) (s schema.InvoiceSettings, err error) {
	s = schema.InvoiceSettings{
		Seller: domainParty(&x.Seller), Buyer: domainParty(&x.Buyer), TaxNote: x.TaxNote,
		Currency: x.Currency, Capability: cmp.Or(x.Capability, schema.CapUSD), DueDays: x.DueDays, ShowCost: x.ShowCost,
		CloseLagMS: schema.DefaultCloseLag.Milliseconds(), Layout: schema.DefaultLayout(), AcceptUnpriced: x.AcceptUnpriced,
	}
	if x.CloseLagHours != nil {
		s.CloseLagMS = (time.Duration(*x.CloseLagHours) * time.Hour).Milliseconds()
	}
	if n := x.Numbers; n != nil {
		s.Numbers = schema.NumberSequence{Prefix: n.Prefix, Digits: max(1, n.Digits), Next: n.Next}
	}
	if x.Layout != nil {
		s.Layout, err = domainLayout("layout", x.Layout)
	}
	return s, err
}

func wireInvoiceSettings(s *schema.InvoiceSettings) client.InvoiceSettings {
	lag, layout := int(time.Duration(s.CloseLagMS)*time.Millisecond/time.Hour), wireLayout(s.Layout)
	w := client.InvoiceSettings{
		Seller: wireParty(&s.Seller), Buyer: wireParty(&s.Buyer), TaxNote: s.TaxNote, Currency: s.Currency, Capability: s.Capability,
		DueDays: s.DueDays, CloseLagHours: &lag, Layout: &layout, UpdatedAt: api.MomentOrNull(s.UpdatedAt), Tax: wireTax(s.Tax), ShowCost: s.ShowCost,
	}
	w.AcceptUnpriced = s.AcceptUnpriced
	w.ExchangeRate = s.ExchangeRate.Factor()
	if s.LacksExchangeRate() {
		w.Warnings = []string{fmt.Sprintf("The currency %s has no exchange rate. Until it has one, previews are not converted and no month can be finalized.", s.Currency)}
	}
	for _, m := range s.Markups {
		w.Markups = append(w.Markups, client.Markup{Entity: m.Entity, Model: m.Model, Percent: wireRate(m.Rate)})
	}
	if n := s.Numbers; n.Next != 0 {
		w.Numbers = &client.InvoiceNumbers{Prefix: n.Prefix, Digits: n.Digits, Next: n.Next}
	}
	return w
}

func wireParty(p *schema.Party) client.Party {
	return client.Party{Name: p.Name, Address: api.OrNone(p.Address), TaxID: p.TaxID, Contact: p.Contact}
}

func domainParty(p *client.Party) schema.Party {
	return schema.Party{Name: p.Name, Address: p.Address, TaxID: p.TaxID, Contact: p.Contact}
}
