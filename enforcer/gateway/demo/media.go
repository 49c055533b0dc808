package demo

import (
	"bytes"
	"encoding/json"
	"io"
	"mime"
	"mime/multipart"
)

// pixel is a PNG of one pixel, in base64.
const pixel = "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNkYPhfDwAChwGA60e6kgAAAABJRU5ErkJggg=="

// picture has the pixel where an answer has it, and where an event has it.
func picture() object {
	return object{"created": now(), "data": []any{object{"b64_json": pixel}}, "b64_json": pixel}
}

// silence is a WAV file without samples: 8 kHz, 8 bits, one channel.
const silence = "RIFF\x24\x00\x00\x00WAVEfmt \x10\x00\x00\x00\x01\x00\x01\x00\x40\x1f\x00\x00\x40\x1f\x00\x00\x01\x00\x08\x00data\x00\x00\x00\x00"

// readBody reads the request's JSON, or the fields of its form without the files.
func (x *exchange) readBody() error {
	_, params, _ := mime.ParseMediaType(x.r.Header.Get("Content-Type")) // anything else is JSON
	if params["boundary"] == "" {
		return json.Unmarshal(x.raw, &x.body)
	}
	x.body = object{}
	for form := multipart.NewReader(bytes.NewReader(x.raw), params["boundary"]); ; {
		part, err := form.NextPart()
		if err == io.EOF {
			x.body["stream"] = x.body["stream"] == "true"
			return nil
		}
		if err != nil {
			return err
		}
		if part.FileName() == "" {
			value, _ := io.ReadAll(part) // the next part has the error
			x.body[part.FormName()] = string(value)
		}
	}
}

// media answers a call for a picture or a transcript: in one piece, or as the last event of a stream.
func (x *exchange) media(stream bool, event string, answer object) {
	x.begin("media-")
	x.bill(Usage{Output: x.order.out})
	x.done(endStop, true)
	answer["usage"] = object{"type": "tokens", "input_tokens": x.order.in, "output_tokens": x.order.out, "total_tokens": x.order.in + x.order.out}
	if !stream {
		x.write(answer)
		return
	}
	answer["type"] = event
	_ = x.send("", answer) // a client that has left misses it
}

// speak answers with a recording, which tells no usage.
func (x *exchange) speak() {
	x.begin("media-")
	x.w.Header().Set("Content-Type", "audio/wav")
	_, _ = io.WriteString(x.w, silence) // a client that has left misses it
}
