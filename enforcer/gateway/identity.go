package gateway

import (
	"context"
	"crypto/sha256"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/origin"
)

// maxIdentities bounds the keys whose account is remembered.
const maxIdentities = 100_000

// ownerTTL is how long the owner of a key is remembered, because the key may be handed over.
const ownerTTL = time.Minute

// identities remembers the account of each key, which decides what providers there are. The account
// of a key never changes, so one question is enough. Every call's own check decides whether the key
// is still good.
type identities struct {
	mu    sync.RWMutex
	known map[[sha256.Size]byte]identity
}

// identity is the account of a key, the key's id, and the email of the member whose own it is, if any.
type identity struct {
	account, key, owner string
	asked               time.Time
}

func (i *identities) of(secret string) (id identity, ok bool) {
	i.mu.RLock()
	defer i.mu.RUnlock()
	id, ok = i.known[sha256.Sum256([]byte(secret))]
	return id, ok
}

func (i *identities) keep(secret string, id identity) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.known == nil || len(i.known) >= maxIdentities {
		i.known = map[[sha256.Size]byte]identity{}
	}
	i.known[sha256.Sum256([]byte(secret))] = id
}

// identify returns who makes a call: the owner of the key, and what the request adds. It returns
// the errors of client.Transport.AdmitTo.
func (g *Gateway) identify(r *http.Request) (client.CheckRequest, error) {
	who := client.CheckRequest{Key: keyOf(r), Entities: list(r.Header.Get(headerEntities)), Member: r.Header.Get(headerMember), IP: origin.Addresses(r)}
	if who.Key == "" {
		return who, &client.DeniedError{Decision: &client.CheckResponse{Code: client.CodeKeyUnknown}}
	}
	if isToken(who.Key) {
		return g.identifyToken(r, who)
	}
	id, ok := g.known.of(who.Key)
	if !ok {
		var err error
		if id, err = g.ask(r.Context(), who.Key); err != nil {
			return who, err
		}
		g.known.keep(who.Key, id)
	} else if id.owner != "" && time.Since(id.asked) > ownerTTL {
		id = g.askAgain(r.Context(), who.Key, id)
	}
	who.Account, who.KeyID = id.account, id.key
	if id.owner != "" { // as the nodes have it, so that the caller chooses neither the sinks nor what they are told
		who.Member, who.OwnKey = id.owner, true
	}
	if who.Member == "" {
		settings, err := g.userHeaders(r, who.Account)
		if err != nil {
			return who, err
		}
		if member := r.Header.Get(settings.MemberHeader); member != "" {
			who.Member = asSubjectValue(member)
		}
	}
	return who, g.refresh(r.Context(), who.Account)
}

// userHeaders returns the account's settings if the request has a header that they may name. Most requests have none.
func (g *Gateway) userHeaders(r *http.Request, account string) (nodeapi.Settings, error) {
	for name := range r.Header {
		if input.MayNameUser(name) {
			return g.settings.of(r.Context(), g.opts.Client, account)
		}
	}
	return nodeapi.Settings{}, nil
}

// ask asks Bursar for the account of a key, if the key is good. It checks a call that uses nothing.
// A policy may refuse that call, because it names no model.
func (g *Gateway) ask(ctx context.Context, secret string) (identity, error) {
	d, err := g.opts.Client.Check(ctx, client.CheckRequest{Key: secret, Usage: client.Usage{"requests": 0}, Explain: true})
	if err == nil && (d.Key == "" || strings.HasPrefix(string(d.Code), "key_") || d.Code == client.CodeAccountFrozen) {
		err = &client.DeniedError{Decision: d}
	}
	if err != nil {
		return identity{}, err
	}
	return identity{d.Account, d.Key, d.Owner, time.Now()}, nil
}

// askAgain renews what is known of a key. If that fails, the old identity stands, and the call's own
// check decides.
func (g *Gateway) askAgain(ctx context.Context, secret string, old identity) identity {
	old.asked = time.Now()
	g.known.keep(secret, old) // so that concurrent calls do not ask, too
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	id, err := g.ask(ctx, secret)
	if err != nil {
		return old
	}
	g.known.keep(secret, id)
	return id
}

// followHandOver reports whether a call was refused for the former owner of its key, who has left since. The call is
// then that of a shared key, and can be tried again.
func (g *Gateway) followHandOver(c *call, refusal error) bool {
	if !c.who.OwnKey || decisionOf(refusal).Code != client.CodeMemberBlocked {
		return false
	}
	old, known := g.known.of(c.who.Key)
	if !known || g.askAgain(c.r.Context(), c.who.Key, old).owner != "" {
		return false
	}
	who, err := g.identify(c.r)
	if err != nil || who.OwnKey {
		return false
	}
	who.Subjects = c.who.Subjects
	c.who, c.request = who, c.asked
	return true
}
