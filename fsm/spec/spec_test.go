package spec

import (
	"flag"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/internal/test/suite"
)

var large = flag.Bool("large", false, "also explore the large configurations, which need about 1.5 GB")

// size says in which runs a configuration is explored.
type size int

const (
	always size = iota
	unlessShort
	onRequest
)

// Plans on one level and on both, at node 0.
var (
	simple  = plan{levels: 1}
	growing = plan{levels: 1, grows: true}
	lasting = plan{levels: 1, grows: true, extends: true}
	nested  = plan{levels: 2}
	deep    = plan{levels: 2, grows: true}
)

// elsewhere returns the plan at node 1.
func (p plan) elsewhere() plan {
	p.origin = 1
	return p
}

// The number of states is part of each case. If a change of the model makes a step unreachable, the
// search still finds no violation, and only that number tells. README.md has the same table.
func TestNoOrderOfEventsBreaksAnInvariant(t *testing.T) {
	for _, tc := range []struct {
		name   string
		size   size
		states int
		config
	}{
		{"extension", always, 31_455, config{limit: amounts{2}, calls: []plan{lasting}, standIn: true, crashes: 1, machine: true}},
		{"refusals", always, 23_545, config{limit: amounts{2}, calls: []plan{growing, growing.elsewhere()}, refusals: true}},
		{"levels", always, 39_911, config{limit: amounts{2, 1}, calls: []plan{nested, nested.elsewhere()}, refusals: true}},
		{"batches", always, 36_598, config{limit: amounts{2}, calls: []plan{simple, simple.elsewhere()}, standIn: true, batches: true}},
		{"silence", always, 44_592, config{limit: amounts{2}, calls: []plan{growing}, standIn: true, silence: true}},

		{"together", unlessShort, 1_768_626, config{limit: amounts{2, 1}, calls: []plan{growing, nested.elsewhere()}, refusals: true, crashes: 1, machine: true}},
		{"stand-ins", unlessShort, 147_239, config{limit: amounts{3}, calls: []plan{growing, growing.elsewhere()}, standIn: true}},
		{"one origin", unlessShort, 274_426, config{limit: amounts{2}, calls: []plan{growing, simple}, standIn: true, crashes: 1, machine: true}},
		{"growth on two levels", unlessShort, 190_333, config{limit: amounts{2, 2}, calls: []plan{deep}, standIn: true, refusals: true}},
		{"two growths on two levels", unlessShort, 638_416, config{limit: amounts{2, 2}, calls: []plan{deep, deep.elsewhere()}, refusals: true}},
		{"one call in full", unlessShort, 550_897, config{limit: amounts{3}, calls: []plan{lasting}, standIn: true, refusals: true, crashes: 1, machine: true}},
		{"two crashes", unlessShort, 295_527, config{limit: amounts{3}, calls: []plan{lasting}, standIn: true, crashes: 2, machine: true}},
		{"batches and a crash", unlessShort, 53_946, config{limit: amounts{3}, calls: []plan{growing}, standIn: true, batches: true, crashes: 1, machine: true}},
		{"unreduced", unlessShort, 137_854, config{limit: amounts{2}, calls: []plan{growing}, standIn: true, refusals: true, crashes: 1, machine: true, plain: true}},
		{"silence and an extension", unlessShort, 111_260, config{limit: amounts{2}, calls: []plan{lasting}, standIn: true, silence: true}},
		{"silence and a rival", unlessShort, 324_190, config{limit: amounts{2}, calls: []plan{simple, simple.elsewhere()}, standIn: true, silence: true}},

		{"together with stand-ins", onRequest, 6_511_988, config{limit: amounts{2, 1}, calls: []plan{growing, nested.elsewhere()}, standIn: true, refusals: true, crashes: 1, machine: true}},
		{"two growths and a crash", onRequest, 1_259_311, config{limit: amounts{3}, calls: []plan{growing, growing.elsewhere()}, standIn: true, crashes: 1, machine: true}},
		{"two growths at one origin", onRequest, 755_813, config{limit: amounts{3}, calls: []plan{growing, growing}, standIn: true, refusals: true}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if tc.size == onRequest && !*large {
				t.Skip("needs -large")
			}
			if tc.size == unlessShort && testing.Short() {
				t.Skip("too large for -short")
			}
			if tc.size == unlessShort && !suite.Full() && !*large {
				t.Skip("needs BURSAR_FULL=1")
			}
			if tc.size == onRequest {
				tc.maxStates = 12_000_000
			}
			got := explore(tc.config)
			if got.found != "" || got.states != tc.states {
				t.Fatalf("want %d states and no violation, got %v", tc.states, got)
			}
		})
	}
}

// A Hold can arrive after its caller has stopped waiting. Until the origin ends that row, it counts
// in refusals although nobody was told of it. The invariant allows that, and this is why it has to.
func TestARefusalMayRestOnAHoldThatNobodyWaitsFor(t *testing.T) {
	got := explore(config{limit: amounts{1}, calls: []plan{simple, simple.elsewhere()}, refusals: true, strict: true})
	if got.found != falseRefusal || !strings.Contains(got.String(), "gets no decision in time") {
		t.Fatalf("want a false refusal after a timeout, got %v", got)
	}
	t.Log(got)
}

func TestABusyLoopIsNoRest(t *testing.T) {
	v := visited{pages: []*[pageSize]visit{{{next: -1}, {next: 0}, {next: 3}, {next: 2}}}, count: 2}
	if got := v.circling(); got != -1 {
		t.Errorf("all states lead to rest, but circling() = %d", got)
	}
	v.count = 4
	if got := v.circling(); got != 2 {
		t.Errorf("states 2 and 3 lead to each other, but circling() = %d", got)
	}
}
