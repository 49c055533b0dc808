package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/valyala/fasthttp"

	"github.com/bursar-dev/bursar/admin"
	"github.com/bursar-dev/bursar/admin/insight"
	"github.com/bursar-dev/bursar/cluster"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/enforcer/server"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/internal/pause"
	"github.com/bursar-dev/bursar/internal/vault"
)

// NodeConfig configures one node, apart from flags.
type NodeConfig struct {
	Name            string
	DataDir         string
	HTTPAddr        string
	AdminAddr       string
	PeerAddr        string
	AdvertiseAddr   string // address that other nodes dial; empty: PeerAddr
	GossipAddr      string
	Join            []string
	BootstrapExpect int
	BootstrapFile   string        // see bootstrap.go
	ReplaceAfter    time.Duration // see cluster.Config
	PeerTLS         *Certificate  // nil: plain TCP between nodes
	GossipKey       []byte
	RootToken       string        // the cluster's first root token; empty: one is made
	FirstTokens     []FirstToken  // made along with it
	StopDelay       time.Duration // how long StopCalls still answers calls while /readyz is red
	Edge            Edge
	Gateway         gatewayConfig    // zero: no gateway
	MasterKey       *vault.MasterKey // nil: none
	Outside         admin.Outside
	SetupLink       io.Writer // gets a setup link while the cluster has no owner; nil: none is made
	Sealing         cluster.Sealing
	Engine          report.Engine // nil: none
	NoBuiltinPrices bool
	SmallStore      bool                   // see fsm.Options
	PricesURL       *url.URL               // nil: prices are not refreshed
	Metrics         []prometheus.Collector // of the process, served with the node's own
	SpendMetrics    string                 // the value of --spend-metrics
	Logger          *slog.Logger           // without the node's name, which is added
}

// Node is one running node. Start brings it up, Failed says that it cannot go
// on, Drain and Close take it down.
//
// The parts depend on one another in a circle. The enforcer must have read the
// state before the next entry is applied to it, or it would miss the settling of
// what it restores; the cluster applies from the moment it is opened; and the
// enforcer needs the node's number, which a new node has only from the cluster.
// Two small stand-ins cut the circle (cluster/late.go), and a restart and a first start
// take it from different sides:
//
//  1. The data directory is locked and the ports are opened, so that a second
//     process fails before it has touched anything. Both planes answer "starting".
//  2. fsm.Open, observed by a LateObserver that has nobody to tell yet.
//  3. At a restart the replica knows the number: enforcer.Open over LatePeers,
//     and LateObserver.Attach. It hears of every entry applied from here on.
//  4. cluster.Open restarts, joins or bootstraps, and LatePeers is bound to it.
//  5. cluster.Admitted: at once at a restart. A new node, which has neither
//     reservations nor outbox and so nothing to miss, opens its enforcer now;
//     Attach makes it read again what was applied meanwhile.
//  6. cluster.Serve lets the peers' requests in, enforcer.Run starts the boot, and the planes
//     get their handlers meanwhile. Until the boot is applied the node admits nothing.
//
// Down is the reverse: the enforcer drains while the cluster still runs, the
// cluster stops before the enforcer closes, because its goroutines call it, and
// the machine closes last.
type Node struct {
	C         NodeConfig
	log       *slog.Logger
	gate      gate
	clock     steadyClock
	clockGood chan struct{} // closed when the clock has agreed with the other nodes
	observer  cluster.LateObserver
	peers     cluster.LatePeers
	registry  *prometheus.Registry

	processMetrics *prometheus.Registry // which never wait for the state
	entryTimer     EntryTimer

	own       string // the token by which the node's gateway calls its data plane
	lock      *os.File
	httpPort  *net.TCPListener
	adminPort *net.TCPListener

	Vault       *admin.Vault
	gatewayPort *net.TCPListener // nil: the node has no gateway
	gateway     atomic.Pointer[GatewayServer]

	Machine   *fsm.Machine
	catalog   *builtinPrices
	cache     *insight.Cache
	cluster   *cluster.Node
	starting  *http.Server // on httpPort and gatewayPort until their own servers take over
	data      *fasthttp.Server
	local     *server.Local // the way of its own gateway to data; nil: it has none
	admin     *http.Server
	answering swapHandler // what admin serves

	cancel   context.CancelFunc
	work     sync.WaitGroup // everything that ends with cancel
	enforcer atomic.Pointer[enforcer.Enforcer]
	num      lease.NodeNum // the number with which the enforcer was opened
	joined   chan struct{} // closed when join has returned
	failed   chan error
}

// Bounds of starting and stopping.
const (
	abortTimeout    = 5 * time.Second // taking down a node that did not start
	drainLeaderless = 4 * time.Second // an election takes one or two
	takeoverTimeout = time.Second     // for requests that the starting server still answers
	raftMetricsKept = time.Minute     // how long a measurement of raft or gossip is shown after it was last made
	requestShare    = 4               // requests to either plane get one n-th of Close's time to end
	closeGrace      = time.Second     // how much longer than its context Close may wait
)

func NewNode(c NodeConfig) *Node {
	own, _ := admin.NewToken()
	n := &Node{
		C: c, own: own, log: c.Logger.With("node", c.Name), registry: prometheus.NewRegistry(), processMetrics: prometheus.NewRegistry(),
		joined: make(chan struct{}), failed: make(chan error, 1), clockGood: make(chan struct{}),
	}
	n.gate.set(causeStarting, &obstacle{errStarting, refuseAll})
	n.gate.set(causeToken, &obstacle{errNoToken, refuseNothing})
	n.gate.set(causeSegments, &obstacle{errUncounted, refuseNothing})
	return n
}

// propose commits a command of this node's boot.
func (n *Node) propose(ctx context.Context, body fsm.Body) error {
	_, err := n.cluster.ProposeQuick(ctx, nodeActor(n.C.Name), body)
	return err
}

// watchCluster turns a failed disk or state below raft into this node's failure.
func (n *Node) watchCluster(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case <-n.cluster.Failed():
	}
	err := n.cluster.Err()
	if errors.Is(err, cluster.ErrPeerTooOld) {
		return errors.Join(err, n.Machine.Unclaim())
	}
	return err
}

// lowDisk closes the gate while the disk is nearly full.
func (n *Node) lowDisk(why error) {
	if why == nil {
		n.gate.set(causeDisk, nil)
		return
	}
	n.gate.set(causeDisk, &obstacle{why, refuseAll})
}

// watchDiskSpeed keeps /readyz red while the other nodes' disks are much faster. Calls that come all the same are served.
func (n *Node) watchDiskSpeed(ctx context.Context) error {
	for wasSlow := false; pause.ForTick(ctx, time.Second); {
		why := n.cluster.CheckDisk()
		switch {
		case why != nil && !wasSlow:
			n.log.Warn("load balancers are told to use the other nodes", "reason", why, "data_dir", n.C.DataDir)
			n.gate.set(causeSlowDisk, &obstacle{why, refuseNothing})
		case why == nil && wasSlow:
			n.log.Info("the disk is no longer slower than those of the other nodes", "data_dir", n.C.DataDir)
			n.gate.set(causeSlowDisk, nil)
		}
		wasSlow = why != nil
	}
	return nil
}

// goRun runs f until ctx ends. If f returns an error before that, the node has failed.
func (n *Node) goRun(ctx context.Context, f func(context.Context) error) {
	n.work.Go(func() {
		if err := f(ctx); err != nil && ctx.Err() == nil {
			n.fail(err)
		}
	})
}

// serve runs one server. It returns no error when the server is shut down.
func (n *Node) serve(flag string, f func() error) {
	go func() {
		if err := f(); err != nil && !errors.Is(err, http.ErrServerClosed) {
			n.fail(fmt.Errorf("%s: %w", flag, err))
		}
	}()
}

func (n *Node) fail(err error) {
	select {
	case n.failed <- err:
	default:
	}
}

// Failed receives the reason why the node cannot go on. The process must then exit; its next start
// repairs the state.
func (n *Node) Failed() <-chan error { return n.failed }

// Ready returns why the node cannot decide and record now, or nil.
func (n *Node) Ready() error {
	if err := n.gate.reason(); err != nil {
		return err
	}
	return n.enforcer.Load().Health()
}

// HTTPAddr returns the data plane's address; AdminAddr the control plane's.
func (n *Node) HTTPAddr() string  { return n.httpPort.Addr().String() }
func (n *Node) AdminAddr() string { return n.adminPort.Addr().String() }
