package cluster

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/vmihailenco/msgpack/v5"

	"github.com/bursar-dev/bursar/internal/pause"
	"github.com/bursar-dev/bursar/internal/unpack"
)

const (
	// rejoinEvery is how often gossip contacts the configured addresses again:
	// memberlist never heals a long partition by itself.
	rejoinEvery = 15 * time.Second
	// metaEvery is how often the node looks for a change of its own metadata.
	metaEvery = time.Second
	// reclaimAfter is how long a name belongs to a dead address.
	reclaimAfter = 30 * time.Second
	// gossipLeave bounds the goodbye.
	gossipLeave = time.Second
)

// gossipMembers is a *memberlist.Memberlist. If gossip named that type, every importer would compile its B-tree again.
type gossipMembers interface {
	Join(addresses []string) (reached int, err error)
	Members() []*memberlist.Node
	NumMembers() int
	UpdateNode(timeout time.Duration) error
	Leave(timeout time.Duration) error
	Shutdown() error
}

// gossip finds addresses and does nothing else. It proves no identity and changes no membership. A
// node that is found this way is asked to introduce itself over the peer port.
type gossip struct {
	list gossipMembers
	self string // this node's name
	log  *slog.Logger
	join []string
	meta func() gossipMeta

	bound     string // the address that it listens on, which a name does not show
	unreached unreached

	leaving atomic.Bool // the node is leaving, which explains memberlist's warnings

	mu      sync.Mutex
	current []byte
	others  map[string]string   // peer addresses by name, without this node's own
	twins   map[string]struct{} // peer addresses seen under this node's own name
}

// gossipMeta is what a node gossips about itself, besides its name. Its encoding must fit into
// memberlist.MetaMaxSize, 512 bytes.
type gossipMeta struct {
	Addr    string `msgpack:"a"` // peer address
	Cluster string `msgpack:"c,omitempty"`
	Fresh   bool   `msgpack:"f,omitempty"`
}

func (n *Node) gossipMeta() gossipMeta {
	return gossipMeta{Addr: n.port.Advertise, Cluster: n.identity.get().Cluster, Fresh: n.fresh()}
}

func startGossip(c *Config, meta func() gossipMeta) (*gossip, error) {
	host, port, err := net.SplitHostPort(c.GossipAddr)
	if err != nil {
		return nil, fmt.Errorf("--gossip-addr %q: %w", c.GossipAddr, err)
	}
	number, err := strconv.Atoi(port)
	if err != nil {
		return nil, fmt.Errorf("--gossip-addr %q: %w", c.GossipAddr, err)
	}
	bind := "0.0.0.0"
	if host != "" { // memberlist takes no names
		ip, err := net.ResolveIPAddr("ip", host)
		if err != nil {
			return nil, fmt.Errorf("--gossip-addr %q: %w", c.GossipAddr, err)
		}
		bind = ip.IP.String()
	}
	g := &gossip{
		self: c.Name, log: c.Logger, join: c.Join, meta: meta, bound: net.JoinHostPort(bind, port),
		others: make(map[string]string), twins: make(map[string]struct{}),
	}
	mc := memberlist.DefaultLANConfig()
	mc.Name, mc.BindAddr = c.Name, bind
	mc.BindPort, mc.AdvertisePort = number, number
	mc.SecretKey = c.GossipKey
	mc.DeadNodeReclaimTime = reclaimAfter
	mc.Delegate, mc.Conflict, mc.Events = g, g, g
	mc.Logger = memberlistLogger(c.Logger, &g.leaving)
	mc.EnableCompression = false // it takes 64 KB of tables for each ping of a few bytes
	mc.MsgpackUseNewTimeFormat = true
	if g.current, err = encodeMeta(meta()); err != nil {
		return nil, err
	}
	if g.list, err = memberlist.Create(mc); err != nil {
		return nil, fmt.Errorf("gossip on %s (choose another --gossip-addr, or stop what uses it): %w", c.GossipAddr, err)
	}
	return g, nil
}

func encodeMeta(m gossipMeta) ([]byte, error) {
	b, err := msgpack.Marshal(m)
	if err != nil {
		return nil, err
	}
	if len(b) > memberlist.MetaMaxSize {
		return nil, fmt.Errorf("gossip metadata of %d bytes: the advertised address is too long", len(b))
	}
	return b, nil
}

// decodeMeta decodes what another node gossips. Anybody with the key may have written it.
func decodeMeta(b []byte) (m gossipMeta, err error) {
	if len(b) > memberlist.MetaMaxSize {
		return m, fmt.Errorf("gossip metadata of %d bytes", len(b))
	}
	return m, unpack.Msgpack(b, &m)
}

// rejoinLoop keeps contact until ctx ends.
func (g *gossip) rejoinLoop(ctx context.Context) {
	c := newContacts(g.exchange, net.DefaultResolver.LookupHost)
	defer c.wait(gossipLeave)
	var lastRound time.Time
	for again := true; again; again = pause.ForTick(ctx, metaEvery) {
		if time.Since(lastRound) >= rejoinEvery || g.list.NumMembers() < 2 {
			lastRound = time.Now()
			c.forget()
			c.call(ctx, g.unlisted())
		}
		c.call(ctx, g.join) // a node that has lost its disk knows no address, and must be called before it founds a cluster
		g.updateMeta()
	}
}

// unlisted returns the addresses of the known nodes that are not among the configured ones.
func (g *gossip) unlisted() (addrs []string) {
	for _, m := range g.list.Members() {
		if m.Name != g.self && !slices.Contains(g.join, m.Address()) {
			addrs = append(addrs, m.Address())
		}
	}
	return addrs
}

// exchange exchanges what is known with the node at an address, and reports whether that has answered.
func (g *gossip) exchange(addr string) bool {
	g.unreached.note(addr, errNoAnswer)
	reached, err := g.list.Join([]string{addr})
	g.unreached.note(addr, err)
	if reached == 0 {
		g.log.Debug("gossip did not reach a node", "addr", addr, "error", err)
	}
	return reached > 0
}

func (g *gossip) updateMeta() {
	b, err := encodeMeta(g.meta())
	if err != nil {
		return
	}
	g.mu.Lock()
	same := bytes.Equal(b, g.current)
	g.current = b
	g.mu.Unlock()
	if !same {
		if err := g.list.UpdateNode(gossipLeave); err != nil {
			g.log.Debug("gossiping new metadata failed", "error", err)
		}
	}
}

// peers returns the peer addresses of the other nodes.
func (g *gossip) peers() []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	addrs := slices.Collect(maps.Values(g.others))
	return slices.AppendSeq(addrs, maps.Keys(g.twins))
}

// NotifyJoin implements memberlist.EventDelegate. memberlist holds its lock and may change a node
// after the call, so the needed fields are copied here.
func (g *gossip) NotifyJoin(m *memberlist.Node) { g.NotifyUpdate(m) }

// NotifyUpdate implements memberlist.EventDelegate.
func (g *gossip) NotifyUpdate(m *memberlist.Node) {
	meta, err := decodeMeta(m.Meta)
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.others, m.Name)
	if err == nil && meta.Addr != "" && m.Name != g.self && len(g.others) < maxCandidates {
		g.others[m.Name] = meta.Addr
	}
}

// NotifyLeave implements memberlist.EventDelegate.
func (g *gossip) NotifyLeave(m *memberlist.Node) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.others, m.Name)
}

// close announces that the node leaves, and stops.
func (g *gossip) close() {
	g.leaving.Store(true)
	if err := g.list.Leave(gossipLeave); err != nil {
		g.log.Debug("leaving gossip failed", "error", err)
	}
	if err := g.list.Shutdown(); err != nil {
		g.log.Debug("stopping gossip failed", "error", err)
	}
}

// NotifyConflict implements memberlist.ConflictDelegate: two nodes use one name.
// memberlist holds its lock, so the address is only noted.
func (g *gossip) NotifyConflict(existing, other *memberlist.Node) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, m := range []*memberlist.Node{existing, other} {
		if meta, err := decodeMeta(m.Meta); err == nil && meta.Addr != "" && len(g.twins) < maxCandidates {
			g.twins[meta.Addr] = struct{}{}
		}
	}
}

// NodeMeta implements memberlist.Delegate.
func (g *gossip) NodeMeta(limit int) []byte {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.current) > limit {
		return nil
	}
	return g.current
}

// The rest of memberlist.Delegate is not used.

func (g *gossip) NotifyMsg([]byte)                {}
func (g *gossip) GetBroadcasts(int, int) [][]byte { return nil }
func (g *gossip) LocalState(bool) []byte          { return nil }
func (g *gossip) MergeRemoteState([]byte, bool)   {}
