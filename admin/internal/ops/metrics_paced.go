package ops

import (
	"sync"
	"time"
)

// pacedWait is how long a scrape waits for a reading; then it gets the one before.
const pacedWait = 2 * time.Second

// paced is a metric's value that takes long to read. At most one reading runs at a time, however often it is scraped.
type paced[T any] struct {
	read func() *T     // returns nil if it fails
	rest time.Duration // after a reading, the next waits this many times as long as it took

	mu      sync.Mutex
	last    *T            // nil: the last reading failed, or there was none
	reading chan struct{} // closed when the running reading ends; nil: none runs
	took    time.Duration // of the last reading
	next    time.Time     // no reading begins before it
}

func (p *paced[T]) latest() *T {
	p.mu.Lock()
	if p.reading == nil && !time.Now().Before(p.next) {
		p.reading = make(chan struct{})
		go p.refresh()
	}
	reading := p.reading
	p.mu.Unlock()
	if reading != nil {
		select {
		case <-reading:
		case <-time.After(pacedWait):
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.last
}

func (p *paced[T]) refresh() {
	began := time.Now()
	value := p.read()
	p.mu.Lock()
	defer p.mu.Unlock()
	close(p.reading)
	took := time.Since(began)
	p.next = time.Now().Add(p.rest * min(took, p.took)) // one slow reading, such as the first, does not show a large state
	p.last, p.reading, p.took = value, nil, took
}
