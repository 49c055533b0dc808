package client

import (
	"context"
	"time"
)

// growth is a request for more room that is under way.
type growth struct {
	add  int64
	done chan struct{}
	err  error // once done: nil if it was granted
}

// askAgain is how long a refusal counts: what others hold may be free then.
const askAgain = 100 * time.Millisecond

// makeRoom sees to it that the hold stays ahead of a stream that has made so many tokens, at so many a
// second. It returns at once as long as there is room, waits when there is next to none, and returns
// why the stream must end: a *DeniedError, or that Bursar cannot be asked. Only the stream's reader
// calls it.
func (g *Governed) makeRoom(made int64, rate float64) error {
	if g.event.Reservation == "" {
		return nil // no budget applies
	}
	for {
		add, inTime := g.hold.next(made, rate)
		if add == 0 {
			return nil
		}
		if g.growing == nil && (!inTime || g.mayAsk()) {
			g.growing = g.grow(add)
		}
		if g.growing == nil {
			return nil
		}
		if inTime {
			select {
			case <-g.growing.done:
			default:
				return nil
			}
		}
		<-g.growing.done
		answer := g.growing
		g.growing, g.grown = nil, time.Now()
		switch {
		case answer.err == nil:
			g.hold.output += answer.add
		case !inTime:
			return answer.err
		default:
			return nil
		}
	}
}

func (g *Governed) mayAsk() bool { return g.grown.IsZero() || time.Since(g.grown) > askAgain }

// grow asks for add more output tokens in the background.
func (g *Governed) grow(add int64) *growth {
	a := &growth{add: add, done: make(chan struct{})}
	go func() {
		defer close(a.done)
		a.err = g.reservation.Grow(context.Background(), aiHoldTTL, Usage{"output_tokens": add})
	}()
	return a
}
