package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
)

// The hazard: the provider has billed a call, and its Commit fails because the user has left or the cluster is away.
// The caller is rarely there to try again, so the client's own recorder takes the event over.

// queuedCommitBytes is the memory that the queue may take for each of Options.MaxQueuedCommits.
const queuedCommitBytes = 2 << 10

// commitQueue has the recorder of unconfirmed commits, which starts with the first of them.
type commitQueue struct {
	mu       sync.Mutex
	recorder *Recorder
	closed   bool
	drained  chan struct{} // made by the first Close, and closed when that has sent or logged every commit

	sending map[chan struct{}]struct{} // one for each Commit under way, closed at its end

	waitingMu sync.Mutex              // not mu, which is held during calls of the recorder
	waiting   map[string]queuedCommit // for each event in the recorder, by the event's id
}

// queuedCommit says whose a queued event is.
type queuedCommit struct {
	reservation *Reservation
	isEstimate  bool // it replaces a rejected report
}

// await notes the reservation of an event that goes to the recorder.
func (q *commitQueue) await(eventID string, commit queuedCommit) {
	q.waitingMu.Lock()
	defer q.waitingMu.Unlock()
	if q.waiting == nil {
		q.waiting = map[string]queuedCommit{}
	}
	q.waiting[eventID] = commit
}

// forget removes the reservation of an event, and returns it.
func (q *commitQueue) forget(eventID string) (commit queuedCommit, isKnown bool) {
	q.waitingMu.Lock()
	defer q.waitingMu.Unlock()
	commit, isKnown = q.waiting[eventID]
	delete(q.waiting, eventID)
	return commit, isKnown
}

// begin notes a Commit for which Close has to wait, and returns what ends it.
func (q *commitQueue) begin() (end func()) {
	ended := make(chan struct{})
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.sending == nil {
		q.sending = map[chan struct{}]struct{}{}
	}
	q.sending[ended] = struct{}{}
	return func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		delete(q.sending, ended)
		close(ended)
	}
}

// queue hands the event of a failed Commit to the recorder, and returns the Commit's error.
func (r *Reservation) queue(e *Event, failure error) error {
	if err := r.enqueue(e, false); err != nil {
		return fmt.Errorf("%w; %w", failure, err)
	}
	if refusesToken(failure) {
		return fmt.Errorf("%w; the usage is kept in memory, and is lost unless a valid token sends it", failure)
	}
	return fmt.Errorf("%w; %w", failure, ErrQueued)
}

// enqueue hands the recorder one event of the reservation. If that is a report, the recorder makes its estimate itself.
func (r *Reservation) enqueue(e *Event, isEstimate bool) error {
	q := &r.client.commits
	q.mu.Lock()
	defer q.mu.Unlock()
	var err error
	switch {
	case q.closed:
		err = fmt.Errorf("the client is %w", ErrClosed)
	case !r.queued:
		q.await(e.ID, queuedCommit{reservation: r, isEstimate: isEstimate})
		err = r.client.commitRecorder().Record(context.Background(), *e)
	}
	if err != nil {
		q.forget(e.ID)
		r.client.logDropped(*e, err)
		return fmt.Errorf("the usage is not queued: %w", err)
	}
	r.queued = true
	return nil
}

// commitRecorder returns the recorder, which never blocks. commits.mu is held.
func (c *Client) commitRecorder() *Recorder {
	if c.commits.recorder == nil {
		events := c.opts.MaxQueuedCommits
		c.commits.recorder = c.NewRecorder(RecorderOptions{
			MaxEvents:  events,
			MaxBytes:   max(maxIngestBytes, events*queuedCommitBytes),
			WhenFull:   Refuse,
			OnRecorded: func(id string) { c.commits.forget(id) },

			TimeOfReceipt: true, // a report has its time, and an estimate may have to do without
		})
		c.commits.recorder.replace = c.replaceRejected
	}
	return c.commits.recorder
}

// discard drops the queued commits, and takes no more.
func (q *commitQueue) discard() {
	q.mu.Lock()
	recorder := q.recorder
	q.recorder = nil
	q.closed = true
	q.mu.Unlock()
	if recorder != nil {
		recorder.takeNoMore()
		recorder.abandon(ErrClosed)
		<-recorder.done
	}
}

// closeCommits sends the queued commits, and logs each that no node confirms in time.
func (c *Client) closeCommits() {
	q := &c.commits
	q.mu.Lock()
	if first := q.drained; first != nil {
		q.mu.Unlock()
		<-first
		return
	}
	q.drained = make(chan struct{})
	defer close(q.drained)
	underWay := slices.Collect(maps.Keys(q.sending))
	q.mu.Unlock()
	for _, ended := range underWay {
		<-ended // within Timeout
	}
	q.mu.Lock()
	q.closed = true
	recorder := q.recorder
	q.mu.Unlock()
	if recorder == nil {
		return
	}
	// After an outage the recorder may pause for resendMax before it tries again.
	ctx, cancel := context.WithTimeout(context.Background(), max(c.opts.IngestTimeout, resendMax+c.opts.TryTimeout))
	defer cancel()
	if unsent, ok := errors.AsType[*UnsentError](recorder.Close(ctx)); ok {
		for _, e := range unsent.Events {
			c.logDropped(e, unsent.Cause)
		}
	}
}
