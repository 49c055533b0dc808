package sandbox

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"
)

// Limits of a started server.
const (
	startTimeout = 2 * time.Minute // with a million entities on a busy machine
	stopTimeout  = 10 * time.Second
	startPoll    = 20 * time.Millisecond
	maxTail      = 4 << 10 // bytes of its output that an error quotes
)

// Server is a server that was started here, on loopback, with its state in a
// temporary directory. It is not safe for concurrent use.
type Server struct {
	URL     string                          // to connect with
	Dir     string                          // its state; removed by Close
	Addr    string                          // host:port where it is to listen
	Command func() *exec.Cmd                // makes the process of each Start
	Ready   func(ctx context.Context) error // returns nil once it answers

	cmd    *exec.Cmd
	exited chan struct{}
	output *tail
	link   net.Listener // by which other nodes reach it; nil: directly

	gateway  string // host:port of a node's gateway; empty: none
	profiler string // host:port of a node's pprof; empty: none
}

// Start runs the program on what is in Dir and waits until it answers.
func (s *Server) Start(ctx context.Context) error {
	s.cmd, s.output, s.exited = s.Command(), new(tail), make(chan struct{})
	s.cmd.Stdout, s.cmd.Stderr = s.output, s.output
	s.cmd.SysProcAttr = Child(s.cmd.SysProcAttr)
	if err := s.cmd.Start(); err != nil {
		return err
	}
	go func(cmd *exec.Cmd, exited chan struct{}) {
		_ = cmd.Wait() // how it ended is in its output
		close(exited)
	}(s.cmd, s.exited)
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	poll := time.NewTicker(startPoll)
	defer poll.Stop()
	for {
		err := s.Ready(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-poll.C:
		case <-s.exited:
			return fmt.Errorf("%s ended at its start: %s", filepath.Base(s.cmd.Path), s.output)
		case <-ctx.Done():
			s.Kill()
			return fmt.Errorf("%s does not answer on %s: %w", filepath.Base(s.cmd.Path), s.Addr, err)
		}
	}
}

// Kill ends the process as a crash would (SIGKILL). Start begins it again on the same state.
func (s *Server) Kill() {
	_ = s.cmd.Process.Kill() // it may have ended
	<-s.exited
}

// PID is the process's number.
func (s *Server) PID() int { return s.cmd.Process.Pid }

// Stop stops the process, by force if it takes longer than 10 s. Start begins it again on the same state.
func (s *Server) Stop() {
	if s.cmd == nil || s.cmd.Process == nil {
		return
	}
	_ = s.cmd.Process.Signal(os.Interrupt) // it may have ended
	select {
	case <-s.exited:
	case <-time.After(stopTimeout):
		s.Kill()
	}
}

// Close stops the process and removes its directory.
func (s *Server) Close() error {
	s.Stop()
	if s.link != nil {
		s.link.Close()
	}
	return os.RemoveAll(s.Dir)
}

// tail keeps the end of what a program writes.
type tail struct {
	mu  sync.Mutex
	end []byte
}

// Write implements io.Writer.
func (t *tail) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.end = append(t.end, p...)
	t.end = t.end[max(0, len(t.end)-maxTail):]
	return len(p), nil
}

// String returns what is kept.
func (t *tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return string(bytes.TrimSpace(t.end))
}

// Servers get ports below those that the kernel hands out. It may give the same one twice, or give it to
// somebody else before the server listens.
const (
	firstPort = 10_000
	portCount = 5_000
)

var (
	portOffset = rand.Int64N(portCount) // so that two programs begin at different ports
	portsTried atomic.Int64
)

// FreeAddr returns a host:port of loopback where nothing listens, another one each time.
func FreeAddr() (addr string, err error) {
	for range portCount {
		addr = fmt.Sprint("127.0.0.1:", firstPort+(portOffset+portsTried.Add(1))%portCount)
		var l net.Listener
		if l, err = net.Listen("tcp", addr); err == nil {
			return addr, l.Close()
		}
	}
	return "", err
}

// StartProgram starts any program that serves HTTP on loopback. command gets a
// directory for its state and the host:port to listen on; the program is ready
// when a GET of probe is answered with 200.
func StartProgram(ctx context.Context, probe string, command func(dir, addr string) *exec.Cmd) (*Server, error) {
	s, err := New()
	if err != nil {
		return nil, err
	}
	s.URL = "http://" + s.Addr
	s.Ready = func(ctx context.Context) error { return get(ctx, s.URL+probe) }
	s.Command = func() *exec.Cmd { return command(s.Dir, s.Addr) }
	return s.Run(ctx)
}

// get succeeds if a URL answers 200.
func get(ctx context.Context, url string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s answers %d", url, resp.StatusCode)
	}
	return nil
}

// New finds a port and a directory for a server. Its URL, Command and Ready are for the caller to
// set before Run.
func New() (*Server, error) {
	addr, err := FreeAddr()
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "bursar-bench-*")
	if err != nil {
		return nil, err
	}
	return &Server{Dir: dir, Addr: addr}, nil
}

// Run starts s for the first time, or removes what there is of it.
func (s *Server) Run(ctx context.Context) (*Server, error) {
	if err := s.Start(ctx); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}
