package admin

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"reflect"
	"sync"

	"github.com/bursar-dev/bursar/admin/password"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/report"
)

// New returns the complete handler of the control plane.
func New(c Config) http.Handler {
	a, mux := build(c)
	return a.harden(router{mux, a.identify})
}

func build(c Config) (*api, *http.ServeMux) { return registerRoutes(c, false) }

// describedAPI returns an API whose document also has the responses. A node needs only the requests, which take half the time.
func describedAPI() *api {
	a, _ := registerRoutes(Config{}, true)
	describeCodes(a.openapi.Components.Schemas)
	return a
}

func registerRoutes(c Config, withResponses bool) (*api, *http.ServeMux) {
	a := &api{
		withResponses: withResponses,
		purgeAfter:    c.PurgeAfter,

		cluster: c.Cluster, machine: c.Machine, reserved: c.Reserved, rejected: c.Rejected, refusals: c.Refusals, ask: c.Ask, outside: c.Outside, vault: c.Vault, ready: c.Ready, node: c.NodeName,
		log:      c.Logger,
		fared:    c.Providers,
		tokens:   c.Tokens,
		streams:  make(chan struct{}, maxStreams),
		backups:  make(chan struct{}, maxBackups),
		verifies: make(chan struct{}, maxVerifications),
		drafts:   make(chan struct{}, maxDrafts),
		reports:  report.NewReader(c.Machine, c.Engine),

		statements: make(chan struct{}, maxStatements),

		known: password.NewQueue(c.Checks), unknown: password.NewQueue(c.Checks),
	}
	if origin, err := url.Parse(c.Outside.PublicURL); err == nil && origin.Host != "" {
		_ = a.cross.AddTrustedOrigin(origin.Scheme + "://" + origin.Host) // it has both, so it is an origin
	}
	if a.log == nil {
		a.log = slog.Default()
	}
	if c.Cluster != nil {
		a.denied = denials{node: a.node, propose: c.Cluster.Propose, log: a.log}
	}
	mux := http.NewServeMux()
	a.mux, a.openapi = mux, newDocument()
	describeCadence(a.openapi.Components.Schemas)
	describeAccount(a.openapi.Components.Schemas)
	describeProvider(a.openapi.Components.Schemas)
	a.openapi.Components.Schemas.RegisterTypeAlias(reflect.TypeFor[json.Number](), reflect.TypeFor[float64]())

	a.accountRoutes()
	a.erasureRoutes()
	a.deletionRoutes()
	a.providerRoutes()
	a.providerTestRoutes()
	a.gatewayTestRoutes()
	a.providerHealthRoutes()
	a.sinkRoutes()
	a.serviceRoutes()
	a.vaultRoutes()
	a.catalogRoutes()
	a.entityRoutes()
	a.familyRoutes()
	a.searchRoutes()
	a.nameRoutes()
	a.healthRoutes()
	a.assignmentRoutes()
	a.defaultRoutes()
	a.raiseRoutes()
	a.creditRoutes()
	a.requestRoutes()
	a.embedRoutes()
	a.balanceRoutes()
	a.treeRoutes()
	a.summaryRoutes()
	a.ledgerRoutes()
	a.verifyRoutes()
	a.retentionRoutes()
	a.usageRoutes()
	a.usageTopRoutes()
	a.rejectedRoutes()
	a.unattributedRoutes()
	a.uncertainRoutes()
	a.adjustmentRoutes()
	a.statementRoutes()
	a.invoiceRoutes()
	a.priceRoutes()
	a.keyRoutes()
	a.importedKeyRoutes()
	a.trustRoutes()
	a.policyRoutes()
	a.planRoutes()
	a.refusalRoutes()
	a.askRoutes()
	a.simulationRoutes()
	a.reconciliationRoutes()
	a.costReportRoutes()
	a.roleRoutes()
	a.memberRoutes()
	a.explainRoutes()
	a.alertRoutes()
	a.channelRoutes()
	a.tokenRoutes()
	a.meRoutes()
	a.homeRoutes()
	a.activityRoutes()
	a.signInRoutes()
	a.setupRoutes()
	a.myRoutes()
	a.loginRoutes()
	a.oauthRoutes(mux)
	a.resetRoutes()
	a.forgotRoutes()
	a.totpRoutes()
	a.passkeyRoutes()
	a.oidcRoutes(mux)
	a.identityProviderRoutes()
	a.auditRoutes()
	a.directoryRoutes()
	a.scimRoutes(mux)
	a.clusterRoutes()
	a.backupRoutes()
	a.probeRoutes(mux, c.Gatherer)
	a.documentRoute(mux)
	a.consoleRoutes(mux)
	return a, mux
}

// Document returns the OpenAPI document that every node serves. It needs no node.
func Document() []byte {
	document, err := json.Marshal(describedAPI().openapi)
	if err != nil {
		panic("admin: the OpenAPI document cannot be encoded: " + err.Error()) // only if a route is declared wrongly
	}
	return document
}

// documentRoute serves the OpenAPI document, which is complete once every route is registered.
func (a *api) documentRoute(mux *http.ServeMux) {
	a.describePlain(documentPath, "get-openapi", "This document", "application/json")
	describeNulls(a.openapi.Components.Schemas)
	document := sync.OnceValue(Document)
	mux.HandleFunc("GET "+documentPath, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.Write(document())
	})
}

// Holders returns what serves the routes below client.HolderPrefix, which gateways hand to the data plane.
// They pass the same guard as the control plane's routes, but only API keys and trusted tokens open them. It also
// serves the paths of OAuth. Of c it uses Cluster, Machine, Reserved, Outside, Tokens, Ready, NodeName and Logger.
func Holders(c Config) func(ctx context.Context, within string, in client.HolderRequest) client.HolderResponse {
	a := &api{
		cluster: c.Cluster, machine: c.Machine, reserved: c.Reserved, node: c.NodeName, log: cmp.Or(c.Logger, slog.Default()),
		mux: http.NewServeMux(), openapi: newDocument(), outside: c.Outside, tokens: c.Tokens, ready: c.Ready,
	}
	a.denied = denials{node: a.node, propose: c.Cluster.Propose, log: a.log}
	describeCadence(a.openapi.Components.Schemas)
	a.holderRoutes()
	a.oauthRoutes(a.mux)
	routes := a.harden(router{a.mux, a.identify})
	return func(ctx context.Context, within string, in client.HolderRequest) client.HolderResponse {
		w := &recorded{header: http.Header{}, status: http.StatusOK}
		r, err := http.NewRequestWithContext(ctx, in.Method, in.Target, bytes.NewReader(in.Body))
		if err != nil {
			notFound("there is nothing at this path").write(w)
		} else if r, err = a.admitHolder(r, within, &in); err != nil {
			problemOf(err).write(w)
		} else {
			r.RemoteAddr = net.JoinHostPort(in.IP, "0")
			r.Header.Set("Authorization", "Bearer "+in.Key)
			r.Header.Set("User-Agent", in.Agent)
			routes.ServeHTTP(w, r)
		}
		return client.HolderResponse{Status: w.status, Header: w.header, Body: w.body.Bytes()}
	}
}
