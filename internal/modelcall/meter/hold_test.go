package meter

import (
	"testing"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// callAfter returns a call of a model whose earlier calls have ended at noon.
func callAfter(h *History, stream bool, limit int64, earlier ...int64) *Call {
	r := &provider.Request{Endpoint: provider.Find("/v1/chat/completions"), Input: 1000, Choices: 1, Stream: stream, Limit: limit}
	c := &Call{Request: r, History: h, Model: "m", Budgeted: true}
	for _, output := range earlier {
		h.learn(c.key("m"), usageSample{output: output, ended: noon})
	}
	c.Recall()
	c.Reserved = c.Wanted()
	return c
}

func times(n int, output int64) (all []int64) {
	for range n {
		all = append(all, output)
	}
	return all
}

func TestAHoldFollowsTheCallsThatHaveJustEnded(t *testing.T) {
	short := times(30, 300)
	for _, c := range []struct {
		name    string
		stream  bool
		limit   int64
		earlier []int64
		after   time.Duration
		want    int64
	}{
		{"a first call", true, 0, nil, 0, 16_384},
		{"a first call with a limit", true, 1000, nil, 0, 1000},
		{"a stream in steady traffic", true, 64_000, short, 0, 1351},
		{"one piece without a limit", false, 0, short, 0, 1351},
		{"after a pause", true, 0, short, 61 * time.Second, 16_384},
		{"one piece with a limit", false, 16_000, short, 0, 16_000},
		{"one piece with a large limit", false, 64_000, short, 0, 16_384},
		{"the same after a long response", false, 64_000, append([]int64{8193}, short...), time.Hour, 64_000},
		{"the same long after it", false, 64_000, append([]int64{8193}, times(keptOutputs, 300)...), 0, 16_384},
	} {
		if got := callAfter(new(History), c.stream, c.limit, c.earlier...).AskHold(noon.Add(c.after)); got != c.want {
			t.Errorf("%s holds %d, want %d", c.name, got, c.want)
		}
	}
}

func TestOnlyCallsThatWereAdmittedSinceTheLastEndAreUnproven(t *testing.T) {
	h := new(History)
	first, refused := callAfter(h, true, 0, times(20, 300)...), callAfter(h, true, 0)
	first.AskHold(noon)
	for range 5 {
		if got := refused.AskHold(noon); got != 2034 {
			t.Fatalf("the second call holds %d, want 2034", got)
		}
	}
	next := callAfter(h, true, 0, 300)
	refused.HoldRefused()
	if got := next.AskHold(noon); got != 1351 {
		t.Errorf("after an end, a call holds %d, want 1351", got)
	}
}

func TestACallWhoseInputIsBilledGoesOnWithinItsHold(t *testing.T) {
	c := callAfter(new(History), true, 0)
	c.LimitReserved = 1000
	c.Start(nil, noon)
	missed := &provider.Answer{Usage: provider.Usage{Input: 100_000}}
	for c.output = 0; c.output <= 1000; c.output++ {
		switch g := c.Needs(missed, false); {
		case g.Kind == Output:
			c.Granted(g, nil)
		case g.Kind == Input && g.Optional:
			c.Refused(g)
		case g.Kind == Input:
			if c.output < 1000-minNotice || c.Reserved.output != 1000 {
				t.Errorf("it is cut after %d tokens, with %d reserved", c.output, c.Reserved.output)
			}
			return
		}
	}
	t.Error("it outgrows its hold, with money that its input has taken")
}
