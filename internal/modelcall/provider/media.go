package provider

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"unicode/utf8"
)

// Some models for pictures and sound are billed by the piece: a picture, a second, a character. Others are
// billed by the token. A request does not say which, so it has an estimate in either measure.

// What the estimates assume. They decide what a call holds, and what it is charged if it tells no usage.
const (
	soundBytesASecond  = 16_000 // of a compressed recording: 128 kbit/s
	soundTokensASecond = 21     // the price map's gpt-4o-mini-tts: its price of a second by that of a token
	charactersASecond  = 15     // of speech
	textTokensASecond  = 4      // of its transcript

	pictureTokensLow    = 500
	pictureTokensMedium = 1_600
	pictureTokensHigh   = 6_300
)

// media is what a request says about pictures and sound.
type media struct {
	pictures   int64 // that are sent along
	embedded   int64 // images that an embedding model bills by the piece
	characters int64 // that are to be spoken
	millis     int64 // of the recording that is sent

	isCompact bool // its images come with lossy compression, or as links
}

// Media reports whether the endpoint makes pictures or sound, or listens to sound.
func (e *Endpoint) Media() bool { return e.kind == images || e.kind == speech || e.kind == transcript }

// AnswersWithSound reports whether an answer without events is a recording, which tells no usage.
func (e *Endpoint) AnswersWithSound() bool { return e.kind == speech }

// InputAudioTokens returns how much of Input stands for recordings in a conversation.
func (r *Request) InputAudioTokens() int64 {
	return max(r.prompt.recordings*mediaTokens, r.prompt.audioTokens) + r.session.Audio
}

// SpeaksInChat reports whether it is a chat completion with sound, whose stream does not show how many tokens it has had.
func (r *Request) SpeaksInChat() bool { return r.makes.audio && r.Endpoint.kind == chat }

// MediaUsage estimates what a call for pictures or sound uses, in tokens or by the piece. a is what has
// come of its answer; nil: nothing.
func (r *Request) MediaUsage(inTokens bool, a *Answer) Usage {
	m := r.media
	if a != nil {
		m.millis = cmp.Or(a.Usage.Millis, max(m.millis, a.heard, a.made/textTokensASecond*1000))
	}
	switch kind := r.Endpoint.kind; {
	case kind == images && inTokens:
		sent, made := m.pictures*mediaTokens, r.Choices*pictureTokens(r.Quality)
		return Usage{Input: r.Input + sent, InputImage: sent, Output: made, OutputImage: made}
	case kind == images:
		return Usage{Images: r.Choices}
	case kind == speech && inTokens:
		made := m.characters * soundTokensASecond / charactersASecond
		return Usage{Input: r.Input, Output: made, OutputAudio: made}
	case kind == speech:
		return Usage{Characters: m.characters}
	case inTokens:
		sent := m.millis * soundTokensASecond / 1000
		return Usage{Input: r.Input + sent, InputAudio: sent, Output: m.millis * textTokensASecond / 1000}
	}
	return Usage{Millis: m.millis}
}

// In reports whether u has an amount in one of the two measures.
func (u Usage) In(tokens bool) bool {
	if tokens {
		return u.Input > 0 || u.Output > 0
	}
	return u.Images > 0 || u.Characters > 0 || u.Millis > 0
}

func pictureTokens(quality string) int64 {
	switch quality {
	case "low":
		return pictureTokensLow
	case "medium":
		return pictureTokensMedium
	}
	return pictureTokensHigh
}

// playTime returns how many milliseconds a recording lasts, in whole seconds as they are billed. A WAV
// file says how it is sampled. Other formats are judged by their size.
func playTime(sound []byte) int64 {
	const wavHeader, channelsAt, samplesAt, bitsAt, mostRate = 44, 22, 24, 34, 384_000
	size, rate := int64(len(sound)), int64(soundBytesASecond)
	if size >= wavHeader && string(sound[:4]) == "RIFF" && string(sound[8:16]) == "WAVEfmt " {
		le := binary.LittleEndian // the header's own rate is not read: players ignore it, so it may be a lie
		bits := uint64(le.Uint32(sound[samplesAt:])) * uint64(le.Uint16(sound[channelsAt:])) * uint64(le.Uint16(sound[bitsAt:]))
		size, rate = size-wavHeader, cmp.Or(int64(min(bits/8, mostRate)), rate)
	}
	return max(1, (size+rate-1)/rate) * 1000
}

// readTranscript reads a transcript without a usage object. The verbose one tells the recording's
// duration. Of the others, the words show how long it was at least, however well it was compressed.
func (a *Answer) readTranscript(body []byte) {
	if ms, _, ok := scaled(member(body, "duration"), 3); ok && ms > 0 && ms <= maxCount {
		a.report.counts.n[slotMillis], a.Told = ms, true
		return
	}
	if text := member(body, "text"); text != nil {
		body = []byte(unquote(text))
	}
	var spoken int64
	for line := range bytes.Lines(body) {
		if !bytes.Contains(line, []byte(" --> ")) { // the times of a subtitle
			spoken += int64(utf8.RuneCount(bytes.TrimSpace(line)))
		}
	}
	a.heard = spoken / charactersASecond * 1000
}
