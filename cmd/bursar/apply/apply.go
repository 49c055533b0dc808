package apply

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/alecthomas/kong"
	"go.yaml.in/yaml/v3"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/message"
)

const (
	MaxConfiguration = 10 << 20 // MaxConfiguration is the largest size of a YAML or JSON file, in bytes.
	MaxBulk          = 1_000    // MaxBulk is the most items that the API accepts in one bulk write.
)

// Command is "bursar apply", which creates or changes the objects that a configuration file lists. Applying the same
// file again changes nothing. Objects that the file does not list are left alone, unless --prune is given.
type Command struct {
	File     string    `short:"f" required:"" help:"Configuration file to apply, in YAML or JSON. For a very large configuration, use NDJSON (.ndjson or .jsonl), which has no size limit. Use - to read standard input." placeholder:"FILE"`
	Lines    bool      `help:"Read the file as NDJSON, whatever its name."`
	DryRun   bool      `help:"Print what would be created or changed, and write nothing."`
	Prune    pruneFlag `env:"-" help:"Also remove the budgets, shared keys, default budgets and policy bindings that are not in the file. Items are removed only from the entities that the file lists, and only for the sections that it has. To remove other kinds of items too, name them, as in --prune=channels."`
	Yes      bool      `short:"y" env:"-" help:"Do not ask for confirmation."`
	ExitCode bool      `env:"-" help:"With --dry-run: exit with code 4 if there is anything to create, change or prune."`
	FromLine int       `help:"Resume an NDJSON file at this line. An interrupted run prints the line number to use." default:"1" placeholder:"N"`
	cli.AdminFlags
}

// Help returns the text that "bursar apply --help" prints below the summary.
func (*Command) Help() string {
	return `Creates or updates what the file lists, and reports what exists but is not in the file. An entry has the fields of the API,
and amounts are decimals:

  entity_types:
    - {id: team, parents: [account]}
  accounts:
    - id: acme
      name: Acme
      entities:
        - {id: team-a, type: team}
      budgets:
        - {entity: team-a, metric: usd, limit: 250.00, cadence: month}
      defaults:
        - {id: everybody, subject: member, budgets: [usd=20/day]}
      policies:
        - {id: careful, models: {allow: [gpt-*]}, rates: [requests=60/minute], bind: [team-a]}
      keys:
        - {name: ci, entity: team-a, budgets: [{metric: usd, limit: 5.00, cadence: day, enforcement: soft}]}

The whole file is checked before anything is written: amounts, periods, ids, references and variables.
The manual's page "Configuration as code" has a whole file, and lists its keys.

An NDJSON file has one JSON object per line and may be of any size. Parents come before their children or at most a few
hundred lines after; entities and budgets belong to the account named last. Applying it again changes nothing:

  {"entity_type": {"id": "team"}}
  {"account": {"id": "acme", "name": "Acme"}}
  {"entity": {"id": "team-a", "type": "team"}}
  {"assignment": {"entity": "team-a", "capability": "usd", "limit": 250.00, "cadence": "month"}}
`
}

// Validate rejects flags that do not work together. The command-line parser calls Validate before Run.
func (c *Command) Validate() error {
	switch c.Lines = c.Lines || IsLines(c.File); {
	case c.FromLine < 1:
		return message.New("--from-line must be at least 1, not %d.", c.FromLine)
	case c.ExitCode && !c.DryRun:
		return message.New("--exit-code works only with --dry-run.")
	case c.Prune.on && c.Lines:
		return message.New("--prune does not work with an NDJSON file. Use a YAML or JSON file.")
	case c.FromLine > 1 && !c.Lines:
		return message.New("--from-line works only with an NDJSON file. If your file is NDJSON, add --lines, or rename the file to end in .ndjson or .jsonl.")
	}
	return nil
}

// Run reads and checks the configuration file, and then applies the file or prints a dry run.
func (c *Command) Run(ctx context.Context, k *kong.Context) error {
	if c.Lines {
		return c.runLines(ctx, k)
	}
	doc, err := ReadConfiguration(c.File)
	if err != nil {
		return cli.InFile("--file "+c.File, err)
	}
	return c.With(k, func(s *cli.Conn) error {
		s.KeepLists()
		s.Changes.IsNeedless = isNeedless
		file, err := DecodeConfiguration(ctx, s, doc)
		if err != nil {
			return err
		}
		if file.isPart() && c.Prune.on {
			return cli.UsageError{Err: message.New("This file is one part of an export, so --prune would remove what the other parts list. Leave out --prune.")}
		}
		if err := file.check(ctx, s); err != nil {
			return err
		}
		if c.Prune.on && !c.DryRun {
			return c.prune(ctx, k, s, file, doc)
		}
		if file.mayHandOver() && !c.DryRun {
			c.rehearse(ctx, s, doc, nil)
		}
		return c.applyOrCompare(ctx, s, file,
			func(s *cli.Conn, done *applied) error { return file.apply(ctx, s, done) })
	})
}

func (c *Command) runLines(ctx context.Context, k *kong.Context) error {
	in, err := cli.OpenInput(c.File)
	if err != nil {
		return err
	}
	defer in.Close()
	return c.With(k, func(s *cli.Conn) error {
		s.KeepLists()
		s.Changes.IsNeedless = isNeedless
		// Only a regular file is checked in advance, because a pipe cannot be read twice.
		if info, err := os.Stat(c.File); err == nil && c.File != cli.ToStdio && info.Mode().IsRegular() {
			if err := checkLines(ctx, s, c.File, c.FromLine); err != nil {
				return err
			}
		}
		return c.applyOrCompare(ctx, s, new(configuration), func(s *cli.Conn, done *applied) error {
			live := cli.NewProgress(k.Stderr)
			defer live.Done()
			if err := applyLines(ctx, s, in, c.FromLine, live, done); err != nil {
				return fmt.Errorf("--file %s: %w", c.File, err)
			}
			return nil
		})
	})
}

// applyOrCompare calls write, and prints the result and the stored objects that the file does not list. In a dry run,
// write gets a connection that compares each write with the stored object and sends no write.
func (c *Command) applyOrCompare(
	ctx context.Context, s *cli.Conn, file *configuration, write func(*cli.Conn, *applied) error,
) error {
	if !c.DryRun {
		done := &applied{}
		if err := write(s, done); err != nil {
			return done.report(s, err)
		}
		others, err := c.others(ctx, s, file)
		done.Others = groupOthers(others)
		return done.report(s, err)
	}
	d, err := compareWrites(ctx, s, write)
	if err != nil {
		return err
	}
	others, err := c.others(ctx, s, file)
	if err != nil {
		return err
	}
	removals, kept := splitOthers(others)
	if c.Prune.on {
		d.removals, others = removals, kept
	}
	d.warnOfEffects(ctx)
	if err := d.report(s, groupOthers(others)); err != nil {
		return err
	}
	if c.ExitCode && len(d.changes)+len(removals) > 0 {
		fmt.Fprintf(s.Warnings, "drift: the cluster differs from the file. Items to create or change: %d. Items that --prune would remove: %d.\n", len(d.changes), len(removals))
		return exitDrift
	}
	return nil
}

// others returns the stored objects that the file does not list. A failure to list them is only a note, because a token
// may be allowed to write objects that it cannot list. With --prune or --exit-code, the failure is an error.
func (c *Command) others(ctx context.Context, s *cli.Conn, file *configuration) ([]unlisted, error) {
	if file.isPart() {
		return nil, nil
	}
	needsAll := c.Prune.on || c.ExitCode
	all, err := file.others(ctx, s, c.Prune.kinds, needsAll)
	switch {
	case err == nil:
	case needsAll:
		return nil, message.New("Bursar could not check which existing items are missing from the file: %w", err)
	default:
		fmt.Fprintln(s.Warnings, "note: could not check which existing items are missing from the file:",
			cli.Visible(err.Error()))
	}
	return all, nil
}

// ReadConfiguration parses a YAML or JSON file of at most MaxConfiguration bytes.
func ReadConfiguration(path string) (*yaml.Node, error) {
	in, err := cli.OpenBytes(path)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	text, err := input.ReadAll(in, MaxConfiguration)
	if refused, ok := errors.AsType[*input.Error](err); ok && refused.IsTooLarge {
		return nil, message.New("%w\nSplit the file, or move its entities and budgets to an NDJSON file.", err)
	}
	if err != nil {
		return nil, err
	}
	return input.Tree(text)
}

// DecodeConfiguration converts a parsed file to API types. One error lists the mistakes in all the file's values.
func DecodeConfiguration(ctx context.Context, s *cli.Conn, doc *yaml.Node) (*configuration, error) {
	file := &configuration{marks: entryMarks{}}
	return file, (&fileReader{conn: s, marks: file.marks}).readFile(ctx, doc, change.Of[configuration](), file)
}

// PutAccount creates or updates an account. If no name is given, the account must exist, and keeps its stored name.
func PutAccount(ctx context.Context, s *cli.Conn, a client.Account) error {
	if a.Timezone != "" { // Cache the time zone: a dry run never stores it, so could not read it back later.
		noteAlignment(s, a)
	}
	if a.Name == "" {
		stored, err := s.Account(ctx, a.ID)
		if err != nil || a == (client.Account{ID: a.ID, Timezone: stored.Timezone}) {
			return err
		}
		a.Name = stored.Name
	}
	_, err := s.PutAccount(ctx, a)
	return err
}
