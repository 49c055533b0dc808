package client_test

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
)

func TestFailingOpenIsLoggedWhenItBeginsAndWhenItEnds(t *testing.T) {
	inVirtualTime(t, 1, func(t *testing.T, nodes []*fakeNode) {
		var logged bytes.Buffer
		c := newClient(t, nodes, func(o *client.Options) {
			o.WhenAway = client.FailOpen
			o.UsageLog = slog.New(slog.NewTextHandler(&logged, nil))
		})
		for _, f := range []fault{{}, {dropBefore: true}, {}, {dropBefore: true}, {}} {
			nodes[0].misbehave(always(f))
			_, _ = c.Checks(t.Context(), []client.CheckRequest{oneCall, oneCall})
			for range 5 {
				_, _ = c.Check(t.Context(), oneCall)
			}
		}
		lines := strings.Split(strings.TrimSpace(logged.String()), "\n")
		if len(lines) != 4 {
			t.Fatalf("two outages have logged %q", lines)
		}
		for i, line := range lines {
			begins := strings.Contains(line, "allowed without a check") && strings.Contains(line, "unexpected EOF")
			ends := strings.Contains(line, "available again") && strings.Contains(line, "unchecked=7")
			if begins != (i%2 == 0) || ends != (i%2 == 1) {
				t.Errorf("line %d is %s", i, line)
			}
		}
	})
}
