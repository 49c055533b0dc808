package main

import (
	"context"
	"errors"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/cmd/bursar/doctor"
	"github.com/bursar-dev/bursar/internal/message"
)

// doctorCmd is `bursar doctor`.
type doctorCmd struct {
	Settings  []string      `arg:"" optional:"" help:"Config files of nodes or gateways to check, instead of a running cluster." type:"path"`
	Account   []string      `help:"Also test this account's own providers; repeatable." placeholder:"ID"`
	BackupAge time.Duration `help:"Maximum acceptable age of the last backup." default:"25h"`
	Strict    bool          `help:"Exit with 1 for warnings too."`
	cli.AdminFlags
}

// Help implements kong's HelpProvider.
func (*doctorCmd) Help() string {
	return `This command changes nothing. It exits with 1 if a check fails.

  bursar doctor --admin 10.0.0.1:7080,10.0.0.2:7080,10.0.0.3:7080    a running cluster
  bursar doctor node-1.yaml                                          settings, before a start

To check a node's settings, run this command on the node's machine, with the same user and environment as the node.`
}

// Run prints the report. --config counts as a file to check if it has the settings of a node or a gateway.
func (c *doctorCmd) Run(ctx context.Context, k *kong.Context, root *commandTree) error {
	if c.BackupAge <= 0 {
		return cli.UsageError{Err: message.New("--backup-age must be a duration above 0, such as 25h, not %v.", c.BackupAge)}
	}
	if len(c.Settings) == 0 && root.Config != "" {
		if commands, _ := commandsIn(string(root.Config)); len(commands) > 0 { // kong has read the file
			c.Settings = []string{string(root.Config)}
		}
	}
	report, err := c.examine(ctx, k)
	if err != nil {
		return err
	}
	if c.Output == cli.OutputJSON {
		err = cli.WriteJSON(k.Stdout, report)
	} else {
		err = report.Print(k.Stdout)
	}
	if err == nil && (report.Failures > 0 || c.Strict && report.Warnings > 0) {
		return cli.ExitStatus(exitFailed)
	}
	return err
}

func (c *doctorCmd) examine(ctx context.Context, k *kong.Context) (*doctor.Report, error) {
	if len(c.Settings) > 0 {
		return checkSettings(c.Settings), nil
	}
	if len(c.Admin) == 0 {
		return nil, cli.UsageError{Err: message.New("There is nothing to check. Give the nodes' addresses with --admin, or name a settings file.")}
	}
	nodes, token, err := c.Credentials(ctx, k)
	if errors.Is(err, cli.ErrNoToken) { // the report says what it cannot check
		nodes = c.Admin
	} else if err != nil {
		return nil, err
	}
	report := doctor.Cluster(ctx, doctor.Options{Admin: cli.WithScheme(nodes), Token: token, Accounts: c.Account, BackupAge: c.BackupAge})
	return report, ctx.Err()
}
