package doctor

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// clockDrift is the offset at which a clock gets a warning.
const clockDrift = time.Second

// Options say which running cluster to check.
type Options struct {
	Admin     []string      // URLs of control planes
	Token     string        // empty: only what needs none is checked
	Accounts  []string      // whose own providers are tested too
	BackupAge time.Duration // the last backup may be this old
}

// Cluster checks a running cluster.
func Cluster(ctx context.Context, o Options) *Report {
	r := &Report{}
	nodes := make([]*nodeState, len(o.Admin))
	var reading sync.WaitGroup
	for i, url := range o.Admin {
		reading.Go(func() { nodes[i] = readNode(ctx, url) })
	}
	reading.Wait()
	if nodes = slices.DeleteFunc(nodes, func(n *nodeState) bool { return !n.check(r) }); len(nodes) == 0 {
		return r
	}
	checkOneCluster(r.Check("cluster", ""), nodes)
	asked := nodes[max(0, slices.IndexFunc(nodes, func(n *nodeState) bool { return n.readyz.ok() }))]
	admin, cluster := connect(ctx, r.Check("token", ""), asked.url, o.Token)
	if admin != nil {
		defer admin.Close()
		checkRestore(r, cluster)
		checkMembers(r, cluster, nodes)
		checkZoneAge(r.Check("time zones", ""), cluster.TimeZones)
	}
	checkVersions(r.Check("versions", ""), cluster, nodes)
	checkClocks(r, cluster, nodes)
	checkDiskSpeed(r, cluster, nodes)
	checkDistance(r.Check("distance", ""), nodes)
	checkCopies(r.Check("history", ""), nodes, time.Now())
	checkPublicURL(ctx, r, nodes)
	if admin == nil {
		return r
	}
	if cluster.Leader != nil {
		me, err := within(ctx, admin.Me) // a majority confirms this read, unlike that of the cluster
		if err == nil {
			checkGatewayURL(ctx, r, me.GatewayURL)
			checkProviders(ctx, r, admin, o.Accounts)
			accounts := accountsToCheck(ctx, r, admin, o.Accounts)
			checkCustomerKeys(ctx, r, admin, accounts)
			checkUnattributed(ctx, r, admin, accounts)
			checkCredits(ctx, r, admin, accounts)
			checkObserving(ctx, r, admin, accounts)
			checkWebhooks(ctx, r, admin, accounts)
			checkSinks(ctx, r, admin, accounts)
			checkMCPServers(ctx, r, admin, accounts)
			checkTrusts(ctx, r, admin, accounts)
			checkGroups(ctx, r, admin, accounts)
			checkPrices(ctx, r.Check("prices", ""), admin, accounts)
			checkAuditedURLs(ctx, r, admin, accounts)
			checkTokenExpiries(ctx, r, admin)
			checkCapacity(ctx, r, admin)
			if !cluster.Drill {
				checkBackups(ctx, r.Check("backups", ""), admin, o.BackupAge)
			}
			return r
		}
		r.Check("quorum", "").Fail("Up-to-date data cannot be read from the cluster: "+err.Error(), "Run `bursar doctor` again to see which nodes are up. A majority of them may have become unreachable during this check.")
	}
	r.Check("quorum", "").Skip("The gateway, providers, prices and backups cannot be checked until a majority of the nodes is up.", "")
	return r
}

// connect returns nil if the token does not show the cluster.
func connect(ctx context.Context, c Check, url, token string) (*client.Admin, client.Cluster) {
	const fix = "Set BURSAR_TOKEN or --token-file to a root token, or an admin token for all accounts."
	if token == "" {
		c.Warn("No access token was given, so the quorum, gateway, providers, prices and backups are not checked.", fix)
		return nil, client.Cluster{}
	}
	admin, err := client.NewAdmin([]string{url}, token)
	if err != nil {
		c.Fail(err.Error(), "Correct --admin.")
		return nil, client.Cluster{}
	}
	cluster, err := within(ctx, admin.Cluster)
	if err == nil {
		return admin, cluster
	}
	admin.Close()
	if s := statusOf(err); s == 401 || s == 403 || s == 404 {
		c.Fail("This token may not read the cluster: "+err.Error(), fix)
	} else {
		c.unread(err)
	}
	return nil, client.Cluster{}
}

// checkRestore reports a drill, and what a restore has left to do.
func checkRestore(r *Report, cluster client.Cluster) {
	if cluster.Drill {
		r.Check("drill", "").Warn("This cluster was restored with --drill, as a test. It does not write to the archive, and sends no backups, alerts, emails or logs.", "Do not send real traffic to this cluster. For production, restore without --drill.")
	}
	if left := cluster.DiscardedSecrets; len(left) > 0 {
		r.Check("secrets", "").Fail(fmt.Sprintf("Restoring the cluster from a backup discarded %s, such as %s.", cli.Count(len(left), "secret"), left[0]),
			"Run `bursar cluster status` to list them, and enter each one again.")
	}
	if until := cluster.PeriodsHeldUntil; until != nil && !cluster.Drill {
		r.Check("periods", "").Warn("The cluster was restored from a backup, so no customer's billing period closes until "+until.Format(time.RFC3339)+".",
			"Resend the usage events that are newer than the backup, then run `bursar cluster resume-periods`.")
	}
	if paused := cluster.PausedRetentions; len(paused) > 0 {
		r.Check("retention", "").Warn(fmt.Sprintf("Since the restore from a backup, old usage records are no longer deleted automatically in %s, such as %s.", cli.Count(len(paused), "account"), paused[0]), "Run `bursar cluster status` to list the affected accounts. To resume deletion, run `bursar retention set` for each one.")
	}
}

func checkVersions(c Check, cluster client.Cluster, nodes []*nodeState) {
	const fix = "Finish the upgrade, so that every node runs the same release."
	versions := distinct(nodes, "bursar_build_info", "version")
	ahead := slices.IndexFunc(cluster.Members, func(m client.ClusterNode) bool {
		return m.Status != "removed" && m.Version != nil && *m.Version > cluster.Version
	})
	switch {
	case len(versions) > 1:
		c.Warn("The nodes run different releases: "+strings.Join(versions, " and ")+".", fix)
	case ahead >= 0:
		m := cluster.Members[ahead]
		c.Warn(fmt.Sprintf("An upgrade is unfinished. Node %s has been upgraded to version %d, but the cluster as a whole is still at version %d.", m.ID, *m.Version, cluster.Version), fix)
	case len(versions) == 1:
		c.OK("The nodes run " + versions[0] + ".")
	default:
		c.Skip("No node reports its release.", "")
	}
}

// distinct returns the values that nodes have for a label, sorted.
func distinct(nodes []*nodeState, metric, label string) []string {
	values := map[string]bool{}
	for _, n := range nodes {
		if n.metrics[metric] != nil {
			values[n.label(metric, label)] = true
		}
	}
	return sorting.Keys(values)
}

func checkClocks(r *Report, cluster client.Cluster, nodes []*nodeState) {
	const fix = "Find the machine whose clock is wrong, and synchronize it with NTP."
	before := len(r.Findings)
	for _, m := range cluster.Members {
		if m.ClockOffsetMS == nil || m.Status != "live" {
			continue
		}
		c, offset := r.Check("clocks", m.ID), (time.Duration(*m.ClockOffsetMS) * time.Millisecond).Abs()
		if message := fmt.Sprintf("This node's clock differs from that of %s by %v.", cluster.Node, offset); offset > client.MaxClockOffset {
			c.Fail(message, fix)
		} else if offset > clockDrift {
			c.Warn(message, fix+" A node stops serving once its clock is off by 5 seconds.")
		}
	}
	for _, n := range nodes {
		c := r.Check("clocks", n.name())
		seconds, _ := n.gauge("bursar_cluster_time_ahead_seconds")
		good, told := n.gauge("bursar_clock_ok")
		switch ahead := time.Duration(seconds * float64(time.Second)); {
		case ahead > client.MaxClockOffset:
			c.Fail(fmt.Sprintf("The cluster's time is %v ahead of this node's clock.", ahead.Round(time.Second)), fix+" If all clocks are right, run `bursar cluster reset-time`.")
		case told && good == 0:
			c.Fail("This node's clock disagrees with the other nodes' clocks.", fix)
		case n.clockAhead.Abs() > client.MaxClockOffset: // the only sign if all nodes are wrong alike
			c.Warn(fmt.Sprintf("This node's clock differs by %v from the clock of the machine where you ran `bursar doctor`.", n.clockAhead.Abs().Round(time.Second)), fix)
		}
	}
	if len(r.Findings) == before {
		r.Check("clocks", "").OK("The nodes' clocks agree.")
	}
}

// checkDistance judges the longest round trip that a node has measured. A cluster of one has none.
func checkDistance(c Check, nodes []*nodeState) {
	var longest time.Duration
	var from, to string
	for _, n := range nodes {
		for _, m := range n.metrics["bursar_peer_round_trip_seconds"].GetMetric() {
			if trip := time.Duration(m.GetGauge().GetValue() * float64(time.Second)); trip > longest {
				longest, from, to = trip, n.name(), labelOf(m, "peer")
			}
		}
	}
	message := fmt.Sprintf("The slowest network round trip between nodes takes %.1f ms, from %s to %s.", longest.Seconds()*1000, from, to)
	if longest > enforcer.MaxRoundTrip {
		c.Warn(message, fmt.Sprintf("Keep the round trip between nodes below %v. Otherwise calls near a budget's limit may fail with status 503.", enforcer.MaxRoundTrip))
	} else if longest > 0 {
		c.OK(message)
	}
}
