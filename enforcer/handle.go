package enforcer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/internal/unpack"
)

// Handle answers a request of another node's enforcer. It returns an error if the request cannot be
// decoded or the method is not known.
func (e *Enforcer) Handle(ctx context.Context, from fsm.NodeNum, method Method, body []byte) ([]byte, error) {
	switch method {
	case MethodDraw:
		return answer(body, func(req *DrawRequest) (*DrawReply, error) {
			if req.Origin != from {
				return nil, fmt.Errorf("node %d draws for node %d", from, req.Origin)
			}
			return e.handleDraw(ctx, req), nil
		})
	case MethodCancel:
		return answer(body, func(req *CancelRequest) (*Empty, error) {
			if req.Origin != from {
				return nil, fmt.Errorf("node %d cancels for node %d", from, req.Origin)
			}
			e.handleCancel(req)
			return &Empty{}, nil
		})
	case MethodLower:
		return answer(body, func(req *LowerRequest) (*Empty, error) {
			id, ok := hold.ParseID([]byte(req.Reservation))
			if !ok || id.Node != from {
				return nil, fmt.Errorf("node %d lowers a draw that is not its own", from)
			}
			return &Empty{}, e.handleLower(id, req)
		})
	case MethodFirm:
		return answer(body, func(req *FirmRequest) (*Empty, error) {
			id, ok := hold.ParseID([]byte(req.Reservation))
			if !ok || id.Node != from {
				return nil, fmt.Errorf("node %d makes a draw firm that is not its own", from)
			}
			if d := e.draws.find(id); d != nil && req.Order >= d.order {
				e.firm(d)
			}
			return &Empty{}, nil
		})
	case MethodExtend:
		return answer(body, func(req *ExtendRequest) (*ExtendReply, error) {
			id, ok := hold.ParseID([]byte(req.Reservation))
			if !ok || id.Node != e.c.Node {
				return &ExtendReply{Code: CodeReservationUnknown}, nil
			}
			reply, err := e.extendHere(ctx, id, req)
			return &reply, err
		})
	case MethodRelease:
		return answer(body, func(req *ReleaseRequest) (*ReleaseReply, error) {
			id, ok := hold.ParseID([]byte(req.Reservation))
			if !ok || id.Node != e.c.Node {
				return &ReleaseReply{Code: CodeReservationUnknown}, nil
			}
			reply := e.releaseHere(ctx, id, req.Account)
			return &reply, nil
		})
	case MethodIngest:
		return answer(body, func(req *IngestRequest) (*IngestReply, error) { return e.handleIngest(ctx, req) })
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
		return answer(body, e.handleRefusals)
	case MethodSyncDraws:
		return answer(body, func(req *SyncDrawsRequest) (*Empty, error) {
			if req.Origin != from {
				return nil, fmt.Errorf("node %d syncs draws of node %d", from, req.Origin)
			}
			return &Empty{}, e.handleSyncDraws(ctx, req)
		})
	}
	return e.handleDrawLife(ctx, from, method, body)
}

// answer decodes a request, handles it and encodes the reply.
func answer[Req, Reply any](body []byte, handle func(*Req) (*Reply, error)) ([]byte, error) {
	req := new(Req)
	if err := unpack.Msgpack(body, req); err != nil {
		return nil, fmt.Errorf("decode %T: %w", req, err)
	}
	reply, err := handle(req)
	if err != nil {
		return nil, err
	}
	return msgpack.Marshal(reply)
}
