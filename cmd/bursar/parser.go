package main

import (
	"context"
	"os"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/cmd/bursar/cmdline"
	"github.com/bursar-dev/bursar/cmd/bursar/ctl"
)

// newParser returns the parser of all commands.
func newParser(ctx context.Context, c *commandTree, more ...kong.Option) (*kong.Kong, error) {
	return kong.New(c, append(more, ctl.Vars(), cli.Durations(),
		kong.Name("bursar"),
		kong.Description("Checks each AI call against budgets before it is made, and records what it cost."),
		kong.UsageOnError(),
		kong.ConfigureHelp(helpOptions), kong.Help(printHelp),
		kong.DefaultEnvars("BURSAR"),
		kong.BindTo(ctx, (*context.Context)(nil)),
	)...)
}

// parserFor returns a parser for one command line. It has only the command that the line begins with, if that is enough.
func parserFor(ctx context.Context, c *commandTree, args []string) (*kong.Kong, error) {
	if len(args) > 0 && !readsOtherCommands(args) {
		if k, err := newParser(ctx, c, cmdline.OnlyCommand(c, args[0])); err == nil && childCommand(k.Model.Node, args[0]) != nil {
			return k, nil
		}
	}
	return newParser(ctx, c)
}

// readsOtherCommands reports whether a line is for help or completion, or has a file of flags, which may be any command's.
func readsOtherCommands(args []string) bool {
	namesFile := func(arg string) bool { return strings.HasPrefix(arg, "--config") }
	return args[0] == "help" || args[0] == "__complete" || os.Getenv("BURSAR_CONFIG") != "" || slices.ContainsFunc(args, namesFile)
}
