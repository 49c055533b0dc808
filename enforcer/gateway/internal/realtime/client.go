package realtime

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// ErrUnknown says that a message is of a type that may start work which nobody meters.
var ErrUnknown = errors.New("the message's type is unknown")

// imageTokens is what an image is taken for, as in any request.
const imageTokens = 1000

// Input is a client's message that may go to the provider.
type Input struct {
	Frame []byte // that goes out
	// Adds: the next response may be billed for it, or it may begin that response.
	Adds    bool
	Creates bool   // it is a response.create
	Clears  bool   // the provider answers with input_audio_buffer.cleared
	EventID string // of a response.create or a session.update, by which an error names it
	// References has the stored objects that it names.
	References []provider.Reference

	kind        string
	audio       int64 // bytes
	adds        Mark  // without that audio
	settings    object
	transcriber string
	apart       bool   // it is a response.create with input of its own, or outside the conversation
	ownInput    bool   // it has such input, and its output joins the conversation
	item        string // the id of the item that it creates
	edited      string // the item that it deletes, truncates or inserts after; empty: none
}

// Names are those of a session's model.
type Names struct{ Client, Provider string }

// ReadInput reads a client's message. id is given to a response.create or a session.update without an event_id.
// Errors: ErrUnknown, *provider.BodyError.
func ReadInput(m provider.Message, frame []byte, model Names, id string) (*Input, error) {
	in := &Input{Frame: frame, kind: m.Type}
	switch m.Type {
	case "input_audio_buffer.append":
		in.Adds, in.audio = true, audioBytes(len(m.Value("audio"))-len(`""`))
	case "input_audio_buffer.commit":
		in.Adds = true
	case "input_audio_buffer.clear":
		in.Clears = true
	case "response.cancel", "output_audio_buffer.clear", "conversation.item.retrieve":
	case "conversation.item.delete", "conversation.item.truncate":
		in.edited = m.Text("item_id")
	case "session.update", "response.create", "conversation.item.create":
		return in, in.readWhole(model, id)
	default:
		return nil, ErrUnknown
	}
	return in, nil
}

func audioBytes(base64 int) int64 { return int64(max(0, base64)) / 4 * 3 }

// readWhole reads a message that names models, tools or content. It is written anew, so that the provider cannot read
// another of two members with one name.
func (in *Input) readWhole(model Names, id string) error {
	whole, err := decode(in.Frame)
	if err != nil {
		return &provider.BodyError{Message: "The message is not valid JSON."}
	}
	name := map[string]string{"session.update": "session", "response.create": "response", "conversation.item.create": "item"}[in.kind]
	part, isObject := whole[name].(map[string]any)
	if in.Adds, in.Creates = true, name == "response"; !isObject && (whole[name] != nil || !in.Creates) {
		return &provider.BodyError{Param: name, Message: fmt.Sprintf("A message of the type %s needs %s as an object.", in.kind, name)}
	}
	if named, ok := part["model"]; ok && named != nil {
		// OpenAI ignores the model of a session.update, and its Agents SDK always names its own default there.
		if name != "session" && named != model.Client && named != model.Provider {
			return &provider.BodyError{Param: name + ".model", Message: fmt.Sprintf("This session's model is %s. To use another model, open a new session.", model.Client)}
		}
		part["model"] = model.Provider
	}
	if name != "item" {
		if in.EventID, _ = whole["event_id"].(string); in.EventID == "" {
			in.EventID, whole["event_id"] = id, id
		}
	}
	if in.Creates {
		in.apart = part["input"] != nil || part["conversation"] == "none"
		in.ownInput = part["input"] != nil && part["conversation"] != "none"
		in.count("", part["input"])
	}
	encoded, _ := json.Marshal(part)  // it was read from JSON
	in.Frame, _ = json.Marshal(whole) // likewise
	if name == "item" {
		in.count("", part)
		in.item, _ = part["id"].(string)
		in.edited, _ = whole["previous_item_id"].(string)
	} else {
		_ = json.Unmarshal(encoded, &in.settings) // null is no change
		in.transcriber = transcriberOf(in.settings)
	}
	refs, err := provider.References(encoded)
	for _, ref := range refs {
		if ref.Kind != provider.ObjectItem { // items belong to the session
			in.References = append(in.References, ref)
		}
	}
	return err
}

// IsAudio reports whether the message is about the audio buffer, and so names nothing that a policy could refuse.
func (in *Input) IsAudio() bool { return strings.HasPrefix(in.kind, "input_audio_buffer.") }

// Transcribes reports whether the message names a model for transcriptions.
func (in *Input) Transcribes() bool { return in.transcriber != "" }

// WithoutTranscription returns the rest of a session.update, which leaves the session's transcription as it is.
func (in *Input) WithoutTranscription(model Names) (*Input, error) {
	whole, _ := decode(in.Frame) // readWhole has written it
	session, _ := whole["session"].(map[string]any)
	audio, _ := session["audio"].(map[string]any)
	input, _ := audio["input"].(map[string]any)
	delete(input, "transcription")
	delete(session, "input_audio_transcription")
	rest := &Input{kind: in.kind}
	rest.Frame, _ = json.Marshal(whole) // it was read from JSON
	return rest, rest.readWhole(model, in.EventID)
}

func decode(frame []byte) (whole map[string]any, err error) {
	d := json.NewDecoder(bytes.NewReader(frame))
	d.UseNumber()
	err = d.Decode(&whole)
	return whole, err
}

// count adds up the content of items.
func (in *Input) count(name string, value any) {
	switch v := value.(type) {
	case []any:
		for _, element := range v {
			in.count(name, element)
		}
	case map[string]any:
		for name, member := range v {
			in.count(name, member)
		}
	case string:
		switch {
		case name == "audio":
			in.audio += audioBytes(len(v))
		case name == "image_url" && strings.HasPrefix(v, "data:"):
			in.adds.text += imageTokens
		default:
			in.adds.text += provider.Estimate([]byte(v))
		}
	}
}

// Apply takes in a message that goes to the provider.
func (s *Session) Apply(in *Input) {
	s.cache.edited(in.edited)
	s.cache.added(in.item)
	switch in.kind {
	case "input_audio_buffer.append":
		s.appended += in.audio
	case "input_audio_buffer.commit":
		s.commit(s.appended)
	case "input_audio_buffer.clear":
		s.consumed, s.speaking = s.appended, false
	case "conversation.item.create":
		s.added.text, s.added.millis = s.added.text+in.adds.text, s.added.millis+s.millis(in.audio)
	case "session.update":
		if s.settings, s.update = s.settings.with(in.settings), in.EventID; in.transcriber != "" {
			s.asked = in.transcriber
		}
	case "response.create":
		s.ownInput = s.ownInput || in.ownInput
	}
}
