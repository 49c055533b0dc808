package producttest

import (
	"io"
	"net/http"
	"slices"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/internal/test/producttest/oracle"
)

// There is one fault at a time, so a majority is always up. The simulation has the harder cases.

// recovery is how long a fault counts after all nodes are ready again.
const recovery = time.Second

// leaderWait is how long a stream waits for a leader before it is reserved anew.
const leaderWait = 2 * time.Second

// loss is a node whose disk is gone.
type loss struct {
	node      string
	at        oracle.Time
	forfeited bool
	charged   bool
}

// beginFault reports false if there is a fault already, or only two nodes are left.
func (r *run) beginFault(victim string) bool {
	if r.lost != nil || !r.faulty.CompareAndSwap(false, true) {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.faults = append(r.faults, oracle.Span{From: r.now(), To: oracle.Never})
	r.outOfReach = append(r.outOfReach, map[string]bool{victim: true})
	fault := len(r.faults) - 1
	r.work.Go(func() { r.watchElection(fault) })
	return true
}

// watchElection notes the nodes that hear no leader for as long as a stream waits for one.
func (r *run) watchElection(fault int) {
	for ; r.faultsSoFar()[fault].To == oracle.Never && r.nodes[adminNode].Load().alive.Err() == nil; pause() {
		for name, n := range r.nodes {
			if time.Since(n.Load().cluster.HeardLeader()) > leaderWait-2*decisionTime {
				r.mu.Lock()
				r.outOfReach[fault][name] = true
				r.mu.Unlock()
			}
		}
	}
}

// strands reports whether a fault in s has hit a node that was asked by s.From to reserve for an event.
func (r *run) strands(event string, s oracle.Span) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i, fault := range r.faults {
		if fault.Overlaps(s) && slices.ContainsFunc(r.checks[event], func(c sentCheck) bool { return c.at <= s.From && r.outOfReach[i][c.node] }) {
			return true
		}
	}
	return false
}

// lead makes a node the leader, so that a fault of that node causes an election.
func (t *tenant) lead(s step) {
	if t.lost == nil && !t.faulty.Load() {
		admin := t.nodes[adminNode].Load()
		t.await(s.args[0]+" leads", func() bool { return admin.cluster.TransferLeadership(admin.alive, s.args[0]) == nil })
	}
}

func (r *run) endFault() {
	r.await("the nodes are ready after a fault", r.allReady)
	time.Sleep(recovery)
	r.note("the cluster has recovered")
	r.mu.Lock()
	defer r.mu.Unlock()
	r.faults[len(r.faults)-1].To = r.now()
	r.faulty.Store(false)
}

// faultsSoFar returns the faults that have begun. The last may not have ended.
func (r *run) faultsSoFar() oracle.Faults {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.faults)
}

// killNode ends a process as kill -9 does.
func (r *run) killNode(n *node) {
	if n.alive.Err() == nil {
		n.end()
		r.network.Crash(n.name)
		r.work.Go(n.close)
	}
}

// kill kills a node, and starts it again later.
func (t *tenant) kill(s step) {
	if t.beginFault(s.args[0]) {
		t.killFor(t.nodes[s.args[0]].Load(), duration(s.args[1]))
	}
}

// killing gives a verb the option kills: the node that reserves for its calls is killed before it responds.
func killing(calls func(*tenant, step)) func(*tenant, step) {
	return func(t *tenant, s step) {
		if !s.has("kills") || !t.beginFault("n2") {
			calls(t, s)
			return
		}
		n := t.nodes["n2"].Load()
		t.doomed.Store(n)
		calls(t, s)
		time.Sleep(decisionTime)
		t.doomed.Store(nil)
		t.killFor(n, s.duration("kills", 0))
	}
}

// withhold decides a check, and loses the response when n is killed. Other nodes give a 503, so the check comes to n.
func (n *node) withhold(check *http.Request) (*http.Response, error) {
	if check.URL.Host != n.name {
		return &http.Response{StatusCode: http.StatusServiceUnavailable, Body: http.NoBody}, nil
	}
	_, _ = n.RoundTrip(check)
	<-n.alive.Done()
	return nil, io.ErrUnexpectedEOF
}

func (t *tenant) killFor(n *node, down time.Duration) {
	synctest.Wait()
	d := n.disk.clone()
	t.killNode(n)
	t.work.Go(func() {
		time.Sleep(down)
		t.startNode(n.name, d)
		t.endFault()
	})
}

// cut cuts a node off from the others for a while. Callers still reach it.
func (t *tenant) cut(s step) {
	if !t.beginFault(s.args[0]) {
		return
	}
	t.network.Isolate(s.args[0], slices.DeleteFunc(slices.Clone(nodeNames), func(name string) bool { return name == s.args[0] })...)
	t.work.Go(func() {
		time.Sleep(duration(s.args[1]))
		t.network.HealAll()
		t.endFault()
	})
}

// lose kills a node for good. The fault lasts until forfeit, which frees its leases, or charges them.
func (t *tenant) lose(s step) {
	if t.beginFault(s.args[0]) {
		t.lost = &loss{node: s.args[0], at: t.now(), charged: s.has("charge")}
		t.killNode(t.nodes[s.args[0]].Load())
	}
}

// forfeit follows the runbook for the lost node.
func (t *tenant) forfeit(step) {
	l := t.lost
	if l == nil || l.forfeited {
		return
	}
	l.forfeited = true
	path := "/v1/cluster/nodes/" + l.node
	t.await("the lost node is removed", func() bool { return t.request(http.MethodPost, path+"/remove", nil, nil) == http.StatusOK })
	from, leased := t.now(), map[*tenant]map[oracle.Budget]int64{}
	for _, each := range t.tenants {
		leased[each] = map[oracle.Budget]int64{}
		for b, balance := range each.balances() {
			leased[each][b] = balance.Leased[l.node]
		}
	}
	t.await("the lost node's leases are forfeited", func() bool {
		return t.request(http.MethodPost, path+"/forfeit", object{"charge": l.charged}, nil) == http.StatusOK
	})
	for each := range leased {
		if l.charged {
			each.Forfeit = &oracle.Forfeit{From: from, To: t.now(), Leased: leased[each]}
		}
	}
	t.work.Go(t.endFault)
}

// lostIn reports whether a node was lost in s, or shortly after it.
func (r *run) lostIn(s oracle.Span) bool {
	return r.lost != nil && s.From <= r.lost.at && r.lost.at <= r.faults.DoneBy(s.To)
}

// nodeOf returns the node that a step calls. A node that was removed has left the balancer, too.
func (r *run) nodeOf(s step) string {
	name := s.text("node", adminNode)
	if r.lost != nil && r.lost.forfeited && r.lost.node == name {
		return adminNode
	}
	return name
}
