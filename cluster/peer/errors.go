package peer

import (
	"context"
	"errors"
	"fmt"

	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Errors of a node that answers, for its own callers and for other nodes.
var (
	ErrNotLeader = errors.New("this node is not the leader")
	ErrStopped   = errors.New("the node is stopped")
)

// Errors between nodes.
var (
	ErrUnknownNode = errors.New("the caller is not a node of this cluster")
	ErrOverloaded  = errors.New("too many requests in flight")
	ErrRefused     = errors.New("refused") // final: another attempt gets the same answer
	ErrRejoin      = errors.New("another process of this name was heard last: join again")
	ErrRemoved     = errors.New("this node was removed from the cluster")
)

// wireCode identifies an error between nodes. The numbers are part of the peer protocol.
type wireCode uint8

const (
	codeInternal wireCode = iota + 1
	codeRejected          // the state machine has rejected it, and Rejection says why
	codeNotLeader
	codeUnknownOutcome
	codeUnknownNode
	codeOverloaded
	codeStopped
	codeRefused
	codeRejoin
	codeRemoved
	codeNoLeader
	codeTimeout
	codeLeaseUnreachable
	codeStale
)

// sentinels has an error for each code. If several match, the first one counts.
var sentinels = []struct {
	code wireCode
	err  error
}{
	{codeUnknownOutcome, enforcer.ErrUnknownOutcome},
	{codeNotLeader, ErrNotLeader},
	{codeUnknownNode, ErrUnknownNode},
	{codeOverloaded, ErrOverloaded},
	{codeStopped, ErrStopped},
	{codeRefused, ErrRefused},
	{codeRejoin, ErrRejoin},
	{codeRemoved, ErrRemoved},
	{codeUnknownOutcome, context.DeadlineExceeded},
	{codeUnknownOutcome, context.Canceled},
	{codeNoLeader, enforcer.ReasonNoLeader},
	{codeTimeout, enforcer.ReasonTimeout},
	{codeLeaseUnreachable, enforcer.ReasonLeaseUnreachable},
	{codeStale, enforcer.ReasonStale},
}

// wireError is an error on its way to the caller.
type wireError struct {
	Code      wireCode      `msgpack:"c"`
	Message   string        `msgpack:"m"`
	Rejection *schema.Error `msgpack:"r,omitempty"`
}

func toWire(err error) *wireError {
	if rejection, ok := errors.AsType[*schema.Error](err); ok {
		return &wireError{Code: codeRejected, Message: rejection.Message, Rejection: rejection}
	}
	for _, s := range sentinels {
		if errors.Is(err, s.err) {
			return &wireError{Code: s.code, Message: err.Error()}
		}
	}
	return &wireError{Code: codeInternal, Message: err.Error()}
}

// fromWire reverses toWire, as far as errors.Is and errors.As can tell.
func (w *wireError) fromWire(peer string) error {
	if w.Code == codeRejected && w.Rejection != nil {
		return w.Rejection
	}
	for _, s := range sentinels {
		if s.code == w.Code {
			return &remoteError{peer: peer, message: w.Message, is: s.err}
		}
	}
	return &remoteError{peer: peer, message: w.Message}
}

// remoteError is an error in another node's answer.
type remoteError struct {
	peer    string
	message string
	is      error // a sentinel, or nil
}

func (e *remoteError) Error() string { return fmt.Sprintf("node %s: %s", e.peer, e.message) }
func (e *remoteError) Unwrap() error { return e.is }

// SaidByPeer reports whether err is an answer of another node that matches a sentinel, and not an
// error of this side.
func SaidByPeer(err, sentinel error) bool {
	var e *remoteError
	return errors.As(err, &e) && errors.Is(e, sentinel)
}

// NotDone reports whether err proves that a request had no effect. An unknown outcome proves
// nothing, whatever has caused it: a leader that committed and then lost its term returns
// ErrNotLeader, too.
func NotDone(err error) bool {
	if errors.Is(err, enforcer.ErrUnknownOutcome) {
		return false
	}
	for _, e := range []error{ErrNotLeader, ErrUnknownNode, ErrOverloaded, ErrStopped, ErrRejoin, enforcer.ErrUnreachable, enforcer.ErrNoLeader} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}
