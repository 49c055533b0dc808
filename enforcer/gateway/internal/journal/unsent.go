package journal

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/pause"
)

// The hazard: lines are not synced. After a power loss, the file may say that a call is unsent and lack the line that it
// went out. To record it as free would lose a call that the provider bills.
//
// So an unsent call names the run of the kernel, and is recorded as free only in that run. Otherwise its reservation
// expires, and is charged.

// metadataUnsent has that run in the event of an unsent call. The header Bursar-Metadata cannot have a name with "=".
const metadataUnsent = "bursar.unsent=boot"

// metadataCheck has the id of an unsent call's latest check, whose response may never have arrived.
const metadataCheck = "bursar.unsent=check"

// Unsent has e, which has no amounts, recorded if this process ends before Begin or Drop. The next process then also
// releases what the check with that id has reserved, unless the id is empty.
func (j *Journal) Unsent(e client.Event, check string) {
	e.Metadata = map[string]string{metadataUnsent: j.boot}
	if check != "" {
		e.Metadata[metadataCheck] = check
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	_ = j.write(line{Begin: &e}) // after a failure no call goes out, and the file is written anew
	j.keep(e)
}

// Reserved gives an unsent call its reservation, so that the next process frees that at once. Most calls go out before
// the file gets this.
func (j *Journal) Reserved(id, reservation string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if e := j.calls[id]; e != nil && !e.Settled {
		e.Event.Reservation = reservation
		e.changed = true
	}
}

// judgeUnsent settles or forgets the unsent calls of the process before.
func (j *Journal) judgeUnsent() {
	for id, e := range j.calls {
		boot, isUnsent := e.Event.Metadata[metadataUnsent]
		isWhole := boot != "" && boot == j.boot
		switch {
		case !isUnsent:
		case isWhole:
			if check := e.Event.Metadata[metadataCheck]; check != "" && e.Event.Reservation == "" {
				j.lostChecks = append(j.lostChecks, check)
			}
			e.Event.Metadata = nil
			e.Settled = true
		default:
			delete(j.calls, id)
		}
	}
}

// Bounds of the release of lost checks.
const (
	releasesAtOnce = 16
	releaseFor     = time.Minute // by then their reservations have expired
)

// releaseLost frees what the checks of the process before have reserved for calls that never went out.
func (j *Journal) releaseLost() {
	checks := make(chan string, len(j.lostChecks))
	for _, check := range j.lostChecks {
		checks <- check
	}
	close(checks)
	ctx, cancel := context.WithTimeout(context.Background(), releaseFor)
	defer cancel()
	go func() {
		select {
		case <-j.stop:
			cancel()
		case <-ctx.Done():
		}
	}()
	var releasing sync.WaitGroup
	for range min(len(checks), releasesAtOnce) {
		releasing.Go(func() {
			for check := range checks {
				j.release(ctx, check)
			}
		})
	}
	releasing.Wait()
}

// release repeats the release of a check while the cluster is away.
func (j *Journal) release(ctx context.Context, check string) {
	for {
		_, err := j.client.ReleaseReservation(ctx, check)
		if !errors.Is(err, client.ErrUnavailable) || !pause.For(ctx, FlushEvery) {
			return
		}
	}
}
