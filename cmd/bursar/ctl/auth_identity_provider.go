package ctl

import (
	"context"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/message"
)

type idpCmd struct {
	Set    idpSetCmd    `cmd:"" help:"Create or change an account's identity provider for SSO (OpenID Connect)."`
	List   idpListCmd   `cmd:"" help:"List identity providers with their redirect URIs."`
	Delete idpDeleteCmd `cmd:"" help:"Delete an identity provider, and the roles granted through its groups."`
}

var idpColumns = []cli.Column[client.IdentityProvider]{
	{Title: "PROVIDER", Cell: func(p client.IdentityProvider) string { return p.ID }},
	{Title: "ISSUER", Cell: func(p client.IdentityProvider) string { return p.Issuer }},
	{Title: "CLIENT", Cell: func(p client.IdentityProvider) string { return p.ClientID }},
	{Title: "DOMAINS", Cell: func(p client.IdentityProvider) string { return strings.Join(p.Domains, ",") }},
	{Title: "REDIRECT URI", Cell: func(p client.IdentityProvider) string { return p.RedirectURI }},
}

type idpSetCmd struct {
	Account     string   `arg:"" help:"ID of the account."`
	ID          string   `arg:"" help:"ID of the provider, of your choice."`
	Issuer      string   `needed:"" help:"Issuer URL, such as https://login.acme.test." placeholder:"URL"`
	ClientID    string   `name:"client-id" needed:"" help:"OAuth client ID." placeholder:"ID"`
	SecretFile  string   `names:"client_secret" help:"File with the client's secret; - reads standard input. Omit this flag to keep the stored secret." placeholder:"FILE"`
	Domain      []string `names:"domains" help:"Email domain whose users may sign in through this provider, such as acme.test; repeatable." placeholder:"DOMAIN"`
	GroupsClaim string   `help:"Name of the ID token's claim that lists a person's groups." default:"groups"`
	Group       []string `names:"roles" help:"Give a group a role on an entity, such as eng=project_admin@chatbot; repeatable. Without an entity, the role applies to the whole account." sep:"none" placeholder:"GROUP=ROLE@ENTITY"`
	MoveKeys    bool     `names:"-" help:"When a member joins a group named in --group, move their personal keys and logins to that group's team or project."`
	cli.AdminFlags
	cli.ChangeFlags[client.IdentityProvider]
}

func (c *idpSetCmd) Run(ctx context.Context, k *kong.Context) error {
	p := client.IdentityProvider{ID: c.ID, Issuer: c.Issuer, ClientID: c.ClientID, Domains: c.Domain, GroupsClaim: c.GroupsClaim}
	if c.MoveKeys && len(c.Group) == 0 && !c.Replace {
		return cli.UsageError{Err: message.New("--move-keys needs --group. Add --group for each group whose members' keys should move.")}
	}
	var err error
	if p.Roles, err = parseGroupRoles(c.Group, c.Account, c.MoveKeys); err != nil {
		return err
	}
	if p.ClientSecret, err = cli.ReadSecret("--secret-file", c.SecretFile); err != nil {
		return err
	}
	return c.With(k, func(s *cli.Conn) error { return cli.Table(s, idpColumns).One(s.PutIdentityProvider(ctx, c.Account, p)) })
}

type idpListCmd struct{ accountArg }

func (c *idpListCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error { return cli.Table(s, idpColumns).All(s.IdentityProviders(ctx, c.Account)) })
}

type idpDeleteCmd struct {
	Account string `arg:"" help:"ID of the account."`
	ID      string `arg:"" help:"ID of the provider."`
	cli.AdminFlags
}

func (c *idpDeleteCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error { return s.DeleteIdentityProvider(ctx, c.Account, c.ID) })
}
