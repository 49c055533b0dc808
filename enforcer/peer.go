package enforcer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/enforcer/rate"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/unpack"
)

// Peers is how the enforcer reaches the rest of the cluster. All methods are safe for concurrent
// use. Their errors are ErrNoLeader, ErrUnreachable or ErrUnknownOutcome (wrapped), or the
// context's.
type Peers interface {
	// Reconcile hands a part to the leader, which commits it and answers with the grants for
	// part.Asks and part.Holds, in order. Many calls may run at once. ErrNoLeader: the part was not committed.
	// ErrUnknownOutcome: it may be in the log. An empty part is a heartbeat and is not logged.
	Reconcile(ctx context.Context, part *schema.Part) (*ReconcileReply, error)

	// Call sends a request to the enforcer of another node and decodes its answer into reply.
	// Requests and replies are the structs in this file.
	Call(ctx context.Context, node lease.NodeNum, method Method, req, reply any) error

	// Rates hands a report on rate limits to the leader, which answers it from memory.
	Rates(ctx context.Context, r *rate.Report) (*rate.Answer, error)

	// Committed returns a log index that covers everything committed anywhere before the call. The
	// errors are those of Reconcile.
	Committed(ctx context.Context) (index uint64, err error)

	// HeardLeader returns when the latest reconcile was sent that a leader has answered.
	HeardLeader() time.Time

	// RoundTrip returns the measured round trip to the farthest node, or 0 if none is known.
	RoundTrip() time.Duration

	// CommitTime returns how long the leader takes to commit an entry, if that is unusually long, and otherwise 0.
	CommitTime() time.Duration
}

// MaxRoundTrip is the greatest distance between two nodes that is supported. Beyond it, the entries that the
// end of a budget takes may not fit into DefaultWait.
const MaxRoundTrip = 120 * time.Millisecond

// exchangeTrips is how many round trips an exchange with the leader may take: to the leader and back, behind
// the entries that are under way, to a majority, and until the replica hears of it.
const exchangeTrips = 4

// afar returns the time to allow for an exchange that is allowed d among nodes that are next to each other.
// No distance may make an exchange time out that would have succeeded.
func afar(p Peers, d time.Duration) time.Duration { return d + exchangeTrips*p.RoundTrip() }

// exchangeCommits is how many commits an entry may take: its own, and those that are under way before it.
const exchangeCommits = 3

// forEntry is afar for an exchange that makes an entry. Repeating it before a slow disk can have answered would only
// give that disk more to do.
func forEntry(p Peers, d time.Duration) time.Duration {
	return afar(p, d) + exchangeCommits*p.CommitTime()
}

// Errors of Peers.
var (
	ErrNoLeader       = errors.New("the cluster has no leader this node can reach")
	ErrUnreachable    = errors.New("the node cannot be reached")
	ErrUnknownOutcome = errors.New("the outcome is unknown")
)

// ReconcileReply is the leader's answer to a part.
type ReconcileReply struct {
	Index  uint64        `msgpack:"i"` // log index at which the part was applied; 0: a heartbeat
	Grants []fsm.Grant   `msgpack:"g,omitempty"`
	Leader lease.NodeNum `msgpack:"l"`
	// Commit covers everything that was committed anywhere until Age before the request was sent.
	// Age is how long ago the leader was last proven to lead.
	Commit uint64        `msgpack:"c"`
	Age    time.Duration `msgpack:"a,omitempty"`
}

// Method identifies a request between enforcers. The numbers are part of the peer protocol.
type Method uint8

// The methods, with request, reply, and the node that is asked. Earlier releases used the numbers
// that are missing.
const (
	MethodExtend    Method = 3  // ExtendRequest → ExtendReply, to the reservation's origin
	MethodRelease   Method = 4  // ReleaseRequest → ReleaseReply, to the reservation's origin
	MethodIngest    Method = 5  // IngestRequest → IngestReply, to the origin of the events' reservations
	MethodHolds     Method = 6  // HoldsRequest → HoldsReply, to anyone
	MethodRejected  Method = 12 // RejectedRequest → RejectedReply, to anyone
	MethodKeepRates Method = 13 // KeepRatesRequest → Empty, to anyone, by the leader's node
	MethodRefusals  Method = 14 // RefusalsRequest → RefusalsReply, to anyone
	MethodProviders Method = 16 // ProvidersRequest → ProvidersReply, to anyone

	MethodReleaseCheck Method = 20 // ReleaseCheckRequest → ReleaseCheckReply, to anyone
	MethodOutbox       Method = 21 // OutboxRequest → Empty, to anyone, by a node that was removed
	MethodJournal      Method = 22 // likewise, for the calls of its gateway; cmd/bursar/node answers it
)

// Empty is a reply without content.
type Empty struct{}

// KeepRatesRequest has a node keep copies of the leader's buckets for its successor.
type KeepRatesRequest struct {
	Copies []rate.Copy `msgpack:"c"`
}

// ExtendRequest and ReleaseRequest forward a caller's request to the reservation's origin.
type ExtendRequest struct {
	Reservation string            `msgpack:"r"`
	Account     string            `msgpack:"a"` // the account that the caller's token covers; empty: all
	TTLMS       int64             `msgpack:"t"`
	Add         []schema.Quantity `msgpack:"q,omitempty"` // the amounts by which the hold is to grow
	Step        uint32            `msgpack:"s,omitempty"` // the caller's number for this growth; 0: none
	As          *CallPart         `msgpack:"p,omitempty"` // by which the hold is priced from now on; without usage
	Parts       []CallPart        `msgpack:"m,omitempty"` // that replace the call's
	Remove      []schema.Quantity `msgpack:"v,omitempty"` // the amounts by which the hold is to shrink
	Begun       bool              `msgpack:"b,omitempty"` // the reservation stands no longer
	Wait        int64             `msgpack:"w,omitempty"` // as in Call; an older origin ignores it
	Estimate    string            `msgpack:"e,omitempty"` // that replaces the call's when it grows

	ReadsOnlyCustomers bool `msgpack:"c,omitempty"` // as in Call

	forwarded bool // it has come through another node
}

// ExtendReply answers ExtendRequest. Code is empty, reservation_unknown or reservation_expired.
type ExtendReply struct {
	Code      string      `msgpack:"c,omitempty"`
	ExpiresAt int64       `msgpack:"x"`
	Remaining []Remaining `msgpack:"l,omitempty"` // of the budgets, after a growth
	Headroom  int64       `msgpack:"h,omitempty"` // after a growth
	Ample     bool        `msgpack:"p,omitempty"` // after a request for time alone; see stillAmple
	Refusal   *Decision   `msgpack:"r,omitempty"` // why the hold may not grow
	Field     string      `msgpack:"f,omitempty"` // of Add, that is wrong
	Message   string      `msgpack:"m,omitempty"`
}

// ReleaseRequest forwards a release; see ExtendRequest.
type ReleaseRequest struct {
	Reservation string `msgpack:"r"`
	Account     string `msgpack:"a"`
}

// ReleaseReply answers ReleaseRequest with the amounts that were freed, by capability.
type ReleaseReply struct {
	Code     string            `msgpack:"c,omitempty"`
	Released []schema.Quantity `msgpack:"r,omitempty"`
	// Pending says that the leader lacks the reservation's permits, so the caller has to ask again. It is no error,
	// because a node that forwards a release takes any error for a silent origin.
	Pending bool `msgpack:"p,omitempty"`
}

// IngestRequest forwards events to the node that made their reservations. They are validated and
// resolved, except for how their charges are drawn.
type IngestRequest struct {
	Events []schema.Event `msgpack:"e"`
	Quorum bool           `msgpack:"q"` // wait until they are applied
}

// IngestReply has the outcome of each event, in order.
type IngestReply struct {
	Results []EventResult `msgpack:"r"`
}

// EventResult is the outcome of one event on a node.
type EventResult struct {
	Outcome schema.EventOutcome `msgpack:"o"`           // Settled also stands for accepted
	Quorum  bool                `msgpack:"q"`           // it is on the disks of a majority
	Busy    bool                `msgpack:"b,omitempty"` // the node has no room for it, and no other node knows its reservation
}

// HoldsRequest asks what a node has set aside of budgets. The node answers once it has applied the
// log up to Index.
type HoldsRequest struct {
	Index   uint64            `msgpack:"i,omitempty"`
	Budgets []lease.BudgetKey `msgpack:"b"` // at most maxHoldsBudgets
}

// HoldsReply answers with pending + held amounts, in the order asked.
type HoldsReply struct {
	Reserved []int64 `msgpack:"r"`
}

// Handle answers a request of another node's enforcer. It returns an error if the request cannot be
// decoded or the method is not known.
func (e *Enforcer) Handle(ctx context.Context, _ lease.NodeNum, method Method, body []byte) ([]byte, error) {
	switch method {
	case MethodExtend:
		return answer(body, func(req *ExtendRequest) (*ExtendReply, error) {
			id, ok := hold.ParseID([]byte(req.Reservation))
			if !ok || id.Node != e.c.Node {
				return &ExtendReply{Code: CodeReservationUnknown}, nil
			}
			req.forwarded = true
			reply, err := e.extendHere(ctx, id, req)
			return &reply, err
		})
	case MethodRelease:
		return answer(body, func(req *ReleaseRequest) (*ReleaseReply, error) {
			id, ok := hold.ParseID([]byte(req.Reservation))
			if !ok || id.Node != e.c.Node {
				return &ReleaseReply{Code: CodeReservationUnknown}, nil
			}
			reply, err := e.releaseHere(ctx, id, req.Account)
			return &reply, err
		})
	case MethodReleaseCheck:
		return answer(body, func(req *ReleaseCheckRequest) (*ReleaseCheckReply, error) {
			return new(e.releaseCheckHere(ctx, req)), nil
		})
	case MethodIngest:
		return answer(body, func(req *IngestRequest) (*IngestReply, error) { return e.handleIngest(ctx, req) })
	case MethodOutbox:
		return answer(body, func(req *OutboxRequest) (*Empty, error) { return &Empty{}, e.takeOverOutbox(ctx, req) })
	case MethodHolds:
		return answer(body, func(req *HoldsRequest) (*HoldsReply, error) { return e.handleHolds(ctx, req) })
	case MethodRejected:
		return answer(body, func(req *RejectedRequest) (*RejectedReply, error) { return e.handleRejected(req) })
	case MethodKeepRates:
		return answer(body, func(req *KeepRatesRequest) (*Empty, error) {
			if !e.rates.node.Keep(e.rates.at(time.Now()), req.Copies) {
				return nil, errors.New("this node has not told the leader all it knows of rate limits")
			}
			return &Empty{}, nil
		})
	case MethodProviders:
		return answer(body, e.handleProviders)
	case MethodRefusals:
		return answer(body, func(req *RefusalsRequest) (*RefusalsReply, error) { return e.handleRefusals(ctx, req) })
	}
	return nil, fmt.Errorf("method %d is not known", method)
}

// answer decodes a request, handles it and encodes the reply.
func answer[Req, Reply any](body []byte, handle func(*Req) (*Reply, error)) ([]byte, error) {
	req := new(Req)
	if err := unpack.Msgpack(body, req); err != nil {
		return nil, fmt.Errorf("a request of another node cannot be read: %w", err)
	}
	reply, err := handle(req)
	if err != nil {
		return nil, err
	}
	return msgpack.Marshal(reply)
}
