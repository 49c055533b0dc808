package provider

import (
	"bytes"
	"cmp"
	"strings"
)

// Gemini makes images, speech and video within a conversation. Their tokens cost many times what text does.

// Tokens of one generated image, by its size. Models differ; these are the largest.
var imageTokens = map[string]int64{"": 1_290, "512": 1_290, "1K": 1_290, "2K": 1_680, "4K": 2_520}

// largestImageTokens is for 8K and any unknown size. Google states no number, so it is twice that of 4K.
const largestImageTokens = 5_040

// videoTokens is for one generated video: ten seconds of 720p, at Google's 5,792 tokens a second.
const videoTokens = 10 * 5_792

// audioBytesAToken is in base64: a second has 25 tokens, and 48,000 bytes.
const audioBytesAToken = 48_000 * 4 / 3 / 25

// makes is what a request says about the forms of its output.
type makes struct {
	stated, images, audio, video bool
	size                         string
}

// read reads one modality, by its name or its number.
func (m *makes) read(modality []byte) {
	m.stated = true
	switch strings.ToUpper(cmp.Or(unquote(modality), string(modality))) {
	case "IMAGE", "2":
		m.images = true
	case "AUDIO", "3":
		m.audio = true
	case "VIDEO", "4":
		m.video = true
	}
}

// ImageTokens returns the output tokens of one image in a conversation's response; 0: it has no images.
func (r *Request) ImageTokens() int64 {
	unasked := !r.makes.stated && strings.Contains(r.Model, "gemini") && strings.Contains(r.Model, "-image")
	if !r.Endpoint.converses() || !r.makes.images && !unasked {
		return 0
	}
	return cmp.Or(imageTokens[r.makes.size], largestImageTokens)
}

// VideoTokens returns the output tokens of one video in a conversation's response; 0: it has no video.
func (r *Request) VideoTokens() int64 {
	if !r.Endpoint.converses() || !r.makes.video {
		return 0
	}
	return videoTokens
}

// Speaks reports whether a conversation's response is audio.
func (r *Request) Speaks() bool { return r.makes.audio }

// Images returns how many images have come within a conversation.
func (a *Answer) Images() int64 { return a.images }

// Videos returns how many videos have come within a conversation.
func (a *Answer) Videos() int64 { return a.videos }

// sayMedia adds an image, a video or a piece of audio, of so many bytes in base64.
func (a *Answer) sayMedia(mimeType []byte, size int) {
	var tokens int64 = mediaTokens
	switch {
	case bytes.HasPrefix(mimeType, []byte("audio")):
		tokens = int64(size/audioBytesAToken + 1)
	case bytes.HasPrefix(mimeType, []byte("video")):
		a.videos++
	default:
		a.images++
	}
	a.made, a.rest = a.made+tokens, a.rest+tokens
}
