package apply

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
)

// WriteLedger writes an account's ledger as CSV or NDJSON, exactly as the node sends it. It returns the line count.
func WriteLedger(
	ctx context.Context, s *cli.Conn, account string, filter client.LedgerFilter, format string, w io.Writer, progress *cli.Progress,
) (n int64, lastSeq uint64, err error) {
	types := map[string]string{cli.OutputCSV: client.CSV, cli.OutputNDJSON: client.NDJSON}
	out := bufio.NewWriter(w)
	counted := &countedRecords{progress: cli.Transferred{Shown: progress, What: "exporting"}, csv: format == cli.OutputCSV}
	err = s.ExportLedger(ctx, account, filter, types[format], io.MultiWriter(out, counted))
	return counted.records(), counted.lastSeq, errors.Join(err, out.Flush())
}

// countedRecords is a writer that counts CSV or NDJSON records by counting the newlines outside quotes.
type countedRecords struct {
	progress cli.Transferred
	csv      bool // csv is true for CSV, which has a header line and may have newlines in quoted fields.
	quoted   bool
	ends     int64
	head     []byte // head is the start of the present record, which has its seq.
	lastSeq  uint64
}

// maxHeadBytes is enough for {"seq": and the largest number.
const maxHeadBytes = 32

// endRecord notes the seq with which a record begins. The header of a CSV file has none.
func (c *countedRecords) endRecord() {
	number, _, _ := strings.Cut(strings.TrimPrefix(string(c.head), `{"seq":`), ",")
	if seq, err := strconv.ParseUint(number, 10, 64); err == nil {
		c.lastSeq = seq
	}
	c.head = c.head[:0]
	c.ends++
}

// Write implements io.Writer.
func (c *countedRecords) Write(b []byte) (int, error) {
	for _, x := range b {
		switch {
		case x == '"' && c.csv:
			c.quoted = !c.quoted
		case x == '\n' && !c.quoted:
			c.endRecord()
		case len(c.head) < maxHeadBytes:
			c.head = append(c.head, x)
		}
	}
	return c.progress.Write(b)
}

func (c *countedRecords) records() int64 {
	if c.csv {
		return max(0, c.ends-1)
	}
	return c.ends
}

// WriteOffNotes returns one line of warning for each range of ledger lines that was lost and written off.
func WriteOffNotes(all []client.WriteOff) string {
	var notes strings.Builder
	for _, w := range all {
		fmt.Fprintf(&notes, "Some usage from %[3]s to %[4]s is not included, because its records were lost and written off (ledger lines %[1]d to %[2]d).\n",
			w.FromSeq, w.ThroughSeq, w.FirstAt.UTC().Format(time.RFC3339), w.LastAt.UTC().Format(time.RFC3339))
	}
	return notes.String()
}

// NoteWriteOffs prints a warning for each range of lost ledger lines that overlaps the filter's time range.
func NoteWriteOffs(ctx context.Context, s *cli.Conn, w io.Writer, account string, f client.LedgerFilter) {
	// The error is ignored, because a user limited to part of the account is not allowed to list write-offs.
	all, _ := s.WriteOffs(ctx, account)
	for i, x := range all {
		if x.ThroughSeq > f.After && !x.LastAt.Before(f.From) && (f.To.IsZero() || x.FirstAt.Before(f.To)) {
			fmt.Fprint(w, WriteOffNotes(all[i:i+1]))
		}
	}
}
