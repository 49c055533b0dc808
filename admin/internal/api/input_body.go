package api

import (
	"errors"
	"io"
	"net/http"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
	"github.com/bursar-dev/bursar/internal/modelcall/jsonbound"
)

// The hazard: a decoded body takes up to fifty times its size, and a node handles many at once. So a request waits for the
// memory of its bytes before they are read, and for that of its values before they are decoded. Small bodies never wait.

const (
	// A valid body has fewer values than its limit has bytes by this factor. Lists of ids are the densest: "a",.
	bytesPerValue = 4
	maxBodyValues = maxBodyBytes / bytesPerValue

	maxAnonymousBodyBytes = 60 << 10 // less than a lease has for free, so strangers cannot take the memory of others

	receivedMemoryBytes = 128 << 20
	decodedMemoryBytes  = 192 << 20
	largeLeaseBytes     = 16 << 20 // more than the usual bulk write takes
	memoryPatience      = 10 * time.Second
)

// bodyMemory is the memory for all bodies. Its pools are apart, so that requests that have been received cannot keep
// each other from being decoded.
type bodyMemory struct{ received, decoded bodies.Pool }

func newBodyMemory() *bodyMemory {
	return &bodyMemory{
		received: bodies.Pool{Bytes: receivedMemoryBytes, LargeBytes: largeLeaseBytes},
		decoded:  bodies.Pool{Bytes: decodedMemoryBytes, LargeBytes: largeLeaseBytes},
	}
}

// bodyLeases is the part of bodyMemory that one request has.
type bodyLeases struct {
	memory            *bodyMemory
	received, decoded *bodies.Lease // nil: there is no bound
}

// leasesOf begins the leases of w's request. One that a handler makes has none: the handler's own request is counted.
func leasesOf(w http.ResponseWriter, account string) bodyLeases {
	outer, isOuter := w.(*answerWriter)
	if !isOuter {
		return bodyLeases{}
	}
	l := &outer.leases
	l.received = l.memory.received.Lease(account, memoryPatience)
	l.decoded = l.memory.decoded.Lease(account, memoryPatience)
	return *l
}

func (l *bodyLeases) release() {
	l.received.Release()
	l.decoded.Release()
}

// ReadBody reads a JSON body of at most limit bytes into an account's share of memory, which it keeps until the request
// ends. It may be called once for a request. The error is a *Problem.
func ReadBody(w http.ResponseWriter, r *http.Request, account string, limit int64) ([]byte, error) {
	leases := leasesOf(w, account)
	body, err := receiveBody(w, r, leases.received, limit)
	if err != nil {
		return nil, err
	}
	if encoding := r.Header.Get("Content-Encoding"); encoding != "" && encoding != "identity" {
		return nil, InvalidField("Content-Encoding", "The Content-Encoding %q is not accepted. Send the body uncompressed.", encoding)
	}
	values := jsonbound.Values(body)
	if most := maxBodyValues * limit / maxBodyBytes; int64(values) > most {
		return nil, NewProblem(http.StatusRequestEntityTooLarge, codeTooLarge, "The request's body has %d values, and the limit is %d. Split it into smaller requests.", values, most)
	}
	decoded := min(jsonbound.DecodedBytes(body, values), leases.decoded.Largest()) // the largest run alone
	if leases.decoded.Resize(decoded) != nil {
		return nil, noMemory()
	}
	return body, nil
}

// receiveBody reads at most limit bytes within BodyTimeout. The server lifts the deadline at the end
// of the body, so a write that waits for the cluster is not cut off.
func receiveBody(w http.ResponseWriter, r *http.Request, memory *bodies.Lease, limit int64) ([]byte, error) {
	http.NewResponseController(w).SetReadDeadline(time.Now().Add(BodyTimeout)) // only recorders in tests do not support it
	body, err := memory.ReadAll(r.Body, r.ContentLength, limit)
	var refusal *Problem
	switch {
	case err == nil:
		return body, nil
	case errors.Is(err, bodies.ErrTooLarge):
		refusal = NewProblem(http.StatusRequestEntityTooLarge, codeTooLarge, "The request's body is too large. Send at most %d bytes.", limit)
	case errors.Is(err, bodies.ErrFull):
		refusal = noMemory()
	default:
		return nil, InvalidFields([]client.FieldError{{Field: "body", Message: "The request's body was not received completely. Send it again."}})
	}
	memory.Release()
	// If the connection ended now, a caller that is still sending would never see the reason.
	io.CopyN(io.Discard, r.Body, maxBodyDiscarded)
	return nil, refusal
}

func noMemory() *Problem {
	return NewProblem(http.StatusTooManyRequests, CodeOverloaded, "This node is busy with other large requests. Retry, or use another node.")
}
