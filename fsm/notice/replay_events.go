package notice

import (
	"strings"

	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// unknownUnder returns the old rule under which a channel could not ask for a pattern's events, or 0 if it always could.
func unknownUnder(pattern string) replay.Rule {
	group, _, isGrouped := strings.Cut(pattern, ".")
	if !isGrouped {
		return 0
	}
	switch {
	case pattern == schema.EventKeyExposed, group == "backup", group == "reconciliation":
		return replay.NoBackupAlerts
	case pattern == schema.EventKeyOwnerLeft, group == "spend":
		return replay.NoSpikeAlerts
	case group == "trust":
		return replay.TrustsNeedNoOwner
	case group == "model":
		return replay.ModelsNeverRetire
	case group == "price":
		return replay.NoPriceAlerts
	case group == "summary", group == "cache":
		return replay.NoSummaries
	case pattern == schema.EventNodeSilent, pattern == schema.EventNodeReturned:
		return replay.OnlyRemovalsFreeLeases
	case pattern == schema.EventKeyExpiring, group == "certificate", group == "token", group == "capacity", group == "node":
		return replay.OperatorsGetNoAlerts
	}
	return 0
}
