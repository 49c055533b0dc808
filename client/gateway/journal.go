package gateway

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// The journal makes every billed call stand in the ledger once, although this process may end at any moment. It has one
// JSON object a line:
//
//	{"begin":{…}}                       an event as it is true if nothing is ever heard of the call again
//	{"progress":"ID","usage":{…},"answer":"resp_…"}   what came of the answer until now
//	{"settle":{…}}                      the event as it will be sent, again and again under the same id
//	{"end":"ID"}                        the ledger has it, or the call cost nothing
//
// Lines are handed to the kernel before what they announce is done, which outlives the process. What a
// crash of the machine takes with it is charged by the node that holds the reservation. There are ids,
// amounts and names in it, and neither content nor secrets.
//
// Invariant: of each call that was begun and not ended, calls has what the file says.
const (
	journalFile     = "calls"
	journalLine     = 64 << 10               // bytes, of an event at most
	journalFlush    = 500 * time.Millisecond // how much of a stream's progress a crash may forget
	journalMinClean = 4 << 20                // bytes, below which the file is not written anew
)

// journal implements client.Journal.
type journal struct {
	path     string
	log      *slog.Logger
	recorder *client.Recorder

	mu      sync.Mutex
	file    *os.File
	size    int64
	calls   map[string]*entry
	pending []byte // lines that need not be in the file before anything else happens
	failed  error  // of the file; no call begins while there is one
	stop    chan struct{}
	stopped sync.WaitGroup

	finishing chan struct{} // closed when the calls of the process before are handed to the recorder
}

// entry is a call that has begun and not ended.
type entry struct {
	Event   client.Event
	Used    client.Usage // of the answer until now; nil: nothing is known
	Answer  string
	Settled bool
	noted   bool // Used has changed since it was written
}

// line is one line of the file.
type line struct {
	Begin    *client.Event `json:"begin,omitempty"`
	Settle   *client.Event `json:"settle,omitempty"`
	Progress string        `json:"progress,omitempty"`
	Usage    client.Usage  `json:"usage,omitempty"`
	Answer   string        `json:"answer,omitempty"`
	End      string        `json:"end,omitempty"`
}

// openJournal opens the journal in dir, which must be this process's alone. The calls that the process
// before has left are for finish.
func openJournal(dir string, c *client.Client, log *slog.Logger) (*journal, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	j := &journal{path: filepath.Join(dir, journalFile), log: log, calls: map[string]*entry{}, stop: make(chan struct{})}
	if err := j.read(); err != nil {
		return nil, fmt.Errorf("reading the journal of calls: %w", err)
	}
	j.recorder = c.NewRecorder(client.RecorderOptions{FlushEvery: 2 * time.Millisecond, Senders: 4, OnRecorded: j.end, OnRejected: j.rejected})
	if err := j.rewrite(); err != nil {
		return nil, fmt.Errorf("writing the journal of calls: %w", err)
	}
	j.stopped.Go(j.run)
	return j, nil
}

// finish ends the calls that the process before could not. ask finds out what became of one whose
// answer the provider keeps, and settles it; it reports false if it cannot.
func (j *journal) finish(ask func(e client.Event, answer string) bool) {
	j.mu.Lock()
	left := make([]*entry, 0, len(j.calls))
	for _, e := range j.calls {
		left = append(left, e)
	}
	j.mu.Unlock()
	if len(left) > 0 {
		j.log.Info("finishing calls that the gateway before could not", "calls", len(left))
	}
	j.finishing = make(chan struct{})
	j.stopped.Go(func() {
		defer close(j.finishing)
		for _, e := range left {
			if e.Settled || e.Answer == "" || !ask(e.last(), e.Answer) {
				j.Settle(e.last())
			}
		}
	})
}

// last returns the event of a call that this process will hear no more of.
func (e *entry) last() client.Event {
	event := e.Event
	if e.Settled {
		return event
	}
	event.Basis = client.BasisHeld
	if e.Used != nil {
		event.Usage, event.Basis = e.Used, client.BasisCounted
	}
	return event
}

// unanswered returns a call whose answer has not told its id yet.
func (j *journal) unanswered(id string) (client.Event, bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if e := j.calls[id]; e != nil && e.Answer == "" {
		return e.Event, true
	}
	return client.Event{}, false
}

// Begin implements client.Journal.
func (j *journal) Begin(e client.Event) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if err := j.write(line{Begin: &e}); err != nil {
		return err
	}
	j.calls[e.ID] = &entry{Event: e}
	return nil
}

// Progress implements client.Journal.
func (j *journal) Progress(id string, used client.Usage, answer string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if e := j.calls[id]; e != nil {
		e.Used, e.Answer, e.noted = used, answer, true
	}
}

// Settle implements client.Journal.
func (j *journal) Settle(event client.Event) {
	j.mu.Lock()
	if err := j.write(line{Settle: &event}); err != nil {
		j.log.Error("a call is recorded without the journal: if this process ends now, it is charged by what is known of it", "event", event.ID, "error", err)
	}
	if e := j.calls[event.ID]; e != nil {
		e.Event, e.Settled, e.noted = event, true, false
	}
	j.mu.Unlock()
	if err := j.recorder.Record(context.Background(), event); err != nil {
		j.log.Warn("a call is recorded at the next start", "event", event.ID, "error", err)
	}
}

// Drop implements client.Journal. The next process must not charge the call, so the line is written at once.
func (j *journal) Drop(id string) {
	j.end(id)
	j.mu.Lock()
	defer j.mu.Unlock()
	_ = j.flush() // what fails is kept, and keeps the next call from beginning
}

// end forgets a call. The line may come late: to send an event again is harmless.
func (j *journal) end(id string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.calls[id] == nil {
		return
	}
	delete(j.calls, id)
	j.pending = append(appendLine(j.pending, line{End: id}), '\n')
}

// rejected forgets an event that the ledger will never take. If it has one under the same id with other amounts, the
// process before has sent that, or a node has charged what was held. An adjustment can correct it.
func (j *journal) rejected(e client.Event, why client.Rejection) {
	if why.Code == "id_conflict" {
		j.log.Warn("the ledger has a call with other amounts than these", "event", e.ID, "account", e.Account, "usage", e.Usage, "basis", e.Basis)
	} else {
		j.log.Error("the ledger refuses a call", "event", e.ID, "account", e.Account, "code", why.Code, "detail", why.Detail)
	}
	j.end(e.ID)
}

func appendLine(to []byte, l line) []byte {
	b, _ := json.Marshal(l) // strings, numbers and times of this century do not fail
	return append(to, b...)
}

// write hands a line to the kernel, with those that were pending.
func (j *journal) write(l line) error {
	j.pending = append(appendLine(j.pending, l), '\n')
	return j.flush()
}

func (j *journal) flush() error {
	if len(j.pending) == 0 {
		return j.failed
	}
	if j.failed == nil {
		n, err := j.file.Write(j.pending)
		j.size += int64(n)
		j.failed = err
	}
	j.pending = j.pending[:0]
	return j.failed
}

// run writes progress now and then, and the file anew when most of it is of the past.
func (j *journal) run() {
	ticker := time.NewTicker(journalFlush)
	defer ticker.Stop()
	for {
		select {
		case <-j.stop:
			return
		case <-ticker.C:
		}
		j.mu.Lock()
		for id, e := range j.calls {
			if e.noted {
				e.noted = false
				j.pending = append(appendLine(j.pending, line{Progress: id, Usage: e.Used, Answer: e.Answer}), '\n')
			}
		}
		live := int64(len(j.calls)) * 1024
		err := j.flush()
		if err != nil || j.size > journalMinClean && j.size > 4*live {
			err = j.rewrite()
		}
		if err != nil {
			j.log.Error("the journal of calls cannot be written: no call is taken until it can", "error", err)
		}
		j.mu.Unlock()
	}
}

// rewrite replaces the file by one that has only the calls that have not ended.
func (j *journal) rewrite() error {
	next := j.path + ".next"
	f, err := os.OpenFile(next, os.O_CREATE|os.O_TRUNC|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	w := bufio.NewWriter(f)
	var buf []byte
	size := 0
	for id, e := range j.calls {
		l := line{Begin: &e.Event}
		if e.Settled {
			l = line{Settle: &e.Event}
		}
		buf = append(appendLine(buf[:0], l), '\n')
		if e.Used != nil && !e.Settled {
			buf = append(appendLine(buf, line{Progress: id, Usage: e.Used, Answer: e.Answer}), '\n')
		}
		size += len(buf)
		w.Write(buf)
	}
	if err = errors.Join(w.Flush()); err == nil {
		err = os.Rename(next, j.path)
	}
	if err != nil {
		f.Close()
		return err
	}
	if j.file != nil {
		j.file.Close()
	}
	j.file, j.size, j.failed, j.pending = f, int64(size), nil, j.pending[:0]
	return nil
}

// read reads what the process before has left. A last line without its end was never acted upon.
func (j *journal) read() error {
	f, err := os.Open(j.path)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	for r := bufio.NewReaderSize(f, journalLine); ; {
		text, err := r.ReadBytes('\n')
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		var l line
		if err := json.Unmarshal(bytes.TrimSpace(text), &l); err != nil {
			j.log.Error("a line of the journal of calls is damaged and left out", "error", err)
			continue
		}
		j.apply(l)
	}
}

func (j *journal) apply(l line) {
	switch {
	case l.Begin != nil:
		j.calls[l.Begin.ID] = &entry{Event: *l.Begin}
	case l.Settle != nil:
		j.calls[l.Settle.ID] = &entry{Event: *l.Settle, Settled: true}
	case l.Progress != "":
		if e := j.calls[l.Progress]; e != nil && !e.Settled {
			e.Used, e.Answer = l.Usage, l.Answer
		}
	case l.End != "":
		delete(j.calls, l.End)
	}
}

// close sends what there is. What cannot be sent stays for the next start.
func (j *journal) close(ctx context.Context) error {
	select {
	case <-j.finishing:
	case <-ctx.Done():
	}
	err := j.recorder.Close(ctx)
	close(j.stop)
	j.stopped.Wait()
	j.mu.Lock()
	defer j.mu.Unlock()
	return errors.Join(err, j.flush(), j.file.Close())
}
