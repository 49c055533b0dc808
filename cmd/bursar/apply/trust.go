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

// trustEntry is a trusted issuer in a configuration file. Key is an API key's ID or ENTITY/NAME, since a file cannot
// know the ID of a new key.
type trustEntry struct {
	client.Trust
	JWKS map[string]any `json:"jwks"` // JWKS is the key set in the form that the issuer publishes.
}

func (t *trustEntry) wire() (x client.Trust, err error) {
	x = t.Trust
	if t.JWKS != nil {
		text, _ := json.Marshal(t.JWKS) // If Marshal fails, ParseKeySet rejects the empty text.
		if x.JWKS, err = ParseKeySet(text); err != nil {
			return x, cli.UsageError{Err: fmt.Errorf("jwks: %w", err)}
		}
	}
	return x, nil
}

// keyNamed resolves ENTITY/NAME to the ID of an API key. A key ID or an empty name is returned unchanged.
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

// trust validates a trusted issuer's entry, and checks that the entry's API key is in the file or in the cluster.
func (c *fileCheck) trust(ctx context.Context, where string, t *trustEntry) {
	a := c.part.entry
	form := trust.Trust{ID: t.ID, Issuer: t.Issuer, Audience: t.Audience, Claims: trust.Pairs(t.Claims), Key: t.Key, MemberClaim: t.MemberClaim, Entity: t.Entity, Subjects: trust.Pairs(t.Subjects)}
	c.fields(where, form.CheckForm)
	c.fields(where, form.CheckOwner)
	if form.LacksClaim() { // A stored trust may stay without a claim, as long as the file does not change it.
		if _, err := c.conn.Trust(ctx, a.ID, t.ID); errors.Is(err, client.ErrNotFound) {
			c.fields(where, form.CheckClaim)
		}
	}
	_, err := t.wire()
	c.add(where, err)
	if !slices.ContainsFunc(a.Keys, func(k client.Key) bool { return k.Entity+"/"+k.Name == t.Key }) {
		_, err = keyNamed(ctx, c.conn, a.ID, t.Key)
		c.addUsage(where, err)
	}
}

func (w *fileWriter) trust(ctx context.Context, t *trustEntry) error {
	s, account := w.s, w.account
	x, err := t.wire()
	if err == nil {
		x.Key, err = keyNamed(ctx, s, account, t.Key)
	}
	// In a dry run a missing API key is no error, because a real run would have created the key by now.
	if _, missing := errors.AsType[cli.UsageError](err); missing && s.IsDryRun {
		x.Key, err = t.Key, nil
	}
	if err == nil && !skipsListed(ctx, s, &x) {
		_, err = PutTrust(ctx, s, account, x)
	}
	return err
}

// ParseKeySet parses a JSON Web Key Set and returns only public keys, so that no private key is sent to the cluster.
func ParseKeySet(text []byte) (set *client.KeySet, err error) {
	keys, err := jwt.ParseKeys(text)
	if err != nil {
		return nil, err
	}
	return set, json.Unmarshal(keys.JSON(), &set)
}

// PutTrust writes a trusted issuer, and warns if the nodes could not fetch the issuer's signing keys.
func PutTrust(ctx context.Context, s *cli.Conn, account string, t client.Trust) (client.Trust, error) {
	t, err := s.PutTrust(ctx, account, t)
	if err == nil && t.CreatedAt != nil && len(t.SigningKeys) == 0 {
		fmt.Fprintf(s.Warnings, "bursar: warning: trusted issuer %s: the nodes could not fetch the issuer's keys. They retry whenever a token from this issuer arrives. If its tokens are refused, run bursar refusals to see why.\n", cli.Visible(t.ID))
	}
	return t, err
}
