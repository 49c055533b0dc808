package meter

// The hazard: a provider adds tokens of its own to each prompt, such as a chat template. That can make a short question four
// times its estimate, and a long prompt that is charged by the same ratio is charged far above its bill.
//
// So a charge divides what estimates have lacked into a share of the text and a preamble. Only long prompts can show a share.
// A reservation keeps the cautious ratio, since what it holds too much is given back.

// longPrompt is the tokens of a prompt that tells as much about the share as about the preamble.
const longPrompt = 1_000

// textHistory has running means of the prompts that were only text.
type textHistory struct {
	estimated, lacked float64 // tokens
	square, product   float64 // of estimated with itself, and with lacked
}

func (t *textHistory) add(estimated, billed, weight float64) {
	lacked := billed - estimated
	t.estimated += weight * (estimated - t.estimated)
	t.lacked += weight * (lacked - t.lacked)
	t.square += weight * (estimated*estimated - t.square)
	t.product += weight * (estimated*lacked - t.product)
}

// corrected returns what a text of so many estimated tokens is probably billed.
func (t textHistory) corrected(tokens int64) float64 {
	share := max(0, t.product/(t.square+longPrompt*longPrompt)) // a least-squares fit that leans toward 0
	preamble := max(0, t.lacked-share*t.estimated)
	return float64(tokens)*(1+share) + preamble
}
