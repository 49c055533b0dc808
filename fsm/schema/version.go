package schema

import "github.com/bursar-dev/bursar/fsm/replay"

// Version is a cluster version. It names the formats of log entries and stored state that every node of a cluster
// understands. Only an Upgrade entry raises the version, and nothing lowers it. Until the upgrade, a newer program
// writes exactly the bytes that the older program writes, so both can run in one cluster and their checksums agree.
type Version uint8

// The cluster versions, each with some of the features that it added. docs/upgrading.md maps releases to versions.
const (
	Version1  Version = iota + 1
	Version2          // added calls with several parts, layers of prices, and price settings of providers
	Version3          // added default budgets, tags, budgets for some models, child keys and cloud providers
	Version4          // added replicated reservations, budgets that stop leasing when low, batches and imported keys
	Version5          // let any node manage a replicated reservation
	Version6          // added the write-off of lost ledger segments, and strict policies
	Version7          // let members be moved, and recorded who attached a policy
	Version8          // added presets, fallback prices, smaller leases and the replacement of nodes
	Version9          // adopted release 2026f of the time zone database
	Version10         // added prices with dates, and credits that are charged by a call's estimated cost
	Version11         // added reservations that cover a call's output limit, and the price of cached audio
	Version12         // made access end with its source: a token with its owner, a key with its member's role
	Version13         // gave every account safe defaults
	Version14         // closed MCP servers to other accounts and to customers

	// LatestVersion is the highest cluster version that this program understands.
	LatestVersion = Version14

	// OldestServingVersion is the lowest cluster version at which this program serves requests, and is the version of
	// the previous release. Older data still opens, and the leader upgrades the data once every node runs this program.
	OldestServingVersion = Version13
)

// AwaitsUpgrade is the message that tells an operator why a cluster below OldestServingVersion does not serve.
const AwaitsUpgrade = "The cluster's data is from a release before 0.12.0, and is upgraded once every node runs this release. Start all nodes, or remove the lost ones with `bursar cluster remove`."

// formats lists the format numbers that each cluster version writes to disk. A number is never reused: log formats 2, 3
// and 5 belong to the first release (see fsm/replay_first_release.go).
var formats = [LatestVersion + 1]struct {
	// log is the format number in the second byte of each log entry.
	log byte
	// store is the format number of a state directory and of a backup.
	store uint32
}{
	Version1:  {log: 1, store: 1},
	Version2:  {log: 4, store: 2},
	Version3:  {log: 6, store: 3},
	Version4:  {log: 7, store: 4},
	Version5:  {log: 8, store: 5},
	Version6:  {log: 9, store: 6},
	Version7:  {log: 10, store: 7},
	Version8:  {log: 11, store: 8},
	Version9:  {log: 12, store: 9},
	Version10: {log: 13, store: 10},
	Version11: {log: 14, store: 11},
	Version12: {log: 15, store: 12},
	Version13: {log: 16, store: 13},
	Version14: {log: 17, store: 14},
}

// LogFormat returns the format number of the version's log entries.
func (v Version) LogFormat() byte { return formats[v].log }

// StoreFormat returns the format number of the version's state directories and backups.
func (v Version) StoreFormat() uint32 { return formats[v].store }

// Require returns nil if the cluster's version is at least needed. Otherwise it returns a conflict that tells the user
// to finish the upgrade.
func (v Version) Require(needed Version) *Error {
	if v >= needed {
		return nil
	}
	return Refusal(CodeConflict, "This feature needs cluster version %d, but your cluster is still at version %d. Finish upgrading every node, then retry.", needed, v).
		WithNumbers(map[string]int64{"cluster_version": int64(v), "needed": int64(needed)})
}

// Old reports whether a cluster of this version still follows a rule that a later version has replaced.
func (v Version) Old(rule replay.Rule) bool { return rule.HoldsAt(uint8(v)) }

// VersionOfLog returns the cluster version that writes log entries of the given format, or 0 if no version does.
func VersionOfLog(format byte) Version {
	for v := Version1; v <= LatestVersion; v++ {
		if formats[v].log == format {
			return v
		}
	}
	return 0
}

// Versioned is implemented by a command that the previous release cannot apply. Needs returns the cluster version that
// the command requires, or 0 if the command uses no new field. Delete a command's Needs method once
// OldestServingVersion has reached the version that the method returns.
type Versioned interface{ Needs() Version }

// VersionFor returns the lowest cluster version that can apply a command.
func VersionFor(command any) Version {
	if c, ok := command.(Versioned); ok {
		return max(Version1, c.Needs())
	}
	return Version1
}

// ClusterVersion returns the cluster's version. Settings that store no version mean Version1.
func (s Settings) ClusterVersion() Version { return max(Version1, s.Version) }
