package trusted

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/trust"
	"github.com/bursar-dev/bursar/internal/jwt"
)

// Bounds of the tokens that a node remembers.
const (
	maxRemembered = 100_000
	rememberFor   = time.Minute // a member's keys and entities may change where their tokens spend
)

// Config configures a Verifier. Every field is required.
type Config struct {
	Machine *fsm.Machine
	// Propose commits a command, and returns once this node has applied it.
	Propose func(ctx context.Context, actor schema.Actor, body fsm.Body) error
	Round   func() uint64 // see Enforcer.TokenRound
	Refused func(account string, x enforcer.Refusal)
	Fetcher jwt.Fetcher
	Now     func() time.Time
	Logger  *slog.Logger
}

// Verifier verifies trusted tokens. It is safe for concurrent use.
type Verifier struct {
	c       Config
	issuers issuers
	timeout time.Duration // of a fetch

	mu    sync.RWMutex
	known map[[sha256.Size]byte]verified
}

type verified struct {
	identity *nodeapi.TokenIdentity
	round    uint64 // in which the trusts were read
	until    time.Time
}

// New returns a Verifier.
func New(c Config) *Verifier { return &Verifier{c: c, timeout: fetchTimeout} }

// Known returns the identity of a token that Identify has accepted lately, or nil. It allocates nothing.
func (v *Verifier) Known(token []byte) *nodeapi.TokenIdentity {
	digest := sha256.Sum256(token)
	v.mu.RLock()
	known, ok := v.known[digest]
	v.mu.RUnlock()
	if !ok || known.round != v.c.Round() || !v.c.Now().Before(known.until) {
		return nil
	}
	return known.identity
}

// Identify verifies a token. within is the only account that it may act in; empty: any. A refusal is an identity
// whose Code says so, and is listed for the accounts that it concerns. The error is enforcer.ErrUnavailable.
func (v *Verifier) Identify(ctx context.Context, token []byte, within string) (*nodeapi.TokenIdentity, error) {
	round, now := v.c.Round(), v.c.Now()
	id, err := v.identify(ctx, string(token), within)
	digest := sha256.Sum256(token)
	v.mu.Lock()
	delete(v.known, digest)
	if err == nil {
		if v.known == nil || len(v.known) >= maxRemembered {
			v.known = map[[sha256.Size]byte]verified{}
		}
		v.known[digest] = verified{id, round, now.Add(min(rememberFor, id.ExpiresAt.Sub(now)))}
	}
	v.mu.Unlock()
	if r, ok := errors.AsType[*refusal](err); ok {
		v.list(r)
		return &nodeapi.TokenIdentity{Code: r.code, Detail: r.reason}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %v", enforcer.ErrUnavailable, err)
	}
	return id, nil
}

func (v *Verifier) identify(ctx context.Context, text, within string) (*nodeapi.TokenIdentity, error) {
	if len(text) > client.MaxTrustedTokenBytes {
		return nil, refuse(fmt.Sprintf("it has more than %d bytes", client.MaxTrustedTokenBytes))
	}
	token, wrong := jwt.Parse(text)
	if token == nil {
		return nil, refuse(wrong.Error())
	}
	trusts, err := v.candidates(token.Claims, within)
	if err != nil {
		return nil, err
	}
	if wrong != nil {
		return nil, refuse(wrong.Error(), trusts...)
	}
	matched, err := v.match(ctx, token, trusts)
	if err != nil {
		return nil, err
	}
	return v.target(ctx, matched, token.Claims)
}

// refusal is why a token is refused.
type refusal struct {
	code   client.Code
	reason string // for the bearer, who may be anybody; it says nothing of a trust
	detail string // for admins, in its place; empty: there is no more to say
	trusts []*trust.Trust
	key    string // that the token would act as; empty: it is not known
	sub    string // of a token whose signature is right

	unknownKey bool // listed apart from wrong signatures, which the bearer is told alike
}

func (r *refusal) Error() string { return r.reason }

func refuse(reason string, trusts ...*trust.Trust) *refusal {
	return &refusal{code: client.CodeKeyUnknown, reason: reason, trusts: trusts}
}

// about adds what only admins learn of a verified token.
func (r *refusal) about(claims jwt.Claims, detail string, args ...any) *refusal {
	r.sub, r.detail = fmt.Sprintf("%.200q", claims.Text("sub")), fmt.Sprintf(detail, args...)
	return r
}

// maxListed bounds the accounts that hear of one refusal.
const maxListed = 8

// list shows a refusal to each account that it concerns.
func (v *Verifier) list(r *refusal) {
	for i, x := range accountsOf(r.trusts) {
		if i == maxListed {
			return
		}
		whose, why := "a token", r.reason
		if r.sub != "" {
			whose = "the token of " + r.sub
		}
		if r.detail != "" {
			why = r.detail
		}
		v.c.Refused(x.Account, enforcer.Refusal{
			Code: enforcer.Code(r.code), Key: r.key, Detail: fmt.Sprintf("trust %q refused %s: %s", x.ID, whose, why),
			Event: fmt.Sprintf("trust %s %s %s %t", x.ID, r.sub, r.reason, r.unknownKey),
		})
	}
}

// accountsOf returns the first trust of each account. The trusts are in the order of their accounts.
func accountsOf(trusts []*trust.Trust) (first []*trust.Trust) {
	for i, x := range trusts {
		if i == 0 || trusts[i-1].Account != x.Account {
			first = append(first, x)
		}
	}
	return first
}
