package gateway

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/seller"
)

const (
	sellersFresh    = time.Second            // until a node is asked whether the price book has changed
	sellersPatience = 100 * time.Millisecond // of the one call that waits for that answer
)

// sellerCache has the directory of sellers, which is the same for all accounts.
//
// Invariant: no call that needs the directory is routed before a node has answered once. After that, the last answer
// counts for as long as no node gives another.
type sellerCache struct {
	directory atomic.Pointer[seller.Directory] // nil: the nodes are of a release without one

	mu       sync.Mutex
	answered bool
	asked    time.Time
	asking   chan struct{} // closed when the request that is under way has ended; nil: there is none
	failure  error         // of the last request
}

// providers returns an account's providers, ready to route by.
func (g *Gateway) providers(account string) []Provider {
	all, directory := g.opts.Providers.Providers(account), g.sellers.directory.Load()
	if directory == nil {
		return all
	}
	all = slices.Clone(all)
	for i := range all {
		all[i].Sellers.Directory = directory
	}
	return all
}

func needsSellers(all []Provider) bool {
	return slices.ContainsFunc(all, func(p Provider) bool {
		mayLoseModels := len(all) > 1 && p.identity().Seller != nil
		return p.Preset != "" || p.hasStandIns() || mayLoseModels
	})
}

// refreshSellers brings the directory up to date, if an account's providers need it.
func (g *Gateway) refreshSellers(ctx context.Context, account string) error {
	if !needsSellers(g.opts.Providers.Providers(account)) {
		return nil
	}
	return g.loadSellers(ctx, account)
}

// loadSellers brings the directory up to date.
func (g *Gateway) loadSellers(ctx context.Context, account string) error {
	s := &g.sellers
	s.mu.Lock()
	isDue := !s.answered || time.Since(s.asked) >= sellersFresh
	asks := isDue && s.asking == nil
	if asks {
		s.asking = make(chan struct{})
		go s.ask(g.opts.Client, account)
	}
	answered, done := s.answered, s.asking
	s.mu.Unlock()

	var impatient <-chan time.Time
	switch {
	case answered && !asks:
		return nil
	case answered:
		impatient = time.After(sellersPatience)
	}
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-impatient:
	case <-done:
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.answered {
		return nil
	}
	return s.failure
}

func (s *sellerCache) ask(c *client.Client, account string) {
	query := client.GatewayQuery{Account: account}
	if known := s.directory.Load(); known != nil {
		query.IDs = []string{known.Edition}
	}
	var listing seller.Listing
	err := c.AskForGateway(context.Background(), "sellers", query, &listing)
	if err == nil && len(listing.Models) > 0 {
		s.directory.Store(seller.NewDirectory(listing))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	// A node that is behind may not know the account yet, and says so with the same code.
	isOlderNode := errors.Is(err, client.ErrNotFound) && !lacksAccount(err)
	s.answered = s.answered || err == nil || isOlderNode
	s.asked, s.failure = time.Now(), err
	close(s.asking)
	s.asking = nil
}

// lacksAccount reports whether a node does not know the account. A node of 0.8.0 gives no reason, and its words are final.
func lacksAccount(err error) bool {
	p, ok := errors.AsType[*client.Problem](err)
	if ok && p.Reason != "" {
		return p.Reason == "account_unknown"
	}
	return strings.Contains(err.Error(), "no such account")
}
