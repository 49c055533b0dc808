package cluster

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/fsm/store"
)

// checksumTimeout bounds one comparison.
const checksumTimeout = 2 * time.Second

// checksum is a replica's checksum at an index.
type checksum struct {
	Index uint64 `msgpack:"i"`
	Sum   uint64 `msgpack:"s"`
	Known bool   `msgpack:"k"` // false: the replica does not remember that index
}

// watchChecksums compares the replicas now and then. The sum that most of them have is right;
// without a majority, the leader's is. Each node then judges itself.
func (l *leadership) watchChecksums() {
	tick := time.NewTicker(l.n.cfg.Tuning.ChecksumEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			l.compare()
		case <-l.ctx.Done():
			return
		}
	}
}

// compare makes one comparison.
func (l *leadership) compare() {
	ctx, cancel := context.WithTimeout(l.ctx, checksumTimeout)
	defer cancel()
	index, own := l.n.machine.Checksum()
	sums := l.askSums(ctx, index)
	votes := map[uint64]int{own: 1}
	right := own
	for _, c := range sums {
		votes[c.Sum]++
		if votes[c.Sum] > votes[right] {
			right = c.Sum
		}
	}
	if len(votes) == 1 {
		return
	}
	l.n.log.Error("replicas differ", "index", index, "sums", len(votes), "asked", len(sums)+1)
	verdict := &checksum{Index: index, Sum: right, Known: true}
	for name := range sums {
		l.n.rpc.Call(ctx, l.n.target(name), methodVerdict, verdict, nil)
	}
	l.n.judged(verdict)
}

// askSums asks every other node for its sum at an index.
func (l *leadership) askSums(ctx context.Context, index uint64) map[string]checksum {
	sums := make(map[string]checksum)
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, m := range l.n.nodes.Load().nodes {
		if m.RemovedAt != 0 || m.Name == l.n.cfg.Name {
			continue
		}
		wg.Go(func() {
			var c checksum
			err := l.n.rpc.Call(ctx, l.n.target(m.Name), methodChecksum, indexRequest{index}, &c)
			if err == nil && c.Known && c.Index == index {
				mu.Lock()
				sums[m.Name] = c
				mu.Unlock()
			}
		})
	}
	wg.Wait()
	return sums
}

// checksumAt returns this replica's checksum at an index, once the index is applied.
func (n *Node) checksumAt(ctx context.Context, index uint64) (*checksum, error) {
	if err := n.machine.WaitApplied(ctx, index); err != nil {
		return nil, err
	}
	sum, ok := n.machine.ChecksumAt(index)
	return &checksum{Index: index, Sum: sum, Known: ok}, nil
}

// judged compares this replica with the majority. If it differs, the node must not decide any more,
// and fails.
func (n *Node) judged(c *checksum) error {
	if sum, ok := n.machine.ChecksumAt(c.Index); ok && sum != c.Sum {
		n.fail(store.Damaged(fmt.Errorf("this replica differs from the others at index %d (%016x, they have %016x): its state is damaged", c.Index,
			sum, c.Sum)))
	}
	return nil
}
