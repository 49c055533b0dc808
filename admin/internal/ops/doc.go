// Package ops serves those who operate a cluster: its nodes, backups, metrics, alerts and audit trail.
//
// Of the packages beside it, it may import api, attention and ledger.
//
//	routes.go            the handlers and their routes
//	cluster*.go          nodes and the key for secrets; health, and the probes of load balancers
//	backup*.go           backups, and reports of scheduled ones
//	metrics*.go          Prometheus metrics of Raft, segments and spend
//	alert.go             alerts; package deliver carries them to people
//	alert_channel.go     who gets them
//	alert_cache.go       the leader's look for broken prompt caches
//	alert_retirement*.go the leader's look for models in use that are retired soon
//	alert_unsolved.go    the spikes and retirements that still need attention
//	alert_spike*.go      the leader's look for unusual spend
//	audit*.go            the audit trail, its entries as sentences, and its signed checkpoints
package ops
