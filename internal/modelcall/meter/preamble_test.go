package meter

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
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

// The plain ratio is exact for a model that counts densely and has no preamble.
func TestACutCallIsChargedAtLeastAsWellAsByThePlainRatio(t *testing.T) {
	for seed := range uint64(500) {
		random := rand.New(rand.NewPCG(seed, 132))
		earlier, next := 10<<random.IntN(10), 100<<random.IntN(9)
		density, preamble := 1+1.5*random.Float64(), int64(random.IntN(2)*random.IntN(30))
		showsText := earlier < longPrompt || random.IntN(2) == 0
		h := new(History)
		prompt := func(words int) (c *Call, billed int64) {
			c = sending(t, h, `{"text":"`+strings.Repeat(" the", words)+`"}`)
			return c, int64(float64(c.Request.Input)*density) + preamble
		}
		for range 1 + random.IntN(20) {
			c, billed := prompt(earlier)
			s := usageSample{estimatedInput: c.Request.Input, input: billed, output: int64(500 * density)}
			if showsText {
				s.estimatedText = 500
			}
			h.learn(c.key(c.Model), s)
		}
		c, billed := prompt(next)
		off := func(tokens int64) int64 { return max(tokens-billed, billed-tokens) }
		byRatio := int64(float64(c.Request.Input) * c.Guess.inputRatio / inputReserve)
		if charged := c.seen(&provider.Answer{}, 0, 0).Input; off(charged) > off(byRatio)+billed/100+1 {
			t.Errorf("seed %d: after prompts of %d words, one of %d is billed %d and charged %d; the ratio gives %d", seed, earlier, next, billed, charged, byRatio)
		}
	}
}

func TestThePreambleOfToolsIsNotMultipliedByALongPrompt(t *testing.T) {
	const preamble = 346
	for earlier := 120; earlier < 900; earlier += 60 {
		h := new(History)
		prompt := func(words int) *Call {
			body := `{"model":"m","tools":[{"name":"f"}],"messages":[{"role":"user","content":"` + strings.Repeat(" the", words) + `"}]}`
			r, err := provider.Read(provider.Match(toMessages), []byte(body))
			if err != nil {
				t.Fatal(err)
			}
			c := &Call{Request: r, History: h}
			c.Recall()
			return c
		}
		c := prompt(earlier)
		c.Learn(&provider.Answer{Usage: provider.Usage{Input: c.Request.Input + preamble}}, time.Time{})
		c = prompt(20_000)
		if charged, billed := c.seen(&provider.Answer{}, 0, 0).Input, c.Request.Input+preamble; charged < billed-1 || charged > billed {
			t.Errorf("after a prompt of %d words, %d tokens are billed and %d charged", earlier, billed, charged)
		}
	}
}
