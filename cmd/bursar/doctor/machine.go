package doctor

import (
	"fmt"
	"time"

	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/cmd/bursar/node"
)

// The same limits as in deploy/monitoring/alerts.yaml.
const (
	day          = 24 * time.Hour
	certWarn     = 30 * day
	certFail     = 7 * day
	diskLowBytes = 1 << 30
)

// The units in deploy/ give the process copies of its files, which systemd makes at the start.
const reloaded = "If you use Bursar's systemd units, or your own with LoadCredential, restart Bursar afterward. Otherwise, Bursar loads the new files automatically."

// renewals say how to renew a certificate, by its label in the metric.
var renewals = map[string]string{
	"peer":    "Run `bursar certs --dir DIR --force NODE --days 3650`, and copy the files to the node. " + reloaded,
	"peer_ca": "Create a new certificate authority and node certificates by running `bursar certs` with a new --dir. Add the new authority to every node's --tls-ca before you install any of the new certificates.",
	"https":   "Replace the files that --https-cert and --https-key point to. " + reloaded,
}

// Certificate judges when a certificate ends. use is peer, peer_ca or https.
func (r *Report) Certificate(subject, use string, end time.Time) {
	c, left := r.Check("certificates", subject), time.Until(end)
	message := fmt.Sprintf("The %s certificate expires on %s, in %s.", use, end.UTC().Format(time.DateOnly), cli.Count(int(left/day), "day"))
	switch {
	case left <= 0:
		c.Fail(fmt.Sprintf("The %s certificate expired on %s.", use, end.UTC().Format(time.DateOnly)), renewals[use])
	case left < certFail:
		c.Fail(message, renewals[use])
	case left < certWarn:
		c.Warn(message, renewals[use])
	default:
		c.OK(message)
	}
}

// Disk judges the free space of a data directory.
func (r *Report) Disk(subject string, freeBytes uint64) {
	const fix = "Enlarge the volume that holds --data-dir. Or use `bursar retention set` to keep usage records for fewer days. Records are deleted only after their statement is finalized."
	c := r.Check("disk", subject)
	switch message := fmt.Sprintf("The data directory has only %d MiB free. The node stops serving requests when less than %d MiB is free.", freeBytes>>20, node.DiskFreeMin>>20); {
	case freeBytes < node.DiskFreeBack:
		c.Fail(message, fix)
	case freeBytes < diskLowBytes:
		c.Warn(message, fix)
	default:
		c.OK(fmt.Sprintf("The data directory has %.1f GiB free.", float64(freeBytes)/(1<<30)))
	}
}
