package wire

import (
	"strings"

	"github.com/bursar-dev/bursar/client"
	stored "github.com/bursar-dev/bursar/fsm/gateway"
)

// Provider returns the settings of a stored provider, without its secrets.
func Provider(p *stored.Provider) client.Provider {
	x := client.Provider{
		ID: p.ID, Kind: p.Kind, Preset: p.Preset, BaseURL: p.BaseURL, Region: p.Region, Project: p.Project,
		Models: p.Models, Aliases: p.Aliases, AliasesOnly: p.AliasesOnly, Priority: int(p.Priority), Weight: int(p.Weight),
		OnHangup: p.OnHangup, FirstByteTimeoutMS: p.FirstByteTimeoutMS,
		Translate: p.Translate, APIs: p.APIs, GPTAPI: p.GPTAPI, Quirks: p.Quirks, WebSockets: p.WebSockets,
		PricePrefix: p.PricePrefix, PriceAs: p.PriceAs, PriceFactor: p.PriceFactor, StandInPrices: new(p.StandInPrices),
	}
	if p.OwnPrices {
		x.OwnPrices = new(true)
	}
	return x
}

// StoredProvider reverses Provider, for an account or for "", the cluster. The caller seals the secrets.
func StoredProvider(account string, x *client.Provider) *stored.Provider {
	return &stored.Provider{
		Account: account,
		ID:      x.ID, Kind: x.Kind, Preset: x.Preset, BaseURL: strings.TrimRight(x.BaseURL, "/"), Region: x.Region, Project: x.Project,
		Models: x.Models, Aliases: x.Aliases, AliasesOnly: x.AliasesOnly, Priority: int64(x.Priority), Weight: int64(x.Weight),
		OnHangup: x.OnHangup, FirstByteTimeoutMS: x.FirstByteTimeoutMS,
		Translate: x.Translate, APIs: x.APIs, GPTAPI: x.GPTAPI, Quirks: x.Quirks, WebSockets: x.WebSockets,
		PricePrefix: x.PricePrefix, PriceAs: x.PriceAs, PriceFactor: x.PriceFactor,
		StandInPrices: x.StandInPrices != nil && *x.StandInPrices,
		OwnPrices:     x.OwnPrices != nil && *x.OwnPrices,
	}
}
