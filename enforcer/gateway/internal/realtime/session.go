package realtime

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

const (
	// OpenAI's guide to the costs of the Realtime API: a token is 100 ms of the user's audio.
	millisAToken = 100
	// stepMillis is how far a reservation is ahead of the audio, so that it need not grow with each piece.
	stepMillis      = 10_000
	smallStepMillis = 1_000
	// silentAfter is how long the provider may take to report that it has heard speech.
	silentAfter = 3 * time.Second
)

// Session is what is known of a session. It is a value: a copy can try a message out.
type Session struct {
	id string

	settings    settings // with the client's changes, which the provider may yet refuse
	confirmed   settings // as of the provider's last word
	update      string   // the event_id of the client's last change
	transcriber string   // the model that the provider has confirmed; empty: it does not transcribe
	asked       string   // one that the client has named since

	// The conversation is what the provider has last reported, and what has been added since that response began.
	reported, added, addedAtReport Mark
	ownInput                       bool // a response has had other input than the conversation, so a report may be too low
	cache                          cache

	now, markedAt time.Time // of the latest Tick, and of the one that has set marked

	// Bytes of all audio that the client has appended.
	appended      int64
	consumed      int64 // up to here, it has been committed or dropped
	silent        int64 // up to here, the provider has heard no speech
	marked        int64 // appended, at markedAt
	untranscribed int64 // committed, and no transcription has begun
	speaking      bool
}

// Mark is an amount of conversation.
type Mark struct {
	text   int64 // tokens
	millis int64 // of the user's audio, or what the model's audio costs as much as
}

// Began is a session as it was when a response began.
type Began struct {
	added    Mark
	prompt   string
	expected prefix // in the provider's cache
	edits    int
}

// New returns a session that has not begun.
func New() Session {
	return Session{id: rand.Text(), settings: defaultSettings(), confirmed: defaultSettings()}
}

// Want is a call that must be reserved. The zero value is none.
type Want struct {
	Model string // of a transcription; empty: it is a response of the session's model

	terms       string // JSON members that only a new check can judge
	prompt      string // further ones
	text        int64
	millis      int64
	speechBytes int64
	cached      prefix // that its reservation may count on
	session     string
}

// None reports whether nothing needs to be reserved.
func (w Want) None() bool { return w == Want{} }

// Alike reports whether a reservation for w can grow into one for o.
func (w Want) Alike(o Want) bool {
	return w.Model == o.Model && w.terms == o.terms && (w.speechBytes > 0) == (o.speechBytes > 0)
}

// Covers reports whether a reservation for w is enough for o.
func (w Want) Covers(o Want) bool {
	return w.Alike(o) && w.prompt == o.prompt && w.text >= o.text && w.millis >= o.millis && w.cached.text <= o.cached.text && w.cached.audio <= o.cached.audio
}

// Uncached returns the call with all of its input at the uncached price.
func (w Want) Uncached() Want {
	w.cached = prefix{}
	return w
}

// Growths returns what a reservation may grow to for w, in the order in which it asks: with room for more audio, with little
// room for the end of a budget, and w itself. At the very end, room for audio would be missing for the response.
func (w Want) Growths(atEnd bool) []Want {
	if w.millis == 0 {
		return []Want{w}
	}
	ahead, near := w, w
	ahead.millis, near.millis = w.millis+stepMillis, w.millis+smallStepMillis
	if atEnd {
		return []Want{near, w}
	}
	return []Want{ahead, near, w}
}

// Request returns the call. model is the session's. The error is a *provider.BodyError.
func (w Want) Request(model string) (*provider.Request, error) {
	if w.Model != "" {
		r := provider.RealtimeTranscription(w.Model, max(1, w.millis))
		r.Standing = w.session + "-transcription"
		return r, nil
	}
	name, _ := json.Marshal(model) // a string does not fail
	body := `{"model":` + string(name) + w.terms + w.prompt + `}`
	r, err := provider.ReadRealtime([]byte(body), provider.Session{
		Text: w.text, Audio: (w.millis + millisAToken - 1) / millisAToken, CachedText: w.cached.text, CachedAudio: w.cached.audio, SpeechBytes: w.speechBytes,
	})
	if err == nil {
		r.Standing = w.session
	}
	return r, err
}

// Next returns what must be reserved for the next response and the next transcription, after a client's message.
func (s Session) Next(m *Input) (response, transcription Want) {
	with := s.settings
	if m != nil {
		s.Apply(m)
		with = s.settings.with(m.settings)
	}
	waiting := s.millis(s.appended - max(s.consumed, s.silent))
	response = s.response(with, m)
	response.millis += waiting
	if model := cmp.Or(s.asked, s.transcriber); model != "" {
		transcription = Want{Model: model, session: s.id, millis: max(1, s.millis(s.untranscribed)+waiting)}
	}
	return response, transcription
}

// response returns a response to the conversation as it is. m may be its response.create.
func (s *Session) response(with settings, m *Input) Want {
	w := Want{
		session: s.id, terms: with.hosted, prompt: with.prompt,
		text: s.reported.text + s.added.text - s.addedAtReport.text, millis: s.reported.millis + s.added.millis - s.addedAtReport.millis,
	}
	if with.speaks {
		w.speechBytes = with.outputBytes
	}
	if m != nil && m.Creates {
		w.text, w.millis = w.text+m.adds.text, w.millis+s.millis(m.audio)
	}
	if ofConversation := !s.ownInput && (m == nil || !m.apart); ofConversation && !s.cache.misses {
		w.cached = s.cache.holds(with.prompt+with.hosted, s.now)
	}
	return w
}

func (s *Session) millis(bytes int64) int64 { return bytes * 1000 / s.settings.inputBytes }

// offset returns the place in the appended audio that an event names.
func (s *Session) offset(millis int64) int64 {
	return max(s.consumed, min(min(millis, 1<<40)*s.settings.inputBytes/1000, s.appended))
}

// commit adds the audio up to a place to the conversation.
func (s *Session) commit(until int64) {
	s.added.millis += s.millis(until - s.consumed)
	s.untranscribed, s.consumed, s.speaking = s.untranscribed+until-s.consumed, until, false
}

// Tick tells the session the time, before each other call. Audio in which the provider has found no speech for a while will not
// be billed, and a microphone sends it all the time.
func (s *Session) Tick(now time.Time) {
	if s.now = now; now.Sub(s.markedAt) < silentAfter {
		return
	}
	if s.settings.detectsTurns && !s.speaking {
		s.silent = s.marked - s.settings.silenceMillis*s.settings.inputBytes/1000
	}
	s.marked, s.markedAt = s.appended, now
}

// RespondsByItself reports whether the provider may begin a response that the client has not asked for.
func (s *Session) RespondsByItself() bool { return s.settings.detectsTurns }

// Observe takes in an event that belongs to no call.
func (s *Session) Observe(e provider.Message) {
	switch e.Type {
	case "session.created", "session.updated":
		var session object
		if json.Unmarshal(e.Value("session"), &session) != nil {
			return
		}
		s.settings = s.settings.with(session)
		s.settings.readAudio(session)
		s.confirmed, s.transcriber, s.asked = s.settings, transcriberOf(session), ""
	case "conversation.item.added", "conversation.item.created":
		s.cache.added(e.Text("item", "id"))
	case "input_audio_buffer.speech_started":
		s.consumed, s.silent, s.speaking = s.offset(e.Number("audio_start_ms")), 0, true
	case "input_audio_buffer.timeout_triggered":
		s.consumed = s.offset(e.Number("audio_start_ms"))
		fallthrough
	case "input_audio_buffer.speech_stopped":
		s.commit(s.offset(e.Number("audio_end_ms")))
	}
}

// Refused takes in an error about a client's message, and reports whether that has taken a change of the settings back. The
// provider answers in order, so when it refuses the last change, it has confirmed all that it has accepted.
func (s *Session) Refused(eventID string) bool {
	if eventID == "" || eventID != s.update {
		return false
	}
	s.settings, s.update, s.asked = s.confirmed, "", ""
	return true
}

// Committed takes in input_audio_buffer.committed, and returns the transcription that begins with it, if any.
func (s *Session) Committed() (w Want) {
	if s.transcriber != "" {
		w = Want{Model: s.transcriber, session: s.id, millis: max(1, s.millis(s.untranscribed))}
	}
	s.untranscribed = 0
	return w
}

// Created takes in response.created. It returns the response, and what Done needs. asked is the client's
// response.create, or nil.
func (s *Session) Created(e provider.Message, asked *Input) (Want, Began) {
	with := s.settings
	if asked != nil {
		with = with.with(asked.settings)
	}
	var response object
	if json.Unmarshal(e.Value("response"), &response) == nil {
		with.readOutput(response)
	}
	prompt := with.prompt + with.hosted
	return s.response(with, asked), Began{s.added, prompt, s.cache.holds(prompt, s.now), s.cache.edits}
}

// Done takes in response.done. A response's input and output are the conversation as it was when that response began.
func (s *Session) Done(e provider.Message, began Began) {
	usage := provider.ReadEvent(e.Value("response", "usage"))
	input := usage.Number("input_tokens")
	if input == 0 || e.Value("response", "conversation_id") == nil {
		return
	}
	heard := usage.Number("input_token_details", "audio_tokens")
	audio := heard + usage.Number("output_token_details", "audio_tokens")
	const most = 1 << 32 // tokens; more is a wrong usage
	now := Mark{text: max(0, min(input+usage.Number("output_tokens")-audio, most)-s.settings.tokens), millis: min(audio, most) * millisAToken}
	if s.ownInput { // the report may lack the conversation, so it is added
		s.added.text += min(most, max(0, usage.Number("output_tokens")-usage.Number("output_token_details", "audio_tokens")))
		s.added.millis += min(most, usage.Number("output_token_details", "audio_tokens")) * millisAToken
		return
	}
	s.reported, s.addedAtReport = now, began.added
	billed := prefix{text: max(0, min(input-heard, most)), audio: max(0, min(heard, input, most))}
	s.cache.keep(began, billed, usage.Number("input_token_details", "cached_tokens"), s.now)
}
