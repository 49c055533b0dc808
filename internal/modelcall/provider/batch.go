package provider

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// The providers' own limits of a batch.
const (
	maxBatchLines    = 50_000  // OpenAI's
	maxBatchMessages = 100_000 // Anthropic's
	maxBatchMetadata = 16      // pairs
	maxCustomID      = 512     // bytes
)

// tierBatch is the service tier of every request in a batch, whatever the request or its result says.
const tierBatch = "batch"

// batchMark is the name in an OpenAI batch's metadata by which its sender can find it again.
const batchMark = "bursar_batch"

// batchPaths are the endpoints that OpenAI runs in batches.
var batchPaths = []string{
	"/v1/chat/completions", "/v1/responses", "/v1/completions", "/v1/embeddings", "/v1/moderations", "/v1/images/generations", "/v1/images/edits",
}

// BatchRequest is one request of a batch.
type BatchRequest struct {
	*Request
	CustomID string
	Place    string // where it is in the batch, as "line 7" or "requests[6]"
}

// InBatch makes a *BodyError name a place in a batch. Other errors stay as they are.
func InBatch(place string, err error) error {
	if bad, ok := errors.AsType[*BodyError](err); ok {
		return &BodyError{Param: bad.Param, TooLarge: bad.TooLarge, Message: "In " + place + " of the batch: " + bad.Message}
	}
	return err
}

// BatchOrder is the body of OpenAI's POST /v1/batches.
type BatchOrder struct {
	File     string // that has the requests
	Endpoint *Endpoint

	fields   map[string]json.RawMessage
	metadata map[string]json.RawMessage
}

// ReadBatchOrder reads the body of POST /v1/batches. The error is a *BodyError.
func ReadBatchOrder(body []byte) (*BatchOrder, error) {
	fields, err := batchFields(body, "input_file_id", "endpoint", "metadata")
	if err != nil {
		return nil, err
	}
	o := &BatchOrder{File: unquote(fields["input_file_id"]), fields: fields, metadata: map[string]json.RawMessage{}}
	if o.File == "" {
		return nil, refuse("input_file_id", "Missing required parameter: 'input_file_id'.")
	}
	path := unquote(fields["endpoint"])
	if !slices.Contains(batchPaths, path) {
		return nil, refuse("endpoint", "The parameter endpoint must be one of %s.", strings.Join(batchPaths, ", "))
	}
	o.Endpoint = exactly(path)
	if m := fields["metadata"]; !isNull(m) && json.Unmarshal(m, &o.metadata) != nil {
		return nil, refuse("metadata", "The parameter metadata must be an object.")
	}
	if delete(o.metadata, batchMark); len(o.metadata) >= maxBatchMetadata {
		return nil, refuse("metadata", "The parameter metadata has %d pairs. Send at most %d, because the gateway adds the pair %s.", len(o.metadata), maxBatchMetadata-1, batchMark)
	}
	return o, nil
}

// Body returns the order with a mark, which BatchState.Mark has from then on.
func (o *BatchOrder) Body(mark string) []byte {
	o.metadata[batchMark], _ = json.Marshal(mark) // strings and valid JSON do not fail
	o.fields["metadata"], _ = json.Marshal(o.metadata)
	body, _ := json.Marshal(o.fields)
	return body
}

// batchFields returns the members of an object, which are parts of its memory.
func batchFields(object []byte, decisive ...string) (map[string]json.RawMessage, error) {
	if !json.Valid(object) || object[space(object, 0)] != '{' {
		return nil, notAnObject("This", object)
	}
	fields := map[string]json.RawMessage{}
	return fields, eachField(object, decisive, func(name string, value []byte) error {
		fields[name] = value
		return nil
	})
}

// batchReader collects the requests of a batch.
type batchReader struct {
	endpoint *Endpoint
	most     int
	all      []BatchRequest
	places   map[string]string // by custom_id
}

// add reads one entry, whose member of the name bodyName is the request.
func (b *batchReader) add(place string, entry []byte, bodyName string) error {
	if len(b.all) == b.most {
		return &BodyError{TooLarge: true, Message: fmt.Sprintf("A batch may have at most %d requests. Split it.", b.most)}
	}
	fields, err := batchFields(entry, "custom_id", "method", "url", bodyName)
	if err != nil {
		return err
	}
	id := unquote(fields["custom_id"])
	switch {
	case id == "" || len(id) > maxCustomID:
		return refuse("custom_id", "The field custom_id must be a string of 1 to %d bytes.", maxCustomID)
	case b.places[id] != "":
		return refuse("custom_id", "This custom_id is already used in %s. Give each request its own.", b.places[id])
	case b.endpoint.Dialect == OpenAI && unquote(fields["method"]) != "POST":
		return refuse("method", "The field method must be POST.")
	case b.endpoint.Dialect == OpenAI && unquote(fields["url"]) != b.endpoint.Path:
		return refuse("url", "The field url must be the batch's endpoint, %s.", b.endpoint.Path)
	case isNull(fields[bodyName]):
		return refuse(bodyName, "Missing required parameter: '%s'.", bodyName)
	}
	r, err := Read(b.endpoint, fields[bodyName])
	if err != nil {
		return err
	}
	if r.Stream || r.Background {
		return refuse("stream", "A request in a batch can neither stream nor run in the background. Leave out stream and background.")
	}
	r.Tier, b.places[id] = tierBatch, place
	b.all = append(b.all, BatchRequest{r, id, place})
	return nil
}

// ReadBatchFile reads the input file of an OpenAI batch. The requests keep the file, which must not change.
// The error is a *BodyError that names the line.
func ReadBatchFile(e *Endpoint, file []byte) ([]BatchRequest, error) {
	b, n := batchReader{endpoint: e, most: maxBatchLines, places: map[string]string{}}, 0
	for rest := file; len(rest) > 0; {
		var line []byte
		line, rest, _ = bytes.Cut(rest, []byte("\n"))
		if n++; space(line, 0) == len(line) {
			continue
		}
		place := fmt.Sprint("line ", n)
		if bytes.ContainsRune(bytes.TrimSpace(line), '\r') { // a provider that ends lines there would read other requests
			return nil, InBatch(place, refuse("", "The line has a carriage return in it. End lines with a line feed."))
		}
		if err := b.add(place, line, "body"); err != nil {
			return nil, InBatch(place, err)
		}
	}
	if len(b.all) == 0 {
		return nil, refuse("input_file_id", "The file has no requests. Put one JSON object on each line.")
	}
	return b.all, nil
}

// ReadMessageBatch reads the body of Anthropic's POST /v1/messages/batches, as ReadBatchFile reads a file.
func ReadMessageBatch(body []byte) ([]BatchRequest, error) {
	fields, err := batchFields(body, "requests")
	if err != nil {
		if bad, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(body, &struct{}{})); ok {
			line := 1 + bytes.Count(body[:min(int(bad.Offset), len(body))], []byte("\n"))
			err = refuse("", "The body is not valid JSON in line %d, at byte %d.", line, bad.Offset)
		}
		return nil, err
	}
	b := batchReader{endpoint: exactly("/v1/messages"), most: maxBatchMessages, places: map[string]string{}}
	_ = elements(fields["requests"], func(entry []byte) bool { // what is no array has no requests
		place := fmt.Sprintf("requests[%d]", len(b.all))
		err = InBatch(place, b.add(place, entry, "params"))
		return err == nil
	})
	if err == nil && len(b.all) == 0 {
		err = refuse("requests", "The parameter requests must be an array of at least one request.")
	}
	if err != nil {
		return nil, err
	}
	return b.all, nil
}

// MessageBatchBody returns the body that ReadMessageBatch has read, with each request's Model in place of an alias.
func MessageBatchBody(body []byte, all []BatchRequest) []byte {
	var out []byte
	from := 0
	for _, r := range all {
		if r.Model != r.asked {
			start := cap(body) - cap(r.body) // both end where the body's memory ends
			out = append(append(out, body[from:start]...), r.patched(r.Model, false)...)
			from = start + len(r.body)
		}
	}
	if from == 0 {
		return body
	}
	return append(out, body[from:]...)
}

// LastLine returns the place at which an input file of OpenAI's is cut off.
func LastLine(file []byte) string { return fmt.Sprint("line ", 1+bytes.Count(file, []byte("\n"))) }

// LastMessage returns the place at which the body of a batch of Anthropic's is cut off, or "" if that is before its requests.
func LastMessage(body []byte) string {
	_, rest, _ := bytes.Cut(body, []byte(`"requests"`))
	rest, found := bytes.CutPrefix(rest[space(rest, 0):], []byte(":"))
	if !found {
		return ""
	}
	whole := 0
	_ = elements(rest, func([]byte) bool { whole++; return true }) // it fails where the body ends
	return fmt.Sprintf("requests[%d]", whole)
}
