package api

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/price"
)

// AskForPrice returns the request for the price of a self-hosted provider, or "" if it is none or has a price.
func (h *API) AskForPrice(p client.Provider) string {
	if p.OwnPrices == nil {
		return ""
	}
	book, err := h.BookAt(0)
	if err != nil || len(p.PriceAs) > 0 {
		return ""
	}
	prefix := cmp.Or(p.PricePrefix, p.ID)
	for m := range book.Models {
		isItsModel := strings.HasPrefix(m.Name, prefix+"/") || slices.Contains(p.Models, m.Name)
		if isItsModel && m.Layer() == price.Override {
			return ""
		}
	}
	until := "a hard limit refuses its calls"
	if !*p.OwnPrices {
		until = "a model with a vendor's name is charged that vendor's price, and a hard limit refuses the others"
	}
	return fmt.Sprintf("A server that you host needs a price. Ask an operator to set the price of %s/* to 0, or to what it costs you. Until then, %s.", prefix, until)
}
