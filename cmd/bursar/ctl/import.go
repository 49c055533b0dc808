package ctl

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/cmd/bursar/apply"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/cmd/bursar/litellm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

type importCmd struct {
	LiteLLM importLiteLLMCmd `cmd:"" name:"litellm" help:"Import a LiteLLM proxy's providers, guardrails, MCP servers, teams, users, keys and budgets. Callers keep their keys."`
}

type importLiteLLMCmd struct {
	Account     string   `arg:"" help:"ID of the account to import into. It is created if it does not exist."`
	Files       []string `arg:"" help:"Files to import, in any order: LiteLLM's config.yaml (or a ConfigMap that contains it) and the saved responses from LiteLLM's list endpoints. Use - for standard input."`
	DryRun      bool     `help:"Only show what would be imported, and which LiteLLM settings Bursar does not support."`
	NoProviders bool     `help:"Skip providers, guardrails and MCP servers. Use this if your calls will still go through LiteLLM."`

	SharedProviders bool `help:"Also import LiteLLM deployments that sign in with the server's own cloud identity. Every account in the cluster will be able to use these deployments."`
	cli.AdminFlags
}

// Help is shown below the flags' summary.
func (*importLiteLLMCmd) Help() string {
	return `First, save the response from each of these LiteLLM endpoints to a file:

  /key/list?return_full_object=true, /user/list, /customer/list (save every page)
  /team/list, /organization/list, /project/list, /budget/list

Then preview the import, using an admin token for all accounts:

  bursar import litellm acme config.yaml export/*.json --dry-run

Every row is checked before anything is written, and keys are enabled last. You can safely run the import again:
it only adds what is missing.
`
}

// Validate implements kong's hook.
func (c *importLiteLLMCmd) Validate() error {
	if _, err := os.Stat(c.Account); err == nil && strings.Contains(c.Account, ".") || !schema.ValidID(c.Account) {
		return message.New("%q is not an account ID. Name the account first, then the files.", c.Account)
	}
	return nil
}

// Run implements kong's command.
func (c *importLiteLLMCmd) Run(ctx context.Context, k *kong.Context) error {
	var export litellm.Export
	for _, name := range c.Files {
		text, err := cli.ReadInput(name, apply.MaxExportFile)
		if err != nil {
			return cli.InFile(name, err)
		}
		export.Read(name, text)
	}
	options := litellm.Options{Account: c.Account, Now: time.Now(), Getenv: os.Getenv, NoProviders: c.NoProviders}
	plan := export.Plan(options)
	if len(plan.Problems) > 0 {
		return refuseImport(plan.Problems)
	}
	return c.With(k, func(s *cli.Conn) error {
		if !c.SharedProviders && slices.ContainsFunc(plan.Providers, litellm.IsShared) {
			var err error
			options.NoSharedProviders, err = hasOtherAccount(ctx, s, c.Account)
			if err != nil {
				return err
			}
			plan = export.Plan(options)
		}
		m := &migration{conn: s, account: c.Account, plan: plan, live: cli.NewProgress(k.Stderr)}
		if err := m.compare(ctx); err != nil {
			return err
		}
		if len(plan.Problems) > 0 {
			return refuseImport(plan.Problems)
		}
		if !c.DryRun {
			err := m.write(ctx)
			if m.live.Done(); err != nil {
				return message.New("%w\nThe import is incomplete, but no key was enabled without its limits. Run the same command again to finish.", err)
			}
		}
		return m.report(c.DryRun)
	})
}

func hasOtherAccount(ctx context.Context, s *cli.Conn, account string) (bool, error) {
	for a, err := range s.Accounts(ctx) {
		if err != nil || a.ID != account {
			return true, err
		}
	}
	return false, nil
}

func refuseImport(problems []litellm.Remark) error {
	var text strings.Builder
	text.WriteString("Nothing was imported. Fix this first:")
	for _, p := range problems[:min(len(problems), apply.MaxProblemsShown)] {
		text.WriteString("\n  " + p.String())
	}
	if more := len(problems) - apply.MaxProblemsShown; more > 0 {
		fmt.Fprintf(&text, "\n  and %d more", more)
	}
	return cli.UsageError{Err: errors.New(text.String())}
}

// importCount counts one kind of thing in an export.
type importCount struct {
	What     string `json:"what"`
	New      int    `json:"new"`
	Existing int    `json:"existing"`
}

var importColumns = []cli.Column[importCount]{
	{Title: "KIND", Cell: func(c importCount) string { return c.What }},
	{Title: "NEW", Number: true, Cell: func(c importCount) string { return fmt.Sprint(c.New) }},
	{Title: "EXISTING", Number: true, Cell: func(c importCount) string { return fmt.Sprint(c.Existing) }},
}

var consequenceTitles = map[litellm.Consequence]string{
	litellm.Unlimited: "No longer limited", litellm.Refused: "Refused", litellm.Changed: "Changed", litellm.Ignored: "Ignored",
}

// report begins with what follows for calls, the worst first.
func (m *migration) report(dryRun bool) error {
	notes := append([]litellm.Remark{}, m.plan.Notes...)
	if litellm.SortNotes(notes); m.conn.Format == cli.OutputJSON {
		return cli.WriteJSON(m.conn.Out, map[string]any{"dry_run": dryRun, "items": m.counts, "notes": notes})
	}
	var text strings.Builder
	for _, c := range litellm.Consequences {
		var lines []string
		for _, n := range notes {
			if n.Consequence == c {
				lines = append(lines, "  "+n.String()+"\n")
			}
		}
		if len(lines) > 0 {
			fmt.Fprintf(&text, "%s (%d):\n%s\n", consequenceTitles[c], len(lines), strings.Join(lines, ""))
		}
	}
	if err := cli.WriteTable(&text, importColumns, m.counts); err != nil {
		return err
	}
	end := "Imported into " + m.account + "."
	if dryRun {
		end = "Dry run: nothing was written."
	}
	_, err := fmt.Fprintf(m.conn.Out, "%s\n%s\n", &text, end)
	return err
}
