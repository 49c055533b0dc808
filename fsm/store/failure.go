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

// ErrClosed is the error of every call on a state machine (fsm.Machine) that was closed.
var ErrClosed = errors.New("the state machine is closed")

// Failure records the first error of a node's store, so that a failed disk stops the node with a clear error. It is
// safe for concurrent use.
//
// Pebble reports a failure in three ways: by returning an error, by an event from its background work, and by calling
// Logger.Fatalf, which must not return. Failure records all three. Afterwards every call on fsm.Machine returns the
// recorded error and does not touch Pebble. A success that Pebble reports counts only if no error has been recorded by
// then.
type Failure struct {
	first atomic.Pointer[error]
	// Ended is closed when the first error is recorded.
	Ended chan struct{}
	log   *slog.Logger
}

// NewFailure returns a Failure without an error. The logger receives the store's failure and Pebble's messages.
func NewFailure(log *slog.Logger) *Failure {
	return &Failure{Ended: make(chan struct{}), log: log}
}

// Set records err as the store's failure, unless an error was recorded earlier.
func (f *Failure) Set(err error) {
	if !f.first.CompareAndSwap(nil, &err) {
		return
	}
	close(f.Ended)
	if !errors.Is(err, ErrClosed) {
		f.log.Error("state store failed", "error", err)
	}
}

// Err returns the first recorded error, or nil if the store has neither failed nor been closed.
func (f *Failure) Err() error {
	if p := f.first.Load(); p != nil {
		return *p
	}
	return nil
}

// RecoverFatal, when deferred, recovers the panic that a fatal Pebble error causes, and stores the error in *err. A
// runtime error, or a panic whose value is not an error, continues to panic.
func RecoverFatal(err *error) {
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

// storeLogger passes Pebble's messages to the node's logger. Pebble's many routine messages get the debug level.
type storeLogger struct{ failure *Failure }

// Infof implements pebble.Logger.
func (l storeLogger) Infof(format string, args ...any) {
	if l.failure.log.Enabled(context.Background(), slog.LevelDebug) {
		l.failure.log.Debug("pebble", "message", fmt.Sprintf(format, args...))
	}
}

// Errorf implements pebble.Logger.
func (l storeLogger) Errorf(format string, args ...any) {
	l.failure.log.Warn("pebble", "message", fmt.Sprintf(format, args...))
}

// Fatalf implements pebble.Logger. It records the failure and does not return. If Bursar's code called Pebble on this
// goroutine, Fatalf panics, and the caller's RecoverFatal recovers. Otherwise the goroutine belongs to Pebble, and
// Fatalf ends the goroutine.
func (l storeLogger) Fatalf(format string, args ...any) {
	err := fmt.Errorf("the store can no longer be trusted: "+format, args...)
	l.failure.Set(err)
	if calledByUs() {
		panic(err)
	}
	runtime.Goexit()
}

// calledByUs reports whether a function of package fsm, store, ledger or verify called Pebble on this goroutine. It
// returns false on Pebble's background goroutines.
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

// isLayerOfFSM reports whether the named function belongs to package fsm, store, ledger or verify.
func isLayerOfFSM(function string) bool {
	layers := []string{"bursar/fsm.", "bursar/fsm/store.", "bursar/fsm/ledger.", "bursar/fsm/verify."}
	return slices.ContainsFunc(layers, func(layer string) bool { return strings.Contains(function, layer) })
}

// nothingToFlush reports whether err only says that a flush had nothing to write, as the first flush of a new store
// does. Pebble exports no value for this error, so the text is compared.
func nothingToFlush(err error) bool { return err != nil && err.Error() == "pebble: empty table" }

// failureListener returns a Pebble event listener that records background errors and corruption as the store's failure.
// It is not a method, because a method that names Pebble's types would make every importer of this package compile
// Pebble's generic code (see package kv).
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
				// End this background goroutine, because Pebble would otherwise retry a failed flush forever. A closed
				// store does not retry, so its goroutines are left alone.
				runtime.Goexit()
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

// DamageError reports that the files in a node's data directory differ from what the node wrote. Its message tells the
// operator how to recover.
//
// A node cannot know whether its data directory is the cluster's last good copy. Advice that assumes a healthy majority
// would destroy the data of a cluster without a majority. So every damaged file gets the same advice.
type DamageError struct{ Cause error }

// Error implements error.
func (e *DamageError) Error() string {
	return e.Cause.Error() + "; keep this data directory. If a majority of the nodes is running, replace this node; " +
		"otherwise run `bursar salvage` (see docs/runbook.md#a-data-directory-is-damaged)"
}

// Unwrap returns the error that revealed the damage.
func (e *DamageError) Unwrap() error { return e.Cause }

// Damaged wraps an error from reading a node's files in a DamageError. These are returned unchanged: nil, a
// DamageError, an error about a newer format, and a refusal by the operating system, such as a full disk or a missing
// permission.
func Damaged(err error) error {
	var errno syscall.Errno
	isRefusal := errors.As(err, &errno) && errno != syscall.EIO && !errors.Is(errno, fs.ErrNotExist)
	if err == nil || isRefusal || errors.Is(err, schema.ErrFormat) || errors.As(err, new(*DamageError)) {
		return err
	}
	// Pebble's own message about corruption omits the file's name and contains a placeholder, so replace the message.
	if table := pebble.ExtractDataCorruptionInfo(err); table != nil {
		err = fmt.Errorf("the store is damaged in %s: %w", table.Path, table.Details)
	}
	return &DamageError{Cause: err}
}
