package api

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/cluster"
	"github.com/bursar-dev/bursar/fsm"
)

// The hazard: a caller whose response is lost repeats the request, and gets two keys, raises or refunds.
//
// A write with an idempotency key takes effect once. The IDs of its commands are derived from the request, and every
// replica remembers the latest IDs, so any node recognizes a repeat. The node that served the write also keeps the
// response, and sends it again. A response may have a secret, so it stays in that node's memory, and the other nodes
// answer a repeat with a 409.

// HeaderIdempotencyKey makes a repeat of the same request by the same caller harmless.
const HeaderIdempotencyKey = "Idempotency-Key"

const (
	// keptResponseTTL is how long a node keeps a response for a repeat.
	keptResponseTTL = 15 * time.Minute
	// maxKeptBytes bounds the responses that a node keeps. Further responses are not kept.
	maxKeptBytes = 32 << 20
	// keptOverheadBytes is what a kept response counts for beside its body.
	keptOverheadBytes = 512
)

// requestDigest identifies a request with its caller and its idempotency key.
type requestDigest [sha256.Size]byte

func digestOf(who Identity, r *http.Request, body []byte) requestDigest {
	person := ""
	if who.person != nil {
		person = who.person.ID
	}
	// Embedded views of different customers act under one ID, so the credential counts, too.
	caller := []string{who.actor.Type, who.actor.ID, person, r.Header.Get("Authorization")}
	request := []string{r.Header.Get(HeaderIdempotencyKey), r.Method, r.URL.RequestURI(), r.Header.Get(HeaderIfNoneMatch)}
	return sha256.Sum256(fmt.Appendf(nil, "%q %q %x", caller, request, sha256.Sum256(body)))
}

// commandID returns the ID of the request's nth command.
func (d requestDigest) commandID(n int64) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%x %d", d[:], n))
	return ulid.ULID(sum[:16]).String()
}

// keyedWrite is a write with an idempotency key. A nil *keyedWrite is any other request.
type keyedWrite struct {
	digest requestDigest
	// commands counts the IDs that the request has used, also in earlier attempts that were refused.
	commands atomic.Int64
	// hasProposed is false for a dry run, whose response is not kept.
	hasProposed atomic.Bool
	// response is that of a success. Other requests read it only after done is closed.
	response recorded
	done     chan struct{}
}

type keyedWriteKey struct{}

// keyedWrites has a node's keyed writes that are in progress, and those whose responses are kept.
type keyedWrites struct {
	mu        sync.Mutex
	byDigest  map[requestDigest]*keyedWrite
	keptBytes int
}

// claim registers a write. If a write with its digest is registered already, claim returns that write instead.
func (ws *keyedWrites) claim(write *keyedWrite) (earlier *keyedWrite) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	earlier = ws.byDigest[write.digest]
	if earlier != nil {
		return earlier
	}
	if ws.byDigest == nil {
		ws.byDigest = map[requestDigest]*keyedWrite{}
	}
	ws.byDigest[write.digest] = write
	return nil
}

// finish keeps the response of a write that has changed something, and wakes the repeats that wait for the write.
func (ws *keyedWrites) finish(write *keyedWrite) {
	if write == nil {
		return
	}
	ws.mu.Lock()
	defer ws.mu.Unlock()
	defer close(write.done)
	size := write.response.body.Len() + keptOverheadBytes
	hasChanged := write.response.status != 0 && write.hasProposed.Load()
	if !hasChanged || ws.keptBytes+size > maxKeptBytes {
		delete(ws.byDigest, write.digest)
		return
	}
	ws.keptBytes += size
	time.AfterFunc(keptResponseTTL, func() {
		ws.mu.Lock()
		defer ws.mu.Unlock()
		delete(ws.byDigest, write.digest)
		ws.keptBytes -= size
	})
}

// beginWrite looks at the idempotency key of a request that has passed the guard. It answers a repeat itself, and
// reports that. Otherwise it returns the handler's context, and the write to give to keyedWrites.finish.
func (a *API) beginWrite(
	ctx context.Context, rt *Route, w http.ResponseWriter, r *http.Request, body []byte,
) (_ context.Context, _ *keyedWrite, isAnswered bool) {
	if r.Header.Get(HeaderIdempotencyKey) == "" || !rt.Writes() || rt.Reach == OfNobody {
		return ctx, nil, false
	}
	write := &keyedWrite{digest: digestOf(Caller(ctx), r, body), done: make(chan struct{})}
	for earlier := a.keyed.claim(write); earlier != nil; earlier = a.keyed.claim(write) {
		select {
		case <-earlier.done:
		case <-ctx.Done():
		}
		// The earlier attempt may have ended without knowing the outcome of its command.
		if err := a.awaitOutcome(ctx); err != nil {
			a.Refuse(w, r.WithContext(ctx), err)
			return ctx, nil, true
		}
		if earlier.response.status != 0 {
			earlier.send(w)
			return ctx, nil, true
		}
	}
	if a.hasTakenEffect(write) {
		a.keyed.finish(write)
		a.Refuse(w, r.WithContext(ctx), Conflict("This request was already received and has taken effect, but its response is no longer available. Check the result before you send it again. If it created a key, rotate that key to get a secret."))
		return ctx, nil, true
	}
	// The write goes on when its connection breaks, so that the repeat finds a response.
	return context.WithValue(context.WithoutCancel(ctx), keyedWriteKey{}, write), write, false
}

// awaitOutcome is Barrier, but always fails for a caller who has gone.
func (a *API) awaitOutcome(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	return a.Barrier(ctx)
}

// hasTakenEffect reports whether the cluster has accepted a command of an earlier attempt. It skips the IDs of refused
// commands, so that a request that was refused is judged anew.
func (a *API) hasTakenEffect(write *keyedWrite) (wasAccepted bool) {
	a.machine.View(func(v *fsm.View) {
		for {
			outcome, isRemembered := v.OutcomeOf(write.digest.commandID(write.commands.Load()))
			if !isRemembered {
				return
			}
			if outcome.Err == nil {
				wasAccepted = true
				return
			}
			write.commands.Add(1)
		}
	})
	return wasAccepted
}

// withCommandID returns the context in which to propose a request's next command.
func (a *API) withCommandID(ctx context.Context) context.Context {
	write, isKeyed := ctx.Value(keyedWriteKey{}).(*keyedWrite)
	if !isKeyed || a.IsSandbox() {
		return ctx
	}
	write.hasProposed.Store(true)
	return cluster.WithCommandID(ctx, write.digest.commandID(write.commands.Add(1)-1))
}

// respond sends the response that produce writes. A keyed write records the response first.
func (write *keyedWrite) respond(w http.ResponseWriter, produce func(http.ResponseWriter)) {
	if write == nil {
		produce(w)
		return
	}
	response := &recorded{header: http.Header{}, status: http.StatusOK}
	produce(response)
	write.response = *response
	write.send(w)
}

// send sends the recorded response.
func (write *keyedWrite) send(w http.ResponseWriter) {
	for name := range write.response.header {
		w.Header().Set(name, write.response.header.Get(name))
	}
	w.WriteHeader(write.response.status)
	_, _ = w.Write(write.response.body.Bytes()) // a caller who has gone will repeat the request
}
