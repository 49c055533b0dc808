package ctl

import (
	"context"
	"fmt"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/apply"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/sorting"
)

type trustCmd struct {
	Set    trustSetCmd    `cmd:"" help:"Accept an issuer's JWTs in place of an API key."`
	List   trustListCmd   `cmd:"" help:"List an account's trusted issuers."`
	Get    trustGetCmd    `cmd:"" help:"Show a trusted issuer."`
	Delete trustDeleteCmd `cmd:"" help:"Delete a trusted issuer. Its tokens are refused immediately."`
}

var trustColumns = []cli.Column[client.Trust]{
	{Title: "TRUST", Cell: func(t client.Trust) string { return t.ID }},
	{Title: "ISSUER", Cell: func(t client.Trust) string { return t.Issuer }},
	{Title: "AUDIENCE", Cell: func(t client.Trust) string { return t.Audience }},
	{Title: "CLAIMS", Cell: func(t client.Trust) string { return pairsText(t.Claims) }},
	{Title: "ACTS AS", Cell: func(t client.Trust) string {
		if t.Key != "" {
			return t.Key
		}
		return "the member in " + t.MemberClaim
	}},
	{Title: "SUBJECTS", Cell: func(t client.Trust) string { return pairsText(t.Subjects) }},
	{Title: "SIGNING KEYS", Number: true, Cell: func(t client.Trust) string { return fmt.Sprint(len(t.SigningKeys)) }},
}

func pairsText(m map[string]string) string {
	return strings.Join(cli.Mapped(sorting.Keys(m), func(name string) string { return name + "=" + m[name] }), ",")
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
	Claim       map[string]string `sets:"claims" env:"-" mapsep:"none" help:"A claim that must match, such as repository_owner_id=123456; repeatable. A trust with --key needs one." placeholder:"NAME=PATTERN"`
	Key         string            `names:"member_claim key" env:"-" xor:"target" needed:"or --member-claim" help:"ID of an API key. A call made with one of the issuer's JWTs is treated as if it had used this key." placeholder:"key_…"`
	MemberClaim string            `names:"key member_claim" env:"-" xor:"target" help:"Name of the JWT claim that holds a member's email address, such as email. Each call is treated as made by the member with that address." placeholder:"NAME"`
	Entity      string            `env:"-" help:"With --member-claim: the team or project that all calls are charged to. Default: the team or project in which the member has a role." placeholder:"ID"`
	Subject     map[string]string `sets:"subjects" env:"-" mapsep:"none" help:"Tag calls with the value of a claim, such as job=run_id; repeatable." placeholder:"NAME=CLAIM"`
	JWKSFile    string            `names:"jwks" name:"jwks-file" env:"-" help:"File with the issuer's public keys. Use this if Bursar cannot fetch the keys from the issuer. Give - to read from standard input." placeholder:"FILE"`
	cli.AdminFlags
	cli.ChangeFlags[client.Trust]
}

func (c *trustSetCmd) Run(ctx context.Context, k *kong.Context) (err error) {
	t := cli.CopyFlags(k, client.Trust{ID: c.ID, Key: c.Key, MemberClaim: c.MemberClaim})
	if c.JWKSFile != "" {
		if t.JWKS, err = readKeySet(c.JWKSFile); err != nil {
			return cli.InFile("--jwks-file "+c.JWKSFile, err)
		}
	}
	return c.With(k, func(s *cli.Conn) error { return cli.Table(s, trustColumns).One(apply.PutTrust(ctx, s, c.Account, t)) })
}

const maxKeySetFile = 1 << 20 // bytes

func readKeySet(path string) (*client.KeySet, error) {
	in, err := cli.OpenBytes(path)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	text, err := input.ReadAll(in, maxKeySetFile)
	if err != nil {
		return nil, err
	}
	return apply.ParseKeySet(text)
}

// warnIfUnsafe prints why a stored trust accepts no tokens, if that is so, and returns the trust.
func warnIfUnsafe(s *cli.Conn, t client.Trust) client.Trust {
	if t.Unsafe != "" {
		fmt.Fprintf(s.Warnings, "bursar: warning: trusted issuer %s is unsafe, so all its tokens are refused: %s\n", cli.Visible(t.ID), cli.Visible(t.Unsafe))
	}
	return t
}

type trustListCmd struct {
	Account string `arg:"" help:"ID of the account."`
	cli.AdminFlags
}

func (c *trustListCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		return cli.Table(s, trustColumns).All(func(yield func(client.Trust, error) bool) {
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
	cli.AdminFlags
}

func (c *trustGetCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		t, err := s.Trust(ctx, c.Account, c.ID)
		return cli.Table(s, trustColumns).One(warnIfUnsafe(s, t), err)
	})
}

type trustDeleteCmd struct {
	trustRef
	cli.AdminFlags
}

func (c *trustDeleteCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error { return s.DeleteTrust(ctx, c.Account, c.ID) })
}
