package bench

import (
	"context"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// maxNap is how long the pacer is deaf to the end of its context.
const maxNap = 20 * time.Millisecond

// pace waits for a moment with a timer of the kernel. Latencies count from the intended start, so at thousands of
// calls a second the slack of the runtime's timers would be most of what is measured.
//
// It waits as for a socket. A goroutine that sleeps in a system call keeps its processor for up to 20 ms, and a
// run has up to three pacers: on two processors, none would be left for the calls.
func pace(ctx context.Context, at time.Time) bool {
	timer, ok := kernelTimers.Get().(*kernelTimer)
	if !ok {
		return sleepUntil(ctx, at)
	}
	defer kernelTimers.Put(timer)
	for wait := time.Until(at); wait > 0 && ctx.Err() == nil; wait = time.Until(at) {
		if timer.sleep(min(wait, maxNap)) != nil {
			return sleepUntil(ctx, at)
		}
	}
	return ctx.Err() == nil
}

type kernelTimer struct {
	fd   int
	file *os.File // reads fd through the runtime's poller, and closes it when the pool drops the timer
}

// kernelTimers gives nil if the kernel refuses a timer.
var kernelTimers = sync.Pool{New: func() any {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return nil
	}
	return &kernelTimer{fd, os.NewFile(uintptr(fd), "timer")}
}}

// sleep needs a positive duration: zero would stop the timer.
func (t *kernelTimer) sleep(d time.Duration) error {
	if err := unix.TimerfdSettime(t.fd, 0, &unix.ItimerSpec{Value: unix.NsecToTimespec(int64(d))}, nil); err != nil {
		return err
	}
	var expirations [8]byte
	_, err := t.file.Read(expirations[:])
	return err
}
