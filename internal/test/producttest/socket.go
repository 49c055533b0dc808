package producttest

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"time"

	"github.com/coder/websocket"
)

// apiSocket is the value of the option api for a streamed call that is a turn on a WebSocket of the Responses API.
const apiSocket = "socket"

// overSocket makes a call as a turn, and writes its messages to w as the response to the same call by HTTP.
func overSocket(gateway http.Handler, w http.ResponseWriter, r *http.Request) {
	var turn object
	must(0, json.NewDecoder(r.Body).Decode(&turn))
	turn["type"], turn["store"] = "response.create", false
	u := &upgrader{gateway: gateway, ResponseRecorder: httptest.NewRecorder(), decided: make(chan struct{}), ended: make(chan struct{})}
	defer func() { <-u.ended }() // as an HTTP call's handler does, it has then settled the turn
	conn, refusal, err := websocket.Dial(context.Background(), "ws://gateway/v1/responses", &websocket.DialOptions{HTTPClient: &http.Client{Transport: u}, HTTPHeader: r.Header})
	if err != nil {
		maps.Copy(w.Header(), refusal.Header)
		w.WriteHeader(refusal.StatusCode)
		must(io.Copy(w, refusal.Body))
		return
	}
	defer conn.CloseNow()
	conn.SetReadLimit(-1)
	err = conn.Write(r.Context(), websocket.MessageText, must(json.Marshal(turn)))
	for begun := false; err == nil; begun = true {
		var frame []byte
		if _, frame, err = conn.Read(r.Context()); err != nil {
			return
		}
		var event struct {
			Type    string
			Status  int
			Headers map[string]string
		}
		must(0, json.Unmarshal(frame, &event))
		if !begun {
			for name, value := range event.Headers {
				w.Header().Set(name, value)
			}
			w.WriteHeader(cmp.Or(event.Status, http.StatusOK))
		}
		if fmt.Fprintf(w, "event: %s\ndata: %s\n\n", event.Type, frame); event.Type == "error" || event.Type == "response.incomplete" {
			return
		}
	}
}

// upgrader takes a handshake to a gateway without a server.
type upgrader struct {
	gateway http.Handler
	*httptest.ResponseRecorder
	client         net.Conn // nil: the handshake is refused
	decided, ended chan struct{}
}

// RoundTrip implements http.RoundTripper.
func (u *upgrader) RoundTrip(r *http.Request) (*http.Response, error) {
	go func() {
		defer close(u.ended)
		u.gateway.ServeHTTP(u, r)
	}()
	select {
	case <-u.ended:
		return u.Result(), nil
	case <-u.decided:
		return &http.Response{StatusCode: u.Code, Header: u.Header(), Body: u.client}, nil
	}
}

// Hijack implements http.Hijacker.
func (u *upgrader) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	var conn net.Conn
	conn, u.client = net.Pipe()
	close(u.decided)
	return conn, bufio.NewReadWriter(bufio.NewReader(conn), bufio.NewWriter(conn)), nil
}

// serveTurn is serveChat for the one turn of a socket.
func (p *provider) serveTurn(w http.ResponseWriter, r *http.Request) {
	conn, err := websocket.Accept(w, r, nil)
	if err != nil {
		return
	}
	defer conn.CloseNow()
	var turn struct {
		Model string
		Limit int64 `json:"max_output_tokens"`
		Input []struct{ Content string }
	}
	_, frame, err := conn.Read(context.Background())
	if err != nil {
		return
	}
	must(0, json.Unmarshal(frame, &turn))
	open := conn.CloseRead(context.Background())
	send := func(event object) { _ = conn.Write(open, websocket.MessageText, must(json.Marshal(event))) } // open ends if the gateway has left
	prompt, o := p.accept(providerRequest{Model: turn.Model, Messages: turn.Input})
	if time.Sleep(o.takes); o.fails {
		send(object{"type": "error", "status": http.StatusInternalServerError, "error": object{"message": "The server had an error.", "type": "server_error"}})
		<-open.Done()
		return
	}
	response := object{"id": "turn-" + prompt, "model": cmp.Or(deployments[turn.Model], turn.Model)}
	send(object{"type": "response.created", "response": response})
	for o.output < turn.Limit {
		tokens := min(chunkTokens, turn.Limit-o.output)
		o = p.books(prompt, func(o *order) { o.output += tokens })
		send(object{"type": "response.output_text.delta", "item_id": "m", "delta": strings.Repeat(cmp.Or(o.word, " the"), int(tokens))})
		select {
		case <-time.After(chunkTime):
		case <-open.Done():
			return
		}
	}
	response["usage"] = object{"input_tokens": promptTokens, "output_tokens": o.output, "total_tokens": promptTokens + o.output}
	send(object{"type": "response.incomplete", "response": response})
	<-open.Done()
}
