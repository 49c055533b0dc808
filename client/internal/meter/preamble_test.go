package meter

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client/provider"
)

func TestACutCallIsChargedItsOwnInputWhateverTheEarlierPromptsWere(t *testing.T) {
	for seed := range uint64(500) {
		random := rand.New(rand.NewPCG(seed, 132))
		oneOf := func(from ...int) int { return from[random.IntN(len(from))] }
		earlier, next := oneOf(2, 20, 5_000), oneOf(400, 5_000, 20_000)
		preamble, percent := oneOf(0, 7, 35, 70), 100
		if earlier == 5_000 { // only long prompts can show that a model counts text differently
			percent = oneOf(100, 115, 140)
		}
		if random.IntN(4) == 0 {
			next = earlier
			preamble = min(preamble, 2*earlier)
		}
		h := new(History)
		prompt := func(words int) (c *Call, billed int64) {
			c = sending(t, h, `{"text":"`+strings.Repeat(" the", words)+`"}`)
			return c, c.Request.Input*int64(percent)/100 + int64(preamble)
		}
		for range oneOf(1, 20) {
			c, billed := prompt(earlier)
			c.Learn(&provider.Answer{Usage: provider.Usage{Input: billed}}, time.Time{})
		}
		c, billed := prompt(next)
		charged := c.seen(&provider.Answer{}, 0, 0).Input
		unseen := int64(preamble) // a ratio is learned only up to MaxInputRatio
		if charged > billed+billed/20 || charged < billed-billed/20-unseen-1 || charged > c.Wanted().input {
			t.Errorf("seed %d: after prompts of %d words, one of %d is billed %d, reserved %d and charged %d", seed, earlier, next, billed, c.Wanted().input, charged)
		}
	}
}
