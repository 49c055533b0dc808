package cli

import (
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/cmd/bursar/node"
)

const (
	// plainPatience is the delay before progress is written to a pipe, so that a short command prints only its result.
	plainPatience = 10 * time.Second
	// plainEvery is the minimum interval between two progress lines for the same step in a pipe.
	plainEvery = 10 * time.Second
)

// eraseLine is the escape sequence that moves the cursor to the start of the line and clears the line.
const eraseLine = "\r\x1b[K"

// Progress shows what a command is doing. On a terminal, Progress rewrites one line. In a pipe, Progress is silent at
// first, and then writes a line for each step and repeats the line every plainEvery. It is safe for concurrent use.
type Progress struct {
	w        io.Writer
	Terminal bool
	talk     time.Time // talk is the earliest time at which progress is written to a pipe.

	mu    sync.Mutex
	shown bool      // shown is true while a progress line is on the terminal.
	said  string    // said is the format string of the latest line written to a pipe.
	at    time.Time // at is the time at which the latest line was written to a pipe.
}

// NewProgress returns a Progress that writes to a terminal or a pipe.
func NewProgress(w io.Writer) *Progress {
	return &Progress{w: w, Terminal: node.IsTerminal(w), talk: time.Now().Add(plainPatience)}
}

// NewBenchProgress is like NewProgress, but writes to a pipe from the start, because a benchmark always takes long.
func NewBenchProgress(w io.Writer) *Progress {
	p := NewProgress(w)
	p.talk = time.Time{}
	return p
}

// Step shows the command's current activity. A new format string starts a new step; new arguments update the step.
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

// Done erases the progress line from the terminal.
func (p *Progress) Done() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.shown {
		fmt.Fprint(p.w, eraseLine)
		p.shown = false
	}
}

// Transferred is an io.Writer that counts the bytes written to it, and shows the total as progress.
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

// SizeText formats a number of bytes with a binary unit, such as "1.5 MiB".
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
