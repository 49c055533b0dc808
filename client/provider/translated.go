package provider

import (
	"bytes"
	"encoding/json"
)

// The stream of a request with Translated is read by a translator, and by no client. It gets server-sent events from
// every provider, and the gateway's own refusals in one form, because not every dialect can tell their kinds apart.

// RefusalEventName names the event that ErrorEvent makes for such a stream. Its data has "kind" and "message".
const RefusalEventName = "bursar.refusal"

func refusalEvent(k Kind, message string) []byte {
	data, _ := json.Marshal(map[string]any{"kind": k, "message": message}) // a number and a string do not fail
	return []byte("event: " + RefusalEventName + "\ndata: " + string(data) + "\n\n")
}

// appendFrameAsEvent appends a frame of Converse as a server-sent event. An exception is an event by its name, or an error.
func appendFrameAsEvent(to []byte, f frame) ([]byte, error) {
	name := f.name
	if f.failed && !bytes.HasSuffix(name, []byte("Exception")) {
		name = []byte("error")
	}
	if bytes.ContainsAny(name, "\r\n") {
		return to, errFrame
	}
	return appendEvent(to, name, f.payload)
}

func appendEvent(to, name, data []byte) ([]byte, error) {
	if bytes.IndexByte(data, '\n') >= 0 || bytes.IndexByte(data, '\r') >= 0 { // a line end would end the event
		var line bytes.Buffer
		if json.Compact(&line, data) != nil {
			return to, errFrame
		}
		data = line.Bytes()
	}
	to = append(append(to, "event: "...), name...)
	return append(append(append(to, "\ndata: "...), data...), "\n\n"...), nil
}
