package enforcer

import "errors"

// Errors of decisions. The HTTP server maps them to statuses: 503, 429, 404.
var (
	// ErrUnavailable: this node cannot know in time whether there is room, or it may not decide at
	// all (see Ready). The caller may retry on another node at once.
	ErrUnavailable = errors.New("this node cannot decide the call")
	// ErrOverloaded: this node has reached one of its bounds, on waiting checks, reservations or
	// the outbox.
	ErrOverloaded = errors.New("overloaded")
	// ErrAccountNotFound: the account does not exist.
	ErrAccountNotFound = errors.New("account not found")
)

// The codes of ReleaseReply and ExtendReply; empty is success.
const (
	CodeReservationUnknown = "reservation_unknown"
	CodeReservationExpired = "reservation_expired"
)

// RequestError rejects a request that can never be answered. Field names the part that is wrong.
type RequestError struct {
	Field   string
	Message string
}

func (e *RequestError) Error() string { return e.Field + ": " + e.Message }
