package peer

import (
	"bufio"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"sync"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/bursar-dev/bursar/fsm/lease"
)

const (
	// maxRequestsPerConn and maxRequestBytesPerConn bound the requests of one connection that are
	// being answered. At either bound, the server stops reading from the connection, which slows
	// the caller down.
	maxRequestsPerConn     = 1024
	maxRequestBytesPerConn = 4 * maxPayloadBytes
	// maxRequests bounds the requests of all connections of one lane that are being answered.
	// Further ones are refused.
	maxRequests = 8192
)

// Caller is the authenticated other end of a connection.
type Caller struct {
	Name string
	Run  string
	Addr string // where it says that it can be dialed

	Number lease.NodeNum // as in its Hello

	lane Purpose // what its connection is for
}

// Caller returns the process that introduces itself.
func (h Hello) Caller() Caller {
	return Caller{Name: h.Name, Run: h.Run, Addr: h.Addr, Number: h.Number}
}

// Server answers the requests of peers' connections.
type Server struct {
	handle func(ctx context.Context, from Caller, m Method, body []byte) ([]byte, error)
	log    *slog.Logger
	slots  map[Purpose]chan struct{} // by lane
}

// NewServer returns a server that answers requests by handle.
func NewServer(log *slog.Logger, handle func(context.Context, Caller, Method, []byte) ([]byte, error)) *Server {
	s := &Server{handle: handle, log: log, slots: make(map[Purpose]chan struct{})}
	for _, lane := range []Purpose{ForRPC, ForLeases, ForBoots} {
		s.slots[lane] = make(chan struct{}, maxRequests)
	}
	return s
}

// Serve answers requests until the connection or ctx ends. It returns when all handlers have.
func (s *Server) Serve(ctx context.Context, conn net.Conn, from Caller) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	defer conn.Close()

	writer := newFrameWriter(conn)
	wg.Go(func() {
		writer.run(ctx.Done())
		conn.Close()
	})
	slots := s.slots[from.lane]
	room := newRoom(maxRequestsPerConn, maxRequestBytesPerConn)
	stop := context.AfterFunc(ctx, room.close)
	defer stop()

	r := bufio.NewReaderSize(conn, 64<<10)
	for {
		f, err := readFrame(r)
		if err == nil && f.kind != frameRequest {
			err = errFrameInvalid
		}
		if err != nil {
			if !errors.Is(err, io.EOF) && !errors.Is(err, net.ErrClosed) && ctx.Err() == nil {
				s.log.Debug("peer connection ended", "peer", from.Name, "error", err)
			}
			return
		}
		if !room.enter(len(f.payload)) {
			return
		}
		select {
		case slots <- struct{}{}:
		default:
			room.leave(len(f.payload))
			s.answer(writer, conn, f.call, nil, ErrOverloaded)
			continue
		}
		wg.Go(func() {
			defer room.leave(len(f.payload))
			defer func() { <-slots }()
			ctx, cancel := context.WithTimeout(ctx, f.timeout)
			defer cancel()
			body, err := s.handle(ctx, from, f.method, f.payload)
			s.answer(writer, conn, f.call, body, err)
		})
	}
}

// answer queues a reply. If the caller does not read its answers, the connection is closed.
func (s *Server) answer(w *frameWriter, conn net.Conn, call uint64, body []byte, err error) {
	f := frame{call: call, kind: frameReply, payload: body}
	if err != nil {
		f.kind = frameError
		if f.payload, err = msgpack.Marshal(toWire(err)); err != nil {
			conn.Close()
			return
		}
	}
	if w.send(&f) != nil {
		conn.Close()
	}
}

// room counts the requests of one connection that are being answered.
type room struct {
	mu                  sync.Mutex
	cond                *sync.Cond
	requests, bytes     int
	maxRequests, maxSum int
	closed              bool
}

func newRoom(requests, bytes int) *room {
	r := &room{maxRequests: requests, maxSum: bytes}
	r.cond = sync.NewCond(&r.mu)
	return r
}

// enter waits until there is room, and reports false if the connection ended first.
func (r *room) enter(bytes int) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for !r.closed && (r.requests >= r.maxRequests || r.requests > 0 && r.bytes+bytes > r.maxSum) {
		r.cond.Wait()
	}
	r.requests++
	r.bytes += bytes
	return !r.closed
}

func (r *room) leave(bytes int) {
	r.mu.Lock()
	r.requests--
	r.bytes -= bytes
	r.cond.Signal()
	r.mu.Unlock()
}

func (r *room) close() {
	r.mu.Lock()
	r.closed = true
	r.cond.Broadcast()
	r.mu.Unlock()
}
