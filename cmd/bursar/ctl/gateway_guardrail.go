package ctl

import (
	"cmp"
	"context"
	"encoding/json"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/message"
)

type guardrailCmd struct {
	Set    guardrailSetCmd    `cmd:"" help:"Create or change a guardrail. It takes effect when you add it to a policy."`
	List   guardrailListCmd   `cmd:"" help:"List an account's guardrails, without their credentials."`
	Get    guardrailGetCmd    `cmd:"" help:"Show a guardrail."`
	Test   guardrailTestCmd   `cmd:"" help:"Test a guardrail by sending harmless sample text to its service."`
	Health guardrailHealthCmd `cmd:"" help:"Show the errors and latency of an account's guardrails in the last hour."`
	Delete guardrailDeleteCmd `cmd:"" help:"Delete a guardrail that no policy uses."`
}

var guardrailColumns = []cli.Column[client.Guardrail]{
	{Title: "GUARDRAIL", Cell: func(g client.Guardrail) string { return g.ID }},
	{Title: "TYPE", Cell: func(g client.Guardrail) string { return g.Type }},
	{Title: "SERVICE", Cell: func(g client.Guardrail) string { return cmp.Or(g.GuardrailID, g.URL) }},
	{Title: "SCANS", Cell: func(g client.Guardrail) string {
		if len(g.Providers) > 0 {
			return g.Scan + " at " + strings.Join(g.Providers, ",")
		}
		return g.Scan
	}},
	{Title: "MODE", Cell: func(g client.Guardrail) string { return g.Mode }},
	{Title: "FAILS", Cell: func(g client.Guardrail) string { return map[bool]string{true: "open", false: "closed"}[g.FailOpen] }},
}

// guardrailRef names a guardrail in a command.
type guardrailRef struct {
	Account string `arg:"" help:"ID of the account."`
	ID      string `arg:"" help:"ID of the guardrail, of your choice."`
}

type guardrailSetCmd struct {
	guardrailRef
	Type             string `enum:"http,bedrock" default:"http" help:"The service's API: http (LiteLLM's generic guardrail API) or bedrock (ApplyGuardrail)." placeholder:"TYPE"`
	URL              string `name:"url" help:"With --type http, the full URL of the guardrail service. With --type bedrock, an optional URL to use instead of the AWS region's default endpoint." placeholder:"URL"`
	Region           string `help:"For bedrock: the AWS region." placeholder:"NAME"`
	GuardrailID      string `name:"guardrail-id" help:"For bedrock: the guardrail's ID or ARN." placeholder:"ID"`
	GuardrailVersion string `help:"For bedrock: the guardrail's version number, or DRAFT." placeholder:"VERSION"`
	Scan             string `enum:"requests,responses,both" default:"requests" help:"What the guardrail scans: requests, responses or both." placeholder:"WHAT"`
	Mode             string `enum:"enforce,redact,observe" default:"enforce" help:"What to do with text that the service flags. 'enforce' blocks or masks the text, as the service decides. 'redact' replaces blocked text with a notice and lets the call continue. 'observe' lets the text through unchanged." placeholder:"MODE"`
	FailOpen         bool   `help:"Allow calls unscanned while the service is failing."`
	TimeoutMS        int64  `name:"timeout-ms" help:"How long to wait for the service, in milliseconds. Default: 5000." placeholder:"MS"`
	Params           string `names:"params" help:"For http: a JSON object to send as additional_provider_specific_params." placeholder:"JSON"`

	Providers []string `sets:"providers" list:"selects" name:"provider" help:"Scan only the calls that can be routed to this provider. Repeatable. Default: all calls." placeholder:"ID"`
	secretFlags
	cli.AdminFlags
	cli.ChangeFlags[client.Guardrail]
}

func (c *guardrailSetCmd) Run(ctx context.Context, k *kong.Context) (err error) {
	g := cli.CopyFlags(k, client.Guardrail{ID: c.ID, Type: c.Type})
	if c.Params != "" && json.Unmarshal([]byte(c.Params), &g.Params) != nil {
		return cli.UsageError{Err: message.New("--params must be a JSON object, such as {\"language\":\"en\"}.")}
	}
	if g.Credential, g.Headers, err = c.secrets(); err != nil {
		return err
	}
	return c.With(k, func(s *cli.Conn) error {
		e := s.Changes.Edit
		e.Inspect = func(stored change.Object) error {
			if cli.IsGiven(k, "type") && stored["type"] != c.Type { // these say where and how the old type is called
				e.Named = append(e.Named, "url", "params", "region", "guardrail_id", "guardrail_version")
			}
			return nil
		}
		return cli.Table(s, guardrailColumns).One(s.PutGuardrail(ctx, c.Account, g))
	})
}

type guardrailListCmd struct {
	Account string `arg:"" help:"ID of the account."`
	cli.AdminFlags
}

func (c *guardrailListCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error { return cli.Table(s, guardrailColumns).All(s.Guardrails(ctx, c.Account)) })
}

type guardrailGetCmd struct {
	guardrailRef
	cli.AdminFlags
}

func (c *guardrailGetCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error { return cli.Table(s, guardrailColumns).One(s.Guardrail(ctx, c.Account, c.ID)) })
}

type guardrailDeleteCmd struct {
	guardrailRef
	cli.AdminFlags
}

func (c *guardrailDeleteCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error { return s.DeleteGuardrail(ctx, c.Account, c.ID) })
}
