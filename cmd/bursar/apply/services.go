package apply

import (
	"context"
	"fmt"
	"iter"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/enforcer/wire/togateway"
	fsmgateway "github.com/bursar-dev/bursar/fsm/gateway"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/preset"
)

// storedProviders lists providers, except those set in a node's environment, which apply neither exports nor prunes.
func storedProviders(s *cli.Conn, ctx context.Context, account string) iter.Seq2[client.Provider, error] {
	return func(yield func(client.Provider, error) bool) {
		for p, err := range s.Providers(ctx, account) {
			if !p.FromEnvironment && !yield(p, err) {
				return
			}
		}
	}
}

func (w *fileWriter) provider(ctx context.Context, p *client.Provider) error {
	if err := FillFromPreset(p); err != nil {
		return cli.UsageError{Err: fmt.Errorf("preset: %w", err)}
	}
	if skipsListed(ctx, w.s, p) {
		return nil
	}
	_, err := w.s.PutProvider(ctx, w.account, *p)
	return err
}

func (c *fileCheck) provider(_ context.Context, where string, p *client.Provider) {
	if err := FillFromPreset(p); err != nil {
		c.add(where+": preset", err)
		return
	}
	converted := togateway.Provider(c.part.account, *p)
	c.add(c.in()+"providers", converted.Validate())
}

// FillFromPreset fills in a provider's unset fields from its preset, the built-in settings for a known vendor.
func FillFromPreset(x *client.Provider) error {
	return preset.Fill(preset.Settings{
		Preset: &x.Preset, Kind: &x.Kind, BaseURL: &x.BaseURL, PricePrefix: &x.PricePrefix, OnHangup: &x.OnHangup,
		APIs: &x.APIs, StandInPrices: &x.StandInPrices,
	})
}

func (c *fileCheck) mcpServer(_ context.Context, where string, m *client.MCPServer) {
	service := fsmgateway.Service{Account: c.part.account, ID: m.ID, URL: m.URL, TimeoutMS: m.TimeoutMS}
	form := fsmgateway.MCPServer{Service: service, Prices: fsmgateway.ToolPrices(m.Prices)}
	if m.Accounts != nil {
		form.Accounts = *m.Accounts
	}
	c.fields(where, func(f *schema.Faults) { form.Check(f) })
}

func (c *fileCheck) guardrail(_ context.Context, where string, g *client.Guardrail) {
	form := fsmgateway.Guardrail{
		URL: g.URL, TimeoutMS: g.TimeoutMS,
		Type: g.Type, Scan: g.Scan, Mode: g.Mode, Region: g.Region,
		GuardrailID: g.GuardrailID, GuardrailVersion: g.GuardrailVersion, Providers: g.Providers,
	}
	c.fields(where, func(f *schema.Faults) { form.Check(f) })
}

func (w *fileWriter) channel(ctx context.Context, c *client.Channel) error {
	stored, err := w.s.PutChannel(ctx, w.account, *c)
	w.showOnce("signing secret of channel "+c.ID, stored.Secret)
	return err
}

func normalChannel(o change.Object) {
	if slices.Equal(change.Texts(o["events"]), []string{"*"}) {
		delete(o, "events")
	}
}

func normalIdentityProvider(o change.Object) {
	o["domains"] = cli.Mapped(change.Texts(o["domains"]), func(domain string) any { return strings.ToLower(domain) })
}

func (w *fileWriter) directory(ctx context.Context, d *client.Directory) error {
	stored, err := w.s.PutDirectory(ctx, w.account, d.Roles)
	w.showOnce("SCIM token", stored.Token)
	return err
}

// otherSecret is a newly created secret other than an API key, such as a SCIM token.
type otherSecret struct {
	Account string `json:"account"`
	Name    string `json:"name"`
	Secret  string `json:"secret"`
}

// showOnce records a new secret for the final report. The cluster returns a secret only for a newly created object.
func (w *fileWriter) showOnce(name, secret string) {
	if secret != "" {
		w.done.OtherSecrets = append(w.done.OtherSecrets, otherSecret{w.account, name, secret})
	}
}

func signInRule(s *cli.Conn, ctx context.Context, account string) (client.SignInRule, error) {
	a, err := s.Account(ctx, account)
	if a.SignIn == nil {
		return client.SignInRule{}, err
	}
	return *a.SignIn, err
}

func (w *fileWriter) signInRule(ctx context.Context, r *client.SignInRule) error {
	d := dryRunOf(w.s)
	if d == nil {
		_, err := w.s.RequireSignIn(ctx, w.account, r.Require)
		return err
	}
	// The sign-in rule is written to the account's own URL, which a dry run would mistake for a write of the whole
	// account. So skip the write, and only preview whom the rule would lock out.
	if d.previews != nil {
		body := change.Encode(change.Object{"sign_in": r})
		_, _ = d.sender.WarnOf(ctx, client.Write{
			Method: http.MethodPut, Path: "/v1/accounts/" + url.PathEscape(w.account), Body: body,
		})
	}
	return nil
}
