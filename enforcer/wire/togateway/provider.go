package togateway

import (
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway"
)

// Provider returns a provider of an account, or for "" of the cluster, with the secrets that x has.
func Provider(account string, x client.Provider) gateway.Provider {
	return gateway.Provider{
		Own: account != "", Credential: x.Credential, Headers: x.Headers,
		ID: x.ID, Kind: x.Kind, Preset: x.Preset, BaseURL: x.BaseURL, Region: x.Region, Project: x.Project,
		Models: x.Models, Aliases: x.Aliases, AliasesOnly: x.AliasesOnly, Priority: x.Priority, Weight: x.Weight,
		OnHangup: x.OnHangup, FirstByteTimeoutMS: x.FirstByteTimeoutMS,
		Translate: x.Translate, APIs: x.APIs, GPTAPI: x.GPTAPI, Quirks: x.Quirks, WebSockets: x.WebSockets,
		PricePrefix: x.PricePrefix, PriceAs: x.PriceAs, PriceFactor: x.PriceFactor, StandInPrices: x.StandInPrices,
		OwnPrices: x.OwnPrices,
	}
}
