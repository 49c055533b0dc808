package bench

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"text/tabwriter"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/bursar-dev/bursar/client"
)

// GrowthReport has the figures at each length of the ledger.
type GrowthReport struct {
	Steps []GrowthStep `json:"steps"`
}

// GrowthStep has the figures at one length. Sizes are in bytes; those of a node are the largest of all nodes.
type GrowthStep struct {
	Lines        int64         `json:"lines"`
	USD          int64         `json:"usd"` // of all lines, to compare with an SQL engine's
	PerSecond    float64       `json:"per_second"`
	CPUPerLine   time.Duration `json:"cpu_per_line_ns"` // of all nodes, with sealing
	Unsealed     int64         `json:"unsealed"`        // the most lines that were not archived yet
	Memory       int64         `json:"memory"`          // the most while the ledger was filled, without the file cache
	Segments     int           `json:"segments"`
	SegmentBytes int64         `json:"segment_bytes"`

	// Once everything is sealed:
	Snapshot  int64         `json:"snapshot"`
	Disk      int64         `json:"disk"`       // of a node
	CacheDisk int64         `json:"cache_disk"` // the part of that with segments
	Join      time.Duration `json:"join_ns"`
	Statement time.Duration `json:"statement_ns"`    // on the new node, which has no segment yet
	Centers   time.Duration `json:"cost_centers_ns"` // on it, after that
}

func (g *Growth) measure(ctx context.Context, step *GrowthStep) (err error) {
	g.Say("waiting for the event IDs to leave the state")
	for shrinks := true; shrinks && err == nil; {
		select {
		case <-time.After(2 * g.Window):
		case <-ctx.Done():
		}
		last := step.Snapshot
		step.Snapshot, err = g.snapshotBytes(ctx)
		shrinks = last == 0 || step.Snapshot < last
	}
	if err != nil {
		return err
	}
	for _, n := range g.Cluster.Nodes {
		step.Disk, step.CacheDisk = max(step.Disk, treeBytes(n.Dir)), max(step.CacheDisk, treeBytes(filepath.Join(n.Dir, "data", "state", "segments")))
	}
	if r, err := g.send(ctx, g.first); err != nil || r.Duplicates != len(g.first) {
		return fmt.Errorf("the first events, sent again, are not all duplicates: %+v, %v", r, err)
	}
	g.Say("a new node joins")
	began := time.Now()
	node, name, url, err := g.Cluster.Join(ctx)
	if err != nil {
		return err
	}
	step.Join = time.Since(began)
	err = g.report(ctx, url, step)
	return errors.Join(err, node.Close(), patiently(ctx, func() error { return g.Admin.RemoveNode(ctx, name) }))
}

// report times two reports at a control plane, and compares them with what was sent.
func (g *Growth) report(ctx context.Context, url string, step *GrowthStep) error {
	admin, err := client.NewAdmin([]string{url}, g.Cluster.Token)
	if err != nil {
		return err
	}
	defer admin.Close()
	began := time.Now()
	var text bytes.Buffer
	var statement client.Statement
	err = admin.WritePreview(ctx, growthAccount, client.StatementPreview{From: g.first[0].At.Add(-time.Hour), To: began.Add(time.Hour)}, "application/json", &text)
	if err = cmp.Or(err, json.Unmarshal(text.Bytes(), &statement)); err != nil {
		return fmt.Errorf("the statement: %w", err)
	}
	step.Statement, began = time.Since(began), time.Now()
	centers, err := client.Collect(admin.Usage(ctx, growthAccount, client.UsageFilter{Bucket: "month", GroupBy: []string{"metadata:" + growthCenter}}))
	if err != nil {
		return fmt.Errorf("usage by cost center: %w", err)
	}
	step.Centers = time.Since(began)
	stated, events, tokens := map[string]int64{}, int64(0), int64(0)
	for _, t := range statement.Totals {
		stated[t.Capability] = t.Total
	}
	for _, c := range centers {
		events, tokens, step.USD = events+c.Events, tokens+c.Usage["input_tokens"], step.USD+c.Usage["usd"]
	}
	if events != g.sent || tokens != g.tokens || stated["requests"] != g.sent || stated["input_tokens"] != g.tokens || stated["usd"] != step.USD {
		return fmt.Errorf("%d events with %d input tokens were sent; cost centers have %d with %d and usd %d, the statement %v", g.sent, g.tokens, events, tokens, step.USD, stated)
	}
	return nil
}

// snapshotBytes returns the size of the replicated state, as it is sent to a new node.
func (g *Growth) snapshotBytes(ctx context.Context) (int64, error) {
	r, w := io.Pipe()
	defer r.Close()
	go func() {
		_, err := g.Admin.BackupState(ctx, w)
		w.CloseWithError(err)
	}()
	plain, err := zstd.NewReader(r)
	if err != nil {
		return 0, err
	}
	defer plain.Close()
	return io.Copy(io.Discard, plain)
}

func treeBytes(dir string) (size int64) {
	_ = filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			if info, err := entry.Info(); err == nil { // a file may be deleted meanwhile
				size += info.Size()
			}
		}
		return nil
	})
	return size
}

// WriteText writes a column for each length, and the ratio of the last to the first.
func (r *GrowthReport) WriteText(w io.Writer) error {
	const mb = 1e6
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, row := range []struct {
		title, format string
		value         func(s *GrowthStep) float64
	}{
		{"lines", "%.0f", func(s *GrowthStep) float64 { return float64(s.Lines) }},
		{"segments", "%.0f", func(s *GrowthStep) float64 { return float64(s.Segments) }},
		{"events a second", "%.0f", func(s *GrowthStep) float64 { return s.PerSecond }},
		{"CPU of all nodes for an event", "%.0f µs", func(s *GrowthStep) float64 { return s.CPUPerLine.Seconds() * 1e6 }},
		{"unsealed lines, at most", "%.0f", func(s *GrowthStep) float64 { return float64(s.Unsealed) }},
		{"a node's memory, at most", "%.0f MB", func(s *GrowthStep) float64 { return float64(s.Memory) / mb }},
		{"snapshot", "%.2f MB", func(s *GrowthStep) float64 { return float64(s.Snapshot) / mb }},
		{"until a new node decides", "%.1f s", func(s *GrowthStep) float64 { return s.Join.Seconds() }},
		{"a sealed line", "%.0f bytes", func(s *GrowthStep) float64 { return float64(s.SegmentBytes) / float64(s.Lines) }},
		{"a node's disk", "%.0f MB", func(s *GrowthStep) float64 { return float64(s.Disk) / mb }},
		{"  segments in its cache", "%.0f MB", func(s *GrowthStep) float64 { return float64(s.CacheDisk) / mb }},
		{"a statement, on the new node", "%.2f s", func(s *GrowthStep) float64 { return s.Statement.Seconds() }},
		{"usage by cost center, then", "%.2f s", func(s *GrowthStep) float64 { return s.Centers.Seconds() }},
	} {
		fmt.Fprint(table, row.title)
		for i := range r.Steps {
			fmt.Fprintf(table, "\t"+row.format, row.value(&r.Steps[i]))
		}
		fmt.Fprintf(table, "\t× %.2f\n", row.value(&r.Steps[len(r.Steps)-1])/row.value(&r.Steps[0]))
	}
	last := &r.Steps[len(r.Steps)-1]
	fmt.Fprintf(table, "\nThe statement and the cost centers equal the load: %d events, %d nano-dollars.\n", last.Lines, last.USD)
	return table.Flush()
}
