package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// node is a temporary Bursar node on free loopback ports.
type node struct {
	dataURL, adminURL string
	token             string // a root token
	dir               string
	process           *exec.Cmd
}

// startNode runs the bursar program, and completes its setup, which creates the account and the entity types.
// If program is empty, it builds one, which takes a checkout of Bursar.
func startNode(ctx context.Context, program string) (*node, error) {
	dir, err := os.MkdirTemp("", "bursar-example-")
	if err != nil {
		return nil, err
	}
	n := &node{dir: dir, token: rand.Text()}
	if err := n.start(ctx, program); err != nil {
		n.stop()
		return nil, err
	}
	return n, nil
}

func (n *node) start(ctx context.Context, program string) error {
	if program == "" {
		log.Print("building bursar; set BURSAR_PROGRAM to use an installed one")
		build := exec.CommandContext(ctx, "go", "build", "-o", n.dir, "github.com/bursar-dev/bursar/cmd/bursar")
		if output, err := build.CombinedOutput(); err != nil {
			return fmt.Errorf("build bursar: %w\n%s", err, output)
		}
		program = filepath.Join(n.dir, "bursar")
	}
	logFile, err := os.Create(filepath.Join(n.dir, "log"))
	if err != nil {
		return err
	}
	defer logFile.Close()

	const anyPort = "127.0.0.1:0"
	process := exec.Command(program, "serve", "--node-id", "example", "--data-dir", filepath.Join(n.dir, "data"),
		"--bootstrap-expect", "1", "--insecure-peers",
		"--http-addr", anyPort, "--admin-addr", anyPort, "--peer-addr", anyPort, "--gossip-addr", anyPort)
	process.Env = []string{"BURSAR_ROOT_TOKEN=" + n.token} // and no setting of a real cluster
	process.Stderr = logFile
	if err := process.Start(); err != nil {
		return err
	}
	n.process = process

	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		logged, err := os.ReadFile(logFile.Name())
		if err != nil {
			return err
		}
		if err = n.setUp(ctx, string(logged)); err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("start bursar: %w\n%s", err, logged)
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// setUp fails until the node has logged its ports and is ready.
func (n *node) setUp(ctx context.Context, logged string) error {
	for line := range strings.Lines(logged) {
		var entry struct{ Msg, HTTP, Admin string }
		if json.Unmarshal([]byte(line), &entry) == nil && entry.Msg == "bursar is up" {
			n.dataURL, n.adminURL = "http://"+entry.HTTP, "http://"+entry.Admin
		}
	}
	if n.dataURL == "" {
		return errors.New("the node does not listen")
	}
	ready, err := (&http.Client{Timeout: time.Second}).Get(n.dataURL + "/readyz")
	if err != nil {
		return err
	}
	ready.Body.Close()
	if ready.StatusCode != http.StatusOK {
		return errors.New("the node is not ready")
	}
	if err := n.defineCredits(ctx); err != nil {
		return err
	}
	return n.completeSetup(ctx)
}

// defineCredits does what an operator does once: bursar metric set credits --unit credit --decimals 2 --per-usd 100
func (n *node) defineCredits(ctx context.Context) error {
	root, err := client.NewAdmin([]string{n.adminURL}, n.token)
	if err != nil {
		return err
	}
	defer root.Close()
	_, err = root.PutCapabilities(ctx, []client.Capability{{ID: "credits", Unit: "credit", Decimals: 2, FromCost: &client.FromCost{Rate: "100"}}})
	return err
}

// completeSetup does with the root token what an operator does with the setup link.
func (n *node) completeSetup(ctx context.Context) error {
	body, err := json.Marshal(client.Setup{Account: account, AccountName: "Acme", Email: "olga@acme.test", Password: rand.Text()})
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, n.adminURL+"/v1/setup", bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+n.token)
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode >= http.StatusBadRequest {
		problem, _ := io.ReadAll(response.Body)
		return fmt.Errorf("complete the setup: %s", problem)
	}
	return nil
}

// stop ends the node and deletes its data.
func (n *node) stop() {
	if n.process != nil {
		n.process.Process.Kill()
		n.process.Wait()
	}
	os.RemoveAll(n.dir)
}
