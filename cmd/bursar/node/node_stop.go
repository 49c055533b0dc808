package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/cluster"
)

const (
	// stepBackWait bounds the handover of leadership and leases at the beginning of a stop.
	stepBackWait = 5 * time.Second
	// lastDrain is how long a cluster's only node lets its last calls run. Nobody serves new ones meanwhile.
	lastDrain = 5 * time.Second
)

// StopCalls is the first step of a graceful stop. /readyz turns red, leadership and unused leases are given back, and after
// StopDelay the gateway takes no more calls. Those under way end while the node can still hold and record for them.
// An error says that some are still in the gateway's journal.
func (n *Node) StopCalls() error {
	if n.heldUp() != nil {
		return nil // every step of a stop would wait for the entry
	}
	drain := n.serveWhileAlone()
	n.gate.set(causeStopping, &obstacle{errStopping, refuseNothing})
	var steppingBack sync.WaitGroup
	defer steppingBack.Wait()
	steppingBack.Go(n.stepBack)
	if s := n.gateway.Swap(nil); s != nil {
		return s.Stop(n.C.StopDelay, drain)
	}
	if n.enforcer.Load() != nil {
		time.Sleep(n.C.StopDelay)
	}
	return nil
}

// serveWhileAlone keeps a cluster's only node in service until its running calls have ended, because no other can take new
// ones. It returns how long the gateway may drain after that.
func (n *Node) serveWhileAlone() (drain time.Duration) {
	s := n.gateway.Load()
	if s == nil || len(n.cluster.Status().Nodes) != 1 || n.cluster.Err() != nil {
		return n.C.Gateway.Drain
	}
	n.log.Info("this is the only node: it takes new calls until the running ones have ended")
	deadline := time.Now().Add(n.C.Gateway.Drain)
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	s.gateway.AwaitCalls(ctx)
	return min(lastDrain, time.Until(deadline))
}

// stepBack gives up what the cluster would miss if the machine went before the calls have ended. Drain and Close do
// whatever fails here.
func (n *Node) stepBack() {
	ctx, cancel := context.WithTimeout(context.Background(), stepBackWait)
	defer cancel()
	if err := n.cluster.GiveUpLeadership(ctx); err != nil {
		n.log.Info("leadership is kept until the node has stopped", "reason", err)
	}
	if e := n.enforcer.Load(); e != nil {
		if err := e.Leave(ctx); err != nil {
			n.log.Info("leases are kept until the calls have ended", "reason", err)
		}
	}
}

// Leave takes a failed node out of service at once, and waits for nothing. A hung disk may hold the
// process, and with it the open ports, long after it was killed.
func (n *Node) Leave() {
	n.gate.set(causeStopping, &obstacle{errFailed, refuseAll})
	n.httpPort.Close()
	n.adminPort.Close()
}

// Drain takes the node out of service while the cluster still runs. Calls are refused, and the enforcer
// ships its outbox and gives its leases back. StopCalls comes before it.
func (n *Node) Drain(ctx context.Context) error {
	if why := n.heldUp(); why != nil {
		return why
	}
	n.gate.set(causeStopping, &obstacle{errStopping, refuseAll})
	e := n.enforcer.Load()
	if e == nil || n.clock.good.Load() == nil {
		return nil // the enforcer has never run
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go n.watchLeaderless(ctx, cancel)
	if err := e.Drain(ctx); err != nil {
		if errors.Is(n.cluster.Err(), cluster.ErrRemoved) { // it was taken for dead meanwhile
			return n.HandOverIfRemoved()
		}
		return fmt.Errorf("some usage events or unused budget could not be handed over to the cluster, and are kept for the next start: %w", errors.Join(err, context.Cause(ctx)))
	}
	return nil
}

// watchLeaderless ends a drain if there is no leader to hand over to. That happens to the last
// nodes when a whole cluster is stopped.
func (n *Node) watchLeaderless(ctx context.Context, giveUp context.CancelCauseFunc) {
	began := time.Now()
	ticker := time.NewTicker(drainLeaderless / 10)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		heard := n.peers.HeardLeader()
		if heard.Before(began) {
			heard = began
		}
		if time.Since(heard) > drainLeaderless {
			giveUp(fmt.Errorf("no leader for %v", drainLeaderless))
			return
		}
	}
}

// Close hands leadership over and closes everything. It may be called on a node that did not start.
// It stops waiting shortly after ctx ends, because a hung disk must not keep a process alive.
func (n *Node) Close(ctx context.Context) error {
	if why := n.heldUp(); why != nil {
		return why
	}
	closed := make(chan error, 1)
	go func() { closed <- n.closeAll(ctx) }()
	select {
	case err := <-closed:
		return err
	case <-ctx.Done():
	}
	select {
	case err := <-closed:
		return err
	case <-time.After(closeGrace):
		return fmt.Errorf("the node did not stop in time: %w", ctx.Err())
	}
}

func (n *Node) closeAll(ctx context.Context) error {
	n.gate.set(causeStopping, &obstacle{errStopping, refuseAll})
	if n.cancel != nil {
		n.cancel()
		n.work.Wait()
	}
	var errs []error
	if n.data != nil {
		errs = append(errs, n.endData(ctx))
	}
	if n.admin != nil {
		errs = append(errs, n.endAdmin(ctx))
	}
	if n.cluster != nil {
		errs = append(errs, n.cluster.Close(ctx))
	}
	if e := n.enforcer.Load(); e != nil {
		errs = append(errs, e.Close())
	}
	if n.cache != nil {
		errs = append(errs, n.cache.Close())
	}
	if n.Machine != nil {
		errs = append(errs, n.Machine.Close())
	}
	for _, port := range []*net.TCPListener{n.httpPort, n.adminPort, n.gatewayPort} {
		if port != nil {
			port.Close() // the server that had it may have closed it already
		}
	}
	if n.lock != nil {
		errs = append(errs, n.lock.Close())
	}
	return errors.Join(errs...)
}

// endData gives the connections to the data plane a part of the time that ctx has left. One that its
// client has opened in reserve and never used counts as busy for five seconds. What is left then is
// cut off when the process ends; the gate has refused its requests since before.
func (n *Node) endData(ctx context.Context) error {
	patience, cancel := shareOf(ctx)
	defer cancel()
	err := n.data.ShutdownWithContext(patience)
	if n.local != nil {
		err = cmp.Or(err, n.local.Wait(patience))
	}
	if errors.Is(err, context.DeadlineExceeded) {
		n.log.Warn("connections to the data plane are cut off: the node is stopping")
		return nil
	}
	return err
}

// endAdmin gives the requests to the control plane a part of the time that ctx has left. Longer
// ones (a verification, a draft of a statement, an answer that nobody reads) are cut off, so that
// there is time to hand leadership over.
func (n *Node) endAdmin(ctx context.Context) error {
	patience, cancel := shareOf(ctx)
	defer cancel()
	err := n.admin.Shutdown(patience)
	if !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	n.log.Warn("requests to the control plane are cut off: the node is stopping")
	return n.admin.Close() // this ends the contexts of its requests
}

// shareOf returns a context with one requestShare-th of the time that ctx has left.
func shareOf(ctx context.Context) (context.Context, context.CancelFunc) {
	deadline, ok := ctx.Deadline()
	if !ok {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, time.Until(deadline)/requestShare)
}
