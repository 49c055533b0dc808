package node

import (
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/bursar-dev/bursar/internal/message"
)

// Listen opens a port. Its error names the flag and the obstacle.
func Listen(flag, addr string) (*net.TCPListener, error) {
	l, err := net.Listen("tcp", addr)
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return nil, message.New("%s %s: the port is in use by another process. Stop that process, or choose another port.", flag, addr)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return nil, message.New("%s %s: this machine has no such address. Use one of this machine's own addresses.", flag, addr)
	case errors.Is(err, syscall.EACCES):
		return nil, message.New("%s %s: this user may not open that port. Choose a port above 1023.", flag, addr)
	case err != nil:
		return nil, fmt.Errorf("%s: %w", flag, err)
	}
	return l.(*net.TCPListener), nil
}

// turn is one server's use of a port. When it is closed, that server stops accepting, but the port
// stays open for the next one. So no caller is refused in between.
type turn struct {
	*net.TCPListener
	over atomic.Bool
}

func newTurn(l *net.TCPListener) *turn {
	l.SetDeadline(time.Time{})
	return &turn{TCPListener: l}
}

// Accept implements net.Listener.
func (t *turn) Accept() (net.Conn, error) {
	if t.over.Load() {
		return nil, net.ErrClosed
	}
	conn, err := t.TCPListener.Accept()
	if err != nil && t.over.Load() {
		return nil, net.ErrClosed
	}
	return conn, err
}

// Close implements net.Listener: it wakes Accept and closes nothing.
func (t *turn) Close() error {
	t.over.Store(true)
	return t.SetDeadline(time.Unix(1, 0))
}

// SplitAddr splits host:port. Port 0 is any free port, for tests.
func SplitAddr(addr string) (host string, port int, err error) {
	host, text, err := net.SplitHostPort(addr)
	if err != nil {
		return "", 0, message.New("Write the address as host:port.")
	}
	port, err = strconv.Atoi(text)
	if err != nil || port < 0 || port > 65535 {
		return "", 0, message.New("The port must be a number from 0 to 65535.")
	}
	return host, port, nil
}
