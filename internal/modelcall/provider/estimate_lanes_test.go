package provider

import (
	"strings"
	"testing"
)

func TestAStepOverTwoBytesEqualsTwoSteps(t *testing.T) {
	for name, lanes := range map[string]*laneTable{"text": textLanes(), "JSON": jsonLanes()} {
		for pair, class := range lanes.classOf {
			for state := uint(0); state <= stateMask; state += 1 << 8 {
				quarters, last := lanes.bytes.run(state, []byte{byte(pair), byte(pair >> 8)})
				if got, want := uint(lanes.pairs[state|uint(class)]), last&stateMask|uint(quarters); got != want {
					t.Fatalf("%s, the pair %#04x in state %d: entry %#x, want %#x", name, pair, state>>8, got, want)
				}
			}
		}
	}
}

func TestALongStringMayEndOrBreakAnywhere(t *testing.T) {
	for _, start := range []string{"A", " "} {
		for n := longString - 8; n < longString+8; n++ {
			for _, rest := range []string{``, `"]`, `\"x"]`, `\n"]`, `\u00e9 b"]`, `\x"]`, `\`, "\n\"]", ` `} {
				text := `"` + start + strings.Repeat("a", n) + rest
				agreesOnValidity(t, []byte(`[`+text))
				agreesWithPlainWalks(t, []byte(`{"messages":[`+text+`}`))
			}
		}
	}
}
