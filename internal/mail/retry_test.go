package mail

import (
	"io"
	"net"
	"net/textproto"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyWhatMayPassIsRetried(t *testing.T) {
	busy, away := &textproto.Error{Code: 454}, &net.OpError{Op: "dial", Err: io.EOF}
	for name, c := range map[string]struct {
		failure      error
		terms        Message
		wantAttempts int
	}{
		"a rate limit":           {busy, Message{}, 6},
		"a server that restarts": {away, Message{}, 6},
		"an unknown mailbox":     {&textproto.Error{Code: 550}, Message{}, 1},
		"the end of patience":    {busy, Message{Patience: time.Second}, 2},
		"another way":            {away, Message{HandBackUntil: time.Now()}, 1}, // a bubble's clock is in the year 2000
	} {
		synctest.Test(t, func(t *testing.T) {
			attempts := 0
			err := newOutbox().send(t.Context(), c.terms, func() error {
				if attempts++; attempts < 6 {
					return c.failure
				}
				return nil
			})
			if attempts != c.wantAttempts || (err == nil) != (attempts == 6) {
				t.Errorf("%s: %d attempts and %v, want %d", name, attempts, err, c.wantAttempts)
			}
		})
	}
}
