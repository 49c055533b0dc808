package enforcer

import (
	"context"
	"errors"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/enforcer/rate"
	"github.com/bursar-dev/bursar/fsm"
)

// Peers is how the enforcer reaches the rest of the cluster. All methods are safe for concurrent
// use. Their errors are ErrNoLeader, ErrUnreachable or ErrUnknownOutcome (wrapped), or the
// context's.
type Peers interface {
	// Reconcile hands a part to the leader, which commits it and answers with the grants for
	// part.Asks, in order. Many calls may run at once. ErrNoLeader: the part was not committed.
	// ErrUnknownOutcome: it may be in the log. An empty part is a heartbeat and is not logged.
	Reconcile(ctx context.Context, part *fsm.Part) (*ReconcileReply, error)

	// Call sends a request to the enforcer of another node and decodes its answer into reply.
	// Requests and replies are the structs in this file.
	Call(ctx context.Context, node fsm.NodeNum, method Method, req, reply any) error

	// Rates hands a report on rate limits to the leader, which answers it from memory.
	Rates(ctx context.Context, r *rate.Report) (*rate.Answer, error)

	// Committed returns a log index that covers everything committed anywhere before the call. The
	// errors are those of Reconcile.
	Committed(ctx context.Context) (index uint64, err error)

	// HeardLeader returns when the latest reconcile was sent that a leader has answered.
	HeardLeader() time.Time
}

// Errors of Peers.
var (
	ErrNoLeader       = errors.New("the cluster has no leader this node can reach")
	ErrUnreachable    = errors.New("the node cannot be reached")
	ErrUnknownOutcome = errors.New("the outcome is unknown")
)

// ReconcileReply is the leader's answer to a part.
type ReconcileReply struct {
	Index  uint64      `msgpack:"i"` // log index at which the part was applied; 0: a heartbeat
	Grants []fsm.Grant `msgpack:"g,omitempty"`
	Leader fsm.NodeNum `msgpack:"l"`
	// Commit covers everything that was committed anywhere until Age before the request was sent.
	// Age is how long ago the leader was last proven to lead.
	Commit uint64        `msgpack:"c"`
	Age    time.Duration `msgpack:"a,omitempty"`
}

// Method identifies a request between enforcers. The numbers are part of the peer protocol.
type Method uint8

// The methods, with request, reply, and the node that is asked.
const (
	MethodDraw      Method = iota + 1 // DrawRequest → DrawReply, to the holder
	MethodCancel                      // CancelRequest → Empty, to the holder; repeated until answered
	MethodExtend                      // ExtendRequest → ExtendReply, to the reservation's origin
	MethodRelease                     // ReleaseRequest → ReleaseReply, to the reservation's origin
	MethodIngest                      // IngestRequest → IngestReply, to the origin of the events' reservations
	MethodHolds                       // HoldsRequest → HoldsReply, to anyone
	MethodSyncDraws                   // SyncDrawsRequest → Empty, to anyone, by a node that has restarted
	MethodKeepDraw                    // KeepDrawRequest → KeepDrawReply, to the holder, before an extension is answered
	MethodLive                        // LiveRequest → LiveReply, to the origin of draws held for long
	MethodFirm                        // FirmRequest → Empty, to the holder; repeated until answered
	MethodDrawsOn                     // DrawsOnRequest → DrawsOnReply, to anyone, by a node whose machine has crashed
	MethodRejected                    // RejectedRequest → RejectedReply, to anyone
	MethodKeepRates                   // KeepRatesRequest → Empty, to anyone, by the leader's node
	MethodRefusals                    // RefusalsRequest → RefusalsReply, to anyone
	MethodLower                       // LowerRequest → Empty, to the holder; repeated until answered
	MethodProviders                   // ProvidersRequest → ProvidersReply, to anyone
)

// Empty is a reply without content.
type Empty struct{}

// KeepRatesRequest has a node keep copies of the leader's buckets for its successor.
type KeepRatesRequest struct {
	Copies []rate.Copy `msgpack:"c"`
}

// DrawRequest asks a holder to set the holds aside for a reservation of Origin, all or none. A
// repeated request (same Reservation) gets the same answer. Without a Reservation it only asks
// whether the holds would fit, and nothing is set aside: for a call that will reserve them if it has
// a TTLMS, else for one that will not.
//
// A request with an Order raises the draw of a reservation that is live already. Holds are then all
// that the reservation is to have on the holder; see raise.go.
type DrawRequest struct {
	Reservation string      `msgpack:"r"`
	Origin      fsm.NodeNum `msgpack:"o"`
	Boot        uint64      `msgpack:"e"` // the origin's boot
	Holds       []hold.Hold `msgpack:"h"`
	WaitMS      int64       `msgpack:"w"` // how long the holder may queue it
	// Undecided says that the origin has more holders to ask, and cancels this draw if one of them
	// refuses. Until a FirmRequest comes, or undecidedLife has passed, no call is refused because
	// of this draw.
	Undecided bool   `msgpack:"u,omitempty"`
	TTLMS     int64  `msgpack:"t,omitempty"` // how long the reservation may live, counted from the sending; 0: there will be none
	Order     uint64 `msgpack:"n,omitempty"`
	Index     uint64 `msgpack:"i,omitempty"` // the holder answers once it has applied this; see defaults.go
}

// FirmRequest says that an undecided draw is to stay, because all other holders have said yes.
type FirmRequest struct {
	Reservation string `msgpack:"r"`
	Order       uint64 `msgpack:"n,omitempty"` // of the draw
}

// DrawStatus is a holder's answer.
type DrawStatus uint8

// The answers to a draw.
const (
	DrawOK          DrawStatus = iota + 1 // set aside and journaled
	DrawRefused                           // proven: there is no room; Budget, Used and Room say where
	DrawNotHolder                         // this node is not the holder any more: apply the log and try again
	DrawUnavailable                       // this node cannot tell
	DrawShort                             // no room yet, and more may come
)

// DrawReply answers a draw.
type DrawReply struct {
	Status DrawStatus    `msgpack:"s"`
	Budget fsm.BudgetKey `msgpack:"b,omitempty"` // the budget that refused
	Used   int64         `msgpack:"u,omitempty"`
	Room   int64         `msgpack:"m,omitempty"` // what could be spent there at the refusal: the free pool and the holder's own room
}

// CancelRequest frees a draw. If the draw has not arrived yet, it is refused when it does.
type CancelRequest struct {
	Reservation string      `msgpack:"r"`
	Origin      fsm.NodeNum `msgpack:"o"`
	Boot        uint64      `msgpack:"e"`
}

// LowerRequest takes back the request to raise a draw that has this order. The draw is to have Holds
// again, as before.
type LowerRequest struct {
	Reservation string      `msgpack:"r"`
	Order       uint64      `msgpack:"n"`
	Holds       []hold.Hold `msgpack:"h"`
}

// ExtendRequest and ReleaseRequest forward a caller's request to the reservation's origin.
type ExtendRequest struct {
	Reservation string         `msgpack:"r"`
	Account     string         `msgpack:"a"` // the account that the caller's token covers; empty: all
	TTLMS       int64          `msgpack:"t"`
	Add         []fsm.Quantity `msgpack:"q,omitempty"` // the amounts by which the hold is to grow
	Step        uint32         `msgpack:"s,omitempty"` // the caller's number for this growth; 0: none
	As          *CallPart      `msgpack:"p,omitempty"` // by which the hold is priced from now on; without usage
}

// ExtendReply answers ExtendRequest. Code is empty, reservation_unknown or reservation_expired.
type ExtendReply struct {
	Code      string    `msgpack:"c,omitempty"`
	ExpiresAt int64     `msgpack:"x"`
	Refusal   *Decision `msgpack:"r,omitempty"` // why the hold may not grow
	Field     string    `msgpack:"f,omitempty"` // of Add, that is wrong
	Message   string    `msgpack:"m,omitempty"`
}

// ReleaseRequest forwards a release; see ExtendRequest.
type ReleaseRequest struct {
	Reservation string `msgpack:"r"`
	Account     string `msgpack:"a"`
}

// ReleaseReply answers ReleaseRequest with the amounts that were freed, by capability.
type ReleaseReply struct {
	Code     string         `msgpack:"c,omitempty"`
	Released []fsm.Quantity `msgpack:"r,omitempty"`
}

// IngestRequest forwards events to the node that made their reservations. They are validated and
// resolved, except for how their charges are drawn.
type IngestRequest struct {
	Events []fsm.Event `msgpack:"e"`
	Quorum bool        `msgpack:"q"` // wait until they are applied
}

// IngestReply has the outcome of each event, in order.
type IngestReply struct {
	Results []EventResult `msgpack:"r"`
}

// EventResult is the outcome of one event on a node.
type EventResult struct {
	Outcome fsm.EventOutcome `msgpack:"o"` // Settled also stands for accepted
	Quorum  bool             `msgpack:"q"` // it is on the disks of a majority
}

// HoldsRequest asks what a node has set aside of budgets. The node answers once it has applied the
// log up to Index.
type HoldsRequest struct {
	Index   uint64          `msgpack:"i,omitempty"`
	Budgets []fsm.BudgetKey `msgpack:"b"` // at most maxHoldsBudgets
}

// HoldsReply answers with pending + held amounts, in the order asked.
type HoldsReply struct {
	Reserved []int64 `msgpack:"r"`
}

// SyncDrawsRequest lists the draws of Origin's boots before Boot that a reservation still needs.
// The receiver frees all others, once it has applied Index: they were settled up to there, or
// cancelled.
type SyncDrawsRequest struct {
	Origin fsm.NodeNum `msgpack:"o"`
	Boot   uint64      `msgpack:"e"`
	Keep   []string    `msgpack:"k"`
	Index  uint64      `msgpack:"i"`
}

// KeepDrawRequest says that a reservation with a draw is extended. The holder journals the draw
// again, so that it waits for it even after a crash of its machine.
type KeepDrawRequest struct {
	Reservation string `msgpack:"r"`
	TTLMS       int64  `msgpack:"t"` // how long the reservation may live, counted from the sending
}

// KeepDrawReply answers KeepDrawRequest. Held is false if the holder does not know the draw.
type KeepDrawReply struct {
	Held bool `msgpack:"h"`
}

// LiveRequest asks the origin of reservations which of them still hold something.
type LiveRequest struct {
	Reservations []string `msgpack:"r"` // at most maxLiveAsked
}

// LiveReply answers LiveRequest, in the same order. A reservation that is not live has ended in an
// entry up to Index, or by a cancel.
type LiveReply struct {
	Live  []bool `msgpack:"l"`
	Index uint64 `msgpack:"i"`
}

// DrawsOnRequest asks a node what it still has drawn on the asking node. It asks page by page: one
// shard of the node's reservations after the other, each from After on.
type DrawsOnRequest struct {
	Index uint64 `msgpack:"i"` // has the asking node's present boot; the answer waits until the node has applied it
	Shard int    `msgpack:"s"`
	After string `msgpack:"a"` // a reservation; empty: from the start of the shard
}

// DrawsOnReply answers DrawsOnRequest. A draw that no page lists has ended in an entry up to Index,
// or by a cancel.
type DrawsOnReply struct {
	Draws []LiveDraw `msgpack:"d"` // ascending by reservation
	More  bool       `msgpack:"m"` // this shard has more, after the last one here
	Index uint64     `msgpack:"i"`
}

// LiveDraw is what a reservation, or an event that settles it, has drawn on the asking node.
type LiveDraw struct {
	Reservation string      `msgpack:"r"`
	Holds       []hold.Hold `msgpack:"h"`
	TTLMS       int64       `msgpack:"t"` // until the reservation expires; 0: an event is settling it
}
