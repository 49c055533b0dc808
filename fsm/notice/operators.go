package notice

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/gateway"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// ClusterEvents returns the alerts that the owners of the operators' account are mailed.
func ClusterEvents() []string {
	return []string{
		schema.EventProvider, schema.EventPriceMissing, schema.EventPriceChanged, schema.EventBackupFailed,
		schema.EventReconciliationDiffers, schema.EventReconciliationFailed, schema.EventCertificateExpiring,
		schema.EventTokenExpiring,
		schema.EventCapacityLow, schema.EventCapacityFull, schema.EventNodeLost, schema.EventNodeSilent, schema.EventNodeReturned,
	}
}

// KnownClusterEvents returns the ClusterEvents that a channel may name. isOld reports whether the cluster follows an old rule.
func KnownClusterEvents(isOld func(replay.Rule) bool) []string {
	return slices.DeleteFunc(ClusterEvents(), func(event string) bool { return isOld(unknownUnder(event)) })
}

// clusterChannel mails the ClusterEvents that no other channel does.
const clusterChannel = "cluster"

// operatorsOf returns the account that hears about the cluster, or "".
func operatorsOf(v fsm.ModuleView) string {
	if v.Old(replay.OperatorsGetNoAlerts) {
		return ""
	}
	return people.Of(v).Operators()
}

// isForOperators reports whether an alert tells the operators about the cluster.
func isForOperators(v fsm.ModuleView, a *schema.Alert) bool {
	return a.Account == operatorsOf(v) && slices.Contains(ClusterEvents(), a.Event)
}

// accountsTold returns the accounts that get an alert which a call of one account has raised.
func accountsTold(v fsm.ModuleView, a *schema.Alert) []string {
	switch operators := operatorsOf(v); {
	case operators == "" || operators == a.Account:
	case a.Event == schema.EventProvider && gateway.Of(v).Provider(a.Account, a.Target) == nil: // a shared one
		return []string{operators}
	case a.Event == schema.EventPriceMissing: // it says how the account's own calls are charged, and only operators can fix that
		return []string{a.Account, operators}
	}
	return []string{a.Account}
}

// MissingChannel returns the command for a channel that mails the operators what none of theirs does, or nil. A cluster lacks
// one if it was set up by an earlier release, or before it had a mail server. Once that exists, its events are theirs to choose.
func MissingChannel(v fsm.ModuleView) fsm.Body {
	account := operatorsOf(v)
	if account == "" || Of(v).Channel(account, clusterChannel) != nil {
		return nil
	}
	channels := Of(v).Channels(account)
	missing := slices.DeleteFunc(KnownClusterEvents(v.Old), func(event string) bool {
		alert := &schema.Alert{Event: event, Account: account, Entity: account}
		return slices.ContainsFunc(channels, func(c *Channel) bool { return c.Concerned && c.wants(v, alert) })
	})
	if len(missing) == 0 || len(channels) >= MaxChannels {
		return nil
	}
	return Body(Command{Put: &Channel{Account: account, ID: clusterChannel, Type: Email, Concerned: true, Events: missing}})
}
