package realtime

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

var model = Names{Client: "talk", Provider: "voice"}

func input(frame string) (*Input, error) {
	m, err := provider.ReadMessage([]byte(frame))
	if err != nil {
		return nil, err
	}
	return ReadInput(m, []byte(frame), model, "given")
}

func appendBytes(n int) string {
	return `{"type":"input_audio_buffer.append","audio":"` + strings.Repeat("AAAA", n/3) + `"}`
}

func TestTheNextResponseIsTheConversationAndTheAudioSince(t *testing.T) {
	s := New()
	var began Began
	for _, step := range []struct {
		client, provider string
		audio, text      int64 // tokens of the next response
	}{
		{client: appendBytes(5 * pcmBytes), audio: 50},
		{provider: `{"type":"input_audio_buffer.speech_started","audio_start_ms":2000}`, audio: 30},
		{provider: `{"type":"input_audio_buffer.speech_stopped","audio_end_ms":4000}`, audio: 30},
		{provider: `{"type":"response.created","response":{}}`, audio: 30},
		{client: `{"type":"input_audio_buffer.commit"}`, audio: 30},
		{provider: `{"type":"response.done","response":{"conversation_id":"c","usage":{"input_tokens":1020,"output_tokens":100,` +
			`"input_token_details":{"audio_tokens":20},"output_token_details":{"audio_tokens":100}}}}`, audio: 130, text: 1000},
		{provider: `{"type":"response.done","response":{"conversation_id":null,"usage":{"input_tokens":5,"output_tokens":5}}}`, audio: 130, text: 1000},
		{provider: `{"type":"session.updated","session":{"audio":{"input":{"format":{"type":"audio/pcmu"}}}}}`, audio: 130, text: 1000},
		{client: appendBytes(3 * g711Bytes), audio: 160, text: 1000},
		{client: `{"type":"input_audio_buffer.clear"}`, audio: 130, text: 1000},
		{client: `{"type":"conversation.item.create","item":{"content":[{"image_url":"data:image/png;base64,AAAA"}]}}`, audio: 130, text: 2000},
	} {
		switch e := provider.ReadEvent([]byte(step.provider)); e.Type {
		case "":
			in, err := input(step.client)
			if err != nil {
				t.Fatal(err)
			}
			s.Apply(in)
		case "response.created":
			_, began = s.Created(e, nil)
		case "response.done":
			s.Done(e, began)
		default:
			s.Observe(e)
		}
		want, _ := s.Next(nil)
		r, err := want.Request("voice")
		if err != nil {
			t.Fatal(err)
		}
		if text := r.Past - r.SessionAudio(); r.SessionAudio() != step.audio || text > step.text || text < step.text-s.settings.tokens {
			t.Errorf("after %.70s: %d tokens of audio and %d of text, want %d and %d", step.client+step.provider, r.SessionAudio(), text, step.audio, step.text)
		}
	}
}

func TestARefusedChangeOfTheSettingsIsTakenBack(t *testing.T) {
	s := New()
	s.Observe(provider.ReadEvent([]byte(`{"type":"session.updated","session":{"instructions":"` + strings.Repeat("word ", 5000) + `"}}`)))
	before, _ := s.Next(nil)
	in, _ := input(`{"type":"session.update","session":{"instructions":"","output_modalities":["text"],"input_audio_transcription":{"model":"scribe"}}}`)
	if s.Apply(in); !strings.Contains(string(in.Frame), `"event_id":"given"`) || s.Refused("") || s.Refused("another") || !s.Refused("given") {
		t.Fatalf("an error is not matched with %s", in.Frame)
	}
	if response, transcription := s.Next(nil); response != before || !transcription.None() {
		t.Errorf("the next calls are %.200v and %v", response, transcription)
	}
}

func TestHostedToolsNeedANewCheck(t *testing.T) {
	s := New()
	plain, _ := s.Next(nil)
	for tool, alike := range map[string]bool{`{"type":"function","name":"f"}`: true, `{"type":"mcp","server_label":"x","server_url":"https://mcp.example.com"}`: false} {
		for _, frame := range []string{`{"type":"session.update","session":{"tools":[%s]}}`, `{"type":"response.create","response":{"tools":[%s]}}`} {
			in, _ := input(fmt.Sprintf(frame, tool))
			want, _ := s.Next(in)
			if r, err := want.Request("voice"); err != nil || plain.Alike(want) != alike || plain.Covers(want) || (len(r.Tools) == 0) != alike {
				t.Errorf("%s: %v %+v", in.Frame, err, want)
			}
		}
	}
}

// Whatever either side sends, a message that goes out has the type that was read, and the next calls can be made.
func FuzzSession(f *testing.F) {
	f.Add(appendBytes(300), `{"type":"input_audio_buffer.speech_stopped","audio_end_ms":99999999999999999}`)
	f.Add(`{"type":"session.update","session":{"model":"talk","model":"voice","tools":[7],"max_output_tokens":"inf"}}`, `{"type":"session.updated","session":null}`)
	f.Add(`{"type":"response.create","response":{"input":[{"content":[{"audio":"AAAA"}]}]}}`, `{"type":"response.done","response":{"conversation_id":"c","usage":{"input_tokens":1,"input_token_details":{"audio_tokens":9}}}}`)
	f.Fuzz(func(t *testing.T, frame, event string) {
		s := New()
		in, err := input(frame)
		if err != nil {
			in = nil
		} else if out := (map[string]any{}); json.Unmarshal(in.Frame, &out) == nil && out["type"] != in.kind {
			t.Errorf("%s is read as %s", in.Frame, in.kind)
		}
		e := provider.ReadEvent([]byte(event))
		s.Observe(e)
		_, began := s.Created(e, in)
		s.Done(e, began)
		response, transcription := s.Next(in)
		if response.None() || response.Model != "" || min(response.text, response.millis, transcription.millis) < 0 {
			t.Errorf("%+v %+v", response, transcription)
		}
	})
}

type player struct {
	Session
	began Began
	clock time.Time
}

// play applies a client's message or a provider's event, some time after the last.
func (p *player) play(t *testing.T, after time.Duration, frame string) {
	p.clock = p.clock.Add(after)
	p.Tick(p.clock)
	switch e := provider.ReadEvent([]byte(frame)); e.Type {
	case "response.created":
		_, p.began = p.Created(e, nil)
	case "response.done":
		p.Done(e, p.began)
	case "", "session.updated", "input_audio_buffer.speech_started", "conversation.item.added":
		p.Observe(e)
	default:
		in, err := input(frame)
		if err != nil {
			t.Fatal(err)
		}
		p.Apply(in)
	}
}

func TestTheNextResponseCountsOnWhatTheProviderHasCached(t *testing.T) {
	const created, deletion = `{"type":"response.created","response":{}}`, `{"type":"conversation.item.delete","item_id":"i"}`
	done := func(text, audio, cached int) string {
		return fmt.Sprintf(`{"type":"response.done","response":{"conversation_id":"c","usage":{"input_tokens":%d,"output_tokens":9,`+
			`"input_token_details":{"audio_tokens":%d,"cached_tokens":%d}}}}`, text+audio, audio, cached)
	}
	items := func(n int) (events []string) {
		for i := range n {
			events = append(events, fmt.Sprintf(`{"type":"conversation.item.added","item":{"id":"i%d"}}`, i))
		}
		return events
	}
	first := []string{created, done(1349, 110, 0)}
	for name, c := range map[string]struct {
		then  []string
		pause time.Duration
		asks  string
		want  prefix
	}{
		"whole blocks":                  {want: prefix{1344, 64}},
		"after a hit":                   {then: []string{created, done(1500, 400, 1408)}, want: prefix{1472, 384}},
		"a provider without blocks":     {then: []string{created, done(1500, 400, 1459)}, want: prefix{1500, 400}},
		"after a miss":                  {then: []string{created, done(1500, 400, 64)}},
		"after a hit again":             {then: []string{created, done(1500, 400, 0), created, done(1600, 640, 1856)}, want: prefix{1600, 640}},
		"after a pause":                 {pause: cacheLifetime},
		"after a deletion":              {then: []string{deletion}},
		"a deletion under the response": {then: []string{created, deletion, done(1500, 400, 1408)}},
		"a response after a deletion":   {then: []string{deletion, created, done(1500, 400, 0)}, want: prefix{1472, 384}},
		"an insertion at the beginning": {asks: `{"type":"conversation.item.create","previous_item_id":"root","item":{}}`},
		"an early item is truncated":    {then: append(items(5), `{"type":"conversation.item.truncate","item_id":"i0"}`)},
		"the last item is deleted":      {then: append(items(5), `{"type":"conversation.item.delete","item_id":"i4"}`), want: prefix{1344, 64}},
		"a late item is truncated":      {then: append(items(5), `{"type":"conversation.item.truncate","item_id":"i3"}`), want: prefix{1344, 64}},
		"items that follow each other": {
			then: append(items(1), `{"type":"conversation.item.create","previous_item_id":"i0","item":{"id":"own"}}`),
			asks: `{"type":"conversation.item.create","previous_item_id":"own","item":{}}`, want: prefix{1344, 64},
		},
		"a response outside the conversation": {asks: `{"type":"response.create","response":{"conversation":"none"}}`},
		"other instructions":                  {asks: `{"type":"session.update","session":{"instructions":"Be brief."}}`},
		"a response's own tools":              {asks: `{"type":"response.create","response":{"tools":[{"name":"f"}]}}`},
		"a response's own input":              {asks: `{"type":"response.create","response":{"input":[]}}`},
		"a plain response.create":             {asks: `{"type":"response.create"}`, want: prefix{1344, 64}},
	} {
		p := player{Session: New(), clock: time.Unix(1, 0)}
		for _, frame := range append(first, c.then...) {
			p.play(t, time.Second, frame)
		}
		before, _ := p.Next(nil)
		p.play(t, c.pause, `{}`)
		in, _ := input(c.asks)
		next, _ := p.Next(in)
		if next.cached != c.want || before.cached != c.want && before.Covers(next) {
			t.Errorf("%s: it counts on %v, want %v; the earlier reservation covers it: %t", name, next.cached, c.want, before.Covers(next))
		}
	}
}

func TestSilenceIsReservedOnlyWhileATurnMayHaveIt(t *testing.T) {
	for detection, most := range map[string]int64{
		`{"type":"server_vad","prefix_padding_ms":300}`: 2*silentAfter.Milliseconds() + 300,
		`{"type":"server_vad","idle_timeout_ms":20000}`: 2*silentAfter.Milliseconds() + 20_000,
		`null`: 60_000,
	} {
		p := player{Session: New(), clock: time.Unix(1, 0)}
		p.play(t, 0, `{"type":"session.updated","session":{"audio":{"input":{"turn_detection":`+detection+`}}}}`)
		for range 60 {
			p.play(t, time.Second, appendBytes(pcmBytes))
		}
		if next, _ := p.Next(nil); next.millis > most || next.millis < most-silentAfter.Milliseconds() {
			t.Errorf("with %s, %d ms are reserved, want about %d", detection, next.millis, most)
		}
		p.play(t, 0, `{"type":"input_audio_buffer.speech_started","audio_start_ms":10000}`)
		if next, _ := p.Next(nil); next.millis != 50_000 {
			t.Errorf("with %s, %d ms are reserved of speech that was reported late", detection, next.millis)
		}
	}
}
