package journal

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelcall/estimate"
)

// Bounds of the journal.
const (
	FlushEvery       = 500 * time.Millisecond // how much of a stream's progress a crash may forget
	minRewriteBytes  = 4 << 20                // bytes, below which the file is not written anew
	ResendEvery      = 15 * time.Second       // until an event that waits is sent again
	promptWait       = 2 * time.Millisecond   // of an event that is not gathered
	maxPromptBacklog = 256                    // events of one account that are sent along with those of all others

	markEstimated = "usage.estimated" // as client.Transport marks its estimates
)

// ErrUnwritable says that the journal's file cannot be written, so that no call may go out.
var ErrUnwritable = errors.New("the journal of calls cannot be written")

// Journal implements client.Journal.
type Journal struct {
	path     string
	boot     string // this run of the kernel; empty: not known
	log      *slog.Logger
	client   *client.Client
	recorder *client.Recorder
	bulk     *client.Recorder // of the accounts with a backlog, so that others' events do not wait behind it

	mu      sync.Mutex
	file    *os.File
	size    int64
	renamed bool // file has replaced another, and its folder is not synced since
	calls   map[string]*entry
	backlog map[string]int // by account, the settled calls that the ledger does not have yet; without zeros
	pending []byte         // lines that need not be in the file before anything else happens
	failed  error          // of the file; no call begins while there is one
	stop    chan struct{}
	stopped sync.WaitGroup

	gathered   map[string]int // those of backlog that were made to wait; without zeros
	busyUntil  time.Time      // each event that could wait moves it on by promptEvery
	lastCaller uint64         // of the latest such event
	lastEnd    time.Time      // likewise
	latest     string         // the id of the call that has last begun or been settled

	finishing  chan struct{} // closed when the calls of the process before are handed to the recorder
	lostChecks []string      // of that process; see unsent.go
}

// entry is a call that has begun and not ended.
type entry struct {
	Event   client.Event
	Used    client.Usage // of the answer until now; nil: nothing is known
	Answer  string
	Settled bool
	Stored  bool // the provider keeps the response, so the next process can ask for it by Answer
	noted   bool // Used has changed since it was written
	queued  bool // it counts in backlog
	waits   bool // it could not be sent without its time, and is not on its way

	changed  bool // Event has changed since it was written
	gathered bool // it counts in gathered
}

// Open opens the journal in dir, which must be this process's alone. The calls that the process
// before has left are for Finish. boot names this run of the kernel, or is empty.
func Open(dir, boot string, c *client.Client, log *slog.Logger) (*Journal, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	j := &Journal{path: filepath.Join(dir, FileName), log: log, client: c, calls: map[string]*entry{}, backlog: map[string]int{}, stop: make(chan struct{})}
	j.gathered = map[string]int{}
	if err := j.read(); err != nil {
		return nil, fmt.Errorf("reading the journal of calls: %w", err)
	}
	j.boot = boot
	j.judgeUnsent()
	sending := client.RecorderOptions{FlushEvery: promptWait, Senders: 4, OnRecorded: j.end, OnRejected: j.rejected}
	j.recorder = c.NewRecorder(sending)
	sending.Senders = 2
	j.bulk = c.NewRecorder(sending)
	if err := j.rewrite(); err != nil {
		return nil, fmt.Errorf("writing the journal of calls: %w", err)
	}
	j.stopped.Go(j.run)
	j.stopped.Go(j.resend)
	return j, nil
}

// Finish ends the calls that the process before could not. ask finds out what became of one whose
// answer the provider keeps, and settles it; it reports false if it cannot.
func (j *Journal) Finish(ask func(e client.Event, answer string) bool) {
	j.mu.Lock()
	left := make([]*entry, 0, len(j.calls))
	for _, e := range j.calls {
		left = append(left, e)
	}
	j.mu.Unlock()
	if len(left) > 0 {
		j.log.Info("finishing calls left over from the gateway's previous run", "calls", len(left))
	}
	if len(j.lostChecks) > 0 {
		j.stopped.Go(j.releaseLost)
	}
	j.finishing = make(chan struct{})
	j.stopped.Go(func() {
		defer close(j.finishing)
		for _, e := range left {
			if e.Settled || !e.canBeResumed() || !ask(e.last(), e.Answer) {
				j.Settle(e.last())
			}
		}
	})
}

// canBeResumed reports whether the provider can be asked what has become of a call. A journal of 0.11.0 does not say which
// responses are stored, and only their ids tell.
func (e *entry) canBeResumed() bool {
	return e.Stored && e.Answer != "" || strings.HasPrefix(e.Answer, "resp_")
}

// last returns the event of a call that this process will hear no more of.
func (e *entry) last() client.Event {
	event := e.Event
	if e.Settled {
		return event
	}
	event.Basis, event.Uncertain = client.BasisHeld, append(slices.Clone(event.Uncertain), markEstimated)
	if e.Used != nil {
		event.Usage, event.Basis = e.Used, client.BasisCounted
	}
	if e.Used != nil && len(event.Parts) > 0 { // the journal does not know whether they ran
		event.Uncertain = append(event.Uncertain, "parts")
	}
	return event
}

// Unanswered returns a call whose answer has not told its id yet.
func (j *Journal) Unanswered(id string) (client.Event, bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if e := j.calls[id]; e != nil && e.Answer == "" {
		return e.Event, true
	}
	return client.Event{}, false
}

// Err returns an error that matches ErrUnwritable while no call can begin. The journal tries again by itself.
func (j *Journal) Err() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.failed != nil {
		return fmt.Errorf("%w: %w", ErrUnwritable, j.failed)
	}
	return nil
}

// Closed returns a channel that is closed with the journal.
func (j *Journal) Closed() <-chan struct{} { return j.stop }

// Check returns why the journal in dir could not be opened. It changes nothing.
func Check(dir string) error {
	j := &Journal{path: filepath.Join(dir, FileName), calls: map[string]*entry{}, log: slog.New(slog.DiscardHandler)}
	return j.read()
}

// Begin implements client.Journal.
func (j *Journal) Begin(e client.Event) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if err := j.write(line{Begin: &e}); err != nil {
		return fmt.Errorf("%w: %w", ErrUnwritable, err)
	}
	j.keep(e)
	return nil
}

// keep makes e all that is known of its call. The caller holds mu.
func (j *Journal) keep(e client.Event) {
	before := j.calls[e.ID]
	if before == nil {
		j.latest = e.ID
	}
	j.ungather(before)
	j.calls[e.ID] = &entry{Event: e, queued: before != nil && before.queued}
}

// Estimate replaces the estimate of a call that has begun. The file gets it with the next progress.
func (j *Journal) Estimate(id, text string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if e := j.calls[id]; e != nil && !e.Settled && e.Event.Metadata[estimate.Metadata] != text {
		e.Event.Metadata = estimate.Noted(e.Event.Metadata, text)
		e.changed = true
	}
}

// IsStored reports whether Stored was called for a call that has not been settled.
func (j *Journal) IsStored(id string) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	e := j.calls[id]
	return e != nil && e.Stored
}

// Stored says that the provider keeps the response of a call that has begun. The file gets it with the next progress.
func (j *Journal) Stored(id string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if e := j.calls[id]; e != nil && !e.Stored {
		e.Stored = true
		e.changed = true
	}
}

// Progress implements client.Journal.
func (j *Journal) Progress(id string, used client.Usage, answer string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	e := j.calls[id]
	if e == nil {
		return
	}
	hadID := e.Answer != ""
	e.Used, e.Answer, e.noted = used, answer, true
	if !hadID && e.canBeResumed() { // the next process can ask for it, if it has the id
		j.appendNews(id, e)
		_ = j.flush() // a failure has the file written anew
	}
}

// WriteProgress writes a call's latest progress and estimate at once, and not within FlushEvery.
func (j *Journal) WriteProgress(id string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if e := j.calls[id]; e != nil {
		j.appendNews(id, e)
		_ = j.flush() // a failure has the file written anew
	}
}

// appendNews adds what the file lacks of a call to the pending lines. The caller holds mu.
func (j *Journal) appendNews(id string, e *entry) {
	switch {
	case e.changed:
		j.pending = appendEntry(j.pending, e)
	case e.noted:
		j.pending = appendLine(j.pending, line{Progress: id, Usage: e.Used, Answer: e.Answer})
	}
	e.noted = false
	e.changed = false
}

// Settle implements client.Journal.
func (j *Journal) Settle(event client.Event) { j.settle(event, false) }

func (j *Journal) settle(event client.Event, mayWait bool) {
	wait := promptWait
	j.mu.Lock()
	if err := j.write(line{Settle: &event}); err != nil {
		j.log.Error("a call is recorded without the journal: if this process ends now, it is charged an estimate", "event", event.ID, "error", err)
	}
	if e := j.calls[event.ID]; e != nil {
		e.Event, e.Settled, e.noted = event, true, false
		if !e.queued {
			e.queued = true
			j.backlog[event.Account]++
		}
		if mayWait && j.gather(e) {
			wait = untilTick(gatherEvery)
		}
	}
	j.latest = event.ID
	recorder := j.recorder
	if j.backlog[event.Account] > maxPromptBacklog {
		recorder = j.bulk
	}
	j.mu.Unlock()
	if err := recorder.RecordWithin(context.Background(), event, wait); err != nil {
		j.log.Warn("a call cannot be recorded now: it will be recorded when the gateway next starts", "event", event.ID, "error", err)
	}
}

// Flush waits until the ledger has the calls that are settled now, except those of accounts with a backlog.
func (j *Journal) Flush(ctx context.Context) error { return j.recorder.Flush(ctx) }

// Drop implements client.Journal. The next process must not charge the call, so the line is written at once.
func (j *Journal) Drop(id string) {
	j.end(id)
	j.mu.Lock()
	defer j.mu.Unlock()
	_ = j.flush() // what fails is kept, and keeps the next call from beginning
}

// end forgets a call. The line may come late: to send an event again is harmless.
func (j *Journal) end(id string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	e := j.calls[id]
	if e == nil {
		return
	}
	if account := e.Event.Account; e.queued {
		if j.backlog[account]--; j.backlog[account] == 0 {
			delete(j.backlog, account)
		}
	}
	j.ungather(e)
	delete(j.calls, id)
	j.pending = appendLine(j.pending, line{End: id})
}

// rejected forgets an event that the ledger will never take. If it has one under the same id with other amounts, the
// process before has sent that, or a node has charged what was held. An adjustment can correct it.
func (j *Journal) rejected(e client.Event, why client.Rejection) {
	if j.keepWithoutTime(e, why) {
		return
	}
	if why.Code == "id_conflict" {
		if j.supersede(e) {
			return
		}
		if e.Basis != client.BasisHeld { // otherwise the ledger knows at least as much
			j.log.Warn("the ledger already has this call with different amounts", "event", e.ID, "account", e.Account, "usage", e.Usage, "basis", e.Basis)
		}
	} else {
		LogRejected(j.log, e, why)
	}
	j.end(e.ID)
}

// LogRejected keeps a call that the provider bills and the ledger does not have. Nothing else does.
func LogRejected(log *slog.Logger, e client.Event, why client.Rejection) {
	e.Metadata = nil             // the caller's text
	body, _ := e.AppendJSON(nil) // it has been sent
	log.Error("the ledger refuses a call: send its body to /v1/ingest once the cause is fixed", "event", e.ID, "account", e.Account, "code", why.Code, "detail", why.Detail, "body", string(body))
}

// resend sends the events that sendLater has left, and keeps their holds: a node would charge one that
// expires in the event's place.
func (j *Journal) resend() {
	ticker := time.NewTicker(ResendEvery)
	defer ticker.Stop()
	for {
		select {
		case <-j.stop:
			return
		case <-ticker.C:
		}
		var waiting []client.Event
		j.mu.Lock()
		for _, e := range j.calls {
			if e.waits {
				e.waits, waiting = false, append(waiting, e.Event)
			}
		}
		j.mu.Unlock()
		for _, e := range waiting {
			if e.Reservation != "" {
				_, _ = j.client.ExtendReservation(context.Background(), e.Reservation, time.Hour) // that outlasts a restart
			}
			if j.recorder.Record(context.Background(), e) != nil {
				return // it is closed
			}
		}
	}
}

// run writes progress now and then, and the file anew when most of it is of the past.
func (j *Journal) run() {
	for {
		select {
		case <-j.stop:
			return
		case <-time.After(untilTick(FlushEvery)):
		}
		j.mu.Lock()
		for id, e := range j.calls {
			j.appendNews(id, e)
		}
		live := int64(len(j.calls)) * 1024
		err := j.flush()
		if err != nil || j.size > minRewriteBytes && j.size > 4*live {
			err = j.rewrite()
		}
		if err != nil {
			j.log.Error("the journal of calls cannot be written: no call is accepted until it can", "error", err)
		}
		j.mu.Unlock()
	}
}

// Close sends what there is. What cannot be sent stays for the next start.
func (j *Journal) Close(ctx context.Context) error {
	select {
	case <-j.finishing:
	case <-ctx.Done():
	}
	err := errors.Join(j.recorder.Close(ctx), j.bulk.Close(ctx))
	close(j.stop)
	j.stopped.Wait()
	j.mu.Lock()
	defer j.mu.Unlock()
	return errors.Join(err, j.flush(), j.file.Close())
}
