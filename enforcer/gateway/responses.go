package gateway

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// A provider knows only the credential, which accounts share. So the cluster keeps which account made
// which stored response, and every gateway asks there. No answer waits for that write. The same goes for the
// other kinds of objects: files, conversations, containers and items.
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

// owner is who makes a stored object, or asks for one. The cluster finds a key's project, and hides from the key what
// policies confine to other projects. Without a key it is the gateway that asks, and nothing is hidden.
type owner struct {
	account, key string
	project      string // of a new object, if it is another object's
}

func ownerOf(who client.CheckRequest) owner { return owner{account: who.Account, key: who.KeyID} }

// object returns the record of a new object of o's at a provider.
func (o owner) object(kind provider.ObjectKind, id string, at route) nodeapi.StoredResponse {
	return nodeapi.StoredResponse{ID: id, Kind: string(kind), Account: o.account, Key: o.key, Project: o.project, Provider: at.ID, Scope: at.scope()}
}

type responseKey struct{ account, id, kind string }

func keyOfObject(r nodeapi.StoredResponse) responseKey { return responseKey{r.Account, r.ID, r.Kind} }

// responses knows who made each stored response. It is safe for concurrent use.
type responses struct {
	client *client.Client
	log    *slog.Logger
	stop   context.CancelFunc
	done   sync.WaitGroup
	noted  chan struct{} // capacity 1: there are unsent responses

	mu     sync.Mutex
	unsent map[responseKey]nodeapi.StoredResponse
}

func newResponses(c *client.Client, log *slog.Logger) *responses {
	ctx, stop := context.WithCancel(context.Background())
	rs := &responses{client: c, log: log, stop: stop, noted: make(chan struct{}, 1), unsent: map[responseKey]nodeapi.StoredResponse{}}
	rs.done.Go(func() {
		for sent := time.Now(); ; {
			select {
			case <-rs.noted:
			case <-ctx.Done():
				return
			}
			time.Sleep(sendEvery - time.Since(sent)) // responses that end meanwhile share the request
			sent = time.Now()
			if rs.send(ctx) != nil {
				rs.wake()
			}
		}
	})
	return rs
}

// wake has the unsent responses sent soon.
func (rs *responses) wake() {
	select {
	case rs.noted <- struct{}{}:
	default:
	}
}

// made notes a response. The provider chooses its id, so one that the cluster would refuse is left out.
func (rs *responses) made(r nodeapi.StoredResponse) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if len(rs.unsent) < maxUnsent && r.ID != "" && plain(r.ID) && plain(r.Provider) && plain(r.Model) {
		rs.unsent[keyOfObject(r)] = r
		rs.wake()
	}
}

// plain reports whether s arrives within the cluster's bound. JSON makes what is not UTF-8 longer.
func plain(s string) bool { return len(s) <= maxResponseField && utf8.ValidString(s) }

// send reports all unsent responses, or returns why the cluster cannot take them now.
func (rs *responses) send(ctx context.Context) error {
	for some := rs.next(); len(some) > 0; some = rs.next() {
		err := nodeapi.Of(rs.client).PutResponses(ctx, some)
		if isRefusal(err) {
			rs.log.Error("the cluster refuses stored responses: they cannot be continued", "responses", len(some), "error", err)
		} else if err != nil {
			return err
		}
		rs.sent(some)
	}
	return nil
}

func isRefusal(err error) bool {
	_, refused := errors.AsType[*client.Problem](err)
	return refused && !errors.Is(err, client.ErrUnavailable)
}

func (rs *responses) next() (some []nodeapi.StoredResponse) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for _, r := range rs.unsent {
		if some = append(some, r); len(some) == responsesAtOnce {
			break
		}
	}
	return some
}

func (rs *responses) sent(some []nodeapi.StoredResponse) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for _, r := range some {
		if key := keyOfObject(r); rs.unsent[key] == r {
			delete(rs.unsent, key)
		}
	}
}

// flush waits a short while until an object that was noted has been reported.
func (rs *responses) flush(ctx context.Context, r nodeapi.StoredResponse) {
	for end := time.Now().Add(responseWait); ctx.Err() == nil && time.Now().Before(end); time.Sleep(sendEvery / 2) {
		rs.mu.Lock()
		_, unsent := rs.unsent[keyOfObject(r)]
		rs.mu.Unlock()
		if !unsent {
			return
		}
	}
}

// known is what there is to know about some ids, for one account.
type known struct {
	own     map[responseKey]nodeapi.StoredResponse
	foreign map[string]bool // ids that another account has at a shared provider
	hidden  map[string]bool // ids that another project has, and a policy confines to it
}

// find returns the account's object that a reference names. A cluster of version 2 has no kinds.
func (k *known) find(account string, ref provider.Reference) (nodeapi.StoredResponse, bool) {
	if r, ok := k.own[responseKey{account, ref.ID, string(ref.Kind)}]; ok {
		return r, !r.Deleted
	}
	r, ok := k.own[responseKey{account, ref.ID, ""}]
	return r, ok && ref.Kind != provider.ObjectOther
}

// look asks the cluster about references. What this gateway has not reported yet counts, too: it is read
// first, so that nothing is missed that is reported meanwhile. If another key has made it, the cluster must show it first.
func (rs *responses) look(ctx context.Context, who owner, refs []provider.Reference) (*known, error) {
	k := &known{own: map[responseKey]nodeapi.StoredResponse{}, foreign: map[string]bool{}, hidden: map[string]bool{}}
	account, ofOthers := who.account, map[responseKey]nodeapi.StoredResponse{}
	var ids []string
	rs.mu.Lock()
	for _, ref := range refs {
		key := responseKey{account, ref.ID, string(ref.Kind)}
		r, unsent := rs.unsent[key]
		if unsent && who.key != "" && r.Key != who.key {
			ofOthers[key], unsent = r, false
		} else if unsent {
			k.own[key] = r
		}
		// An account's own provider may have chosen the id of another account's object.
		if (!unsent || ref.Replayed && r.Scope != "all") && plain(ref.ID) {
			ids = append(ids, ref.ID)
		}
	}
	rs.mu.Unlock()
	sorting.Strings(ids)
	for some := range slices.Chunk(slices.Compact(ids), responsesAtOnce) {
		found, err := nodeapi.Of(rs.client).Objects(ctx, nodeapi.ObjectQuery{Account: account, Key: who.key, IDs: some})
		if err != nil {
			return nil, err
		}
		for _, r := range found.Items {
			if later, ok := ofOthers[keyOfObject(r)]; ok {
				later.Project = r.Project
				r = later
			}
			if _, later := k.own[keyOfObject(r)]; !later {
				k.own[keyOfObject(r)] = r
			}
		}
		for _, id := range found.Foreign {
			k.foreign[id] = true
		}
		for _, id := range found.Hidden {
			k.hidden[id] = true
		}
	}
	return k, nil
}

// await is look, repeated while satisfied reports false: another gateway may still be reporting an object.
func (rs *responses) await(ctx context.Context, who owner, refs []provider.Reference, satisfied func(*known) bool) (*known, error) {
	for look := 1; ; look++ {
		k, err := rs.look(ctx, who, refs)
		if err != nil || satisfied(k) || look == responseLooks {
			return k, err
		}
		time.Sleep(responseWait / responseLooks)
	}
}

// of returns an object if who may use it, or nil. Errors: those of client.Transport.AdmitTo.
func (rs *responses) of(ctx context.Context, who owner, ref provider.Reference) (found *nodeapi.StoredResponse, err error) {
	_, err = rs.await(ctx, who, []provider.Reference{ref}, func(k *known) bool {
		if r, ok := k.find(who.account, ref); ok {
			found = &r
		}
		return found != nil
	})
	return found, err
}

func (rs *responses) close(ctx context.Context) error {
	rs.stop()
	rs.done.Wait()
	return rs.send(ctx)
}
