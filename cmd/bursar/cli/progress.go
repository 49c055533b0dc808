package cli

import (
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/cmd/bursar/node"
)

const (
	// plainPatience is how long a command that writes to a pipe works silently. The reader of a
	// short command wants only its result.
	plainPatience = 10 * time.Second
	// plainEvery is the least time between two lines about one step in a pipe.
	plainEvery = 10 * time.Second
)

// Progress shows what a command is doing. On a terminal it rewrites one line. In a pipe, once the
// work takes long, it writes a line for each step, and one for each plainEvery that a step takes.
// It is safe for concurrent use.
type Progress struct {
	w        io.Writer
	Terminal bool
	talk     time.Time // before this time nothing is written to a pipe

	mu    sync.Mutex
	shown bool      // on the terminal is a line
	said  string    // format of the latest plain line
	at    time.Time // when that was written
}

func NewProgress(w io.Writer) *Progress {
	return &Progress{w: w, Terminal: node.IsTerminal(w), talk: time.Now().Add(plainPatience)}
}

// eraseLine moves to the start of the terminal's line and clears it.
const eraseLine = "\r\x1b[K"

// Step says what the command does now, or how far it is. A new format is a new step; its arguments
// say how far it is.
func (p *Progress) Step(format string, args ...any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.Terminal {
		fmt.Fprintf(p.w, eraseLine+format+" …", args...)
		p.shown = true
		return
	}
	now := time.Now()
	if now.Before(p.talk) || format == p.said && now.Sub(p.at) < plainEvery {
		return
	}
	fmt.Fprintf(p.w, format+"\n", args...)
	p.said, p.at = format, now
}

// Done clears the terminal's line.
func (p *Progress) Done() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.shown {
		fmt.Fprint(p.w, eraseLine)
		p.shown = false
	}
}

// Transferred shows how many bytes have passed.
type Transferred struct {
	Shown *Progress
	What  string
	n     int64
	last  time.Time
}

const transferRefresh = 100 * time.Millisecond

// Write implements io.Writer.
func (t *Transferred) Write(b []byte) (int, error) {
	t.n += int64(len(b))
	if now := time.Now(); now.Sub(t.last) >= transferRefresh {
		t.last = now
		t.Shown.Step("%s: %s", t.What, SizeText(t.n))
	}
	return len(b), nil
}

// SizeText writes bytes as people read them.
func SizeText(n int64) string {
	units := []string{"B", "KiB", "MiB", "GiB"}
	v := float64(n)
	for v >= 1024 && len(units) > 1 {
		v, units = v/1024, units[1:]
	}
	if units[0] == "B" {
		return fmt.Sprintf("%d B", n)
	}
	return fmt.Sprintf("%.1f %s", v, units[0])
}

// NewBenchProgress is newProgress for a benchmark, which always takes long.
func NewBenchProgress(w io.Writer) *Progress {
	p := NewProgress(w)
	p.talk = time.Time{}
	return p
}
