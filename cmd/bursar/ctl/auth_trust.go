package ctl

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/trust"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/jwt"
	"github.com/bursar-dev/bursar/internal/message"
)

type trustCmd struct {
	Set    trustSetCmd    `cmd:"" help:"Accept an issuer's JWTs in place of an API key."`
	List   trustListCmd   `cmd:"" help:"List an account's trusted issuers."`
	Get    trustGetCmd    `cmd:"" help:"Show a trusted issuer."`
	Delete trustDeleteCmd `cmd:"" help:"Delete a trusted issuer. Its tokens are refused immediately."`
}

var trustColumns = []column[client.Trust]{
	{title: "TRUST", cell: func(t client.Trust) string { return t.ID }},
	{title: "ISSUER", cell: func(t client.Trust) string { return t.Issuer }},
	{title: "AUDIENCE", cell: func(t client.Trust) string { return t.Audience }},
	{title: "CLAIMS", cell: func(t client.Trust) string { return pairsText(t.Claims) }},
	{title: "ACTS AS", cell: func(t client.Trust) string {
		if t.Key != "" {
			return t.Key
		}
		return "the member in " + t.MemberClaim
	}},
	{title: "SUBJECTS", cell: func(t client.Trust) string { return pairsText(t.Subjects) }},
	{title: "SIGNING KEYS", number: true, cell: func(t client.Trust) string { return fmt.Sprint(len(t.SigningKeys)) }},
}

func pairsText(m map[string]string) string {
	return strings.Join(mapped(slices.Sorted(maps.Keys(m)), func(name string) string { return name + "=" + m[name] }), ",")
}

// trustRef names a trust in a command.
type trustRef struct {
	Account string `arg:"" help:"ID of the account."`
	ID      string `arg:"" name:"trust" help:"ID of the trusted issuer, of your choice."`
}

type trustSetCmd struct {
	trustRef
	Issuer      string            `needed:"" env:"-" help:"Issuer URL, exactly as in the token's iss claim." placeholder:"URL"`
	Audience    string            `needed:"" env:"-" help:"Audience that the token's aud claim must include." placeholder:"TEXT"`
	Claim       map[string]string `sets:"claims" env:"-" mapsep:"none" help:"A claim that must match, such as repository_owner_id=123456; repeatable." placeholder:"NAME=PATTERN"`
	Key         string            `names:"member_claim key" env:"-" xor:"target" needed:"or --member-claim" help:"ID of an API key. A call made with one of the issuer's JWTs is treated as if it had used this key." placeholder:"key_…"`
	MemberClaim string            `names:"key member_claim" env:"-" xor:"target" help:"Name of the JWT claim that holds a member's email address, such as email. Each call is treated as made by the member with that address." placeholder:"NAME"`
	Entity      string            `env:"-" help:"With --member-claim: the team or project that all calls are charged to. Default: the team or project in which the member has a role." placeholder:"ID"`
	Subject     map[string]string `sets:"subjects" env:"-" mapsep:"none" help:"Tag calls with the value of a claim, such as job=run_id; repeatable." placeholder:"NAME=CLAIM"`
	JWKSFile    string            `names:"jwks" name:"jwks-file" env:"-" help:"File with the issuer's public keys. Use this if Bursar cannot fetch the keys from the issuer. Give - to read from standard input." placeholder:"FILE"`
	AdminFlags
	changeFlags[client.Trust]
}

func (c *trustSetCmd) Run(ctx context.Context, k *kong.Context) (err error) {
	t := copyFlags(k, client.Trust{ID: c.ID, Key: c.Key, MemberClaim: c.MemberClaim})
	if c.JWKSFile != "" {
		if t.JWKS, err = readKeySet(c.JWKSFile); err != nil {
			return inFile("--jwks-file "+c.JWKSFile, err)
		}
	}
	return c.With(k, func(s *Conn) error { return table(s, trustColumns).one(putTrust(ctx, s, c.Account, t)) })
}

const maxKeySetFile = 1 << 20 // bytes

func readKeySet(path string) (*client.KeySet, error) {
	in, err := openBytes(path)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	text, err := input.ReadAll(in, maxKeySetFile)
	if err != nil {
		return nil, err
	}
	return parseKeySet(text)
}

// parseKeySet returns the public keys of a key set. A private key does not leave this machine.
func parseKeySet(text []byte) (set *client.KeySet, err error) {
	keys, err := jwt.ParseKeys(text)
	if err != nil {
		return nil, err
	}
	return set, json.Unmarshal(keys.JSON(), &set)
}

func putTrust(ctx context.Context, s *Conn, account string, t client.Trust) (client.Trust, error) {
	t, err := s.PutTrust(ctx, account, t)
	if err == nil && t.CreatedAt != nil && len(t.SigningKeys) == 0 {
		fmt.Fprintf(s.warnings, "bursar: warning: trusted issuer %s: the nodes could not fetch the issuer's keys. They retry whenever a token from this issuer arrives. If its tokens are refused, run bursar refusals to see why.\n", visible(t.ID))
	}
	return t, err
}

// warnIfUnsafe prints why a stored trust accepts no tokens, if that is so, and returns the trust.
func warnIfUnsafe(s *Conn, t client.Trust) client.Trust {
	if t.Unsafe != "" {
		fmt.Fprintf(s.warnings, "bursar: warning: trusted issuer %s is unsafe, so all its tokens are refused: %s\n", visible(t.ID), visible(t.Unsafe))
	}
	return t
}

type trustListCmd struct {
	Account string `arg:"" help:"ID of the account."`
	AdminFlags
}

func (c *trustListCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *Conn) error {
		return table(s, trustColumns).all(func(yield func(client.Trust, error) bool) {
			for t, err := range s.Trusts(ctx, c.Account) {
				if !yield(warnIfUnsafe(s, t), err) {
					return
				}
			}
		})
	})
}

type trustGetCmd struct {
	trustRef
	AdminFlags
}

func (c *trustGetCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *Conn) error {
		t, err := s.Trust(ctx, c.Account, c.ID)
		return table(s, trustColumns).one(warnIfUnsafe(s, t), err)
	})
}

type trustDeleteCmd struct {
	trustRef
	AdminFlags
}

func (c *trustDeleteCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *Conn) error { return s.DeleteTrust(ctx, c.Account, c.ID) })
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
		if x.JWKS, err = parseKeySet(text); err != nil {
			return x, UsageError{fmt.Errorf("jwks: %w", err)}
		}
	}
	return x, nil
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

// keyNamed returns the id of the key ENTITY/NAME. An id, or nothing, is returned as it is.
func keyNamed(ctx context.Context, s *Conn, account, name string) (string, error) {
	if name == "" || strings.HasPrefix(name, access.IDPrefix) {
		return name, nil
	}
	keys, err := s.storedObjects(ctx, kindOf("keys"), account, 0)
	if err != nil && !errors.Is(err, client.ErrNotFound) {
		return "", err
	}
	for _, x := range keys {
		if k := x.(*client.Key); k.Entity+"/"+k.Name == name && isLiveKey(k) {
			return k.ID, nil
		}
	}
	return "", UsageError{message.New("The API key named for this trusted issuer was not found in the file or in the cluster. Check the key's name, written as ENTITY/NAME, or use the key's ID (key_…).")}
}

func (w *fileWriter) trust(ctx context.Context, t *trustEntry) error {
	s, account := w.s, w.account
	x, err := t.wire()
	if err == nil {
		x.Key, err = keyNamed(ctx, s, account, t.Key)
	}
	if _, missing := errors.AsType[UsageError](err); missing && s.dryRun { // the file would have created it
		x.Key, err = t.Key, nil
	}
	if err == nil && !s.skipsListed(ctx, &x) {
		_, err = putTrust(ctx, s, account, x)
	}
	return err
}
