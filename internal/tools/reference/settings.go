package reference

import (
	"slices"

	"github.com/alecthomas/kong"
)

// servers are the commands that keep running, and that operators therefore configure.
var servers = []string{"bursar serve", "bursar gateway", "bursar backups run"}

const settingsExample = `log-level: info        # for every command that has this flag
serve:                 # for this command alone
  node-id: node-1
  join: [10.0.0.1:7091, 10.0.0.2:7091]`

// variables are those of the environment that no flag stands for.
var variables = [][]string{
	{"`BURSAR_ROOT_TOKEN`", "The first root token of a new cluster. Default: the first leader makes one and writes it to `root-token` in its data directory."},
	{"`BURSAR_FIRST_SERVICE_TOKEN`", "A service token that a new cluster starts with, for gateways."},
	{"`BURSAR_FIRST_BACKUP_TOKEN`", "A backup token that a new cluster starts with, for backup jobs."},
	{"`BURSAR_KEY`", "The API key for commands that act as a key's holder, such as `bursar run`."},
	{"`BURSAR_IN_RUN`", "Set by `bursar run`, so that `bursar key balance --line` shows what the run has cost."},
	{"`BURSAR_CONFIG_DIR`", "The directory of [contexts and logins](../people.md#contexts). Default: `bursar` in the user's configuration directory."},
	{"`OPENAI_API_KEY`, `OPENAI_BASE_URL`, `ANTHROPIC_API_KEY`, `ANTHROPIC_BASE_URL`", "Providers with those vendors' presets, if there is no `--providers` file. A shared provider of the vendor replaces one."},
	{"`AWS_ACCESS_KEY_ID`, `AWS_SECRET_ACCESS_KEY`, `AWS_SESSION_TOKEN`", "Credentials for S3; a [role](../backups.md#s3-credentials) can take their place. For the variables that providers use, see [the clouds](../providers.md#workload-identity)."},
	{"`HTTPS_PROXY`, `NO_PROXY`", "The proxy for outgoing requests."},
	{"`GOMEMLIMIT`", "Go's soft limit on the process's memory, such as `512MiB`. It decides [how much garbage](../operations.md#garbage-collection) a node or a gateway allows itself, and a gateway's [memory for bodies](../gateway.md#accounts-that-share-a-gateway)."},
	{"`GOGC`", "Go's percentage of garbage. It replaces [the rules of a node or a gateway](../operations.md#garbage-collection)."},
}

// Settings returns the page of the servers' flags and of the environment.
func Settings(app *kong.Application) string {
	p := newPage("Settings")
	p.block("Each setting is a flag, a variable of the environment, and a key in the YAML file that `--config` names. " +
		"The flag wins over the variable, and the variable over the file. An unknown key is an error.")
	p.fenced("yaml", settingsExample)
	p.block("The flags of other commands are in [Command line](cli.md).")
	writeSettings(p, "All commands", app.Node)
	for _, n := range below(app.Node) {
		if slices.Contains(servers, commandName(n)) {
			writeSettings(p, commandName(n), n)
		}
	}
	p.block("## Environment only")
	p.table([]string{"Variable", "Description"}, variables)
	return p.String()
}

func writeSettings(p *page, heading string, n *kong.Node) {
	p.block("## " + heading)
	var rows [][]string
	for _, f := range shownFlags(n) {
		if row := flagRow(n, f); f.Name != "help" {
			row[1] = codes(f.Envs)
			rows = append(rows, row[:])
		}
	}
	p.table(flagHead, rows)
}
