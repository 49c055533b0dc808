package gateway

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"maps"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// A trusted token is a JWT that a caller presents in place of an API key. The nodes verify it, with each
// check. The gateway only remembers as which key it acts, and with which subjects.

// isToken reports whether a credential has the form of a JWT, whose header is a JSON object in base64.
func isToken(credential string) bool {
	return len(credential) > 2 && credential[0] == 'e' && (credential[1] == 'y' || credential[1] == 'w') && strings.Count(credential, ".") == 2
}

// tokenIdentities remembers what the nodes have said of tokens that they accept.
type tokenIdentities struct {
	mu    sync.RWMutex
	known map[[sha256.Size]byte]tokenIdentity
}

type tokenIdentity struct {
	*nodeapi.TokenIdentity
	asked time.Time
}

// keep remembers an identity, or forgets the token if id is nil.
func (t *tokenIdentities) keep(digest [sha256.Size]byte, id *nodeapi.TokenIdentity) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if delete(t.known, digest); id == nil {
		return
	}
	if t.known == nil || len(t.known) >= maxIdentities {
		t.known = map[[sha256.Size]byte]tokenIdentity{}
	}
	t.known[digest] = tokenIdentity{id, time.Now()}
}

// expired reports whether a credential is a token that has been accepted, and whose time is up.
func (t *tokenIdentities) expired(credential string) bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	id, ok := t.known[sha256.Sum256([]byte(credential))]
	return ok && !time.Now().Before(id.ExpiresAt)
}

// identifyToken is identify for a caller whose key is a token.
func (g *Gateway) identifyToken(r *http.Request, who client.CheckRequest) (client.CheckRequest, error) {
	id, err := g.identityOfToken(r.Context(), who.Key, provider.Match(r.URL.EscapedPath()) != nil) // only serveCall tries again
	if err != nil {
		return who, err
	}
	who.Key, who.Account, who.KeyID, who.Subjects = who.Key+"~"+id.Key, id.Account, id.Key, id.Subjects
	if id.Owner != "" {
		who.Member, who.OwnKey = id.Owner, true
	}
	return who, g.refresh(r.Context(), who.Account)
}

// identityOfToken returns as whom a token acts. With remembered, an earlier answer will do until the token expires.
func (g *Gateway) identityOfToken(ctx context.Context, token string, remembered bool) (*nodeapi.TokenIdentity, error) {
	digest := sha256.Sum256([]byte(token))
	g.tokens.mu.RLock()
	old, ok := g.tokens.known[digest]
	g.tokens.mu.RUnlock()
	now := time.Now()
	if ok = ok && remembered && now.Before(old.ExpiresAt); ok {
		if now.Sub(old.asked) <= ownerTTL {
			return old.TokenIdentity, nil
		}
		g.tokens.keep(digest, old.TokenIdentity) // so that concurrent calls do not ask, too
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Second)
		defer cancel()
	}
	id, err := g.cluster.IdentifyToken(ctx, token[:min(len(token), client.MaxTrustedTokenBytes+1)])
	switch {
	case err != nil && ok:
		return old.TokenIdentity, nil // the call's own check decides
	case err != nil:
		return nil, err
	}
	if id.Code != client.CodeOK {
		g.tokens.keep(digest, nil)
		return nil, &client.DeniedError{Decision: &client.CheckResponse{Code: id.Code, Detail: id.Detail}}
	}
	g.tokens.keep(digest, &id)
	return &id, nil
}

// identifiedAnew reports whether a check has refused a call because its token now acts as another key or with
// other subjects, and gives the call those. A trust that is changed must not fail calls that it still matches.
func (g *Gateway) identifiedAnew(c *call, refused error) bool {
	denied, ok := errors.AsType[*client.DeniedError](refused)
	if !ok || denied.Decision.Code != client.CodeKeyUnknown || !isToken(c.who.Key) {
		return false
	}
	g.tokens.keep(sha256.Sum256([]byte(keyOf(c.r))), nil)
	who, err := g.identify(c.r)
	if err != nil || who.Account != c.who.Account {
		return false
	}
	if who.Subjects, err = g.subjectsWith(c.r, c.request, &who); err != nil {
		return false
	}
	c.who = who
	return true
}

// subjectsWith returns the subjects of a request together with those that identify has taken from its token,
// which no header overrides.
func (g *Gateway) subjectsWith(r *http.Request, request *provider.Request, who *client.CheckRequest) (client.Subjects, error) {
	subjects, err := g.callersSubjects(r, request, who)
	if err != nil {
		return nil, err
	}
	return g.withTool(r, who.Account, g.withoutCallersProvider(r.Context(), who.Account, subjects))
}

// callersSubjects is subjectsWith, with any provider that the caller has named.
func (g *Gateway) callersSubjects(r *http.Request, request *provider.Request, who *client.CheckRequest) (client.Subjects, error) {
	subjects, err := g.subjectsOf(r, request, who.Account)
	if err != nil {
		return nil, err
	}
	if len(who.Subjects) == 0 {
		return g.withSession(subjects, r, who.Account), nil
	}
	if len(subjects) == 0 {
		return who.Subjects, nil
	}
	switch maps.Copy(subjects, who.Subjects); {
	case placesTaken(subjects) <= client.MaxSubjects:
		return g.withSession(subjects, r, who.Account), nil
	case r.Header.Get(headerSubjects) == "": // they were only detected
		return who.Subjects, nil
	}
	return nil, badBody("The header %s and the token have more than %d tags together. Send fewer.", headerSubjects, client.MaxSubjects)
}

// maskOwnToken overwrites the signature of the caller's token in a body, which makes that copy useless.
func (g *Gateway) maskOwnToken(token string, body []byte) {
	const searched = 32 // bytes; a longer needle makes the search slower
	signature := token[strings.LastIndexByte(token, '.')+1:]
	if len(signature) < searched {
		return
	}
	start := []byte(signature[:searched])
	for at := bytes.Index(body, start); at >= 0; at = bytes.Index(body, start) {
		n := searched
		for n < len(signature) && at+n < len(body) && body[at+n] == signature[n] {
			n++
		}
		rest := body[at+1 : at+n] // the first letter may end an escape sequence
		for i := copy(rest, maskText); i < len(rest); i++ {
			rest[i] = '*'
		}
		g.metrics.masked.Inc()
		body = body[at+n:]
	}
}
