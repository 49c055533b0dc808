package bursartest

import (
	"errors"
	"testing"

	"github.com/bursar-dev/bursar/client"
)

// Node is the Server of one test. Its methods end the test if they fail.
type Node struct {
	*Server
	t testing.TB
}

// Start starts a node that decides calls when Start returns, and that ends with the test.
func Start(t testing.TB, options ...Option) *Node {
	t.Helper()
	server, err := Launch(t.Context(), options...)
	n := &Node{Server: server, t: t}
	n.must(err)
	t.Cleanup(server.Close)
	return n
}

// Client returns a client of the node, which is closed when the test ends. It sets o.Endpoints, and the service token
// unless o has a token.
func (n *Node) Client(o client.Options) *client.Client {
	n.t.Helper()
	o.Endpoints = []string{n.URL}
	if o.Token == "" && o.TokenSource == nil {
		o.Token = n.Token
	}
	c, err := client.New(o)
	n.must(err)
	n.t.Cleanup(func() {
		select {
		case <-n.exited:
			c.Discard()
		default:
			c.Close()
		}
	})
	return c
}

// Limit gives an entity a hard limit that never resets, in the metric's smallest unit. An entity that does not exist is
// created as a user.
func (n *Node) Limit(entity, metric string, limit int64) {
	n.t.Helper()
	ctx := n.t.Context()
	_, err := n.Admin.Entity(ctx, n.Account, entity)
	if errors.Is(err, client.ErrNotFound) {
		_, err = n.Admin.PutEntities(ctx, n.Account, []client.Entity{{ID: entity, Type: "user"}})
	}
	n.must(err)
	budget := client.Assignment{Entity: entity, Capability: metric, Limit: &limit, Cadence: client.Cadence{Every: "never"}}
	_, err = n.Admin.PutAssignments(ctx, n.Account, []client.Assignment{budget})
	n.must(err)
}

// Used returns the sum of an entity's ledger lines, with those of the entities below it.
func (n *Node) Used(entity string) client.Usage {
	n.t.Helper()
	total := client.Usage{}
	for line, err := range n.Admin.Ledger(n.t.Context(), n.Account, client.LedgerFilter{Entity: entity}) {
		n.must(err)
		for metric, amount := range line.Usage {
			total[metric] += amount
		}
	}
	return total
}

func (n *Node) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatalf("bursartest: %v", err)
	}
}
