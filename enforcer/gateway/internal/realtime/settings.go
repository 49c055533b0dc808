package realtime

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// Bytes in a second of audio.
const (
	pcmBytes  = 48_000 // 16 bits at 24 kHz
	g711Bytes = 8_000
)

// object is a JSON object, of which only the top level is read.
type object map[string]json.RawMessage

// at returns a member below o; nil if there is none.
func (o object) at(path ...string) json.RawMessage {
	for _, name := range path[:len(path)-1] {
		var below object
		if json.Unmarshal(o[name], &below) != nil {
			return nil
		}
		o = below
	}
	return o[path[len(path)-1]]
}

// either returns a setting under its name in the current API, or else under that of the beta.
func (o object) either(beta string, path ...string) json.RawMessage {
	if value := o.at(path...); value != nil {
		return value
	}
	return o[beta]
}

func text(value json.RawMessage) (s string) {
	_ = json.Unmarshal(value, &s) // what is no string names nothing
	return s
}

// settings are those of a session that change what a response is billed.
type settings struct {
	instructions, tools, limit json.RawMessage
	speaks                     bool
	detectsTurns               bool
	inputBytes, outputBytes    int64 // in a second
	silenceMillis              int64 // of audio without speech, that a turn may yet have

	// Made of the above, as members of a JSON object.
	prompt string
	hosted string // the tools that the provider runs, which policies judge
	tokens int64  // of prompt, roughly
}

func defaultSettings() settings {
	s := settings{speaks: true, detectsTurns: true, inputBytes: pcmBytes, outputBytes: pcmBytes}
	s.compose()
	return s
}

// with returns the settings after a change, of a session or for one response.
func (s settings) with(change object) settings {
	if len(change) == 0 {
		return s
	}
	set := func(setting *json.RawMessage, value json.RawMessage) {
		if value != nil {
			*setting = value
		}
	}
	set(&s.instructions, change["instructions"])
	set(&s.tools, change["tools"])
	set(&s.limit, change.either("max_response_output_tokens", "max_output_tokens"))
	s.readOutput(change)
	s.compose()
	return s
}

// readOutput reads whether a response is audio, and in which format.
func (s *settings) readOutput(o object) {
	var modalities []string
	if json.Unmarshal(o.either("modalities", "output_modalities"), &modalities) == nil && len(modalities) > 0 {
		s.speaks = slices.Contains(modalities, "audio")
	}
	s.outputBytes = bytesASecond(o.either("output_audio_format", "audio", "output", "format"), s.outputBytes)
}

// readAudio reads what the provider says of its input. A client's word does not count, because the provider may refuse it.
func (s *settings) readAudio(session object) {
	s.inputBytes = bytesASecond(session.either("input_audio_format", "audio", "input", "format"), s.inputBytes)
	detection := session.either("turn_detection", "audio", "input", "turn_detection")
	var turns struct {
		Padding uint32 `json:"prefix_padding_ms"`
		Idle    uint32 `json:"idle_timeout_ms"`
	}
	_ = json.Unmarshal(detection, &turns) // what is missing adds nothing
	s.detectsTurns, s.silenceMillis = string(detection) != "null", int64(turns.Padding)+int64(turns.Idle)
}

func bytesASecond(format json.RawMessage, otherwise int64) int64 {
	for _, g711 := range []string{"pcmu", "pcma", "g711"} {
		if bytes.Contains(format, []byte(g711)) {
			return g711Bytes
		}
	}
	if bytes.Contains(format, []byte("pcm")) {
		return pcmBytes
	}
	return otherwise
}

func transcriberOf(session object) string {
	var transcription object
	_ = json.Unmarshal(session.either("input_audio_transcription", "audio", "input", "transcription"), &transcription) // null turns it off
	return text(transcription["model"])
}

// compose writes the settings as the members of a request. Functions run at the client, so they are only text.
func (s *settings) compose() {
	var tools, functions, hosted []json.RawMessage
	_ = json.Unmarshal(s.tools, &tools) // the provider refuses what is no list
	for _, tool := range tools {
		var o object
		if json.Unmarshal(tool, &o) == nil && (o["type"] == nil || text(o["type"]) == "function") {
			functions = append(functions, tool)
		} else {
			hosted = append(hosted, tool)
		}
	}
	member := func(name string, value any) string {
		b, _ := json.Marshal(value) // it was read from JSON
		return `,"` + name + `":` + string(b)
	}
	s.prompt, s.hosted = member("instructions", s.instructions)+member("functions", functions)+member("max_output_tokens", s.limit), ""
	if s.tokens = provider.Estimate([]byte(s.prompt)); len(hosted) > 0 {
		s.hosted = member("tools", hosted)
	}
}
