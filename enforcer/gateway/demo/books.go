package demo

import (
	"crypto/sha256"
	"maps"
	"slices"
	"time"
)

// Call is one request as the provider saw it.
type Call struct {
	Path   string
	Key    string
	Model  string // as asked for
	Stream bool
	Status int
	ID     string            // of the answer
	End    string            // how it ended: stop, length, cut, fail, hangup; empty while it runs
	Told   bool              // the answer has told its usage
	Body   [sha256.Size]byte // digest of the request as it came
	Header []string          // names of the request's headers
	Usage  Usage
}

// Usage is what is billed, in the price book's names.
type Usage struct{ Requests, Input, Cached, CacheCreation, Output, Reasoning int64 }

func (u *Usage) add(v Usage) {
	u.Requests += v.Requests
	u.Input += v.Input
	u.Cached += v.Cached
	u.CacheCreation += v.CacheCreation
	u.Output += v.Output
	u.Reasoning += v.Reasoning
}

// note changes a call in the books.
func (p *Provider) note(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f()
}

// Calls returns all calls so far.
func (p *Provider) Calls() []Call {
	p.mu.Lock()
	defer p.mu.Unlock()
	calls := make([]Call, len(p.calls))
	for i, c := range p.calls {
		calls[i] = *c
	}
	return calls
}

// Billed returns what is billed, by model as asked for, once nothing runs any more or wait is over.
func (p *Provider) Billed(wait time.Duration) map[string]Usage {
	for end := time.Now().Add(wait); p.running() && time.Now().Before(end); time.Sleep(time.Millisecond) {
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return maps.Clone(p.billed)
}

func (p *Provider) running() bool {
	return slices.ContainsFunc(p.Calls(), func(c Call) bool { return c.End == "" })
}
