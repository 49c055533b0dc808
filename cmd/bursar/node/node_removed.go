package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cluster"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/enforcer/server"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/internal/pause"
	"github.com/bursar-dev/bursar/internal/unpack"
)

// A node that was removed without having stopped may have events in its outbox, and calls in its gateway's journal. It gives
// both to a member. Its own replica is of no use for those calls: it may lack their accounts, and will never catch up.

const (
	// handOverWait bounds how long a removed node tries.
	handOverWait = 30 * time.Second
	// journalWait is what a gateway needs to take up the calls in its journal.
	journalWait = time.Second
	// removalWait is how long a node that starts during its removal waits to hear that this is over.
	removalWait = 10 * time.Second
	pathIngest  = "/v1/ingest"
)

// RemovalAsked is closed when the node is to be removed from its cluster. The process must then stop. Call it once, after Start.
func (n *Node) RemovalAsked() <-chan struct{} {
	asked := n.cluster.RemovalAsked()
	select {
	case <-asked: // before this start; to stop at once would leave the last run's events on the disk
		later := make(chan struct{})
		time.AfterFunc(removalWait, func() { close(later) })
		return later
	default:
		return asked
	}
}

// EventsLeft returns the error of a removed node that could not hand all its events over. It is never
// cluster.ErrRemoved, at which a supervisor gives up.
func EventsLeft(cause error) error {
	return fmt.Errorf("this node was removed from the cluster, but still has usage events that are not in the ledger. Keep its data directory, and start the node once more to deliver those events. Delivery failed because: %v", cause)
}

// HandOverIfRemoved ends the calls and the work of a node that was removed, and gives its events to the cluster. It does
// nothing for a node that is still a member.
func (n *Node) HandOverIfRemoved() error {
	if !errors.Is(n.cluster.Err(), cluster.ErrRemoved) || n.cluster.Number() == 0 {
		return nil
	}
	n.gate.set(causeStopping, &obstacle{errFailed, refuseDecisions})
	<-n.joined
	if s := n.gateway.Swap(nil); s != nil {
		_ = s.Stop(0, 0) // what it cannot record stays in its journal
	}
	n.gate.set(causeStopping, &obstacle{errFailed, refuseAll})
	n.cancel()
	n.work.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), handOverWait)
	defer cancel()
	if err := errors.Join(n.handOverOutbox(ctx), n.handOverJournal(ctx)); err != nil {
		return EventsLeft(err)
	}
	return nil
}

func (n *Node) handOverOutbox(ctx context.Context) (err error) {
	if n.data != nil { // an event that is being accepted has to be in the outbox first
		err = n.endData(ctx)
	}
	if err == nil && n.enforcer.Load() == nil { // its replica has shown the removal at the start
		err = n.openEnforcer(n.cluster.Number())
	}
	if err != nil {
		return err
	}
	events, err := n.enforcer.Load().HandOverOutbox(ctx, n.cluster.CallAnyMember)
	if events > 0 {
		n.log.Info("the cluster has taken over the last events of this node", "events", events)
	}
	return err
}

// handOverJournal opens a gateway that takes no calls, and records its journal through a member.
func (n *Node) handOverJournal(ctx context.Context) error {
	dir := filepath.Join(n.C.DataDir, gatewayDir)
	if _, err := os.Stat(dir); err != nil {
		return nil // it has never had a gateway
	}
	c, err := n.memberClient()
	if err != nil {
		return err
	}
	defer c.Close()
	g, err := gateway.New(gateway.Options{Client: c, Providers: gateway.Fixed{}, Dir: dir, Logger: n.log})
	if err != nil {
		return err
	}
	pause.For(ctx, journalWait)
	return g.Close(ctx)
}

// memberClient returns a client whose ingests another node answers.
func (n *Node) memberClient() (*client.Client, error) {
	return client.New(client.Options{Endpoints: []string{"http://cluster"}, Token: n.own, HTTPClient: &http.Client{Transport: toMember{n.cluster}}})
}

// relayed is a request to the data plane, or its response, between two nodes.
type relayed struct {
	Path        string `msgpack:"p,omitempty"` // with the query
	Status      int    `msgpack:"s,omitempty"`
	ContentType string `msgpack:"t"`
	Body        []byte `msgpack:"b"`
}

// toMember has another member answer a gateway's ingests: all those of a removed node, and those that a node has
// acknowledged alone.
type toMember struct{ cluster *cluster.Node }

// RoundTrip implements http.RoundTripper.
func (t toMember) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Path != pathIngest {
		return nil, cluster.ErrRemoved
	}
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, err
	}
	var answer relayed
	request := &relayed{Path: r.URL.RequestURI(), ContentType: r.Header.Get("Content-Type"), Body: body}
	if err := t.cluster.CallAnyMember(r.Context(), enforcer.MethodJournal, request, &answer); err != nil {
		return nil, err
	}
	header := http.Header{"Content-Type": {answer.ContentType}}
	return &http.Response{StatusCode: answer.Status, Header: header, Body: io.NopCloser(bytes.NewReader(answer.Body)), Request: r}, nil
}

// peerHandler answers other nodes: the enforcer does, except for what needs the data plane's server.
type peerHandler struct {
	cluster.Handler
	node *Node
}

// Handle implements cluster.Handler.
func (h peerHandler) Handle(ctx context.Context, from lease.NodeNum, method enforcer.Method, body []byte) ([]byte, error) {
	if method != enforcer.MethodJournal {
		return h.Handler.Handle(ctx, from, method, body)
	}
	var request, answer relayed
	if err := unpack.Msgpack(body, &request); err != nil {
		return nil, err
	}
	if path, _, _ := strings.Cut(request.Path, "?"); path != pathIngest {
		return nil, fmt.Errorf("only %s is relayed", pathIngest)
	}
	if err := h.node.Ready(); err != nil { // it may have no server yet
		return nil, err
	}
	answer.Status, answer.ContentType, _, answer.Body = server.NewLocal(h.node.data).Post(request.Path, h.node.own, request.ContentType, request.Body)
	return msgpack.Marshal(answer)
}
