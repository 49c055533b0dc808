package quiet

import (
	"log/slog"
	"sync"
	"time"
)

// Unauthenticated is the message with which every port logs a 401.
const Unauthenticated = "a request was not authenticated"

// Bounds of a Tally.
const (
	tallyWindow  = time.Minute
	maxSources   = 20 // that a window tells apart
	otherSources = "others"
)

// Tally logs something that strangers can cause at any rate. In each minute it logs the 1st, 10th, 100th and so on time of each
// source, with that count. The zero value is ready, and safe for concurrent use.
type Tally struct {
	mu     sync.Mutex
	began  time.Time
	counts map[string]int
}

// Log counts one occurrence, and may log it. source is an address or an id, and never a secret.
func (t *Tally) Log(log *slog.Logger, message, source string, about ...any) {
	source, count := t.add(source)
	leading := count
	for leading%10 == 0 {
		leading /= 10
	}
	if leading == 1 {
		log.Info(message, append([]any{"from", source, "count", count}, about...)...)
	}
}

func (t *Tally) add(source string) (countedAs string, count int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if time.Since(t.began) >= tallyWindow {
		t.began = time.Now()
		t.counts = map[string]int{}
	}
	if t.counts[source] == 0 && len(t.counts) >= maxSources {
		source = otherSources
	}
	t.counts[source]++
	return source, t.counts[source]
}
