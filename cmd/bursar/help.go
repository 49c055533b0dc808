package main

import (
	"fmt"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/cmd/bursar/cli"
)

// firstCommands are the commands of a first week. With its heading and its end, the list fits a screen of 80 by 24.
var firstCommands = []struct{ name, does string }{
	{"dev", "Try Bursar on a local demo cluster."},
	{"init", "Write the settings of a new cluster."},
	{"serve", "Run a node. Prints a setup link on first start."},
	{"login", "Log in through the browser."},
	{"provider", "Connect OpenAI, Anthropic or another model API."},
	{"member", "Invite people, move them between teams, or remove them."},
	{"default", "Give each member or end user a limit, such as $20 a day."},
	{"budget", "Limit a team, a project or a key."},
	{"key", "Create and revoke API keys."},
	{"policy", "Allow or block models, and limit rates."},
	{"run", "Run a coding agent or any command through the gateway."},
	{"request", "Ask for more budget, or approve a request."},
	{"usage", "Show who has spent what."},
	{"doctor", "Check a cluster, and say what to fix."},
}

// printHelp prints the short first page for the program, and kong's page for a command.
func printHelp(options kong.HelpOptions, k *kong.Context) error {
	if k.Selected() != nil {
		return kong.DefaultHelpPrinter(options, k)
	}
	var page strings.Builder
	fmt.Fprintf(&page, "Usage: bursar <command> [flags]\n\n%s\n\n", k.Model.Help)
	for _, c := range firstCommands {
		fmt.Fprintf(&page, "  %-10s %s\n", c.name, c.does)
	}
	page.WriteString("\nRun \"bursar <command> --help\" for more about a command.\nRun \"bursar help --all\" for every command and the global flags.\n")
	_, err := fmt.Fprint(k.Stdout, page.String())
	return err
}

// helpOptions lay out kong's pages.
var helpOptions = kong.HelpOptions{Compact: true, NoExpandSubcommands: true, ValueFormatter: kong.DefaultHelpValueFormatter}

// helpCmd is `bursar help COMMAND`.
type helpCmd struct {
	Command []string `arg:"" optional:"" help:"The command, such as: key create."`
	All     bool     `env:"-" help:"List every command."`
}

// Run prints what --help does.
func (c *helpCmd) Run(k *kong.Context) error {
	traced, err := kong.Trace(k.Kong, c.Command)
	if err == nil {
		err = traced.Error
	}
	if err != nil {
		return cli.UsageError{Err: fmt.Errorf("%w\nTry: bursar help --all", err)}
	}
	if c.All {
		return kong.DefaultHelpPrinter(helpOptions, traced)
	}
	return traced.PrintUsage(false)
}
