package enforcer

import (
	"fmt"

	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// MaxIngestEvents bounds the events of one Ingest.
const MaxIngestEvents = 1_000

// The codes of rejected events. A rejected event is not recorded, and would be rejected again if it
// were sent unchanged.
const (
	RejectID          = "invalid_id"           // id: a string of 1 to 128 bytes
	RejectAccount     = "invalid_account"      // account: the same, required
	RejectEntities    = "invalid_entities"     // entities: 1 to 16 ids, required
	RejectUsage       = "invalid_usage"        // usage: an object of at most 32 capabilities
	RejectAmount      = "invalid_amount"       // an amount: an integer from 0 to 10^18
	RejectTime        = "invalid_time"         // at: RFC 3339, not too far off
	RejectModel       = "invalid_model"        // model: a string of at most 256 bytes
	RejectTier        = "invalid_service_tier" // service_tier: standard, batch, flex, priority or ultrafast
	RejectBasis       = "invalid_basis"        // basis: told, counted or held
	RejectMember      = "invalid_member"       // member: the same
	RejectSubjects    = "invalid_subjects"     // subjects: at most 8 values by name
	RejectReservation = "invalid_reservation"  // reservation: no text of 1 to 128 bytes
	RejectMetadata    = "invalid_metadata"     // metadata: at most 32 pairs of strings, 4 KiB together
	RejectParts       = "invalid_parts"        // parts: at most 32, each with a model and usage
	RejectBilling     = "invalid_billing"      // conditions, served_model, cost_stated, uncertain, provider_usage or already_charged
	RejectRawUsage    = "usage_unknown"        // raw_usage: a usage object of a known form
	RejectKeyUnknown  = "key_unknown"          // key: no such key
	RejectNoAccount   = "account_unknown"      // the account does not exist
	RejectCapability  = "capability_unknown"   // a capability that was never defined
	RejectConflict    = "id_conflict"          // the id was used before with another body
)

// RejectCodes are all of them.
var RejectCodes = []string{RejectID, RejectAccount, RejectEntities, RejectUsage, RejectAmount, RejectTime, RejectModel, RejectTier, RejectBasis, RejectMember,
	RejectSubjects, RejectReservation, RejectMetadata, RejectParts, RejectBilling, RejectRawUsage, RejectKeyUnknown, RejectNoAccount, RejectCapability, RejectConflict}

// IngestItem is one event of an ingest and what becomes of it. It is parsed, recorded and
// answered in place.
type IngestItem struct {
	Event   *schema.Event
	SentID  string // the id as the answer shows it, cut off if it is too long
	Code    string // why it is rejected
	Detail  string
	Outcome schema.EventOutcome // Settled also stands for accepted; 0: not known yet
	Quorum  bool
	Foreign string // a name that is not charged; see check_customer.go

	Keyed  bool     // the event came with an API key
	Digest [32]byte // of the key's secret
	Timed  bool     // the sender gave a time

	// Sent is set if the node has worked out the event's amounts from a usage object or an earlier report.
	Sent *SentUsage

	early      bool // the replica that resolved it may lack some of its budgets; see ingest_early.go
	handedOver bool // a removed node has resolved and drawn it; see outbox_handover.go
	busy       bool // see EventResult.Busy
}

// SentUsage has the fields of an event as they were before the node worked out its amounts.
type SentUsage struct {
	Model   string
	Tier    price.Tier
	Usage   []schema.Quantity
	Billing *schema.Billing
}

// Hash returns the CanonicalHash of the event as it was sent.
func (it *IngestItem) Hash() [32]byte {
	if it.Sent == nil {
		return CanonicalHash(it.Event, it.Timed)
	}
	sent := *it.Event
	sent.Model = it.Sent.Model
	sent.Tier = it.Sent.Tier
	sent.Usage = it.Sent.Usage
	sent.Billing = it.Sent.Billing
	return CanonicalHash(&sent, it.Timed)
}

// Reject says why the event is not recorded. The first reason stands.
func (it *IngestItem) Reject(code, format string, args ...any) {
	if it.Code == "" {
		it.Code, it.Detail = code, fmt.Sprintf(format, args...)
	}
}
