package bursartest

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
)

const (
	readyWithin = time.Minute
	readyPoll   = 25 * time.Millisecond
)

// Server is a temporary node.
type Server struct {
	// URL is the data plane's, for client.Options.Endpoints, and Token a service token of Account.
	URL     string
	Token   string
	Account string

	// Admin is a client of the control plane at AdminURL, with RootToken.
	Admin     *client.Admin
	AdminURL  string
	RootToken string

	dir     string
	process *os.Process
	exited  chan struct{}
}

// Option changes how a node is set up.
type Option func(*Server)

// WithAccount names the node's account, in place of "acme".
func WithAccount(id string) Option { return func(s *Server) { s.Account = id } }

// Launch is Start without a test, for a TestMain or a demo. ctx bounds only the start. Close the server.
func Launch(ctx context.Context, options ...Option) (*Server, error) {
	program, err := findProgram(ctx)
	if err != nil {
		return nil, err
	}
	s := &Server{Account: "acme", RootToken: rand.Text(), exited: make(chan struct{})}
	for _, set := range options {
		set(s)
	}
	if s.dir, err = os.MkdirTemp("", "bursartest-"); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, readyWithin)
	defer cancel()
	err = s.start(program)
	if err == nil {
		err = s.awaitReady(ctx)
	}
	if err == nil {
		err = s.setUp(ctx)
	}
	if err != nil {
		defer s.Close()
		return nil, fmt.Errorf("start %s: %w\n%s", program, err, s.Log())
	}
	return s, nil
}

// Close ends the node and deletes its data. A test may call it early, to see what its service does in an outage.
func (s *Server) Close() {
	if s.Admin != nil {
		s.Admin.Close()
	}
	if s.process != nil {
		_ = s.process.Kill() // it may have ended
		<-s.exited
	}
	_ = os.RemoveAll(s.dir) // it is a temporary directory
}

// Log returns what the node has logged so far.
func (s *Server) Log() string {
	text, _ := os.ReadFile(filepath.Join(s.dir, "log")) // there is none after Close
	return string(text)
}

func (s *Server) start(program string) error {
	log, err := os.Create(filepath.Join(s.dir, "log"))
	if err != nil {
		return err
	}
	defer log.Close()
	const anyPort = "127.0.0.1:0"
	cmd := exec.Command(program, "serve", "--node-id", "test", "--data-dir", filepath.Join(s.dir, "data"),
		"--bootstrap-expect", "1", "--insecure-peers",
		"--http-addr", anyPort, "--admin-addr", anyPort, "--peer-addr", anyPort, "--gossip-addr", anyPort)
	cmd.Env = []string{"BURSAR_ROOT_TOKEN=" + s.RootToken} // and no setting of a real cluster
	cmd.Stderr = log
	cmd.SysProcAttr = dieWithParent()
	if err := cmd.Start(); err != nil {
		return err
	}
	s.process = cmd.Process
	go func() {
		defer close(s.exited)
		_ = cmd.Wait() // its log says why it has ended
	}()
	return nil
}

func (s *Server) awaitReady(ctx context.Context) error {
	for {
		err := s.ready(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-s.exited:
			return errors.New("the node has exited")
		case <-ctx.Done():
			return errors.Join(ctx.Err(), err)
		case <-time.After(readyPoll):
		}
	}
}

// ready fails until the node has logged its ports and decides calls.
func (s *Server) ready(ctx context.Context) error {
	for line := range strings.Lines(s.Log()) {
		var entry struct{ Msg, HTTP, Admin string }
		if json.Unmarshal([]byte(line), &entry) == nil && entry.Msg == "bursar is up" {
			s.URL = "http://" + entry.HTTP
			s.AdminURL = "http://" + entry.Admin
			return s.call(ctx, http.MethodGet, s.URL+"/readyz", nil)
		}
	}
	return errors.New("the node does not listen")
}

// setUp does what an operator does with the setup link, and makes the service token.
func (s *Server) setUp(ctx context.Context) error {
	setup, err := json.Marshal(client.Setup{Account: s.Account, AccountName: s.Account, Email: "owner@example.test", Password: rand.Text()})
	if err != nil {
		return err
	}
	if err := s.call(ctx, http.MethodPost, s.AdminURL+"/v1/setup", setup); err != nil {
		return err
	}
	if s.Admin, err = client.NewAdmin([]string{s.AdminURL}, s.RootToken); err != nil {
		return err
	}
	service, err := s.Admin.CreateToken(ctx, client.Token{Name: "test", Role: "service", Account: &s.Account})
	s.Token = service.Token
	return err
}

// call has a transport of its own, since tests replace the default one with stubs.
func (s *Server) call(ctx context.Context, method, url string, body []byte) error {
	request, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+s.RootToken)
	request.Header.Set("Content-Type", "application/json")
	response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if response.StatusCode >= http.StatusBadRequest {
		return fmt.Errorf("%s: %s: %s", request.URL.Path, response.Status, text)
	}
	return err
}
