package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/cluster"
	"github.com/bursar-dev/bursar/cmd/bursar/archive"
	"github.com/bursar-dev/bursar/cmd/bursar/ctl"
	"github.com/bursar-dev/bursar/cmd/bursar/node"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/modules"
)

// restoreCmd is `bursar restore`.
type restoreCmd struct {
	File    string `arg:"" help:"A backup: a file, or s3://bucket/prefix/name. A directory or s3://bucket/prefix means its newest backup. - reads standard input." placeholder:"FILE"`
	NodeID  string `help:"Name of the new cluster's first node." placeholder:"ID"`
	DataDir string `help:"Its data directory, which must be empty or not exist." placeholder:"DIR" type:"path"`
	InDoubt string `help:"What to do with the old nodes' leases: wait until 61 minutes after the backup, then free them; free them at once; or charge them as used. The last two also end their reservations in the log, which otherwise end at their own time." enum:"wait,free,charge" default:"wait"`
	Check   bool   `env:"-" help:"Only verify the backup."`

	BackupKeyFile string `help:"Private key of an encrypted backup, from 'bursar backups keygen'." placeholder:"FILE" type:"path"`
	archive.S3Options
}

// Help implements kong's HelpProvider.
func (*restoreCmd) Help() string {
	return `Creates a new cluster from a backup. It has a new ID, and refuses the old cluster's nodes.

 1. Stop what is left of the old cluster: otherwise both would spend the same budgets.
 2. bursar restore --node-id node-1 --data-dir DIR FILE
 3. Start node-1 with that directory and its usual command line, but with a new --archive location.
 4. Start the other nodes with empty data directories: they join it.

The backup's tokens stay valid. Events are deduplicated by ID, so you can safely resend
everything that was sent since the backup.`
}

// Validate implements kong's hook.
func (c *restoreCmd) Validate() error {
	if c.Check {
		return nil
	}
	var errs []error
	if !validNodeID(c.NodeID) {
		errs = append(errs, fmt.Errorf("--node-id %q: %s", c.NodeID, nodeIDRule))
	}
	if c.DataDir == "" {
		errs = append(errs, errors.New("--data-dir is missing: name a directory for the node, empty or new"))
	}
	return errors.Join(errs...)
}

// fates are the values of --in-doubt.
var fates = map[string]fsm.InDoubt{"wait": fsm.DoubtWaits, "free": fsm.DoubtFreed, "charge": fsm.DoubtCharged}

// Run restores.
func (c *restoreCmd) Run(ctx context.Context, k *kong.Context, root *cli) error {
	name, open, err := c.source(ctx)
	if err != nil {
		return err
	}
	shown := ctl.NewProgress(k.Stderr)
	defer shown.Done()
	read := func(what string, use func(io.Reader) error) error {
		in, err := open()
		if err != nil {
			return err
		}
		defer in.Close()
		return use(io.TeeReader(in, &ctl.Transferred{Shown: shown, What: what}))
	}
	if c.Check || c.File != ctl.ToStdio {
		var info fsm.BackupInfo
		err := read("checking", func(in io.Reader) (err error) {
			if info, err = fsm.CheckBackup(in); err != nil {
				return fmt.Errorf("%s is not a complete backup: %w", name, err)
			}
			return nil
		})
		if err != nil {
			return err
		}
		if c.Check {
			shown.Done()
			_, err := fmt.Fprintf(k.Stdout, "%s: a complete backup as of index %d, %s\n", name, info.Index, ctl.SizeText(info.Bytes))
			return err
		}
	}
	return read("restoring", func(in io.Reader) error {
		made, err := c.restore(in, node.NewLogger(k.Stderr, node.LogLevel(root.LogLevel, slog.LevelWarn)))
		if err != nil {
			return err
		}
		if shown.Done(); name != c.File {
			fmt.Fprintf(k.Stdout, "Restored %s.\n", name)
		}
		return c.report(k.Stdout, made)
	})
}

// source returns which backup is meant, and what opens it. Only standard input cannot be opened twice.
func (c *restoreCmd) source(ctx context.Context) (name string, open func() (io.ReadCloser, error), err error) {
	if c.File == ctl.ToStdio {
		return c.File, func() (io.ReadCloser, error) {
			in, err := archive.Decrypt(os.Stdin, c.BackupKeyFile)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", c.File, err)
			}
			return io.NopCloser(in), nil
		}, nil
	}
	store, file, err := archive.Find(ctx, c.File, c.S3Options)
	if err != nil {
		return "", nil, err
	}
	return store.Location(file), func() (io.ReadCloser, error) { return archive.Read(ctx, store, file, c.BackupKeyFile) }, nil
}

// restore fills the data directory, or leaves it as empty as it was.
func (c *restoreCmd) restore(in io.Reader, log *slog.Logger) (_ *cluster.Restored, err error) {
	lock, err := node.LockDataDir(c.DataDir)
	if err != nil {
		return nil, err
	}
	defer lock.Close()
	if err := c.mustBeEmpty(); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, c.empty())
		}
	}()
	m, err := fsm.Open(filepath.Join(c.DataDir, node.StateDir), fsm.Options{Logger: log, Modules: modules.All()})
	if err != nil {
		return nil, err
	}
	made, err := cluster.Restore(cluster.Config{Name: c.NodeID, DataDir: c.DataDir, Logger: log}, m, in, fates[c.InDoubt])
	if err = errors.Join(err, m.Close()); err != nil {
		return nil, err
	}
	return made, nil
}

func (c *restoreCmd) mustBeEmpty() error {
	names, err := c.names()
	if err == nil && len(names) > 0 {
		err = fmt.Errorf("--data-dir %s holds %s: a backup is restored into an empty directory", c.DataDir, names[0])
	}
	return err
}

// empty removes what a failed restore has made.
func (c *restoreCmd) empty() error {
	names, err := c.names()
	for _, name := range names {
		err = errors.Join(err, os.RemoveAll(filepath.Join(c.DataDir, name)))
	}
	return err
}

// names lists the directory without its lock.
func (c *restoreCmd) names() ([]string, error) {
	entries, err := os.ReadDir(c.DataDir)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == node.LockFile }), nil
}

func (c *restoreCmd) report(w io.Writer, made *cluster.Restored) error {
	_, err := fmt.Fprintf(w, "%s is %s of the new cluster %s, with what %s had at index %d.\nStart it, then start the other nodes with empty data directories.\n",
		c.DataDir, c.NodeID, made.Cluster, made.From, made.Index)
	if err == nil && !made.DoubtUntil.IsZero() {
		_, err = fmt.Fprintf(w, "The old nodes' leases are in doubt until %s; to decide earlier: bursar cluster forfeit NODE --free or --charge.\n",
			made.DoubtUntil.UTC().Format(time.RFC3339))
	}
	return err
}
