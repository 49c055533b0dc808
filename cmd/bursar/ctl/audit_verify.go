package ctl

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/durable"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/message"
)

type auditExportCmd struct {
	File    string     `arg:"" help:"File to write; - is standard output." placeholder:"FILE"`
	Account string     `help:"Only the trail of this account."`
	Format  string     `help:"File format: ndjson or ocsf. Use ndjson to check the file with bursar audit verify --trail. Use ocsf to import it into a SIEM." enum:"ndjson,ocsf" default:"ndjson"`
	From    cli.Moment `help:"Export only the entries at or after this time. If this leaves out the start of the audit trail, bursar audit verify cannot check the export." placeholder:"TIME"`
	Force   bool       `help:"Overwrite the file if it exists." env:"-"`
	cli.AdminFlags
}

func (c *auditExportCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		format := map[string]string{"ndjson": client.NDJSON, "ocsf": client.OCSF}[c.Format]
		filter := client.AuditFilter{From: c.From.Time, OldestFirst: true}
		if c.File == cli.ToStdio {
			return s.ExportAudit(ctx, c.Account, filter, format, s.Out)
		}
		if err := cli.NotThere(c.File, c.Force); err != nil {
			return err
		}
		return durable.WriteWhole(c.File, func(f *os.File) error { return s.ExportAudit(ctx, c.Account, filter, format, f) })
	})
}

type auditCheckpointCmd struct{ accountArg }

func (c *auditCheckpointCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		text, err := s.AuditCheckpoint(ctx, c.Account)
		if err == nil {
			_, err = s.Out.Write(text)
		}
		return err
	})
}

type auditKeyCmd struct{ cli.AdminFlags }

func (c *auditKeyCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		key, err := s.AuditKey(ctx)
		if err == nil {
			_, err = fmt.Fprintln(s.Out, key)
		}
		return err
	})
}

type auditVerifyCmd struct {
	Account    string `help:"Only the trail of this account."`
	Checkpoint string `help:"Also compare the account's audit trail with this checkpoint file from bursar audit checkpoint." placeholder:"FILE" type:"existingfile" env:"-"`
	Trail      string `help:"Verify this exported audit trail (from bursar audit export --account) instead of the trail on the cluster." placeholder:"FILE" type:"existingfile" env:"-"`
	Key        string `help:"Public key to verify the checkpoint with. Give the output of bursar audit key, or a file that contains that output. Default: the key is fetched from the cluster." placeholder:"KEY" env:"-"`
	cli.AdminFlags
}

// Help implements kong's HelpProvider.
func (*auditVerifyCmd) Help() string {
	return `By default, a node checks the hashes of its own audit trail. With --checkpoint or --trail, the hashes are checked on
this machine instead.

To verify an exported audit trail without connecting to the cluster:
  bursar audit verify --checkpoint FILE --trail FILE --key KEY`
}

func (c *auditVerifyCmd) Run(ctx context.Context, k *kong.Context) error {
	switch {
	case c.Checkpoint == "" && c.Trail == "":
		return c.With(k, func(s *cli.Conn) error { return c.onNode(ctx, s) })
	case c.Trail != "" && (c.Checkpoint == "" || c.Key != ""): // nothing to ask for
		return c.here(k.Stdout, c.Key, fileTrail(c.Trail))
	}
	return c.With(k, func(s *cli.Conn) error {
		key := c.Key
		if key == "" {
			var err error
			if key, err = s.AuditKey(ctx); err != nil {
				return message.New("The public key could not be fetched from the cluster: %w\nIf you saved the key earlier, pass it with --key.", err)
			}
			fmt.Fprintf(k.Stderr, "The public key came from the node, where an attacker could have replaced it. For a stronger check, save the output of bursar audit key with your checkpoint, and pass it as --key next time.\n")
		}
		if c.Trail != "" {
			return c.here(s.Out, key, fileTrail(c.Trail))
		}
		return c.here(s.Out, key, func(account string) iter.Seq2[client.AuditEntry, error] {
			return s.AccountAudit(ctx, account, client.AuditFilter{OldestFirst: true})
		})
	})
}

// onNode lets the node verify.
func (c *auditVerifyCmd) onNode(ctx context.Context, s *cli.Conn) error {
	whose := "The audit trail"
	verify := s.VerifyAudit
	if c.Account != "" {
		whose += " of " + cli.Visible(c.Account)
		verify = func(ctx context.Context) (client.AuditVerification, error) {
			return s.VerifyAccountAudit(ctx, c.Account)
		}
	}
	v, err := verify(ctx)
	if err != nil {
		return err
	}
	if s.Format == cli.OutputJSON {
		if err := cli.WriteJSON(s.Out, v); err != nil {
			return err
		}
	}
	switch {
	case !v.Valid && v.BrokenAt != nil:
		return message.New("The audit trail is broken at entry %d: an entry was changed or is missing.", *v.BrokenAt)
	case !v.Valid:
		return message.New("The audit trail is broken: an entry was changed or is missing.")
	case s.Format == cli.OutputTable:
		_, err = fmt.Fprintf(s.Out, "%s is intact: %s.\n", whose, cli.Count(v.Entries, "entry"))
	}
	return err
}

// maxCheckpointBytes bounds the file of a checkpoint, and that of its key.
const maxCheckpointBytes = 1 << 20

// here verifies an account's trail in this process.
func (c *auditVerifyCmd) here(out io.Writer, key string, trail func(account string) iter.Seq2[client.AuditEntry, error]) error {
	account := c.Account
	var checkpoints []client.Checkpoint
	if c.Checkpoint != "" {
		text, err := input.ReadFile(c.Checkpoint, maxCheckpointBytes)
		if err != nil {
			return err
		}
		if file, err := input.ReadFile(key, maxCheckpointBytes); err == nil {
			key = string(file)
		}
		point, err := client.ReadCheckpoint(text, key)
		if err != nil {
			return fmt.Errorf("%s: %w", c.Checkpoint, err)
		}
		if account != "" && account != point.Account {
			return cli.UsageError{Err: message.New("The checkpoint %[1]s belongs to account %[2]s, but you are verifying account %[3]s. Use a checkpoint of %[3]s, or give --account %[2]s.", c.Checkpoint, cli.Visible(point.Account), cli.Visible(account))}
		}
		account, checkpoints = point.Account, append(checkpoints, point)
	}
	last, err := client.VerifyTrail(trail(account), checkpoints...)
	switch {
	case err != nil:
		return err
	case last.AccountSeq == nil:
		return message.New("The audit trail has no entries.")
	case account != "" && *last.Account != account:
		return cli.UsageError{Err: message.New("The file %[1]s holds the audit trail of account %[2]s, but you are verifying account %[3]s. Set --trail to an export of %[3]s.", c.Trail, cli.Visible(*last.Account), cli.Visible(account))}
	case c.Output == cli.OutputJSON:
		return cli.WriteJSON(out, client.AuditVerification{Valid: true, Entries: *last.AccountSeq})
	}
	var text strings.Builder
	fmt.Fprintf(&text, "The audit trail of %s is intact: %s.", cli.Visible(*last.Account), cli.Count(*last.AccountSeq, "entry"))
	for _, p := range checkpoints {
		fmt.Fprintf(&text, " The first %d entries match the checkpoint taken at %s.", p.Seq, p.At.Format(time.RFC3339))
	}
	_, err = fmt.Fprintln(out, text.String())
	return err
}

// fileTrail reads the entries of an export.
func fileTrail(name string) func(string) iter.Seq2[client.AuditEntry, error] {
	return func(string) iter.Seq2[client.AuditEntry, error] {
		return func(yield func(client.AuditEntry, error) bool) {
			f, err := cli.OpenInput(name)
			if err != nil {
				yield(client.AuditEntry{}, err)
				return
			}
			defer f.Close()
			for dec := json.NewDecoder(f); ; {
				var e client.AuditEntry
				err := dec.Decode(&e)
				if errors.Is(err, io.EOF) {
					return
				}
				if err != nil {
					err = fmt.Errorf("%s: after entry %d: %w", name, e.Seq, err)
				}
				if !yield(e, err) || err != nil {
					return
				}
			}
		}
	}
}
