package meter

// Invariant: text and files are corrected apart. A tool's preamble makes a short question four times its estimate, which
// says nothing about the pages of a PDF, and a dense page says nothing about text.

// fileHistory has the mean tokens of files in the calls that had some.
type fileHistory struct{ meanTokens }

// corrected returns what files of so many estimated tokens are probably billed. It adds no more tokens than calls have
// lacked, so that one image's error is not multiplied by a long document.
func (f fileHistory) corrected(tokens int64) float64 {
	if f.billed <= f.estimated {
		return float64(tokens)
	}
	return float64(tokens) + (f.billed-f.estimated)*min(1, float64(tokens)/f.estimated)
}

// learnInput corrects the estimate of text if the call has had hardly anything else, and otherwise that of files.
func (m *modelHistory) learnInput(s usageSample) {
	const negligible = 0.02 // of the text, as a screenshot in an agent's conversation
	text, files, billed := float64(s.estimatedInput-s.estimatedFiles), float64(s.estimatedFiles), float64(s.input)
	if files <= negligible*text {
		ratio, weight := min((billed-files)/text, MaxInputRatio), weightAfter(m.prompts)
		m.inputRatio += weight * (ratio - m.inputRatio)
		m.text.add(text, ratio*text, s.hasTools)
		m.prompts++
		return
	}
	forFiles := max(0, billed-text*max(m.inputRatio, 1))
	m.files.add(files, min(forFiles, MaxInputRatio*files))
}

// fileInput returns what is reserved for files of so many estimated tokens.
func (g *Guess) fileInput(tokens int64) float64 {
	return g.files.corrected(tokens) * (1 + g.fileMargin)
}

// input returns what is reserved for so many estimated tokens, of which some are files.
func (g *Guess) input(tokens, files int64) int64 {
	return int64(float64(tokens-files)*g.inputRatio + g.fileInput(files))
}

// billedInput is input for a charge. It has no margin, and is never more than is reserved.
func (g *Guess) billedInput(tokens, files int64) int64 {
	text := tokens - files
	byRatio := float64(text) * (g.inputRatio / inputReserve)
	return int64(min(byRatio, g.billedText(text)) + g.files.corrected(files))
}

// sound returns the input that the call reserves as audio, if so many of those tokens are cached.
func (c *Call) sound(cached int64) int64 {
	tokens := max(0, c.Request.InputAudioTokens()-cached)
	return c.Guess.input(tokens, max(0, tokens-c.Request.SessionAudio()))
}
