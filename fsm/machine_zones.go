package fsm

import (
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// zoneReleases has the releases of the time zone database, oldest first, each with the old rule that it has ended.
var zoneReleases = []struct {
	ends replay.Rule
	name string
}{{replay.FirstTimeZones, "2026f"}}

// zoneNoticeMS is how long after an upgrade periods still begin by the old rules. Nodes may already have leases and
// events of such periods: it exceeds MaxFuture and the largest staleness bound together.
const zoneNoticeMS = period.HourMS

// adoptZones gives new settings the time zones of each cluster version after from.
func (t *txn) adoptZones(s *schema.Settings, from schema.Version) {
	at := t.s.now + zoneNoticeMS
	if len(t.s.accounts) == 0 {
		at = 0 // no period is stored
	}
	for _, release := range zoneReleases {
		if from.Old(release.ends) && !s.ClusterVersion().Old(release.ends) {
			s.ZoneRules = s.ZoneRules.Adopt(release.name, at)
		}
	}
}

func (s *state) zoneRules() period.Rules {
	if s.settings == nil {
		return ""
	}
	return s.settings.ZoneRules
}

func (s *state) period(c schema.Cadence, at int64) (start, end int64) {
	return s.zoneRules().Period(c, at)
}

// ZoneRules returns the cluster's rules of time zones.
func (v *View) ZoneRules() period.Rules { return v.s.zoneRules() }

// Period returns the period of a cadence that contains at, as [start, end).
func (v *View) Period(c schema.Cadence, at int64) (start, end int64) { return v.s.period(c, at) }

// Zone returns the time zone in which an account's usage is summed. An unknown account has UTC.
func (v *View) Zone(account string) period.Zone { return v.s.zone(account) }

func (s *state) zone(account string) period.Zone {
	name := ""
	if tn := s.accounts[account]; tn != nil {
		name = tn.Timezone
	}
	return s.zoneRules().Zone(name)
}

// ZoneRules is View.ZoneRules without a lock, so it may be called anywhere.
func (m *Machine) ZoneRules() period.Rules { return m.published.Load().zoneRules }
