package apply

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/durable"
	"github.com/bursar-dev/bursar/internal/message"
)

// These are the names of the files in an account's export. docs/reference/cases/audit.md describes the files.
const (
	exportLedger        = "ledger.ndjson"
	exportAudit         = "audit.ndjson"
	exportConfiguration = "account.yaml"
	exportGuardrails    = "guardrails.yaml"
	exportServices      = "services.yaml"
	exportMembers       = "members.yaml"
	exportCluster       = "cluster.yaml"
	exportTree          = "tree.ndjson"
	exportManifest      = "manifest.json"
)

const (
	MaxExportFile    = 256 << 20 // MaxExportFile is the size, in bytes, of the largest file that bursar import reads.
	MaxProblemsShown = 50        // MaxProblemsShown is the most problems that an export or an import prints.
)

// ExportCommand is "bursar account export", which writes an account's records and configuration to a directory.
type ExportCommand struct {
	Account   string `arg:"" help:"ID of the account."`
	Directory string `arg:"" help:"Directory to write; it must be new or empty." placeholder:"DIR"`
	Cluster   bool   `env:"-" help:"Also write cluster.yaml, with the settings that all accounts share: entity types, metrics, providers, prices and discounts. For operators."`
	cli.AdminFlags
}

// Help returns the long description of the command.
func (*ExportCommand) Help() string {
	return `Exports the account's ledger, finalized statements, audit trail and configuration. Secrets are not included.
To load the configuration into another cluster, run bursar apply with the exported account.yaml.
Freeze the account before you export it, or later calls will be missing from the export.`
}

// Run writes the export and prints a summary. The directory must be new or empty.
func (c *ExportCommand) Run(ctx context.Context, k *kong.Context) error {
	switch present, err := os.ReadDir(c.Directory); {
	case len(present) > 0:
		return cli.UsageError{Err: message.New("The directory %s is not empty. Name a new or empty one.", c.Directory)}
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return cli.UsageError{Err: err}
	}
	return c.With(k, func(s *cli.Conn) error {
		account, err := s.Account(ctx, c.Account)
		if err != nil {
			return err
		}
		if !account.Frozen {
			fmt.Fprintf(k.Stderr, "Account %s is not frozen, so any new calls will be missing from this export. For a complete export, run bursar account freeze, then export again.\n", cli.Visible(c.Account))
		}
		e := &accountExport{Account: c.Account, NotApplied: []string{}, s: s, dir: c.Directory, withCluster: c.Cluster}
		if err := e.writeAll(ctx, account, cli.NewProgress(k.Stderr)); err != nil {
			return message.New("The export in %s is incomplete: %w", c.Directory, err)
		}
		NoteWriteOffs(ctx, s, k.Stderr, c.Account, client.LedgerFilter{})
		if !c.Cluster {
			fmt.Fprintln(k.Stderr, "Shared providers, prices and discounts are not in this export; an operator can include them with --cluster.")
		}
		return e.report()
	})
}

// accountExport is an export in progress. Its exported fields become manifest.json.
type accountExport struct {
	Account     string   `json:"account"`
	LedgerLines int64    `json:"ledger_lines"`
	Statements  int      `json:"statements"`
	Files       []string `json:"files"`
	NotApplied  []string `json:"not_applied"` // NotApplied lists the things that bursar apply cannot restore.

	s           *cli.Conn
	dir         string
	withCluster bool
}

// writeAll writes every file. The audit trail is exported after the ledger, so that it records the ledger's export.
func (e *accountExport) writeAll(ctx context.Context, account client.Account, shown *cli.Progress) error {
	defer shown.Done()
	err := e.write(exportLedger, func(w io.Writer) (err error) {
		e.LedgerLines, _, err = WriteLedger(ctx, e.s, e.Account, client.LedgerFilter{OldestFirst: true}, cli.OutputNDJSON,
			w, shown)
		return err
	})
	if err == nil {
		err = e.writeStatements(ctx)
	}
	if err == nil {
		err = e.writeConfiguration(ctx, account)
	}
	if err == nil {
		err = e.write(exportAudit, func(w io.Writer) error {
			return e.s.ExportAudit(ctx, e.Account, client.AuditFilter{OldestFirst: true}, client.NDJSON, w)
		})
	}
	if err != nil {
		return err
	}
	return e.write(exportManifest, func(w io.Writer) error { return cli.WriteJSON(w, e) })
}

// write creates one file of the export. The name is a slash-separated path within the export's directory.
func (e *accountExport) write(name string, fill func(io.Writer) error) error {
	path := filepath.Join(e.dir, filepath.FromSlash(name))
	err := os.MkdirAll(filepath.Dir(path), 0o700)
	if err == nil {
		err = durable.WriteWhole(path, func(f *os.File) error {
			w := bufio.NewWriter(f)
			return errors.Join(fill(w), w.Flush())
		})
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	e.Files = append(e.Files, name)
	return nil
}

func (e *accountExport) writeStatements(ctx context.Context) error {
	heads, err := client.Collect(e.s.Statements(ctx, e.Account))
	for _, head := range heads {
		id := cli.TextOf(head.ID)
		for _, format := range []struct{ extension, media string }{{".json", client.PlainJSON}, {".csv", client.CSV}, {".pdf", client.PDF}} {
			err := e.write("statements/"+filepath.Base(id)+format.extension, func(w io.Writer) error {
				return e.s.WriteStatement(ctx, e.Account, id, format.media, w)
			})
			if err != nil {
				return err
			}
		}
		e.Statements++
	}
	return err
}

// writeRecords writes API objects unchanged to records/NAME.ndjson. It creates no file for an empty list.
func writeRecords[T any](e *accountExport, name string, all []T) error {
	if len(all) == 0 {
		return nil
	}
	return e.write("records/"+name+".ndjson", func(w io.Writer) error { return writeJSONLines(w, "", all) })
}

// writeJSONLines writes one JSON value per line. If name is not empty, each value is wrapped as {name: value}.
func writeJSONLines[T any](w io.Writer, name string, all []T) error {
	out := json.NewEncoder(w)
	for _, item := range all {
		var line any = item
		if name != "" {
			line = map[string]T{name: item}
		}
		if err := out.Encode(line); err != nil {
			return err
		}
	}
	return nil
}

func (e *accountExport) notApplied(format string, args ...any) {
	e.NotApplied = append(e.NotApplied, fmt.Sprintf(format, args...))
}

func (e *accountExport) report() error {
	if e.s.Format == cli.OutputJSON {
		return cli.WriteJSON(e.s.Out, e)
	}
	_, err := fmt.Fprintf(e.s.Out, "Exported %s to %s: ledger lines %d, statements %d, files %d.\n",
		cli.Visible(e.Account), e.dir, e.LedgerLines, e.Statements, len(e.Files))
	if len(e.NotApplied) > 0 {
		fmt.Fprintf(e.s.Out, "Applying %s does not restore:\n", exportConfiguration)
	}
	for _, what := range e.NotApplied[:min(len(e.NotApplied), MaxProblemsShown)] {
		fmt.Fprintf(e.s.Out, "  %s\n", cli.Visible(what))
	}
	if more := len(e.NotApplied) - MaxProblemsShown; more > 0 {
		fmt.Fprintf(e.s.Out, "  and %d more, listed in %s\n", more, exportManifest)
	}
	return err
}
