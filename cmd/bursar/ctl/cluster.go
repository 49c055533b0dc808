package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/pause"
)

type clusterCmd struct {
	Status    clusterStatusCmd    `cmd:"" default:"1" help:"Show the cluster's nodes and their status."`
	Remove    clusterRemoveCmd    `cmd:"" help:"Remove a node from the cluster. If the node is running, it first finishes its calls and returns any unspent budget that was set aside for it."`
	Forfeit   clusterForfeitCmd   `cmd:"" help:"Resolve the budget that is still set aside for a failed node: count it as spent (--charge), or make it available again (--free). Use this command only if the node's disk is permanently lost."`
	Transfer  clusterTransferCmd  `cmd:"" help:"Transfer leadership to another node."`
	Scrub     clusterScrubCmd     `cmd:"" help:"Show which nodes have finished wiping erased personal data and purged accounts from their disks."`
	ResetTime clusterResetTimeCmd `cmd:"" help:"Reset the cluster's time to match the nodes' clocks, after a wrong clock has moved it into the future."`

	ResumePeriods clusterResumePeriodsCmd `cmd:"" help:"After you restore a backup, billing periods are kept open. Resend the usage events that are newer than the backup, then run this command so that the periods can close. Add --balances to give customers back any credits lost in the restore."`
}

type nodeRow struct {
	client.ClusterNode
	inDoubt string
}

var nodeColumns = []cli.Column[nodeRow]{
	{Title: "NODE", Cell: func(m nodeRow) string { return m.ID }},
	{Title: "ADDRESS", Cell: func(m nodeRow) string { return m.Address }},
	{Title: "STATUS", Cell: statusText},
	{Title: "LEADER", Cell: func(m nodeRow) string { return cli.YesNo(m.Leader) }},
	{Title: "VOTER", Cell: func(m nodeRow) string { return cli.YesNo(m.Voter) }},
	{Title: "BOOT", Number: true, Cell: func(m nodeRow) string { return strconv.FormatUint(m.Boot, 10) }},
	{Title: "APPLIED", Number: true, Cell: func(m nodeRow) string { return strconv.FormatUint(m.Applied, 10) }},
	{Title: "LAST HEARD", Cell: func(m nodeRow) string { return cli.FormatTime(m.LastHeard) }},
	{Title: "IN DOUBT", Cell: func(m nodeRow) string { return m.inDoubt }},
}

func statusText(m nodeRow) string {
	if m.Removing {
		return m.Status + ", leaving"
	}
	return m.Status
}

type clusterStatusCmd struct{ cli.AdminFlags }

func (c *clusterStatusCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		cl, err := s.Cluster(ctx)
		if err != nil {
			return err
		}
		if s.Format == cli.OutputJSON {
			return cli.WriteJSON(s.Out, cl)
		}
		fmt.Fprintf(s.Out, "Cluster %s: leader %s, Raft term %d, commit index %d. Reported by %s (%s).\n\n",
			cli.Visible(cl.ID), cmp.Or(cli.TextOf(cl.Leader), "none"), cl.Term, cl.Commit, cli.Visible(cl.Node), cli.Visible(cl.State))
		row := func(m client.ClusterNode) nodeRow {
			inDoubt := usageText(ctx, s, m.InDoubt)
			if m.Status == "live" && inDoubt != "" {
				inDoubt += " (left by a removed node with the same name)"
			}
			return nodeRow{ClusterNode: m, inDoubt: inDoubt}
		}
		if err := cli.TableOf(s, nodeColumns, row).List(cl.Members, nil); err != nil || cl.Version == 0 {
			return err
		}
		fmt.Fprint(s.Out, troubleText(&cl), shortText(cl.Segments), restoreText(&cl))
		_, err = fmt.Fprintf(s.Out, "\nCluster version %d.%s\n", cl.Version, upgradeText(cl.Version, cl.Members))
		return err
	})
}

// troubleText says what the table cannot: that there is no quorum, and whose clock is off.
func troubleText(c *client.Cluster) (s string) {
	const notableOffset = time.Second
	voters, up := 0, 0
	for _, n := range c.Members {
		if n.Voter {
			voters++
		}
		if n.Voter && n.Status != "dead" {
			up++
		}
		if n.ClockOffsetMS == nil {
			continue
		}
		offset, side := time.Duration(*n.ClockOffsetMS)*time.Millisecond, "ahead of"
		if offset < 0 {
			offset, side = -offset, "behind"
		}
		if offset >= notableOffset {
			s += fmt.Sprintf("\nThe clock of %s is %v %s that of %s.\n", cli.Visible(n.ID), offset.Round(time.Second), side, cli.Visible(c.Node))
		}
	}
	if c.Leader == nil && up <= voters/2 {
		s += fmt.Sprintf("\nToo few nodes are reachable for a quorum: %s can reach %d of the %d voting nodes, but needs %d. Restart or reconnect the nodes that are down.\n", cli.Visible(c.Node), up, voters, voters/2+1)
	}
	return s
}

// shortText warns of segments that are under-replicated, which matters before a node is stopped or removed.
func shortText(s *client.SegmentCopies) string {
	if s == nil || s.Short == 0 {
		return ""
	}
	return fmt.Sprintf("\nThere are too few copies of %d of the %d ledger files, and %d of those cannot be read at all right now. Run bursar doctor before you stop or remove a node.\n", s.Short, s.Total, s.Unavailable)
}

// restoreText says that the cluster is a drill, and what a restore has left to do.
func restoreText(c *client.Cluster) (s string) {
	if c.Drill {
		s += "\nThis cluster is a DRILL (a test restore): it never writes to the archive, and sends no backups, alerts, email or logs.\n"
	}
	if len(c.DiscardedSecrets) > 0 {
		s += "\nA restore has discarded these secrets. Enter them again:\n  " + strings.Join(cli.Mapped(c.DiscardedSecrets, cli.Visible), "\n  ") + "\n"
	}
	if len(c.PausedRetentions) > 0 {
		s += "\nA restore has paused the deletion of old ledger lines in these accounts: " + cli.Visible(strings.Join(c.PausedRetentions,
			", ")) + ". To resume it, run bursar retention set for each account.\n"
	}
	if until := c.PeriodsHeldUntil; until != nil {
		s += "\nBecause a backup was restored, customers' billing periods stay open until " + until.Format(time.RFC3339) + ". Resend the usage events that are newer than the backup, then run bursar cluster resume-periods.\n"
	}
	return s
}

// upgradeText says which nodes a rolling upgrade waits for, if one is under way.
func upgradeText(version int, nodes []client.ClusterNode) string {
	var behind []string
	begun := false
	for _, n := range nodes {
		switch {
		case n.Status == "removed":
		case n.Version != nil && *n.Version > version:
			begun = true
		default:
			behind = append(behind, cli.Visible(n.ID))
		}
	}
	switch {
	case !begun:
		return ""
	case len(behind) == 0:
		return " The version will increase once all nodes are up."
	}
	return " The version will increase once these nodes are upgraded or removed: " + strings.Join(behind, ", ") + "."
}

type clusterRemoveCmd struct {
	Node string `arg:"" help:"ID of the node."`
	Yes  bool   `short:"y" env:"-" help:"Do not ask for confirmation."`

	AcceptLoss bool `env:"-" help:"Remove the node even if some older ledger records could be lost with it. The command first shows what is at risk."`
	cli.AdminFlags
}

func (c *clusterRemoveCmd) Run(ctx context.Context, k *kong.Context) error {
	if err := cli.Confirm(k, c.Yes, fmt.Sprintf("Remove node %s from the cluster?", c.Node)); err != nil {
		return err
	}
	return c.With(k, func(s *cli.Conn) error {
		before, err := s.Cluster(ctx)
		if err == nil {
			err = c.remove(ctx, k, s)
		}
		if err != nil {
			return err
		}
		return c.awaitStop(ctx, k, s, before.Node)
	})
}

func (c *clusterRemoveCmd) remove(ctx context.Context, k *kong.Context, s *cli.Conn) error {
	err := s.RemoveNode(ctx, c.Node)
	refusal, ok := errors.AsType[*client.Problem](err)
	if !c.AcceptLoss || !ok || refusal.Numbers["segments_short"] == 0 {
		return err
	}
	fmt.Fprintf(k.Stderr, "Warning: %s\n", cli.Visible(refusal.Detail))
	if err := cli.Confirm(k, c.Yes, "Remove it anyway?"); err != nil {
		return err
	}
	return s.RemoveNodeAcceptingLoss(ctx, c.Node)
}

// awaitStop waits while the node lets its calls end, so that its machine can go when the command has returned. asked is the
// node that has answered last.
func (c *clusterRemoveCmd) awaitStop(ctx context.Context, k *kong.Context, s *cli.Conn, asked string) error {
	isLeaving := func(m client.ClusterNode) bool { return m.ID == c.Node && m.Removing }
	for first := true; ; first = false {
		state, err := s.Cluster(ctx)
		switch {
		case err != nil && asked == c.Node && ctx.Err() == nil: // it has stopped, and no other was named
			return nil
		case err != nil:
			return message.New("%s is being removed, but may still have calls in progress: %w\nRun this command again to wait for them.", c.Node, err)
		case !slices.ContainsFunc(state.Members, isLeaving):
			return nil
		case first:
			fmt.Fprintf(k.Stderr, "%s is leaving the cluster, and will stop once its calls have finished. If you do not want to wait, you can safely press Ctrl+C.\n", cli.Visible(c.Node))
		}
		asked = state.Node
		pause.For(ctx, time.Second)
	}
}

type clusterForfeitCmd struct {
	Node   string `arg:"" help:"ID of the node."`
	Charge bool   `xor:"what" required:"" help:"Count the budget that was set aside for the failed node as spent. Choose this if you do not know how much the node spent. No prepaid credits are deducted."`
	Free   bool   `xor:"what" required:"" help:"Make the budget that was set aside for the node available again. Use this if you know that the node did not spend it."`
	Yes    bool   `short:"y" env:"-" help:"Do not ask for confirmation."`
	cli.AdminFlags
}

func (c *clusterForfeitCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		state, err := s.Cluster(ctx)
		if err != nil {
			return err
		}
		if i := slices.IndexFunc(state.Members, func(m client.ClusterNode) bool { return m.ID == c.Node }); i >= 0 {
			fmt.Fprint(k.Stderr, c.amountsText(ctx, s, state.Members[i]))
		}
		if err := cli.Confirm(k, c.Yes, fmt.Sprintf("Apply this change to the budget that was set aside for node %s?", c.Node)); err != nil {
			return err
		}
		return s.ForfeitNode(ctx, c.Node, c.Charge)
	})
}

// amountsText says what the forfeit would do.
func (c *clusterForfeitCmd) amountsText(ctx context.Context, s *cli.Conn, m client.ClusterNode) string {
	text := func(amounts map[string]int64) string { return cmp.Or(usageText(ctx, s, amounts), "nothing") }
	charged, released := map[string]int64{}, map[string]int64{}
	if c.Charge {
		charged = m.InDoubtChargeable
	}
	for capability, amount := range m.InDoubt {
		if rest := amount - charged[capability]; rest > 0 {
			released[capability] = rest
		}
	}
	return fmt.Sprintf("Total effect on your budgets:\n  Counted as spent (will not appear in the ledger): %s\n  Made available again: %s\n", text(charged), text(released))
}

// Help is shown below the flags' summary.
func (*clusterForfeitCmd) Help() string {
	return `Each node holds leases: parts of budgets that it may spend without asking the others. When a node is lost, nobody knows
how much of its leases it spent. They are "in doubt", and stay unavailable until their budgets reset, or for 75 seconds
with --replace-after. This command settles them sooner, and first shows the amounts:

  --charge  count them as used ({"charge": true} in the API), on budgets that have had calls. No ledger line
            explains that usage. Prepaid credits are released, because only ledger lines spend them.
  --free    release them ({"charge": false}). What the node's unrecorded calls have used can be spent again.

The node's replicated reservations are kept: any node can settle them, and they expire as usual.
Only dead and removed nodes of that name are affected. A node that comes back settles its own leases, and needs no forfeit.
`
}

type clusterTransferCmd struct {
	To string `arg:"" optional:"" help:"ID of the node that becomes the leader. Default: the most suitable node."`
	cli.AdminFlags
}

func (c *clusterTransferCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error { return s.TransferLeadership(ctx, c.To) })
}

type clusterResetTimeCmd struct {
	Yes bool `short:"y" env:"-" help:"Do not ask for confirmation."`
	cli.AdminFlags
}

func (c *clusterResetTimeCmd) Run(ctx context.Context, k *kong.Context) error {
	if err := cli.Confirm(k, c.Yes, fmt.Sprintf("The time on this machine is %s. Set the cluster's time back to the current time?",
		time.Now().UTC().Format(time.RFC3339))); err != nil {
		return err
	}
	return c.With(k, func(s *cli.Conn) error { return s.ResetTime(ctx, time.Now()) })
}
