package provider

import (
	"cmp"
	"strings"
)

// Gemini makes images and speech within a conversation. Their tokens cost many times what text does.

// Tokens of one generated image, by its size. Models differ; these are the largest.
const imageTokens = 1_290

var largeImageTokens = map[string]int64{"2K": 1_680, "4K": 2_520}

// audioBytesAToken is in base64: a second has 25 tokens, and 48,000 bytes.
const audioBytesAToken = 48_000 * 4 / 3 / 25

// makes is what a request says about the forms of its output.
type makes struct {
	stated, images, audio bool
	size                  string
}

// read reads one modality, by its name or its number.
func (m *makes) read(modality []byte) {
	m.stated = true
	switch strings.ToUpper(cmp.Or(unquote(modality), string(modality))) {
	case "IMAGE", "2":
		m.images = true
	case "AUDIO", "3":
		m.audio = true
	}
}

// ImageTokens returns the output tokens of one image in a conversation's response; 0: it has no images.
func (r *Request) ImageTokens() int64 {
	unasked := !r.makes.stated && strings.Contains(r.Model, "gemini") && strings.Contains(r.Model, "-image")
	if !r.Endpoint.converses() || !r.makes.images && !unasked {
		return 0
	}
	return cmp.Or(largeImageTokens[r.makes.size], imageTokens)
}

// Speaks reports whether a conversation's response is audio.
func (r *Request) Speaks() bool { return r.makes.audio }

// Images returns how many images have come within a conversation.
func (a *Answer) Images() int64 { return a.images }

// sayMedia adds an image, or a piece of audio, of so many bytes in base64.
func (a *Answer) sayMedia(audio bool, size int) {
	tokens := int64(size/audioBytesAToken + 1)
	if !audio {
		tokens = mediaTokens
		a.images++
	}
	a.made, a.rest = a.made+tokens, a.rest+tokens
}
