package enforcer

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"sync"
	"time"
)

// Gateways tell any node how their requests to providers have gone. Like refusals, that is kept in memory
// and gathered from all nodes when somebody asks: it is worth no log entry.
const (
	providerSlot     = 10 * time.Minute
	providerSlots    = 6      // which make the last hour
	maxProviderStats = 10_000 // pairs of an account and a provider
	maxSinkStats     = 100    // of one account, whose own gateway may report any ids

	latencyBuckets   = 80
	bucketsPerOctave = 4
)

// Latencies is a histogram: bucket i counts times near 2^(i/4) ms.
type Latencies [latencyBuckets]float32

// Add counts a sample that stands for so many requests.
func (l *Latencies) Add(sampleMS []int64, requests int64) {
	for _, ms := range sampleMS {
		i := int(math.Round(math.Log2(float64(max(ms, 1))) * bucketsPerOctave))
		l[min(i, latencyBuckets-1)] += float32(requests) / float32(len(sampleMS))
	}
}

// QuantileMS returns the time that the part q of the requests stayed within; 0: there were none.
func (l *Latencies) QuantileMS(q float32) int64 {
	var all, below float32
	for _, n := range l {
		all += n
	}
	for i, n := range l {
		if below += n; n > 0 && below >= q*all {
			return int64(math.Round(math.Exp2(float64(i) / bucketsPerOctave)))
		}
	}
	return 0
}

// ProviderStats is how requests to one provider have gone. Times are Unix milliseconds.
type ProviderStats struct {
	Provider    string    `msgpack:"p"`
	Own         bool      `msgpack:"o"`
	Requests    int64     `msgpack:"r"`
	Errors      int64     `msgpack:"e"`
	Latencies   Latencies `msgpack:"l"`
	At          int64     `msgpack:"t"` // of the latest report
	Failing     bool      `msgpack:"f"` // by that report
	PausedUntil int64     `msgpack:"u"` // likewise
	Cause       string    `msgpack:"c"` // of the latest error
	CauseAt     int64     `msgpack:"a"`

	Service string `msgpack:"s,omitempty"` // as in nodeapi.ProviderReport; empty: it is a provider of models
	Dropped int64  `msgpack:"d,omitempty"` // likewise

	// Requests and Errors as of At, where each counts half as much after every recentHalfLife.
	RecentRequests float64 `msgpack:"q,omitempty"`
	RecentErrors   float64 `msgpack:"x,omitempty"`
}

const (
	recentHalfLife    = time.Minute
	minRecentRequests = 8 // fewer say little about a share
)

// RefusesMost reports whether most of the recent requests have failed, whatever became of the latest.
func (s *ProviderStats) RefusesMost() bool {
	return s.RecentRequests >= minRecentRequests && 2*s.RecentErrors > s.RecentRequests
}

func (s *ProviderStats) addRecent(more *ProviderStats) {
	weight := func(at int64) float64 {
		return math.Exp2(float64(at-max(s.At, more.At)) / float64(recentHalfLife.Milliseconds()))
	}
	s.RecentRequests = s.RecentRequests*weight(s.At) + more.RecentRequests*weight(more.At)
	s.RecentErrors = s.RecentErrors*weight(s.At) + more.RecentErrors*weight(more.At)
}

func (s *ProviderStats) add(more *ProviderStats) {
	s.addRecent(more)
	s.Service = more.Service
	s.Dropped += more.Dropped
	s.Provider, s.Own, s.Requests, s.Errors = more.Provider, more.Own, s.Requests+more.Requests, s.Errors+more.Errors
	for i, n := range more.Latencies {
		s.Latencies[i] += n
	}
	if more.At >= s.At {
		s.At, s.Failing, s.PausedUntil = more.At, more.Failing, more.PausedUntil
	}
	if more.CauseAt >= s.CauseAt {
		s.Cause, s.CauseAt = more.Cause, more.CauseAt
	}
}

// ProvidersRequest asks for the providers of an account's requests; "": the cluster's, for all accounts.
type ProvidersRequest struct {
	Account string `msgpack:"a"`

	Services bool `msgpack:"s,omitempty"` // also MCP servers and guardrails
}

// ProvidersReply has one entry for each provider.
type ProvidersReply struct {
	Providers []ProviderStats `msgpack:"p"`
}

type providerUse struct {
	account, provider string
	own               bool
	service           string
}

// providerStats is what this node was told.
type providerStats struct {
	mu    sync.Mutex
	slots map[providerUse][]ProviderStats // the oldest first; never empty
	swept int64                           // the slot in which old entries were last deleted
}

func slotOf(at int64) int64 { return at / providerSlot.Milliseconds() }

func (p *providerStats) note(account string, s *ProviderStats) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.slots == nil {
		p.slots = map[providerUse][]ProviderStats{}
	}
	if now := slotOf(s.At); now != p.swept {
		p.swept = now
		maps.DeleteFunc(p.slots, func(_ providerUse, slots []ProviderStats) bool {
			return slotOf(slots[len(slots)-1].At) <= now-providerSlots
		})
	}
	use := providerUse{account, s.Provider, s.Own, s.Service}
	slots := p.slots[use]
	switch n := len(slots); {
	case n == 0 && len(p.slots) >= maxProviderStats:
	case n == 0 && s.Service == serviceSink && p.countSinks(account) >= maxSinkStats:
	case n > 0 && slotOf(slots[n-1].At) >= slotOf(s.At):
		slots[n-1].add(s)
	default:
		p.slots[use] = append(slices.Delete(slots, 0, max(0, n+1-providerSlots)), *s)
	}
}

// countSinks needs mu.
func (p *providerStats) countSinks(account string) (n int) {
	for use := range p.slots {
		if use.account == account && use.service == serviceSink {
			n++
		}
	}
	return n
}

func (p *providerStats) find(account string, now int64) []ProviderStats {
	p.mu.Lock()
	defer p.mu.Unlock()
	sums := providerSums{}
	for use, slots := range p.slots {
		if use.account == account || account == "" && !use.own {
			for i := range slots {
				if slotOf(slots[i].At) > slotOf(now)-providerSlots {
					sums.add(&slots[i])
				}
			}
		}
	}
	return sums.sorted()
}

// providerSums adds up by provider.
type providerSums map[providerUse]*ProviderStats

func (sums providerSums) add(s *ProviderStats) {
	at := providerUse{provider: s.Provider, own: s.Own, service: s.Service}
	if sums[at] == nil {
		sums[at] = new(ProviderStats)
	}
	sums[at].add(s)
}

func (sums providerSums) sorted() (all []ProviderStats) {
	for _, s := range sums {
		all = append(all, *s)
	}
	slices.SortFunc(all, func(a, b ProviderStats) int {
		if a.Service != b.Service {
			return cmp.Compare(a.Service, b.Service)
		}
		if a.Provider == b.Provider && a.Own {
			return -1
		}
		return cmp.Or(cmp.Compare(a.Provider, b.Provider), 1)
	})
	return all
}

// NoteProvider takes in a gateway's report on an account's requests.
func (e *Enforcer) NoteProvider(account string, s *ProviderStats) {
	s.RecentRequests = float64(s.Requests)
	s.RecentErrors = float64(s.Errors)
	e.providers.note(account, s)
}

func (e *Enforcer) handleProviders(q *ProvidersRequest) (*ProvidersReply, error) {
	all := e.providers.find(q.Account, e.now())
	if !q.Services {
		all = slices.DeleteFunc(all, func(s ProviderStats) bool { return s.Service != "" })
	}
	return &ProvidersReply{all}, nil
}

// ClusterProviders returns the last hour of an account's providers and services, by id, from the live nodes that answer.
// Account "": the cluster's providers, with the requests of all accounts.
func (e *Enforcer) ClusterProviders(ctx context.Context, account string) []ProviderStats {
	ctx, cancel := context.WithTimeout(ctx, refusalsWait)
	defer cancel()
	var mu sync.Mutex
	var asks sync.WaitGroup
	sums := providerSums{}
	for _, node := range e.roster.Load().Live {
		asks.Go(func() {
			var reply ProvidersReply
			if node == e.c.Node {
				reply.Providers = e.providers.find(account, e.now())
			} else if e.peers.Call(ctx, node, MethodProviders, &ProvidersRequest{account, true}, &reply) != nil {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			for i := range reply.Providers {
				sums.add(&reply.Providers[i])
			}
		})
	}
	asks.Wait()
	return sums.sorted()
}

// serviceSink is the Service of a log export, as client.ServiceSink names it.
const serviceSink = "sink"
