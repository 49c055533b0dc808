package trusted

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/trust"
	"github.com/bursar-dev/bursar/internal/jwt"
	"github.com/bursar-dev/bursar/internal/outbound"
)

// When an issuer's keys are fetched.
const (
	refreshAfter = 5 * time.Minute // in the background, so that a withdrawn key stops counting
	staleAfter   = time.Hour       // without an attempt; a token then waits for one
	staleWait    = 500 * time.Millisecond
	fetchTimeout = 4 * time.Second

	// For tokens that the known keys do not verify: fetchBurst at once, then one in each fetchInterval.
	fetchBurst    = 2
	fetchInterval = 5 * time.Second

	maxIssuers = 10_000 // that are remembered
)

// errNoKeys says that an issuer has never been reached.
var errNoKeys = errors.New("the signing keys of the token's issuer could not be fetched yet")

// errUnusableKeys says that a stored key set is not one that this release accepts.
var errUnusableKeys = errors.New("the issuer's key set is not valid")

// errFetchedOften says that a token may have a new key, which this node may not ask for yet.
var errFetchedOften = errors.New("the token's key id (kid) is not known, and the issuer's keys were fetched too often to fetch them again now")

// issuers has what this node knows of its own fetches, by account and issuer. The keys themselves are replicated.
type issuers struct {
	mu    sync.Mutex
	known map[schema.EntityID]*issuer
}

type issuer struct {
	tried   time.Time     // when the last fetch began
	rested  time.Time     // when the whole burst is available again
	running chan struct{} // closed when the fetch that is under way ends; nil: there is none
	keysURL string        // from discovery; empty: the next fetch discovers it
	err     error         // of the last fetch
}

// verify checks a token's signature with the keys of a trust. It fetches them again if they do not verify it.
func (v *Verifier) verify(ctx context.Context, x *trust.Trust, token *jwt.Token) error {
	if len(x.JWKS) > 0 {
		return verifyWith(x.JWKS, token)
	}
	of := schema.EntityID{Account: x.Account, ID: x.Issuer}
	routine, stale := v.refresh(of)
	if stale {
		wait(ctx, routine, staleWait)
	}
	err := verifyWith(v.published(of), token)
	if err == nil {
		return nil
	}
	if routine == nil {
		routine = v.refetch(of)
	}
	if routine == nil && errors.Is(err, jwt.ErrUnknownKey) && v.LastError(x.Account, x.Issuer) == nil {
		return errFetchedOften
	}
	wait(ctx, routine, v.timeout)
	if err = verifyWith(v.published(of), token); err == nil {
		return nil
	}
	switch failed := v.LastError(x.Account, x.Issuer); {
	case failed == nil:
		return err
	case IsProhibited(failed):
		return errors.New("the issuer's address is not public; give the trust the issuer's keys, or ask an operator to allow outbound calls to it (--outbound-allow)")
	default:
		return fmt.Errorf("%w; the last fetch from the issuer failed: %v", err, failed)
	}
}

// IsProhibited reports whether the outbound guard has refused a fetch.
func IsProhibited(err error) bool {
	return outbound.IsProhibited(err) || errors.Is(err, outbound.ErrPlain)
}

func verifyWith(set []byte, token *jwt.Token) error {
	if len(set) == 0 {
		return errNoKeys
	}
	keys, err := jwt.ParseKeys(set)
	if err != nil {
		return errUnusableKeys
	}
	return keys.Verify(token)
}

// wait waits for a fetch, if there is one.
func wait(ctx context.Context, fetch <-chan struct{}, atMost time.Duration) {
	if fetch == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, atMost)
	defer cancel()
	select {
	case <-fetch:
	case <-ctx.Done():
	}
}

func (v *Verifier) published(of schema.EntityID) (set []byte) {
	v.c.Machine.View(func(w *fsm.View) {
		if k := trust.Of(w).Published(of.Account, of.ID); k != nil {
			set = k.JWKS
		}
	})
	return set
}

// entry returns an issuer. The caller holds mu.
func (s *issuers) entry(of schema.EntityID) *issuer {
	if s.known[of] == nil {
		if s.known == nil || len(s.known) >= maxIssuers {
			s.known = map[schema.EntityID]*issuer{}
		}
		s.known[of] = new(issuer)
	}
	return s.known[of]
}

// LastError returns why this node's last fetch from an issuer has failed, or nil.
func (v *Verifier) LastError(account, issuer string) error {
	v.issuers.mu.Lock()
	defer v.issuers.mu.Unlock()
	return v.issuers.entry(schema.EntityID{Account: account, ID: issuer}).err
}

// refresh begins the routine fetch of an issuer's keys if one is due, and returns it.
func (v *Verifier) refresh(of schema.EntityID) (fetch <-chan struct{}, stale bool) {
	v.issuers.mu.Lock()
	defer v.issuers.mu.Unlock()
	i := v.issuers.entry(of)
	age := v.c.Now().Sub(i.tried)
	if age >= 0 && age < refreshAfter {
		return nil, false
	}
	i.keysURL = ""
	return v.begin(of, i), age >= staleAfter
}

// refetch returns the fetch that is under way, or begins one. It returns nil if there have been too many.
func (v *Verifier) refetch(of schema.EntityID) <-chan struct{} {
	v.issuers.mu.Lock()
	defer v.issuers.mu.Unlock()
	i, now := v.issuers.entry(of), v.c.Now()
	if i.running == nil {
		owed := min(max(0, i.rested.Sub(now)), fetchBurst*fetchInterval) + fetchInterval
		if owed > fetchBurst*fetchInterval {
			return nil
		}
		i.rested = now.Add(owed)
	}
	return v.begin(of, i)
}

// begin starts a fetch unless one is under way. It belongs to no request. The caller holds issuers.mu.
func (v *Verifier) begin(of schema.EntityID, i *issuer) <-chan struct{} {
	if i.running != nil {
		return i.running
	}
	done, keysURL := make(chan struct{}), i.keysURL
	i.running, i.tried = done, v.c.Now()
	go func() {
		defer close(done)
		keys, keysURL, err := v.fetch(context.Background(), of.Account, of.ID, keysURL)
		if err == nil {
			err = v.Publish(context.Background(), keys)
		}
		v.issuers.mu.Lock()
		defer v.issuers.mu.Unlock()
		if err != nil && i.err == nil {
			v.c.Logger.Warn("an issuer's signing keys cannot be fetched; those that are known still count", "account", of.Account, "issuer", of.ID, "error", err)
		}
		i.running, i.keysURL, i.err = nil, keysURL, err
	}()
	return done
}

// Fetch returns the keys that an issuer publishes now.
func (v *Verifier) Fetch(ctx context.Context, account, issuer string) (*trust.PublishedKeys, error) {
	keys, _, err := v.fetch(ctx, account, issuer, "")
	return keys, err
}

func (v *Verifier) fetch(ctx context.Context, account, issuer, keysURL string) (_ *trust.PublishedKeys, _ string, err error) {
	ctx, cancel := context.WithTimeout(ctx, v.timeout)
	defer cancel()
	began := v.c.Now().UnixMilli()
	if keysURL == "" {
		if keysURL, err = v.c.Fetcher.Discover(ctx, issuer); err != nil {
			return nil, "", err
		}
	}
	keys, err := v.c.Fetcher.Keys(ctx, keysURL)
	if err != nil {
		return nil, "", err
	}
	set := keys.JSON()
	if len(set) > trust.MaxKeySetBytes {
		return nil, "", fmt.Errorf("its key set has more than %d bytes", trust.MaxKeySetBytes)
	}
	return &trust.PublishedKeys{Account: account, Issuer: issuer, JWKS: set, FetchedAt: began}, keysURL, nil
}

// Publish gives fetched keys to all nodes, unless they have them.
func (v *Verifier) Publish(ctx context.Context, keys *trust.PublishedKeys) error {
	if bytes.Equal(keys.JWKS, v.published(schema.EntityID{Account: keys.Account, ID: keys.Issuer})) {
		return nil
	}
	return v.c.Propose(ctx, schema.Actor{Type: fsm.ActorNode, ID: "trusts"}, trust.Body(trust.Command{Publish: keys}))
}
