package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/cockroachdb/pebble/v2"

	"github.com/bursar-dev/bursar/fsm/schema"
)

// A failed disk must stop the node with an error that says so. Pebble reports a failure in three
// ways: as a returned error, as an event of its background work, and by calling Logger.Fatalf and
// relying on it not to return. A failure of its log is kept from Pebble (see walfs). All four latch
// here. After that, every call on the Machine returns the latched error and leaves Pebble alone.
// What Pebble calls done counts only if nothing has latched by then.

// ErrClosed is returned by calls on a closed Machine.
var ErrClosed = errors.New("the state machine is closed")

// Failure latches the first error of the store.
type Failure struct {
	first atomic.Pointer[error]
	Ended chan struct{} // closed once first is set
	log   *slog.Logger
}

func NewFailure(log *slog.Logger) *Failure {
	return &Failure{Ended: make(chan struct{}), log: log}
}

// Set latches err, unless an error has latched before.
func (f *Failure) Set(err error) {
	if !f.first.CompareAndSwap(nil, &err) {
		return
	}
	close(f.Ended)
	if !errors.Is(err, ErrClosed) {
		f.log.Error("state store failed", "error", err)
	}
}

// Err returns the latched error, or nil.
func (f *Failure) Err() error {
	if p := f.first.Load(); p != nil {
		return *p
	}
	return nil
}

// logFailed latches a failure of the store's log.
func (f *Failure) logFailed(err error) { f.Set(fmt.Errorf("the store's log: %w", err)) }

// Guard turns a Fatalf of Pebble below the deferring function into that function's error. Other
// panics go on.
func Guard(err *error) {
	p := recover()
	if p == nil {
		return
	}
	failed, isError := p.(error)
	if _, bug := p.(runtime.Error); bug || !isError {
		panic(p)
	}
	*err = failed
}

// storeLogger is Pebble's logger. It logs Pebble's many ordinary messages at level debug.
type storeLogger struct{ f *Failure }

// Infof implements pebble.Logger.
func (l storeLogger) Infof(format string, args ...any) {
	if l.f.log.Enabled(context.Background(), slog.LevelDebug) {
		l.f.log.Debug("pebble", "message", fmt.Sprintf(format, args...))
	}
}

// Errorf implements pebble.Logger.
func (l storeLogger) Errorf(format string, args ...any) {
	l.f.log.Warn("pebble", "message", fmt.Sprintf(format, args...))
}

// Fatalf implements pebble.Logger. It latches the failure and does not return. If a guarded
// function of this package is on the stack, it unwinds to there. Otherwise it ends the goroutine,
// which is one of Pebble's own.
func (l storeLogger) Fatalf(format string, args ...any) {
	err := fmt.Errorf("the store can no longer be trusted: "+format, args...)
	l.f.Set(err)
	if calledByUs() {
		panic(err)
	}
	runtime.Goexit()
}

// calledByUs reports whether a function of this package is on the stack below Fatalf.
func calledByUs() bool {
	pcs := make([]uintptr, 64)
	frames := runtime.CallersFrames(pcs[:runtime.Callers(3, pcs)])
	for {
		f, more := frames.Next()
		if isLayerOfFSM(f.Function) {
			return true
		}
		if !more {
			return false
		}
	}
}

// isLayerOfFSM reports whether a function belongs to package fsm, or to one of its layers that read the store.
func isLayerOfFSM(function string) bool {
	layers := []string{"bursar/fsm.", "bursar/fsm/store.", "bursar/fsm/ledger.", "bursar/fsm/verify."}
	return slices.ContainsFunc(layers, func(layer string) bool { return strings.Contains(function, layer) })
}

// nothingToFlush recognizes the error with which Pebble ends a flush that has nothing to write,
// such as the first one of a new store. Pebble exports no error for it.
func nothingToFlush(err error) bool { return err != nil && err.Error() == "pebble: empty table" }

// failureListener latches the failures of Pebble's background work. Package kv says why it is no method.
func failureListener(f *Failure) *pebble.EventListener {
	failed := func(what string, err error) {
		if err != nil {
			f.log.Warn("state store", "event", what, "error", err)
		}
	}
	return &pebble.EventListener{
		BackgroundError: func(err error) {
			f.Set(fmt.Errorf("background work of the store: %w", err))
			if !errors.Is(f.Err(), ErrClosed) && !calledByUs() {
				runtime.Goexit() // Pebble would retry a failed flush at once, and for ever; a closed store does not
			}
		},
		DataCorruption: func(i pebble.DataCorruptionInfo) {
			f.Set(Damaged(fmt.Errorf("the store is damaged in %s: %w", i.Path, i.Details)))
		},
		CompactionEnd: func(i pebble.CompactionInfo) { failed("compaction", i.Err) },
		FlushEnd: func(i pebble.FlushInfo) {
			if !nothingToFlush(i.Err) {
				failed("flush", i.Err)
			}
		},
		WriteStallBegin: func(i pebble.WriteStallBeginInfo) {
			f.log.Warn("state store", "event", "write stall", "reason", i.Reason)
		},
		WriteStallEnd: func() { f.log.Warn("state store", "event", "write stall over") },
	}
}

// The hazard: a node cannot know whether its data directory is the last good copy. Advice that assumes a healthy
// majority destroys the data of a cluster that has none. So every damaged file of a node gets the same advice.

// DamageError says that a node's data directory is not as the node has written it, and what to do.
type DamageError struct{ Cause error }

// Error implements error.
func (e *DamageError) Error() string {
	return e.Cause.Error() + "; keep this data directory. If a majority of the nodes is running, replace this node; " +
		"otherwise run `bursar salvage` (see docs/runbook.md#a-data-directory-is-damaged)"
}

// Unwrap returns the cause.
func (e *DamageError) Unwrap() error { return e.Cause }

// Damaged makes a DamageError of a failure to read a node's files. It returns nil and failures with another remedy as
// they are: a newer format, and the system's refusals, such as a full disk or a missing permission.
func Damaged(err error) error {
	var errno syscall.Errno
	isRefusal := errors.As(err, &errno) && errno != syscall.EIO && !errors.Is(errno, fs.ErrNotExist)
	if err == nil || isRefusal || errors.Is(err, schema.ErrFormat) || errors.As(err, new(*DamageError)) {
		return err
	}
	if table := pebble.ExtractDataCorruptionInfo(err); table != nil { // Pebble's own text lacks the file, and has a placeholder
		err = fmt.Errorf("the store is damaged in %s: %w", table.Path, table.Details)
	}
	return &DamageError{Cause: err}
}
