package admin

import (
	"log/slog"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/bursar-dev/bursar/admin/deliver"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/keys"
	"github.com/bursar-dev/bursar/admin/internal/ledger"
	"github.com/bursar-dev/bursar/admin/internal/ops"
	"github.com/bursar-dev/bursar/admin/internal/portal"
	"github.com/bursar-dev/bursar/admin/internal/signin"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/verify"
	"github.com/bursar-dev/bursar/internal/vault"
)

// What a node gives the control plane.
type (
	// Config configures the control plane.
	Config = api.Config
	// Cluster is what the control plane needs from *cluster.Node.
	Cluster = api.Cluster
	// Outside says how people reach the cluster, and how the cluster reaches them and their systems.
	Outside = api.Outside
	// Vault encrypts and decrypts the cluster's secrets on one node.
	Vault = api.Vault
)

// The leader's duties.
type (
	// BrokenCaches raises the alert cache.failing.
	BrokenCaches = ops.BrokenCaches
	// CostReports compares providers' cost reports with the ledger.
	CostReports = ledger.CostReports
	// Retirements raises the alert model.retiring.
	Retirements = ops.Retirements
	// Spikes raises the alert spend.spike.
	Spikes = ops.Spikes
	// Summaries raises the alert summary.weekly.
	Summaries = portal.Summaries
)

// SetupTTL is how long a setup link works.
const SetupTTL = signin.SetupTTL

// NewServer returns a server for h with the control plane's timeouts and limits.
func NewServer(h http.Handler) *http.Server { return api.NewServer(h) }

// NewVault returns the vault of a node. master is nil if the node has no master key.
func NewVault(m *fsm.Machine, master *vault.MasterKey) *Vault { return api.NewVault(m, master) }

// NewToken makes the secret of an access token, and its digest.
func NewToken() (secret string, digest [32]byte) { return api.NewToken() }

// TokenDigest returns the digest under which a secret is stored.
func TokenDigest(secret string) [32]byte { return api.TokenDigest(secret) }

// NewSetupLink returns a node's setup link below the console's address, and the command that makes it work.
func NewSetupLink(node, console string) (link string, offer fsm.Body) {
	return signin.NewSetupLink(node, console)
}

// Deliverer returns what carries alerts to people while a node leads.
func Deliverer(m *fsm.Machine, v *Vault, o Outside, log *slog.Logger) *deliver.Deliverer {
	return ops.Deliverer(m, v, o, log)
}

// MailExposed returns what tells a key's owner of the alert key.exposed.
func MailExposed(m *fsm.Machine, o Outside, log *slog.Logger) func(account, key string) {
	return keys.MailExposed(m, o, log)
}

// Metrics registers the collectors for the state of Raft, the nodes, backups and segments.
func Metrics(reg prometheus.Registerer, m *fsm.Machine, c Cluster) { ops.Metrics(reg, m, c) }

// The values of --spend-metrics that a node acts on by itself.
const (
	SpendOff      = ops.SpendOff
	SpendAccounts = ops.SpendAccounts
)

// WithoutSpend returns what a caller without a token gets of all metrics. shown is the value of --spend-metrics.
func WithoutSpend(all prometheus.Gatherer, shown string) prometheus.Gatherer {
	return ops.WithoutSpend(all, shown)
}

// SpendMetrics returns a collector of what the ledger adds up to.
func SpendMetrics(m *fsm.Machine, log *slog.Logger) prometheus.Collector {
	return ops.SpendMetrics(m, log)
}

// Verification converts the result of a ledger's verification for the wire.
func Verification(v *verify.Report) client.LedgerVerification { return ledger.Verification(v) }

// ErrStopping is what Config.Ready returns while a node lets its calls end.
var ErrStopping = ops.ErrStopping

// UnreadyReason returns the reason of the problem of a node that is not ready, or "".
func UnreadyReason(why error) string { return ops.UnreadyReason(why) }
