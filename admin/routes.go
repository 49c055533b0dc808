package admin

import (
	"context"
	"net/http"

	"github.com/bursar-dev/bursar/client"
)

// New returns the complete handler of the control plane.
func New(c Config) http.Handler {
	a := NewAPI(c)
	registerRoutes(a, c)
	return a.Handler()
}

func describedAPI() *API {
	a := NewAPI(Config{})
	a.DescribeResponses()
	registerRoutes(a, Config{})
	return a
}

func registerRoutes(a *API, c Config) {
	describeAccount(a.OpenAPI().Components.Schemas)
	describeProvider(a.OpenAPI().Components.Schemas)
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
	a.oauthRoutes(a.Mux())
	a.resetRoutes()
	a.forgotRoutes()
	a.totpRoutes()
	a.passkeyRoutes()
	a.oidcRoutes(a.Mux())
	a.identityProviderRoutes()
	a.auditRoutes()
	a.directoryRoutes()
	a.scimRoutes(a.Mux())
	a.clusterRoutes()
	a.backupRoutes()
	a.probeRoutes(a.Mux(), c.Gatherer)
	a.consoleRoutes(a.Mux())
	a.ServeDocument(Document)
}

// Document returns the OpenAPI document that every node serves. It needs no node.
func Document() []byte { return describedAPI().Document() }

// Holders returns what serves the routes below client.HolderPrefix, which gateways hand to the data plane.
// They pass the same guard as the control plane's routes, but only API keys and trusted tokens open them. It also
// serves the paths of OAuth. Of c it uses Cluster, Machine, Reserved, Outside, Tokens, Ready, NodeName and Logger.
func Holders(c Config) func(ctx context.Context, within string, in client.HolderRequest) client.HolderResponse {
	a := NewAPI(c)
	a.holderRoutes()
	a.oauthRoutes(a.Mux())
	return a.HolderHandler()
}
