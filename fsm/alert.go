package fsm

import (
	"path"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// AlertEvents has every event that an alert can have.
var AlertEvents = []string{
	schema.EventThreshold, schema.EventExhausted, schema.EventSoftExceeded, schema.EventPace, schema.EventRequestMade,
	schema.EventApproved, schema.EventDenied,
	schema.EventKeyCreated, schema.EventKeyRevoked, schema.EventKeyExposed, schema.EventMemberInvited,
	schema.EventMemberLocked, schema.EventStatement, schema.EventProvider,
	schema.EventBackupFailed, schema.EventReconciliationDiffers, schema.EventReconciliationFailed,
	schema.EventKeyOwnerLeft, schema.EventSpike, schema.EventTrustUnsafe,
	schema.EventCreditLow, schema.EventCreditExpired, schema.EventPriceMissing, schema.EventPriceChanged,
	schema.EventWeeklySummary, schema.EventCacheFailing,
	schema.EventCertificateExpiring, schema.EventTokenExpiring, schema.EventCapacityLow, schema.EventCapacityFull,
	schema.EventNodeLost, schema.EventNodeSilent, schema.EventNodeReturned, schema.EventPeriodClosed,
	schema.EventKeyExpiring, schema.EventAllocationsShort, schema.EventModelRetiring,
}

// MatchEvent reports whether an event is the named one, or one of a group, as budget.* and *.
func MatchEvent(pattern, event string) bool {
	ok, err := path.Match(pattern, event)
	return err == nil && ok
}

// ValidEventPattern reports whether a pattern is an event or a group of events.
func ValidEventPattern(pattern string) bool {
	group, starred := strings.CutSuffix(pattern, "*")
	return slices.ContainsFunc(AlertEvents, func(event string) bool {
		return pattern == event || starred && (group == "" || strings.HasSuffix(group, ".") && strings.HasPrefix(event, group))
	})
}

// MaxAlerts is how many alerts an account keeps. Older ones are deleted.
const MaxAlerts = 10_000

// AlertListener is a module that hears of each alert in the entry that has decided it.
type AlertListener interface {
	// Alerted may write. v is the state as the entry has changed it so far. a has names; see Txn.ConcealAlert.
	Alerted(t *Txn, v ModuleView, a *schema.Alert)
}

// alert stores an alert and tells the modules. It sets the number and the time.
func (t *txn) alert(a *schema.Alert) {
	tn := t.s.liveAccount(a.Account)
	if tn == nil || t.old(replay.NoAlerts) {
		return
	}
	if a.Entity == "" {
		a.Entity = a.Account
	}
	tn.alertSeq++
	a.Seq, a.At = tn.alertSeq, t.s.now
	t.put(schema.AlertKey(a.Account, a.Seq), t.concealAlert(a))
	if a.Seq > MaxAlerts {
		t.del(schema.AlertKey(a.Account, a.Seq-MaxAlerts))
	}
	for id := range maxModules {
		if l, ok := t.s.modules[id].(AlertListener); ok {
			l.Alerted(&Txn{t, id}, &View{s: t.s}, a)
		}
	}
}

// Alert adds an alert to its account, in the entry that the module is applying. Its fields are
// Event, Account, Entity, Target and details, an object in the form of the API without secrets, or
// nil.
func (x *Txn) Alert(a schema.Alert, details any) {
	a.Details = x.t.document(details)
	x.t.alert(&a)
}
