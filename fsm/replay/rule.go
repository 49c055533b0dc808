package replay

// Rule is a rule of older cluster versions. Its value is the first version that no longer follows it, so rules of one
// version are equal: ask whether a rule holds, and do not compare rules.
type Rule uint8

// FirstRelease stands for the cluster version in log entries of release 0.1.0, which had none.
const FirstRelease = 0

// HoldsAt reports whether a cluster version follows the rule. The zero Rule never holds.
func (r Rule) HoldsAt(version uint8) bool { return version < uint8(r) }
