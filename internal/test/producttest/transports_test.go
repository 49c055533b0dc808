package producttest

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/bursar-dev/bursar/client"
)

// modelCall is a call that each transport makes in its own way.
type modelCall struct {
	model    string   // empty: large
	text     string   // empty: Hello
	tool     object   // a hosted one
	tier     string   // its service_tier
	previous string   // the response that it continues
	headers  []string // names and values
}

// outcome is how a call has ended for its client.
type outcome struct {
	status int
	header http.Header
	text   string // all that the client has got
}

// transport makes a call with a key.
type transport struct {
	name string
	call func(c *cell, m modelCall) outcome
}

const (
	overHTTP, translated, overTurns, overRealtime, throughEnvoy = "HTTP", "translated HTTP", "Responses socket", "Realtime", "Envoy"

	callersAddress = "192.0.2.1" // that httptest gives a request
)

var transports = []transport{
	{overHTTP, func(c *cell, m modelCall) outcome { return c.serveHTTP(c.request(m, "/v1/responses", m.response())) }},
	{translated, func(c *cell, m modelCall) outcome {
		body := object{"model": m.model, "stream": true, "max_tokens": callLimit, "messages": []object{{"role": "user", "content": m.text}}}
		if m.tool != nil {
			body["tools"] = []object{m.tool}
		}
		if m.tier != "" {
			body["service_tier"] = m.tier
		}
		return c.serveHTTP(c.request(m, "/v1/chat/completions", body))
	}},
	{overTurns, func(c *cell, m modelCall) outcome {
		turn := m.response()
		turn["type"] = "response.create"
		return c.overSocket(m, "/v1/responses", turn)
	}},
	{overRealtime, func(c *cell, m modelCall) outcome {
		session := object{"type": "realtime", "instructions": m.text, "max_output_tokens": callLimit, "output_modalities": []string{"text"}, "audio": object{"input": object{"turn_detection": nil}}}
		if m.tool != nil {
			session["tools"] = []object{m.tool}
		}
		return c.overSocket(m, "/v1/realtime?model="+m.model, object{"type": "session.update", "session": session}, object{"type": "response.create"})
	}},
	{asInteraction, (*cell).interact},
	{throughEnvoy, func(c *cell, m modelCall) outcome { return c.throughEnvoy(c.request(m, "/v1/responses", m.response())) }},
}

// callLimit is each call's output limit.
const callLimit = 4000

func (m modelCall) response() object {
	body := object{"model": m.model, "stream": true, "max_output_tokens": callLimit, "input": m.text}
	if m.tool != nil {
		body["tools"] = []object{m.tool}
	}
	if m.tier != "" {
		body["service_tier"] = m.tier
	}
	if m.previous != "" {
		body["previous_response_id"] = m.previous
	}
	return body
}

func (c *cell) request(m modelCall, path string, body any) *http.Request {
	r := newRequest(http.MethodPost, path, c.key.Secret, body)
	for pair := range slices.Chunk(m.headers, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	return r
}

func (c *cell) serveHTTP(r *http.Request) outcome {
	w := httptest.NewRecorder()
	c.gateway.ServeHTTP(w, r)
	return outcome{w.Code, w.Header(), w.Body.String()}
}

// overSocket sends messages, and reads until a response has ended or is refused. A Realtime session stays open for the cell's
// next call if the cell wants that.
func (c *cell) overSocket(m modelCall, path string, messages ...object) outcome {
	o := outcome{status: http.StatusOK, header: http.Header{}}
	conn := c.socket
	if conn == nil {
		fromCaller := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			r.RemoteAddr = callersAddress + ":1234"
			c.gateway.ServeHTTP(w, r)
		})
		u := &upgrader{gateway: fromCaller, ResponseRecorder: httptest.NewRecorder(), decided: make(chan struct{}), ended: make(chan struct{})}
		opened, resp, err := websocket.Dial(context.Background(), "ws://gateway"+path, &websocket.DialOptions{HTTPClient: &http.Client{Transport: u}, HTTPHeader: c.request(m, path, nil).Header})
		if err != nil {
			return outcome{resp.StatusCode, resp.Header, string(must(io.ReadAll(resp.Body)))}
		}
		if conn, o.header = opened, resp.Header; c.keepsSocket {
			c.socket = conn
		} else {
			defer func() { conn.CloseNow(); <-u.ended }()
		}
	}
	go func() { // a pipe has no buffer
		for _, message := range messages {
			conn.Write(context.Background(), websocket.MessageText, must(json.Marshal(message)))
		}
	}()
	for {
		_, frame, err := conn.Read(context.Background())
		if err != nil {
			o.status, o.text = http.StatusBadGateway, o.text+err.Error()
			return o
		}
		var event struct {
			Type     string
			Status   int
			Headers  map[string]string
			Response struct{ Status string }
		}
		must(0, json.Unmarshal(frame, &event))
		o.text += string(frame)
		for name, value := range event.Headers {
			o.header.Set(name, value)
		}
		switch {
		case event.Type == "error":
			o.status = cmp.Or(event.Status, http.StatusBadGateway)
			return o
		case event.Response.Status == "completed", event.Response.Status == "incomplete":
			return o
		}
	}
}

// The numbers of the fields of Envoy's ProcessingRequest. Those of a ProcessingResponse are one less.
const (
	requestHeaders protowire.Number = iota + 2
	responseHeaders
	requestBody
	responseBody

	immediateResponse protowire.Number = 7
)

// wrap returns bytes as a field, inside the fields that the other numbers name, the outermost first.
func wrap(content []byte, numbers ...protowire.Number) []byte {
	for _, number := range slices.Backward(numbers) {
		content = protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), content)
	}
	return content
}

func varint(number protowire.Number, value uint64) []byte {
	return protowire.AppendVarint(protowire.AppendTag(nil, number, protowire.VarintType), value)
}

// unwrap returns the values of the field that the numbers lead to. A varint stays encoded.
func unwrap(message []byte, numbers ...protowire.Number) (values [][]byte) {
	if len(numbers) == 0 {
		return [][]byte{message}
	}
	for len(message) > 0 {
		number, kind, n := protowire.ConsumeTag(message)
		size := protowire.ConsumeFieldValue(number, kind, message[n:])
		value := message[n : n+size]
		if message = message[n+size:]; kind == protowire.BytesType {
			value, _ = protowire.ConsumeBytes(value)
		}
		if number == numbers[0] {
			values = append(values, unwrap(value, numbers[1:]...)...)
		}
	}
	return values
}

func headerMap(h http.Header) (entries []byte) {
	for name := range h {
		entries = append(entries, wrap(append(wrap([]byte(strings.ToLower(name)), 1), wrap([]byte(h.Get(name)), 3)...), 1)...)
	}
	return wrap(entries, 1)
}

// mutate applies a HeaderMutation.
func mutate(h http.Header, mutation []byte) {
	for _, set := range unwrap(mutation, 1, 1) {
		h.Set(string(unwrap(set, 1)[0]), string(unwrap(set, 3)[0]))
	}
	for _, name := range unwrap(mutation, 2) {
		h.Del(string(name))
	}
}

// grpcWriter is the processor's side of a stream.
type grpcWriter struct {
	*io.PipeWriter
	header http.Header
}

func (w grpcWriter) Header() http.Header { return w.header }
func (grpcWriter) WriteHeader(int)       {}
func (grpcWriter) Flush()                {}

// throughEnvoy plays Envoy's filter ext_proc, in front of the provider.
func (c *cell) throughEnvoy(r *http.Request) outcome {
	fromEnvoy, toProcessor := io.Pipe()
	fromProcessor, toEnvoy := io.Pipe()
	defer toProcessor.Close()
	grpc := httptest.NewRequest(http.MethodPost, "/envoy.service.ext_proc.v3.ExternalProcessor/Process", fromEnvoy)
	grpc.ProtoMajor, grpc.Header = 2, http.Header{"Authorization": {"Bearer " + rootToken}, "Bursar-Provider": {c.envoysProvider}}
	go func() {
		defer toEnvoy.Close()
		defer fromEnvoy.Close()
		c.gateway.ExtProc().ServeHTTP(grpcWriter{toEnvoy, http.Header{}}, grpc)
	}()
	send := func(parts ...[]byte) error {
		message := slices.Concat(parts...)
		_, err := toProcessor.Write(append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message...))
		return err
	}
	r.Header[":method"], r.Header[":path"] = []string{r.Method}, []string{r.URL.EscapedPath()}
	const fullDuplex = 4
	source := wrap(append(wrap([]byte("source.address"), 1), wrap([]byte(r.RemoteAddr), 2, 3)...), 9, 2, 1)
	go func(header, body []byte) {
		send(wrap(header, requestHeaders), source, wrap(append(varint(1, fullDuplex), varint(2, fullDuplex)...), 11))
		send(wrap(append(wrap(body, 1), varint(2, 1)...), requestBody))
	}(headerMap(r.Header), must(io.ReadAll(r.Body)))

	upstream, leave := context.WithCancel(context.Background())
	defer leave()
	var forwarded []byte
	o := outcome{status: http.StatusInternalServerError, header: http.Header{}}
	for {
		var head [5]byte
		if _, err := io.ReadFull(fromProcessor, head[:]); err != nil {
			return o
		}
		answer := make([]byte, binary.BigEndian.Uint32(head[1:]))
		must(io.ReadFull(fromProcessor, answer))
		for _, refusal := range unwrap(answer, immediateResponse) {
			status, _ := protowire.ConsumeVarint(unwrap(refusal, 1, 1)[0])
			o.status, o.text = int(status), string(unwrap(refusal, 3)[0])
			mutate(o.header, unwrap(refusal, 2)[0])
		}
		for _, mutation := range unwrap(answer, responseHeaders-1, 1, 2) {
			o.status = http.StatusOK
			mutate(o.header, mutation)
		}
		o.text += string(slices.Concat(unwrap(answer, responseBody-1, 1, 3, 3, 1)...))
		forwarded = append(forwarded, slices.Concat(unwrap(answer, requestBody-1, 1, 3, 3, 1)...)...)
		if whole := len(unwrap(answer, requestBody-1, 1, 3, 3, 2)) > 0; whole {
			go c.callUpstream(upstream, r, forwarded, send)
		}
	}
}

// callUpstream sends a request to the provider with Envoy's credential, and shows the processor its response.
func (c *cell) callUpstream(ctx context.Context, r *http.Request, body []byte, send func(...[]byte) error) {
	out := must(http.NewRequestWithContext(ctx, r.Method, "http://"+c.host+r.URL.Path, bytes.NewReader(body)))
	out.Header.Set("Authorization", "Bearer "+providerKey)
	resp, err := c.out.RoundTrip(out)
	if err != nil {
		return
	}
	defer resp.Body.Close()
	resp.Header[":status"] = []string{strconv.Itoa(resp.StatusCode)}
	send(wrap(headerMap(resp.Header), responseHeaders))
	for piece := make([]byte, 4096); err == nil; {
		var n int
		if n, err = resp.Body.Read(piece); n > 0 && send(wrap(piece[:n], responseBody, 1)) != nil {
			return
		}
	}
	send(wrap(varint(2, 1), responseBody))
}

func (o outcome) code() client.Code { return client.Code(o.header.Get(client.HeaderCode)) }
