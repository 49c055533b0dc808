package meter

// The hazard: a provider adds tokens of its own to each prompt. A chat template adds some tens
// (https://github.com/mlc-ai/web-llm/issues/396), and Anthropic up to 530 for tools
// (https://docs.anthropic.com/en/docs/tool-use-pricing-and-tokens). That can make a short question four times its estimate, and
// a long prompt that is charged by the same ratio is charged far above its bill.
//
// So a short prompt shows only the preamble. How densely a model counts text is shown by long prompts, and until there is one
// by its output, which has no preamble. A reservation keeps the cautious ratio, since what it holds too much is given back.

// A prompt is long from about twice the largest preamble on.
const (
	longPrompt          = 200 // tokens
	longPromptWithTools = 1_000
)

// meanTokens has the running means of some calls' tokens.
type meanTokens struct {
	calls             int
	estimated, billed float64
}

func (m *meanTokens) add(estimated, billed float64) {
	weight := weightAfter(m.calls)
	m.estimated += weight * (estimated - m.estimated)
	m.billed += weight * (billed - m.billed)
	m.calls++
}

// textHistory has the prompts that were only text.
type textHistory struct{ short, long meanTokens }

func (t *textHistory) add(estimated, billed float64, hasTools bool) {
	isShort := estimated < longPrompt || hasTools && estimated < longPromptWithTools
	if isShort {
		t.short.add(estimated, billed)
		return
	}
	t.long.add(estimated, billed)
}

// billedText returns what a prompt's text of so many estimated tokens is probably billed.
func (g *Guess) billedText(tokens int64) float64 {
	density := max(1, g.textRatio)
	if long := g.text.long; long.calls > 0 {
		density = max(1, long.billed/long.estimated)
	}
	preamble := max(0, g.text.short.billed-density*g.text.short.estimated)
	return float64(tokens)*density + preamble
}
