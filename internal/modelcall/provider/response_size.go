package provider

import (
	"strconv"
	"strings"
)

// The bytes that images, audio and logprobs take in JSON.
const (
	pixelBytes      = 3     // of a detailed PNG, in base64
	audioTokenBytes = 3_200 // 50 ms of 16-bit samples at 24 kHz, in base64
	logprobBytes    = 64    // of one token, with its text and its bytes

	usualPixels    = 1024 * 1024 // of an image whose size the provider chooses
	maxTopLogprobs = 20
	maxSizedTokens = 1 << 32 // so that no product overflows
)

func (m *media) noteFormat(format string) {
	m.isCompact = m.isCompact || format == "jpeg" || format == "webp" || format == "url"
}

// MediaBytes returns about how large the images, audio or logprobs are that a request without a stream asks for at most.
// It returns 0 if they are small, or if the request sets no bound.
func (r *Request) MediaBytes() int64 {
	tokens := min(r.Limit, maxSizedTokens)
	switch {
	case r.Stream:
		return 0
	case r.Endpoint.kind == images && !r.media.isCompact:
		return min(r.Choices, maxChoices) * pixelsOf(r.Size) * pixelBytes
	case r.SpeaksInChat():
		return tokens * audioTokenBytes
	case r.hasLogprobs:
		return tokens * (1 + min(r.topLogprobs, maxTopLogprobs)) * logprobBytes
	}
	return 0
}

// pixelsOf reads a size such as 1024x1536.
func pixelsOf(size string) int64 {
	left, right, _ := strings.Cut(size, "x")
	width, badWidth := strconv.ParseUint(left, 10, 16)
	height, badHeight := strconv.ParseUint(right, 10, 16)
	if badWidth != nil || badHeight != nil {
		return usualPixels
	}
	return int64(width * height)
}
