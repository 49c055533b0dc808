package node

import (
	"context"
	"errors"

	"github.com/bursar-dev/bursar/cluster"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm"
)

// scrubSteps rewrite the files that package cluster does not know. From the gateway's journal on, each feeds the next.
func (n *Node) scrubSteps() []cluster.ScrubStep {
	ofEnforcer := func(scrub func(*enforcer.Enforcer, context.Context) error) func(context.Context) error {
		return func(ctx context.Context) error {
			if e := n.enforcer.Load(); e != nil {
				return scrub(e, ctx)
			}
			return errStarting
		}
	}
	return []cluster.ScrubStep{
		{Files: "the sums of cache misses", Run: n.cache.Scrub},
		{Files: "the log of refusals", Run: ofEnforcer((*enforcer.Enforcer).ScrubRefusals)},
		{Files: "the gateway's journal", Run: n.scrubGateway},
		{Files: "the journal of reservations", Run: ofEnforcer((*enforcer.Enforcer).ScrubJournal)},
		{Files: "the outbox", Run: ofEnforcer((*enforcer.Enforcer).ScrubOutbox)},
	}
}

func (n *Node) scrubGateway(context.Context) error {
	if n.C.Gateway.Addr == "" {
		return nil
	}
	s := n.gateway.Load()
	if s == nil {
		return errors.New("the gateway is starting or stopping")
	}
	return s.gateway.ScrubJournal(func(account string) (purged bool) {
		n.Machine.View(func(v *fsm.View) { purged = v.Tombstone(account) != nil })
		return purged
	})
}
