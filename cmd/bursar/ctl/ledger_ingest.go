package ctl

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/input"
)

const (
	maxEventLine   = 1 << 20          // bytes of one line of --file
	ingestCloseMax = 10 * time.Minute // how long a file's last events may take
)

// ingestCmd records one event from its flags, or many from a file.
type ingestCmd struct {
	callFlags
	File        string            `short:"f" help:"Events to record, one JSON object a line; - reads standard input. Events need ids, so that repeating the file counts nothing twice. Amounts are in the smallest unit, as in the API: usd in nano-dollars." placeholder:"FILE"`
	ID          string            `name:"id" help:"ID of the event. Default: a generated one."`
	At          moment            `help:"When it happened; now if omitted." placeholder:"TIME"`
	Reservation string            `help:"Reservation that it settles." placeholder:"ID"`
	Metadata    map[string]string `help:"Your own metadata." placeholder:"KEY=VALUE"`
	Part        []string          `sep:"none" help:"Usage of a further model, on top of --usage, as claude-opus-4-8:input_tokens=900,output_tokens=40; repeatable." placeholder:"MODEL:CAPABILITY=AMOUNT,…"`
	dataFlags
}

func (c *ingestCmd) Run(ctx context.Context, k *kong.Context) error {
	if c.File != "" && (c.Account != "" || len(c.Usage)+len(c.Part) > 0 || c.ID != "") {
		return UsageError{errors.New("--file holds complete events: omit the account, --usage, --part and --id")}
	}
	return c.with(k, func(s *Conn, cl *client.Client) error {
		if c.File != "" {
			return c.file(ctx, s, cl, k.Stderr)
		}
		return c.one(ctx, s, cl)
	})
}

func (c *ingestCmd) one(ctx context.Context, s *Conn, cl *client.Client) error {
	usage, err := c.usage(ctx, s)
	if err != nil {
		return err
	}
	if usage == nil {
		usage = client.Usage{"requests": 1}
	}
	parts, err := c.parts(ctx, s)
	if err != nil {
		return err
	}
	resp, err := cl.Ingest(ctx, []client.Event{{
		ID: c.ID, Account: c.Account, Entities: c.Entities, Key: c.Key, Usage: usage, Model: c.Model, Member: c.Member, Subjects: client.Subjects(c.Subject),
		At: c.At.Time, Reservation: c.Reservation, Metadata: c.Metadata, Parts: parts,
	}})
	if err != nil {
		return err
	}
	return c.report(s, ingestSummary{Accepted: uint64(resp.Accepted), Duplicates: uint64(resp.Duplicates), Rejected: resp.Rejected})
}

// parts reads --part. A model's name may have colons; a capability's has none.
func (c *ingestCmd) parts(ctx context.Context, s *Conn) (parts []client.Part, err error) {
	for _, text := range c.Part {
		head, _, _ := strings.Cut(text, "=")
		colon := strings.LastIndexByte(head, ':')
		amounts := callFlags{Usage: map[string]string{}, Raw: c.Raw}
		for pair := range strings.SplitSeq(text[colon+1:], ",") {
			id, amount, ok := strings.Cut(pair, "=")
			if _, twice := amounts.Usage[id]; colon < 1 || !ok || twice {
				return nil, UsageError{fmt.Errorf("--part %q: write MODEL:CAPABILITY=AMOUNT,…, with each capability once", text)}
			}
			amounts.Usage[id] = amount
		}
		usage, err := amounts.usage(ctx, s)
		if err != nil {
			return nil, fmt.Errorf("--part %s: %w", text[:colon], err)
		}
		parts = append(parts, client.Part{Model: text[:colon], Usage: usage})
	}
	return parts, nil
}

func (c *ingestCmd) report(s *Conn, sum ingestSummary) error {
	if sum.Rejected == nil {
		sum.Rejected = []client.Rejection{}
	}
	if err := sum.write(s.Out, s.Format); err != nil {
		return err
	}
	if n := len(sum.Rejected); n > 0 {
		return fmt.Errorf("rejected events: %d", n)
	}
	return nil
}

// file records the events in a file through a Recorder. It reports failures to progress, and goes
// on trying.
func (c *ingestCmd) file(ctx context.Context, s *Conn, cl *client.Client, progress io.Writer) error {
	in, err := OpenInput(c.File)
	if err != nil {
		return err
	}
	defer in.Close()
	var mu sync.Mutex
	var sum ingestSummary
	var told sync.Once
	rec := cl.NewRecorder(client.RecorderOptions{
		OnRejected: func(_ client.Event, r client.Rejection) {
			mu.Lock()
			defer mu.Unlock()
			sum.Rejected = append(sum.Rejected, r)
		},
		OnFailure: func(err error, _ int) {
			told.Do(func() { fmt.Fprintf(progress, "retrying: %v\n", err) })
		},
	})
	readErr := recordLines(ctx, rec, in)
	closing, cancel := context.WithTimeout(ctx, ingestCloseMax)
	defer cancel()
	closeErr := rec.Close(closing)
	stats := rec.Stats()
	sum.Accepted, sum.Duplicates = stats.Accepted, stats.Duplicates
	return errors.Join(c.report(s, sum), readErr, closeErr)
}

// recordLines passes each line to rec. It refuses an event without an id, because the file could
// not be sent again without counting that event twice.
func recordLines(ctx context.Context, rec *client.Recorder, in io.Reader) error {
	lines := bufio.NewScanner(in)
	lines.Buffer(nil, maxEventLine)
	n := 0
	for lines.Scan() {
		n++
		line := bytes.TrimSpace(lines.Bytes())
		if len(line) == 0 {
			continue
		}
		var e client.Event
		if err := input.JSON(line, &e); err != nil {
			return fmt.Errorf("line %d: %w", n, err)
		}
		if e.ID == "" {
			return fmt.Errorf("line %d: the event has no id", n)
		}
		if err := rec.Record(ctx, e); err != nil {
			return fmt.Errorf("line %d: %w", n, err)
		}
	}
	if err := lines.Err(); err != nil {
		return fmt.Errorf("line %d: %w", n+1, err)
	}
	return nil
}
