package gateway

import (
	"cmp"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelcall/header"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// Limits of a provider's settings.
const (
	maxPriceAs     = 1_000 // entries
	maxPriceName   = 256   // bytes
	maxPricePrefix = 64    // bytes
)

// billing returns how the provider names and bills the model.
func (r route) billing() client.Route {
	to := client.Route{
		Provider: r.scope() + "/" + r.ID, ProviderID: r.ID, Own: r.Own, Model: r.model, Alias: r.alias, LimitField: r.Quirks[quirkLimitField],
		Finishes: r.Hangup() == OnHangupFinish, Drains: r.Hangup() == OnHangupDrain,
		PriceAs: r.PriceAs, PricePrefix: cmp.Or(r.PricePrefix, r.ID), PriceFactor: r.PriceFactor, SendsOnce: r.external,
		OwnPrices: r.OwnPrices != nil && *r.OwnPrices,
	}
	if r.PricePrefix == "" && r.ID == r.Kind { // the kind knows where its name stands
		to.PricePrefix = ""
	}
	if to.LimitField == "" && r.isOpenAI() {
		to.LimitField = "max_completion_tokens"
	}
	r.kind().price(r, &to)
	to.StandIns = r.standIns(to)
	return to
}

var factorForm = regexp.MustCompile(`^(1000(\.0{1,9})?|(0|[1-9][0-9]{0,2})(\.[0-9]{1,9})?)$`)

// ownHeaders belong to the connection or to the body, which the gateway must be able to read.
var ownHeaders = []string{
	"Accept-Encoding", "Connection", "Content-Encoding", "Content-Length", "Content-Type", "Expect", "Host",
	"Idempotency-Key", "Keep-Alive", "Te", "Trailer", "Transfer-Encoding", "Upgrade", "X-Idempotency-Key",
}

// validatePrices reports what is wrong with the settings that choose a price.
func (p *Provider) validatePrices(bad func(field, format string, a ...any)) {
	if len(p.PricePrefix) > maxPricePrefix || strings.Trim(p.PricePrefix, "/") != p.PricePrefix || strings.ContainsFunc(p.PricePrefix, isBlank) {
		bad("price_prefix", "The price prefix must be written as in the price book, such as azure/eu. It can have at most %d bytes, with no spaces and no slash at either end.", maxPricePrefix)
	}
	if len(p.PriceAs) > maxPriceAs {
		bad("price_as", "The provider lists %d models that use another model's price. List at most %d.", len(p.PriceAs), maxPriceAs)
		return
	}
	for _, model := range sorting.Keys(p.PriceAs) {
		if entry := p.PriceAs[model]; model == "" || entry == "" || max(len(model), len(entry)) > maxPriceName || strings.ContainsFunc(entry, isControl) {
			bad("price_as", "The entry that prices %.64q as another model is not valid. Enter both your model's name and the name of the model in the price book whose price applies. Each name must have 1 to %d bytes.", model, maxPriceName)
		}
	}
	if f := p.PriceFactor; f != "" && (!factorForm.MatchString(f) || strings.Trim(f, "0.") == "") {
		bad("price_factor", "%.32q is not a valid price factor. Enter a number above 0 and up to 1000 with at most 9 decimals, such as 0.85.", f)
	}
}

// CheckHeaders returns the first thing that is wrong with headers that a gateway is to add to its requests.
func CheckHeaders(headers map[string]string) error {
	if err := header.Check(headers); err != nil {
		return err
	}
	for _, name := range sorting.Keys(headers) {
		if canonical := http.CanonicalHeaderKey(name); slices.Contains(ownHeaders, canonical) {
			return fmt.Errorf("%s is set by the gateway. Leave it out", canonical)
		}
	}
	return nil
}

func isControl(r rune) bool { return r < ' ' || r == 0x7f }
func isBlank(r rune) bool   { return r == ' ' || isControl(r) }
