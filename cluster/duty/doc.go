// Package duty has the work that one node does for the whole cluster: the node that leads.
//
// A duty is a function that cluster.Config.Duties names. The leader calls it once it may serve, and
// ends its context when its term is over. Two leaders can overlap for a moment. So a duty decides
// nothing by itself: it proposes commands, and applying them decides.
//
// Package cluster does what keeps the cluster itself alive.
//
//	backups.go     announces a backup job that has stopped
//	capacity.go    announces limits that are nearly reached
//	children.go    removes child keys that have ended
//	defaults.go    keeps idle spenders in line with their default budgets
//	leases.go      gives slices to nodes that have started or joined
//	losses.go      announces lost and silent nodes, and their return
//	raises.go      ends raises, renews credits and closes periods when their time has come
//	members.go     suspends members whose end date has come
//	retention.go   drops old ledger lines
//	stand_ins.go   corrects stand-in prices once the real ones arrive
//	tokens.go      announces access tokens and keys that expire soon
//	wait.go        waits for an entry while nothing is due
package duty
