package main

import (
	"bytes"
	"context"
	"crypto/rand"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/internal/test/suite"
)

const (
	readyWithin = 2 * time.Minute // for a machine that is overloaded
	pollEvery   = 50 * time.Millisecond
	maxStarts   = 5 // another process may take a port before the node does
)

//go:embed testdata/commands.go.txt
var commandPrinter []byte

var errPortTaken = errors.New("address already in use")

// describeProgram builds cmd/bursar in dir, and adds its command line and what it serves as a node.
func describeProgram(ctx context.Context, s surface, dir string, log io.Writer) error {
	scratch, err := os.MkdirTemp("", "bursar-compat-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(scratch)
	program, err := build(ctx, dir, scratch)
	if err != nil {
		return err
	}
	printer := exec.CommandContext(ctx, program, "help") // its parser has all commands
	printer.Env = []string{"PRINT_COMMANDS=1"}
	commands, err := printer.CombinedOutput()
	if err != nil {
		return fmt.Errorf("printing the commands: %w\n%s", err, commands)
	}
	s.read(string(commands))

	n, err := startNode(ctx, program, scratch)
	for start := 1; start < maxStarts && errors.Is(err, errPortTaken); start++ {
		n, err = startNode(ctx, program, scratch)
	}
	if err != nil {
		return err
	}
	defer n.stop()
	return n.describe(ctx, s, log)
}

func build(ctx context.Context, dir, scratch string) (string, error) {
	printer, overlay, program := filepath.Join(scratch, "commands.go"), filepath.Join(scratch, "overlay.json"), filepath.Join(scratch, "bursar")
	replace, err := json.Marshal(map[string]map[string]string{"Replace": {filepath.Join(dir, "cmd", "bursar", "compat_commands.go"): printer}})
	if err = errors.Join(err, os.WriteFile(printer, commandPrinter, 0o600), os.WriteFile(overlay, replace, 0o600)); err != nil {
		return "", err
	}
	cmd := exec.CommandContext(ctx, "go", "build", "-buildvcs=false", "-ldflags=-s -w", "-overlay", overlay, "-o", program, "./cmd/bursar")
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), suite.LessCollection)
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("building %s: %w\n%s", dir, err, out)
	}
	return program, nil
}

// node is a running cluster of one.
type node struct {
	addrs map[string]string // by listener: http, admin, gateway, peer, gossip
	token string
	stop  func()
}

// startNode gives the node its settings as variables, so that a release ignores those that it does
// not know. It inherits none, so it has no real provider's key.
func startNode(ctx context.Context, program, scratch string) (*node, error) {
	home, err := os.MkdirTemp(scratch, "node-")
	if err != nil {
		return nil, err
	}
	masterKey, providers := filepath.Join(home, "master-key"), filepath.Join(home, "providers.yaml")
	if err := errors.Join(
		os.WriteFile(masterKey, []byte(rand.Text() + rand.Text())[:32], 0o600),
		os.WriteFile(providers, []byte(`providers: [{id: demo, kind: demo, models: ["*"]}]`), 0o600),
	); err != nil {
		return nil, err
	}
	n := &node{token: "bt_" + rand.Text() + rand.Text()}
	if n.addrs, err = freeAddrs("http", "admin", "gateway", "peer", "gossip"); err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, program, "serve", "--node-id=n1", "--bootstrap-expect=1", "--insecure-peers", "--data-dir", filepath.Join(home, "data"))
	cmd.Env = []string{
		"BURSAR_ROOT_TOKEN=" + n.token, "BURSAR_MASTER_KEY_FILE=" + masterKey,
		"BURSAR_PROVIDERS=" + providers, "BURSAR_OUTBOUND_ALLOW=127.0.0.1/32",
	}
	for name, addr := range n.addrs {
		cmd.Env = append(cmd.Env, "BURSAR_"+strings.ToUpper(name)+"_ADDR="+addr)
	}
	var said bytes.Buffer
	cmd.Stdout, cmd.Stderr = &said, &said
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	running, ended := context.WithCancel(context.Background())
	go func() { cmd.Wait(); ended() }()
	n.stop = func() { cmd.Process.Kill(); <-running.Done() }
	if !n.awaitReady(running) {
		n.stop()
		if strings.Contains(said.String(), errPortTaken.Error()) {
			return nil, errPortTaken
		}
		return nil, fmt.Errorf("the node did not get ready:\n%s", &said)
	}
	return n, nil
}

func freeAddrs(names ...string) (map[string]string, error) {
	addrs := map[string]string{}
	for _, name := range names {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer l.Close() // held until all are chosen, so that they differ
		addrs[name] = l.Addr().String()
	}
	return addrs, nil
}

func (n *node) awaitReady(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, readyWithin)
	defer cancel()
	for ctx.Err() == nil {
		if r, err := n.send(ctx, "admin", http.MethodGet, "/readyz", nil, ""); err == nil && r.status == http.StatusOK {
			return true
		}
		time.Sleep(pollEvery)
	}
	return false
}
