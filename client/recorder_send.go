package client

import (
	"errors"
	"log/slog"
	"slices"
	"time"
)

// run cuts the queue into batches when they are due, and starts to send them. It ends when the
// recorder is closed and empty, or out of time.
func (r *Recorder) run() {
	defer close(r.done)
	defer r.senders.Wait()
	timer := time.NewTimer(r.opts.FlushEvery)
	defer timer.Stop()
	for {
		wait, ended := r.due()
		if ended {
			return
		}
		if wait > 0 {
			timer.Reset(wait)
			select {
			case <-r.wake:
			case <-timer.C:
			}
			continue
		}
		select {
		case r.slots <- struct{}{}:
		case <-r.ctx.Done():
			r.giveUpQueue()
			return
		}
		batch := r.cut(r.opts.BatchEvents)
		r.senders.Go(func() {
			r.resolved(batch, r.deliver(batch, false))
			<-r.slots
		})
	}
}

// due returns how long to wait until the next batch is due, or that the recorder has ended.
func (r *Recorder) due() (wait time.Duration, ended bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.queue) == 0 {
		return time.Hour, r.closed
	}
	head := r.queue[0]
	if r.closed || head.seq <= r.flushTo || len(r.queue) >= r.opts.BatchEvents {
		return 0, false
	}
	return time.Until(r.queueDue), false
}

// cut takes up to n events from the queue, as many as one request may carry.
func (r *Recorder) cut(n int) []record {
	r.mu.Lock()
	defer r.mu.Unlock()
	n = fitOneRequest(r.queue, n)
	if n == 0 {
		return nil
	}
	batch := append([]record(nil), r.queue[:n]...)
	rest := copy(r.queue, r.queue[n:])
	clear(r.queue[rest:])
	if r.queue = r.queue[:rest]; rest > 0 {
		r.queueDue = slices.MinFunc(r.queue, func(a, b record) int { return a.due.Compare(b.due) }).due
	}
	r.inflight[batch[0].seq] = n
	return batch
}

// resolved forgets a batch, which makes room. It keeps the events of the batch that are blocked.
func (r *Recorder) resolved(batch, blocked []record) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.inflight, batch[0].seq)
	r.events -= len(batch)
	for _, rec := range batch {
		r.bytes -= len(rec.bytes)
	}
	r.keepBlocked(blocked)
	r.announce()
}

// deliver sends records until each is acknowledged, refused or blocked, or the recorder gives up. If a request is
// refused as a whole, deliver halves it until the event at fault is alone. It returns the events that a firewall blocks.
// wasBlocked says that the log has told of that.
func (r *Recorder) deliver(records []record, wasBlocked bool) (blocked []record) {
	for try := 1; len(records) > 0; try++ {
		resp, err := r.client.ingest(r.ctx, r.client.ingestRequest(r.query), records)
		switch {
		case err == nil:
			return r.deliver(r.account(records, resp), false)
		case r.ctx.Err() != nil:
			r.giveUp(records)
			return nil
		case mayPassInHalves(err) && len(records) > 1:
			half := len(records) / 2
			return slices.Concat(r.deliver(records[:half], false), r.deliver(records[half:], false))
		case refusesBody(err):
			refused := &IngestResponse{Rejected: []Rejection{rejection(0, records[0].id, err)}}
			return r.deliver(r.account(records, refused), false)
		case isBlocked(err):
			r.failed(err, 1, !wasBlocked)
			return records
		}
		r.failed(err, len(records), try == 1)
		pause := max(backoff(resendMin, resendMax, try-1), spread(comeBack(err)))
		if refusesToken(err) {
			pause = min(pause, askSourceEvery)
			r.endIfClosing(err)
		}
		if !sleep(r.ctx, pause) {
			r.giveUp(records)
			return nil
		}
	}
	return nil
}

// closeWithRefusedToken is how long Close waits for a new token.
const closeWithRefusedToken = 2 * askSourceEvery

// endIfClosing ends the wait of a Close whose token stays refused.
func (r *Recorder) endIfClosing(refusal error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed && time.Since(r.closedAt) > closeWithRefusedToken {
		r.abandon(refusal)
	}
}

func comeBack(err error) time.Duration {
	if u, ok := errors.AsType[*UnavailableError](err); ok {
		return u.After
	}
	return 0
}

// account counts the results in an answer and reports rejections. It returns what is to be sent in their place.
func (r *Recorder) account(records []record, resp *IngestResponse) (replacements []record) {
	r.mu.Lock()
	r.stats.Accepted += uint64(resp.Accepted)
	r.stats.Duplicates += uint64(resp.Duplicates)
	r.stats.Rejected += uint64(len(resp.Rejected))
	r.mu.Unlock()
	r.recorded(records, resp.Rejected)
	for _, why := range resp.Rejected {
		rec := records[why.Index]
		e := r.client.unseal([]record{rec})[0]
		r.opts.OnRejected(e, why)
		if r.replace == nil {
			continue
		}
		if other := r.replace(e, why); other != nil {
			rec.id = other.ID
			rec.bytes, _ = r.client.encode(other) // it has only what its check and the rejected event were encoded with
			replacements = append(replacements, rec)
		}
	}
	return replacements
}

// recorded reports the acknowledged events, which are all but the rejected ones.
func (r *Recorder) recorded(records []record, rejected []Rejection) {
	if r.opts.OnRecorded == nil {
		return
	}
	for i := range records {
		if !slices.ContainsFunc(rejected, func(why Rejection) bool { return why.Index == i }) {
			r.opts.OnRecorded(records[i].id)
		}
	}
}

func (r *Recorder) failed(err error, events int, isFirst bool) {
	r.mu.Lock()
	r.stats.Failures++
	r.mu.Unlock()
	if r.opts.OnFailure != nil {
		r.opts.OnFailure(err, events)
	} else if isFirst {
		slog.Warn("bursar: events could not be sent, and will be retried", "events", events, "error", err)
	}
}

// giveUp keeps records, which Close will return.
func (r *Recorder) giveUp(records []record) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.unsent = append(r.unsent, records...)
}

// giveUpQueue does so with everything in the queue.
func (r *Recorder) giveUpQueue() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.unsent = append(r.unsent, r.queue...)
	r.events -= len(r.queue)
	r.queue = nil
	r.announce()
}
