package fsm

import (
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Upgrade raises the cluster version. The leader proposes it once every node has promised never to
// run a program that cannot apply it.
type Upgrade struct {
	To schema.Version `msgpack:"v"`
}

func (Upgrade) kind() kind { return kindUpgrade }

// Needs implements Versioned.
func (c Upgrade) Needs() schema.Version { return c.To }

type versionDocument struct {
	Version schema.Version `json:"version"`
}

// applyUpgrade raises the version, and migrates the state for each old rule that ends with it.
func (t *txn) applyUpgrade(c Upgrade) *schema.Error {
	from := t.s.version()
	switch {
	case t.s.settings == nil:
		return schema.Conflict("The cluster is not initialized yet. Wait until its first node has started, then retry.")
	case c.To > schema.LatestVersion:
		return schema.Invalid("version", "This release of Bursar supports cluster versions only up to %d. Choose that version or a lower one.", schema.LatestVersion)
	case c.To <= from:
		return nil
	}
	ends := func(rule replay.Rule) bool { return from.Old(rule) && !c.To.Old(rule) }
	s := *t.s.settings
	s.Version = c.To
	if ends(replay.SlicesAreUncapped) {
		t.capSlices(&s)
	}
	if ends(replay.CreditsFollowWorstCases) && len(t.s.accounts) > 0 {
		s.EstimatesSince = t.s.now
	}
	if ends(replay.PeriodsHaveNoSeries) && len(t.s.accounts) > 0 {
		s.SeriesSince = t.s.now
	}
	if ends(replay.CustomersShareTags) {
		t.separateCustomers(&s)
	}
	t.adoptZones(&s, from)
	t.putSettings(&s)
	if ends(replay.AuditHasNoAccountChains) {
		t.chainLegacyAudit()
	}
	gainsVendorRules := ends(replay.NoVendorRules) || ends(replay.FewerVendorRules) || ends(replay.OnlyTheCatalogIsCompleted)
	if ends(replay.ImportsHideListPrices) || gainsVendorRules {
		t.putPricingRules()
	}
	if ends(replay.PeriodsCloseAtOnce) && !from.Old(replay.NoPlansOrRevenue) {
		t.listOlderPeriods(nil)
	}
	if ends(replay.ProviderBudgetsAreOrdinary) {
		t.markOperatorsCaps()
	}
	if ends(replay.BudgetsStartAtZero) {
		t.backfillSubjectDefaults()
	}
	if ends(replay.PoolsAreNotGuaranteed) {
		t.markUnguaranteedPools()
	}
	if ends(replay.ObservingPlansRefuse) {
		t.touchAllAccounts() // nodes compile their plans again
	}
	if ends(replay.MCPServersAreOpen) {
		t.keepMCPCallers()
	}
	t.audit(schema.ActionClusterUpgrade, "", s.ClusterID, versionDocument{from}, versionDocument{c.To})
	notify(t, func(l UpgradeListener, t *Txn, v ModuleView) { l.Upgraded(t, v, from) })
	return nil
}
