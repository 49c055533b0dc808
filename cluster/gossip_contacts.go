package cluster

import (
	"context"
	"net"
	"sync"
	"time"
)

// The hazard: memberlist calls addresses in turn, and waits 10 s for one that drops packets. A founder with an empty disk waits
// only for joinPatience. So no call here waits for another: not of another address, nor of the same name, nor an earlier one.

// maxContactCalls bounds the calls under way to one address. One begins each second, and lasts 10 s if it is not answered.
const maxContactCalls = 12

// contacts calls gossip addresses until they have answered.
type contacts struct {
	exchange func(addr string) (answered bool)
	lookUp   func(ctx context.Context, host string) ([]string, error)
	calls    sync.WaitGroup

	mu       sync.Mutex
	answered map[string]bool
	underWay map[string]int
}

func newContacts(exchange func(string) bool, lookUp func(context.Context, string) ([]string, error)) *contacts {
	return &contacts{exchange: exchange, lookUp: lookUp, answered: map[string]bool{}, underWay: map[string]int{}}
}

// forget makes every address count as not having answered.
func (c *contacts) forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.answered)
}

// call begins a call to each address that has not answered.
func (c *contacts) call(ctx context.Context, addrs []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, addr := range addrs {
		if !c.answered[addr] && c.underWay[addr] < maxContactCalls {
			c.underWay[addr]++
			c.calls.Go(func() { c.callOne(ctx, addr) })
		}
	}
}

func (c *contacts) callOne(ctx context.Context, addr string) {
	var machines sync.WaitGroup
	for _, machine := range c.resolve(ctx, addr) {
		machines.Go(func() {
			if c.exchange(machine) {
				c.mu.Lock()
				defer c.mu.Unlock()
				c.answered[addr] = true
			}
		})
	}
	machines.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.underWay[addr]--; c.underWay[addr] == 0 {
		delete(c.underWay, addr)
	}
}

// resolve returns an address for each machine behind a name. What it cannot resolve, it leaves to memberlist.
func (c *contacts) resolve(ctx context.Context, addr string) (machines []string) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		host = addr // memberlist adds this node's port
	}
	ips, err := c.lookUp(ctx, host)
	if err != nil {
		return []string{addr}
	}
	if port == "" {
		return ips
	}
	for _, ip := range ips {
		machines = append(machines, net.JoinHostPort(ip, port))
	}
	return machines
}

// wait waits for the calls under way, for a time at most: they cannot be canceled, and must not hold up a restart.
func (c *contacts) wait(most time.Duration) {
	ctx, ended := context.WithTimeout(context.Background(), most)
	go func() {
		c.calls.Wait()
		ended()
	}()
	<-ctx.Done()
}
