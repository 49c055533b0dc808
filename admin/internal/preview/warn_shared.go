package preview

import (
	"context"
	"reflect"

	"github.com/bursar-dev/bursar/client"
)

// warnOfRates names the accounts that a change of a metric's rates affects. A new metric affects none.
func (p *run) warnOfRates(ctx context.Context, id string, before, after object) {
	if p.kind != kindMetric || before == nil {
		return
	}
	keepsRates := reflect.DeepEqual(before["from_cost"], after["from_cost"])
	keepsFeatures := reflect.DeepEqual(before["feature_rates"], after["feature_rates"])
	if !keepsRates || !keepsFeatures {
		p.warnOfAccounts(p.real.RateWarnings(ctx, id))
	}
}

// warnOfAccounts adds the warnings of a change that all accounts share.
func (p *run) warnOfAccounts(sentences []string) {
	for _, sentence := range sentences {
		p.warn(client.WriteWarning{Code: "affects_accounts"}, "%s", sentence)
	}
}
