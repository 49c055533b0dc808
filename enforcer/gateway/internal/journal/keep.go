package journal

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// keepWithoutTime reports whether an event was refused for its time, which a wrong clock has given it. It is
// sent again without one, so that the node's clock counts. Until the ledger has it, it stays in the journal.
func (j *Journal) keepWithoutTime(e client.Event, why client.Rejection) bool {
	if why.Code != "invalid_time" || e.At.IsZero() {
		return false
	}
	j.log.Warn("a clock is wrong: a call is recorded at the time of its arrival", "event", e.ID, "detail", why.Detail)
	e.At = time.Time{}
	go func() {
		answer, err := j.client.Ingest(context.Background(), []client.Event{e})
		switch {
		case err != nil:
			j.sendLater(e.ID)
		case len(answer.Rejected) > 0:
			j.rejected(e, answer.Rejected[0])
		default:
			j.end(e.ID)
		}
	}()
	return true
}

// sendLater leaves an event to resend.
func (j *Journal) sendLater(id string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if e := j.calls[id]; e != nil {
		e.waits = true
	}
}

// Has reports whether a call that the ledger does not have yet matches.
func (j *Journal) Has(match func(*client.Event) bool) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, e := range j.calls {
		if match(&e.Event) {
			return true
		}
	}
	return false
}

// Sync makes what was written outlive a crash of the machine.
func (j *Journal) Sync() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if err := errors.Join(j.file.Sync(), j.syncName()); err != nil {
		return fmt.Errorf("%w: %w", ErrUnwritable, err)
	}
	return nil
}
