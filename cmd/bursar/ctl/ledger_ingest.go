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
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/message"
)

const (
	maxEventLine   = 1 << 20          // bytes of one line of --file
	ingestCloseMax = 10 * time.Minute // how long a file's last events may take
)

// ingestCmd records one event from its flags, or many from a file.
type ingestCmd struct {
	callFlags
	File        string            `short:"f" help:"NDJSON file of events, such as the output of 'bursar ledger list -o ndjson'. Give - to read standard input. Each event needs an id, which prevents duplicates. Amounts are in the metric's smallest unit (nano-dollars for usd)." placeholder:"FILE"`
	ID          string            `name:"id" help:"ID of the event. Default: a generated one."`
	At          cli.Moment        `help:"When the usage happened. Default: now." placeholder:"TIME"`
	Reservation string            `help:"ID of the reservation that was made for this call. The event's actual usage replaces the reserved amount." placeholder:"ID"`
	Metadata    map[string]string `help:"Custom key-value pairs to store with the event." placeholder:"KEY=VALUE"`
	Part        []string          `sep:"none" help:"Usage of an additional model in the same call, such as claude-opus-4-8:input_tokens=900,output_tokens=40. These amounts are counted on top of --usage. Repeat the flag for each model." placeholder:"MODEL:METRIC=AMOUNT,…"`
	cli.DataFlags
}

func (c *ingestCmd) Run(ctx context.Context, k *kong.Context) error {
	if c.File != "" && (c.Account != "" || len(c.Usage)+len(c.Part) > 0 || c.ID != "") {
		return cli.UsageError{Err: message.New("With --file, all event details come from the file. On the command line, leave out the account, --usage, --part and --id.")}
	}
	return c.With(k, func(s *cli.Conn, cl *client.Client) error {
		if c.File != "" {
			return c.file(ctx, s, cl, k.Stderr)
		}
		return c.one(ctx, s, cl)
	})
}

func (c *ingestCmd) one(ctx context.Context, s *cli.Conn, cl *client.Client) error {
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
func (c *ingestCmd) parts(ctx context.Context, s *cli.Conn) (parts []client.Part, err error) {
	for _, text := range c.Part {
		head, _, _ := strings.Cut(text, "=")
		colon := strings.LastIndexByte(head, ':')
		amounts := callFlags{Usage: map[string]string{}, Raw: c.Raw}
		for pair := range strings.SplitSeq(text[colon+1:], ",") {
			id, amount, ok := strings.Cut(pair, "=")
			if _, twice := amounts.Usage[id]; colon < 1 || !ok || twice {
				return nil, cli.UsageError{Err: message.New("--part %q must have the form MODEL:METRIC=AMOUNT,…, with each metric once.", text)}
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

func (c *ingestCmd) report(s *cli.Conn, sum ingestSummary) error {
	if sum.Rejected == nil {
		sum.Rejected = []client.Rejection{}
	}
	if err := sum.write(s.Out, s.Format); err != nil {
		return err
	}
	if n := len(sum.Rejected); n > 0 {
		return message.New("Some events were rejected (%d).", n)
	}
	return nil
}

// file records the events in a file, or the calls in a ledger's export. The first line says which it is.
func (c *ingestCmd) file(ctx context.Context, s *cli.Conn, cl *client.Client, progress io.Writer) error {
	in, err := cli.OpenInput(c.File)
	if err != nil {
		return err
	}
	defer in.Close()
	lines := bufio.NewReaderSize(in, maxEventLine)
	sender := &eventSender{client: cl, progress: progress}
	if isLedgerLine(peekLine(lines)) {
		err = resendLedger(ctx, s, sender, lines)
	} else {
		rec := sender.open(sender.reject)
		err = errors.Join(recordLines(ctx, rec, lines), sender.close(ctx, rec))
	}
	return errors.Join(c.report(s, sender.sum), err)
}

// peekLine returns the first line that is not blank. It waits for no further one, since a pipe may bring them slowly.
func peekLine(in *bufio.Reader) []byte {
	for {
		_, err := in.Peek(in.Buffered() + 1)
		head, _ := in.Peek(in.Buffered()) // cannot fail
		line, _, isWhole := bytes.Cut(bytes.TrimLeft(head, " \t\r\n"), []byte("\n"))
		if isWhole || err != nil { // the next read meets the error again
			return line
		}
	}
}

// eventSender sums up what becomes of a file's events. It reports failures to progress, and goes on trying.
type eventSender struct {
	client   *client.Client
	progress io.Writer

	mu         sync.Mutex // also for progress
	sum        ingestSummary
	hasRetried bool
}

func (s *eventSender) open(onRejected func(client.Event, client.Rejection)) *client.Recorder {
	return s.client.NewRecorder(client.RecorderOptions{TimeOfReceipt: true, OnRejected: onRejected, OnFailure: func(err error, _ int) {
		s.mu.Lock()
		defer s.mu.Unlock()
		if !s.hasRetried {
			fmt.Fprintf(s.progress, "retrying: %v\n", err)
		}
		s.hasRetried = true
	}})
}

func (s *eventSender) reject(_ client.Event, r client.Rejection) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sum.Rejected = append(s.sum.Rejected, r)
}

func (s *eventSender) close(ctx context.Context, rec *client.Recorder) error {
	ctx, cancel := context.WithTimeout(ctx, ingestCloseMax)
	defer cancel()
	err := rec.Close(ctx)
	stats := rec.Stats()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sum.Accepted += stats.Accepted
	s.sum.Duplicates += stats.Duplicates
	return err
}

// recordLines passes each line to rec. It refuses an event without an id, because the file could
// not be sent again without counting that event twice.
func recordLines(ctx context.Context, rec *client.Recorder, in io.Reader) error {
	return eachJSONLine(in, func(e *client.Event) error {
		if e.ID == "" {
			return message.New("Each event needs an id.")
		}
		return rec.Record(ctx, *e)
	})
}

// eachJSONLine decodes the lines that are not blank. An error names its line.
func eachJSONLine[T any](in io.Reader, visit func(*T) error) error {
	lines := bufio.NewScanner(in)
	lines.Buffer(nil, maxEventLine)
	n := 0
	for lines.Scan() {
		n++
		line := bytes.TrimSpace(lines.Bytes())
		if len(line) == 0 {
			continue
		}
		var value T
		if err := input.JSON(line, &value); err != nil {
			return fmt.Errorf("line %d: %w", n, err)
		}
		if err := visit(&value); err != nil {
			return fmt.Errorf("line %d: %w", n, err)
		}
	}
	if err := lines.Err(); err != nil {
		return fmt.Errorf("line %d: %w", n+1, err)
	}
	return nil
}
