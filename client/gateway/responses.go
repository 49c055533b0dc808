package gateway

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/bursar-dev/bursar/client"
)

// A provider knows only the credential, which accounts share. So the cluster keeps which account made
// which stored response, and every gateway asks there. No answer waits for that write.
//
// Invariant: a response leaves unsent only after the cluster has it as it stands there, or has refused it.
const (
	maxUnsent        = 100_000 // responses, while the cluster cannot write
	responsesAtOnce  = 100     // the cluster's bounds
	maxResponseField = 256     // bytes
	sendEvery        = 20 * time.Millisecond
	responseWait     = time.Second // for a response that another gateway is still reporting
	responseLooks    = 10          // in that time
)

type responseKey struct{ account, id string }

// responses knows who made each stored response. It is safe for concurrent use.
type responses struct {
	client *client.Client
	log    *slog.Logger
	stop   context.CancelFunc
	done   sync.WaitGroup

	mu     sync.Mutex
	unsent map[responseKey]client.StoredResponse
}

func newResponses(c *client.Client, log *slog.Logger) *responses {
	ctx, stop := context.WithCancel(context.Background())
	rs := &responses{client: c, log: log, stop: stop, unsent: map[responseKey]client.StoredResponse{}}
	rs.done.Go(func() {
		for tick := time.Tick(sendEvery); ctx.Err() == nil; <-tick {
			_ = rs.send(ctx) // the next turn tries again
		}
	})
	return rs
}

// made notes a response. The provider chooses its id, so one that the cluster would refuse is left out.
func (rs *responses) made(r client.StoredResponse) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if len(rs.unsent) < maxUnsent && plain(r.ID) && plain(r.Provider) && plain(r.Model) {
		rs.unsent[responseKey{r.Account, r.ID}] = r
	}
}

// plain reports whether s arrives within the cluster's bound. JSON makes what is not UTF-8 longer.
func plain(s string) bool { return len(s) <= maxResponseField && utf8.ValidString(s) }

// send reports all unsent responses, or returns why the cluster cannot take them now.
func (rs *responses) send(ctx context.Context) error {
	for some := rs.next(); len(some) > 0; some = rs.next() {
		err := rs.client.PutResponses(ctx, some)
		if _, refused := errors.AsType[*client.Problem](err); refused && !errors.Is(err, client.ErrUnavailable) {
			rs.log.Error("the cluster refuses stored responses: they cannot be continued", "responses", len(some), "error", err)
		} else if err != nil {
			return err
		}
		rs.sent(some)
	}
	return nil
}

func (rs *responses) next() (some []client.StoredResponse) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for _, r := range rs.unsent {
		if some = append(some, r); len(some) == responsesAtOnce {
			break
		}
	}
	return some
}

func (rs *responses) sent(some []client.StoredResponse) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for _, r := range some {
		if key := (responseKey{r.Account, r.ID}); rs.unsent[key] == r {
			delete(rs.unsent, key)
		}
	}
}

// of returns a response if the account has made it, or nil. Errors: those of client.Transport.Admit.
func (rs *responses) of(ctx context.Context, account, id string) (*client.StoredResponse, error) {
	rs.mu.Lock()
	r, ok := rs.unsent[responseKey{account, id}]
	rs.mu.Unlock()
	if ok {
		return &r, nil
	}
	for look := 0; look < responseLooks && plain(id); look++ {
		found, err := rs.client.Responses(ctx, account, id)
		if err != nil {
			return nil, err
		}
		if len(found) > 0 {
			return &found[0], nil
		}
		time.Sleep(responseWait / responseLooks)
	}
	return nil, nil
}

func (rs *responses) close(ctx context.Context) error {
	rs.stop()
	rs.done.Wait()
	return rs.send(ctx)
}
