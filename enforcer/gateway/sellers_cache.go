package gateway

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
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
	directory atomic.Pointer[seller.Directory] // nil: no call has needed it yet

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
	query := nodeapi.Query{Account: account}
	if known := s.directory.Load(); known != nil {
		query.IDs = []string{known.Edition}
	}
	listing, err := nodeapi.Of(c).Sellers(context.Background(), query)
	isNew := listing.Edition != "" && !slices.Contains(query.IDs, listing.Edition)
	if err == nil && isNew {
		s.directory.Store(seller.NewDirectory(listing))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answered = s.answered || err == nil
	s.asked, s.failure = time.Now(), err
	close(s.asking)
	s.asking = nil
}
