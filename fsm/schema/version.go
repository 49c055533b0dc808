package schema

import "github.com/bursar-dev/bursar/fsm/replay"

// Version is a cluster version: the forms of log entries and of stored state that every node of a
// cluster can apply. It only rises, by an Upgrade entry. Until then a newer program writes exactly
// what the older one does, so the two run side by side and their checksums agree.
type Version uint8

// The cluster versions. docs/upgrading.md says which release has which.
const (
	Version1  Version = iota + 1
	Version2          // parts of a call, layers of prices, providers' price settings
	Version3          // default budgets, subjects, budgets for some models, child keys, cloud providers
	Version4          // reservations as rows of the state, tight budgets, batches, imported keys
	Version5          // rows that any node can manage, and more
	Version6          // segments that are written off, strict policies, and more
	Version7          // members that move, who has set a binding, and more
	Version8          // presets, stand-in prices, small slices, nodes that are replaced, and more
	Version9          // the time zones of 2026f, and more
	Version10         // prices with dates, credits that follow an estimate, and more
	Version11         // reservations up to an output limit, the price of cached audio, and more
	Version12         // tokens, roles and keys that end with what gave them, and more
	Version13         // safe defaults in every account, and more
	Version14         // the same forms as version 13 so far

	LatestVersion = Version14

	// OldestServingVersion is the lowest cluster version at which this program serves: that of the previous release.
	// Data of lower versions opens all the same, and the leader raises the version once every node runs this program.
	OldestServingVersion = Version13
)

// formats has the numbers that each version writes to disk. A number is never used twice: log
// formats 2, 3 and 5 belong to the first release (replay_first_release.go).
var formats = [LatestVersion + 1]struct {
	log   byte   // second byte of an entry
	store uint32 // of a state directory and a backup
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

// VersionOfLog returns the version that has a log format, or 0.
func VersionOfLog(format byte) Version {
	for v := Version1; v <= LatestVersion; v++ {
		if formats[v].log == format {
			return v
		}
	}
	return 0
}

// Versioned is a command, of the core or of a module, that the previous release cannot apply. Needs may depend on the
// command's content: one that uses no new field returns 0. Delete the method once the version that it names is the oldest that serves.
type Versioned interface{ Needs() Version }

// VersionFor returns the lowest cluster version that can apply a command.
func VersionFor(command any) Version {
	if c, ok := command.(Versioned); ok {
		return max(Version1, c.Needs())
	}
	return Version1
}

// Require returns nil if a cluster of version v has what came with version needed, and otherwise
// the conflict that tells the user so.
func (v Version) Require(needed Version) *Error {
	if v >= needed {
		return nil
	}
	return Refusal(CodeConflict, "This feature needs cluster version %d, but your cluster is still at version %d. Finish upgrading every node, then retry.", needed, v).
		WithNumbers(map[string]int64{"cluster_version": int64(v), "needed": int64(needed)})
}

// AwaitsUpgrade says why a cluster below OldestServingVersion does not serve, and what to do.
const AwaitsUpgrade = "The cluster's data is from a release before 0.12.0, and is upgraded once every node runs this release. Start all nodes, or remove the lost ones with `bursar cluster remove`."

// Old reports whether a cluster of version v follows an old rule.
func (v Version) Old(rule replay.Rule) bool { return rule.HoldsAt(uint8(v)) }

// ClusterVersion returns the cluster version that the settings stand for.
func (s Settings) ClusterVersion() Version { return max(Version1, s.Version) }
