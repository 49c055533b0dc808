package schema

// Alert records an occurrence in an account that people may want to hear about, such as an exhausted budget. The log
// entry that causes the occurrence also creates the alert, so every replica has the alert exactly once despite retries,
// restarts and elections. Package fsm/notice decides who is notified.
type Alert struct {
	// Seq is the alert's sequence number within the account.
	Seq     uint64 `msgpack:"n"`
	Event   string `msgpack:"e"`
	At      int64  `msgpack:"t"`
	Account string `msgpack:"a"`
	// Entity is the entity that the alert concerns. An alert about the whole account names the root entity.
	Entity string `msgpack:"i"`

	// Budget describes the budget in an alert about a budget. It is nil in other alerts.
	Budget *BudgetAlert `msgpack:"b,omitempty"`

	// Target is the ID of the resource that the alert is about, such as a key, a request or a member.
	Target string `msgpack:"o,omitempty"`
	// Details is a JSON object in the format of the API. The object contains no secrets.
	Details []byte `msgpack:"d,omitempty"`

	// Pseudonyms is true if the alert stores pseudonyms in place of names. ledger.Names.Alert restores the names.
	Pseudonyms bool `msgpack:"p,omitempty"`
}

// IsCustomersSpike reports whether the alert is about a spike in one customer's cost today, not the whole account's.
func (a *Alert) IsCustomersSpike() bool {
	return a.Event == EventSpike && a.Target == a.Entity && a.Entity != a.Account
}

// These constants are the kinds of alert, which Alert.Event stores. Modules create alerts with fsm.Txn.Alert.
const (
	EventThreshold     = "budget.threshold_reached"
	EventExhausted     = "budget.exhausted"
	EventSoftExceeded  = "budget.soft_limit_exceeded"
	EventPace          = "budget.pace"
	EventRequestMade   = "request.created"
	EventApproved      = "request.approved"
	EventDenied        = "request.denied"
	EventKeyCreated    = "key.created"
	EventKeyRevoked    = "key.revoked"
	EventKeyExposed    = "key.exposed"
	EventMemberInvited = "member.invited"
	EventMemberLocked  = "member.locked"
	EventStatement     = "statement.finalized"
	EventProvider      = "provider.failing"
	EventBackupFailed  = "backup.failed"

	EventReconciliationDiffers = "reconciliation.differs"
	EventReconciliationFailed  = "reconciliation.failed"

	EventKeyOwnerLeft = "key.owner_left"
	EventSpike        = "spend.spike"

	EventTrustUnsafe = "trust.unsafe"

	EventCreditLow     = "credit.low"
	EventCreditExpired = "credit.expired"

	EventAllocationsShort = "credit.allocations_short"

	EventPriceMissing = "price.missing"
	EventPriceChanged = "price.changed"

	EventModelRetiring = "model.retiring"

	EventWeeklySummary = "summary.weekly"
	EventCacheFailing  = "cache.failing"

	EventCertificateExpiring = "certificate.expiring"
	EventTokenExpiring       = "token.expiring"
	EventKeyExpiring         = "key.expiring"

	EventCapacityLow  = "capacity.low"
	EventCapacityFull = "capacity.full"

	EventNodeLost     = "node.lost"
	EventNodeSilent   = "node.silent"
	EventNodeReturned = "node.returned"

	EventPeriodClosed = "credit.period_closed"
)

// BudgetAlert describes the budget that an alert is about, as the budget stood after the log entry that caused the
// alert.
type BudgetAlert struct {
	Assignment  string      `msgpack:"a"`
	Capability  string      `msgpack:"c"`
	Scope       []string    `msgpack:"s,omitempty"`
	Models      []string    `msgpack:"m,omitempty"`
	Subject     string      `msgpack:"j,omitempty"`
	Default     string      `msgpack:"d,omitempty"`
	Cadence     Cadence     `msgpack:"p"`
	Enforcement Enforcement `msgpack:"h"`
	Limit       int64       `msgpack:"l"`
	Used        int64       `msgpack:"u"`
	// Threshold is the highest alert threshold that the usage reached, in percent of the limit.
	Threshold int `msgpack:"t,omitempty"`
	// Also lists the lower alert thresholds that the same log entry reached, in ascending order.
	Also []int `msgpack:"o,omitempty"`
	// Start and End bound the budget's period. End is Forever if the budget never resets.
	Start int64 `msgpack:"f"`
	End   int64 `msgpack:"e"`
	// ExhaustedAt is the time at which the usage will reach the limit if spending continues at the present pace.
	ExhaustedAt int64 `msgpack:"x,omitempty"`
	// HasBookings is true if Used includes costs other than calls: imported bills or manual ledger entries.
	HasBookings bool `msgpack:"b,omitempty"`
	// Unallocated is true if Limit and Used are those of the unallocated rest of the budget.
	Unallocated bool `msgpack:"r,omitempty"`
	// RepeatsFull is true if the threshold 100 and EventExhausted report the same stop, and this alert is the later of
	// the two. Only the listeners in the alert's own entry read the field.
	RepeatsFull bool `msgpack:"-"`
}
