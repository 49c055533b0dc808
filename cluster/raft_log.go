package cluster

import (
	"errors"
	"log/slog"
	"net"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/hashicorp/raft"
)

// raft warns of many normal things: elections while a cluster forms, followers that catch up, nodes
// that have left. An operator who sees such warnings learns to ignore them. This file lists what is
// normal, and when. It is logged at Info. Everything else keeps raft's level.

// startingFor is how long other nodes may still be starting, after this one was started or has
// founded a cluster.
const startingFor = 10 * time.Second

// levelOf returns the level of a warning or an error of raft. It writes some at each retry, for as long as a node is away.
func (n *Node) levelOf(given slog.Level, msg string, args []any) slog.Level {
	level := given
	if n.inOrder(msg, args) {
		level = slog.LevelInfo
	}
	isRetry := slices.Contains(unreachable, msg) || msg == electionRepeats
	if isRetry && n.repeats.isRepeat(level.String()+msg+n.peerIn(args)) {
		return slog.LevelDebug
	}
	return level
}

// unreachable is what raft says of a node that does not answer.
var unreachable = []string{
	"failed to appendEntries to", "failed to heartbeat to", "failed to contact", "failed to make requestVote RPC",
	"failed to pipeline appendEntries", "failed to start pipeline replication to",
}

const electionRepeats = "Election timeout reached, restarting election"

// inOrder reports whether a warning of raft belongs to a normal start, run or stop.
func (n *Node) inOrder(msg string, args []any) bool {
	if slices.Contains(unreachable, msg) {
		return n.leaving("") || n.leaving(n.peerIn(args)) || n.starting() // the other node may come a moment later
	}
	switch msg {
	case "no known peers, aborting election", "not part of stable configuration, aborting election", // this node is not in the cluster yet, or no longer
		"heartbeat timeout reached, not part of a stable configuration or a non-voter, not triggering a leader election",
		"appendEntries rejected, sending older logs", "failed to get previous log", // a follower catches up
		"skipping application of old log",           // it was told twice of a commit beyond the entries that it has
		"peer has newer term, stopping replication": // leadership was handed over
		return true
	case "heartbeat timeout reached, starting election", electionRepeats,
		"failed to contact quorum of nodes, stepping down", "new leader elected, stepping down":
		return n.leaving("") || n.forming()
	case "previous log term mis-match", "clearing log suffix":
		// Several candidates while a cluster forms, or log entries that were never committed when
		// this node ended.
		return n.starting()
	case "failed to accept connection", "failed to decode incoming command", "failed to flush response":
		// This node closes the connection because it stops, or the other one does. raft's own
		// requests report more serious trouble.
		err, _ := valueOf(args, "error").(error)
		return errors.Is(err, net.ErrClosed) || errors.Is(err, raft.ErrTransportShutdown) ||
			errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
	}
	return strings.HasPrefix(msg, "rejecting ") && // only one of several candidates can win
		(strings.HasSuffix(msg, "since we have a leader") || strings.HasSuffix(msg, "is greater"))
}

// starting reports whether the node, or the cluster that it founded, was started a moment ago.
func (n *Node) starting() bool { return time.Since(*n.startedAt.Load()) < startingFor }

// forming reports whether the node was started a moment ago and no leader has answered it yet.
func (n *Node) forming() bool { return n.leaderContact.Load() == nil && n.starting() }

// leaving reports whether a node has drained. An empty name is this node, which is also leaving
// while it is being closed.
func (n *Node) leaving(name string) bool {
	if name == "" {
		if n.closing.Load() {
			return true
		}
		name = n.cfg.Name
	}
	m := n.nodes.Load().named(name)
	return m != nil && m.Drained
}

// peerIn returns the name of the server in a message of raft, or this node's if the message names
// none.
func (n *Node) peerIn(args []any) string {
	for _, key := range []string{"peer", "server-id", "target"} {
		switch p := valueOf(args, key).(type) {
		case raft.Server:
			return string(p.ID)
		case raft.ServerID:
			return string(p)
		case raft.ServerAddress:
			return n.nodes.Load().at(string(p))
		}
	}
	return n.cfg.Name
}

// valueOf returns the value of key in a message's arguments, or nil.
func valueOf(args []any, key string) any {
	for i := 0; i+1 < len(args); i += 2 {
		if args[i] == key {
			return args[i+1]
		}
	}
	return nil
}
