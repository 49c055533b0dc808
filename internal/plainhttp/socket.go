package plainhttp

import (
	"errors"
	"net"
	"syscall"
)

var errEmpty = errors.New("nothing to read")

// socket looks at a connection without reading from it.
type socket struct {
	raw    syscall.RawConn
	ready  func(fd uintptr) bool // made once, because it is called for each event of a stream
	waited bool
	err    error // the system reports an error only once, so the next read has to
}

// socketOf returns nil for a connection that is none.
func socketOf(c net.Conn) *socket {
	has, ok := c.(syscall.Conn)
	if !ok {
		return nil
	}
	raw, err := has.SyscallConn()
	if err != nil {
		return nil
	}
	s := &socket{raw: raw}
	s.ready = func(fd uintptr) bool {
		if s.waited {
			return true
		}
		err := peek(fd)
		if s.waited = err == errEmpty; err != nil && !s.waited {
			s.err = &net.OpError{Op: "read", Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
		}
		return !s.waited
	}
	return s
}

// await returns once a read would not wait.
func (s *socket) await() {
	s.waited = false
	_ = s.raw.Read(s.ready) // the read fails likewise
}

// isQuiet reports whether the other side has neither closed the connection nor sent anything.
func (s *socket) isQuiet() (quiet bool) {
	err := s.raw.Control(func(fd uintptr) { quiet = peek(fd) == errEmpty })
	return quiet && err == nil
}
