package api

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"net/url"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/bursar-dev/bursar/admin/insight"
	"github.com/bursar-dev/bursar/admin/trusted"
	"github.com/bursar-dev/bursar/cluster"
	"github.com/bursar-dev/bursar/cluster/guess"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/price/listing"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/quiet"
)

// Cluster is what the control plane needs from *cluster.Node.
type Cluster interface {
	Propose(ctx context.Context, actor schema.Actor, body fsm.Body) (index uint64, err error)
	Barrier(ctx context.Context) (index uint64, err error)
	Status() cluster.Status
	Remove(ctx context.Context, actor schema.Actor, name string) error
	RemoveAcceptingLoss(ctx context.Context, actor schema.Actor, name string) error
	TransferLeadership(ctx context.Context, to string) error
	Guess(ctx context.Context, r guess.Request) (guess.Answer, error)
}

// Config configures the control plane. A field is required unless it says what nil means.
type Config struct {
	Cluster Cluster
	Machine *fsm.Machine
	// Reserved returns, in the same order, what the live nodes have set aside of the budgets: live
	// reservations, and events on their way into the ledger.
	Reserved func(ctx context.Context, budgets []lease.BudgetKey) ([]int64, error)
	// Rejected returns what each live node knows of an account's rejected events. Account "" is for
	// events that name no existing account.
	Rejected func(ctx context.Context, account string) []enforcer.NodeRejected
	// Refusals returns the latest refused checks of all live nodes, newest first, and the nodes that did not answer.
	Refusals func(ctx context.Context, q enforcer.RefusalsRequest) ([]enforcer.NodeRefusal, []lease.NodeNum)
	// Providers returns how requests to providers have gone lately, by what gateways told the live nodes; nil: nothing is known.
	Providers func(ctx context.Context, account string) []enforcer.ProviderStats
	// Local returns, without secrets, the providers that this node's gateway has beside the stored ones: the built-in demo
	// and those of its environment, or those of its file. nil: none.
	Local   func() []gateway.Provider
	Outside Outside
	// Ask decides a call that nobody makes.
	Ask      func(ctx context.Context, c *enforcer.Call) (*enforcer.Decision, error)
	Vault    *Vault              // for secrets that are read back later; nil: none can be stored
	Tokens   *trusted.Verifier   // nil: trusts are stored, and no token is accepted
	Ready    func() error        // returns why this node may not decide now, or nil
	Checks   func() uint64       // counts the checks that this node has decided from memory; nil: hashing does not give way to them
	Gatherer prometheus.Gatherer // nil: no metrics
	// SpendMetrics says what /metrics shows of spend without a token. See ops.WithoutSpend.
	SpendMetrics string
	Engine       report.Engine  // for usage queries that would read too many lines; nil: they are refused
	Cache        *insight.Cache // nil: no call is judged for cache misses
	NodeName     string
	Logger       *slog.Logger // nil: slog.Default()

	PurgeAfter time.Duration // for which a deleted account can be undeleted; 0: fsm.DefaultPurgeAfter
}

// API is what all routes of one node share. Apart from the responses that it keeps for repeats, it has no
// state of its own that another node would miss.
type API struct {
	cluster Cluster
	machine *fsm.Machine
	outside Outside
	vault   *Vault
	tokens  *trusted.Verifier
	ready   func() error
	local   func() []gateway.Provider
	node    string
	log     *slog.Logger

	mux           *http.ServeMux
	openapi       *huma.OpenAPI
	withResponses bool // see DescribeResponses
	borrowed      bool // openapi is complete, and other APIs read it: see NewLike

	cross  http.CrossOriginProtection
	denied denials // writes that were refused, on their way to the audit trail

	unauthenticated quiet.Tally // by address
	refusedReads    quiet.Tally // by caller

	streams chan struct{} // has a place for each long list that is being sent

	rankings rankings

	keyed keyedWrites

	listing listing.Cache
	moves   *fsm.MoveIndex
	early   report.EarlyIndex

	origin *API // of the cluster, if this one serves a sandbox; see sandbox.go
}

// New returns an API without routes.
func New(c Config) *API { return newAPI(c, newDocument()) }

// NewLike returns an API without routes that borrows the complete document of another API, and must get the same
// routes. It never writes to the document, and so saves the reflection that builds the schemas.
func NewLike(c Config, document *huma.OpenAPI) *API {
	a := newAPI(c, document)
	a.borrowed = true
	return a
}

func newAPI(c Config, document *huma.OpenAPI) *API {
	a := &API{
		cluster: c.Cluster,
		machine: c.Machine,
		outside: c.Outside,
		vault:   c.Vault,
		tokens:  c.Tokens,
		ready:   c.Ready,
		local:   c.Local,
		node:    c.NodeName,
		log:     cmp.Or(c.Logger, slog.Default()),
		mux:     http.NewServeMux(),
		openapi: document,
		streams: make(chan struct{}, maxStreams),
		moves:   fsm.NewMoveIndex(c.Machine),
	}
	if origin, err := url.Parse(c.Outside.PublicURL); err == nil && origin.Host != "" {
		_ = a.cross.AddTrustedOrigin(origin.Scheme + "://" + origin.Host) // it has both, so it is an origin
	}
	if c.Cluster != nil {
		a.denied = denials{node: a.node, propose: c.Cluster.Propose, log: a.log}
	}
	return a
}

// Handler returns what serves the registered routes.
func (a *API) Handler() http.Handler { return a.harden(router{a.mux, a.Identify}) }

// Mux returns the router, for routes that Handle cannot describe. They do not pass the guard, and so must
// authenticate their callers by themselves.
func (a *API) Mux() *http.ServeMux { return a.mux }

// Cluster returns the cluster. To propose a command in the caller's name, use API.Propose.
func (a *API) Cluster() Cluster { return a.cluster }

// Machine returns this node's replica.
func (a *API) Machine() *fsm.Machine { return a.machine }

// Outside returns how people reach the cluster, and how it reaches them.
func (a *API) Outside() Outside { return a.outside }

// Vault returns what decrypts stored secrets. It may be nil.
func (a *API) Vault() *Vault { return a.vault }

// Tokens returns what verifies trusted tokens. It may be nil.
func (a *API) Tokens() *trusted.Verifier { return a.tokens }

// Ready returns why this node may not decide now, or nil.
func (a *API) Ready() error { return a.ready() }

// NodeName returns the name of this node.
func (a *API) NodeName() string { return a.node }

// Log returns the node's logger.
func (a *API) Log() *slog.Logger { return a.log }
