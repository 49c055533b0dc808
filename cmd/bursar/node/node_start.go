package node

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/admin"
	"github.com/bursar-dev/bursar/admin/insight"
	"github.com/bursar-dev/bursar/cluster"
	"github.com/bursar-dev/bursar/enforcer/server"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/modules"
	"github.com/bursar-dev/bursar/internal/connlimit"
	"github.com/bursar-dev/bursar/internal/pause"
	"github.com/bursar-dev/bursar/internal/safeheader"
)

// Start opens the node and returns once it listens. To join the cluster may take longer (see
// Ready). Its errors say what to do. ctx bounds only the start.
func (n *Node) Start(ctx context.Context) error {
	err := n.start(ctx)
	if err != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
		defer cancel()
		n.Close(ctx)
	}
	return err
}

func (n *Node) start(ctx context.Context) (err error) {
	if n.lock, err = LockDataDir(n.C.DataDir); err != nil {
		return err
	}
	if err := roomToStart(n.C.DataDir); err != nil {
		return err
	}
	if err := checkFormats(n.C.DataDir, n.log); err != nil {
		return err
	}
	if err := n.openPorts(); err != nil {
		return err
	}
	err = whileLoading(func() (err error) {
		n.Machine, err = fsm.Open(filepath.Join(n.C.DataDir, StateDir), fsm.Options{
			Logger: n.log, Observer: &n.observer, Modules: modules.All(), KeepFormat: true,
			OnPanic: n.showPanic, SmallStore: n.C.SmallStore,
		})
		return err
	})
	if err != nil {
		return fmt.Errorf("opening the state in --data-dir %s: %w", n.C.DataDir, err)
	}
	n.catalog = newBuiltinPrices(n.Machine, !n.C.NoBuiltinPrices, n.log)
	n.cache = insight.NewCache(n.Machine, n.C.DataDir)
	n.Vault = admin.NewVault(n.Machine, n.C.MasterKey)
	n.C.Outside.Mail = n.C.Outside.Mail.Unless(n.whyNoMail)
	if err := n.Vault.Check(); err != nil {
		return fmt.Errorf("--master-key-file: %w; if the cluster's master key is permanently lost, see `bursar restore --discard-secrets` in the runbook", err)
	}
	if err := cluster.CheckOwner(n.C.DataDir, n.C.Name); err != nil {
		return err
	}
	if err := n.checkPeerCertificate(); err != nil {
		return err
	}
	config, err := n.clusterConfig()
	if err != nil {
		return err
	}
	if err := cluster.CheckPeers(ctx, config, n.Machine); err != nil {
		return err
	}
	if err := n.Machine.Claim(); err != nil { // only now, so that a refusal does not lock the older binary out
		return fmt.Errorf("marking the state in --data-dir %s: %w", n.C.DataDir, err)
	}
	num, err := cluster.NumberOnDisk(vfs.Default, n.C.DataDir, n.C.Name, n.Machine)
	if err != nil {
		return err
	}
	if num != 0 {
		if err := n.openEnforcer(num); err != nil {
			return err
		}
	}
	running, cancel := context.WithCancel(context.WithoutCancel(ctx))
	n.cancel = cancel
	n.registerProcessMetrics()
	n.work.Go(func() { n.watchEntries(running) })
	n.cluster, err = cluster.Open(ctx, config, n.Machine)
	if err != nil {
		return err
	}
	n.peers.Bind(n.cluster)
	n.serveStarting()
	n.goRun(running, boundGarbage)
	n.goRun(running, n.watchClock)
	n.goRun(running, n.join)
	n.goRun(running, n.watchCluster)
	n.goRun(running, n.yieldWhileHeldUp)
	disk := newDiskWatch(n.C.DataDir, n.lowDisk, n.log)
	disk.took = n.cluster.NoteWrite
	n.goRun(running, disk.run)
	n.goRun(running, n.watchDiskSpeed)
	n.goRun(running, n.ensureRootToken)
	n.goRun(running, n.countSegments)
	n.goRun(running, n.offerSetup)
	n.goRun(running, n.announceCertificates)
	n.work.Go(func() { n.cache.Run(running, n.log) })
	return nil
}

// openPorts opens the ports of both planes. It also tries whether those of the cluster can be
// opened, so that an error names the flag.
func (n *Node) openPorts() (err error) {
	if n.httpPort, err = Listen("--http-addr", n.C.HTTPAddr); err != nil {
		return err
	}
	if n.adminPort, err = Listen("--admin-addr", n.C.AdminAddr); err != nil {
		return err
	}
	if n.C.Gateway.Addr != "" {
		if n.gatewayPort, err = Listen("--gateway-addr", n.C.Gateway.Addr); err != nil {
			return err
		}
	}
	for _, p := range []struct{ flag, addr string }{{"--peer-addr", n.C.PeerAddr}, {"--gossip-addr", n.C.GossipAddr}} {
		l, err := Listen(p.flag, p.addr)
		if err != nil {
			return err
		}
		l.Close()
	}
	return nil
}

// serveStarting answers probes on both planes until join takes over.
func (n *Node) serveStarting() {
	n.answering.set(n.gate.startingHandler())
	n.admin = connlimit.Watch(admin.NewServer(n.C.Edge.handler(safeheader.Handler(safeheader.Own, n.unlessHeldUp(&n.answering)))))
	n.admin.ErrorLog = QuietLog(n.log)
	n.serve("--admin-addr", func() error { return n.admin.Serve(n.C.Edge.listener(n.adminPort, portAdmin, n.log)) })
	n.starting = connlimit.Watch(admin.NewServer(safeheader.Handler(safeheader.Sandboxed, n.gate.startingHandler())))
	n.starting.ErrorLog = n.admin.ErrorLog
}

// join waits until the cluster has the node, opens the enforcer and runs its boot.
func (n *Node) join(ctx context.Context) error {
	defer close(n.joined)
	var turns sync.WaitGroup
	for kind, port := range map[connlimit.Port]*net.TCPListener{portData: n.httpPort, portGateway: n.gatewayPort} {
		if port != nil {
			first := callers.Listener(newTurn(port), kind, n.log)
			turns.Go(func() { n.starting.Serve(n.C.Edge.secure(first, onlyHTTP1)) })
		}
	}

	// The starting server answers probes through every step that may wait for the state.
	err := n.buildPlanes(ctx)
	n.endStarting(&turns)
	if err != nil {
		return err
	}
	n.gate.set(causeStarting, nil)
	n.serve("--http-addr", func() error { return n.data.Serve(n.C.Edge.dataListener(newTurn(n.httpPort), n.log)) })
	return n.openGateway()
}

// buildPlanes waits until the cluster has the node, and makes the handlers of both planes.
func (n *Node) buildPlanes(ctx context.Context) error {
	if err := n.becomeMember(ctx); err != nil {
		return err
	}
	n.endFounding()
	e := n.enforcer.Load()
	n.cluster.Serve(peerHandler{e, n})
	// Heartbeats begin first: on a busy machine the control plane takes longer to build than a node may be silent.
	n.goRun(ctx, n.runEnforcer)
	tokens := n.newVerifier(e)
	n.answering.set(n.whileClockAgrees(n.controlPlane(e, tokens)))
	if err := n.Vault.Check(); err != nil { // of a node that has just joined
		return fmt.Errorf("--master-key-file: %w", err)
	}
	holders := admin.Holders(admin.Config{Cluster: n.cluster, Machine: n.Machine, Reserved: e.ClusterReserved, Outside: n.outside(), Tokens: tokens, Ready: n.Ready, NodeName: n.C.Name, Logger: n.log})
	n.data = server.New(e, n.log, n.registry, server.WithHolders(holders), server.WithTokens(tokens),
		server.OnExposed(admin.MailExposed(n.Machine, n.C.Outside, n.log)), server.WithGatewayURL(n.C.Outside.ConfiguredGatewayURL()))
	n.data.Handler = n.gate.guard(n.data.Handler)
	return nil
}

// runEnforcer waits for a clock that can be trusted: a wrong one would expire the reservations of the last boot.
func (n *Node) runEnforcer(ctx context.Context) error {
	select {
	case <-n.clockGood:
		return n.enforcer.Load().Run(ctx, n.propose)
	case <-ctx.Done():
		return nil
	}
}

// becomeMember waits until the cluster has the node and sees to its enforcer.
func (n *Node) becomeMember(ctx context.Context) error {
	num, err := n.cluster.Admitted(ctx)
	switch {
	case err != nil:
		return err
	case n.enforcer.Load() == nil:
		return n.openEnforcer(num)
	case num != n.num:
		return fmt.Errorf("this node's data does not match the cluster's records: the cluster knows it as node number %d, but its data directory says %d. Restart the node", num, n.num)
	}
	return nil
}

// endStarting ends the starting server's turns on the ports of the data plane and the gateway.
func (n *Node) endStarting(turns *sync.WaitGroup) {
	ctx, cancel := context.WithTimeout(context.Background(), takeoverTimeout)
	defer cancel()
	if err := n.starting.Shutdown(ctx); err != nil {
		n.starting.Close()
	}
	turns.Wait()
}

// ensureRootToken keeps /readyz red until the cluster has a root token. Then it adds one, if that is requested.
func (n *Node) ensureRootToken(ctx context.Context) error {
	r := &rootToken{given: n.C.RootToken, others: n.C.FirstTokens, dir: n.C.DataDir, machine: n.Machine, cluster: n.cluster, log: n.log}
	r.first = func(ctx context.Context) error { // so that a new cluster has prices when it is ready
		return n.catalog.ensure(ctx, n.propose)
	}
	if err := r.ensure(ctx); err != nil {
		return fmt.Errorf("looking for a root token: %w", err)
	}
	n.gate.set(causeToken, nil)
	for {
		err := r.addIfRequested(ctx)
		if err == nil || ctx.Err() != nil {
			return nil
		}
		n.log.Warn("the root token that "+newRootTokenFile+" requests is not in place yet", "error", err)
		pause.For(ctx, rootTokenRetry)
	}
}

// countSegments keeps /readyz red until the node's metrics say how much of the history it lacks. It does not wait for
// the history itself, which no decision needs.
func (n *Node) countSegments(ctx context.Context) error {
	for n.cluster.CountSegments(ctx) != nil {
		if !pause.For(ctx, time.Second) {
			return nil
		}
	}
	n.gate.set(causeSegments, nil)
	return nil
}

// swapHandler serves the handler that was set last.
type swapHandler struct{ present atomic.Pointer[http.Handler] }

func (s *swapHandler) set(h http.Handler) { s.present.Store(&h) }

// ServeHTTP implements http.Handler.
func (s *swapHandler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	(*s.present.Load()).ServeHTTP(w, r)
}
