package benchcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/oklog/ulid/v2"
	"github.com/schollz/progressbar/v3"

	"github.com/bursar-dev/bursar/bench"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/cmd/bursar/node"
)

// Cmd is `bursar bench`.
type Cmd struct {
	Replay benchReplayCmd `cmd:"" help:"Replay a file of recorded model calls, and check that Bursar's ledger and balances match those calls."`
	Load   benchLoadCmd   `cmd:"" help:"Load-test a cluster and check whether it meets a latency target."`
	Diff   benchDiffCmd   `cmd:"" help:"Compare two load reports."`
	Bare   benchFloorCmd  `cmd:"" hidden:"" help:"Serve the minimal HTTP handler that bench load uses as a baseline."`

	Gateway   benchGatewayCmd   `cmd:"" help:"Measure the latency and CPU time that the gateway adds to calls from coding agents."`
	Proxy     benchProxyCmd     `cmd:"" hidden:"" help:"Serve the plain reverse proxy that bench gateway uses as a baseline."`
	Scale     benchScaleCmd     `cmd:"" help:"Compare a node's performance at two sizes: 10,000 and 1 million teams and users."`
	Ledger    benchLedgerCmd    `cmd:"" help:"Measure the performance of a three-node cluster as its ledger grows to 20 million records."`
	Console   benchConsoleCmd   `cmd:"" help:"Measure the CPU time of the console's requests for a company of 2,000 people."`
	Customers benchCustomersCmd `cmd:"" help:"Measure performance when you sell credits to many customers (from 2,000 up to 200,000)."`
	Overload  benchOverloadCmd  `cmd:"" help:"Measure how nodes behave under overload."`
	Idle      benchIdleCmd      `cmd:"" help:"Measure the CPU time and wake-ups of idle nodes."`
}

// benchTarget says where a load goes.
type benchTarget struct {
	Endpoint []string `help:"Data plane base URLs." default:"http://127.0.0.1:7070" sep:","`
	Admin    []string `help:"Control plane base URLs of all nodes." default:"http://127.0.0.1:7080" sep:","`
	cli.TokenFlags
	Account  string `help:"Account to create for this run and keep afterwards. Default: a temporary account, which is purged." placeholder:"ID"`
	InFlight int    `help:"Maximum concurrent calls." default:"256"`

	temporary bool // connect has chosen Account
}

// connect makes the clients and, if none is named, the account's id.
func (t *benchTarget) connect(adminToken string) (*client.Client, *client.Admin, error) {
	if t.Account == "" {
		t.Account, t.temporary = "bench-"+strings.ToLower(ulid.Make().String()), true
	}
	t.Endpoint, t.Admin = cli.WithScheme(t.Endpoint), cli.WithScheme(t.Admin)
	token, err := t.Secret()
	if err != nil {
		return nil, nil, cli.UsageError{Err: err}
	}
	if adminToken == "" {
		adminToken = token
	}
	data, err := client.New(client.Options{Endpoints: t.Endpoint, Token: token})
	if err != nil {
		return nil, nil, cli.UsageError{Err: fmt.Errorf("--endpoint: %w", err)}
	}
	admin, err := client.NewAdmin(t.Admin, adminToken)
	if err != nil {
		data.Close()
		return nil, nil, cli.UsageError{Err: fmt.Errorf("--admin: %w", err)}
	}
	return data, admin, nil
}

// cleanUpWait bounds the deletion of a run's account.
const cleanUpWait = 10 * time.Second

// cleanUp deletes the account unless the user has named it, also after a run that failed or was interrupted.
func (t *benchTarget) cleanUp(ctx context.Context, admin *client.Admin, warnings io.Writer) {
	if !t.temporary {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanUpWait)
	defer cancel()
	if err := bench.DeleteAccount(ctx, admin, t.Account); err != nil {
		fmt.Fprintf(warnings, "The temporary account %s could not be deleted, and may still exist: %v\n", t.Account, err)
	}
}

// benchBar shows progress on a terminal, and nothing in a pipe.
func benchBar(w io.Writer, steps int, what string) *progressbar.ProgressBar {
	const refresh = 100 * time.Millisecond
	return progressbar.NewOptions(steps, progressbar.OptionSetWriter(w), progressbar.OptionSetDescription(what),
		progressbar.OptionShowCount(), progressbar.OptionShowIts(), progressbar.OptionThrottle(refresh),
		progressbar.OptionClearOnFinish(), progressbar.OptionSetVisibility(node.IsTerminal(w)))
}

// The formats of a benchmark's report, besides outputJSON.
const (
	outputText = "text"
	outputHTML = "html"
)

// textReport is a report that can be written as text, and as JSON as it is.
type textReport interface {
	WriteText(w io.Writer) error
}

// textOutput says how a report that makes no page is written.
type textOutput struct {
	Output string `short:"o" help:"Output format: text or json." enum:"text,json" default:"text"`
}

func (o *textOutput) write(w io.Writer, r textReport) error { return writeText(w, o.Output, r) }

func writeText(w io.Writer, format string, r textReport) error {
	if format == cli.OutputJSON {
		return cli.WriteJSON(w, r)
	}
	return r.WriteText(w)
}

// benchReport is a report that can be written in all formats.
type benchReport interface {
	textReport
	WriteHTML(w io.Writer) error
}

// benchOutput says how a report is written.
type benchOutput struct {
	Output string   `short:"o" help:"Format of the report on standard output: text, json or html." enum:"text,json,html" default:"text"`
	Save   []string `help:"Also write the report to a file; the extension (.txt, .json or .html) sets the format. Repeatable." placeholder:"FILE" type:"path"`
}

// formats of files by their ending.
var formats = map[string]string{".txt": outputText, ".json": cli.OutputJSON, ".html": outputHTML}

// Validate implements kong's hook.
func (o *benchOutput) Validate() error {
	for _, name := range o.Save {
		if formats[filepath.Ext(name)] == "" {
			return fmt.Errorf("--save %s: the file must end in .txt, .json or .html", name)
		}
	}
	return nil
}

// write writes the report everywhere it was asked for.
func (o *benchOutput) write(stdout io.Writer, r benchReport) error {
	for _, name := range o.Save {
		f, err := os.Create(name)
		if err != nil {
			return fmt.Errorf("--save: %w", err)
		}
		if err := errors.Join(writeReport(f, formats[filepath.Ext(name)], r), f.Close()); err != nil {
			return fmt.Errorf("--save %s: %w", name, err)
		}
	}
	return writeReport(stdout, o.Output, r)
}

func writeReport(w io.Writer, format string, r benchReport) error {
	if format == outputHTML {
		return r.WriteHTML(w)
	}
	return writeText(w, format, r)
}
