package gateway

import (
	"bytes"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/translate"
	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// Bounds of a response that is translated in one piece.
const (
	maxTranslatedBody  = 64 << 20
	maxTranslatedError = 1 << 20
)

// beginReply returns what translates the response of an attempt, or nil for a native call.
func beginReply(c *call, to route) *translate.Reply {
	if to.translation == nil {
		return nil
	}
	return to.translation.Reply(eventOrNew(c.governed), time.Now().Unix(), c.request.Input)
}

// describeChanges sets the headers that say how the provider's request differs from the client's.
func (a *providerAttempt) describeChanges(h http.Header) {
	dropped := a.dropped
	if a.reply != nil {
		h.Set(client.HeaderTranslated, string(a.reply.To))
		h.Del(client.HeaderDropped)
		dropped = slices.Concat(a.reply.Dropped, a.dropped)
		sorting.Strings(dropped)
		dropped = slices.Compact(dropped)
	}
	if len(dropped) > 0 {
		h.Set(client.HeaderDropped, strings.Join(dropped, ", "))
	}
}

// translateResponse puts the response of an attempt into the client's API.
func (g *Gateway) translateResponse(a *providerAttempt) {
	resp, reply := a.response, a.reply
	if resp == nil {
		return
	}
	a.describeChanges(resp.Header)
	if reply == nil {
		return
	}
	memory := g.bodies.Lease(a.Account, responsePatience)
	if a.Succeeded() && reply.Streams() && resp.ContentLength < 0 {
		resp.Header.Set("Content-Type", translate.TypeEvents)
		resp.Body = &translatedStream{from: resp.Body, reply: reply, memory: memory, drains: a.drains, hangUp: a.watchdog.stop}
		return
	}
	var body []byte
	if inMemory, ok := resp.Body.(interface{ Bytes() []byte }); ok {
		body = inMemory.Bytes()
	} else if a.Succeeded() {
		body, _ = memory.ReadAll(resp.Body, resp.ContentLength, maxTranslatedBody) // a part of it is malformed
	} else {
		body, _ = memory.ReadAll(resp.Body, -1, maxTranslatedError) // what has come is all that can be passed on
	}
	status, contentType, out := reply.Whole(resp.StatusCode, body)
	_ = memory.Resize(int64(len(out))) // it is billed and made, so it is passed on in any case
	resp.Header.Set("Content-Type", contentType)
	resp.StatusCode, resp.ContentLength, resp.Body = status, int64(len(out)), &translatedBody{bytes.NewReader(out), resp.Body, memory}
}

// translatedBody is a response that was translated in one piece.
type translatedBody struct {
	io.Reader
	from   io.Closer
	memory *bodies.Lease
}

func (b *translatedBody) Close() error {
	b.memory.Release()
	return b.from.Close()
}

// lingerFor is how long a provider may keep its stream open after a complete response. Most close it at once, which lets
// the connection serve another call.
const lingerFor = time.Second

// translatedStream is the client's stream, made from the provider's as it is read.
type translatedStream struct {
	from   io.ReadCloser
	reply  *translate.Reply
	memory *bodies.Lease
	drains bool // the provider's stream is read to its end, for its usage, even if it cannot be translated

	mu    sync.Mutex // for reply and what follows; Read has it except while it waits for the provider
	ready []byte
	lent  *[copyBuffer]byte // the memory of ready; nil while the stream waits
	done  bool

	hangUp func()      // ends the request to the provider
	parked *time.Timer // calls hangUp; nil: the response is not complete
}

// Read implements io.Reader. With an empty p it waits for the next event, and holds no buffer meanwhile.
func (s *translatedStream) Read(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.ready) == 0 {
		if s.lent != nil {
			copyBuffers.Put(s.lent)
		}
		if s.lent, s.ready = nil, nil; s.done {
			return 0, io.EOF
		}
		s.fill()
	}
	n := copy(p, s.ready)
	s.ready = s.ready[n:]
	return n, nil
}

// keepAlive returns a harmless event, or nothing if the client's API has none or earlier events have yet to be read.
func (s *translatedStream) keepAlive() []byte {
	if !s.mu.TryLock() {
		return nil
	}
	defer s.mu.Unlock()
	if len(s.ready) > 0 {
		return nil
	}
	return s.reply.KeepAlive()
}

// wait returns when the provider has sent more. The caller holds mu.
func (s *translatedStream) wait() error {
	s.mu.Unlock()
	defer s.mu.Lock()
	_, err := s.from.Read(nil)
	return err
}

func (s *translatedStream) fill() {
	err := s.wait()
	if err == nil {
		in := copyBuffers.Get().(*[copyBuffer]byte)
		defer copyBuffers.Put(in)
		var n int
		n, err = s.from.Read(in[:])
		s.lent = copyBuffers.Get().(*[copyBuffer]byte)
		s.ready = s.reply.Feed(s.lent[:0], in[:n])
	}
	if err == nil {
		err = s.memory.Resize(2*s.reply.Kept() + int64(len(s.ready))) // its buffers grow by doubling
	}
	if s.done = err != nil || s.reply.Malformed() && !s.drains; err == io.EOF {
		err = nil
	}
	if s.done {
		s.ready = s.reply.End(s.ready, err)
	} else if s.reply.Finished() && s.parked == nil {
		s.parked = time.AfterFunc(lingerFor, s.hangUp)
	}
}

func (s *translatedStream) Close() error {
	if s.parked != nil {
		s.parked.Stop()
	}
	s.memory.Release()
	return s.from.Close()
}
