package provider

import (
	"bytes"
	"cmp"
)

// OpenAI's guide to the costs of the Realtime API: a token is 50 ms of the model's audio.
const spokenTokensASecond = 20

// Session is what a Realtime session adds to the settings of a response.
type Session struct {
	Text, Audio int64 // tokens of the conversation, all of which each response is billed for
	// CachedText and CachedAudio are the tokens of the settings and the conversation that the provider probably has in its cache.
	CachedText, CachedAudio int64
	// SpeechBytes is the bytes in a second of the model's audio; 0: it responds with text.
	SpeechBytes int64
}

// ReadRealtime reads the call for a response of a Realtime session. settings is a JSON object with its model, instructions,
// tools and max_output_tokens. The error is a *BodyError.
func ReadRealtime(settings []byte, s Session) (*Request, error) {
	r, err := Read(realtimeSocket, settings)
	if err != nil {
		return nil, err
	}
	r.inSession(s)
	return r, nil
}

func (r *Request) inSession(s Session) {
	r.Past, r.session, r.makes.audio, r.Tentative = s.Text+s.Audio, s, s.SpeechBytes > 0, true
}

// RealtimeTranscription returns the call by which a Realtime session transcribes so many milliseconds of audio. It has no body.
func RealtimeTranscription(model string, millis int64) *Request {
	e := exactly("/v1/audio/transcriptions")
	return &Request{Endpoint: e, Model: model, asked: model, Choices: 1, Tentative: true, media: media{millis: millis}}
}

// ReportsAfterCancel reports whether a response that is told to stop still ends in order, with its usage.
func (e *Endpoint) ReportsAfterCancel() bool { return e.kind == realtime }

// SessionAudio returns how much of Past is audio.
func (r *Request) SessionAudio() int64 { return r.session.Audio }

// SessionCache returns how much of a session's input is probably cached, and how much of that is audio.
func (r *Request) SessionCache() (tokens, audio int64) {
	return r.session.CachedText + r.session.CachedAudio, r.session.CachedAudio
}

// realtimeEvent reads an event of one response of a Realtime session.
func (s *Stream) realtimeEvent(d []byte) {
	switch kind := typeOf(d); {
	case bytes.HasSuffix(kind, []byte("audio.delta")):
		s.hear(len(inner(member(d, "delta"))) / 4 * 3) // base64
	case bytes.HasSuffix(kind, []byte(".delta")):
		s.hasOutput = true
		s.say(inner(member(d, "delta")))
	case string(kind) == "response.done":
		e, err := s.open(member(d, "response"))
		s.ID = "" // it looks like that of a stored response, but only its session has it
		s.Ended, s.Broken, s.Failed = true, err != nil, string(e.status) == `"failed"`
		s.readUsage(s.request, e)
		s.Told = s.believable(s.request)
		s.compose(s.request)
	}
}

// hear adds so many bytes of the model's audio. They are rounded only in sum, because a piece may be shorter than a token.
func (s *Stream) hear(size int) {
	const leastBytesASecond = 8_000 // of G.711
	rate := cmp.Or(s.request.session.SpeechBytes, leastBytesASecond)
	before := s.speech * spokenTokensASecond / rate
	s.speech += int64(size)
	tokens := s.speech*spokenTokensASecond/rate - before
	s.made, s.rest, s.hasOutput = s.made+tokens, s.rest+tokens, true
}
