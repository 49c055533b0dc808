package admin

import (
	"context"
	"log/slog"
	"net/http"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/bursar-dev/bursar/admin/password"
	"github.com/bursar-dev/bursar/admin/trusted"
	"github.com/bursar-dev/bursar/cluster"
	"github.com/bursar-dev/bursar/cluster/guess"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/report"
)

// Cluster is what the control plane needs from *cluster.Node.
type Cluster interface {
	Propose(ctx context.Context, actor fsm.Actor, body fsm.Body) (index uint64, err error)
	Barrier(ctx context.Context) (index uint64, err error)
	Status() cluster.Status
	Remove(ctx context.Context, actor fsm.Actor, name string) error
	RemoveAcceptingLoss(ctx context.Context, actor fsm.Actor, name string) error
	TransferLeadership(ctx context.Context, to string) error
	Guess(ctx context.Context, r guess.Request) (guess.Answer, error)
}

// Config configures the control plane. A field is required unless it says what nil means.
type Config struct {
	Cluster Cluster
	Machine *fsm.Machine
	// Reserved returns, in the same order, what the live nodes have set aside of the budgets: live
	// reservations, and events on their way into the ledger.
	Reserved func(ctx context.Context, budgets []fsm.BudgetKey) ([]int64, error)
	// Rejected returns what each live node knows of an account's rejected events. Account "" is for
	// events that name no existing account.
	Rejected func(ctx context.Context, account string) []enforcer.NodeRejected
	// Refusals returns the latest refused checks of all live nodes, newest first, and the nodes that did not answer.
	Refusals func(ctx context.Context, q enforcer.RefusalsRequest) ([]enforcer.NodeRefusal, []fsm.NodeNum)
	// Providers returns how requests to providers have gone lately, by what gateways told the live nodes; nil: nothing is known.
	Providers func(ctx context.Context, account string) []enforcer.ProviderStats
	Outside   Outside
	// Ask decides a call that nobody makes.
	Ask      func(ctx context.Context, c *enforcer.Call) (*enforcer.Decision, error)
	Vault    *Vault              // for secrets that are read back later; nil: none can be stored
	Tokens   *trusted.Verifier   // nil: trusts are stored, and no token is accepted
	Ready    func() error        // returns why this node may not decide now, or nil
	Checks   func() uint64       // counts the checks that this node has decided from memory; nil: hashing does not give way to them
	Gatherer prometheus.Gatherer // nil: no metrics
	Engine   report.Engine       // for usage queries that would read too many lines; nil: they are refused
	NodeName string
	Logger   *slog.Logger // nil: slog.Default()

	PurgeAfter time.Duration // for which a deleted account can be undeleted; 0: fsm.DefaultPurgeAfter
}

// api is the control plane on one node. It has no state of its own that another node would miss.
type api struct {
	cluster  Cluster
	machine  *fsm.Machine
	reserved func(ctx context.Context, budgets []fsm.BudgetKey) ([]int64, error)
	rejected func(ctx context.Context, account string) []enforcer.NodeRejected
	refusals func(ctx context.Context, q enforcer.RefusalsRequest) ([]enforcer.NodeRefusal, []fsm.NodeNum)
	fared    func(ctx context.Context, account string) []enforcer.ProviderStats
	outside  Outside
	ask      func(ctx context.Context, c *enforcer.Call) (*enforcer.Decision, error)
	vault    *Vault
	tokens   *trusted.Verifier
	ready    func() error
	node     string
	log      *slog.Logger
	mux      *http.ServeMux
	openapi  *huma.OpenAPI
	cross    http.CrossOriginProtection
	children childPace
	denied   denials       // writes that were refused, on their way to the audit trail
	streams  chan struct{} // has a place for each ledger stream in progress
	backups  chan struct{} // the same for backups
	verifies chan struct{} // the same for verifications
	drafts   chan struct{} // the same for statements that are being added up
	reports  *report.Reader

	statements chan struct{} // the same for statements until their last byte is sent

	known, unknown *password.Queue // where passwords are hashed, from browsers that the person has signed in with, and others
	trials         trials
	locks          locks
	failures       failures
	issuers        issuers

	purgeAfter time.Duration

	withResponses bool // see describedAPI
}
