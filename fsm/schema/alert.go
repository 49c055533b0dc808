package schema

// Alert is one alert of an account.
type Alert struct {
	Seq     uint64 `msgpack:"n"` // counts the account's alerts
	Event   string `msgpack:"e"`
	At      int64  `msgpack:"t"`
	Account string `msgpack:"a"`
	Entity  string `msgpack:"i"` // where it happened; the root entity if it concerns the whole account

	Budget *BudgetAlert `msgpack:"b,omitempty"` // with events of a budget

	Target  string `msgpack:"o,omitempty"` // id of the key, the request, the member and so on
	Details []byte `msgpack:"d,omitempty"` // a JSON object in the form of the API, without secrets

	Pseudonyms bool `msgpack:"p,omitempty"` // it has them in the place of names; see Names.Alert
}

// IsCustomersSpike reports whether an alert tells a vendor what one of its customers has cost today.
func (a *Alert) IsCustomersSpike() bool {
	return a.Event == EventSpike && a.Target == a.Entity && a.Entity != a.Account
}

// An alert says that something happened that people may want to hear of. It is decided in the entry
// that makes it happen, so there is one on every replica, whatever is retried, restarted or elected.
// Package fsm/notice says who is told.

// The events of alerts. Modules add alerts with Txn.Alert.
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

	EventWeeklySummary = "summary.weekly"
	EventCacheFailing  = "cache.failing"

	EventCertificateExpiring = "certificate.expiring"
	EventTokenExpiring       = "token.expiring"
	EventKeyExpiring         = "key.expiring"

	EventCapacityLow  = "capacity.low"
	EventCapacityFull = "capacity.full"

	EventNodeLost = "node.lost"

	EventPeriodClosed = "credit.period_closed"
)

// BudgetAlert is what an alert says of a budget, as the entry left it.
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
	Threshold   int         `msgpack:"t,omitempty"` // percent; the highest that was reached
	Also        []int       `msgpack:"o,omitempty"` // lower ones that were reached in the same entry, ascending
	Start       int64       `msgpack:"f"`
	End         int64       `msgpack:"e"`           // Forever: never
	ExhaustedAt int64       `msgpack:"x,omitempty"` // when the limit is reached at the present pace
	HasBookings bool        `msgpack:"b,omitempty"` // see Budget.Booked
}
