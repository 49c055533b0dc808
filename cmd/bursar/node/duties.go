package node

import (
	"log/slog"
	"net/url"
	"slices"

	"github.com/bursar-dev/bursar/admin"
	"github.com/bursar-dev/bursar/admin/insight"
	"github.com/bursar-dev/bursar/cluster"
	"github.com/bursar-dev/bursar/cluster/duty"
	"github.com/bursar-dev/bursar/fsm"
)

// Duties has what the leader's background work needs. A node and the test of the whole product both take their list from
// it, so that a new duty is tested unless the test names it.
type Duties struct {
	Machine   *fsm.Machine
	Vault     *admin.Vault
	Cache     *insight.Cache
	Outside   admin.Outside
	Deliver   cluster.Duty // sends alerts
	PricesURL *url.URL     // of --prices-url; may be nil
	Log       *slog.Logger

	catalog *builtinPrices // nil: the cluster does without the built-in prices
}

// Except returns all duties but the named ones.
func (d Duties) Except(names ...string) (list []cluster.Duty) {
	if d.catalog == nil {
		d.catalog = newBuiltinPrices(d.Machine, false, d.Log)
	}
	all := map[string]cluster.Duty{
		"retention":     duty.Retention{Machine: d.Machine, Log: d.Log}.Run,
		"raises":        duty.Raises{Machine: d.Machine, Log: d.Log}.Run,
		"children":      duty.Children{Machine: d.Machine, Log: d.Log}.Run,
		"defaults":      duty.Defaults{Machine: d.Machine, Log: d.Log}.Run,
		"stand-ins":     duty.StandIns{Machine: d.Machine, Log: d.Log}.Run,
		"members":       duty.Members{Machine: d.Machine, Log: d.Log}.Run,
		"capacity":      duty.Capacity{Machine: d.Machine, Log: d.Log}.Run,
		"leases":        duty.Leases{Machine: d.Machine, Log: d.Log}.Run,
		"losses":        duty.Losses{Machine: d.Machine, Log: d.Log}.Run,
		"backups":       duty.Backups{Machine: d.Machine, Log: d.Log}.Run,
		"tokens":        duty.Tokens{Machine: d.Machine, Log: d.Log}.Run,
		"spikes":        admin.Spikes{Machine: d.Machine, Log: d.Log}.Run,
		"retirements":   admin.Retirements{Machine: d.Machine, Log: d.Log}.Run,
		"summaries":     admin.Summaries{Machine: d.Machine, Log: d.Log}.Run,
		"caches":        admin.BrokenCaches{Machine: d.Machine, Cache: d.Cache, Log: d.Log}.Run,
		"cost reports":  admin.CostReports{Machine: d.Machine, Vault: d.Vault, Outside: d.Outside, Log: d.Log}.Run,
		"alerts":        d.Deliver,
		"catalog":       d.catalog.Run,
		"price refresh": priceRefresh{url: d.PricesURL, catalog: d.catalog.catalog.Text, machine: d.Machine, log: d.Log}.Run,
	}
	for name, run := range all {
		if !slices.Contains(names, name) {
			list = append(list, run)
		}
	}
	return list
}
