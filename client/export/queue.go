package export

import (
	"slices"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// The hazard: a sink that is away keeps its records in memory, where they could grow without end or crowd out another sink's.
//
// Invariant: all queues together hold at most MaxQueuedBytes, apart from the batches that are being sent. Beyond that, the
// largest queue drops its oldest records. So a sink that keeps up loses nothing to one that does not.

// Bounds of the queues.
const (
	MaxQueuedBytes = 64 << 20
	BatchLength    = 64 // records in one request
	SendEvery      = time.Second

	// A batch has up to maxBatchBytes. While sinks that hang have maxSendingBytes in all, it has up to smallBatchBytes.
	maxBatchBytes   = 3 << 20
	maxSendingBytes = 16 << 20
	smallBatchBytes = 256 << 10

	recordBytes = 1536 // of a record without its texts
	maxQueues   = 1_000
	queueIdle   = time.Minute

	lostFailed = "failed"
	lostFull   = "full"
)

// destination has the settings of a sink that decide what it may get, and where. A sink whose destination changes
// gets none of the records that waited for the old one.
type destination struct {
	account, id, kind, url, entity string
	content                        bool
}

func (s *Sink) destination() destination {
	return destination{s.Account, s.ID, s.Type, s.URL, s.Entity, s.Content}
}

// queue has the records that wait for one sink. Exporter.mu guards it.
type queue struct {
	sink    Sink
	waiting []*queued // the oldest first
	bytes   int
	dropped int           // since the last Delivery
	wake    chan struct{} // a record has come

	// maxBodyBytes bounds a request of several records. A 413 lowers it. Only the queue's goroutine uses it and wasSplit.
	maxBodyBytes int
	// wasSplit says that the last batch was too large. What is left of it does not wait again.
	wasSplit bool
}

// queued is a record in a queue.
type queued struct {
	Record
	unpriced *client.Event // whose cost the record still lacks; nil: none
	bytes    int
	finish   string // why the response has ended, as answerText has it
}

func (r *Record) size() int {
	n := recordBytes + len(r.Prompt) + len(r.Answer) + len(r.Question) + len(r.AnswerText)
	for name, value := range r.Metadata {
		n += len(name) + len(value)
	}
	return n
}

// enqueue never waits. The caller holds mu.
func (x *Exporter) enqueue(s Sink, r *queued) {
	q := x.queues[s.destination()]
	if q == nil && len(x.queues) == maxQueues {
		x.lost(lostFull, 1)
		return
	}
	if q == nil {
		q = &queue{wake: make(chan struct{}, 1), maxBodyBytes: maxBatchBytes}
		x.queues[s.destination()] = q
		x.ended.Go(func() { x.deliver(q) })
	}
	q.sink = s
	r.bytes = r.size()
	q.waiting = append(q.waiting, r)
	x.addBytes(q, r.bytes)
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

// addBytes counts records that have entered a queue, and keeps the invariant. The caller holds mu.
func (x *Exporter) addBytes(q *queue, bytes int) {
	q.bytes += bytes
	x.queuedBytes += bytes
	for x.queuedBytes > MaxQueuedBytes {
		largest := q
		for _, other := range x.queues {
			if other.bytes > largest.bytes {
				largest = other
			}
		}
		x.takeOldest(largest)
		largest.dropped++
		x.lost(lostFull, 1)
	}
}

// takeOldest removes the first record of a queue that has one. The caller holds mu.
func (x *Exporter) takeOldest(q *queue) *queued {
	r := q.waiting[0]
	q.waiting[0] = nil
	q.waiting = q.waiting[1:]
	q.bytes -= r.bytes
	x.queuedBytes -= r.bytes
	return r
}

// nextBatch waits until a batch is full or has waited for SendEvery. It returns no records, and removes the queue, once
// that has been empty for long or the exporter closes.
func (x *Exporter) nextBatch(q *queue) (Sink, []*queued) {
	due := time.NewTimer(queueIdle)
	defer due.Stop()
	isDue := q.wasSplit
	q.wasSplit = false
	for hasRecords := false; ; {
		x.mu.Lock()
		waiting := len(q.waiting)
		if isDue || waiting >= BatchLength || q.bytes >= q.maxBodyBytes {
			defer x.mu.Unlock()
			return q.sink, x.takeBatch(q)
		}
		x.mu.Unlock()
		if waiting > 0 && !hasRecords {
			hasRecords = true
			due.Reset(SendEvery)
		}
		select {
		case <-q.wake:
		case <-due.C:
			isDue = true
		case <-x.open.Done():
			isDue = true
		}
	}
}

// takeBatch is the end of nextBatch. The caller holds mu.
func (x *Exporter) takeBatch(q *queue) (batch []*queued) {
	if len(q.waiting) == 0 {
		delete(x.queues, q.sink.destination())
	}
	limit := q.maxBodyBytes
	if x.sendingBytes.Load() >= maxSendingBytes {
		limit = min(limit, smallBatchBytes)
	}
	for bytes := 0; len(q.waiting) > 0 && len(batch) < BatchLength; {
		bytes += q.waiting[0].bytes
		if bytes > limit && len(batch) > 0 {
			break
		}
		batch = append(batch, x.takeOldest(q))
	}
	x.sendingBytes.Add(int64(bytesOf(batch)))
	return batch
}

func bytesOf(batch []*queued) (bytes int) {
	for _, r := range batch {
		bytes += r.bytes
	}
	return bytes
}

// putBack has a batch wait again, before the records that came after it.
func (x *Exporter) putBack(q *queue, batch []*queued) {
	x.mu.Lock()
	defer x.mu.Unlock()
	q.waiting = slices.Concat(batch, q.waiting)
	x.addBytes(q, bytesOf(batch))
}

// dropAll empties a queue, and returns how many records it had.
func (x *Exporter) dropAll(q *queue) (records int) {
	x.mu.Lock()
	defer x.mu.Unlock()
	records = len(q.waiting)
	x.queuedBytes -= q.bytes
	q.bytes = 0
	q.waiting = nil
	return records
}
