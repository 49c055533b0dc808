package client

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

// FullPolicy says what Record does when the recorder is full.
type FullPolicy int

// The policies. Under both, the caller learns of every event that was not taken.
const (
	// Block waits for room until the context ends, and then returns ErrRecorderFull.
	Block FullPolicy = iota
	// Refuse returns ErrRecorderFull at once.
	Refuse
)

// Errors of Record.
var (
	ErrRecorderFull  = errors.New("the recorder is full")
	ErrEventTooLarge = errors.New("the event is too large for one request")
)

// RecorderOptions configures a Recorder. A zero field means the default, which its comment gives.
type RecorderOptions struct {
	MaxEvents   int           // held at most, including those being sent; default 10,000
	MaxBytes    int           // their encoded size at most; default 16 MiB
	WhenFull    FullPolicy    // default Block
	BatchEvents int           // in one request at most; with that many, it is sent early; default 500, at most 1,000
	FlushEvery  time.Duration // how long an event waits for others; default 200 ms
	Senders     int           // requests under way at most; default 2

	// NodeAck counts an event as recorded when it is on one node's disk, instead of waiting for a
	// majority. The node replicates it from there.
	NodeAck bool

	// TimeOfReceipt sends an event with an id of your own as it is, as Ingest does. Without At it then counts at the
	// time at which it is first received, and another process can send it again.
	TimeOfReceipt bool

	// OnRecorded is called with the id of each acknowledged event.
	OnRecorded func(id string)
	// OnRejected is called for each event that Bursar has refused for good. Each sender makes one
	// call at a time. Default: it logs an error with the event's id, account and entities, and the reason.
	OnRejected func(Event, Rejection)
	// OnFailure is called when a batch could not be sent and will be sent again. Default: it logs
	// the first failure of each batch.
	OnFailure func(err error, events int)
}

const (
	defaultMaxEvents   = 10_000
	defaultMaxBytes    = 16 << 20
	defaultBatchEvents = 500
	maxBatchEvents     = 1_000 // the API's limit
	defaultFlushEvery  = 200 * time.Millisecond
	defaultSenders     = 2
	maxIngestBytes     = 1 << 20 // the API's limit
	resendMin          = 50 * time.Millisecond
	resendMax          = 5 * time.Second
)

// Recorder sends events in batches, in the background. It costs the caller of Record one encoding.
// It sends each event under one id and with one body until Bursar has acknowledged or refused it.
// So no event is lost while the process lives, and none counts twice. The events are in memory, so
// call Close before the process exits. If an event must survive a crash of the process, use Ingest.
// Safe for concurrent use.
//
// Invariant: every event that Record has accepted is in queue, or in blocked, or in one batch being sent, or was
// acknowledged, or was passed to OnRejected, or is listed by Close's *UnsentError.
type Recorder struct {
	client *Client
	opts   RecorderOptions
	query  string
	// replace returns an event to send in place of a rejected one, or nil. Only the recorder of commits has it.
	replace func(Event, Rejection) *Event

	ctx     context.Context // for sending; ends when Close runs out of time
	abandon context.CancelCauseFunc
	wake    chan struct{} // wakes run; capacity 1
	slots   chan struct{} // one per batch being sent
	done    chan struct{} // closed when all work has ended
	senders sync.WaitGroup

	mu       sync.Mutex
	queue    []record
	queueDue time.Time      // the earliest of those in queue
	inflight map[uint64]int // number of events in each batch being sent, by its first sequence number
	lastSeq  uint64
	flushTo  uint64 // events up to this one are due now
	events   int    // held: queued and being sent
	bytes    int
	closed   bool
	closedAt time.Time
	unsent   []record
	changed  chan struct{} // closed and replaced whenever events are acknowledged or refused
	stats    RecorderStats

	blocked        []record // by a firewall; each counts as a batch in inflight
	retriesBlocked bool     // a goroutine sends them
}

// record is one sealed event.
type record struct {
	seq   uint64
	id    string
	due   time.Time
	bytes []byte

	reservation string // that the event settles; empty: none
}

// RecorderStats counts events since the recorder was made.
type RecorderStats struct {
	Held       int    // waiting or being sent, now
	Accepted   uint64 // acknowledged
	Duplicates uint64 // acknowledged, but recorded before
	Rejected   uint64 // refused for good
	Failures   uint64 // requests that have to be, or were, repeated
}

// NewRecorder starts a recorder that sends through c. Close it.
func (c *Client) NewRecorder(o RecorderOptions) *Recorder {
	o.MaxEvents = orDefault(o.MaxEvents, defaultMaxEvents)
	o.MaxBytes = orDefault(o.MaxBytes, defaultMaxBytes)
	o.BatchEvents = min(orDefault(o.BatchEvents, defaultBatchEvents), maxBatchEvents)
	o.FlushEvery = orDefault(o.FlushEvery, defaultFlushEvery)
	o.Senders = orDefault(o.Senders, defaultSenders)
	if o.OnRejected == nil {
		o.OnRejected = c.logRejected
	}
	r := &Recorder{
		client: c, opts: o,
		wake: make(chan struct{}, 1), slots: make(chan struct{}, o.Senders), done: make(chan struct{}),
		inflight: make(map[uint64]int), changed: make(chan struct{}),
	}
	if o.NodeAck {
		r.query = "?ack=node"
	}
	r.ctx, r.abandon = context.WithCancelCause(context.Background())
	go r.run()
	return r
}

// Record takes an event and returns. If the event has no id, it gets one, and the present time. If
// another process may record an event with an id of your own again, give it a time, too, so that
// both are the same event. ctx bounds only the wait for room under Block. After ErrRecorderFull,
// ErrEventTooLarge and ErrClosed, the event was not taken.
func (r *Recorder) Record(ctx context.Context, e Event) error {
	return r.RecordWithin(ctx, e, r.opts.FlushEvery)
}

// RecordWithin is Record for an event that waits for others as long as given, in place of FlushEvery. It goes earlier
// with any event that is due.
func (r *Recorder) RecordWithin(ctx context.Context, e Event, wait time.Duration) error {
	if e.ID == "" || !r.opts.TimeOfReceipt {
		e.seal()
	}
	b, err := r.client.encode(&e)
	if err != nil {
		return err
	}
	if size := len(b) + eventsOverhead(1); size > maxIngestBytes || size > r.opts.MaxBytes {
		return fmt.Errorf("%w: event %s has %d bytes", ErrEventTooLarge, e.ID, len(b))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for !r.closed && (r.events >= r.opts.MaxEvents || r.bytes+len(b) > r.opts.MaxBytes) {
		if r.opts.WhenFull == Refuse {
			return ErrRecorderFull
		}
		if err := r.awaitChange(ctx); err != nil {
			return fmt.Errorf("%w: %w", ErrRecorderFull, err)
		}
	}
	if r.closed {
		return fmt.Errorf("recorder: %w", ErrClosed)
	}
	r.lastSeq++
	due := time.Now().Add(wait)
	r.queue = append(r.queue, record{seq: r.lastSeq, id: e.ID, due: due, bytes: b, reservation: e.Reservation})
	r.events++
	r.bytes += len(b)
	if len(r.queue) == 1 || due.Before(r.queueDue) {
		r.queueDue = due
		r.nudge()
	} else if len(r.queue) >= r.opts.BatchEvents {
		r.nudge()
	}
	return nil
}

// awaitChange releases r.mu until events are acknowledged or refused, or ctx ends.
func (r *Recorder) awaitChange(ctx context.Context) error {
	changed := r.changed
	r.mu.Unlock()
	defer r.mu.Lock()
	select {
	case <-changed:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (r *Recorder) announce() {
	close(r.changed)
	r.changed = make(chan struct{})
}

func (r *Recorder) nudge() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// Flush sends everything that was recorded before the call. It waits until all of that is
// acknowledged or refused, or ctx ends.
func (r *Recorder) Flush(ctx context.Context) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	upTo := r.lastSeq
	r.flushTo = max(r.flushTo, upTo)
	r.nudge()
	for r.oldest() <= upTo {
		if err := r.awaitChange(ctx); err != nil {
			return fmt.Errorf("flush: %w", err)
		}
	}
	if n := len(r.unsent); n > 0 {
		return fmt.Errorf("flush: %w with %d events unsent", ErrClosed, n)
	}
	return nil
}

// oldest returns the lowest sequence number that is neither acknowledged nor refused, or the next
// one if there is none.
func (r *Recorder) oldest() uint64 {
	low := r.lastSeq + 1
	if len(r.queue) > 0 {
		low = r.queue[0].seq
	}
	for first := range r.inflight {
		low = min(low, first)
	}
	return low
}

// Stats returns the counts so far.
func (r *Recorder) Stats() RecorderStats {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.stats
	s.Held = r.events
	return s
}

// UnsentError lists the events that Close could not send in time. Some may have been recorded, with
// their answers lost. Record or Ingest them again unchanged, under their ids.
type UnsentError struct {
	Events []Event
	Cause  error
}

func (e *UnsentError) Error() string {
	return fmt.Sprintf("%d events were not sent: %v", len(e.Events), e.Cause)
}

// Unwrap returns why Close gave up.
func (e *UnsentError) Unwrap() error { return e.Cause }

// Close takes no more events, sends those that it has, and waits for the answers. If ctx ends
// first, or the token stays refused for two seconds, it returns the rest as an *UnsentError. A second Close returns ErrClosed.
func (r *Recorder) Close(ctx context.Context) error {
	if wasOpen := r.takeNoMore(); !wasOpen {
		return fmt.Errorf("recorder: %w", ErrClosed)
	}
	select {
	case <-r.done:
	case <-ctx.Done():
		r.abandon(ctx.Err())
		<-r.done
	}
	r.abandon(ErrClosed)
	if len(r.unsent) == 0 {
		return nil
	}
	unsent := &UnsentError{Events: r.client.unseal(r.unsent), Cause: context.Cause(r.ctx)}
	r.client.logUnsent(unsent) // a deferred Close drops its error
	return unsent
}

// takeNoMore lets run end once the queue is empty.
func (r *Recorder) takeNoMore() (wasOpen bool) {
	defer r.nudge()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return false
	}
	r.closed = true
	r.closedAt = time.Now()
	r.announce()
	return true
}

// unseal decodes events that this client encoded itself.
func (c *Client) unseal(records []record) []Event {
	events := make([]Event, len(records))
	for i, rec := range records {
		// Cannot fail, because seal has encoded it.
		_ = unmarshal(c.opts.Encoding.contentType(), rec.bytes, &events[i])
	}
	return events
}
