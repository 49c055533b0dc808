package ctl

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/message"
)

type policyRestrictCmd struct {
	Account string   `arg:"" help:"ID of the account."`
	Model   string   `arg:"" help:"A model or a pattern, such as 'claude-opus-*'."`
	To      []string `required:"" env:"-" help:"ID of a team or project that may use the model; repeatable. Teams that were already allowed stay allowed." placeholder:"TEAM"`
	ID      string   `env:"-" help:"ID of the policy. By default, the ID is based on the model's name, such as restricted-claude-opus." placeholder:"POLICY"`
	cli.AdminFlags
}

// Help is shown below the flags' summary.
func (*policyRestrictCmd) Help() string {
	return `For example, to allow Opus only for the team 'ml', including its members and shared keys:

  bursar policy restrict acme 'claude-opus-*' --to ml

This creates a policy that blocks the model for the whole account, except for that team. To lift the restriction, delete the policy.
`
}

var notInID = regexp.MustCompile(`[^a-z0-9]+`)

func (c *policyRestrictCmd) Run(ctx context.Context, k *kong.Context) error {
	id := cmp.Or(c.ID, strings.Trim(notInID.ReplaceAllString("restricted-"+strings.ToLower(c.Model), "-"), "-"))
	return c.With(k, func(s *cli.Conn) error {
		write, err := c.policyWrite(ctx, s, id)
		if err != nil {
			return err
		}
		bind := client.Write{
			Method: http.MethodPut, Path: write.Path + "/bindings", Only: []string{"entities"},
			Body: change.Encode(client.Bindings{Keys: []string{}, Entities: []string{c.Account}}),
		}
		// Somebody who may not bind it to the account must not leave a policy behind.
		if _, err := s.Preview(ctx, client.PreviewRequest{Method: bind.Method, Path: bind.Path, Body: bind.Body, After: []client.Write{write}}); err != nil {
			return err
		}
		for _, w := range []client.Write{write, bind} {
			s.WarnOf(ctx, w)
			if _, err := s.Edit(ctx, w); err != nil {
				return err
			}
		}
		return cli.Table(s, policyColumns).One(s.Policy(ctx, c.Account, id))
	})
}

// policyWrite returns the edit that creates the policy, or adds the teams to it.
func (c *policyRestrictCmd) policyWrite(ctx context.Context, s *cli.Conn, id string) (client.Write, error) {
	w := client.Write{Method: http.MethodPut, Path: cli.AccountPath(c.Account, "policies", id)}
	stored, err := s.Policy(ctx, c.Account, id)
	switch {
	case errors.Is(err, client.ErrNotFound):
		w.Only = []string{"models.block", "models_except"}
		w.Body = change.Encode(change.Object{"models": change.Object{"block": []string{c.Model}}, "models_except": c.To})
	case errors.Is(err, client.ErrForbidden):
		return w, message.New("To restrict a model, you need the permission to change policies in the whole account: %w", err)
	case err != nil:
		return w, err
	case !slices.Equal(stored.Models.Block, []string{c.Model}) || len(stored.Models.Allow) > 0:
		return w, cli.UsageError{Err: message.New("The policy %s already exists for other models. Choose another ID with --id.", id)}
	default:
		w.From, w.Body = []byte(`{"models_except":[]}`), change.Encode(change.Object{"models_except": c.To})
	}
	return w, nil
}
