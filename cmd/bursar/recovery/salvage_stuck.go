package recovery

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/cluster"
	"github.com/bursar-dev/bursar/cmd/bursar/node"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/pause"
)

// Salvage applies the log, so it meets the entry that has stopped the nodes.

// watched runs salvage, which applies entries to m. It names an entry that is stuck or panics, and the way around it.
func (c *SalvageCmd) watched(ctx context.Context, m *fsm.Machine, logEnd uint64, log *slog.Logger, salvage func() error) error {
	done := make(chan error, 1)
	go func() {
		defer func() {
			switch p := recover().(type) {
			case nil:
			case *fsm.EntryPanic:
				done <- fmt.Errorf("%w; %s", p, c.wayAround(p.Entry, logEnd))
			default:
				panic(p)
			}
		}()
		done <- salvage()
	}()
	var timer node.EntryTimer
	var named uint64
	for {
		select {
		case err := <-done:
			return err
		case <-ctx.Done():
			return ctx.Err()
		case <-pause.Tick(time.Second):
		}
		if e, took := timer.Look(m); took >= node.StuckAfter && e.Index != named {
			named = e.Index
			info := m.Describe(e)
			log.Warn(fmt.Sprintf("log entry %d (%s) is stuck; %s", info.Index, info.Kind, c.wayAround(info, logEnd)))
		}
	}
}

func (c *SalvageCmd) wayAround(e fsm.EntryInfo, logEnd uint64) string {
	if c.Before != nil {
		logEnd = *c.Before - 1
	}
	switch {
	case e.Index <= logEnd:
		return fmt.Sprintf("to leave it out, run this again with --before %d", e.Index)
	case e.Event != "": // beyond the log, an entry has at most one event
		return "to leave it out, run this again with --drop-event " + input.ShellWord(e.Event)
	}
	return "this is a bug in Bursar that today's date triggers, so skipping the entry is not possible. Upgrade to a release that fixes the bug"
}

// listDropped prints what the backup leaves out on request.
func listDropped(w io.Writer, out *cluster.Salvaged, events []string) {
	if len(out.Dropped) > 0 {
		fmt.Fprintln(w, "The changes below are not in the backup. After the restore, redo the ones that you still need, starting with any that revoked access. You can skip changes that the nodes made automatically.")
	}
	for _, e := range out.Dropped {
		fmt.Fprintln(w, " ", e)
	}
	if out.Unreadable > 0 {
		fmt.Fprintf(w, "Some Raft log entries after index %d cannot be read, and are lost (%d in all). After the restore, resend recent usage events, and redo any recent changes that are missing.\n", out.Log, out.Unreadable)
	}
	for _, event := range events {
		if slices.Contains(out.DroppedEvents, event) {
			fmt.Fprintf(w, "The event %q is dropped.\n", event)
		} else {
			fmt.Fprintf(w, "--drop-event %q had no effect: no event with that account and ID is waiting to be written to the ledger.\n", event)
		}
	}
}
