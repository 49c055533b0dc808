package client

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"
)

// Problem is an RFC 9457 error.
type Problem struct {
	Type    string           `json:"type"`
	Title   string           `json:"title"`
	Status  int              `json:"status"`
	Code    string           `json:"code"`
	Detail  string           `json:"detail" doc:"whole sentences for people, which may change in any release; programs match code, reason and errors[].field"`
	Errors  []FieldError     `json:"errors,omitempty"`
	Numbers map[string]int64 `json:"numbers,omitempty"`
	Missing string           `json:"missing,omitempty" doc:"of a 503: the flag that this node was started without, such as master-key-file; the request has changed nothing"`
	Reason  string           `json:"reason,omitempty" doc:"of some 503s: no_leader, unreachable, stale, stopping, timeout, lease_unreachable, segment_unavailable or drill; of some 404s: account_unknown, key_unknown or path_unknown; of a 403 for the kind of an access token: token_role; of a bill that needs its columns named: format_unknown; of a PDF whose font lacks a character: pdf_unprintable; of a sign-in that has ended or is not enough: signed_out, sso_required, password_required, second_factor_required or fresh_sign_in_required"`
	Segment string           `json:"segment,omitempty" doc:"with the reason segment_unavailable: the segment's name"`
	Columns []string         `json:"columns,omitempty" doc:"with the reason format_unknown: the names in the bill's header"`
}

// FieldError names one wrong field of a request.
type FieldError struct {
	Field   string `json:"field"`
	Message string `json:"message"`
}

// Sentinels for errors.Is. Each matches a *Problem with the same code, however deeply it is
// wrapped.
var (
	ErrInvalidRequest     = &Problem{Code: "invalid_request"}
	ErrUnauthorized       = &Problem{Code: "unauthorized"}
	ErrForbidden          = &Problem{Code: "forbidden"}
	ErrNotFound           = &Problem{Code: "not_found"}
	ErrConflict           = &Problem{Code: "conflict"}
	ErrAlreadyExists      = &Problem{Code: "already_exists"}
	ErrTooLarge           = &Problem{Code: "too_large"}
	ErrOverloaded         = &Problem{Code: "overloaded"}
	ErrReservationUnknown = &Problem{Code: "reservation_unknown"}
	ErrReservationExpired = &Problem{Code: "reservation_expired"}
)

// Sentinels for what the client itself finds out.
var (
	// ErrUnavailable: no node has answered in time. See UnavailableError.
	ErrUnavailable = errors.New("bursar is unavailable")
	// ErrOutcomeUnknown: the request may have taken effect although no answer came.
	ErrOutcomeUnknown = errors.New("the outcome is unknown")
	// ErrDenied: Bursar has refused the call. See DeniedError.
	ErrDenied = errors.New("denied")
	// ErrRejected: an event was refused, and would be refused again. See RejectedError.
	ErrRejected = errors.New("the event was rejected")
	// ErrQueued: no node has confirmed a Commit yet, and the client sends its event in the background.
	ErrQueued = errors.New("the usage is queued, and will be sent in the background")
	// ErrClosed: the client or recorder is closed.
	ErrClosed = errors.New("closed")
)

// Error returns what is wrong, field by field.
func (p *Problem) Error() string {
	var b strings.Builder
	b.WriteString(p.Code)
	summary := cmp.Or(p.Detail, p.Title)
	if len(p.Errors) > 0 && (p.Detail == "" || strings.Contains(p.Detail, p.Errors[0].Message)) {
		summary = "" // the fields say it all
	}
	separator := ": "
	if summary != "" {
		b.WriteString(separator + summary)
		separator = " "
	}
	for _, f := range p.Errors {
		b.WriteString(separator + f.Field + ": " + f.Message)
		separator = " "
	}
	return b.String()
}

// Is reports whether target is the sentinel of p's code.
func (p *Problem) Is(target error) bool {
	t, ok := target.(*Problem)
	return ok && t.Status == 0 && t.Code == p.Code
}

// UnavailableError means that no node has answered a call, for a reason that may pass. It matches
// ErrUnavailable. It also matches ErrOutcomeUnknown, if a node may have done what the call asked
// for.
type UnavailableError struct {
	Path    string // of the request
	Tries   int
	Unknown bool          // a try was sent, and its answer was lost
	After   time.Duration // when to come back, if Bursar has said so; 0: it has not
	Err     error         // of the last try; often a *Problem

	reachedCluster bool // a node with a leader has answered some try
}

func (e *UnavailableError) Error() string {
	unknown := ""
	if e.Unknown {
		unknown = ", the outcome is unknown"
	}
	return fmt.Sprintf("%s: no response after %d attempts%s: %v", e.Path, e.Tries, unknown, e.Err)
}

// Unwrap returns the error of the last try.
func (e *UnavailableError) Unwrap() error { return e.Err }

// Is matches ErrUnavailable and, where it applies, ErrOutcomeUnknown.
func (e *UnavailableError) Is(target error) bool {
	return target == ErrUnavailable || e.Unknown && target == ErrOutcomeUnknown
}

// DeniedError has the decision of a Reserve that was refused. It matches ErrDenied.
type DeniedError struct {
	Decision *CheckResponse
}

func (e *DeniedError) Error() string {
	return "denied: " + string(e.Decision.Code) + ": " + cmp.Or(e.Decision.Message, RefusalMessage(e.Decision))
}

// Is matches ErrDenied.
func (e *DeniedError) Is(target error) bool { return target == ErrDenied }

// RejectedError has the reason why an event was rejected. It matches ErrRejected.
type RejectedError struct {
	Rejection Rejection
	// Charged says that a reservation has charged its reserved amount in place of the event, or has queued that charge.
	Charged bool

	cause error // if the request was refused as a whole
}

func (e *RejectedError) Error() string {
	text := fmt.Sprintf("event %s was rejected: %s: %s", e.Rejection.ID, e.Rejection.Code, e.Rejection.Detail)
	if e.Charged {
		text += " The reserved amount was charged as an estimate."
	}
	return text
}

// Unwrap returns the *Problem with which a node has refused the event's whole request, or nil.
func (e *RejectedError) Unwrap() error { return e.cause }

// Is matches ErrRejected.
func (e *RejectedError) Is(target error) bool { return target == ErrRejected }
