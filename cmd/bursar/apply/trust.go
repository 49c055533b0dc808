package apply

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/trust"
	"github.com/bursar-dev/bursar/internal/jwt"
	"github.com/bursar-dev/bursar/internal/message"
)

// ParseKeySet returns the public keys of a key set. A private key does not leave this machine.
func ParseKeySet(text []byte) (set *client.KeySet, err error) {
	keys, err := jwt.ParseKeys(text)
	if err != nil {
		return nil, err
	}
	return set, json.Unmarshal(keys.JSON(), &set)
}

func PutTrust(ctx context.Context, s *cli.Conn, account string, t client.Trust) (client.Trust, error) {
	t, err := s.PutTrust(ctx, account, t)
	if err == nil && t.CreatedAt != nil && len(t.SigningKeys) == 0 {
		fmt.Fprintf(s.Warnings, "bursar: warning: trusted issuer %s: the nodes could not fetch the issuer's keys. They retry whenever a token from this issuer arrives. If its tokens are refused, run bursar refusals to see why.\n", cli.Visible(t.ID))
	}
	return t, err
}

// trustEntry is a trust in a file. Its key is an id, or ENTITY/NAME, since a file cannot know the id of a new key.
type trustEntry struct {
	client.Trust
	JWKS map[string]any `json:"jwks"` // as its issuer has written it
}

func (t *trustEntry) wire() (x client.Trust, err error) {
	x = t.Trust
	if t.JWKS != nil {
		text, _ := json.Marshal(t.JWKS) // what it cannot write is no key set
		if x.JWKS, err = ParseKeySet(text); err != nil {
			return x, cli.UsageError{Err: fmt.Errorf("jwks: %w", err)}
		}
	}
	return x, nil
}

// keyNamed returns the id of the key ENTITY/NAME. An id, or nothing, is returned as it is.
func keyNamed(ctx context.Context, s *cli.Conn, account, name string) (string, error) {
	if name == "" || strings.HasPrefix(name, access.IDPrefix) {
		return name, nil
	}
	keys, err := storedObjects(ctx, s, kindOf("keys"), account, 0)
	if err != nil && !errors.Is(err, client.ErrNotFound) {
		return "", err
	}
	for _, x := range keys {
		if k := x.(*client.Key); k.Entity+"/"+k.Name == name && isLiveKey(k) {
			return k.ID, nil
		}
	}
	return "", cli.UsageError{Err: message.New("The API key named for this trusted issuer was not found in the file or in the cluster. Check the key's name, written as ENTITY/NAME, or use the key's ID (key_…).")}
}

// trust checks a trust of an account in a file.
func (c *fileCheck) trust(ctx context.Context, where string, t *trustEntry) {
	a := c.part.entry
	x := trust.Trust{ID: t.ID, Issuer: t.Issuer, Audience: t.Audience, Claims: trust.Pairs(t.Claims), Key: t.Key, MemberClaim: t.MemberClaim, Entity: t.Entity, Subjects: trust.Pairs(t.Subjects)}
	c.fields(where, x.CheckForm)
	c.fields(where, x.CheckOwner)
	_, err := t.wire()
	c.add(where, err)
	if !slices.ContainsFunc(a.Keys, func(k client.Key) bool { return k.Entity+"/"+k.Name == t.Key }) {
		_, err = keyNamed(ctx, c.Conn, a.ID, t.Key)
		c.addUsage(where, err)
	}
}

func (w *fileWriter) trust(ctx context.Context, t *trustEntry) error {
	s, account := w.s, w.account
	x, err := t.wire()
	if err == nil {
		x.Key, err = keyNamed(ctx, s, account, t.Key)
	}
	if _, missing := errors.AsType[cli.UsageError](err); missing && s.IsDryRun { // the file would have created it
		x.Key, err = t.Key, nil
	}
	if err == nil && !skipsListed(ctx, s, &x) {
		_, err = PutTrust(ctx, s, account, x)
	}
	return err
}
