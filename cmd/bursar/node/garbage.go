package node

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/bursar-dev/bursar/internal/pause"
)

// Most of a node's memory is its replica's state, which stays. Go lets the heap grow to twice its
// live size before it collects. With a million entities that is half a gigabyte of garbage. So a
// node allows a smaller share of garbage the more memory is live. While the state is being read
// there is hardly any garbage, and a collection would be wasted work. GOGC in the environment
// overrides all of this.
const (
	garbageAllowed  = 256 << 20 // bytes, if at least that much is live
	leastGCPercent  = 30        // of what is live, at least, because collecting costs time, too
	mostGCPercent   = 100       // Go's own
	loadGCPercent   = 300
	gcPercentEvery  = 5 * time.Second
	gcPercentChange = 5           // smaller changes are not made
	idleAllowed     = 128 << 20   // bytes of unused heap, as after a start; with more, the system gets them back
	idleReturned    = time.Minute // at least between two returns, because each takes a collection
)

// gcPercent returns how much garbage to allow, in percent of the live bytes.
func gcPercent(live uint64) int {
	if live <= garbageAllowed {
		return mostGCPercent
	}
	return max(leastGCPercent, int(garbageAllowed*100/live))
}

// garbageGiven reports whether the operator has set GOGC.
func garbageGiven() bool { return os.Getenv("GOGC") != "" }

// GatewayGarbage sets how much garbage a process may have that is only a gateway, until undo is called: 32 MiB and
// 40% of what is live. Go's own setting would collect every hundred calls while there are few streams, and
// double the memory of many. Nothing touches the ballast, so it is not resident.
func GatewayGarbage() (undo func()) {
	const percent, pieces, pieceBytes = 40, 80, 1 << 20
	if garbageGiven() || os.Getenv("GOMEMLIMIT") != "" { // the ballast would count against that limit
		return func() {}
	}
	ballast := make([][]byte, pieces)
	for i := range ballast { // Go clears all of an object if any of its memory was used before
		ballast[i] = make([]byte, pieceBytes)
	}
	before := debug.SetGCPercent(percent)
	return func() {
		debug.SetGCPercent(before)
		runtime.KeepAlive(ballast)
	}
}

// whileLoading calls f, which reads memory that stays, and lets the heap grow meanwhile.
func whileLoading(f func() error) error {
	if garbageGiven() {
		return f()
	}
	defer debug.SetGCPercent(debug.SetGCPercent(loadGCPercent))
	return f()
}

// boundGarbage bounds the process's garbage until ctx ends.
func boundGarbage(ctx context.Context) error {
	if garbageGiven() {
		return nil
	}
	before := debug.SetGCPercent(mostGCPercent)
	defer debug.SetGCPercent(before)
	set := mostGCPercent
	heap := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/free:bytes"}}
	returned, started := time.Now(), false
	for {
		metrics.Read(heap)
		live, idle := heap[0].Value.Uint64(), heap[1].Value.Uint64()
		if (idle > idleAllowed || !started) && time.Since(returned) > idleReturned {
			debug.FreeOSMemory() // also collects what a start has left, which an idle node would keep for long
			returned, started = time.Now(), true
			metrics.Read(heap)
			live = heap[0].Value.Uint64()
		}
		if want := gcPercent(live); want-set >= gcPercentChange || set-want >= gcPercentChange {
			debug.SetGCPercent(want)
			set = want
		}
		select {
		case <-ctx.Done():
			return nil
		case <-pause.Tick(gcPercentEvery):
		}
	}
}
