package gateway

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/batchplan"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/internal/modelcall/fair"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// A batch goes through these steps. Each can be repeated, and its files say where to go on after a crash.
//
//	reserved ──▶ sent ──▶ id known ──▶ results read ──▶ charged ──▶ released
//	    │          └── not found (batch_find.go) ──────────────────────▲
//	    └── never sent ────────────────────────────────────────────────┘
//
// Invariants:
//   - The provider gets a batch only after its whole cost is held and its state says "sent".
//   - Its holds are released only if the provider does not have it, or a majority of the nodes has every charge.
//   - One goroutine has a batch at a time: first that of its request, then its follower.
const (
	firstBatchLook = time.Second
	lastBatchLook  = time.Minute
	extendEvery    = time.Hour
	// followFor is how long results are waited for. Then the holds are left to expire, which charges them.
	followFor = 5 * 24 * time.Hour

	maxOpenBatches = 1_000 // of an account at one gateway
	collectPlaces  = 5     // for batches with their plans in memory. At most four are taken, three by one account
	resultsTimeout = time.Hour
	maxBatchList   = 16 << 20 // bytes of a page of batch objects
)

// batch is a batch that has not been charged yet.
type batch struct {
	batchRecord
	key, project string          // of its maker; see owner
	registered   bool            // the cluster knows whose it is
	extended     time.Time       // when its holds were last extended
	released     int             // of its holds
	charged      int             // of its charges
	taken        map[string]bool // the event ids of its holds that a charge has
	others       map[string]bool // batches at the provider that are known not to be this one

	woken chan struct{}
	known string // Remote, for other goroutines; under batches.mu
}

// batches are those that a gateway follows.
type batches struct {
	g          *Gateway
	dir        batchDir
	collecting fair.Quota // of collectPlaces
	stop       chan struct{}
	followers  sync.WaitGroup

	mu   sync.Mutex
	open map[string]map[*batch]bool // by account; nil: the gateway is closed
}

// openBatches reads the batches that the gateway before has left. They are for follow.
func openBatches(g *Gateway) (*batches, []*batch, error) {
	bs := &batches{g: g, dir: batchDirIn(g.opts.Dir), stop: make(chan struct{}), open: map[string]map[*batch]bool{}}
	records, leftOver, err := bs.dir.records()
	if err = errors.Join(err, os.MkdirAll(string(bs.dir), 0o700)); err != nil {
		return nil, nil, fmt.Errorf("reading the batches: %w", err)
	}
	for _, path := range leftOver {
		_ = os.Remove(path) // the next start tries again
	}
	var left []*batch
	for _, r := range records {
		left = append(left, &batch{batchRecord: r})
		bs.put(left[len(left)-1])
	}
	return bs, left, nil
}

func (bs *batches) put(b *batch) {
	if bs.open[b.Account] == nil {
		bs.open[b.Account] = map[*batch]bool{}
	}
	b.woken, bs.open[b.Account][b] = make(chan struct{}, 1), true
}

// add takes a new batch, which must be given to follow.
func (bs *batches) add(b *batch) error {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	switch {
	case bs.open == nil:
		return client.ErrUnavailable
	case len(bs.open[b.Account]) >= maxOpenBatches:
		return badBody("The account has %d batches in progress at this gateway, which is the limit. Retry when a batch has ended.", maxOpenBatches)
	}
	bs.put(b)
	return nil
}

// wake has a batch looked at soon, if this gateway follows it.
func (bs *batches) wake(account, remote string) {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	for b := range bs.open[account] {
		if b.known == remote {
			select {
			case b.woken <- struct{}{}:
			default:
			}
		}
	}
}

// follow takes a batch to its end, in the background.
func (bs *batches) follow(b *batch) {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	if bs.open == nil {
		return
	}
	b.known = b.Remote
	ctx, cancel := context.WithCancel(context.Background())
	bs.followers.Go(func() {
		select {
		case <-bs.stop:
			cancel()
		case <-ctx.Done():
		}
	})
	bs.followers.Go(func() {
		defer cancel()
		bs.run(ctx, b)
		bs.mu.Lock()
		defer bs.mu.Unlock()
		if delete(bs.open[b.Account], b); len(bs.open[b.Account]) == 0 {
			delete(bs.open, b.Account)
		}
	})
}

func (bs *batches) run(ctx context.Context, b *batch) {
	sleep := func(d time.Duration, woken chan struct{}) {
		select {
		case <-ctx.Done():
		case <-woken:
		case <-time.After(d):
		}
	}
	for wait := firstBatchLook; ctx.Err() == nil; wait = min(2*wait, lastBatchLook) {
		done, err := bs.g.advance(ctx, b)
		if done && err == nil {
			if err = bs.dir.remove(b.ID); err == nil {
				return
			}
		}
		if err != nil && ctx.Err() == nil {
			bs.g.log.Warn("a batch cannot be settled yet", "batch", b.Remote, "submission", b.ID, "account", b.Account, "provider", b.Provider, "error", err)
		}
		sleep(firstBatchLook, nil) // however often clients ask
		sleep(wait-firstBatchLook, b.woken)
	}
}

// close stops following. The next start goes on.
func (bs *batches) close() {
	bs.mu.Lock()
	if bs.open != nil {
		bs.open = nil
		close(bs.stop)
	}
	bs.mu.Unlock()
	bs.followers.Wait()
}

var errNoSuchBatch = errors.New("the provider does not have the batch")

// advance takes a batch as far as it can go now. If it is done and there is no error, nothing is left to do.
func (g *Gateway) advance(ctx context.Context, b *batch) (done bool, err error) {
	if b.Sent.IsZero() {
		return true, g.releaseBatch(ctx, b)
	}
	unextended := g.extendBatch(ctx, b)
	read, err := g.batches.dir.has(b.ID, extCharges)
	if err != nil {
		return false, err
	}
	if !read {
		read, err = g.awaitResults(ctx, b)
	}
	switch {
	case errors.Is(err, errNoSuchBatch):
		return true, g.releaseBatch(ctx, b)
	case !read && time.Since(b.Sent) > followFor && ctx.Err() == nil:
		g.log.Error("the results of a batch cannot be fetched: its reserved amount will be charged when the reservation expires", "batch", b.Remote, "account", b.Account, "error", err)
		return true, nil
	case !read:
		return false, errors.Join(err, unextended)
	}
	if err := g.chargeBatch(ctx, b); err != nil {
		return false, err
	}
	if err := g.register(ctx, b, false); err != nil {
		return false, err
	}
	return true, g.releaseBatch(ctx, b)
}

// awaitResults reports whether the batch has ended and its charges are stored.
func (g *Gateway) awaitResults(ctx context.Context, b *batch) (read bool, err error) {
	if b.Remote == "" {
		if err := g.findBatch(ctx, b); err != nil || b.Remote == "" {
			return false, err
		}
	}
	if !b.registered {
		if err := g.findMaker(ctx, b); err != nil {
			return false, err
		}
		if err := g.register(ctx, b, true); err != nil {
			return false, err
		}
	}
	object, err := g.askAbout(ctx, b, b.Path+"/"+b.Remote, nil)
	if err != nil {
		return false, err
	}
	state, err := provider.ReadBatchState(object)
	if err != nil || !state.Ended {
		return false, err
	}
	if err := g.findProject(ctx, b); err != nil {
		return false, err
	}
	g.keepBatchFiles(ctx, b.object(true), state)
	err = g.collect(ctx, b, state)
	return err == nil, err
}

// object returns the cluster's record of the batch.
func (b *batch) object(unsettled bool) *nodeapi.StoredResponse {
	object := &nodeapi.StoredResponse{
		ID: b.Remote, Kind: string(provider.ObjectBatch), Account: b.Account, Provider: b.Provider, Scope: b.Scope,
		Model: tagBatch, Unsettled: unsettled, Tokens: b.Sent.Add(followFor).Unix(), Key: b.key, Project: b.project,
	}
	if b.Hidden {
		object.Model = tagFound
	}
	return object
}

func (g *Gateway) register(ctx context.Context, b *batch, unsettled bool) error {
	err := g.cluster.PutResponses(ctx, []nodeapi.StoredResponse{*b.object(unsettled)})
	if b.registered = err == nil; isRefusal(err) { // that must not keep the batch from being charged
		g.log.Error("the cluster refuses the record of a batch", "batch", b.Remote, "account", b.Account, "error", err)
		return nil
	}
	return err
}

// unlessOver returns err unless it says that a reservation has ended.
func unlessOver(err error) error {
	if errors.Is(err, client.ErrReservationExpired) || errors.Is(err, client.ErrReservationUnknown) {
		return nil
	}
	return err
}

// extendBatch tries every hold: they may be at different nodes, of which one is away.
func (g *Gateway) extendBatch(ctx context.Context, b *batch) (err error) {
	if time.Since(b.extended) < extendEvery {
		return nil
	}
	for _, h := range b.Holds[b.released:] {
		if h.Reservation != "" {
			_, failed := g.opts.Client.ExtendReservation(ctx, h.Reservation, batchplan.TTL)
			err = cmp.Or(err, unlessOver(failed))
		}
	}
	if err == nil {
		b.extended = time.Now()
	}
	return err
}

func (g *Gateway) releaseBatch(ctx context.Context, b *batch) error {
	for ; b.released < len(b.Holds); b.released++ {
		h := b.Holds[b.released]
		if h.Reservation == "" {
			continue
		}
		_, err := g.opts.Client.ReleaseReservation(ctx, h.Reservation)
		if errors.Is(err, client.ErrUnavailable) {
			_, err = g.record(ctx, []client.Event{b.ending(h)})
		}
		if unlessOver(err) != nil {
			return err
		}
	}
	return nil
}

// ending returns an event without amounts that ends a hold. Only the node that has made a hold can release it, but
// any node takes its event. Unless a charge has the hold's event id, this takes it, so that an expiry charges nothing.
func (b *batch) ending(h batchplan.Hold) client.Event {
	e := client.Event{
		ID: h.EventID, Reservation: h.Reservation, Account: b.Account, Entities: []string{b.Account},
		At: h.At.UTC().Truncate(time.Millisecond), Usage: client.Usage{"requests": 0}, Basis: client.BasisTold,
	}
	if b.taken[e.ID] {
		e.ID += "-end"
	}
	return e
}

// fetch returns the body of a GET at the batch's provider.
func (g *Gateway) fetch(ctx context.Context, b *batch, path string, query url.Values) (io.ReadCloser, error) {
	if err := g.refresh(ctx, b.Account); err != nil {
		return nil, err
	}
	at, ok := g.providerOf(b.object(true))
	if !ok {
		return nil, errors.New("the provider is not configured")
	}
	in := &http.Request{URL: &url.URL{}, Header: http.Header{"Anthropic-Beta": b.Betas}}
	if b.APIVersion != "" {
		in.Header.Set("Anthropic-Version", b.APIVersion)
	}
	resp, err := g.exchange(ctx, in, at, objectRequest{method: http.MethodGet, path: path, query: query})
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusOK {
		resp.Body.Close()
		return nil, fmt.Errorf("GET %s: %w", path, statusError(resp.StatusCode))
	}
	return resp.Body, nil
}

// askAbout is fetch for a batch object or a list of them.
func (g *Gateway) askAbout(ctx context.Context, b *batch, path string, query url.Values) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, lastBatchLook)
	defer cancel()
	body, err := g.fetch(ctx, b, path, query)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	memory := g.bodies.Lease(b.Account, 0)
	defer memory.Release() // the caller keeps the text only while it parses it
	return memory.ReadAll(body, -1, maxBatchList)
}
