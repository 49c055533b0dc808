package socketmock

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/coder/websocket"
)

// Audio is PCM at 24 kHz. Zeros are silence, and a piece of silence ends speech.
const (
	// BytesASecond is the size of a second of audio.
	BytesASecond = 48_000

	heardBytesAToken  = BytesASecond / 10
	spokenBytesAToken = BytesASecond / 20

	cacheBlock = 64 // tokens
)

// session is one of the Realtime API.
type session struct {
	*socket
	model string

	turn         chan struct{} // a lock of the rest
	instructions string
	speaks       bool
	detection    any // nil: the client commits and asks for responses
	transcriber  string
	text, audio  int64 // tokens of the conversation
	cachedText   int64
	cachedAudio  int64
	cachedWith   string // the instructions that begin what is cached
	order        string // the latest text of the conversation
	appended     int64  // bytes
	buffered     int64
	speaking     bool
	items        int
	itemIDs      []string
	current      string // the response that writes to the conversation
	cancels      sync.Map
}

func newSession(on *socket, model string) *session {
	s := &session{socket: on, model: model, turn: make(chan struct{}, 1), instructions: "Be helpful.", speaks: true, detection: object{"type": "server_vad"}}
	s.send(object{"type": "session.created", "session": s.json()})
	return s
}

func modalities(speaks bool) []string {
	if speaks {
		return []string{"audio"}
	}
	return []string{"text"}
}

func (s *session) json() object {
	format := object{"type": "audio/pcm", "rate": 24000}
	input := object{"format": format, "turn_detection": s.detection, "transcription": nil}
	if s.transcriber != "" {
		input["transcription"] = object{"model": s.transcriber}
	}
	return object{
		"type": "realtime", "model": s.model, "instructions": s.instructions, "output_modalities": modalities(s.speaks), "max_output_tokens": "inf",
		"tools": []object{}, "audio": object{"input": input, "output": object{"format": format}},
	}
}

// settings are those of a session or a response.
type settings struct {
	Type, Model, Conversation string
	Instructions              *string
	Modalities                []string `json:"output_modalities"`
	Audio                     struct{ Input map[string]object }
}

func (s *session) take(m message) {
	s.turn <- struct{}{}
	defer func() { <-s.turn }()
	var with settings
	switch m.Type {
	case "session.update":
		if json.Unmarshal(m.Session, &with) != nil || with.Type != "realtime" || with.Model != "" && with.Model != s.model {
			s.refuse(m, "invalid_value", "session needs the type realtime, and keeps its model.")
			return
		}
		s.update(with)
	case "input_audio_buffer.append":
		s.hear(m)
	case "input_audio_buffer.commit":
		if s.buffered < heardBytesAToken {
			s.refuse(m, "input_audio_buffer_commit_empty", "The buffer has less than 100 ms of audio.")
			return
		}
		s.commit()
	case "input_audio_buffer.clear":
		s.buffered, s.speaking = 0, false
		s.send(object{"type": "input_audio_buffer.cleared"})
	case "conversation.item.create":
		s.order, s.text = string(m.Item), s.text+tokens(string(m.Item))
		var item struct{ ID string }
		_ = json.Unmarshal(m.Item, &item) // it may have no id
		s.add(item.ID, m.Item)
	case "conversation.item.delete": // the books keep all of the item
		at := slices.Index(s.itemIDs, m.ItemID)
		if at < 0 {
			s.refuse(m, "item_delete_invalid_item_id", "The conversation has no such item.")
			return
		}
		if s.itemIDs = slices.Delete(s.itemIDs, at, at+1); at < len(s.itemIDs)-1 { // the last response's input had it
			s.cachedText, s.cachedAudio = 0, 0
		}
		s.send(object{"type": "conversation.item.deleted", "item_id": m.ItemID})
	case "response.create":
		if _ = json.Unmarshal(m.Response, &with); with.Conversation != "none" && s.current != "" { // it may have no settings
			s.refuse(m, "conversation_already_has_active_response", "The conversation has an active response.")
			return
		}
		s.respond(with)
	case "conversation.item.retrieve":
		s.send(object{"type": "conversation.item.retrieved", "item": messageItem(m.ItemID, "user", "completed", object{"type": "input_audio"})})
	case "conversation.item.truncate": // the books keep all of the item
	case "response.cancel":
		if m.ResponseID == "" {
			m.ResponseID = s.current
		}
		if !s.cancel(m.ResponseID) {
			s.refuse(m, "response_cancel_not_active", "No response is active.")
		}
	default:
		s.refuse(m, "invalid_value", "Unknown type: "+m.Type)
	}
}

func (s *session) cancel(id string) bool {
	cancel, ok := s.cancels.Load(id)
	if ok {
		cancel.(context.CancelFunc)()
	}
	return ok
}

func (s *session) update(with settings) {
	if with.Instructions != nil {
		s.instructions = *with.Instructions
	}
	if len(with.Modalities) > 0 {
		s.speaks = with.Modalities[0] == "audio"
	}
	if detection, set := with.Audio.Input["turn_detection"]; set {
		if s.detection = nil; detection != nil {
			s.detection = detection
		}
	}
	if transcription, set := with.Audio.Input["transcription"]; set {
		s.transcriber, _ = transcription["model"].(string)
	}
	s.send(object{"type": "session.updated", "session": s.json()})
}

func (s *session) hear(m message) {
	audio, err := base64.StdEncoding.DecodeString(m.Audio)
	if err != nil || len(audio) == 0 {
		s.refuse(m, "invalid_value", "audio is not base64.")
		return
	}
	millis, silent := s.appended*1000/BytesASecond, bytes.Count(audio, []byte{0}) == len(audio)
	switch s.appended += int64(len(audio)); {
	case s.detection == nil:
	case !silent && !s.speaking:
		s.speaking, s.buffered = true, 0
		s.send(object{"type": "input_audio_buffer.speech_started", "audio_start_ms": millis, "item_id": fmt.Sprint("item_", s.items+1)})
	case silent && s.speaking:
		s.send(object{"type": "input_audio_buffer.speech_stopped", "audio_end_ms": millis, "item_id": fmt.Sprint("item_", s.items+1)})
		if s.commit(); s.current == "" {
			s.respond(settings{})
		}
	}
	s.buffered += int64(len(audio))
}

// commit makes an item of the buffer, and transcribes it: whisper-1 by the second, and other models by the token.
func (s *session) commit() {
	heard, millis := s.buffered/heardBytesAToken, s.buffered*1000/BytesASecond
	s.audio, s.buffered, s.speaking, s.items = s.audio+heard, 0, false, s.items+1
	item := fmt.Sprint("item_", s.items)
	s.send(object{"type": "input_audio_buffer.committed", "item_id": item})
	s.add(item, messageItem(item, "user", "completed", object{"type": "input_audio"}))
	if s.transcriber == "" {
		return
	}
	billed := map[string]int64{"input_tokens": heard, "input_audio_tokens": heard, "output_tokens": 3}
	usage := object{"type": "tokens", "input_tokens": heard, "output_tokens": 3, "total_tokens": heard + 3, "input_token_details": object{"audio_tokens": heard, "text_tokens": 0}}
	if s.transcriber == "whisper-1" {
		billed, usage = map[string]int64{"input_seconds": millis}, object{"type": "duration", "seconds": float64(millis) / 1000}
	}
	b := s.bill("transcription_", s.transcriber, billed)
	go func() {
		s.pause(context.Background())
		s.with(func() { b.Ended = true })
		s.send(object{"type": "conversation.item.input_audio_transcription.completed", "item_id": item, "content_index": 0, "transcript": "Hello there.", "usage": usage})
	}()
}

// add appends an item to the conversation. Clients learn the order from previous_item_id.
func (s *session) add(id string, item any) {
	var previous any
	if n := len(s.itemIDs); n > 0 {
		previous = s.itemIDs[n-1]
	}
	s.itemIDs = append(s.itemIDs, id)
	s.send(object{"type": "conversation.item.added", "item": item, "previous_item_id": previous})
}

func messageItem(id, role, status string, content ...object) object {
	return object{"id": id, "type": "message", "role": role, "status": status, "content": append([]object{}, content...)}
}

func (s *session) respond(with settings) {
	speaks, instructions := s.speaks, s.instructions
	if len(with.Modalities) > 0 {
		speaks = with.Modalities[0] == "audio"
	}
	if with.Instructions != nil {
		instructions = *with.Instructions
	}
	if instructions != s.cachedWith || s.Uncached.Load() {
		s.cachedText, s.cachedAudio = 0, 0
	}
	text := tokens(instructions) + s.text
	b := s.bill("resp_", s.model, map[string]int64{
		"input_tokens": text + s.audio, "input_audio_tokens": s.audio,
		"cached_tokens": s.cachedText + s.cachedAudio, "cached_audio_tokens": s.cachedAudio,
	})
	response := object{"id": b.ID, "object": "realtime.response", "status": "in_progress", "output_modalities": modalities(speaks), "conversation_id": nil}
	if with.Conversation != "none" {
		s.current, response["conversation_id"] = b.ID, "conv_1"
		s.cachedWith, s.cachedText, s.cachedAudio = instructions, text-text%cacheBlock, s.audio-s.audio%cacheBlock
	}
	ctx, cancel := context.WithCancel(s.ctx)
	s.cancels.Store(b.ID, cancel)
	s.send(object{"type": "response.created", "response": response})
	s.send(object{"type": "rate_limits.updated", "rate_limits": []object{{"name": "requests", "limit": 1000, "remaining": 999, "reset_seconds": 60}}})
	go s.speak(ctx, b, response, speaks, s.order+instructions)
}

func (s *session) speak(ctx context.Context, b *Bill, response object, speaks bool, order string) {
	want, made := s.output(order), int64(0)
	id := "item_" + b.ID
	s.send(object{"type": "response.output_item.added", "response_id": b.ID, "output_index": 0, "item": messageItem(id, "assistant", "in_progress")})
	s.turn <- struct{}{}
	s.add(id, messageItem(id, "assistant", "in_progress"))
	<-s.turn
	piece := object{"type": "response.output_text.delta", "response_id": b.ID, "item_id": id, "output_index": 0, "content_index": 0, "delta": " the"}
	if speaks {
		piece["type"], piece["delta"] = "response.output_audio.delta", base64.StdEncoding.EncodeToString(make([]byte, spokenBytesAToken))
	}
	for goesOn := true; made < want && goesOn; goesOn = s.pause(ctx) {
		made++
		s.with(func() {
			if b.Usage["output_tokens"] = made; speaks {
				b.Usage["output_audio_tokens"] = made
			}
		})
		if s.send(piece); strings.Contains(order, "[[close]]") {
			_ = s.conn.Close(websocket.StatusGoingAway, "The session has expired.") // the client may have left
			break
		}
	}
	s.send(object{"type": "response.output_item.done", "response_id": b.ID, "output_index": 0, "item": messageItem(id, "assistant", "completed")})
	s.turn <- struct{}{}
	defer func() { <-s.turn }()
	s.cancels.Delete(b.ID)
	s.with(func() { b.Ended = true })
	u := b.Usage
	if s.current == b.ID {
		s.current, s.audio, s.text = "", s.audio+u["output_audio_tokens"], s.text+made-u["output_audio_tokens"]
	}
	if response["status"] = "completed"; made < want {
		response["status"] = "cancelled"
	}
	response["usage"] = object{
		"input_tokens": u["input_tokens"], "output_tokens": made, "total_tokens": u["input_tokens"] + made,
		"input_token_details": object{
			"text_tokens": u["input_tokens"] - u["input_audio_tokens"], "audio_tokens": u["input_audio_tokens"], "image_tokens": 0, "cached_tokens": u["cached_tokens"],
			"cached_tokens_details": object{"text_tokens": u["cached_tokens"] - u["cached_audio_tokens"], "audio_tokens": u["cached_audio_tokens"], "image_tokens": 0},
		},
		"output_token_details": object{"text_tokens": made - u["output_audio_tokens"], "audio_tokens": u["output_audio_tokens"]},
	}
	s.send(object{"type": "response.done", "response": response})
	if strings.Contains(order, "[[again]]") && made == want { // as for a turn that was sent before this one's end
		s.respond(settings{})
	}
}
