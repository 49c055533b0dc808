package socket

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/enforcer/gateway/internal/running"
)

// MaxIdle is how long a socket stays open without a message from its client, while it has no call.
const MaxIdle = 10 * time.Minute

// Why an Activity ends its socket.
var (
	ErrIdle     = errors.New("the socket is idle")
	ErrDraining = errors.New("the gateway is stopping")
)

// Activity ends a socket that is idle or has drained. It is safe for concurrent use.
//
// Invariant: end is called at most once, and only while no call runs.
type Activity struct {
	end    func(why error)
	forget func() bool
	all    *running.Calls

	mu       sync.Mutex
	timer    *time.Timer
	last     time.Time
	calls    int
	busy     running.Call // stands for its calls among all
	draining bool
	ended    bool
}

// Watch begins to follow a socket. It drains once that context ends. end runs in a goroutine of its own.
func Watch(draining context.Context, all *running.Calls, end func(why error)) *Activity {
	a := &Activity{end: end, all: all, last: time.Now()}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.timer = time.AfterFunc(MaxIdle, func() { a.change(func() { a.timer.Reset(max(time.Second, MaxIdle-time.Since(a.last))) }) })
	a.forget = context.AfterFunc(draining, func() { a.change(func() { a.draining = true }) })
	return a
}

func (a *Activity) change(f func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.ended {
		return
	}
	switch f(); {
	case a.calls > 0:
	case a.draining:
		a.ended = true
		go a.end(ErrDraining)
	case time.Since(a.last) >= MaxIdle:
		a.ended = true
		go a.end(ErrIdle)
	}
}

// Received notes a message from the client.
func (a *Activity) Received() { a.change(func() { a.last = time.Now() }) }

// Draining reports whether the socket takes no more calls.
func (a *Activity) Draining() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.draining || a.ended
}

// Begin notes a call. End must follow.
func (a *Activity) Begin() {
	a.change(func() {
		if a.calls++; a.calls == 1 {
			a.busy = a.all.Begin()
		}
	})
}

// End notes the end of a call.
func (a *Activity) End() {
	a.change(func() {
		a.last = time.Now()
		if a.calls--; a.calls == 0 {
			a.rest()
		}
	})
}

// rest notes that no call runs. mu is held.
func (a *Activity) rest() {
	a.busy.End()
	a.busy = running.Call{}
}

// Stop ends the following.
func (a *Activity) Stop() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.ended = true
	a.rest()
	a.timer.Stop()
	a.forget()
}
