package e2e

import (
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"sync"
	"testing"
)

// Test packages run side by side, so each takes its ports from blocks of its own. A block
// belongs to the process that listens on its first port. The range lies below the ports that the
// kernel gives to outgoing connections, so a node's ports stay free while it is down.
const (
	portsFrom = 15_000
	portsTo   = 32_700
	portBlock = 100
)

// IsRecording reports whether this process records data directories. A TestMain may set it, before flags are parsed.
var IsRecording = func() bool { return false }

// IsPortOfRecordings reports whether a recorded data directory may name a port. The cluster that opens one dials the
// addresses in it, and would draw another test's new node to itself. So only recordings are given these ports.
func IsPortOfRecordings(port int) bool {
	const recordingsTo = 21_000
	oldestBlocks := []int{22_100, 26_300, 27_700} // those of the golden directories of 0.1
	isInRange := port >= portsFrom && port < recordingsTo
	return isInRange || slices.Contains(oldestBlocks, port-port%portBlock)
}

var ports struct {
	mu        sync.Mutex
	claims    []net.Listener // open until the process ends
	next, end int            // what is left of the latest block
}

// FreePorts returns the first of count TCP and UDP ports in a row that nobody else uses or will be given.
func FreePorts(t *testing.T, count int) int {
	t.Helper()
	if count >= portBlock {
		t.Fatalf("%d ports in a row: at most %d", count, portBlock-1)
	}
	ports.mu.Lock()
	defer ports.mu.Unlock()
	for {
		if ports.next+count > ports.end && !claimBlock() {
			t.Fatalf("no free ports from %d to %d", portsFrom, portsTo)
		}
		first := ports.next
		ports.next += count
		if portsAreFree(first, count) {
			return first
		}
	}
}

// claimBlock begins at a random block: nodes of a test run that has just ended may still be dialling theirs.
func claimBlock() bool {
	for _, block := range rand.Perm((portsTo - portsFrom) / portBlock) {
		first := portsFrom + block*portBlock
		if IsPortOfRecordings(first) != IsRecording() {
			continue
		}
		if l, err := net.Listen("tcp", Loopback(first)); err == nil {
			ports.claims = append(ports.claims, l)
			ports.next, ports.end = first+1, first+portBlock
			return true
		}
	}
	return false
}

// portsAreFree tries the ports. No process is started meanwhile: until its exec it would hold the sockets open.
func portsAreFree(first, count int) bool {
	starting.Lock()
	defer starting.Unlock()
	for p := first; p < first+count; p++ {
		l, err := net.Listen("tcp", Loopback(p))
		if err != nil {
			return false
		}
		l.Close()
		u, err := net.ListenPacket("udp", Loopback(p))
		if err != nil {
			return false
		}
		u.Close()
	}
	return true
}

// starting is held while a process is started.
var starting sync.Mutex

// Loopback returns the address of a port on this machine.
func Loopback(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }
