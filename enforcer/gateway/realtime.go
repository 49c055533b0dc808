package gateway

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/realtime"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/socket"
	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/modelcall/vendorerror"
	"github.com/bursar-dev/bursar/internal/netpoll"
)

// A Realtime session passes messages between a client and one provider. Each response and each transcription is a call.
//
// Invariants:
//   - A message that may begin a call, or add to its input, goes out only when that call is reserved (realtime_reserve.go).
//   - Every call that the provider begins is metered, also one without a reservation, which is canceled at once (realtime_call.go).
//   - The provider's socket is read until all that it was sent has been answered, and its calls have reported their usage.
//     The client cannot delay that reading.
//   - The client's socket is read while its messages are held, so that its pings are answered (realtime_wait.go).
//   - A refusal that reservations have caused ends a session only once its own calls are settled (realtime_wait.go).
//   - A session goes on only with settings that the client has sent, or has been told of.

const (
	// usageWait is how long the provider has to report a canceled response, or to answer the last message of a session.
	usageWait = 5 * time.Second

	// ownEvent begins the event_id of the gateway's own messages. The client hears nothing of them.
	ownEvent = "bursar_own_"

	// paramDeployment names the model at Azure's path /openai/realtime.
	paramDeployment = "deployment"
)

// session is a Realtime session.
type session struct {
	*clientSocket
	model    string  // as the client names it, or the fallback that has replaced that; fixed once provider is set
	to       route   // at which the socket is open; each call is routed anew, and must come to the same provider
	failed   []route // whose handshake has failed
	provider *socket.Conn
	secrets  []string       // of the provider, which its errors may quote
	toClient *socket.Events // keeps the gateway's messages in order with the provider's
	metering sync.WaitGroup
	standing standing
	inbox    *socket.Inbox[clientMessage]
	patience context.Context // ends when the client has sent its last message: nothing waits for a budget after that
	wasCut   atomic.Bool     // a response was canceled for lack of budget, and the client has not been told

	mu       sync.Mutex
	state    realtime.Session
	who      client.CheckRequest     // of the latest reservation
	asked    []*askedResponse        // that the provider has not answered, oldest first
	running  map[string]*sessionCall // by the id of the response, or of the item that is transcribed
	busy     int                     // calls that are asked for or not settled
	finished int64                   // calls that have ended
	madeWay  bool                    // see makeWay
	changed  chan struct{}           // is closed when busy or clears falls
	clears   int                     // of the audio buffer, that the provider has not confirmed
	messages int64
	status   socket.Status // with which the client's socket is closed; 0: the session has not ended
	reason   string
	gone     bool // the provider's socket has ended
}

func (g *Gateway) serveRealtime(c *clientSocket, w http.ResponseWriter, r *http.Request) {
	patience, lastMessage := context.WithCancel(c.calls.Context())
	defer lastMessage()
	query := r.URL.Query()
	s := &session{
		clientSocket: c, model: cmp.Or(query.Get("model"), query.Get(paramDeployment)), state: realtime.New(), standing: newStanding(),
		inbox: socket.NewInbox[clientMessage](c.lease()), patience: patience,
		toClient: socket.NewEvents(c.lease()), running: map[string]*sessionCall{}, changed: make(chan struct{}),
	}
	defer s.standing.release()
	if g.answersItself(w, s.calls) || !s.open(w) {
		return
	}
	defer s.provider.Close(socket.Normal, "")
	var err error
	if s.conn, err = accept(w, r); err != nil {
		return
	}
	s.activity = socket.Watch(g.sockets.draining, &g.running, func(why error) { s.end(socket.GoingAway, why) })
	var parts sync.WaitGroup
	parts.Go(s.writeClient)
	parts.Go(s.readProvider)
	parts.Go(s.keepReserved)
	parts.Go(func() {
		defer s.inbox.Close()
		defer lastMessage()
		defer g.survive()
		if err := s.read(s.receive, s.reject); err != nil {
			s.end(socket.TooLarge, err)
		}
	})
	for next, ok := s.inbox.Take(); ok; next, ok = s.inbox.Take() {
		s.take(next.Message, next.frame)
		next.memory.Release()
	}
	s.end(socket.Normal, nil)
	s.activity.Stop()
	s.awaitProvider()
	s.provider.Close(socket.Normal, "")
	parts.Wait()
	s.metering.Wait()
}

// open reserves the first response and connects to a provider. Otherwise it refuses the handshake.
func (s *session) open(w http.ResponseWriter) bool {
	var refusal *http.Response // of the latest provider
	var unreached error
	err := s.checkURL()
	for err == nil {
		if err = s.reserveWhenFree(nil); err != nil {
			break
		}
		first := s.standing.response.take()
		s.standing.response <- first
		s.to = first.to
		if refusal, unreached = s.dial(first.governed.Decision()); s.provider != nil {
			if first.said != s.model {
				w.Header().Set(client.HeaderFallback, first.said)
			}
			s.model = first.said
			return true
		}
		s.standing.release()
		s.failed = append(s.failed, s.to)
		if refusal == nil {
			continue
		}
		// No vendor bills a handshake, so even a timeout goes on to the next provider.
		if reading := readError(refusal, vendorerror.AnyVendor); reading.BlamesProvider() {
			s.g.refusedHandshake(s.account, s.to, refusal.StatusCode, reading.Cause)
		} else {
			err = errNoOtherProvider
		}
	}
	switch noneLeft := len(s.failed) > 0 && (err == errNoOtherProvider || isBlocked(err)); {
	case noneLeft && refusal != nil:
		s.g.relayFrom(s.failed[len(s.failed)-1], w, s.calls, refusal)
	case noneLeft:
		s.g.deny(w, s.calls, s.endpoint.Dialect, unreached)
	default:
		s.g.deny(w, s.calls, s.endpoint.Dialect, s.requestMore(err))
	}
	return false
}

func (s *session) checkURL() error {
	switch {
	case s.calls.URL.Query().Get("intent") == "transcription":
		return &provider.BodyError{Param: "intent", Message: "Bursar's gateway does not support transcription-only sessions. Use /v1/audio/transcriptions, or a session with a model."}
	case s.model == "":
		return &provider.BodyError{Param: "model", Message: "Missing required parameter: 'model'. Connect to /v1/realtime?model=NAME."}
	}
	return nil
}

// cancelable returns a route whose calls are cut at a limit and when their client leaves. on_hangup says what a disconnect
// does at the provider, but a session ends its responses with response.cancel.
func cancelable(to route) route {
	p := *to.Provider
	p.OnHangup, to.Provider = OnHangupCancel, &p
	return to
}

// dial sets provider, or returns the provider's refusal, or that it cannot be reached.
func (s *session) dial(admitted *client.CheckResponse) (refusal *http.Response, err error) {
	out, err := outgoing(s.calls.Context(), s.calls, s.to)
	if err == nil {
		query, param := url.Values{}, "model"
		if strings.HasSuffix(out.URL.Path, "/openai/realtime") && s.to.Kind == KindAzure {
			query, param = out.URL.Query(), paramDeployment // with its api-version
		}
		query.Set(param, s.to.model)
		out.URL.RawQuery = query.Encode()
		refusal, err = s.g.sources.signing(s.to.Provider, transportFunc(func(signed *http.Request) (resp *http.Response, err error) {
			s.secrets = secretsIn(signed.Header)
			s.provider, resp, err = socket.Dial(s.g.network(s.to), signed)
			return resp, err
		})).RoundTrip(out)
	}
	if err == nil && refusal.StatusCode/100 == 3 {
		err = errRedirect
	}
	if err != nil {
		s.g.log.Warn("a provider has failed", "provider", s.to.ID, "cause", causeOf(err), "error", err)
		return nil, &badProviderError{message: s.to.worded(whyUnreached(s.to, err), admitted)}
	}
	return refusal, nil
}

type transportFunc func(*http.Request) (*http.Response, error)

func (f transportFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// end ends the session for its client, who is told why unless that is nil. Its running calls end as after a disconnect.
func (s *session) end(status socket.Status, why error) { s.endAfter(provider.Message{}, status, why) }

// endAfter is end because of a client's message, which the error names.
func (s *session) endAfter(m provider.Message, status socket.Status, why error) {
	s.mu.Lock()
	first := s.status == 0
	s.status = cmp.Or(s.status, status)
	s.mu.Unlock()
	if !first {
		return
	}
	if hasLeft := s.patience.Err() != nil && errors.Is(why, context.Canceled); why != nil && !hasLeft {
		s.refuse(m, s.requestMore(why))
	}
	s.left()
	s.toClient.End(io.EOF)
}

// refuse tells the client why a message has not gone out.
func (s *session) refuse(m provider.Message, why error) {
	ofTranscriber, isTranscriber := errors.AsType[transcriberError](why)
	if isTranscriber {
		why = ofTranscriber.error
	}
	refusal := s.refusal(why)
	if isTranscriber {
		refusal.Error["param"] = "session.audio.input.transcription.model"
	}
	if refusal.EventID = ownEvent + client.NewEventID(); m.Text("event_id") != "" {
		refusal.Error["event_id"] = m.Text("event_id")
	}
	_ = s.toClient.Add(refusal.bytes()) // writeClient ends a session whose queue has failed
}

// writeClient sends the client its messages, and then closes its socket.
func (s *session) writeClient() {
	defer s.toClient.Close()
	var err error
	for to := (&socket.Messages{To: s.conn}); err == nil; {
		if _, err = s.toClient.Read(nil); err == nil {
			buffer := copyBuffers.Get().(*[copyBuffer]byte)
			n, _ := s.toClient.Read(buffer[:]) // its error comes again
			_, err = to.Write(buffer[:n])
			copyBuffers.Put(buffer)
		}
	}
	s.end(socket.Failed, nil)
	s.mu.Lock()
	status, reason := s.status, s.reason
	s.mu.Unlock()
	s.conn.Close(status, reason)
}

// clientMessage is one that waits in the inbox.
type clientMessage struct {
	provider.Message
	frame  []byte
	memory *bodies.Lease
}

var errTooMuchHeld = &gatewayError{message: "This session sent too much data while it waited for a budget check. Open a new session."}

// receive queues a client's message.
func (s *session) receive(m provider.Message, frame []byte, memory *bodies.Lease) {
	if s.calls.Context().Err() != nil {
		memory.Release()
	} else if !s.inbox.Put(clientMessage{m, frame, memory}, len(frame)) {
		memory.Release()
		s.end(socket.Refused, errTooMuchHeld)
	}
}

// reject answers a message that does not go out. If that may have had settings, the session ends: an agent would otherwise go
// on, and be billed, without its instructions and tools.
func (s *session) reject(m provider.Message, why error) {
	mayHaveSettings := m.Type == typeUpdate || errors.Is(why, bodies.ErrFull)
	if mayHaveSettings || !isAboutMessage(why) {
		s.endAfter(m, socket.Refused, why)
		return
	}
	s.refuse(m, why)
	s.standing.wake() // the attempt may have given the reservation up
}

const typeUpdate = "session.update"

// take passes a client's message on, once what it adds is reserved.
func (s *session) take(m provider.Message, frame []byte) {
	if s.calls.Context().Err() != nil {
		return
	}
	if m.Type != "input_audio_buffer.append" {
		s.g.mask(frame)
		s.g.maskOwnKey(s.calls, frame)
	}
	s.messages++
	names := realtime.Names{Client: s.model, Provider: s.to.model}
	in, err := realtime.ReadInput(m, frame, names, fmt.Sprint("event_bursar_", s.messages))
	if errors.Is(err, realtime.ErrUnknown) {
		err = unknownMessage(m)
	}
	if err == nil && len(in.References) > 0 {
		_, err = s.g.locate(s.calls.Context(), ownerOf(s.caller()), in.References, []route{s.to})
	}
	if err == nil {
		err = s.admit(in)
	}
	if refused, ok := errors.AsType[transcriberError](err); ok && m.Type == typeUpdate && in.Transcribes() {
		// SDKs name a transcriber by default, and an agent works without one. So the client is told, and the rest applies.
		s.refuse(m, refused)
		if in, err = in.WithoutTranscription(names); err == nil {
			err = s.admit(in)
		}
	}
	switch {
	case err == nil:
		_ = s.provider.Send(in.Frame) // readProvider sees that the socket has ended
	case in != nil && in.IsAudio():
		s.end(socket.Refused, err)
	default:
		s.reject(m, err)
	}
}

// isAboutMessage reports whether a refusal leaves the session able to go on without the message.
func isAboutMessage(err error) bool {
	_, malformed := errors.AsType[*provider.BodyError](err)
	_, missing := errors.AsType[*noObjectError](err)
	return malformed || missing || isAboutModel(err) || decisionOf(err).Code == client.CodeToolBlocked
}

func (s *session) caller() client.CheckRequest {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.who
}

// readProvider passes the provider's events to the client, and to the calls that they belong to.
func (s *session) readProvider() {
	memory := s.g.bodies.Lease(s.account, responsePatience)
	defer memory.Release()
	for {
		frame, err := s.provider.Read(memory)
		if err != nil {
			s.providerGone(err)
			return
		}
		if len(frame) >= netpoll.LongBodyBytes {
			netpoll.Yield()
		}
		e := provider.ReadEvent(frame)
		if e.Type == "error" || strings.HasSuffix(e.Type, ".failed") || e.Type == "response.done" && e.Text("response", "status") == "failed" {
			overwrite(frame, s.secrets)
		}
		if isForClient(e) {
			_ = s.toClient.Add(frame) // the calls are metered without a client, too
		}
		s.observe(e, frame)
		memory.Release()
	}
}

// isForClient reports whether an event is neither about the gateway's own message nor, like the headers in ofPayer, about the
// account that pays, which tenants may share.
func isForClient(e provider.Message) bool {
	if e.Type == "error" {
		return !strings.HasPrefix(e.Text("error", "event_id"), ownEvent)
	}
	return e.Type != "rate_limits.updated"
}

// providerGone ends the calls with what has come of them, and passes the provider's close on.
func (s *session) providerGone(err error) {
	status, reason, closed := socket.CloseReason(err)
	s.mu.Lock()
	s.gone = true
	for _, c := range s.running {
		c.events.End(io.ErrUnexpectedEOF)
	}
	for len(s.asked) > 0 {
		s.dropAsked(s.asked[0])
	}
	if s.status == 0 {
		s.reason = withoutSecrets(reason, s.secrets)
	}
	s.signal()
	s.mu.Unlock()
	const firstOfApplications = 3000
	switch {
	case closed && (status == socket.Normal || status == socket.GoingAway || status == socket.Refused || status >= firstOfApplications):
		s.end(status, nil)
	default:
		s.end(socket.Failed, &badProviderError{message: "The provider's connection has ended. Open a new session."})
	}
}

// signal wakes all who wait for a change. The caller holds mu.
func (s *session) signal() {
	close(s.changed)
	s.changed = make(chan struct{})
}

// await waits until a condition holds under mu, and reports false if ctx ends first.
func (s *session) await(ctx context.Context, condition func() bool) bool {
	for {
		s.mu.Lock()
		holds, changed := condition(), s.changed
		s.mu.Unlock()
		if holds {
			return true
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}

// awaitProvider waits for the calls that the client's last messages have begun. The provider handles messages in order, so
// those calls are known once it has cleared the audio buffer, and no speech is left to begin another.
func (s *session) awaitProvider() {
	s.mu.Lock()
	s.clears++
	s.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), usageWait)
	defer cancel()
	if s.provider.Send([]byte(`{"type":"input_audio_buffer.clear","event_id":"`+ownEvent+`clear"}`)) == nil {
		s.await(ctx, func() bool { return s.gone || s.clears <= 0 && len(s.asked) == 0 })
	}
	s.await(context.Background(), func() bool { return s.gone || len(s.running) == 0 }) // each has its watchdog
}
